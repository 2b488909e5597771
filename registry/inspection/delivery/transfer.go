package delivery

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

const maxExplanationBytes = 1 << 20

// transferred is one item of a transfer package while it is put together.
type transferred struct {
	entry  []intake.Element // of the catalogue
	folder string           // with a slash at its end; "" if there is none
	files  []int
	volume volumeFields // from the elements of the catalogue that enclose it
}

// transfer reads a transfer package of items (DA/T 93-2022, annex B).
func (r *reading) transfer() error {
	r.look("1-12", 0, 0)
	r.look("1-13", len(r.files), 0)
	stated, err := r.explanation()
	if err != nil {
		return err
	}
	items, codes, err := r.catalogue()
	if err != nil {
		return err
	}
	r.folders(items, codes)
	if err := r.transferredItems(items); err != nil {
		return err
	}
	r.sums(stated, items)
	r.describe(slices.Concat(stated, r.common))
	if r.out.Title = value(stated, transfer.Description); r.out.Title == "" {
		r.out.Title = value(r.common, elementTitle)
	}
	return nil
}

// explanation reads 说明文件.TXT: a name, a colon and a value on each line.
func (r *reading) explanation() ([]intake.Element, error) {
	i, ok := r.alike(transfer.ExplanationFile)
	if !ok {
		r.fail("transfer_file_missing", "", "file", transfer.ExplanationFile)
		return nil, nil
	}
	r.look("1-12", 1, r.files[i].SizeBytes)
	b, ok, err := r.whole(i, maxExplanationBytes)
	if err != nil || !ok {
		return nil, err
	}
	text, ok := Text(b)
	if !ok {
		r.fail("document_encoding", r.files[i].Path)
		return nil, nil
	}
	var stated []intake.Element
	for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\r' || c == '\n' }) {
		name, v, ok := typed.CutLabel(line)
		if !ok || name == "" {
			continue // free text is allowed between the lines
		}
		if e, ok := r.element(r.files[i].Path, name, v); ok {
			stated = append(stated, e)
		}
	}
	for _, name := range []string{transfer.FromUnit, transfer.Description} {
		if value(stated, name) == "" {
			r.fail("transfer_line_missing", r.files[i].Path, "name", name)
		}
	}
	if countOf(stated) == "" {
		r.fail("transfer_line_missing", r.files[i].Path, "name", transfer.Count)
	}
	return stated, nil
}

// countOf returns the number of items as stated, under either name in use.
func countOf(stated []intake.Element) string {
	if n := value(stated, transfer.Count); n != "" {
		return n
	}
	return value(stated, "归档文件数量")
}

// catalogue reads 目录文件.XML. Whatever element has a 档号 directly inside is an entry; other elements in it are groups. codes gives the place of each
// entry in items.
func (r *reading) catalogue() (items []transferred, codes map[string]int, err error) {
	codes = map[string]int{}
	i, ok := r.alike(transfer.CatalogueFile)
	if !ok {
		r.fail("transfer_file_missing", "", "file", transfer.CatalogueFile)
		return nil, codes, nil
	}
	r.look("1-12", 1, r.files[i].SizeBytes)
	r.look("1-8", 0, 0)
	catalogue := r.files[i].Path
	inside := make([][]intake.Element, maxXMLDepth+1) // by depth of the element they are in
	entry := transfer.EntryElement                    // what entries are called
	groups := make(entryGroups, maxXMLDepth+1)
	_, err = r.xml(i, maxCatalogueBytes, visitor{
		leaf: func(around []string, name, v string) {
			if e, ok := r.element(catalogue, name, v); ok && e.Value != "" {
				inside[len(around)] = hold(inside[len(around)], e, intake.MaxElements)
				groups.add(len(around), e)
			}
		},
		end: func(around []string, name string) {
			depth := len(around)
			elements := inside[depth+1]
			inside[depth+1] = nil
			code := value(elements, elementCode)
			groups.end(depth, items, code != "")
			_, twice := codes[codeKey(code)]
			switch {
			case code != "" && !twice:
				entry = name
				codes[codeKey(code)] = len(items)
				items = append(items, transferred{entry: elements})
				return
			case code != "":
				r.fail("catalogue_code_twice", catalogue, "code", code)
			case name == entry:
				r.fail("catalogue_code_missing", catalogue, "row", strconv.Itoa(len(items)+1))
			case depth > 0:
				for _, e := range elements {
					inside[depth] = hold(inside[depth], e, intake.MaxElements)
				}
				return
			}
			if declares(elements) { // of what becomes an item, the item says so
				r.fail("item_classified", catalogue)
			}
		},
	})
	r.look("1-8", len(items), 0)
	if err == nil && len(items) == 0 {
		r.fail("catalogue_empty", catalogue)
	}
	r.sequence(catalogue, items)
	return items, codes, err
}

