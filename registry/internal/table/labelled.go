package table

import (
	"bytes"
	"context"
	"encoding/json"
	"regexp"
	"strings"

	"dengbei/registry/text/typed"
)

// fieldKinds is a set of the fields by which a catalogue is told from other lists.
type fieldKinds uint8

const (
	codeField  fieldKinds = 1 << iota // 档号 or 件号
	fileField                         // names a file
	titleField                        // not just a 名称
	termField
	labelField // a secrecy level, a trade secret or an opinion on opening

	restrictingField // a label whose value restricts, such as 内部
)

// measure is an area rather than a secrecy level: land registers abbreviate 面积 as MJ too.
var measure = regexp.MustCompile(`^(?:\d+\.\d+|[1-9]\d{2,})$`)

func (n Names) kindOf(name, value string) fieldKinds {
	switch m := n.meaning(name); {
	case m.weak:
		return 0
	case m.element == Code, m.element == ItemNumber:
		return codeField
	case m.element == FileName:
		return fileField
	case m.element == Title:
		return titleField
	case m.element == Retention:
		return termField
	case m.element == TradeSecret:
		if yes, _ := typed.ParseYesNo(value); yes || restricts(value) {
			return labelField | restrictingField
		}
		return labelField
	case m.element == Opening:
		return labelField
	case m.element == Level, typed.NamesLevel(name):
		if measure.MatchString(value) {
			return 0
		}
		if restricts(value) {
			return labelField | restrictingField
		}
		return labelField
	}
	return 0
}

// restricts reports a level that limits who gets an item. State secrets are left to the search for marks.
func restricts(value string) bool {
	level := typed.ParseLevel(value)
	return level == typed.Restricted || level == typed.TradeSecret
}

func (k fieldKinds) has(anyOf fieldKinds) bool { return k&anyOf != 0 }

// labelsItem reports fields that give an item a label or a term. A title with a level alone is any official document, or a register of them,
// so it counts only if that level restricts.
func (k fieldKinds) labelsItem() bool {
	namesItem := k.has(codeField | fileField)
	return namesItem && k.has(termField|labelField) || k.has(titleField) && k.has(termField|restrictingField)
}

// LabelsItems reports whether the entries of a sheet give an item a label or a term.
func (n Names) LabelsItems(entries []Entry) bool {
	for i := range entries {
		kinds := n.kindsOf(&entries[i])
		if kinds.labelsItem() {
			return true
		}
		if valueDecides := kinds.has(titleField) && kinds.has(labelField); !valueDecides {
			break // the other entries have the same columns
		}
	}
	return false
}

func (n Names) kindsOf(e *Entry) fieldKinds {
	var kinds fieldKinds
	for i, c := range e.Columns {
		value := ""
		if i < len(e.Cells) {
			value = e.Cells[i]
		}
		kinds |= n.kindOf(c.Heading, value)
	}
	for element, value := range e.Stated {
		kinds |= n.kindOf(element, value)
	}
	return kinds
}

// ListsLabelledItems reports whether the beginning of a text in UTF-8 is XML or JSON that lists items with their labels or terms. It goes by
// the names of elements, attributes and keys, as far as the text is well-formed. One item suffices if it has a code, a label
// that restricts, or both a label and a term.
func (n Names) ListsLabelledItems(ctx context.Context, head []byte) bool {
	s := &listSearch{names: n}
	head = bytes.TrimSpace(head)
	switch start := bytes.IndexAny(head[:min(len(head), maxPreambleBytes)], "[{"); {
	case bytes.HasPrefix(head, []byte("<")):
		_ = walkXML(ctx, bytes.NewReader(head), s) // a head ends anywhere
	case start >= 0:
		walkJSON(head[start:], s)
	}

	labelsCode := s.all.has(codeField) && s.all.has(termField|labelField)
	hasBoth := s.all.has(termField) && s.all.has(labelField) // a contract has a 期限 too
	labelsFile := s.all.has(fileField|titleField) && (hasBoth || s.all.has(restrictingField))
	return s.labelledList || labelsCode || labelsFile
}

// maxPreambleBytes is what may stand before JSON, such as a comment or an assignment.
const maxPreambleBytes = 1 << 10

// maxHeadingTextBytes is the longest text of an element that is compared with the headings.
const maxHeadingTextBytes = 64

// listSearch is an [elementVisitor] that looks for repeated entries.
type listSearch struct {
	names Names
	open  []searchedElement

	all          fieldKinds // of the whole document
	labelledList bool       // its entries have labels or terms of their own
}

type searchedElement struct {
	name  string
	kinds fieldKinds // of the fields within it

	lastLabelled string     // name of its last child that was such an entry
	headings     fieldKinds // that the texts of its children name, as in the first row of a table

	// Some programs write a field as <field name="密级">内部</field>, or with an attribute for the value too.
	fieldName, fieldValue string
	hasValue              bool
}

func (s *listSearch) start(name string) error {
	s.open = append(s.open, searchedElement{name: name})
	return nil
}

func (s *listSearch) end(content []byte) error {
	e, text := s.open[len(s.open)-1], string(bytes.TrimSpace(content))
	s.labelledList = s.labelledList || e.headings.labelsItem()
	if s.open = s.open[:len(s.open)-1]; len(s.open) == 0 {
		return nil
	}
	parent := &s.open[len(s.open)-1]

	if text != "" && len(text) <= maxHeadingTextBytes {
		parent.headings |= s.names.kindOf(text, "")
	}

	if e.kinds.labelsItem() {
		s.labelledList = s.labelledList || parent.lastLabelled == e.name
		parent.lastLabelled = e.name
	}

	switch strings.ToLower(e.name) {
	case "name", "key", "名称", "字段名":
		parent.fieldName = text
	case "value", "值", "字段值":
		parent.fieldValue, parent.hasValue = text, true
	}
	own := s.names.kindOf(e.name, text)
	if text != "" || e.hasValue {
		own |= s.names.kindOf(e.fieldName, text+e.fieldValue)
	}
	parent.kinds |= e.kinds | own
	s.all |= own
	return nil
}

// jsonMember is the name under which a visitor is told a member of an array.
const jsonMember = "row"

// walkJSON tells s the values of a text as elements, until the first error. Several values may follow each other, as in JSON Lines.
func walkJSON(text []byte, s *listSearch) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()

	_ = s.start("")
	for walkJSONValue(d, "document", s) {
	}
}

func walkJSONValue(d *json.Decoder, name string, s *listSearch) (ok bool) {
	token, err := d.Token()
	if err != nil || len(s.open) > maxDepth {
		return false
	}
	_ = s.start(name)

	var text string
	switch token := token.(type) {
	case string:
		text = token
	case json.Number:
		text = token.String()
	case json.Delim:
		if !walkJSONMembers(d, token == '{', s) {
			return false
		}
	}
	return s.end([]byte(text)) == nil
}

func walkJSONMembers(d *json.Decoder, keyed bool, s *listSearch) (ok bool) {
	for d.More() {
		name := jsonMember
		if keyed {
			key, err := d.Token()
			if name, ok = key.(string); err != nil || !ok {
				return false
			}
		}
		if !walkJSONValue(d, name, s) {
			return false
		}
	}

	_, err := d.Token() // the closing bracket
	return err == nil
}
