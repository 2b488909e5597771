package intake

import (
	"context"
	"errors"
	"io"
	"os"

	"dengbei/chunkstore/digest"
)

// Gate looks at a delivery whose bytes have all arrived, before there is a receipt. With a [*RuleError] it refuses what must not lie
// here even until somebody has decided on it; any other error says nothing about the delivery. It must not change sub, and is called
// concurrently for different deliveries.
type Gate func(ctx context.Context, id digest.Digest, sub *Submission, open func(record int, path string) (io.ReadCloser, error)) error

// Guard has every [Incoming.Commit] ask g. Of what it refuses no file stays; a submission that was announced stays as a refused one,
// with the reason. Call it before anything is received.
func (q *Quarantine) Guard(g Gate) { q.gate = g }

// pass asks the gate.
func (in *Incoming) pass(ctx context.Context) error {
	if in.q.gate == nil {
		return nil
	}
	err := in.q.gate(ctx, in.id, in.sub, func(record int, path string) (io.ReadCloser, error) {
		return in.openFile(payloadPath(record, path), os.O_RDONLY, 0)
	})
	var refusal *RuleError
	if in.continues && errors.As(err, &refusal) { // another delivery is removed as whenever it fails
		return errors.Join(err, in.turnAway(refusal))
	}
	return err
}

// turnAway refuses an announced submission and removes its files.
func (in *Incoming) turnAway(why *RuleError) error {
	defer in.q.row(in.id)()
	s, err := in.q.Load(in.id)
	if err != nil {
		return err
	}
	s.Phase, s.Freed, s.DecidedBy, s.ChangedAt = Refused, true, "system", in.at
	s.Reasons = []Reason{{Item: string(why.Rule), Record: -1, Text: why.What, Way: why.Way}}
	if err := in.q.putState(&s); err != nil {
		return err
	}
	return in.part.RemoveAll(recordsName) // a crash here is finished by the next OpenQuarantine
}