// entryGroups follows the open elements of 目录文件.XML by depth, to find those that enclose entries, as a volume does.
type entryGroups []struct {
	elements []intake.Element // outside the entries
	entries  int
}

func (g entryGroups) add(depth int, e intake.Element) {
	g[depth].elements = hold(g[depth].elements, e, intake.MaxElements)
}

// end gives what an element says to the entries in it, which are the last of items. The innermost term counts.
func (g entryGroups) end(depth int, items []transferred, isEntry bool) {
	ended := g[depth+1]
	g[depth+1].elements, g[depth+1].entries = nil, 0
	g[depth].entries += ended.entries
	if isEntry {
		g[depth].entries++
	} else if ended.entries == 0 {
		for _, e := range ended.elements {
			g.add(depth, e)
		}
	}
	if ended.entries == 0 {
		return
	}

	v := volumeFieldsOf(ended.elements)
	for i := max(len(items)-ended.entries, 0); i < len(items); i++ {
		outer := v
		if items[i].volume.term != 0 {
			outer.term = 0
		}
		items[i].volume = items[i].volume.merge(outer)
	}
}

// transferredVolumes returns what may be the volume of an item: another entry, or a row of a table beside the catalogue.
func (r *reading) transferredVolumes(items []transferred) (volumeIndex, error) {
	volumes := volumeIndex{}
	if r.opt.Item == nil || r.opt.Basic {
		return volumes, nil
	}

	for _, t := range items {
		volumes.note(t.entry, table.Code)
	}
	for i, f := range r.files {
		if name := r.name(i); !strings.Contains(name, "/") && hasTableName(name) && !isSystemFile(name) {
			c, budget := &catalogue{file: i, path: f.Path, naming: namingOf(name)}, table.Budget(table.MaxMemory)
			if err := r.openCatalogue(c, &budget); err != nil {
				return nil, err
			}
			volumes.noteTable(c)
		}
	}
	return volumes, nil
}

// sequence is 2-6: the entries are numbered from 1 without a gap, if they are.
func (r *reading) sequence(catalogue string, items []transferred) {
	for i := range items {
		number := value(items[i].entry, transfer.Sequence)
		if number == "" {
			continue
		}
		r.look("2-6", 1, 0)
		if n, err := strconv.Atoi(number); err == nil && n != i+1 {
			r.warn("catalogue_sequence", catalogue, "row", strconv.Itoa(i+1), "number", number)
			return
		}
	}
}

