package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

const (
	// passSuffix ends the name of a routine pass. The file holds a whole event.
	passSuffix   = ".pass"
	passesAtOnce = 512
)

// Pass keeps a routine check that passed. The audit log gets its note, and the registry counts it within a minute. It becomes an event
// instead if it follows a failure, or if the audit log does not take it.
func (j *Outbox) Pass(kind life.Event, about *registrypb.Event, note string) {
	if j.AuditLog == nil || j.keepPass(kind, about, note) != nil {
		j.Note(kind, about, SystemActor, note)
	}
}

func (j *Outbox) keepPass(kind life.Event, e *registrypb.Event, note string) error {
	subject := fmt.Sprintf("%s up to manifest %d:", e.GetRepository(), e.GetManifestSequence())
	if e.GetRepository() == "" {
		rec, err := j.ledger.State().RecordBySeq(e.GetSeq())
		if err != nil {
			return err
		}
		subject = rec.GetNumber()
	}
	if err := j.AuditLog(logbook.Entry{Action: "check", Outcome: logbook.Done, Reason: string(kind), Object: subject + " " + note}); err != nil {
		return err
	}
	if err := j.Fill(e, kind, map[string]string{EventBy: SystemActor, EventNote: note}); err != nil {
		return err
	}
	return j.keepAs(e, passSuffix)
}

// registerPasses has passes counted in one command, and returns how many it has dealt with. All events before them must be registered, or
// a failure would be overlooked.
func (j *Outbox) registerPasses(ctx context.Context, passes []outboxFile) (int, error) {
	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return 0, err
	}
	summary := &registrypb.PutPasses{Centre: j.centre}
	for _, p := range passes {
		if err := j.ledger.placeCheck(p.command); err != nil {
			return 0, err
		}
		e := p.command.GetPutEvent()
		countable, err := j.ledger.State().Countable(e)
		if err != nil {
			return 0, err
		}
		if !countable {
			return j.register(ctx, []outboxFile{p})
		}
		summary.Passes = append(summary.Passes, &registrypb.Pass{
			Kind: e.GetKind(), AtMillis: e.GetAtMillis(), Seq: e.GetSeq(), Repository: e.GetRepository(), ManifestSequence: e.GetManifestSequence(),
		})
	}
	_, err := j.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutPasses{PutPasses: summary}})
	if errors.Is(err, registry.ErrMalformed) { // a damaged file: one by one, only that is refused
		return j.register(ctx, passes)
	}
	if err != nil {
		return 0, err
	}
	for _, p := range passes {
		if err := os.Remove(p.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, fmt.Errorf("event: %w", err)
		}
	}
	return len(passes), nil
}
