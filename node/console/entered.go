package console

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/console/internal/routine"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
)

// entered is what was typed into a form, with the reason why it was refused, if it was.
type entered struct {
	values url.Values
	failed error
	field  string // at which Problem is shown

	Problem string
}

// atField reports whether the failure of a call is shown in its form. Whoever has no right to the call has no form.
func (c *console) atField(err error, method string) bool {
	_, key := classify(err)
	denied := key == "failed.denied" && (!c.may(method) || c.me.GetVisitor())
	return err != nil && !denied && key != "failed.session" && key != "failed.other" && rpc.Reason(err) != "REVIEW"
}

// entered puts a failure, which may be nil, at the first of the required fields that is empty, or else at field.
func (c *console) entered(v *visit, failed error, field string, required ...string) entered {
	e := entered{values: v.r.Form, failed: failed}
	if failed == nil {
		return e
	}
	e.field, e.Problem = field, strings.ReplaceAll(jobConsole{c, v}.Explain(failed), "`", "")
	numbers := strings.Fields(v.value("numbers") + " " + v.value("number"))
	if i := slices.IndexFunc(required, func(name string) bool { return v.value(name) == "" }); i >= 0 {
		e.field, e.Problem = required[i], v.l.text("form.required")
	} else if i := slices.IndexFunc(numbers, mistyped); i >= 0 {
		e.Problem = v.l.text("uses.mistyped", fmt.Sprintf("%.40s", numbers[i]))
	} else if len(numbers) > 0 && status.Code(failed) == codes.NotFound {
		e.Problem = v.l.text("uses.not_found", e.Problem)
	}
	return e
}

// mistyped reports whether a text is neither a registration number nor the ID of an item.
func mistyped(text string) bool {
	if id, err := item.ParseID(text); err == nil {
		text = id.Record
	}
	_, err := registry.ParseNumber(text)
	return err != nil
}

// Field returns one for the template "field".
func (e entered) Field(kind, name, label string, required bool) routine.Field {
	f := routine.Field{Kind: kind, Name: name, Label: label, Required: required, Value: strings.ToValidUTF8(e.values.Get(name), "?")}
	if name == e.field {
		f.Problem = e.Problem
	}
	return f
}

// showForm is [console.show] for a page with a form, whose failure gives the status.
func (c *console) showForm(v *visit, name string, data any, e entered, failed error) error {
	if failed != nil {
		return cmp.Or(e.failed, failed)
	}
	code := http.StatusOK
	if e.failed != nil {
		code, _ = classify(e.failed)
	}
	c.render(v, code, name, data)
	return nil
}