// folders finds the folder of each item: the one whose name is its 档号.
func (r *reading) folders(items []transferred, codes map[string]int) {
	strange := ""
	for i := range r.files {
		name := r.name(i)
		dir := path.Dir(name)
		if dir == "." || strings.HasPrefix(name, transfer.OtherFolder+"/") || isSystemFile(name) {
			continue
		}
		owner, folder := -1, ""
		for d := dir; d != "." && owner < 0; d = path.Dir(d) {
			if n, ok := codes[codeKey(path.Base(d))]; ok {
				owner, folder = n, r.base+d+"/"
			}
		}
		switch {
		case owner < 0:
			if dir != strange {
				r.fail("transfer_folder_strange", r.base+dir)
			}
			strange = dir
		case items[owner].folder != "" && items[owner].folder != folder:
			if dir != strange {
				r.fail("transfer_folder_twice", folder, "other", items[owner].folder)
			}
			strange = dir
		default:
			items[owner].folder = folder
			items[owner].files = append(items[owner].files, i)
		}
	}
}

// transferredItems reads the metadata of every item and passes it on.
func (r *reading) transferredItems(items []transferred) error {
	r.look("2-10", len(items), 0)
	r.look("2-11", len(items), 0)
	r.look("3-1", 0, 0)
	volumes, err := r.transferredVolumes(items)
	if err != nil {
		return err
	}

	for n := range items {
		t := &items[n]
		code := value(t.entry, elementCode)
		if t.folder == "" {
			r.fail("transfer_folder_missing", "", "code", code)
			continue
		}
		it := Item{Path: t.folder}
		var content []int
		described := false
		for _, i := range t.files {
			if !isMetadata(r.files[i].Path) {
				content = append(content, i)
				it.Files = append(it.Files, r.files[i].Path)
				continue
			}
			r.look("3-1", 1, r.files[i].SizeBytes)
			described = true
			_, err := r.xml(i, maxMetadataBytes, visitor{leaf: func(_ []string, name, v string) {
				if e, ok := r.element(r.files[i].Path, name, v); ok {
					it.Metadata = hold(it.Metadata, e, intake.MaxElements)
				}
			}})
			if err != nil {
				return err
			}
		}
		if !described {
			r.fail("transfer_metadata_missing", t.folder)
		}
		if len(content) == 0 {
			r.fail("transfer_content_missing", t.folder)
		}
		if own := value(it.Metadata, elementCode); own != "" && codeKey(own) != codeKey(code) {
			r.fail("transfer_code_differs", t.folder, "code", own)
		}
		for _, e := range t.entry {
			if value(it.Metadata, e.Name) == "" || isClassified(e) { // whatever the item says of itself
				it.Metadata = append(it.Metadata, e)
			}
		}
		r.attributes(&it, t.folder, content)
		r.checkItem(&it)

		// As in a table, the signed description has nothing that is inherited.
		r.count(&it)
		if !r.opt.Basic {
			it.inherit(t.volume.merge(volumes.of(&it)), it.states)
		}
		if err := r.passOn(&it); err != nil {
			return err
		}
	}
	return nil
}

// isMetadata knows the metadata file of an item: programs number it, and write its name in capitals or not.
func isMetadata(p string) bool {
	name := strings.ToLower(path.Base(p))
	return strings.HasSuffix(name, ".xml") && strings.Contains(name, "元数据")
}

// sums compares what the explanation file states with what is there.
func (r *reading) sums(stated []intake.Element, items []transferred) {
	if n := countOf(stated); n != "" {
		r.look("2-1", len(items), 0)
		if declared, ok := typed.ParseCount(n); !ok || declared != len(items) {
			r.fail("transfer_count", "", "declared", n, "actual", strconv.Itoa(len(items)))
		}
	}
	declared, err := strconv.ParseInt(value(stated, transfer.SizeBytes), 10, 64)
	if err != nil { // in words, such as 12.5 GB
		return
	}
	var sizeBytes int64
	files := 0
	for n := range items {
		for _, i := range items[n].files {
			sizeBytes += r.files[i].SizeBytes
			files++
		}
	}
	r.look("2-2", files, sizeBytes)
	if declared != sizeBytes {
		r.fail("transfer_bytes", "", "declared", strconv.FormatInt(declared, 10), "actual", strconv.FormatInt(sizeBytes, 10))
	}
}
