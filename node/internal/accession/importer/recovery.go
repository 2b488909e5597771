package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// These keep the profile within one command of the registry.
const (
	maxExportedAnswers = 500 // of one import
	maxExportedBytes   = 128 << 10
)

// Export returns the settings, limits and approvals for [Service.Reinstate], the newest imports first. It holds no title, no path of an
// item and no reason of an officer.
func (s *Service) Export() (all []json.RawMessage, _ error) {
	left := maxExportedBytes
	for _, t := range slices.Backward(s.all()) {
		p := t.current()
		st := p.state
		st.TakeOver = takeOver{} // a new plan lists what is left of it
		st.PlannedAt, st.Outcome, st.Answers = time.Time{}, outcome{ending: st.Outcome.ending, Final: p.finalFigures()}, confirmedOnly(st.Answers)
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

// confirmedOnly returns the answers that travel with an import, for a network whose registry cannot take them yet. No permission
// returns by itself: officers are asked again.
func confirmedOnly(answers map[string]answer) map[string]answer {
	confirmed := map[string]answer{}
	for _, key := range slices.Sorted(maps.Keys(answers)) {
		if answers[key].Confirmed && len(confirmed) < maxExportedAnswers {
			confirmed[key] = answer{Confirmed: true}
		}
	}
	return confirmed
}

// Reinstate takes over the imports of a lost node. Their plans are made again, and each that has its approved digest runs on.
// One that had ended stays so, unless some of its records are lost.
func (s *Service) Reinstate(exported []json.RawMessage) error {
	defer s.wake()
	for _, text := range exported {
		var st state
		if json.Unmarshal(text, &st) != nil || !validID.MatchString(st.ID) {
			s.c.Log.Warn("an import of the lost node cannot be read, and has to be entered again")
			continue
		}

		st.Outcome.Reinstated, st.Answers = true, confirmedOnly(st.Answers)
		if st.Outcome.Final == nil && !st.Outcome.EndedAt.IsZero() {
			st.Outcome.Final = finalOfTotals(st.Outcome.Totals)
		}
		if st.Approval.Plan != "" && st.Approval.OCR == nil { // the lost machine may have had it
			st.Approval.OCR = new(true)
		}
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
	tags, lacking := exclusion.SealedTags(hidden), map[exclusion.Tag]int{}
	for i, tag := range tags {
		lacking[tag] = i
	}
	items := make([]*importplan.Item, len(tags))
	for len(lacking) > 0 {
		some, err := r.plan.Next(func(key importplan.Key) bool {
			_, wanted := lacking[exclusion.TagOf(key)]
			return !wanted || r.taken[key]
		})
		if err != nil {
			return nil, err
		}
		if len(some) == 0 {
			break
		}
		for _, it := range some {
			items[lacking[exclusion.TagOf(it.Key)]] = it
			delete(lacking, exclusion.TagOf(it.Key))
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
	for items := range b.readings(ctx, hidden) {
		if same, err := r.submitIfSame(ctx, b, items, hidden); same || err != nil {
			return same, err
		}
	}
	return false, ctx.Err()
}

// readings yields the items of a lost record as this release reads them, and then as earlier ones may have.
func (b *batch) readings(ctx context.Context, hidden keyring.Hidden) iter.Seq[[]*importplan.Item] {
	_, total := hidden.Payload()
	catalogueBytes := int64(total)
	for _, f := range b.files {
		catalogueBytes -= f.SizeBytes
	}

	return func(yield func([]*importplan.Item) bool) {
		if !yield(b.items) {
			return
		}
		for of05 := range importplan.AsRelease05(b.items) {
			if !yield(of05) {
				return
			}
			if !isOldRecord(b.lost) {
				continue
			}
			for of04 := range importplan.AsRelease04(ctx, of05, catalogueBytes) {
				if !yield(of04) {
					return
				}
			}
		}
	}
}

// submitIfSame submits items if that gives the ID of the lost record's submission, and reports whether the record is back.
func (r *run) submitIfSame(ctx context.Context, b *batch, items []*importplan.Item, hidden keyring.Hidden) (same bool, _ error) {
	record, _, err := r.describe(ctx, b, items)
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
