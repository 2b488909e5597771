// Package filelist enters the files and archival codes of this centre's records into the catalogue, and finds the records that have one.
package filelist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Lists knows the files of this centre's records, by the payload manifests in their bags: what the certificates commit to,
// and what comes back with a recovery. It enters them into the catalogue, which says where to look for a file.
type Lists struct {
	centre    string
	catalogue *catalogue.Catalogue
	ledger    *ledger.Ledger
	repos     *storage.Repositories
	lists     *itemlist.Lists
	log       *slog.Logger

	quarantine *intake.Quarantine
	assigning  sync.Mutex // see [Lists.Assign]
	correcting sync.Mutex // held while corrections are entered
	unentered  unentered
}

// New returns the file lists of a centre's records, which fill as its job runs.
func New(centre string, c *catalogue.Catalogue, l *ledger.Ledger, repos *storage.Repositories, lists *itemlist.Lists, q *intake.Quarantine,
	log *slog.Logger) *Lists {
	return &Lists{centre: centre, catalogue: c, ledger: l, repos: repos, lists: lists, quarantine: q, log: log}
}

const (
	ListPause     = 10 * time.Minute // until a list that cannot be read is tried again: its repository may have come back
	listsPolling  = 5 * time.Second  // while there is nothing to do, or a recovery is under way
	listsAtOnce   = 64
	digestsAtOnce = 1 << 17 // and one record more
)

// Job enters lists as records arrive.
func (f *Lists) Job() job.Job {
	return job.Job{
		Name: "file-lists", Every: listsPolling, Changed: f.catalogue.Changed, Failure: job.Log(slog.LevelError, "files of records are not entered"),
		Run: func(ctx context.Context) (time.Duration, error) {
			began := time.Now()
			done, err := f.Some(ctx, began)
			if err == nil && done > 0 {
				return max(job.Now, catalogue.Rest(time.Since(began))), nil
			}
			if err == nil && f.correctionsRemain(ctx) {
				f.log.Debug("corrected archival codes are entered later")
			}
			return 0, err
		},
	}
}

// Some enters the lists of a few records and returns how many it looked at.
func (f *Lists) Some(ctx context.Context, now time.Time) (int, error) {
	recovering, err := f.repos.Recovering()
	if err != nil || recovering {
		return 0, err
	}
	seqs, err := f.catalogue.Unlisted(ctx, now, listsAtOnce)
	if err != nil {
		return 0, err
	}
	var lists []catalogue.FileList
	reports := inspected{lists: f}
	var unread, never []uint64
	var first error
	for digests := 0; digests < digestsAtOnce && len(lists)+len(unread) < len(seqs); {
		seq := seqs[len(lists)+len(unread)]
		rec, err := f.ledger.State().RecordBySeq(seq)
		if err != nil {
			return 0, err
		}
		list, err := f.list(ctx, rec)
		formats, unknown := reports.formats(ctx, rec)
		if unknown != nil && !errors.Is(filestore.Unreadable(unknown), rpc.ErrLost) { // it may come back
			err = cmp.Or(err, unknown)
		} else if unknown != nil && ctx.Err() == nil && !storage.KnownAbsent(rec, unknown) {
			f.log.Warn("nobody knows the formats of a record's files", "number", rec.GetNumber(), "err", unknown)
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if errors.Is(err, registry.ErrDestroyed) {
			never = append(never, seq)
		}
		if err != nil {
			unread = append(unread, seq)
			if !storage.KnownAbsent(rec, err) {
				first = cmp.Or(first, err)
			}
			continue
		}
		lists = append(lists, catalogue.FileList{Seq: seq, Digests: list, Formats: formats})
		digests += len(list)
	}
	if len(lists) > 0 {
		if err := f.catalogue.PutFiles(ctx, lists...); err != nil {
			return 0, err
		}
	}
	if first != nil {
		f.log.Warn("files of registered records cannot be read", "records", len(unread), "err", first)
	}
	if len(unread) > 0 {
		if err := f.catalogue.Postpone(ctx, now.Add(ListPause), unread...); err != nil {
			return 0, err
		}
	}
	if len(never) > 0 { // they stay among what was not looked through
		if err := f.catalogue.Postpone(ctx, now.AddDate(1000, 0, 0), never...); err != nil {
			return 0, err
		}
	}
	return len(lists) + len(unread), nil
}

// Again has the files of a record entered soon, if they could not be: its bytes have come back.
func (f *Lists) Again(number string) {
	rec, err := f.ledger.State().RecordByNumber(number)
	if err == nil {
		err = f.catalogue.Postpone(context.Background(), time.Time{}, rec.GetSeq())
	}
	if err != nil {
		f.log.Warn("files of a record that has come back are entered later", "number", number, "err", err)
	}
}

// list returns the digests of a record's files in both algorithms, and what its archival codes are found by.
func (f *Lists) list(ctx context.Context, rec *registrypb.Record) (all []digest.Digest, err error) {
	bag, all, err := f.digests(ctx, rec)
	var codes []string
	if err == nil {
		codes, err = bag.Codes(ctx, fournature.ArchivalCodes)
	}
	if err != nil {
		return nil, fmt.Errorf("files of record %s: %w", rec.GetNumber(), err)
	}
	for _, code := range codes {
		all = append(all, keysOf(code)...)
	}
	return all, nil
}

func (f *Lists) digests(ctx context.Context, rec *registrypb.Record) (_ *storedbag.RegisteredBag, all []digest.Digest, err error) {
	bag, err := f.repos.OpenBag(ctx, rec)
	for _, alg := range []digest.Algorithm{digest.SHA256, digest.SM3} {
		if err == nil {
			err = bag.Each(ctx, alg, func(_ []byte, sum digest.Digest, _ string) { all = append(all, sum) })
		}
	}
	if err == nil && itemlist.IsContainer(bag) {
		var members []digest.Digest
		members, err = itemlist.MemberDigests(ctx, rec, bag)
		all = append(all, members...)
	}
	return bag, all, err
}
