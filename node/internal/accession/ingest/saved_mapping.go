package ingest

import (
	"context"
	"io"
	"slices"
	"strings"

	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/network/upgrade"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// checkSender refuses a package without a mapping from a program that would have dropped it. A column that restricts items would go
// unread, and nothing in the package need show that.
func checkSender(ctx context.Context, sub *intake.Submission) error {
	for _, rec := range sub.Records {
		isPackage := strings.HasPrefix(rec.Form, delivery.FormBag) || strings.HasPrefix(rec.Form, delivery.FormTransfer)
		if isPackage && len(delivery.Columns(rec.Metadata)) == 0 {
			return upgrade.CheckCaller(ctx)
		}
	}
	return nil
}

// noteDroppedMapping leaves a bag to an officer if it came without a mapping, and the one that is saved for its unit would read some of
// its headings. Senders up to release 0.5 drop it. The saved one cannot stand in, since the unit has not signed it.
func (d *Pipeline) noteDroppedMapping(ctx context.Context, p *fournature.Package) error {
	for n, rec := range p.Submission.Records {
		if !strings.HasPrefix(rec.Form, delivery.FormBag) || len(delivery.Columns(rec.Metadata)) > 0 {
			continue
		}
		saved, err := inspection.Columns(d.cfg.Current().Inspection, p.Submission.Registrant)
		if err != nil || len(saved) == 0 {
			return err
		}

		tree := delivery.Tree{Files: rec.Files, Open: func(path string) (io.ReadCloser, error) { return p.Open(n, path) }}
		found, err := delivery.Read(ctx, tree, delivery.Options{Form: rec.Form, Columns: saved, AnyCase: true, Skim: true})
		if err != nil {
			return err
		}
		unused := slices.DeleteFunc(found.Faults, func(f delivery.Fault) bool { return f.Code != "mapping_unused" })
		if found.Items == 0 || len(unused) >= len(saved) {
			continue
		}

		f := delivery.Fault{Code: "mapping_missing_saved"}
		text := fournature.Message{Zh: f.Text(delivery.LangZh), En: f.Text(delivery.LangEn)}
		reader := &p.Readings[0] // there is one, since a bag was read
		if !slices.Contains(reader.Items, "1-12") {
			reader.Items = append(reader.Items, "1-12")
		}
		reader.Faults = append(reader.Faults, fournature.Fault{
			Item: "1-12", Finding: fournature.Finding{Code: f.Code, Result: fournature.Warn, Record: n, Message: text},
		})
	}
	return nil
}
