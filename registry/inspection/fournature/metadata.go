package fournature

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/internal/beijing"
	"dengbei/registry/internal/clip"
	"dengbei/registry/text/typed"
)

// ErrMetadataScheme is returned for bytes that are no metadata scheme.
var ErrMetadataScheme = errors.New("malformed metadata scheme")

// MetadataScheme (元数据方案) is what a unit's metadata has to be like. Elements go by their DA/T 46-2009 names.
type MetadataScheme struct {
	Name     string `yaml:"name"`
	Version  string `yaml:"version"`  // who changes anything else changes it
	Approval string `yaml:"approval"` // who approved it, and when; required unless it is advisory
	// Advisory schemes warn where others fail.
	Advisory bool          `yaml:"advisory"`
	Elements []ElementRule `yaml:"elements"`
	// ArchivalCode is what a 档号 without blanks has to match as a whole: the unit's grammar by DA/T 13-2022, as a regular expression (RE2).
	ArchivalCode string `yaml:"archival_code"`
	// CodeRule says that grammar in words, for findings.
	CodeRule string `yaml:"code_rule"`
	// RetentionTerms are the words of the unit's own table. Empty: what this program understands, such as 永久, 30年 and D30.
	RetentionTerms []string `yaml:"retention_terms"`
	// Scope is the archiving scope and retention table (归档范围和保管期限表). Empty: everything is in scope.
	Scope []ScopeRule `yaml:"scope"`
	// Process lists values of 业务行为 that every record has to name.
	Process []string `yaml:"process"`
	// Attachments is the element that names the files attached to a record, one in each, or separated by semicolons.
	Attachments string `yaml:"attachments"`
	// Formats are the PUIDs, or "ofd", of all that the unit may hand in, with those of catalogues and containers. Empty: any.
	Formats []string `yaml:"formats"`

	digest digest.Digest
	code   *regexp.Regexp
}

// ElementRule is what one element has to be like.
type ElementRule struct {
	Name     string   `yaml:"name"`
	Required bool     `yaml:"required"` // there, and not empty
	Expected bool     `yaml:"expected"` // there, perhaps empty
	Min      int      `yaml:"min"`      // characters
	Max      int      `yaml:"max"`      // characters; 0: any number
	Type     string   `yaml:"type"`     // date, year, count or empty
	Pattern  string   `yaml:"pattern"`  // that the value has to match as a whole
	Values   []string `yaml:"values"`   // its value domain; empty: any

	pattern *regexp.Regexp
}

// ScopeRule is a row of the table: what it is for, and how long that is kept at least.
type ScopeRule struct {
	When      map[string]string `yaml:"when"` // element → beginning of its value
	Retention string            `yaml:"retention"`
}

// DefaultMetadataScheme returns the one that comes with the program.
func DefaultMetadataScheme() (*MetadataScheme, error) {
	b, err := schemeFiles.ReadFile("schemes/metadata.yaml")
	if err != nil {
		return nil, err
	}
	return ParseMetadataScheme(b)
}

// ParseMetadataScheme reads a metadata scheme in YAML, or returns [ErrMetadataScheme].
func ParseMetadataScheme(b []byte) (*MetadataScheme, error) {
	m := &MetadataScheme{digest: digest.Of(b)}
	if err := parseYAML(b, m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMetadataScheme, err)
	}
	if m.Name == "" || m.Version == "" {
		return nil, fmt.Errorf("%w: it has no name or no version", ErrMetadataScheme)
	}
	var err error
	if m.code, err = whole(m.ArchivalCode); err != nil {
		return nil, fmt.Errorf("%w: archival_code: %w", ErrMetadataScheme, err)
	}
	seen := map[string]bool{}
	for i := range m.Elements {
		e := &m.Elements[i]
		if e.Name == "" || seen[e.Name] {
			return nil, fmt.Errorf("%w: element %d, %q, has no name or stands twice", ErrMetadataScheme, i+1, e.Name)
		}
		seen[e.Name] = true
		if !slices.Contains([]string{"", typeDate, typeYear, typeCount}, e.Type) {
			return nil, fmt.Errorf("%w: element %s: type %q: want date, year or count", ErrMetadataScheme, e.Name, e.Type)
		}
		if e.pattern, err = whole(e.Pattern); err != nil {
			return nil, fmt.Errorf("%w: element %s: pattern: %w", ErrMetadataScheme, e.Name, err)
		}
	}
	for _, rule := range m.Scope {
		if rule.Retention != "" && retention(rule.Retention) == 0 {
			return nil, fmt.Errorf("%w: scope: retention %q: want 永久 or a number of years, such as 30年", ErrMetadataScheme, rule.Retention)
		}
	}
	if !m.Advisory && strings.TrimSpace(m.Approval) == "" {
		return nil, fmt.Errorf("%w: it turns records away, and says not who approved it: add approval, or advisory: true", ErrMetadataScheme)
	}
	return m, nil
}

