package packing

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// class returns the 类别号 of items: category, year and retention, as DA/T 13-2022 writes them.
func (s *Slip) class() string {
	category, term := s.Category, "Y"
	if category == "" {
		category = "WS"
	}
	if t, _ := typed.ParseTerm(s.Retention); t == typed.AfterEvent {
		term = "D" // years in a code would be counted from its year
	} else if t > 0 {
		term = "D" + strconv.Itoa(int(t))
	} else if s.Retention != "永久" {
		term = s.Retention
	}
	return category + "·" + s.Year + "·" + term
}

// isCode reports whether what an item is called is its archival code (档号).
func (p *plan) isCode(title string) bool {
	return p.order.Layout == Tree && strings.HasPrefix(title, p.order.Slip.Fonds+"-")
}

// number gives every item its archival code: the one that it is named by, or the next free number.
func (p *plan) number() {
	taken := map[string]bool{}
	for i := range p.items {
		if p.listed == nil && p.isCode(p.items[i].title) {
			p.items[i].code = p.items[i].title
		}
		taken[p.items[i].code] = true
	}
	n := 0
	for i := range p.items {
		for p.items[i].code == "" {
			n++
			if code := fmt.Sprintf("%s-%s-%04d", p.order.Slip.Fonds, p.slipOf(&p.items[i]).class(), n); !taken[code] {
				p.items[i].code = code
			}
		}
	}
}

// folder returns where the files of an item lie in a tree.
func (p *plan) folder(i *item) string {
	return path.Join(p.order.Slip.Fonds, p.slipOf(i).class(), i.code)
}

// maxAttributes is of how many files an item's metadata name each: readers bound what they take.
const maxAttributes = 400

// treeDocuments are the metadata of each item, the catalogue and the explanation. What is not known of an item is not in them.
func (p *plan) treeDocuments() []intake.TagFile {
	out, slip := p.itemDocuments(), &p.order.Slip
	var size int64 // of all that lies in the items' folders
	for n := range p.items {
		size += p.items[n].bytes + int64(len(out[n].Content))
	}
	catalogue := document{}
	catalogue.begin(transfer.CatalogueElement)
	for n := range p.items {
		catalogue.begin(transfer.EntryElement)
		catalogue.add(intake.Element{Name: transfer.Sequence, Value: strconv.Itoa(n + 1)})
		catalogue.add(p.known(&p.items[n])...)
		catalogue.end(transfer.EntryElement)
	}
	catalogue.end(transfer.CatalogueElement)
	var explanation strings.Builder
	for _, e := range slices.Concat([]intake.Element{
		{Name: transfer.FromUnit, Value: slip.Unit}, {Name: transfer.Description, Value: cmp.Or(slip.Content, p.order.title())},
		{Name: transfer.Count, Value: strconv.Itoa(len(p.items))}, {Name: transfer.Range, Value: p.items[0].code + " 至 " + p.items[len(p.items)-1].code},
		{Name: transfer.Carrier, Value: slip.Carriers}, {Name: transfer.SizeBytes, Value: strconv.FormatInt(size, 10)}, {Name: transfer.MadeBy, Value: slip.Unit},
	}, p.termWording(), p.order.statement, delivery.ColumnElements(p.order.Columns)) {
		if e.Value != "" {
			fmt.Fprintf(&explanation, "%s：%s\r\n", e.Name, e.Value)
		}
	}
	return append(out, intake.TagFile{Name: transfer.CatalogueFile, Content: catalogue.bytes()}, intake.TagFile{Name: transfer.ExplanationFile, Content: []byte(explanation.String())})
}

// known is what catalogue and metadata both say of an item.
func (p *plan) known(i *item) []intake.Element {
	slip, f := p.slipOf(i), &i.fields
	return []intake.Element{
		{Name: "档号", Value: i.code}, {Name: "题名", Value: i.title}, {Name: "责任者", Value: cmp.Or(f.Author, slip.Unit)}, {Name: "文件编号", Value: f.Number},
		{Name: "日期", Value: f.Date.String()}, {Name: "保管期限", Value: slip.Retention}, {Name: "密级", Value: slip.Secrecy},
	}
}

// itemDocuments are the metadata of the items, in their order.
func (p *plan) itemDocuments() []intake.TagFile {
	metadata := make([]document, len(p.items))
	for n := range metadata {
		m, slip := &metadata[n], p.slipOf(&p.items[n])
		m.begin(transfer.MetadataElement)
		m.add(intake.Element{Name: "立档单位名称", Value: slip.Unit}, intake.Element{Name: "全宗号", Value: slip.Fonds}, intake.Element{Name: "年度", Value: slip.Year})
		m.add(p.known(&p.items[n])...)
		m.add(p.items[n].others...)
		m.add(intake.Element{Name: "开放利用意见", Value: slip.Opening})
	}
	for _, f := range p.payload {
		if n, rest, ok := p.itemOf(f.Path); ok && p.items[n].files <= maxAttributes {
			metadata[n].begin("电子属性")
			metadata[n].add(intake.Element{Name: "计算机文件名", Value: rest}, intake.Element{Name: "计算机文件大小", Value: strconv.FormatInt(f.SizeBytes, 10)})
			metadata[n].end("电子属性")
		}
	}
	var out []intake.TagFile
	for n := range metadata {
		metadata[n].end(transfer.MetadataElement)
		out = append(out, intake.TagFile{Name: path.Join(p.folder(&p.items[n]), transfer.MetadataFile), Content: metadata[n].bytes()})
	}
	return out
}

// document is an XML document without attributes.
type document struct{ text bytes.Buffer }

func (d *document) begin(name string) { d.text.WriteString("<" + name + ">\n") }
func (d *document) end(name string)   { d.text.WriteString("</" + name + ">\n") }

// add writes elements; one without a value is left out.
func (d *document) add(elements ...intake.Element) {
	for _, e := range elements {
		if e.Value == "" {
			continue
		}
		d.text.WriteString("<" + e.Name + ">")
		_ = xml.EscapeText(&d.text, []byte(e.Value)) // a buffer takes everything
		d.text.WriteString("</" + e.Name + ">\n")
	}
}

func (d *document) bytes() []byte { return append([]byte(xml.Header), d.text.Bytes()...) }
