package importplan

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/item"
)

// register reads the record of items as the centre does, and returns its item list.
func (h *holdings) register(items []*Item, number string) (list []*item.Item) {
	h.Helper()
	d, err := Describe(h.Context(), items)
	h.must(err)
	sizes := map[string]int64{}
	for _, f := range d.Record.Files {
		sizes[f.Path] = f.SizeBytes
	}
	tree := delivery.Tree{Files: d.Record.Files, Open: func(name string) (io.ReadCloser, error) {
		if name == d.CataloguePath {
			return io.NopCloser(bytes.NewReader(d.Catalogue)), nil
		}
		return os.Open(h.path(name))
	}}
	options := delivery.Options{Form: d.Record.Form, Columns: delivery.Columns(d.Record.Metadata), Item: func(from *delivery.Item) error {
		it := &item.Item{Title: from.Fields().Title, Code: from.Fields().Code}
		for _, e := range from.Metadata {
			it.Metadata = append(it.Metadata, item.Element(e))
		}
		for _, name := range from.Files {
			it.Files = append(it.Files, item.File{Path: name, SizeBytes: sizes[name]})
		}
		key, fingerprint := Identify(it)
		h.known[key], list = Known{Standing: Imported, Record: number, Fingerprint: fingerprint, At: time.Now().Add(time.Minute)}, append(list, it)
		return nil
	}}
	found, err := delivery.Read(h.Context(), tree, options)
	if h.must(err); slices.ContainsFunc(found.Faults, func(f delivery.Fault) bool { return f.Code != "name_alike" }) {
		h.Errorf("the record has the faults %+v", found.Faults)
	}
	return list
}

func TestOddItemsKeepTheirFilesAndText(t *testing.T) {
	files := []string{"A1-1/ a;b、c|d%7C,\"e\"\n.jpg", "A1-1/A.jpg", "A1-1/a.jpg", "-2.jpg", "存量导入目录.csv"}
	for n := range 3000 {
		files = append(files, fmt.Sprintf("A1-3/a rather long name of page %04d.jpg", n))
	}
	h := newHoldings(t, "", files...)
	h.write("目录.csv", "序号,档号,题名,备注,备注,文件名,图号,\n1,A1-1,=1+1,\"a\nb\",同上,A1-1,T1\n5,,'合计',,,-2.jpg;存量导入目录.csv,T1\n9,A1-3,题名,,@x,A1-3,,多出\n")
	h.write("A1-1/目录.csv", "档号,题名\nA1-1,另一目录\nA1-3,另一目录\n")
	items := h.records(h.plan())
	list := h.register(slices.Concat(items...), "R1")
	var got []string
	for _, it := range list {
		got = append(got, fmt.Sprint(it.Title, " ", len(it.Files)))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"'合计' 2", "=1+1 4", "题名 3000"}) {
		t.Errorf("items and their files: %q", got)
	}
	d, err := Describe(t.Context(), items[0])
	if h.must(err); !bytes.Contains(d.Catalogue, []byte(",'=1+1,")) || !bytes.Contains(d.Catalogue, []byte(",多出,")) {
		t.Errorf("the catalogue lacks a column, or has a formula: %.400s", d.Catalogue)
	}
	if s := h.plan().Summary(); s.Sums.Registered.Items != 3 || len(s.Problems) > 0 {
		t.Errorf("after the registration: %v; want all registered", s)
	}
}