// SchemeName says which scheme m is.
func (m *MetadataScheme) SchemeName() SchemeName {
	return SchemeName{Name: m.Name, Version: m.Version, Digest: m.digest}
}

// whole compiles an expression for whole values, nil for none.
func whole(expression string) (*regexp.Regexp, error) {
	if expression == "" {
		return nil, nil
	}
	return regexp.Compile(`^(?:` + expression + `)$`)
}

// Types of values.
const (
	typeDate  = "date"
	typeYear  = "year"
	typeCount = "count"
)

// Elements that rules of this package know by themselves.
const (
	elementTitle     = "题名"
	elementCode      = "档号"
	elementNumber    = "文件编号"
	elementYear      = "年度"
	elementRetention = "保管期限"
	elementAction    = "业务行为"
)

// Described is what metadata speaks of: a record, or one item 件 of the package that the record is.
type Described struct {
	Record   int
	Path     string // of the item inside the package; empty for the record itself
	Elements []intake.Element
	Files    []string // paths of its files in the record
	Formats  []DeclaredFormat
	Advisory []string // names of the elements whose values only warn where the scheme would fail them
}

// describing holds metadata against a scheme, one description after the other. What items found is in items.
type describing struct {
	scheme *MetadataScheme
	now    time.Time
	items  noted
	codes  map[string]map[string]string // element → value → where it was first

	registered func(record int, code string) (string, error) // see [Package]
	unread     bool                                          // it has said so
}

func newDescribing(m *MetadataScheme, now time.Time, registered func(int, string) (string, error)) *describing {
	return &describing{scheme: m, now: now, registered: registered, items: noted{}, codes: map[string]map[string]string{elementCode: {}, elementNumber: {}, elementTitle: {}}}
}

// looked notes that an item has had something to look at.
func (d *describing) looked(item string) *ItemResult { return d.items.on(item) }

// fail is what a broken rule of the scheme does.
func (d *describing) fail() Result {
	if d.scheme.Advisory {
		return Warn
	}
	return Fail
}

// failValue is [describing.fail] for the value of an element.
func (d *describing) failValue(o *Described, element string) Result {
	if slices.Contains(o.Advisory, element) {
		return Warn
	}
	return d.fail()
}

// add looks at one description.
func (d *describing) add(o *Described) error {
	values := map[string][]string{}
	for _, e := range o.Elements {
		values[e.Name] = append(values[e.Name], strings.TrimSpace(e.Value))
	}
	for i := range d.scheme.Elements {
		d.element(o, &d.scheme.Elements[i], values)
	}
	for _, e := range o.Elements {
		if special(e.Value) || special(e.Name) {
			d.looked("1-6").find("special_characters", Warn, o.Record, o.Path, map[string]string{"element": clip.Bytes(e.Name)})
		} else {
			d.looked("1-6")
		}
	}
	d.archivalCode(o, values)
	d.unique(o, values)
	d.retention(o, values)
	d.process(o, values)
	d.attachments(o, values)
	return d.elsewhere(o)
}

