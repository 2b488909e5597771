package offline

import (
	"context"
	"errors"
	"syscall"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// maxRanges keeps the report on a medium within an event.
const maxRanges = 300

// Reasons to leave a record out. A later run tries it again.
var (
	errTradeSecret = errors.New("it has a trade secret")
	errOtherRun    = errors.New("it has no trade secret")
	errTooLarge    = errors.New("one of its files is larger than a medium")
)

// omissionOf names the reason to leave a record out; nothing for an error that ends the run.
func omissionOf(err error) string {
	switch {
	case errors.Is(err, registry.ErrBlocked):
		return "blocked"
	case errors.Is(err, registry.ErrDestroyed): // since the run began
		return "destroyed"
	case errors.Is(err, errTradeSecret):
		return "trade_secret"
	case errors.Is(err, visibility.ErrWithheld):
		return "withheld"
	case errors.Is(err, errTooLarge), errors.Is(err, syscall.EFBIG), errors.Is(err, syscall.ENAMETOOLONG):
		return "too_large"
	case errors.Is(err, rpc.ErrNotPublished):
		return "not_ready"
	case errors.Is(err, rpc.ErrLost), errors.Is(err, identity.ErrSealed):
		return "lost"
	}
	return ""
}

// shard names the folder of up to a thousand records.
func shard(rec *registrypb.Record) string {
	return rec.GetNumber()[:len(rec.GetNumber())-len("000-0")] + "/"
}

// addRecords writes the proofs, or the folders, of the records that the set lacks.
func (m *medium) addRecords(ctx context.Context) error {
	const closeEvery = 2000 // records; they pass through all repositories, one after the other
	defer m.c.Repositories.CloseIdle()
	coverage, adjacent := m.there.Coverage(), false
	m.emptyRoom = m.capacity - m.used
	return m.eachRecord(ctx, func(rec *registrypb.Record) error {
		first, whole := coverage.Of(rec.GetAuthority(), rec.GetSeq())
		ranges := m.contents.Ranges
		switch {
		case isDestroyed(rec):
			return nil
		case whole:
			adjacent = false
			return nil
		case !adjacent && len(ranges) == maxRanges:
			return errLimit
		case len(ranges) > 0: // only a medium's first record can begin in the middle
			first = 0
		}
		end, err := m.addRecord(ctx, rec.GetSeq(), first)
		if reason := omissionOf(err); reason != "" || errors.Is(err, errOtherRun) {
			adjacent = false
			return m.omit(rec, reason, coverage)
		} else if err != nil {
			return message.New("about.record", "record", rec.GetNumber()).Wrap(err)
		}
		if adjacent {
			ranges[len(ranges)-1][1] = rec.GetSeq()
		} else {
			m.contents.Ranges, adjacent = append(ranges, [2]uint64{rec.GetSeq(), rec.GetSeq()}), true
		}
		m.contents.Records, m.contents.FirstFile, m.contents.EndFile = m.contents.Records+1, max(m.contents.FirstFile, first), end
		if m.contents.Records%closeEvery == 0 {
			m.c.Repositories.CloseIdle()
		}
		if err := m.w.Commit(); err != nil || end == 0 {
			return err
		}
		return errNoRoom
	})
}

// hasFilesOf reports whether a set gets files of a record that it does not have whole. An encrypted set copies whole repositories, so it can
// leave out only the proofs. A readable one may have the beginning of a record that was cut.
func (m *medium) hasFilesOf(rec *registrypb.Record, coverage carrier.Coverage) (bool, error) {
	if m.GetReadable() {
		first, _ := coverage.Of(rec.GetAuthority(), rec.GetSeq())
		return first > 0, nil
	}
	lost, err := m.c.Repositories.KeyLost(rec.GetRepository())
	return !lost, err
}

// omit reports a record that this run cannot write whole.
func (m *medium) omit(rec *registrypb.Record, reason string, coverage carrier.Coverage) error {
	partly, err := m.hasFilesOf(rec, coverage)
	if err != nil || reason == "" {
		return err
	}
	m.update(func(run *nodepb.OfflineRun) {
		if partly {
			run.Incomplete[reason]++
		} else {
			run.Omitted[reason]++
		}
		if (reason == "lost" || reason == "too_large") && len(run.GetOmittedNumbers()) < 20 {
			run.OmittedNumbers = append(run.OmittedNumbers, rec.GetNumber())
		}
	})
	return nil
}

// addRecord writes a record from one of its files on, and returns before which it was cut; 0 if it was not.
func (m *medium) addRecord(ctx context.Context, seq, first uint64) (end uint64, _ error) {
	rec, err := m.c.Ledger.State().RecordBySeq(seq) // the records before it may have taken hours
	if err != nil {
		return 0, err
	}
	if err := storage.NotDestroyed(rec); err != nil {
		return 0, err
	}
	if m.c.Losses.Has(rec.GetNumber()) {
		return 0, rpc.ErrLost
	}
	if m.GetReadable() {
		return m.addReadable(ctx, rec, first)
	}
	files, err := m.sealedProofs(ctx, rec, true)
	if err != nil {
		return 0, err
	}
	if err := m.reserve(m.costOf(files)); err != nil {
		return 0, err
	}
	return 0, m.put("data/"+carrier.Proofs+shard(rec), files...)
}
