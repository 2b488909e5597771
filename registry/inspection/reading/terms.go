package reading

import (
	"cmp"
	"context"
	"io"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// Terms computes the retention of each item of a record, and returns the terms that end with the last of them, since a record is disposed of as a
// whole: Formed is the latest year of an item, and Retention reaches from there to the latest end. One permanent item makes the record permanent,
// and one without a known end leaves its retention unknown. The record's own metadata stand in for what an item does not say, and no term of
// theirs is cut short. A record without a form has its form recognised. An error means that the bytes could not be read.
func Terms(ctx context.Context, r *intake.Record, open func(path string) (io.ReadCloser, error)) (intake.Terms, error) {
	own, stated := r.Terms(), (&delivery.Item{Metadata: r.Metadata}).Fields().Retention
	var (
		formed, end int
		unknown     = stated == typed.AfterEvent || stated == typed.Ambiguous
		permanent   = own.Retention == intake.Permanent
	)
	found, err := delivery.Read(ctx, delivery.TreeOf(r, open), delivery.Options{
		Form: r.Form, Columns: delivery.Columns(r.Metadata), Basic: r.BasicCatalogue, Skim: true,
		Item: func(it *delivery.Item) error {
			f := it.Fields()
			year, term := cmp.Or(f.Year, own.Formed), cmp.Or(f.Retention, typed.Term(own.Retention))
			formed = max(formed, year)
			switch {
			case term == typed.Permanent:
				permanent = true
			case term > 0 && year > 0:
				end = max(end, year+int(term))
			case !f.IsVolume || term < 0: // a volume that says nothing ends with its items
				unknown = true
			}
			return nil
		},
	})
	if err != nil {
		return intake.Terms{}, err
	}
	if formed == 0 && !permanent && !unknown || found.Items == 0 {
		return own, nil
	}
	t := own
	switch t.Formed = formed; {
	case permanent:
		t.Retention = intake.Permanent
	case formed == 0 && own.Retention > 0: // without a year it gives no deadline
	case unknown || end == 0:
		t.Retention = 0
	case own.Retention > 0:
		t.Retention = max(end, cmp.Or(own.Formed, formed)+own.Retention) - formed
	default:
		t.Retention = end - formed
	}
	return t, nil
}
