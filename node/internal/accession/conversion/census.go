package conversion

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// countingTime is how long one request counts records. The next one goes on from there.
const countingTime = 3 * time.Second

// census remembers the items at risk of each record, for counting them reads its report and its item list.
type census struct {
	turn    chan struct{} // holding its one slot guards records
	records map[uint64]*tally
}

// tally is the items at risk of one record.
type tally struct {
	at          time.Time     // when it was counted; zero: never
	applied     uint64        // the registry's index then
	basis       digest.Digest // see basisOf
	unreadable  bool
	all         count
	convertible uint64
	formats     map[format]count
}

type count struct{ items, converted uint64 }

func (c count) plus(d count) count { return count{c.items + d.items, c.converted + d.converted} }

func tallyOf(candidates []*candidate) *tally {
	t := &tally{formats: map[format]count{}}
	for _, c := range candidates {
		one := count{items: 1}
		if c.converted {
			one.converted = 1
		} else if len(c.convertible()) > 0 {
			t.convertible++
		}
		t.all = t.all.plus(one)
		seen := map[format]bool{}
		for _, f := range c.files {
			add := one
			if f.format.tool == "" {
				add.converted = 0
			}
			if !seen[f.format] {
				seen[f.format], t.formats[f.format] = true, t.formats[f.format].plus(add)
			}
		}
	}
	return t
}

// risk counts the items at risk. Records that were never counted go first, then those counted longest ago.
func (s *Service) risk(ctx context.Context) (*nodepb.FormatRisk, error) {
	select {
	case s.census.turn <- struct{}{}:
		defer func() { <-s.census.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	state := s.c.Ledger.State()
	applied := state.Applied()
	if err := s.c.Records.CatalogueCurrent(ctx); err != nil {
		return nil, err
	}
	seqs, err := s.recordsAtRisk(ctx)
	if err != nil {
		return nil, err
	}
	known := make(map[uint64]*tally, len(seqs))
	for _, seq := range seqs {
		known[seq] = cmp.Or(s.census.records[seq], &tally{})
	}
	s.census.records = known
	slices.SortStableFunc(seqs, func(a, b uint64) int { return known[a].at.Compare(known[b].at) })
	until := time.Now().Add(countingTime)
	for _, seq := range seqs {
		if time.Now().After(until) {
			break
		}
		if t := known[seq]; t.applied == applied && !t.unreadable {
			continue
		}
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		basis, err := s.basisOf(ctx, rec)
		if err != nil {
			return nil, err
		}
		if t := known[seq]; t.basis == basis && !t.unreadable {
			t.at, t.applied = time.Now(), applied
			continue
		}
		candidates, err := s.candidates(ctx, rec)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		t := tallyOf(candidates)
		t.at, t.applied, t.basis, t.unreadable = time.Now(), applied, basis, err != nil
		known[seq] = t
	}
	return sum(known), nil
}

// basisOf hashes what a record's tally depends on beside its files, so that other changes of the registry do not have them read again.
func (s *Service) basisOf(ctx context.Context, rec *registrypb.Record) (digest.Digest, error) {
	state := s.c.Ledger.State()
	basis, errEncode := proto.MarshalOptions{Deterministic: true}.Marshal(rec)
	conversions, err := s.c.Records.ConversionsOf(ctx, rec)
	for _, row := range conversions {
		converted, errRecord := state.RecordBySeq(row.Seq)
		differs, errEvent := recordinfo.ConversionDiffers(state, row.Seq)
		basis, err = fmt.Appendln(basis, row.Seq, differs, registry.StateOf(converted), converted.GetEnded() != nil), cmp.Or(err, errRecord, errEvent)
	}
	return digest.Of(basis), cmp.Or(err, errEncode)
}

func sum(records map[uint64]*tally) *nodepb.FormatRisk {
	r, formats := &nodepb.FormatRisk{}, map[format]count{}
	for _, t := range records {
		if t.at.IsZero() || t.unreadable {
			r.Uncounted++
		}
		r.Items, r.Converted, r.Convertible = r.Items+t.all.items, r.Converted+t.all.converted, r.Convertible+t.convertible
		for f, c := range t.formats {
			formats[f] = formats[f].plus(c)
		}
	}
	for f, c := range formats {
		r.Formats = append(r.Formats, &nodepb.FormatAtRisk{Id: f.id, Name: f.name, Converter: string(f.tool), Items: c.items, Converted: c.converted})
	}
	slices.SortFunc(r.Formats, func(a, b *nodepb.FormatAtRisk) int {
		return cmp.Or(cmp.Compare(b.Items, a.Items), cmp.Compare(a.Id, b.Id), cmp.Compare(a.Converter, b.Converter), cmp.Compare(a.Name, b.Name))
	})
	return r
}
