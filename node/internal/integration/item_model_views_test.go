package integration

import (
	"archive/zip"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/use"
	"dengbei/registry/item"
)

func (m *modelledItem) checkViews() {
	m.Certify(m.t)
	m.checkPage()
	m.checkSearch()
	m.checkCounts()
	m.checkDueList()
	m.checkDownload()
	m.checkTransfer()
	m.checkExport()
	m.checkReadableSet()
}

// wantFiles compares names of files, of which only A's count.
func (m *modelledItem) wantFiles(view string, got, want []string) {
	m.t.Helper()
	var own []string
	for _, name := range got {
		if text := modelFile.FindString(path.Base(name)); text != "" {
			own = append(own, text)
		}
	}
	want = slices.DeleteFunc(slices.Clone(want), func(text string) bool { return !modelFile.MatchString(text) })
	wantEqual(m.t, view, strings.Join(slices.Sorted(slices.Values(own)), " "), strings.Join(slices.Sorted(slices.Values(want)), " "))
}

var modelFile = regexp.MustCompile(`own|scan\d|converted\d`)

// kept returns the present or replaced files that leave with their record, also a cancelled one.
func (m *modelledItem) kept(replaced bool) []string {
	if m.secret || m.purged {
		return nil
	}
	return slices.Concat(m.files(replaced), m.converted(replaced))
}

// converted returns the files that were converted from present or from replaced ones.
func (m *modelledItem) converted(replaced bool) (files []string) {
	for _, c := range m.conversions {
		if m.parts[c.part].replaced == replaced {
			files = append(files, c.file)
		}
	}
	return files
}

func (m *modelledItem) checkPage() {
	ids := []string{m.id(1)}
	for _, p := range m.parts[1:] {
		ids = append(ids, p.id)
	}
	for _, c := range m.conversions {
		ids = append(ids, item.ID{Record: c.record, Ordinal: 1}.String())
	}

	for i, id := range ids {
		x, err := m.Items().Show(m.staff, &nodepb.ShowItemRequest{Id: id})
		if wantEqual(m.t, "the page of "+id+" is gone", err != nil, m.purged); err != nil {
			continue
		}
		wantEqual(m.t, "the term of "+id, x.GetRetention(), m.term)
		wantEqual(m.t, "the label of "+id, x.GetTradeSecret(), m.secret)
		if i == 0 {
			wantEqual(m.t, "the page's title", x.GetTitle(), m.title)
			wantEqual(m.t, "the page's scans", len(x.GetScans()), len(m.parts)-1)
			wantEqual(m.t, "the page's opening", x.GetOpened(), m.parts[0].opened && m.inForce())
		}
	}
}

// hit returns A if a search finds it.
func (m *modelledItem) hit(req *nodepb.ListItemsRequest) *nodepb.ItemHit {
	found, err := search.Server{Service: m.search}.List(m.staff, req)
	must(m.t, err)
	for _, h := range found.GetHits() {
		if h.GetItem().GetId() == m.id(1) {
			return h
		}
	}
	return nil
}

func (m *modelledItem) checkSearch() {
	x := m.hit(&nodepb.ListItemsRequest{Text: m.title, Retention: m.term})
	if wantEqual(m.t, "found by its title and term", x != nil, m.inForce()); x == nil {
		return
	}
	wantEqual(m.t, "the hit's label", x.GetItem().GetTradeSecret(), m.secret)

	var found []string
	for _, text := range slices.Concat(m.files(false), m.files(true), m.converted(true)) {
		if hit := m.hit(&nodepb.ListItemsRequest{Text: text}); hit != nil {
			quoted := slices.ContainsFunc(hit.GetHighlights(), func(h *nodepb.ItemHighlight) bool { return h.GetField() == string(itemindex.FieldText) })
			wantEqual(m.t, "the text of "+text+" is quoted", quoted, !m.secret)
			found = append(found, text)
		}
	}
	m.wantFiles("the files that find it", found, m.files(false))
}

func (m *modelledItem) checkCounts() {
	var entries, destroyed int
	switch {
	case m.purged && m.leftOut:
		entries = 1 // the amended C
	case m.purged:
	case m.cancelled:
		entries = len(m.converted(false)) // they match no item any more
	case m.neighbourDropped:
		entries = 2
	case m.neighbourDestroyed:
		entries, destroyed = 3, 1
	default:
		entries = 3
	}

	total, complete, errTotal := m.search.Total(m.staff)
	all, err := search.Server{Service: m.search}.List(m.staff, &nodepb.ListItemsRequest{Order: "code", Tree: true})
	must(m.t, errTotal, err)
	inTree := 0
	for _, g := range all.GetTree() {
		inTree += int(g.GetItems())
	}
	wantEqual(m.t, "hits, count, tree and total", [4]int{len(all.GetHits()), int(all.GetCount()), inTree, int(total)}, [4]int{entries, entries, entries, entries - destroyed})
	wantEqual(m.t, "the index is complete", complete, true)
}

