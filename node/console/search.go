package console

import (
	"cmp"
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// unstated is the value of a fonds, year, term or volume in an address that selects the items which state none. As an item, it chooses none.
const unstated = "-"

// mostExported bounds an export, which is made in memory. The command line has no bound.
const mostExported = 20000

// level returns a field that selects a fonds or a volume; nil selects all.
func (v *visit) level(name string) *string {
	switch value := v.value(name); value {
	case "":
		return nil
	case unstated:
		return new("")
	default:
		return &value
	}
}

// mostWords is the node's bound, which the form explains at its field.
const mostWords = 16

// itemRequest returns the search of the address, and what is wrong in it by field.
func (v *visit) itemRequest() (*nodepb.ListItemsRequest, map[string]string) {
	req, faults := &nodepb.ListItemsRequest{
		Text: v.value("text"), Unit: v.value("unit"), Fonds: v.level("fonds"), Volume: v.level("volume"), DateFrom: v.value("from"),
		DateTo: v.value("to"), Retention: v.value("retention"), Opening: v.value("opening"), Format: v.value("format"), Record: v.value("record"),
		Centre: v.value("centre"), Duplicates: v.value("duplicates") != "",
	}, map[string]string{}
	req.Order, req.Descending = strings.CutPrefix(v.value("sort"), "-")
	if text := v.level("year"); text != nil {
		year, err := strconv.ParseUint(cmp.Or(typed.Code(*text), "0"), 10, 16)
		if req.Year = new(uint32(year)); err != nil {
			faults["year"] = v.l.text("search.bad_year")
		}
	}
	if len(strings.Fields(req.GetText())) > mostWords {
		faults["text"] = v.l.text("search.many_words", mostWords)
	}
	if from, to := req.GetDateFrom(), req.GetDateTo(); from[:min(len(from), len(to))] > to {
		faults["to"] = v.l.text("search.bad_dates")
	}
	return req, faults
}

// hit is an item with the words that were found in it marked.
type hit struct {
	*nodepb.Item
	Marked   map[string]template.HTML // the fields that are always shown, by their names in a highlight
	Excerpts []excerpt
	Exact    bool
}

type excerpt struct {
	Label string
	Text  template.HTML
	Find  string // of the full text: the words that lead to its page
}

// markedWords returns the words that were found in an excerpt, as a search.
func markedWords(x *nodepb.ItemHighlight) string {
	var words []string
	chars := []rune(x.GetText())
	for _, r := range x.GetRanges() {
		end := min(int(r.GetEnd()), len(chars))
		words = append(words, strings.ReplaceAll(string(chars[min(int(r.GetStart()), end):end]), " ", "-")) // a phrase stays one word
	}
	return fmt.Sprintf("%.200s", strings.Join(words[:min(len(words), mostWords)], " "))
}

// marked returns a text as HTML, with its ranges in mark elements.
func marked(text string, ranges []*nodepb.TextRange) template.HTML {
	var b strings.Builder
	chars, at := []rune(text), 0
	write := func(end uint32) {
		next := min(max(int(end), at), len(chars)) // the ranges may come from another centre
		b.WriteString(template.HTMLEscapeString(certificate.Printable(string(chars[at:next]))))
		at = next
	}
	for _, r := range ranges {
		write(r.GetStart())
		b.WriteString("<mark>")
		write(r.GetEnd())
		b.WriteString("</mark>")
	}
	write(uint32(len(chars)))
	return template.HTML(b.String())
}

func hitOf(l *language, h *nodepb.ItemHit) hit {
	it := h.GetItem()
	out := hit{Item: it, Exact: h.GetExact(), Marked: map[string]template.HTML{
		"title": marked(cmp.Or(it.GetTitle(), it.GetId()), nil), "code": marked(it.GetCode(), nil), "author": marked(it.GetAuthor(), nil),
		"document_number": marked(it.GetDocumentNumber(), nil),
	}}
	for _, x := range h.GetHighlights() {
		text := marked(x.GetText(), x.GetRanges())
		switch x.GetField() {
		case "text":
			out.Excerpts = append(out.Excerpts, excerpt{l.text("search.in_text"), text, markedWords(x)})
		case "file":
			out.Excerpts = append(out.Excerpts, excerpt{l.text("search.in_file"), text, ""})
		case "unit_name":
			out.Excerpts = append(out.Excerpts, excerpt{l.text("column.registrant"), text, ""})
		case "metadata":
			out.Excerpts = append(out.Excerpts, excerpt{x.GetName(), text, ""})
		default:
			out.Marked[x.GetField()] = text
		}
	}
	return out
}

func (c *console) exportItems(v *visit, req *nodepb.ListItemsRequest) error {
	rows := 0
	table := sheet.Items(v.ctx, c.ItemSearch, req, func(page *nodepb.ListItemsReply) error {
		if rows += len(page.GetHits()); rows > mostExported {
			return invalid("%s", v.l.text("search.too_many", mostExported))
		}
		return nil
	})
	return v.giveTable("items", v.l.inWords(table))
}

// inWords has a table of items say terms and opinions as the pages do. The API's values, such as "permanent", are for programs.
func (l *language) inWords(t sheet.Table) sheet.Table {
	term, opinion := slices.Index(t.Header, any("保管期限 Retention")), slices.Index(t.Header, any("开放利用意见 Opening"))
	opinions := map[any]string{intake.OpeningOpen: l.text("item.open"), intake.OpeningControlled: l.text("item.controlled")}

	rows := t.Rows
	t.Rows = func(write func([]any) error) error {
		return rows(func(row []any) error {
			row[term], row[opinion] = l.term(fmt.Sprint(row[term])), opinions[row[opinion]]
			return write(row)
		})
	}
	return t
}