func (d *describing) element(o *Described, rule *ElementRule, values map[string][]string) {
	all, there := values[rule.Name]
	params := map[string]string{"element": rule.Name}
	if rule.Required {
		if i := d.looked("2-4"); strings.Join(all, "") == "" {
			i.find("element_empty", d.fail(), o.Record, o.Path, params)
		}
	}
	if rule.Expected || rule.Required {
		if i := d.looked("2-3"); !there {
			i.find("element_missing", Warn, o.Record, o.Path, params)
		}
	}
	for _, v := range all {
		if v == "" {
			continue
		}
		params := map[string]string{"element": rule.Name, "value": clip.Bytes(v)}
		if rule.Min > 0 || rule.Max > 0 {
			i, n := d.looked("1-2"), utf8.RuneCountInString(v)
			if n < rule.Min || rule.Max > 0 && n > rule.Max {
				i.find("element_length", Warn, o.Record, o.Path, map[string]string{"element": rule.Name, "length": strconv.Itoa(n), "min": strconv.Itoa(rule.Min), "max": strconv.Itoa(rule.Max)})
			}
		}
		if rule.Type != "" || rule.pattern != nil {
			i, sane := d.looked("1-3"), true
			known := rule.pattern == nil || rule.pattern.MatchString(v)
			if known && rule.Type != "" {
				known, sane = d.typed(rule.Type, v)
			}
			if !known {
				i.find("element_format", d.failValue(o, rule.Name), o.Record, o.Path, params)
			} else if i := d.looked("1-5"); !sane {
				i.find("element_unlikely", Warn, o.Record, o.Path, params)
			}
		}
		if len(rule.Values) > 0 {
			if i := d.looked("1-4"); !slices.Contains(rule.Values, v) {
				i.find("element_domain", d.failValue(o, rule.Name), o.Record, o.Path, map[string]string{"element": rule.Name, "value": clip.Bytes(v), "allowed": clip.Bytes(strings.Join(rule.Values, ", "))})
			}
		}
	}
}

// typed reports whether v is of a type, and whether it is likely: from the Republic on, and not from the future.
func (d *describing) typed(kind, v string) (known, sane bool) {
	const firstYear = 1912
	switch kind {
	case typeCount:
		n, ok := typed.ParseCount(v)
		return ok, n >= 1
	case typeYear:
		n, ok := typed.ParseYear(v)
		return ok, n >= firstYear && n <= d.now.Year()+1
	default:
		day, ok := typed.ParseDate(v)
		return ok, day.Year >= firstYear && day.Start(beijing.Zone).Before(d.now.Add(24*time.Hour))
	}
}

// special reports characters that do not belong into a value (1-6): controls but line ends and tabs, direction overrides, and what stands for a
// character that was lost.
func special(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool {
		return unicode.IsControl(r) && r != '\n' && r != '\r' && r != '\t' || r == utf8.RuneError || unicode.Is(unicode.Cf, r) || unicode.Is(unicode.Co, r)
	})
}

// archivalCode is 1-7: the 档号 follows the grammar, and says the same year and term as the metadata.
func (d *describing) archivalCode(o *Described, values map[string][]string) {
	for _, v := range values[elementCode] {
		code := typed.Code(v)
		if code == "" || d.scheme.code == nil {
			continue
		}
		i := d.looked("1-7")
		if !d.scheme.code.MatchString(code) {
			i.find("code_grammar", d.fail(), o.Record, o.Path, d.scheme.codeFault(code))
			continue
		}
		_, _, codeTerm, _ := typed.CodeParts(code)
		for segment := range strings.FieldsFuncSeq(code, func(r rune) bool { return r == '·' || r == '-' }) {
			var element string
			differs := false
			if n, err := strconv.Atoi(segment); err == nil && len(segment) == 4 && n >= 1900 && n < 2100 && strings.Contains(code, "·"+segment) {
				element, differs = elementYear, !saysYear(values[elementYear], n)
			} else if term := retention(segment); term != 0 && (segment[0] < '0' || segment[0] > '9' || strings.HasSuffix(segment, "年")) &&
				(strings.Contains(code, "·"+segment) || term == int(codeTerm)) {
				element = elementRetention
				differs = len(values[element]) > 0 && retention(values[element][0]) != term && (term == intake.Permanent || !startsWithEvent(values[element][0]))
			}
			if differs {
				i.find("code_segment", d.failValue(o, element), o.Record, o.Path, map[string]string{"code": clip.Bytes(v), "segment": clip.Bytes(segment), "element": element, "value": clip.Bytes(strings.Join(values[element], " "))})
			}
		}
	}
}

