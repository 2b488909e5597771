package imports

import (
	"io"

	"dengbei/node/client/sheet"
	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/reconciliation"
)

// download begins with its first byte, so that an earlier failure gets a page.
type download struct {
	begin func() (io.Writer, error)
	w     io.Writer
}

// Write implements [io.Writer].
func (d *download) Write(b []byte) (n int, err error) {
	if d.w == nil {
		if d.w, err = d.begin(); err != nil {
			return 0, err
		}
	}
	return d.w.Write(b)
}

func workbook(r *Request) (Reply, error) {
	s, err := r.show(r.ID)
	if err != nil {
		return Reply{}, err
	}
	return Reply{}, r.Download(s.GetSettings().GetName()+" "+r.Text("imports.problems")+".xlsx", func(begin func() (io.Writer, error)) error {
		_, err := sheet.ImportProblems(r.Ctx, r.Imports, r.ID, r.Lang, &download{begin: begin})
		return err
	})
}

// report has the signed file in its page, since another call would sign another report than the printed one.
func report(r *Request) (Reply, error) {
	reply, err := r.Imports.Report(r.Ctx, &nodepb.ImportRequest{Id: r.ID})
	if err != nil {
		return Reply{}, err
	}
	signed := reply.GetSigned()
	parsed, err := reconciliation.Parse(signed)
	if err != nil {
		return Reply{}, err
	}
	return Reply{
		Paper: func(w io.Writer) error {
			return reconciliation.Render(w, signed, parsed, r.KnownDivisions().FullName(parsed.Centre), r.Lang)
		},
		Signed: routine.File{Name: r.Text("imports.step_report") + parsed.IssuedAt.Format("-20060102") + ".txt", Content: signed},
	}, nil
}
