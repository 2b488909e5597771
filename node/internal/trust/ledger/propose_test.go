package ledger

import (
	"errors"
	"log/slog"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/rpc"
)

func TestAClosedStateRefusesNoCommand(t *testing.T) {
	r := fixture.SoleVoter(t, t.TempDir(), "330000-1", fixture.OpenFSM(t))
	fixture.Must(t, r.Bootstrap("330000-1"))
	fixture.AwaitLead(t, r)
	replaced := fixture.OpenFSM(t)
	fixture.Must(t, replaced.State().Close())
	l := New(r, replaced, nil, "330000-1", nil, slog.New(slog.DiscardHandler))
	if outcomes, err := l.Propose(t.Context(), fixture.NoteKeys()); !errors.Is(err, rpc.ErrNoLeader) {
		t.Errorf("Propose = %v, %v; want ErrNoLeader, which callers retry", outcomes, err)
	}
}
