package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// These keep the profile within one command of the registry.
const (
	maxExportedAnswers = 500 // of one import. The other questions are asked again
	maxExportedBytes   = 128 << 10
)

// Export returns the settings, limits, approvals and answers for [Service.Reinstate], the newest imports first. It holds no title, no path
// of an item and no reason of an officer.
func (s *Service) Export() (all []json.RawMessage, _ error) {
	left := maxExportedBytes
	for _, t := range slices.Backward(s.all()) {
		st := t.current().state
		answers := st.Answers
		st.PlannedAt, st.Outcome, st.Answers = time.Time{}, outcome{}, map[string]answer{}
		keys := slices.Sorted(maps.Keys(answers))
		for _, confirmed := range []bool{true, false} {
			for _, key := range keys {
				if a := answers[key]; a.Confirmed == confirmed && len(st.Answers) < maxExportedAnswers {
					a.Words = nil
					st.Answers[key] = a
				}
			}
		}
		text, err := json.Marshal(st)
		if err != nil {
			return nil, err
		}
		if len(text) <= left {
			all, left = append(all, text), left-len(text)
		}
	}
	return all, nil
}

// Reinstate takes over the imports of a lost node. Their plans are made again, and each that has its approved digest runs on.
func (s *Service) Reinstate(exported []json.RawMessage) error {
	defer s.wake()
	for _, text := range exported {
		var st state
		if json.Unmarshal(text, &st) != nil || !validID.MatchString(st.ID) {
			s.c.Log.Warn("an import of the lost node cannot be read, and has to be entered again")
			continue
		}

		st.Outcome.Reinstated = true
		if _, err := s.add(st); err != nil {
			return err
		}
	}
	return nil
}

// itemsOf returns the waiting items that a lost record had, in its order.
func (r *run) itemsOf(lost *registrypb.Record) ([]*importplan.Item, error) {
	hidden, err := r.c.Keys.OpenRecord(lost)
	if err != nil {
		return nil, err
	}
	tags, lacking := ingest.ItemTags(hidden), map[ingest.ItemTag]int{}
	for i, tag := range tags {
		lacking[tag] = i
	}
	items := make([]*importplan.Item, len(tags))
	for len(lacking) > 0 {
		some, err := r.plan.Next(func(key importplan.Key) bool {
			_, wanted := lacking[ingest.TagOf(key)]
			return !wanted || r.taken[key]
		})
		if err != nil {
			return nil, err
		}
		if len(some) == 0 {
			break
		}
		for _, it := range some {
			items[lacking[ingest.TagOf(it.Key)]] = it
			delete(lacking, ingest.TagOf(it.Key))
		}
	}
	return slices.DeleteFunc(items, func(it *importplan.Item) bool { return it == nil }), nil
}

// restore submits a lost record again, which keeps its number. Only the very same submission will do: otherwise its items are set aside.
func (r *run) restore(ctx context.Context, b *batch) error {
	same, err := r.submitAgain(ctx, b)
	if _, faulty := errors.AsType[*fileError](err); err != nil && !faulty {
		return err
	}
	outcomes, number := registered(b.items, b.lost), b.lost.GetNumber()
	if !same {
		for i, it := range b.items {
			outcomes[i] = setAsideFor(it.Key, importplan.KindChanged, number, message.New("imports.not_restored", "record", number))
		}
	}
	_, err = r.settle(nil, outcomes)
	return err
}

func (r *run) submitAgain(ctx context.Context, b *batch) (same bool, _ error) {
	hidden, err := r.c.Keys.OpenRecord(b.lost)
	if err != nil || len(b.faulty) > 0 {
		return false, err
	}
	record, _, err := r.describe(ctx, b, b.items)
	if err != nil || record == nil {
		return false, err
	}
	record.Import, record.Mark = recordinfo.ImportOf(hidden.Fields[keyring.HiddenBatch])
	record.Class, record.Record.Title = b.lost.GetClass(), hidden.Fields[tlog.FieldTitle.String()]
	id, err := intake.ID(r.c.Ingest.SubmissionOf(record))
	if err != nil || !bytes.Equal(id.Bytes(), b.lost.GetSubmission()) {
		return false, nil
	}
	result, err := r.c.Ingest.Import(ctx, record)
	if err != nil || result.Accepted.IsZero() {
		return false, err
	}
	if _, err = r.c.Ingest.AwaitImport(ctx, id); err != nil && !errors.Is(err, ingest.ErrImportAgain) {
		return false, err
	}
	return !r.c.Losses.Has(b.lost.GetNumber()), nil
}