func (m *modelledItem) checkDueList() {
	due, err := m.Server.Due(m.staff, &nodepb.DueRecordsRequest{WithItems: true})
	must(m.t, err)
	var got, want []string
	for _, x := range due.GetItems() {
		got = append(got, x.GetId())
		wantEqual(m.t, "the hold of "+x.GetId(), x.GetRecord().GetHeld(), m.held)
	}
	for _, x := range slices.Backward(due.GetRecords()) {
		got = append(got, x.GetNumber())
		wantEqual(m.t, "the hold of "+x.GetNumber(), x.GetHeld(), m.held)
	}

	ended := m.term == "10" && !m.purged
	isOriginal := slices.ContainsFunc(m.conversions, func(c modelConversion) bool { return c.part == 0 })
	if ended && len(m.files(false)) > 0 && !isOriginal {
		want = append(want, m.id(1))
	}
	if !m.purged && !m.neighbourDestroyed {
		want = append(want, m.id(2))
	}
	for i := 0; ended && i < len(m.conversions); i++ {
		want = append(want, m.conversions[i].record)
	}
	wantEqual(m.t, "the due list", strings.Join(got, " "), strings.Join(want, " "))
}

// checkDownload serves A as an opened item. Its shared file stays in while B exists, which is not opened.
func (m *modelledItem) checkDownload() {
	var want []string
	for i, p := range m.parts {
		if i == 0 && (!p.opened || !m.inForce() || m.shared && !p.replaced && !m.neighbourDestroyed) {
			break
		}
		if p.opened && !p.replaced {
			want = append(want, p.files...)
		}
	}

	stream, saved := &itemStream{ctx: m.staff}, &savedItems{}
	served, err := retrieval.ReadersServer{Service: m.Retrieval}.Serve(m.staff, &nodepb.ServeReaderRequest{
		Id: use.NewID(time.Now()), Items: []string{m.id(1)}, Recipient: "读者", Purpose: "查考",
	})
	if err == nil && m.Items().Get(&nodepb.GetItemsRequest{Use: served.GetId()}, stream) == nil {
		must(m.t, recipient.ReceiveItems(&itemReplies{left: stream.replies}, saved))
	}

	var got []string
	for _, line := range *saved {
		_, text, _ := strings.Cut(line, "=")
		got = append(got, text)
	}
	m.wantFiles("the reader's download", got, want)
}

func (m *modelledItem) checkTransfer() {
	if m.transfer == "" {
		return
	}
	export := &receivedExport{receivedFile{ctx: m.staff}}
	if err := (transfer.Server{Service: m.Transfers}).Export(&nodepb.ExportTransferRequest{Id: m.transfer, Layout: "bag"}, export); err != nil {
		if len(m.kept(false)) > 0 && !m.cancelled {
			m.t.Errorf("the transfer's export: %v", err)
		}
		return
	}
	z, err := zip.NewReader(strings.NewReader(export.String()), int64(len(export.String())))
	must(m.t, err)

	files := map[bool][]string{}
	for _, f := range z.File {
		replaced := strings.Contains(f.Name, "已替换")
		files[replaced] = append(files[replaced], f.Name)
	}
	for replaced, view := range map[bool]string{false: "the transfer's files", true: "its replaced files"} {
		want := m.kept(replaced)
		if m.cancelled {
			want = nil
		}
		m.wantFiles(view, files[replaced], want)
	}
}

// filesBelow returns the content of the files in a folder, by path.
func (m *modelledItem) filesBelow(dir string) map[string]string {
	files := map[string]string{}
	must(m.t, filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err == nil && slices.Contains([]string{".txt", ".csv", ".html"}, filepath.Ext(name)) {
			var content []byte
			content, err = os.ReadFile(name)
			files[filepath.ToSlash(name)] = string(content)
		}
		return err
	}))
	return files
}

func (m *modelledItem) checkExport() {
	if !m.inCustody() {
		return
	}
	dir := filepath.Join(m.t.TempDir(), "out")
	takeOut(m.t, m.Centre, &nodepb.Selection{Numbers: []string{m.rec.GetNumber()}}, dir)

	files, want := m.filesBelow(dir), m.files(false)
	if m.secret {
		want = nil
	}
	m.wantFiles("the exported files", slices.Collect(maps.Keys(files)), want)
	term := strings.Replace(m.term+"年", item.Permanent+"年", "永久", 1)
	if table := files[filepath.ToSlash(dir)+"/目录.csv"]; !regexp.MustCompile(m.title + `,.*` + term).MatchString(table) {
		m.t.Errorf("the exported catalogue lacks %s with the term %s:\n%s", m.title, term, table)
	}
}

var setLink = regexp.MustCompile(`href="bag/[^"]*">([^<]*)<`)

func (m *modelledItem) checkReadableSet() {
	if m.secret || m.purged {
		m.Listed("", map[string]string{"other.txt": "so that the set is not empty"})
		m.Certify(m.t)
	}
	m.vault.fill("r", 0)

	files := map[bool][]string{}
	for _, page := range m.filesBelow(m.vault.dir) {
		for row := range strings.SplitSeq(page, "<tr>") {
			for _, link := range setLink.FindAllStringSubmatch(row, -1) {
				replaced := strings.Contains(row, "已被替换")
				files[replaced] = append(files[replaced], link[1])
			}
		}
	}
	for replaced, view := range map[bool]string{false: "the set's files", true: "its replaced files"} {
		m.wantFiles(view, files[replaced], m.kept(replaced))
	}
}
