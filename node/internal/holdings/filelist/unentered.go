package filelist

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

const (
	maxUnentered = 256              // records or corrections that a look-up reads itself
	codesWait    = 30 * time.Second // for the catalogue to enter the others
)

// unentered has the codes that the catalogue lacked at the last look-up. Its maps are replaced, never changed.
type unentered struct {
	mu       sync.Mutex
	recent   map[uint64]codeSet // by position
	accepted map[digest.Digest][]acceptedRecord
}

// codeSet has codes as [typed.CodeKey] gives them.
type codeSet map[string]bool

func setOf(codes []string) codeSet {
	set := codeSet{}
	for _, code := range codes {
		set[typed.CodeKey(code)] = true
	}
	return set
}

type acceptedRecord struct {
	Claim
	codes codeSet
}

// Codes returns a look-up of all that is accepted, registered or corrected by now.
func (f *Lists) Codes(ctx context.Context) (_ *Codes, err error) {
	f.unentered.mu.Lock()
	defer f.unentered.mu.Unlock()
	c := &Codes{f: f, until: time.Now().Add(CodesTime), items: map[uint64]map[string][]Holder{}}

	// A record passes these stages in the same order, so none is missed on its way.
	c.readAccepted()
	if err := c.readRecent(ctx); err != nil {
		return nil, err
	}
	c.Incomplete = c.Incomplete || f.correctionsRemain(ctx)
	c.finder, err = f.catalogue.Finder(ctx)

	f.unentered.accepted, f.unentered.recent = c.accepted, c.recent
	return c, err
}

// SubmittedCodes returns those with which a record of an inspected submission would be registered: its items', or else its own.
func (f *Lists) SubmittedCodes(id digest.Digest, sub *intake.Submission, record int) (codes []string, own bool, _ error) {
	codes, err := f.quarantine.Codes(id, record)
	if err != nil || len(codes) > 0 {
		return codes, false, err
	}
	return fournature.ArchivalCodes(sub.Records[record].Metadata), true, nil
}

func (c *Codes) readAccepted() {
	c.accepted = map[digest.Digest][]acceptedRecord{}
	for _, s := range c.f.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Accepted, intake.Snapshotted}}) {
		if records, read := c.f.unentered.accepted[s.ID]; read {
			c.accepted[s.ID] = records
		} else if records, err := c.f.acceptedRecords(s.ID); err == nil { // else it cannot be registered either
			c.accepted[s.ID] = records
		}
	}
}

func (f *Lists) acceptedRecords(id digest.Digest) (all []acceptedRecord, _ error) {
	sub, _, err := f.quarantine.Submission(id)
	for i := 0; err == nil && i < len(sub.Records); i++ {
		var codes []string
		if codes, _, err = f.SubmittedCodes(id, sub, i); len(codes) > 0 {
			all = append(all, acceptedRecord{ClaimOf(sub, i), setOf(codes)})
		}
	}
	return all, err
}

func (c *Codes) readRecent(ctx context.Context) error {
	f := c.f
	lacking, err := f.awaitFewUnentered(ctx)
	if c.Incomplete = len(lacking) >= maxUnentered; err != nil || c.Incomplete {
		return err
	}

	c.recent = map[uint64]codeSet{}
	for _, rec := range lacking {
		if !f.ledger.State().Keeps(f.centre, rec) {
			continue
		}
		if codes, read := f.unentered.recent[rec.GetSeq()]; read {
			c.recent[rec.GetSeq()] = codes
		} else if codes, err := f.storedCodes(ctx, rec); err == nil {
			c.recent[rec.GetSeq()] = setOf(codes)
		} else if storage.NotDestroyed(rec) == nil && !isGone(ctx, err) && !storage.KnownAbsent(rec, err) {
			c.Incomplete = true
		}
	}
	return ctx.Err()
}

// isGone reports a failure to read that no waiting ends. The import that stores such a record again must not wait for its codes.
func isGone(ctx context.Context, err error) bool {
	return ctx.Err() == nil && !errors.Is(err, rpc.ErrVolume) && errors.Is(filestore.Unreadable(err), rpc.ErrLost)
}

func (f *Lists) storedCodes(ctx context.Context, rec *registrypb.Record) ([]string, error) {
	bag, err := f.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	return bag.Codes(ctx, fournature.ArchivalCodes)
}

// awaitFewUnentered waits for the end of a burst of registrations, but not for that of a rebuild.
func (f *Lists) awaitFewUnentered(ctx context.Context) ([]*registrypb.Record, error) {
	began := time.Now()
	old := func(rec *registrypb.Record) bool {
		return rec.GetRegisteredAtMillis() < began.Add(-ListPause).UnixMilli()
	}
	for ; ; job.Sleep(ctx, 100*time.Millisecond) {
		lacking, err := f.unenteredRecords(ctx)
		if err != nil || len(lacking) < maxUnentered || slices.ContainsFunc(lacking, old) || time.Since(began) > codesWait {
			return lacking, err
		}
	}
}

func (f *Lists) unenteredRecords(ctx context.Context) ([]*registrypb.Record, error) {
	state := f.ledger.State()
	watermark, err := f.catalogue.Watermark(ctx)
	if err != nil {
		return nil, err
	}
	lacking, err := state.Records(watermark, maxUnentered)
	if err != nil {
		return nil, err
	}

	seqs, err := f.catalogue.Unlisted(ctx, time.Now(), maxUnentered)
	for _, seq := range seqs {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		lacking = append(lacking, rec)
	}
	return lacking, err
}

// correctionsRemain enters the codes of the next corrections, and reports whether any are left.
func (f *Lists) correctionsRemain(ctx context.Context) bool {
	f.correcting.Lock()
	defer f.correcting.Unlock()

	from, errFrom := f.catalogue.NextCorrection(ctx)
	all, err := f.ledger.State().Corrections(from, maxUnentered)
	if err = errors.Join(errFrom, err); err != nil || len(all) == 0 {
		return err != nil
	}
	if recovering, err := f.repos.Recovering(); err != nil || recovering { // a list that has not come back yet would count as lost
		return true
	}

	var lists []catalogue.FileList
	for i, x := range all {
		if slices.ContainsFunc(all[:i], func(y *registrypb.Corrections) bool { return y.GetRecord() == x.GetRecord() }) {
			continue
		}
		keys, err := f.correctedKeys(ctx, x.GetRecord())
		if err != nil {
			return true
		}
		if len(keys) > 0 {
			lists = append(lists, catalogue.FileList{Seq: x.GetRecord(), Digests: keys})
		}
	}

	to := all[len(all)-1].GetSeq() + 1
	return f.catalogue.PutCorrected(ctx, from, to, lists...) != nil || len(all) == maxUnentered
}

// correctedKeys reads a blocked record too, since its block may end.
func (f *Lists) correctedKeys(ctx context.Context, seq uint64) (keys []digest.Digest, _ error) {
	rec, err := f.ledger.State().BehindBlock(seq)
	if err != nil || !f.ledger.State().Keeps(f.centre, rec) || storage.NotDestroyed(rec) != nil {
		return nil, err
	}

	corrected, err := f.lists.FindCorrected(ctx, rec)
	if err != nil && (registry.Lost(rec) || isGone(ctx, err)) {
		return nil, nil
	}

	for _, now := range corrected {
		if codes := codeHistory(now.Item); codes[0] != codes[len(codes)-1] && now.Item.Code != "" {
			keys = append(keys, keysOf(now.Item.Code)...)
		}
	}
	return keys, err
}
