// Package widget has the parts of which the routine jobs build their pages. It knows nothing of the node.
package widget

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/registry/text/typed"
)

// Form declares the fields of a job and reads them. Each method adds a field and returns its typed value, which counts only if
// [Form.Accepted] is true afterwards. A field's label has the key "field." and its name, its hint "hint." and its name.
type Form struct {
	Fields []*Field
	Submit string
	Danger bool // it cannot be undone
	Upload bool // it has a field for a file

	in      Input
	invalid bool
}

// Field is one of a form.
type Field struct {
	Kind              string // the type of an HTML input, or select, checkboxes, textarea, heading or signature
	Name, Label, Hint string
	Value             string
	Required, Checked bool
	Multiple          bool // it takes several files
	Choices           []Choice
	Problem           string
}

// Choice is a value with the name by which people know it.
type Choice struct {
	Value, Text string
	Chosen      bool

	Note, Warning, Href string // of a check box
}

// Need says whether a field may stay empty.
type Need bool

// The needs.
const (
	Required Need = true
	Optional Need = false
)

// Input is the request that a form answers.
type Input struct {
	Text    func(key string, values ...any) string // returns the key if it has no text
	Post    bool
	Values  url.Values
	Files   map[string]File
	Problem *string // is set if the form is not accepted
}

// NewForm returns a form without fields.
func NewForm(in Input) *Form { return &Form{in: in} }

// Accepted reports whether the form was submitted with every field in order.
func (f *Form) Accepted() bool {
	if f.invalid {
		*f.in.Problem = f.in.Text("form.invalid")
	}
	return f.in.Post && !f.invalid
}

func (f *Form) add(kind, name, initial string, n Need) *Field {
	x := &Field{Kind: kind, Name: name, Label: f.in.Text("field." + name), Hint: f.in.Text("hint." + name), Value: initial, Required: bool(n)}
	if x.Hint == "hint."+name {
		x.Hint = ""
	}
	f.Fields = append(f.Fields, x)
	if f.in.Post {
		x.Value = strings.ToValidUTF8(strings.TrimSpace(f.in.Values.Get(name)), "?")
		f.Mark(x, x.Value != "" || !x.Required, "form.required")
	}
	return x
}

// Mark marks a submitted field that is not in order. Its first problem stays.
func (f *Form) Mark(x *Field, ok bool, key string, values ...any) {
	if f.in.Post && !ok && x.Problem == "" {
		x.Problem, f.invalid = f.in.Text(key, values...), true
	}
}

// Want marks the field that was added last unless a condition holds.
func (f *Form) Want(ok bool, key string, values ...any) {
	f.Mark(f.Fields[len(f.Fields)-1], ok, key, values...)
}

// Label names the field that was added last, for one whose name is no key.
func (f *Form) Label(label, hint string) {
	x := f.Fields[len(f.Fields)-1]
	x.Label, x.Hint = label, hint
}

// Heading begins a group of fields.
func (f *Form) Heading(key string) {
	f.Fields = append(f.Fields, &Field{Kind: "heading", Label: f.in.Text(key)})
}

// Hidden carries what the person has seen, such as a revision, to the submission.
func (f *Form) Hidden(name, value string) string { return f.add("hidden", name, value, Optional).Value }

// Text is one line.
func (f *Form) Text(name, initial string, n Need) string {
	return f.add("text", name, initial, n).Value
}

// Password is never sent back to the browser.
func (f *Form) Password(name string) string {
	f.add("password", name, "", Optional).Value = ""
	return f.in.Values.Get(name)
}

// Area is several lines, returned as they were typed, so that an error can name a line by its number.
func (f *Form) Area(name, initial string, n Need) string {
	return f.add("textarea", name, initial, n).Value
}

