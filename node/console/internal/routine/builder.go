package routine

import "google.golang.org/protobuf/proto"

// Builder is a [Request] with which a job of another package describes its page.
type Builder struct{ *Request }

// ViewJob returns a page that changes nothing.
func ViewJob(path, method, command string, run func(Builder) error) Job {
	return view(path, method, command, func(r *Request) error { return run(Builder{r}) })
}

// FormJob returns a page with a form.
func FormJob(path, method, command string, run func(Builder) error) Job {
	return form(path, method, command, func(r *Request) error { return run(Builder{r}) })
}

// Page returns the page as far as it is described.
func (b Builder) Page() *Page { return b.page }

// ID is what the page is about.
func (b Builder) ID() string { return b.id() }

// Form adds the form.
func (b Builder) Form() *Form { return b.form() }

// Done ends a job with the results of its last call.
func (b Builder) Done(_ proto.Message, err error) error { return b.done(err) }

// Refuse returns the error that shows the text of a key above the form.
func (b Builder) Refuse(key string) error { return b.refuse(key) }

// Section adds one, by the key of its heading.
func (b Builder) Section(heading string) *Section { return b.section(heading) }

// Table adds a section with a table. All arguments are keys.
func (b Builder) Table(heading, empty string, columns ...string) *Section {
	return b.table(heading, empty, columns...)
}

// Row adds one to a section's table.
func (s *Section) Row(cells ...Cell) { s.row(cells...) }

// Fact adds one to a section, unless it is empty.
func (b Builder) Fact(s *Section, key, value string) { b.fact(s, key, value) }

// Links returns links to those of the jobs that the person may do.
func (b Builder) Links(id string, paths ...string) []Link { return b.links(id, paths...) }

// Buttons is Links for jobs that have nothing to ask.
func (b Builder) Buttons(id string, paths ...string) []Link { return b.buttons(id, paths...) }

// Word names a code of a family.
func (b Builder) Word(family, code string) string { return b.word(family, code) }

// Words returns codes of a family as choices.
func (b Builder) Words(family string, codes ...string) []Choice {
	return words(b.Request, family, codes...)
}

// List joins names as the reader's language does.
func (b Builder) List(names []string) string { return b.list(names) }

// UnitsWith returns the centre's units as choices, including those that are chosen.
func (b Builder) UnitsWith(chosen []string) ([]Choice, error) { return b.unitsWith(chosen) }

// Href returns the address of a job for the thing with an ID.
func Href(path, id string) string { return href(path, id) }

// Moment shows milliseconds since 1970 to the minute.
func Moment(millis int64) string { return moment(millis) }
