package fournature

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/internal/clip"
)

// ErrSyntax is returned for bytes that are no report of a known schema.
var ErrSyntax = errors.New("malformed inspection report")

// Schema is the version of the report's format.
const Schema = 1

// MaxFindings is how many findings of one item a report lists; the rest is counted. [Report.Marks] may go beyond it.
const MaxFindings = 1000

// Result is the outcome of one item or, with Pending, of a whole report.
type Result string

// The results, as they stand in reports. Only what was looked at passes.
const (
	Pass    Result = "PASS"
	Warn    Result = "WARN"
	Fail    Result = "FAIL"
	Skip    Result = "SKIP"    // there was nothing to look at
	Open    Result = "MANUAL"  // a person has to say; overall: nothing was found, and items that do not block are open
	Pending Result = "PENDING" // overall only: a blocking item is open
)

// Report is the result of one inspection.
type Report struct {
	Schema     int           `json:"schema"`
	Scheme     SchemeName    `json:"scheme"`
	Metadata   SchemeName    `json:"metadata_scheme"`
	Submission digest.Digest `json:"submission"` // zero for what was not handed in
	At         time.Time     `json:"at"`
	Tools      []Tool        `json:"tools"`
	Overall    Result        `json:"overall"`
	Items      []ItemResult  `json:"items"`
	Files      []FileFormat  `json:"files"` // every described file, by record and path, then every file in a package that is a ZIP or TAR file or an EEP
}

// SchemeName is which scheme was used.
type SchemeName struct {
	Name    string        `json:"name"` // the link, for a list of items
	Version string        `json:"version"`
	Digest  digest.Digest `json:"digest"` // of the scheme's bytes: two schemes may claim one version
}

// Tool is a program or table that results depend on.
type Tool struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Data    string `json:"data,omitempty"` // signature files and their date
}

// Message is one text in both languages of the system.
type Message struct {
	Zh string `json:"zh-CN"`
	En string `json:"en"`
}

// ItemResult is what one item looked at and found.
type ItemResult struct {
	ID       string    `json:"id"`
	Nature   Nature    `json:"nature"`
	Name     Message   `json:"name"`
	Kind     Kind      `json:"kind"`
	Blocking bool      `json:"blocking"`
	Result   Result    `json:"result"`
	Records  int       `json:"records"`          // looked at
	Files    int       `json:"files"`            // looked at
	Bytes    int64     `json:"bytes"`            // read for it
	Code     string    `json:"code,omitempty"`   // why it was not looked at, if the result is SKIP or MANUAL
	Reason   *Message  `json:"reason,omitempty"` // the same for people
	Findings []Finding `json:"findings,omitempty"`
	Omitted  int       `json:"findings_omitted,omitempty"` // beyond MaxFindings
	// Confirmations are what officers said about an item that is for a person to judge, oldest first. The last one counts.
	Confirmations []Confirmation `json:"confirmations,omitempty"`
}

// Confirmation is an officer's word for an item that no program can judge.
type Confirmation struct {
	Result  Result    `json:"result"` // PASS or FAIL; MANUAL if it cleared only some questions, see [Report.Answer]
	Officer string    `json:"officer"`
	Role    string    `json:"role"`
	Reason  string    `json:"reason"`
	At      time.Time `json:"at"`
}

func (c Confirmation) check() error {
	if c.Result != Pass && c.Result != Fail || strings.TrimSpace(c.Reason) == "" {
		return fmt.Errorf("a confirmation is PASS or FAIL, with a reason: %w", ErrSyntax)
	}
	return nil
}

// ErrNotOpen is returned for the confirmation of an item that does not wait for one.
var ErrNotOpen = errors.New("the item does not wait for a person")

// Confirm notes an officer's word about an item and computes the overall result anew. The item's own result and findings stay.
func (r *Report) Confirm(item string, c Confirmation) error {
	i := slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == item })
	if i < 0 || r.Items[i].Result != Open {
		return fmt.Errorf("item %q: %w", clip.Bytes(item), ErrNotOpen)
	}
	if err := c.check(); err != nil {
		return fmt.Errorf("item %s: %w", item, err)
	}
	r.Items[i].Confirmations = append(r.Items[i].Confirmations, c)
	r.Overall = overall(r.Items)
	return nil
}

// Doubted reports whether a signature, seal or time-stamp does not hold for all of its file, a term is ambiguous, or a file was refused
// before. An archive may have to take a record so, but that is for an officer to decide.
func (r *Report) Doubted() bool {
	return slices.ContainsFunc(r.Items, func(i ItemResult) bool { return i.doubted() })
}

// OpenItems returns the IDs of the items that nobody has settled, and that no standing statement covers.
func (r *Report) OpenItems() (ids []string) {
	for n := range r.Items {
		if r.Items[n].Settled() == Open && !r.Items[n].Stated() {
			ids = append(ids, r.Items[n].ID)
		}
	}
	return ids
}

// Routine reports whether an item is open only because no program has judged it: it holds nothing up, and nothing was found. Whatever is
// said of a signature or a seal counts as found.
func (i *ItemResult) Routine() bool {
	return i.Settled() == Open && !i.Blocking && !i.warns() && i.Omitted == 0 && (i.Nature != Authenticity || len(i.Findings) == 0)
}

