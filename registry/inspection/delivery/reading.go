package delivery

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"dengbei/registry/inspection/transfer"
	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
)

// reading is one run of [Read].
type reading struct {
	ctx       context.Context
	opt       Options
	tree      Tree
	base      string        // folder of the package in the tree with a slash at its end, or ""
	files     []intake.File // those of the tree below base, with their whole paths
	first     int           // place of files[0] in the tree
	container string        // kind of the archive that the package lies in, if any
	out       *Delivery
	faults    map[faultKind]int
	checked   map[string]*Checked
	claims    []claim
	accounted map[string]bool      // see account
	folded    map[string]int32     // see fold: path → place in the tree
	common    []intake.Element     // that every item has
	stated    map[int][]string     // sums of claims by file; see claim
	bySum     map[string]int       // SHA-256 → place in files; see withSum
	visit     func(Embedded) error // see [Documents]; nil if nobody asks

	catalogues map[string]*catalogues // by base; see findCatalogues
	codeNames  map[string]bool        // see hasName
	entered    int                    // archives and encapsulated packages that a search has gone into, and files that may be one

	memos map[string][]intake.File // the memo files of the tree, by folded path; see memoOf

	unknownLevels []intake.Element // that an officer is asked about

	usedColumns map[string]bool // the headings of [Options.Columns] that were found, folded
	asRelease05 bool            // see [ReadAsRelease05]
}

// withSum returns the index of the first file with a SHA-256, or -1.
func (r *reading) withSum(sum []byte) int {
	if r.bySum == nil {
		r.bySum = make(map[string]int, len(r.files))
		for i := len(r.files) - 1; i >= 0; i-- {
			if d := r.files[i].SHA256; !d.IsZero() {
				r.bySum[string(d.Bytes())] = i
			}
		}
	}
	if i, ok := r.bySum[string(sum)]; ok {
		return i
	}
	return -1
}

// find returns the index in r.files of the file that lies at a path below base.
func (r *reading) find(path string) (int, bool) {
	return slices.BinarySearchFunc(r.files, r.base+path, func(f intake.File, p string) int { return strings.Compare(f.Path, p) })
}

// has reports whether a file lies at a path below base.
func (r *reading) has(path string) bool {
	_, ok := r.find(path)
	return ok
}

// name returns the path of a file below base.
func (r *reading) name(i int) string { return r.files[i].Path[len(r.base):] }

// enter goes on with the files below folder, which ends in a slash.
func (r *reading) enter(folder string) {
	first, _ := slices.BinarySearchFunc(r.files, folder, func(f intake.File, p string) int { return strings.Compare(f.Path, p) })
	n := 0
	for first+n < len(r.files) && strings.HasPrefix(r.files[first+n].Path, folder) {
		n++
	}
	r.base, r.files, r.first = folder, r.files[first:first+n], r.first+first
}

// recognise returns the form that the package shows, or want if that is not empty. If everything lies in one folder and the package shows its
// form only there, it enters the folder.
func (r *reading) recognise(want string) string {
	matches := func(form string) bool { return form != "" && (want == "" || form == want) }
	if want == FormTable || want == FormCatalogue || want == FormCases { // wherever it lies
		return want
	}
	if form := r.shows(); matches(form) {
		return form
	}
	if folder := r.only(); folder != "" {
		whole := r.files
		r.enter(folder)
		if form := r.shows(); matches(form) {
			return form
		}
		r.base, r.files, r.first = "", whole, 0
	}
	if want == "" && r.hasCatalogue() {
		return FormTable
	}
	return cmp.Or(want, FormFolder)
}

// shows returns the form that files at base are the mark of, or "".
func (r *reading) shows() string {
	if r.has(bagDeclaration) {
		return FormBag
	}
	if _, ok := r.alike(transfer.CatalogueFile); ok {
		return FormTransfer
	}
	if r.namesCatalogue() {
		return FormTable
	}
	for _, form := range []string{FormCase, FormDocument} {
		if r.showsParts(form) {
			return form
		}
	}
	for i := range r.files {
		if !strings.Contains(r.name(i), "/") && r.isEEP(i) {
			return FormEEP
		}
	}
	return ""
}

// only returns the folder, with a slash, that holds everything but what a system has put beside it; or "".
func (r *reading) only() string {
	folder := ""
	for i := range r.files {
		p := r.files[i].Path
		if folder != "" && strings.HasPrefix(p, folder) || isSystemFile(p) {
			continue
		}
		cut := strings.IndexByte(p, '/')
		if cut < 0 || folder != "" {
			return ""
		}
		folder = p[:cut+1]
	}
	return folder
}

// isSystemFile is [intake.IsSystemFile].
func isSystemFile(path string) bool { return intake.IsSystemFile(path) }

// fold makes names equal that a system without case or with another Unicode normalisation takes for one.
func fold(name string) string { return strings.ToLower(norm.NFC.String(name)) }

// names is what X-7 has to say of all files together: names that fall into one elsewhere.
func (r *reading) names() {
	r.look("X-7", len(r.files), 0)
	r.folded = make(map[string]int32, len(r.files))
	for i := range r.files {
		key := fold(r.files[i].Path)
		if other, ok := r.folded[key]; ok {
			r.warn("name_alike", r.files[i].Path, "other", r.files[other].Path)
			continue
		}
		r.folded[key] = int32(i)
	}
}

// alike returns the index of the file at a path below base, whatever its case and normalisation.
func (r *reading) alike(path string) (int, bool) {
	i, ok := r.folded[fold(r.base+path)]
	at := int(i) - r.first
	return at, ok && at >= 0 && at < len(r.files) // a file beside base can have the name but for its case
}

