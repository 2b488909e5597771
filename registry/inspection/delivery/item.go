package delivery

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// Elements by their DA/T 46 names that tie items to their files and folders.
const (
	elementCode     = "档号"
	elementTitle    = "题名"
	elementFileName = "计算机文件名"
	elementFileSize = "计算机文件大小"
	elementFormat   = "格式信息"
)

// value returns the first element of a name, without blanks around it.
func value(elements []intake.Element, name string) string {
	for i := range elements {
		if elements[i].Name == name {
			return elements[i].Value
		}
	}
	return ""
}

// codeKey makes archival codes equal that differ only in how they were typed, as they do between lists and folders.
func codeKey(code string) string { return typed.CodeKey(code) }

// isClassified reports an element that says that what it describes is a secret of state.
func isClassified(e intake.Element) bool {
	return e.Classified() != ""
}

// mentionsLevel reports an element with a classified level, also one that is no declaration.
func mentionsLevel(e intake.Element) bool {
	level, _ := typed.LevelOf(e.Name, e.Value)
	return level.Classified()
}

// declares reports whether the elements of one description together declare a present classified level.
func declares(elements []intake.Element) bool {
	return intake.CheckRecordSecrecy(0, &intake.Record{Metadata: elements}) != nil
}

// hold adds an element to a description, which takes so many. One by which the description is classified is never left out.
func hold(all []intake.Element, e intake.Element, most int) []intake.Element {
	if len(all) < most {
		return append(all, e)
	}
	if isClassified(e) {
		all[most-1] = e
	}
	return all
}

// item passes on an item that has metadata of its own, and refuses it if they declare a level.
func (r *reading) item(it *Item) error {
	r.checkItem(it)
	return r.pass(it)
}

func (r *reading) checkItem(it *Item) {
	r.mapElements(it)
	if declares(it.Metadata) {
		r.fail("item_classified", it.Path, "element", it.Metadata[slices.IndexFunc(it.Metadata, isClassified)].Name)
	}
	r.askAboutLevels(it, it.Path, func(e intake.Element) []string { return []string{"element", e.Name} })
}

func (r *reading) pass(it *Item) error {
	r.count(it)
	return r.passOn(it)
}

// count counts an item, and finds out what all items have in common.
func (r *reading) count(it *Item) {
	r.look("X-1", 1, 0)
	own := slices.Clone(it.Metadata)
	for n := range own {
		if isClassified(own[n]) { // without the elements that revoke it, the level would be a declaration of the whole package
			own[n].Value = "限制"
		}
	}
	if r.out.Items == 0 {
		r.common = own
	} else {
		r.common = slices.DeleteFunc(r.common, func(e intake.Element) bool { return !slices.Contains(own, e) })
	}
	r.out.Items++
}

func (r *reading) passOn(it *Item) error {
	if r.opt.Item != nil {
		return r.opt.Item(it)
	}
	return nil
}

// attributes compares the file names and sizes that an item's metadata state with its files: M48 and M49 of DA/T 46, which stand in the same
// order. It notes the formats (M47), which take the files' content to compare.
// folder is where names start from, with a slash at its end.
func (r *reading) attributes(it *Item, folder string, files []int) {
	var names, sizes, formats []string
	for _, e := range it.Metadata {
		switch e.Name {
		case elementFileName:
			names = append(names, e.Value)
		case elementFileSize:
			sizes = append(sizes, e.Value)
		case elementFormat:
			formats = append(formats, e.Value)
		}
	}
	if len(names) == 0 {
		return
	}
	r.look("1-10", len(names), 0)
	r.look("1-11", len(names), 0)
	r.look("2-11", len(files), 0)
	described := map[int]bool{}
	for n, name := range names {
		i, ok := r.named(folder, name, files)
		if !ok {
			r.fail("item_file_missing", it.Path, "file", name)
			continue
		}
		described[i] = true
		if len(formats) == len(names) {
			it.declare(r.files[i].Path, formats[n])
		}
		if len(sizes) != len(names) {
			continue
		}
		if size, err := strconv.ParseInt(strings.TrimSpace(strings.TrimSuffix(sizes[n], "字节")), 10, 64); err == nil && size != r.files[i].SizeBytes {
			r.fail("item_file_size", r.files[i].Path, "declared", sizes[n], "actual", strconv.FormatInt(r.files[i].SizeBytes, 10))
		}
	}
	for _, i := range files {
		if !described[i] && !isSystemFile(r.files[i].Path) {
			r.warn("item_file_undescribed", r.files[i].Path)
		}
	}
}

// declare notes what an item says of a file's format, if anything.
func (it *Item) declare(path, format string) {
	if format != "" {
		it.Formats = append(it.Formats, Format{path, format})
	}
}

// named finds a file of an item by the name that its metadata give: a path from the item's folder or from the package, or the name alone.
func (r *reading) named(folder, name string, files []int) (int, bool) {
	name = strings.TrimPrefix(strings.ReplaceAll(strings.TrimSpace(name), `\`, "/"), "./")
	for _, p := range []string{folder + name, r.base + name} {
		for _, i := range files {
			if r.files[i].Path == p {
				return i, true
			}
		}
	}
	found, n := 0, 0
	for _, i := range files {
		if path.Base(r.files[i].Path) == path.Base(name) {
			found, n = i, n+1
		}
	}
	return found, n == 1
}
