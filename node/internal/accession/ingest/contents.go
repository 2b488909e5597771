package ingest

import (
	"context"
	"io"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func (d *Pipeline) originOf(sub *intake.Submission) itemlist.Origin {
	unit, _ := d.ledger.State().Unit(sub.Registrant) // it only supplies a default
	return itemlist.Origin{UnitFonds: unit.GetFonds(), Imported: d.hasImportedItems(sub)}
}

// survey gives visit the items of a record in the quarantine.
func (d *Pipeline) survey(ctx context.Context, id digest.Digest, sub *intake.Submission, ordinal int, visit func(*item.Item)) error {
	open := func(path string) (io.ReadCloser, error) { return d.quarantine.Open(id, ordinal, path) }
	return itemlist.Survey(ctx, &sub.Records[ordinal], d.originOf(sub), open, visit)
}

// EachItem gives visit the items of a submission whose files are in the quarantine.
func (s *Service) EachItem(ctx context.Context, id digest.Digest, visit func(record int, it *item.Item)) error {
	return s.quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
		for i := range sub.Records {
			if err := s.pipeline.survey(ctx, id, sub, i, func(it *item.Item) { visit(i, it) }); err != nil {
				return err
			}
		}
		return nil
	})
}

// contentsOf describes the items of a submission; nil if they cannot be read. Nothing is parsed before the inspection has passed it.
func (s *Service) contentsOf(ctx context.Context, id digest.Digest, v *nodepb.Submission) (_ *item.Contents, unlisted []*nodepb.LaterEvent) {
	if all, err := recordinfo.RecordsOf(s.ledger.State(), v.GetCentre(), id); err == nil {
		return s.info.Contents(ctx, all...)
	}
	c := &item.Contents{}
	add := func(_ int, it *item.Item) {
		c.Add(it)
		c.AddRow(it, recordinfo.TitleWithheld(it))
	}
	if !Readable(v) || s.NotBlocked(id) != nil || s.EachItem(ctx, id, add) != nil {
		return nil, nil
	}
	return c, nil
}

// countingTime is how long one page of a list counts the items that are not remembered.
const countingTime = 2 * time.Second

// countItems returns the number of a submission's items, 0 if it is not known.
func (s *Service) countItems(ctx context.Context, id digest.Digest, v *nodepb.Submission) uint64 {
	return s.items.of(id, func() (count uint64) {
		registered, _ := recordinfo.RecordsOf(s.ledger.State(), v.GetCentre(), id) // none before the registration
		for _, rec := range registered {
			c := s.info.Summary(ctx, rec)
			if c == nil || ctx.Err() != nil {
				return 0
			}
			count += uint64(c.Items)
		}
		if len(registered) > 0 {
			return count
		}
		if sum, _ := s.quarantine.Summary(id); sum.Freed || !Readable(v) || s.EachItem(ctx, id, func(int, *item.Item) { count++ }) != nil {
			return 0
		}
		return count
	})
}

// Readable reports whether the items of a submission may be listed: nothing of its inspection has failed or holds it up, as a secrecy mark does.
func Readable(v *nodepb.Submission) bool { return v.GetInspection() != "" && sound(v.GetInspection()) }