// saysYear reports whether values, if there are any, hold a year.
func saysYear(values []string, want int) bool {
	return len(values) == 0 || slices.ContainsFunc(values, func(v string) bool {
		year, _ := typed.ParseYear(v)
		return year == want
	})
}

// unique is 1-8: one archival code is for one item; other numbers and titles that come twice are for a person to compare.
func (d *describing) unique(o *Described, values map[string][]string) {
	elements := []string{elementCode, elementNumber, elementTitle}
	if len(values[intake.CaseKeyElement]) > 0 { // cases of one kind have one title, and their keys tell them apart
		elements = elements[:1]
	}
	for _, element := range elements {
		for _, v := range values[element] {
			if v = typed.Code(v); v == "" {
				continue
			}
			key := v
			if len(v) > 64 { // there may be a million
				key = digest.Of([]byte(v)).Hex()
			}
			i, where := d.looked("1-8"), o.Path
			if where == "" {
				where = "#" + strconv.Itoa(o.Record+1)
			}
			first, twice := d.codes[element][key]
			if !twice {
				d.codes[element][key] = where
				continue
			}
			result := Warn
			if element == elementCode {
				result = Fail
			}
			i.find("element_twice", result, o.Record, o.Path, map[string]string{"element": element, "value": clip.Bytes(v), "other": clip.Bytes(first)})
		}
	}
}

// ArchivalCodes returns the archival codes (档号) among elements as they are compared: without blanks.
func ArchivalCodes(elements []intake.Element) (codes []string) {
	for _, e := range elements {
		if code := typed.Code(e.Value); e.Name == elementCode && code != "" {
			codes = append(codes, code)
		}
	}
	return codes
}

const codeInUse = "code_in_use"

// elsewhere is 1-8 beyond the delivery: an archival code is not registered already.
func (d *describing) elsewhere(o *Described) error {
	for _, code := range ArchivalCodes(o.Elements) {
		if d.registered == nil {
			return nil
		}
		number, err := d.registered(o.Record, code)
		if errors.Is(err, ErrCodeInUse) {
			d.looked("1-8").find(codeInUse, Open, o.Record, o.Path, map[string]string{"value": clip.Bytes(code), "number": number})
			continue
		}
		if err != nil && !errors.Is(err, ErrUnread) {
			return fmt.Errorf("look archival code %q up: %w", clip.Bytes(code), err)
		}
		if err != nil && !d.unread {
			d.unread = true
			d.looked("1-8").find("codes_unread", Warn, -1, "", nil)
		}
		if number != "" {
			d.looked("1-8").find("code_registered", Fail, o.Record, o.Path, map[string]string{"value": clip.Bytes(code), "number": number})
		}
	}
	return nil
}

// retention returns the term in years, [intake.Permanent], or 0 if it is none.
func retention(term string) int {
	if t, _ := typed.ParseTerm(term); t > 0 || t == typed.Permanent {
		return int(t)
	}
	return 0
}

func startsWithEvent(term string) bool {
	t, _ := typed.ParseTerm(term)
	return t == typed.AfterEvent
}

