package checkpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/transparency-dev/merkle/compact"
	"github.com/transparency-dev/merkle/rfc6962"

	"dengbei/node/internal/host/job"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// The whole log is read again once a day, a thousand records a second: about a fiftieth of a core while it lasts.
const (
	recheckEvery   = 24 * time.Hour
	recheckRecords = 256
	recheckPause   = 250 * time.Millisecond
)

// RecheckJob makes sure, beginning with the start of the node, that the registry on this disk is still what was registered. If it is not,
// this centre has stopped countersigning.
func (s *Service) RecheckJob() job.Job {
	return job.Job{
		Name: "recheck-log", Every: recheckEvery, Failure: job.Alarm(alarm.Diverged, message.New("registry.unreadable")),
		Run: job.Plain(func(ctx context.Context) error {
			err := RecheckLog(ctx, s.ledger.State(), recheckPause)
			if errors.Is(err, ErrOwnLog) && ctx.Err() == nil {
				s.cosigner.Stop(err)
				s.incidents.Halt(alarm.Diverged, message.New("log.countersigning_stopped"), err)
				return job.Handled(err)
			}
			return err
		}),
	}
}

// RecheckLog derives every leaf under the newest published checkpoint from its record again, and the checkpoint's root from them. An
// error matching ErrOwnLog names the first record that was changed.
func RecheckLog(ctx context.Context, state *registry.State, pause time.Duration) error {
	cp, err := state.LatestCheckpoint()
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	network, err := state.Network()
	if err != nil {
		return err
	}
	tree := leafRanges.NewEmptyRange(0)
	for tree.End() < cp.GetSize() {
		if err := recheckSome(state, network.GetOrigin(), tree, min(recheckRecords, cp.GetSize()-tree.End())); err != nil {
			return err
		}
		if tree.End() < cp.GetSize() {
			job.Sleep(ctx, pause)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	root, err := tree.GetRootHash(nil)
	if err != nil {
		return err
	}
	if !bytes.Equal(root, cp.GetRoot()) {
		return fmt.Errorf("records up to %d give root %x, the countersigned checkpoint says %x: %w", cp.GetSize(), root, cp.GetRoot(), ErrOwnLog)
	}
	return nil
}

// recheckSome appends the next n leaves to tree, each derived from the record, notice or policy at its position.
func recheckSome(state *registry.State, origin string, tree *compact.Range, n uint64) error {
	records, err := state.Records(tree.End(), int(n))
	if err != nil {
		return err
	}
	ended, err := state.Ended(tree.End(), int(n))
	if err != nil {
		return err
	}
	for end := tree.End() + n; tree.End() < end; {
		var leaf []byte
		seq := tree.End()
		switch {
		case len(records) > 0 && records[0].GetSeq() == seq:
			if leaf, err = RecheckRecord(state, origin, seq, records[0]); err != nil {
				return fmt.Errorf("record %s at %d: %w", records[0].GetNumber(), seq, err)
			}
			records = records[1:]
		case len(ended) > 0 && ended[0].GetEnded().GetSeq() == seq:
			if leaf, err = registry.NoticeLeaf(origin, ended[0]); err != nil {
				err = fmt.Errorf("%w: %w", ErrOwnLog, err)
			} else {
				err = recheckLeaf(state, seq, leaf)
			}
			if err != nil {
				return fmt.Errorf("notice about record %s at %d: %w", ended[0].GetNumber(), seq, err)
			}
			ended = ended[1:]
		default:
			if leaf, err = state.ItemsLeaf(origin, seq); errors.Is(err, registry.ErrNotFound) {
				leaf, err = state.PolicyLeaf(seq)
			}
			if errors.Is(err, registry.ErrNotFound) {
				leaf, err = state.LogbookLeaf(seq)
			}
			if errors.Is(err, registry.ErrNotFound) {
				return fmt.Errorf("no record, notice, item root, policy or head of a logbook at %d: %w", seq, ErrOwnLog)
			}
			if err == nil {
				err = recheckLeaf(state, seq, leaf)
			}
			if err != nil {
				return fmt.Errorf("item root, policy or head of a logbook at %d: %w", seq, err)
			}
		}
		if err := tree.Append(rfc6962.DefaultHasher.HashLeaf(leaf), nil); err != nil {
			return err
		}
	}
	return nil
}

// recheckLeaf returns an error unless leaf is the one in the log at seq.
func recheckLeaf(state *registry.State, seq uint64, leaf []byte) error {
	stored, err := state.Leaf(seq)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	if !bytes.Equal(leaf, stored) {
		return fmt.Errorf("it does not give its leaf: %w", ErrOwnLog)
	}
	return nil
}

// RecheckRecord returns the leaf that a record gives, if it is the one in the log at seq and the record's number leads there.
func RecheckRecord(state *registry.State, origin string, seq uint64, r *registrypb.Record) ([]byte, error) {
	commitment, err := registry.Commitment(origin, r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOwnLog, err)
	}
	leaf := tlog.Leaf(tlog.LeafRegistration, commitment)
	if err := recheckLeaf(state, seq, leaf); err != nil {
		return nil, err
	}
	found, err := state.RecordByNumber(r.GetNumber())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if found.GetSeq() != seq || err != nil {
		return nil, fmt.Errorf("its number does not lead to it: %w", ErrOwnLog)
	}
	return leaf, nil
}