func TestSettle(t *testing.T) {
	h := newHoldings(t, "档号,题名,密级\nA1-1,甲件,\nA1-2,乙件,\nA1-3,丙件,\nA1-4,丁件,\nA1-5,戊件,秘密（已解密）\nA1-6,己件,\n",
		"A1-1/one.jpg", "A1-2/two.jpg", "A1-3/three.jpg", "A1-4/four.jpg", "A1-5/five.jpg")
	p := h.plan()
	items := h.records(p)[0]
	key := func(code string) Key { return (&identity{}).key(code) }
	outcomes := []Outcome{
		{Key: items[0].Key, State: SetAside, Problems: []*nodepb.ImportProblem{NewProblem(KindUnreadable, "A1-1/one.jpg", nil)}},
		{Key: items[0].Key, State: Done, Record: "R1"},
		{Key: items[1].Key, State: Missing, Problems: []*nodepb.ImportProblem{NewProblem(KindNoFiles, "A1-2/two.jpg", nil)}},
		{Key: items[2].Key, State: Classified},
		{Key: items[3].Key, State: Done, Record: "R1"},
		{Key: key("A1-6"), State: Waiting},
		{Key: Key{1}, State: Done},
	}
	for range 2 {
		h.must(p.Settle(outcomes))
		h.checkSums(p)
	}
	if s := p.Summary(); s.Records != 1 || s.WaitingRecords != 0 || s.Groups[0].RegisteredItems != 2 || s.Sums.Missing.Items != 2 {
		t.Errorf("Summary = %v", s)
	}
	h.wantErased("甲件", "one.jpg", "丙件", "three.jpg", "丁件", "A1-4")
	reply, err := p.Problems(&nodepb.ListImportProblemsRequest{Item: key("A1-5").String()})
	if h.must(err); len(reply.Problems) != 1 || reply.Problems[0].Title != "戊件" || reply.Problems[0].Code != "A1-5" {
		t.Errorf("Problems of one item = %v", reply)
	}

	h.must(p.Settle([]Outcome{{Key: key("A1-5"), State: Waiting}, {Key: items[0].Key, State: Waiting}}))
	h.must(p.Close())
	p, err = Open(h.file)
	h.must(err)
	defer p.Close()
	h.want(p, []string{"戊件: A1-5/five.jpg"}, []string{"classified 4", "no_files 7", "no_files 3 A1-2/two.jpg"})
	if s := p.Summary(); s.WaitingRecords != 1 || s.NeededBytes != 1 {
		t.Errorf("Summary after the answer = %v", s)
	}
}

func TestPlanningAgain(t *testing.T) {
	const catalogue = "档号,题名\nA1-1,同件\nA1-2,改件\nA1-3,失件\nA1-4,触件\nA1-5,销件\nA1-6,删件\n"
	h := newHoldings(t, catalogue, "A1-1/f.jpg", "A1-2/f.jpg", "A1-3/f.jpg", "A1-4/f.jpg", "A1-5/f.jpg", "A1-6/f.jpg")
	first := h.plan()
	items := h.records(first)[0]
	h.register(items, "R1")
	if again := h.plan(); again.Digest() != first.Digest() || again.Summary().Sums.Registered.Items != 6 || again.Summary().Records != 1 {
		t.Errorf("the same source gives %v; want the digest %s, and all registered", again.Summary(), first.Digest())
	}

	h.write("目录.csv", strings.Replace(catalogue, "A1-6,删件", "A1-7,新件", 1))
	h.write("A1-2/f.jpg", "longer")
	h.write("A1-7/new.jpg", "x")
	h.must(os.RemoveAll(h.path("A1-3")))
	h.must(os.RemoveAll(h.path("A1-6")))
	h.must(os.Chtimes(h.path("A1-4/f.jpg"), time.Time{}, time.Now().Add(time.Hour)))
	h.known[items[4].Key] = Known{Standing: Ended, Record: "R1"}
	p := h.plan()
	h.want(p, []string{"新件: A1-7/new.jpg"}, []string{"after_deletion 6", "changed 3", "gone 4", "gone 0"})
	h.wantErased("同件", "改件", "失件", "销件", "f.jpg", "A1-2")
	newer, err := p.Newer(10)
	if h.must(err); len(newer) != 1 || newer[0].Key != items[3].Key || p.Digest() == first.Digest() {
		t.Fatalf("Newer = %v, digest %s; want the touched item, and another digest", newer, p.Digest())
	}
	h.must(p.Settle([]Outcome{{Key: newer[0].Key, State: Done, Record: "R1"}}))
	if newer, err = p.Newer(10); err != nil || len(newer) > 0 {
		t.Errorf("Newer after the comparison = %v, %v; want none", newer, err)
	}
}
