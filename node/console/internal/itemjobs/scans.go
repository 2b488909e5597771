package itemjobs

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
)

func scanJobs() []routine.Job {
	j := routine.FormJob("items/scan", "ItemScans/Add", "item scan ID FILE... --reason TEXT", addScan)
	j.UploadBytes = 200 << 20 // the form is read into memory; the command takes any size
	return []routine.Job{j}
}

func addScan(r routine.Builder) error {
	x, err := r.Items.Show(r.Ctx, &nodepb.ShowItemRequest{Id: r.ID()})
	if err != nil {
		return err
	}
	r.Page().Back = "items/" + x.GetId()
	s := r.Section("")
	r.Fact(s, "column.title", x.GetTitle())
	r.Fact(s, "item.code", x.GetCode())
	r.Fact(s, "item.id", x.GetId())

	f := r.Form()
	mode := f.Select("scan_mode", "", widget.Required, r.Words("scan_mode", "replace", "add"))
	files := f.Files("scan_files")
	scan := &nodepb.NewScan{Item: x.GetId(), Replaces: mode == "replace", Reason: f.Text("reason", "", widget.Required)}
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
		r.Page().Redirect = "submissions/" + id
	}
	return err
}