// Lines returns the lines that are not empty.
func (f *Form) Lines(name string, initial []string, n Need) (lines []string) {
	for line := range strings.Lines(f.Area(name, strings.Join(initial, "\n"), n)) {
		if line = strings.TrimSpace(line); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// Number is a whole number within limits.
func (f *Form) Number(name string, initial, least, most int64) int64 {
	x := f.add("number", name, strconv.FormatInt(initial, 10), Required)
	n, err := strconv.ParseInt(typed.Compact(x.Value), 10, 64)
	f.Mark(x, err == nil && least <= n && n <= most, "form.range", least, most)
	return n
}

// Count is a whole number up to a limit that may be left empty, which is 0.
func (f *Form) Count(name string, most int64) uint32 {
	x := f.add("number", name, "", Optional)
	n, err := strconv.ParseInt(cmp.Or(typed.Compact(x.Value), "0"), 10, 32)
	f.Mark(x, err == nil && 0 <= n && n <= most, "form.range", 0, most)
	return uint32(n)
}

// Decimal is a number within limits.
func (f *Form) Decimal(name string, initial float64, least, most int64) float64 {
	return f.decimal(f.add("number", name, strconv.FormatFloat(initial, 'f', -1, 64), Required), least, most)
}

// Coordinates are two fields, of which both or none are filled in. An unknown place is 0, 0, and is shown as empty.
func (f *Form) Coordinates(longitude, latitude float64, need Need) (float64, float64) {
	var east, north string
	if longitude != 0 || latitude != 0 {
		east, north = strconv.FormatFloat(longitude, 'f', -1, 64), strconv.FormatFloat(latitude, 'f', -1, 64)
	}

	x, y := f.add("number", "longitude", east, need), f.add("number", "latitude", north, need)
	if x.Value == "" && y.Value == "" {
		return 0, 0
	}
	return f.decimal(x, -180, 180), f.decimal(y, -90, 90)
}

func (f *Form) decimal(x *Field, least, most int64) float64 {
	n, err := strconv.ParseFloat(typed.Compact(x.Value), 64)
	f.Mark(x, err == nil && !math.IsNaN(n) && float64(least) <= n && n <= float64(most), "form.range", least, most)
	return n
}

// Day returns the first millisecond of a day, or 0 if the field is empty.
func (f *Form) Day(name string) int64 {
	x := f.add("date", name, "", Optional)
	t, err := time.ParseInLocation(time.DateOnly, x.Value, beijing.Zone)
	f.Mark(x, x.Value == "" || err == nil && t.UnixMilli() > 0, "form.day")
	if err != nil {
		return 0
	}
	return t.UnixMilli()
}

// LastDay returns the instant at which a day ends, or 0 if the field is empty. The day must not be over.
func (f *Form) LastDay(name string) int64 {
	start := f.Day(name)
	if start == 0 {
		return 0
	}
	end := start + (24 * time.Hour).Milliseconds()
	f.Want(end > time.Now().UnixMilli(), "form.past")
	return end
}

// Check is a check box.
func (f *Form) Check(name string, initial bool) bool {
	x := f.add("checkbox", name, "", Optional)
	x.Checked = x.Value != "" || initial && !f.in.Post
	return x.Checked
}

// Confirm is a check box that has to be ticked, for what cannot be undone.
func (f *Form) Confirm(name string) {
	x := f.add("checkbox", name, "", Required)
	x.Checked, f.Danger = x.Value != "", true
}

// Select is one of some choices.
func (f *Form) Select(name, initial string, n Need, choices []Choice) string {
	x := f.add("select", name, initial, n)
	if x.Choices = slices.Clone(choices); n == Optional || initial == "" && len(choices) != 1 {
		x.Choices = slices.Insert(x.Choices, 0, Choice{})
	}
	i := slices.IndexFunc(x.Choices, func(c Choice) bool { return c.Value == x.Value })
	if f.Mark(x, i >= 0 || x.Value == "", "form.choice"); i >= 0 {
		x.Choices[i].Chosen = true
	}
	return x.Value
}

// Several is any number of some choices, returned in their order.
func (f *Form) Several(name string, initial []string, choices []Choice) (chosen []string) {
	x := f.add("checkboxes", name, "", Optional)
	if x.Choices = slices.Clone(choices); f.in.Post {
		initial = f.in.Values[name]
	}
	for i, c := range x.Choices {
		if x.Choices[i].Chosen = slices.Contains(initial, c.Value); x.Choices[i].Chosen {
			chosen = append(chosen, c.Value)
		}
	}
	f.Mark(x, len(chosen) == len(initial), "form.choice")
	return chosen
}

// File is an upload.
func (f *Form) File(name string, n Need) File {
	x, file := f.add("file", name, "", Optional), f.in.Files[name]
	x.Required, f.Upload = bool(n), true
	f.Mark(x, len(file.Content) > 0 || n == Optional, "form.file")
	return file
}

// Files is an upload of several, in any order. All but the first come under the field's name, a slash and a number.
func (f *Form) Files(name string, n Need) (files []File) {
	if first := f.File(name, n); first.Name != "" {
		files = append(files, first)
	}
	f.Fields[len(f.Fields)-1].Multiple = true
	for key, file := range f.in.Files {
		if strings.HasPrefix(key, name+"/") {
			files = append(files, file)
		}
	}
	return files
}

// Signature has the browser sign a statement with the unit's key, and returns the signature in base64.
func (f *Form) Signature(statement []byte) string {
	x := f.add("signature", "signature", "", Required)
	signature := x.Value
	x.Value = string(statement)
	return signature
}