// look notes that an item of the inspection was looked into.
func (r *reading) look(rule string, files int, sizeBytes int64) {
	c := r.checked[rule]
	if c == nil {
		c = &Checked{Rule: rule}
		r.checked[rule] = c
	}
	c.Files += files
	c.Bytes += sizeBytes
}

// faultKind is what so many faults of are listed: warnings must not hide failures.
type faultKind struct {
	code string
	fail bool
}

func (r *reading) fail(code, path string, params ...string) { r.fault(code, true, path, params) }
func (r *reading) warn(code, path string, params ...string) { r.fault(code, false, path, params) }

// fault notes what is wrong; params are names and values by turns.
func (r *reading) fault(code string, fail bool, path string, params []string) {
	kind := faultKind{code, fail}
	if r.faults[kind]++; r.faults[kind] > MaxFaults && !strings.HasPrefix(code, "secrecy_") { // no question may be lost
		if r.out.Omitted == nil {
			r.out.Omitted = map[string]int{}
		}
		r.out.Omitted[rules[code].item]++
		return
	}
	f := Fault{Code: code, Rule: rules[code].item, Clause: rules[code].clause, Fail: fail, Path: strings.ToValidUTF8(path[:min(len(path), intake.MaxPathBytes)], "\uFFFD")}
	for i := 0; i+1 < len(params); i += 2 {
		if f.Params == nil {
			f.Params = make(map[string]string, len(params)/2)
		}
		f.Params[params[i]] = clip.Text(params[i+1])
	}
	r.out.Faults = append(r.out.Faults, f)
	if _, ok := r.checked[f.Rule]; !ok {
		r.look(f.Rule, 0, 0)
	}
}

// element returns an element as a description can hold it; what cannot be held is a fault and gives false.
func (r *reading) element(path, name, value string) (intake.Element, bool) {
	name, value = strings.TrimSpace(name), strings.TrimSpace(value)
	switch {
	case name == "" || len(name) > intake.MaxNameBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		r.fail("element_name", path, "name", strconv.Quote(clip.Text(name)))
	case len(value) > intake.MaxTextBytes || !utf8.ValidString(value):
		r.fail("element_value", path, "name", name, "size", strconv.Itoa(len(value)), "limit", strconv.Itoa(intake.MaxTextBytes))
	default:
		return intake.Element{Name: name, Value: value}, true
	}
	return intake.Element{}, false
}

// describe makes elements those of the package as a whole.
func (r *reading) describe(elements []intake.Element) {
	if declares(elements) && r.faults[faultKind{"item_classified", true}] == 0 { // no item has said so
		r.fail("item_classified", "")
	}
	if len(elements) > intake.MaxElements {
		r.fail("elements_many", "", "count", strconv.Itoa(len(elements)), "limit", strconv.Itoa(intake.MaxElements))
		elements = elements[:intake.MaxElements]
	}
	r.out.Metadata = elements
}

// open opens a file of the package. See unreadable for its errors.
func (r *reading) open(i int) (io.ReadCloser, error) {
	f, err := r.tree.Open(r.files[i].Path)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", r.files[i].Path, err)
	}
	return f, nil
}

// whole reads a file that describes the package; false with a fault if it is longer than limit.
func (r *reading) whole(i int, limit int64) ([]byte, bool, error) {
	if r.files[i].SizeBytes > limit {
		r.fail("document_large", r.files[i].Path, "size", strconv.FormatInt(r.files[i].SizeBytes, 10), "limit", strconv.FormatInt(limit, 10))
		return nil, false, nil
	}
	f, err := r.open(i)
	if err != nil {
		return nil, false, r.unreadable(i, err)
	}
	defer f.Close()
	b := bytes.NewBuffer(make([]byte, 0, min(max(r.files[i].SizeBytes, 0), maxPlainBytes)+bytes.MinRead))
	if _, err := b.ReadFrom(io.LimitReader(f, limit)); err != nil {
		return nil, false, r.unreadable(i, err)
	}
	return b.Bytes(), true, nil
}

// unreadable turns an error of reading into a fault if the package itself is to blame, and returns it otherwise.
func (r *reading) unreadable(i int, err error) error {
	if isDamage(err) {
		r.fail("file_damaged", r.files[i].Path, "problem", err.Error())
		return nil
	}
	return fmt.Errorf("read %q: %w", r.files[i].Path, err)
}

// damageError is returned when bytes of a container are not what it says of them.
type damageError struct{ what string }

func (e *damageError) Error() string { return e.what }

// isDamage reports whether the package is to blame for an error, and not the disk it lies on.
func isDamage(err error) bool {
	var damage *damageError
	return errors.As(err, &damage) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, intake.ErrNotFound)
}

// finish names the form and puts the notes into their order.
func (r *reading) finish(form string) {
	switch {
	case r.container == "":
		r.out.Form = form
	case form == FormFolder:
		r.out.Form = r.container
	default:
		r.out.Form = form + "+" + r.container
	}
	for _, c := range r.checked {
		r.out.Checked = append(r.out.Checked, *c)
	}
	slices.SortFunc(r.out.Checked, func(a, b Checked) int { return compareRules(a.Rule, b.Rule) })
}

// compareRules orders "1-2" before "1-10", and "X" behind all numbers.
func compareRules(a, b string) int {
	ga, na, _ := strings.Cut(a, "-")
	gb, nb, _ := strings.Cut(b, "-")
	return cmp.Or(strings.Compare(ga, gb), cmp.Compare(len(strings.TrimRight(na, "abcd")), len(strings.TrimRight(nb, "abcd"))), strings.Compare(na, nb))
}