// retention is X-5, the words of the table, and 2-9, its rows.
func (d *describing) retention(o *Described, values map[string][]string) {
	term := 0
	for _, v := range values[elementRetention] {
		if v == "" {
			continue
		}
		i := d.looked("X-5")
		term = retention(v)
		if typed.StatedTerm(v) == typed.Ambiguous {
			i.find("retention_code", Warn, o.Record, o.Path, map[string]string{"value": clip.Bytes(v)})
		} else if len(d.scheme.RetentionTerms) > 0 && !slices.Contains(d.scheme.RetentionTerms, v) || len(d.scheme.RetentionTerms) == 0 && term == 0 && !startsWithEvent(v) {
			i.find("retention_unknown", Warn, o.Record, o.Path, map[string]string{"value": clip.Bytes(v)})
		}
	}
	if len(d.scheme.Scope) == 0 {
		return
	}
	i := d.looked("2-9")
	for _, rule := range d.scheme.Scope {
		if !rule.matches(values) {
			continue
		}
		least := retention(rule.Retention)
		if least != 0 && term != intake.Permanent && (least == intake.Permanent || term < least) {
			i.find("retention_short", Warn, o.Record, o.Path, map[string]string{"value": clip.Bytes(strings.Join(values[elementRetention], " ")), "least": rule.Retention})
		}
		return
	}
	i.find("scope_outside", Warn, o.Record, o.Path, nil)
}

func (r *ScopeRule) matches(values map[string][]string) bool {
	for element, beginning := range r.When {
		if !slices.ContainsFunc(values[element], func(v string) bool { return strings.HasPrefix(v, beginning) }) {
			return false
		}
	}
	return true
}

// process is 2-5: the metadata names what was done with the record.
func (d *describing) process(o *Described, values map[string][]string) {
	for _, action := range d.scheme.Process {
		if i := d.looked("2-5"); !slices.Contains(values[elementAction], action) {
			i.find("process_missing", Warn, o.Record, o.Path, map[string]string{"action": clip.Bytes(action)})
		}
	}
}

// attachments is 2-8: what the metadata names as attached is there.
func (d *describing) attachments(o *Described, values map[string][]string) {
	if len(values[d.scheme.Attachments]) == 0 {
		return
	}
	there := make(map[string]bool, 2*len(o.Files))
	for _, p := range o.Files {
		there[p], there[path.Base(p)] = true, true
	}
	for _, v := range values[d.scheme.Attachments] {
		for name := range strings.FieldsFuncSeq(v, func(r rune) bool { return strings.ContainsRune(";；、\n", r) }) {
			name = strings.TrimSpace(name)
			i := d.looked("2-8")
			if name != "" && !there[name] {
				i.find("attachment_missing", Warn, o.Record, o.Path, map[string]string{"name": clip.Bytes(name)})
			}
		}
	}
}

// describe visits everything that is described, before the items are looked at.
func (in *inspection) describe() error {
	in.described = newDescribing(in.opt.Metadata, in.opt.Now, in.p.Registered)
	in.noteRefused()
	in.noteContinued()
	for n := range in.p.Submission.Records {
		r := &in.p.Submission.Records[n]
		items := 0
		if in.p.Items != nil {
			err := in.p.Items(n, func(o Described) error {
				items++
				o.Record = n
				in.inItem(&o)
				in.caseRules(&o)
				in.compareFormats(&o)
				return in.described.add(&o)
			})
			if err != nil {
				return fmt.Errorf("items of record %d: %w", n, err)
			}
		}
		if items > 0 {
			continue
		}
		o := Described{Record: n, Elements: r.Metadata}
		if !slices.ContainsFunc(r.Metadata, func(e intake.Element) bool { return e.Name == elementTitle }) {
			o.Elements = append([]intake.Element{{Name: elementTitle, Value: r.Title}}, r.Metadata...)
		}
		if in.opt.Metadata.Attachments != "" {
			for i := range r.Files {
				o.Files = append(o.Files, r.Files[i].Path)
			}
		}
		in.caseRules(&o)
		if err := in.described.add(&o); err != nil {
			return err
		}
	}
	if in.p.Registered == nil && len(in.described.codes[elementCode]) > 0 {
		in.described.looked("1-8").find("codes_unlooked", Pass, -1, "", nil)
	}
	return nil
}

// metadata gives an item what was found in metadata.
func (in *inspection) metadata(i *ItemResult) {
	found := in.described.items[i.ID]
	if found == nil {
		i.leave(Skip, "no_metadata")
		return
	}
	i.take(found)
}
