package importplan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Description is the record for some items of a plan.
type Description struct {
	// Record has Title, Form, Metadata and Files. These are in the order of their paths, have only Path and SizeBytes, and include the catalogue.
	Record intake.Record

	CataloguePath string
	Catalogue     []byte // items[n] is row n+2

	// Faulty has the items that the catalogue cannot describe. If there are any, nothing else is set: settle them, and describe the others.
	Faulty []Outcome
}

// Describe returns the record for items of one call of [Plan.Next], or for some of them. It has read the catalogue back as the inspection will.
func Describe(ctx context.Context, items []*Item) (*Description, error) {
	if len(items) == 0 {
		return nil, errors.New("describe a record without items")
	}
	d := &Description{Record: intake.Record{Title: title(items[0]), Form: delivery.FormTable}}
	listed, sizes := make([]delivery.Item, len(items)), map[string]int64{}
	for n, it := range items {
		listed[n].Metadata = it.Metadata
		for _, f := range it.Files {
			if _, shared := sizes[f.Path]; !shared {
				d.Record.Files = append(d.Record.Files, intake.File{Path: f.Path, SizeBytes: f.SizeBytes})
			}
			listed[n].Files, sizes[f.Path] = append(listed[n].Files, f.Path), f.SizeBytes
		}
		slices.SortStableFunc(listed[n].Files, func(a, b string) int { return it.order[a] - it.order[b] })
	}
	d.CataloguePath = "存量导入目录.csv"
	isTaken := func(f intake.File) bool { return strings.HasPrefix(f.Path, d.CataloguePath) }
	for n := 2; slices.ContainsFunc(d.Record.Files, isTaken); n++ {
		d.CataloguePath = fmt.Sprintf("存量导入目录-%d.csv", n)
	}
	var columns map[string]string
	d.Catalogue, columns = delivery.WriteImported(d.CataloguePath, listed)
	d.Record.Files = append(d.Record.Files, intake.File{Path: d.CataloguePath, SizeBytes: int64(len(d.Catalogue))})
	slices.SortFunc(d.Record.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })

	tree := delivery.Tree{Files: d.Record.Files, Open: func(path string) (io.ReadCloser, error) {
		if path != d.CataloguePath {
			return nil, fs.ErrNotExist
		}
		return io.NopCloser(bytes.NewReader(d.Catalogue)), nil
	}}
	same := make([]bool, 0, len(items))
	found, err := delivery.Read(ctx, tree, delivery.Options{Form: delivery.FormTable, Columns: columns, Skim: true, Item: func(it *delivery.Item) error {
		var id identity
		for _, e := range it.Metadata {
			id.addElement(e.Name, e.Value)
		}
		for _, path := range it.Files {
			id.addFile(path, sizes[path])
		}
		want := items[len(same)]
		same = append(same, Fingerprint(id.all) == want.Fingerprint && id.key(it.Fields().Code) == want.Key)
		return nil
	}})
	if err != nil {
		return nil, fmt.Errorf("read back the catalogue of %s: %w", d.Record.Title, err)
	}
	if faulty := faultyOf(items, same, found); len(faulty) > 0 {
		return &Description{Faulty: faulty}, nil
	}
	d.Record.Metadata = found.Metadata
	return d, nil
}

// faultyOf returns the items whose rows fail or read otherwise, and all of them if the catalogue fails as a whole.
func faultyOf(items []*Item, same []bool, found *delivery.Delivery) (faulty []Outcome) {
	faults := map[string]*delivery.Fault{} // by row
	for i := range found.Faults {
		if f := &found.Faults[i]; f.Fail {
			faults[f.Params["row"]] = f
		}
	}
	for n, it := range items {
		f := faults[strconv.Itoa(n+2)]
		switch {
		case f != nil && f.Bars():
			faulty = append(faulty, Outcome{Key: it.Key, State: Classified})
		case f != nil || n >= len(same) || !same[n] || len(faults) == 1 && faults[""] != nil && !slices.Contains(same, false):
			problem := NewProblem(KindBadValue, "", message.New("import_plan.not_read_back"))
			faulty = append(faulty, Outcome{Key: it.Key, State: SetAside, Problems: []*nodepb.ImportProblem{problem}})
		}
	}
	return faulty
}

// title names a record by what its items have in common, as "J001 1990年 永久 存量档案（第1批）".
func title(it *Item) string {
	year := ""
	if it.Year != 0 {
		year = strconv.Itoa(it.Year) + "年"
	}
	return strings.Join(strings.Fields(fmt.Sprintf("%s %s %s 存量档案（第%d批）", it.Fonds, year, it.Retention, it.Part)), " ")
}
