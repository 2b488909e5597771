package filelist

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/job"
	"dengbei/node/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// CodeKey is what the catalogue finds an archival code (档号) by, as it finds a file by its digest.
func CodeKey(code string) digest.Digest { return digest.Of([]byte("dengbei/archival-code/v1 " + code)) }

// maxWithCode bounds the records that are looked at for one code: units that number their records from 1 have the same codes.
const maxWithCode = 1 << 16

// CodesTime is how long the codes of one delivery are looked up, or gathered again.
const CodesTime = 5 * time.Minute

// Registered returns what looks up, for the inspection of a submission, whether an archival code is registered in the same fonds; for an import,
// in any. Those of a record are found some seconds after its registration.
func (f *Lists) Registered(ctx context.Context, sub *intake.Submission) func(record int, code string) (string, error) {
	var until time.Time
	var unread error
	var finder *catalogue.Finder
	imported := recordinfo.IsImport(sub.Batch)
	return func(record int, code string) (string, error) {
		if until.IsZero() {
			behind, err := f.IsBehind(ctx, sub.Registrant)
			if err != nil {
				return "", err
			}
			if behind {
				unread = fournature.ErrUnread
			}
			if finder, err = f.catalogue.Finder(ctx); err != nil {
				return "", err
			}
			until = time.Now().Add(CodesTime)
		}
		if time.Now().After(until) {
			return "", fournature.ErrUnread
		}
		seqs, rebuilding, err := finder.Holding(ctx, CodeKey(code), maxWithCode)
		if err != nil {
			return "", err
		}
		number, err := f.numberOf(seqs, sub.Registrant, code, cmp.Or(sub.Records[record].Amends, sub.Records[record].Converts), imported)
		if err != nil {
			return "", err
		}
		if number == "" && rebuilding {
			unread = fournature.ErrUnread
		}
		return number, unread
	}
}

// IsBehind reports whether a registrant has records whose lists should have been entered long ago: they cannot be read, or the catalogue is being filled
// anew.
func (f *Lists) IsBehind(ctx context.Context, registrant string) (bool, error) {
	longAgo := time.Now().Add(-ListPause).UnixMilli()
	watermark, err := f.catalogue.Watermark(ctx)
	if err != nil {
		return false, err
	}
	next, err := f.ledger.State().Records(watermark, 1)
	if err != nil || len(next) > 0 && next[0].GetRegisteredAtMillis() < longAgo {
		return err == nil, err
	}
	oldest, err := f.catalogue.OldestUnlisted(ctx, registrant)
	return oldest != 0 && oldest < longAgo, err
}

// AwaitUnitsCodes waits a while until the codes of all that units have registered here can be looked up, as far as they can be read.
func (f *Lists) AwaitUnitsCodes(ctx context.Context) error {
	for until := time.Now().Add(30 * time.Second); ctx.Err() == nil; job.Sleep(ctx, 100*time.Millisecond) {
		if lacking, err := f.lacksUnitsCodes(ctx); err != nil || !lacking {
			return err
		}
		if time.Now().After(until) {
			return message.New("submission.import_codes").Wrap(registry.ErrRebuilding)
		}
	}
	return ctx.Err()
}

func (f *Lists) lacksUnitsCodes(ctx context.Context) (bool, error) {
	const most = 256
	state := f.ledger.State()
	watermark, err := f.catalogue.Watermark(ctx)
	if err != nil {
		return false, err
	}
	lacking, err := state.Records(watermark, most)
	if err != nil {
		return false, err
	}
	seqs, err := f.catalogue.Unlisted(ctx, time.Now(), most)
	if err != nil {
		return false, err
	}
	for _, seq := range seqs {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return false, err
		}
		lacking = append(lacking, rec)
	}
	ofUnit := func(rec *registrypb.Record) bool { return rec.GetImport() == nil && state.Keeps(f.centre, rec) }
	return len(lacking) >= most || slices.ContainsFunc(lacking, ofUnit), nil
}

// numberOf returns the number of one of some records with an archival code: it is in force, and in a registrant's fonds.
// An amendment or a conversion keeps the codes of its original, and of that one's conversions.
func (f *Lists) numberOf(seqs []uint64, registrant, code, original string, anyFonds bool) (string, error) {
	state := f.ledger.State()
	for _, seq := range seqs {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return "", err
		}
		if rec.GetEnded() != nil || rec.GetNumber() == original {
			continue
		}
		if o, _ := f.lists.Original(rec); original != "" && o.Record != nil && (o.Record.GetNumber() == original || o.Record.GetEnded() != nil) {
			continue
		}
		if rec.GetRegistrant() == registrant || anyFonds && state.Keeps(f.centre, rec) {
			return rec.GetNumber(), nil
		}
		own, err := state.Unit(registrant)
		if err != nil {
			return "", err
		}
		other, err := state.Unit(rec.GetRegistrant())
		if err != nil {
			return "", err
		}
		// An imported record may be of any fonds, which its codes begin with.
		if own.GetFonds() != "" && (own.GetFonds() == other.GetFonds() || rec.GetImport() != nil && strings.HasPrefix(code, own.GetFonds()+"-")) {
			return rec.GetNumber(), nil
		}
	}
	if len(seqs) == maxWithCode {
		return "", fournature.ErrUnread
	}
	return "", nil
}
