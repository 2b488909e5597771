package routine

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

func correctionJobs() []Job {
	return []Job{form("items/correct", "Corrections/Correct", "item correct ID", correctItem)}
}

// usualElement has a field in the form even if the item lacks it.
type usualElement struct{ name, field, label string }

func usualElements() []usualElement {
	return []usualElement{
		{"题名", "title", "catalogue_field.title"},
		{"档号", "code", "catalogue_field.code"},
		{"责任者", "author", "catalogue_field.author"},
		{"文件编号", "document_number", "catalogue_field.document_number"},
		{"日期", "date", "catalogue_field.date"},
		{"年度", "year", "catalogue_field.year"},
		{"全宗号", "fonds", "catalogue_field.fonds"},
		{"保管期限", "retention", "catalogue_field.retention"},
		{"密级", "level", "correction.level"},
	}
}

func correctItem(r *Request) error {
	x, err := r.Items.Show(r.Ctx, &nodepb.ShowItemRequest{Id: r.id()})
	if err != nil {
		return err
	}
	r.page.Back = "items/" + url.PathEscape(x.GetId())
	if !x.GetCorrectable() {
		return r.refuse("correction.not_held")
	}

	// An outdated form would undo a colleague's correction.
	f, revisions := r.form(), x.GetRevisions()
	if seen := strconv.Itoa(len(revisions)); f.Hidden("seen", seen) != seen {
		r.page.Form = nil
		return r.refuse("form.gone")
	}

	req := &nodepb.CorrectItemRequest{Id: x.GetId(), Reason: f.Text("reason", "", widget.Required)}
	if req.Changes = elementFields(r, f, x); !f.Accepted() {
		return nil
	}
	if req, err = r.Corrections.Check(r.Ctx, req); err != nil {
		return err
	}
	if lost := len(revisions) > 0 && revisions[len(revisions)-1].GetLost(); len(req.GetChanges()) == 0 && !lost {
		return r.refuse("correction.nothing")
	}

	reply, err := r.Corrections.Correct(r.Ctx, req)
	if !hasClosedUses(reply.GetUses()) {
		return r.done(err)
	}
	r.result(good, r.Text("correction.done"))
	r.showClosedUses(reply.GetUses())
	return nil
}

// elementFields adds a field for each element of an item, and returns those that were changed.
func elementFields(r *Request, f *Form, x *nodepb.Item) (changes []*nodepb.ElementChange) {
	fields := item.Item{
		Title: x.GetTitle(), Code: x.GetCode(), Author: x.GetAuthor(), DocumentNumber: x.GetDocumentNumber(), Date: x.GetDate(),
		Year: int(x.GetYear()), Fonds: x.GetFonds(), Retention: x.GetRetention(),
	}
	done := []string{item.SharedPagesElement, item.DigitisationElement, "计算机文件名"} // these follow from its files

	add := func(name, field, label string) {
		present := oneLine(cmp.Or(elementValue(x, name), fields.Field(name)))
		if typed := f.Text(field, present, widget.Optional); typed != present && r.Values.Has(field) {
			changes = append(changes, &nodepb.ElementChange{Name: name, To: typed})
		}
		f.Label(label, "")
		done = append(done, name)
	}

	for _, e := range usualElements() {
		add(e.name, e.field, r.Text(e.label))
	}
	usual := len(done)
	for i, e := range x.GetMetadata() {
		if slices.Contains(done, e.GetName()) {
			continue
		}
		if len(done) == usual {
			f.Heading("correction.other")
		}
		add(e.GetName(), fmt.Sprint("element", i), e.GetName())
	}
	return append(changes, newElement(r, f, done)...)
}

// newElement adds the fields for an element that the item lacks, and returns it if it was filled in.
func newElement(r *Request, f *Form, shown []string) []*nodepb.ElementChange {
	usual := "备注"
	if slices.Contains(shown, usual) {
		usual = ""
	}

	f.Heading("correction.add")
	name := f.Text("new_element", usual, widget.Optional)
	f.Want(r.value("new_value") == "" || name != "" && !slices.Contains(shown, name), "correction.name_new")
	if value := f.Text("new_value", "", widget.Optional); value != "" {
		return []*nodepb.ElementChange{{Name: name, To: value}}
	}
	return nil
}

func elementValue(x *nodepb.Item, name string) string {
	var values []string
	for _, e := range x.GetMetadata() {
		if e.GetName() == name {
			values = append(values, e.GetValue())
		}
	}
	return strings.Join(values, "；")
}

// oneLine returns a value as a browser sends it back, so that a field that nobody has touched changes nothing.
func oneLine(value string) string {
	return strings.TrimSpace(strings.Join(strings.FieldsFunc(value, unicode.IsControl), " "))
}
