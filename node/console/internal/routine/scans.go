package routine

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
)

func scanJobs() []Job {
	j := form("items/scan", "ItemScans/Add", "item scan ID FILE... --reason TEXT", addScan)
	j.UploadBytes = 200 << 20 // the form is read into memory; the command takes any size
	return []Job{j}
}

func addScan(r *Request) error {
	x, err := r.Items.Show(r.Ctx, &nodepb.ShowItemRequest{Id: r.id()})
	if err != nil {
		return err
	}
	r.page.Back = "items/" + x.GetId()
	s := r.section("")
	r.fact(s, "column.title", x.GetTitle())
	r.fact(s, "item.code", x.GetCode())
	r.fact(s, "item.id", x.GetId())

	f := r.form()
	mode := f.Select("scan_mode", "", widget.Required, words(r, "scan_mode", scanModes(x)...))
	scan := &nodepb.NewScan{Item: x.GetId(), Replaces: mode == "replace", Page: pageChange(r, f, x, mode)}
	files := f.Files("scan_files", widget.Optional)
	checkScanFiles(f, scan.GetPage(), len(files))
	scan.Reason = f.Text("reason", "", widget.Required)
	if !f.Accepted() {
		return nil
	}

	slices.SortFunc(files, func(a, b widget.File) int { return strings.Compare(a.Name, b.Name) })
	for _, file := range files {
		scan.Files = append(scan.Files, &nodepb.ItemFile{
			Path: file.Name, SizeBytes: uint64(len(file.Content)), Sha256: digest.Of(file.Content).Hex(), Sm3: digest.OfSM3(file.Content).Hex(),
		})
	}
	id, err := r.AddScan(r.Ctx, scan, func(n int) (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files[n].Content)), nil })
	if err == nil {
		r.page.Redirect = "submissions/" + id
	}
	return err
}
