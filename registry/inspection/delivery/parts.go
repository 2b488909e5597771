package delivery

import (
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
)

// part is one kind of material that a package is made of, known by the name of its folder or file.
type part struct {
	name     string   // as a report names it
	words    []string // one of which the name of the folder or file has
	required bool
}

// parts are what a package of a form has to hold. The texts of the standards were not at hand: the kinds are those that 国办发〔2023〕26号 7 and 8
// name for a case, and GB/T 18894 for an official document; how their folders are called is custom.
func parts(form string) []part {
	if form == FormCase {
		return []part{
			{"电子证照", []string{"证照"}, false},
			{"结果材料", []string{"结果", "决定", "批文"}, true},
			{"过程材料", []string{"过程", "程序", "审批", "办理", "受理"}, true},
			{"依据材料", []string{"申请", "依据", "证据", "收件"}, true},
		}
	}
	return []part{
		{"修改痕迹", []string{"痕迹", "修改", "草稿", "花脸"}, false},
		{"处理单", []string{"处理单", "处理笺", "办理单", "发文稿纸"}, true},
		{"附件", []string{"附件"}, false},
		{"正本", []string{"正本", "正文", "定稿"}, true},
	}
}

// describedBy returns the XML file at the top whose name says that it holds the metadata of a case or an official document.
func (r *reading) describedBy(form string) (int, bool) {
	word := "公文"
	if form == FormCase {
		word = "办件"
	}
	for i := range r.files {
		if name := r.name(i); !strings.Contains(name, "/") && strings.EqualFold(path.Ext(name), ".xml") && strings.Contains(name, word) {
			return i, true
		}
	}
	return 0, false
}

// showsParts tells a case or an official document from a folder in which an unrelated XML file has the word in its name: the file describes
// something, or two of the kinds of material are there.
func (r *reading) showsParts(form string) bool {
	i, ok := r.describedBy(form)
	if !ok {
		return false
	}
	describes, all, held := strings.Contains(r.name(i), "元数据"), parts(form), map[int]bool{}
	for j := range r.files {
		if k := partOf(all, r.name(j)); j != i && k >= 0 && all[k].required {
			held[k] = true
		}
	}
	if describes || len(held) > 1 {
		return true
	}
	_, err := newReading(r.ctx, Tree{Files: r.files, Open: r.tree.Open}, Options{}).xml(i, maxMetadataBytes, visitor{leaf: func(_ []string, name, _ string) {
		describes = describes || slices.Contains([]string{elementTitle, elementCode, "办件编号", "发文字号", "文件编号"}, name)
	}})
	return describes || err != nil // which reading it as that form returns
}

// parted reads an e-government case (办件) or an official document (电子公文): one item of several kinds of material.
func (r *reading) parted(form string) error {
	r.look("1-12", 1, 0)
	i, ok := r.describedBy(form)
	if !ok {
		r.fail("parts_metadata_missing", "", "form", form)
		return nil
	}
	it := Item{Path: r.files[i].Path}
	r.look("3-1", 1, r.files[i].SizeBytes)
	_, err := r.xml(i, maxMetadataBytes, visitor{leaf: func(_ []string, name, v string) {
		if e, ok := r.element(it.Path, name, v); ok {
			it.Metadata = hold(it.Metadata, e, intake.MaxElements)
		}
	}})
	if err != nil {
		return err
	}
	all := parts(form)
	held := make([]bool, len(all))
	var content []int
	for j := range r.files {
		if j == i || isSystemFile(r.files[j].Path) {
			continue
		}
		content = append(content, j)
		it.Files = append(it.Files, r.files[j].Path)
		if k := partOf(all, r.name(j)); k >= 0 {
			held[k] = true
		} else {
			r.warn("part_unknown", r.files[j].Path)
		}
	}
	r.look("X-12", len(content), 0)
	for k := range all {
		if all[k].required && !held[k] {
			r.fail("part_missing", "", "part", all[k].name, "words", strings.Join(all[k].words, "、"))
		}
	}
	if form == FormCase && held[0] {
		r.licences()
	}
	r.codes(&it)
	r.attributes(&it, r.base, content)
	if err := r.item(&it); err != nil {
		return err
	}
	r.describe(it.Metadata)
	r.out.Title = value(it.Metadata, elementTitle)
	return nil
}

// partOf returns the kind that a path belongs to: its outermost folder or its own name says so.
func partOf(all []part, name string) int {
	top, _, _ := strings.Cut(name, "/")
	for _, called := range []string{top, path.Base(name)} {
		for k := range all {
			for _, w := range all[k].words {
				if strings.Contains(called, w) {
					return k
				}
			}
		}
	}
	return -1
}

// licences is that e-licences are archived with their metadata (国办发〔2023〕26号 8): an XML file in the same folder.
func (r *reading) licences() {
	described, first := map[string]bool{}, map[string]string{}
	for i := range r.files {
		top, _, _ := strings.Cut(r.name(i), "/")
		if !strings.Contains(top, "证照") {
			continue
		}
		dir := path.Dir(r.files[i].Path)
		if strings.EqualFold(path.Ext(r.files[i].Path), ".xml") {
			described[dir] = true
		} else if first[dir] == "" {
			first[dir] = r.files[i].Path
		}
	}
	for i := range r.files {
		if p := r.files[i].Path; first[path.Dir(p)] == p && !described[path.Dir(p)] {
			r.fail("licence_metadata_missing", p)
		}
	}
}

// codes compares codes of GB/T 18894 with their lists: the state of a draft, the category of a file, and where a document comes from.
func (r *reading) codes(it *Item) {
	for _, e := range it.Metadata {
		allowed := ""
		switch e.Name {
		case "稿本代码":
			allowed = "M U F"
		case "文件类别代码":
			allowed = "T I G V A P D O"
		case "公文来源":
			allowed = "一类 二类 三类 四类"
		default:
			continue
		}
		r.look("1-4", 1, 0)
		if !slices.Contains(strings.Fields(allowed), e.Value) {
			r.fail("code_unknown", it.Path, "name", e.Name, "value", e.Value, "allowed", allowed)
		}
	}
}
