package packing

import (
	"context"
	"io"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

// inspect is the self-check (立档单位自检): it reads what lies on the disk now, as the centre will.
func (o *Order) inspect(ctx context.Context, w *workshop, p *plan) (*fournature.Report, error) {
	form := delivery.FormBag
	if o.Layout == Tree {
		form = delivery.FormTransfer
	}
	s := &intake.Submission{Registrant: o.Slip.Unit, Authority: noAuthority, Records: []intake.Record{{
		Title: o.title(), Form: form, Opening: openingCode(o.Slip.Opening), Secrecy: secrecyCode(o.Slip.Secrecy), Metadata: o.metadata(), Files: p.files,
	}}}
	id, err := intake.ID(s)
	if err != nil {
		return nil, err
	}
	scheme, err := fournature.SchemeOf(fournature.Archiving)
	if err != nil {
		return nil, err
	}
	made := fournature.Package{
		ID: id, Submission: s, Local: true,
		Open: func(_ int, path string) (io.ReadCloser, error) { return w.root.Open(path) },
		List: func(int) ([]string, error) { return w.list() },
	}
	if err := reading.Add(ctx, &made); err != nil {
		return nil, err
	}
	return fournature.Inspect(ctx, made, scheme, fournature.Options{Now: o.Now, Progress: func(p fournature.Progress) {
		o.report(Progress{Inspecting, p.Files, p.FilesTotal, p.Bytes, p.BytesTotal})
	}})
}

// noAuthority stands in a description that is not handed in: who decides is known then.
const noAuthority = "000000"

// metadata is what the slip says, by the names of DA/T 46, and the mapping of columns.
func (o *Order) metadata() []intake.Element {
	s, out := &o.Slip, []intake.Element{{Name: "题名", Value: o.title()}}
	for _, e := range []intake.Element{{Name: "立档单位名称", Value: s.Unit}, {Name: "全宗号", Value: s.Fonds}, {Name: "年度", Value: s.Year}, {Name: "保管期限", Value: s.Retention}, {Name: "密级", Value: s.Secrecy}} {
		if e.Value != "" {
			out = append(out, e)
		}
	}
	return append(out, delivery.ColumnElements(o.Columns)...)
}

func openingCode(word string) string {
	return map[string]string{"开放": intake.OpeningOpen, "控制": intake.OpeningControlled}[word]
}

func secrecyCode(word string) string {
	return map[string]string{"限制": intake.SecrecyRestricted}[word] // "" means public
}
