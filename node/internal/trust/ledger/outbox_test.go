package ledger

import (
	"log/slog"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/logbook"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

func TestWorkWaitsAtTheGateUntilTheLogIsRaised(t *testing.T) {
	fsm, log := fixture.OpenFSM(t), slog.New(slog.DiscardHandler)
	r := fixture.SoleVoter(t, t.TempDir(), "330000-1", fsm)
	fixture.Must(t, r.Bootstrap("330000-1"))
	fixture.AwaitLead(t, r)
	l := New(r, fsm, nil, "330000-1", nil, log)
	fixture.RunUntilEnd(t, l.Run)
	propose := func(c *registrypb.Command) {
		_, err := l.ProposeOne(t.Context(), c)
		fixture.Must(t, err)
	}
	_, vkey := fixture.NewLogKey(t)
	founding := fixture.Founding(t, vkey)
	founding.GetFoundNetwork().Founder.Level = 4
	propose(founding)
	propose(fixture.PutRepository("330000"))

	const repository = "330000-standard-1"
	outbox := NewOutbox(t.TempDir(), "330000", l, func(keyring.Hidden) ([]byte, error) { return []byte{1}, nil }, log)
	outbox.AuditLog = func(logbook.Entry) error { return nil }
	outbox.Pass(life.FixityOK, &registrypb.Event{Repository: repository}, "") // which needs level 6
	outbox.Note(life.FixityOK, &registrypb.Event{Repository: repository}, SystemActor, "")
	if n, err := outbox.Some(t.Context()); n != 1 || err != nil {
		t.Errorf("Some = %d, %v; want the event registered", n, err)
	}
	if _, err := outbox.Some(t.Context()); !Waits(err) || !strings.Contains(err.Error(), "until 330000 has installed") {
		t.Errorf("Some = %v; want the pass to wait for 330000", err)
	}

	passes := &registrypb.Command{Kind: &registrypb.Command_PutPasses{PutPasses: &registrypb.PutPasses{}}}
	if outcomes, _, err := l.forwardReady(t.Context(), []*registrypb.Command{passes}); err != nil || outcomes[0].GetReason() != "LEVEL" {
		t.Errorf("forwarding passes = %v, %v; want them refused without asking the leader", outcomes, err)
	}

	fixture.Must(t, l.Raise(t.Context()))
	if n, err := outbox.Some(t.Context()); n != 1 || err != nil || l.MustRaise() {
		t.Errorf("after the raise, Some = %d, %v, and MustRaise = %t; want the pass counted", n, err, l.MustRaise())
	}
}