// Settled returns the result that counts: what an officer confirmed, and else what was found.
func (i *ItemResult) Settled() Result {
	if n := len(i.Confirmations); n > 0 {
		return i.Confirmations[n-1].Result
	}
	return i.Result
}

// Finding is one thing an item found. Its code and parameters are stable, the message is for people.
type Finding struct {
	Code    string            `json:"code"`
	Result  Result            `json:"result"`
	Record  int               `json:"record"` // ordinal, -1 for the submission as a whole
	Path    string            `json:"path,omitempty"`
	Params  map[string]string `json:"params,omitempty"`
	Message Message           `json:"message"`
}

// FileFormat is what the content of a file was recognised as.
type FileFormat struct {
	Record   int    `json:"record"`
	Path     string `json:"path"`
	Size     int64  `json:"size"`
	Registry string `json:"registry,omitempty"` // "pronom", or "dengbei" for formats PRONOM does not know; "" if nothing was recognised
	ID       string `json:"id,omitempty"`       // PUID, such as fmt/276
	Name     string `json:"name,omitempty"`
	Version  string `json:"version,omitempty"`
	MIME     string `json:"mime,omitempty"`
	Basis    string `json:"basis,omitempty"` // what it was recognised by
}

// rank orders results: the worst one of its findings is an item's result.
func (r Result) rank() int {
	return slices.Index([]Result{Skip, Pass, Warn, Open, Pending, Fail}, r)
}

// find notes a finding, with its text from the catalogue. Record is -1 for the submission as a whole.
func (i *ItemResult) find(code string, result Result, record int, path string, params map[string]string) {
	f := Finding{Code: code, Result: result, Record: record, Path: path, Params: params}
	if len(i.Findings) < MaxFindings || f.isQuestion() || f.outranksWarnings() && i.lastWarning() >= 0 {
		f.Message = message(f.textKey(), params)
	}
	i.add(f)
}

// note adds a finding to an item that was left open, which keeps its result and its reason.
func (i *ItemResult) note(code string, record int, path string, params map[string]string) {
	why := message("finding."+code, params)
	i.Findings = append(i.Findings, Finding{Code: code, Result: Open, Record: record, Path: path, Params: params, Message: why})
}

// add notes a finding and lowers the item's result.
func (i *ItemResult) add(f Finding) {
	if i.Result == Skip || i.Code != "" {
		i.Code, i.Reason = "", nil
	}
	if f.Result.rank() > i.Result.rank() {
		i.Result = f.Result
	}
	if strings.HasPrefix(f.Code, "seal_") && slices.ContainsFunc(i.Findings, f.repeats) { // a seal across several pages is one on each
		return
	}
	if f.isQuestion() {
		i.addQuestion(f)
		return
	}
	if len(i.Findings) >= MaxFindings {
		i.Omitted++
		if !f.outranksWarnings() {
			return
		}
		n := i.lastWarning() // warnings hide no failure
		if n < 0 {
			return
		}
		i.Findings = slices.Delete(i.Findings, n, n+1)
	}
	i.Findings = append(i.Findings, f)
}

// lastWarning returns the place of the last finding that is a warning, or -1.
func (i *ItemResult) lastWarning() int {
	n := len(i.Findings) - 1
	for n >= 0 && i.Findings[n].Result != Warn {
		n--
	}
	return n
}

// take gives an item without findings those that were noted before it was looked at; nil if nothing was.
func (i *ItemResult) take(found *ItemResult) {
	if found != nil {
		i.Result, i.Findings, i.Omitted, i.Code, i.Reason = found.Result, found.Findings, found.Omitted, "", nil
	}
}

// noted is what was found for items before they are looked at, by ID.
type noted map[string]*ItemResult

// on returns what is noted for an item, from now on at least that it passes.
func (n noted) on(item string) *ItemResult {
	i := n[item]
	if i == nil {
		i = &ItemResult{Result: Pass}
		n[item] = i
	}
	return i
}

// leave says that the item was not looked at, and why.
func (i *ItemResult) leave(result Result, code string) {
	why := message("left."+code, nil)
	i.Result, i.Code, i.Reason = result, code, &why
}

// warns reports whether an open item also has warnings. Those beyond MaxFindings may be.
func (i *ItemResult) warns() bool {
	return i.Omitted > 0 || slices.ContainsFunc(i.Findings, func(f Finding) bool { return f.Result == Warn })
}

// overall is FAIL if any item failed, PENDING if a blocking one is open or none was looked at, WARN if one warns, MANUAL if one is open,
// else PASS.
func overall(items []ItemResult) Result {
	out, open := Skip, false
	for i := range items {
		r := items[i].Settled()
		switch {
		case r == Open && items[i].Blocking:
			r = Pending
		case r == Open && items[i].warns():
			r = Warn
		case r == Open:
			open = true
			continue
		}
		if r.rank() > out.rank() {
			out = r
		}
	}
	switch {
	case out == Skip:
		return Pending
	case out == Pass && open:
		return Open
	}
	return out
}
