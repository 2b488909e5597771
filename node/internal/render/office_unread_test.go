package render

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/beevik/etree"

	"dengbei/chunkstore/chunktest"
)

// edited returns a ZIP file after change has had its parts.
func edited(t *testing.T, file []byte, change func(parts map[string]string)) []byte {
	z, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	parts := map[string]string{}
	for _, f := range z.File {
		r, err := f.Open()
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(r)
		if parts[f.Name] = string(b); err != nil {
			t.Fatal(err)
		}
	}
	change(parts)
	return zipOf(t, parts)
}

// attach adds a part, and a relationship to it whose ID is its kind.
func attach(parts map[string]string, from, kind, name, content string) {
	rels, list := path.Dir(from)+"/_rels/"+path.Base(from)+".rels", relationships(kind, "/"+name)
	if old := parts[rels]; old != "" {
		list = strings.TrimSuffix(old, "</Relationships>") + list[strings.Index(list, "<Relationship "):]
	}
	parts[rels], parts[name] = list, content
}

// addUnknown puts text into a part or an element that no format defines, and says where.
func (g *generator) addUnknown(t *testing.T, file []byte, text string) (changed []byte, where string) {
	if rtf, ok := bytes.CutSuffix(file, []byte("}")); ok && file[0] == '{' {
		return fmt.Appendf(rtf, `{\*\addendum %s}}`, text), `\addendum`
	}
	if file[0] != 'P' { // a second stream, in the unused end of the first
		const entry, sector = 2*512 + 128, 100
		content := strings.Repeat(text+" ", 4096)[:4096]
		copy(file[(sector+1)*512:], content)
		copy(file[entry+128:], file[entry:entry+128])
		copy(file[entry+72:], littleEndian[int32](2))
		copy(file[entry+120:], littleEndian[int32]((sector-2)*512))
		copy(file[entry+128:], wideText("Addendum"))
		copy(file[entry+128+116:], littleEndian[int32](sector, 4096))
		return file, "Addendum"
	}
	changed = edited(t, file, func(parts map[string]string) {
		host := g.pick(slices.DeleteFunc(slices.Sorted(maps.Keys(parts)), func(name string) bool {
			return path.Ext(name) != ".xml" || name[0] == '[' || strings.HasPrefix(name, "META-INF")
		})...)
		doc := etree.NewDocument()
		if err := doc.ReadFromString(parts[host]); err != nil {
			t.Fatal(err)
		}
		all := doc.FindElements("//*")
		parent := all[g.IntN(len(all))]
		switch where = host; g.IntN(5) {
		case 0:
			where = path.Join(path.Dir(host), g.pick("addendum.xml", "more/addendum.bin"))
			attach(parts, host, "addendum", where, g.pick("<addendum>"+text+"</addendum>", "<p><r><t>"+text+"</t></r></p>", text))
			return
		case 1:
			where = g.pick("addendum.xml", path.Join(path.Dir(host), "addendum.txt"))
			parts[where] = "<text>" + text + "</text>"
			return
		case 2:
			parent.CreateElement(strings.TrimSuffix(parent.FullTag(), parent.Tag) + "addendum").SetText(text)
		default:
			e := parent.CreateElement("x:addendum")
			e.CreateAttr("xmlns:x", "urn:example:addendum")
			for _, tag := range strings.Fields(g.pick("", "t", "p r t", "p")) {
				e = e.CreateElement(strings.TrimSuffix(parent.FullTag(), parent.Tag) + tag)
			}
			e.SetText(text)
		}
		parts[host], _ = doc.WriteToString() // into memory
	})
	return changed, where
}

