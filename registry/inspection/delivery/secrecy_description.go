package delivery

import (
	"bufio"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

var (
	describingXML = regexp.MustCompile(`(?:目录|元数据|办件|公文).*\.xml$`)
	// ownXML matches the names of item metadata and of the catalogue of a transfer package, unlike 元数据方案.xml or 公文交换记录.xml.
	ownXML = regexp.MustCompile(`(?:元数据|^(?:电子)?(?:办件|公文))(?:信息|文件|表)?\P{Han}*\.xml$|^目录文件\.xml$`)
)

// searchDescription searches a file that describes in elements: XML, an encapsulated package, or the labelled lines of a package. With
// true the file is known to be no table.
func (r *reading) searchDescription(i int, at nesting) (bool, error) {
	file := r.files[i].Path
	name := strings.ToLower(path.Base(file))
	d := &description{reading: r, at: at, path: file}
	v, describes := visitor{leaf: d.add, lenient: true}, describingXML.MatchString(name)
	own := ownXML.MatchString(name) && !guideSheets.MatchString(name)
	if describes && strings.Contains(name, "目录") {
		v.end = d.endEntry
	}
	defer func() { d.judge(d.elements, own) }()
	if size := r.files[i].SizeBytes; path.Ext(name) == ".xml" && size < maxPlainBytes { // most are, and are opened once
		b, ok, err := r.whole(i, maxPlainBytes)
		if err != nil {
			return false, err
		}
		if ok && int64(len(b)) == size && !beginsAsEEP(b[:min(len(b), eepHeadBytes)]) {
			if describes {
				_, err = r.xmlIn(file, b, v)
			}
			return !table.MayBeSpreadsheet(b), err
		}
	}
	switch {
	case name == bagInfo || name == bagInfoBefore || strings.EqualFold(name, transfer.ExplanationFile):
		own = true
		b, _, err := r.whole(i, maxExplanationBytes)
		text, _ := Text(b)
		for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\r' || c == '\n' }) {
			if name, value, ok := typed.CutLabel(line); ok {
				d.add(nil, name, value)
			}
		}
		return false, err
	case r.isEEP(i):
		r.entered++
		if at.single != nil {
			return true, nil
		}
		own, v.end = true, nil
		text := &eepText{open: func() (io.ReadCloser, error) { return r.open(i) }}
		defer text.close()
		err := text.seek(0)
		if err == nil {
			_, err = r.walkXML(file, &contentFilter{in: bufio.NewReaderSize(text, 64<<10)}, v)
		}
		if err == nil || errors.Is(err, errMetadata) {
			return true, nil
		}
		return true, r.unreadable(i, err)
	case describes:
		_, err := r.xml(i, maxCatalogueBytes, v)
		return false, err
	}
	return false, nil
}

// maxElementQuestions is how many different levels of one file are asked about. Item X-2 finds their lines.
const maxElementQuestions = 10

// description collects the elements of one file.
type description struct {
	*reading
	at       nesting
	path     string
	elements []intake.Element // that are in no entry yet
	depths   []int            // of each
	refused  bool
	asked    []string // marks
}

func (d *description) add(around []string, name, value string) {
	if value = strings.TrimSpace(value); value != "" {
		d.elements, d.depths = append(d.elements, intake.Element{Name: name, Value: value}), append(d.depths, len(around))
	}
}

// endEntry judges an element of a catalogue that has a 档号 directly inside. It describes delivered files if a folder or file has that name.
func (d *description) endEntry(around []string, _ string) {
	first, code := len(d.elements), ""
	for ; first > 0 && d.depths[first-1] > len(around); first-- {
		if e := d.elements[first-1]; e.Name == elementCode && d.depths[first-1] == len(around)+1 {
			code = e.Value
		}
	}
	if entry := d.elements[first:]; code != "" {
		d.judge(entry, slices.ContainsFunc(entry, isClassified) && d.hasName(code))
		d.elements, d.depths = d.elements[:first], d.depths[:first]
		return
	}
	for n := first; n < len(d.depths); n++ { // a group, whose elements are those of its parent
		d.depths[n] = len(around)
	}
}

// judge refuses elements that declare a level if they are about the delivery's own files, and else asks about each level.
func (d *description) judge(elements []intake.Element, own bool) {
	if d.refused || !slices.ContainsFunc(elements, mentionsLevel) {
		return
	}
	if d.refused = own && declares(elements); d.refused {
		d.at.refuse(d.path, "element", elements[slices.IndexFunc(elements, isClassified)].Name)
		return
	}
	for _, e := range elements {
		if !mentionsLevel(e) || len(d.asked) == maxElementQuestions {
			continue
		}
		if mark := secrecy.Quote(e.Name, e.Value); !slices.Contains(d.asked, mark) {
			d.asked = append(d.asked, mark)
			d.at.ask("secrecy_element", d.path, "element", e.Name, "mark", mark)
		}
	}
}

// hasName reports whether a folder or a file is called by an archival code.
func (r *reading) hasName(code string) bool {
	if r.codeNames == nil {
		r.codeNames = map[string]bool{}
		for _, f := range r.files {
			for name := range strings.SplitSeq(withoutExtension(f.Path), "/") {
				r.codeNames[codeKey(name)] = true
			}
		}
	}
	return r.codeNames[codeKey(code)]
}
