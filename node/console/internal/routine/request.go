package routine

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Console is what a job needs of the console that shows it.
type Console interface {
	// Text returns the text of a key with its values filled in, or the key if there is none.
	Text(key string, values ...any) string
	// Centre returns the name of a centre, by its code or server ID.
	Centre(id string) string
	// Name returns the name of an officer, a unit or a repository, by its ID.
	Name(id string) string
	// NameAt is Name for one who acted at an instant: an account may have had another holder then.
	NameAt(id string, millis int64) string
	// Note returns the note of an event in the reader's language.
	Note(text string) string
	// Explain says why a call has failed.
	Explain(err error) string
	// KnownDivisions returns the network's table of divisions.
	KnownDivisions() *registry.DivisionTable
	// Size returns a number of bytes for people.
	Size(bytes uint64) string
	// Span says how long something takes.
	Span(seconds float64) string
	// Jobs returns the jobs of all packages.
	Jobs() []Job
	// May reports whether the person may call a method.
	May(method string) bool
	// Download has send write a large file to the browser, to the writer that begin returns. An error before begin is shown as any other.
	Download(name string, send func(begin func() (io.Writer, error)) error) error
	// Parts returns those of a paper's forms that are asked for, and offers all of them above it.
	Parts(all, usual []string) ([]string, error)
	// Seed returns random bytes that the person's browser keeps under a name, and a function that makes it forget them.
	Seed(name string) (seed []byte, forget func())
}

// Request is one visit to a job's page.
type Request struct {
	*rpc.Client
	Console
	Ctx    context.Context
	Repeat context.Context // for a call that gets the result of its approval, where Ctx would ask for another
	Me     *nodepb.MeReply
	Lang   string
	Post   bool
	Values url.Values      // of the query and the form
	Files  map[string]File // of the form

	job  Job
	page *Page
}

// refusal is a reason to refuse a form, in the reader's language.
type refusal string

// Error implements error.
func (r refusal) Error() string { return string(r) }

func (r *Request) refuse(key string, values ...any) error { return refusal(r.Text(key, values...)) }

// failOrRefuse returns err, or the refusal with that key if err is nil.
func (r *Request) failOrRefuse(err error, key string) error {
	if err != nil {
		return err
	}
	return r.refuse(key)
}

// Run does a job. With an error it also returns the page as far as it has got, so that a form can be shown again with what was entered.
func (j Job) Run(r *Request) (*Page, error) {
	menu, _, _ := strings.Cut(j.Path, "/")
	r.job, r.page = j, &Page{Menu: "menu." + menu, Title: r.Text("job." + j.Path), Lead: r.optional("lead." + j.Path), Command: j.Command}
	if menu != j.Path {
		r.page.Back = menu
	}
	err := j.run(r)
	if why, ok := errors.AsType[refusal](err); ok {
		r.page.Problem, err = string(why), nil
	}
	if rpc.Reason(err) == "REVIEW" {
		if j.collect != nil {
			r.page.Back = "reviews"
			r.leave("collect")
		} else {
			r.leave("waits")
		}
		return r.page, nil
	}
	return r.page, err
}

// leave sends the browser back to where the job was chosen. That page says what came of it.
func (r *Request) leave(outcome string) {
	separator := "?"
	if strings.Contains(r.page.Back, "?") {
		separator = "&"
	}
	r.page.Redirect = r.page.Back + separator + url.Values{outcome: {r.job.Path}}.Encode()
}

// done ends a job whose last call has returned err.
func (r *Request) done(err error) error {
	if err == nil {
		r.leave("done")
	}
	return err
}

// prepared ends a job that is the first officer's half of something.
func (r *Request) prepared(err error) error {
	if err == nil {
		r.leave("prepared")
	}
	return err
}

// result replaces the form with a section that shows what came of it.
func (r *Request) result(mood Mood, texts ...string) *Section {
	r.page.Form, r.page.Lead, r.page.Sections = nil, "", nil
	s := r.section("")
	s.Mood, s.Text = mood, texts
	return s
}

func (r *Request) optional(key string) string {
	if s := r.Text(key); s != key {
		return s
	}
	return ""
}

// word names a code of a family, such as a role. A code without a text stands for itself.
func (r *Request) word(family, code string) string { return cmp.Or(r.optional(family+"."+code), code) }

func (r *Request) value(name string) string {
	return strings.ToValidUTF8(strings.TrimSpace(r.Values.Get(name)), "?")
}

// id is what the page is about.
func (r *Request) id() string { return r.value("id") }

func (r *Request) section(heading string) *Section {
	s := &Section{Heading: r.optional(heading)}
	r.page.Sections = append(r.page.Sections, s)
	return s
}

// table adds a section with a table. All arguments are keys.
func (r *Request) table(heading, empty string, columns ...string) *Section {
	s := r.section(heading)
	s.Empty = r.optional(empty)
	for _, key := range columns {
		s.Columns = append(s.Columns, r.Text(key))
	}
	return s
}

// fact adds one to a section, unless it is empty.
func (r *Request) fact(s *Section, key, value string) {
	if value != "" {
		s.Facts = append(s.Facts, Fact{Name: r.Text(key), Value: value})
	}
}

func href(path, id string) string {
	if id == "" {
		return path
	}
	return path + "?" + url.Values{"id": {id}}.Encode()
}

// Links returns links to those of the jobs that the person may do, for the thing with an ID.
func Links(c Console, id string, paths ...string) (links []Link) {
	all := c.Jobs()
	for _, path := range paths {
		if slices.ContainsFunc(all, func(j Job) bool { return j.Path == path && c.May(j.Method) }) {
			links = append(links, Link{Text: c.Text("job." + path), Href: href(path, id)})
		}
	}
	return links
}

func (r *Request) links(id string, paths ...string) []Link { return Links(r.Console, id, paths...) }

// buttons is links for jobs that have nothing to ask.
func (r *Request) buttons(id string, paths ...string) []Link {
	links := r.links(id, paths...)
	for i := range links {
		links[i].Post = true
	}
	return links
}

// sheets returns those of a paper's sheets that are asked for. Unless some are, it returns all.
func sheets[S ~string](r *Request, all []S) ([]S, error) {
	var names []string
	for _, s := range all {
		names = append(names, string(s))
	}
	chosen, err := r.Parts(names, names)
	return slices.DeleteFunc(all, func(s S) bool { return !slices.Contains(chosen, string(s)) }), err
}

// record returns a cell that leads to a record, for those who may see it.
func (r *Request) record(number, title string) Cell {
	c := Cell{Text: number}
	if title != "" {
		c.Text, c.Note = title, number
	}
	if r.May("Records/Show") {
		c.Href = "records/" + url.PathEscape(number)
	}
	return c
}

func (r *Request) list(items []string) string { return strings.Join(items, r.Text("list.separator")) }

// first returns the first that fits, or nil.
func first[T any](all []*T, fits func(*T) bool) *T {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return all[i]
	}
	return nil
}

func now() time.Time { return time.Now().In(beijing.Zone) }

// moment shows milliseconds since 1970 to the minute, day to the day; both show nothing for 0.
func moment(millis int64) string { return format(millis, "2006-01-02 15:04") }
func day(millis int64) string    { return format(millis, time.DateOnly) }

// lastDay is the day before an instant at which something ends.
func (r *Request) lastDay(untilMillis int64) string {
	if untilMillis == 0 {
		return r.Text("term.open")
	}
	return day(untilMillis - 1)
}

func format(millis int64, layout string) string {
	if millis == 0 {
		return ""
	}
	return time.UnixMilli(millis).In(beijing.Zone).Format(layout)
}