func TestUnknownTextIsNeverLost(t *testing.T) {
	chunktest.Long(t)
	const text = "Addendum 4711"
	o := newOfficeTest(t)
	var read, frozen []officeCase
	refused := 0
	for n := range 5 * *officeDocuments {
		g := &generator{Rand: rand.New(rand.NewPCG(*officeSeed, uint64(n)))}
		c := g.document(t, n)
		if unread := o.measure(c.content).Extras.Unread; unread != "" {
			t.Fatalf("seed %d, document %d: %s is unread before anything is added", *officeSeed, n, unread)
		}
		var where string
		c.content, where = g.addUnknown(t, c.content, text)
		m, err := o.r.Measure(t.Context(), "file", bytes.NewReader(c.content), int64(len(c.content)))
		if err != nil { // no workbook has an element in that place
			continue
		}
		got, err := o.r.Extract(t.Context(), "file", bytes.NewReader(c.content), int64(len(c.content)), nil, Part{})
		if err != nil || !got.Partial && !strings.Contains(got.Text, text) {
			t.Errorf("seed %d, document %d: search lacks the text in %s, and is not partial: %v", *officeSeed, n, where, err)
		}
		switch d := Compare(c.tool, m, Measure{}); {
		case d.What != "unread":
			read, frozen = append(read, c), append(frozen, o.frozen(c))
		case !strings.HasPrefix(d.Detail, where):
			t.Errorf("seed %d, document %d: the failure names %q; want %s", *officeSeed, n, d.Detail, where)
		default:
			refused++
		}
	}
	for i, pdf := range o.convert("pdf", frozen...) {
		if o.compare(read[i], pdf).What == "" && !strings.Contains(o.pdftotext(pdf), strings.ReplaceAll(text, " ", "")) {
			t.Errorf("seed %d: a document is converted without the text: %s", *officeSeed, o.pdftotext(pdf))
		}
	}
	if t.Logf("seed %d: %d documents are refused as unread, and %d are compared", *officeSeed, refused, len(read)); refused < 4**officeDocuments {
		t.Error("want most of them refused")
	}
}

func TestWhatCountsAsUnread(t *testing.T) {
	const main = "word/document.xml"
	r := open(t, Config{})
	for want, change := range map[string]func(parts map[string]string){
		"": func(parts map[string]string) {
			parts["docProps/core.xml"], parts["docProps/thumbnail.jpeg"] = "<title>通知</title>", "\xFF\xD8\xFF"
			parts["word/empty.xml"] = `<settings zoom="100"/>`
			attach(parts, main, "customXml", "customXml/item1.xml", "<a>数据</a>")
			attach(parts, main, "theme", "word/theme/theme1.xml", `<theme name="Office 主题"/>`)
			attach(parts, main, "glossaryDocument", "word/glossary/document.xml", "<t>单击此处输入文字</t>")
			attach(parts, "word/glossary/document.xml", "footnotes", "word/glossary/footnotes.xml", "<t>注</t>")
		},
		"word/media/a.png":  func(parts map[string]string) { parts["word/media/a.png"] = redPicture(t) },
		"word/pictures.xml": func(parts map[string]string) { parts["word/pictures.xml"] = `<a><blip embed="image"/></a>` },
		"word/opinion.xml": func(parts map[string]string) {
			parts["word/opinion.xml"] = `<a xmlns="urn:example:a" says="不同意"/>`
		},
		"word/embedded.bin": func(parts map[string]string) { attach(parts, main, "oleObject", "word/embedded.bin", "%PDF-1.4") },
		main + ": altChunk": func(parts map[string]string) { parts[main] = `<document><altChunk id="none"/></document>` },
		"word/page.htm": func(parts map[string]string) {
			importing(parts, "word/page.htm", "<p>见图<svg><text>甲</text></svg>")
		},
		"word/footnotes.xml: footnote": func(parts map[string]string) {
			parts["word/footnotes.xml"] = `<footnotes><footnote id="2"><t>注</t></footnote></footnotes>`
		},
	} {
		b := edited(t, docxFile(t, "", wordLine(wordRun("通知"))), change)
		m, err := r.Measure(t.Context(), "a.docx", bytes.NewReader(b), int64(len(b)))
		got, errText := r.Extract(t.Context(), "a.docx", bytes.NewReader(b), int64(len(b)), nil, Part{})
		page, _ := pageOf(t, r, "a.docx", b, View{Page: 1})
		if err != nil || errText != nil || m.Extras.Unread != want || got.Partial != (want != "") || page.Notes.Incomplete != (want != "") {
			t.Errorf("unread %q, partial %t, incomplete %t, %v, %v; want %q", m.Extras.Unread, got.Partial, page.Notes.Incomplete, err, errText, want)
		}
	}
}

func TestABlankResultOfAFileWithTextIsRefused(t *testing.T) {
	b := xlsxFile(t, 20, false, "", testCell{text: "隐藏", hidden: true})
	m, err := open(t, Config{}).Measure(t.Context(), "a.xlsx", bytes.NewReader(b), int64(len(b)))
	if d := Compare(Calc, m, Measure{Pages: 1}); err != nil || d.What != "text" {
		t.Errorf("Compare = %v, %v; want text", d, err)
	}
}
