package ledger

import (
	"log/slog"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/logbook"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

func TestEventsWaitForTheUpgrade(t *testing.T) {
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
	wantRegistered := func(want int) {
		t.Helper()
		for range 2 {
			_, err := outbox.Some(t.Context())
			fixture.Must(t, err)
		}
		got := 0
		fixture.Must(t, l.State().RepositoryEvents(repository, life.Observations(), func(*registrypb.Event) bool { got++; return true }))
		if got != want {
			t.Errorf("%d events are registered; want %d", got, want)
		}
	}
	for range eventsAtOnce + 1 {
		outbox.Note(life.ConversionDiffers, &registrypb.Event{Repository: repository}, SystemActor, "")
	}
	outbox.AuditLog = func(logbook.Entry) error { return nil }
	outbox.Pass(life.FixityOK, &registrypb.Event{Repository: repository}, "") // an event, at this level
	wantRegistered(1)

	opening := &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: &registrypb.Event{Kind: string(life.OpeningDecided)}}}
	if outcomes, _, err := l.forwardReady(t.Context(), []*registrypb.Command{opening}); err != nil || outcomes[0].GetReason() != "LEVEL" {
		t.Errorf("forwarding an opening = %v, %v; want it refused without asking the leader", outcomes, err)
	}

	propose(&registrypb.Command{Kind: &registrypb.Command_ReportLevel{
		ReportLevel: &registrypb.ReportLevel{Code: "330000", Serial: 1, Level: registry.BuildLevel},
	}})
	wantRegistered(eventsAtOnce + 2)
}
