// Package imports has the console's pages for the import of existing holdings: what they ask the node, and what their templates show.
package imports

import (
	"context"
	"io"
	"net/url"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Route is one address.
type Route struct {
	Pattern, Method string
	Form            bool // it may end without a call of Method
	Serve           func(*Request) (Reply, error)
}

// Routes returns all.
func Routes() []Route {
	return []Route{
		{"GET /imports", "Imports/List", false, list},
		{"GET /imports/new", "Imports/Plan", true, begin},
		{"POST /imports/new", "Imports/Plan", true, advance},
		{"GET /imports/{id}", "Imports/Show", false, func(r *Request) (Reply, error) { return r.status(nil) }},
		{"GET /imports/{id}/examples", "ImportChecks/Examples", false, examples},
		{"POST /imports/{id}/start", "Imports/Start", true, start},
		{"POST /imports/{id}/limit", "Imports/Limit", true, limit},
		{"POST /imports/{id}/plan", "Imports/Plan", true, planAgain},
		{"POST /imports/{id}/cancel", "ImportChecks/Cancel", true, cancel},
		{"POST /imports/{id}/take-over", "ImportChanges/TakeOver", true, takeOver},
		{"POST /imports/{id}/discard", "Imports/Discard", true, discard},
		{"GET /imports/{id}/problems", "Imports/Problems", true, problems},
		{"POST /imports/{id}/problems", "Imports/Answer", true, problems},
		{"GET /imports/{id}/question", "Imports/Page", true, question},
		{"POST /imports/{id}/question", "Imports/Answer", true, question},
		{"GET /imports/{id}/workbook", "Imports/Problems", true, workbook},
		{"GET /imports/{id}/report", "Imports/Report", false, report},
	}
}

// Request is one visit.
type Request struct {
	*rpc.Client
	routine.Console
	Ctx     context.Context
	Lang    string
	ID      string // of the import in the path
	Post    bool
	Values  url.Values       // of the query and the form
	AtField func(error) bool // reports whether a form shows a failure

	faults map[string]string
}

// Reply is a template with its data, or else a redirection or a page for printing.
type Reply struct {
	Template string
	Data     any
	Refused  bool

	Redirect string // below the console
	Paper    func(io.Writer) error
	Signed   routine.File // that the paper shows
}

// Frame is what all templates have.
type Frame struct {
	Step   int               // from 1
	Faults map[string]string // by field

	r *Request
}

func (r *Request) frame(step int) Frame { return Frame{step, r.faults, r} }

// StepState is one step in the line of progress.
type StepState struct {
	Key           string
	Done, Current bool
}

// Steps returns the line of progress.
func (f Frame) Steps() (all []StepState) {
	for i, key := range []string{
		"imports.step_source", "imports.step_mapping", "imports.step_plan", "imports.step_approval", "imports.step_run", "imports.step_report",
	} {
		all = append(all, StepState{key, i+1 < f.Step, i+1 == f.Step})
	}
	return all
}

// The steps, from 1.
const (
	stepSource = iota + 1
	stepMapping
	stepPlan
	stepApproval
	stepRun
	stepReport
)

// Label names a state or a kind of problem, or gives the advice for a kind, in the words of the workbook.
func (f Frame) Label(family, value string) string {
	return message.Code("import." + family + "." + value).Label(f.r.Lang)
}

// Size shows a number of bytes.
func (f Frame) Size(bytes int64) string { return f.r.Size(uint64(max(bytes, 0))) }

// Field returns one for the template "field", with what was typed. label is a key; that of the hint has "_hint" after it.
func (f Frame) Field(kind, name, label string) routine.Field {
	x := routine.Field{Kind: kind, Name: name, Label: f.r.Text(label), Value: f.r.value(name), Problem: f.Faults[name]}
	if x.Checked = x.Value != ""; f.r.Text(label+"_hint") != label+"_hint" {
		x.Hint = f.r.Text(label + "_hint")
	}
	return x
}

func (r *Request) page(template string, data any) (Reply, error) {
	return Reply{Template: template, Data: data, Refused: len(r.faults) > 0}, nil
}

// raw returns a field with its spaces, which belong to a path.
func (r *Request) raw(name string) string { return strings.ToValidUTF8(r.Values.Get(name), "?") }

func (r *Request) value(name string) string { return strings.TrimSpace(r.raw(name)) }

func (r *Request) fault(field, text string) {
	if r.faults == nil {
		r.faults = map[string]string{}
	}
	r.faults[field] = text
}

// blame puts the failure of a call at a field. It returns the failures that no form shows.
func (r *Request) blame(field string, err error) error {
	if err == nil || !r.AtField(err) {
		return err
	}
	r.fault(field, strings.ReplaceAll(r.Explain(err), "`", ""))
	return nil
}

func address(id string) string { return "imports/" + url.PathEscape(id) }

func (r *Request) show(id string) (*nodepb.ImportStatus, error) {
	return r.Imports.Show(r.Ctx, &nodepb.ImportRequest{Id: id})
}

type listPage struct {
	Frame
	Imports []*nodepb.ImportStatus
}

func list(r *Request) (Reply, error) {
	all, err := r.Imports.List(r.Ctx, &nodepb.ListImportsRequest{})
	if err != nil {
		return Reply{}, err
	}
	return r.page("imports", listPage{r.frame(0), all.GetImports()})
}
