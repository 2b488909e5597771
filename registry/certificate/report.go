package certificate

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/internal/beijing"
	"dengbei/registry/tlog"
)

// reportHeader is the first line of every verification report.
const reportHeader = "dengbei/verification/v1\n"

// MaxReportSize bounds a verification report in bytes.
const MaxReportSize = 128 << 10

// Report is a verification report (查验证明): what an authority answered when it was asked whether files, a record or a certificate are
// as it registered them. It is the authority's word as of one size of the log. Who asked, and why, does not stand in it.
type Report struct {
	ID        string    // of the question, 32 hex digits
	Origin    string    // name of the log
	Authority string    // code of the authority that answers
	IssuedAt  time.Time // by the authority's clock, in UTC+8
	LogSize   uint64    // leaves of the log that the answer knows of
	Root      [32]byte  // of the log at that size
	Scope     Scope
	Unread    uint64           // records in the scope whose files could not be looked through
	Records   []ReportedRecord // that the findings name
	Findings  []Finding        // in the order of the question
	Key       string           // verifier key that signed; set by VerifyReport

	raw []byte // the file
}

// Scope says in which records files were looked for.
type Scope string

// The scopes. The values stand in files: add, never change.
const (
	ScopeAuthority Scope = "authority" // all that the authority has registered
	ScopeAsker     Scope = "asker"     // those that the asker has handed in
	ScopeRecord    Scope = "record"    // the one that the question names
)

// Standing says whether a registered record counts.
type Standing string

// The standings. The values stand in files: add, never change.
const (
	InForce    Standing = "in_force"
	Cancelled  Standing = "cancelled"
	Superseded Standing = "superseded"
	Destroyed  Standing = "destroyed" // its content
)

// ReportedRecord is a registration that a report names.
type ReportedRecord struct {
	Number       string
	Position     uint64   // of its leaf in the log
	Commitment   [32]byte // of its fields, as in its certificate
	RegisteredAt time.Time
	Standing     Standing
	EndedAt      time.Time // zero while it is in force
	// ConversionDiffers says that it is a conversion which a later comparison found to differ from its original. It is registered all the same.
	ConversionDiffers bool

	// Lost says that no centre has all of its content. It is registered all the same.
	Lost bool

	// Incomplete says that it has a [Caveat].
	Incomplete bool
}

// incompleteMark is like [differsMark], for a record with a caveat.
const incompleteMark = "/数据库导出可能不完整/dump_may_be_incomplete"

// lostMark is like [differsMark], for a lost record.
const lostMark = "/内容已丢失/content_is_lost"

// differsMark follows the number in a second entry of a conversion that differs. Released verifiers refuse any new member or value, and print
// such an entry like a registration, so the mark is in words.
const differsMark = "/转换件与原件不符/conversion_differs_from_its_original"

// Subject is what a finding is about.
type Subject string

// The subjects. The values stand in files: add, never change.
const (
	SubjectFile        Subject = "file"        // asked for by its digest
	SubjectRecord      Subject = "record"      // by its number
	SubjectCertificate Subject = "certificate" // by the SHA-256 of the certificate file
	SubjectContent     Subject = "content"     // the stored bytes of a record, by its number
)

// Result is an answer.
type Result string

// The results. The values stand in files: add, never change.
const (
	Yes     Result = "yes"
	No      Result = "no"
	Unknown Result = "unknown" // not everything that a "no" rests on could be read
)

// Finding is the answer to one part of the question.
type Finding struct {
	Subject Subject
	Asked   string
	Result  Result
	Numbers []string // of the registrations that bear it out
	More    bool     // there are more of them
}

// possible says how many registrations a finding names: at least, at most. Nothing else can be found.
var possible = map[Subject]map[Result][2]int{
	SubjectFile:        {Yes: {1, 1000}, No: {0, 0}, Unknown: {0, 0}},
	SubjectRecord:      {Yes: {1, 1}, No: {0, 0}},
	SubjectCertificate: {Yes: {1, 1}, No: {0, 0}},
	SubjectContent:     {Yes: {1, 1}, Unknown: {1, 1}}, // that a store is damaged says nothing against the record
}

// Answer returns what the report comes to: yes if everything asked for is so and in force.
func (r *Report) Answer() Result {
	out := Yes
	for _, f := range r.Findings {
		result := f.Result
		inForce := func(n string) bool { i := r.at(n); return i >= 0 && r.Records[i].Standing == InForce }
		if result == Yes && !slices.ContainsFunc(f.Numbers, inForce) {
			if result = No; f.More { // one that is not named may be in force
				result = Unknown
			}
		}
		if result == No || result == Unknown && out == Yes {
			out = result
		}
	}
	return out
}

// at returns the place of a registration in r.Records, -1 if it is not there.
func (r *Report) at(number string) int {
	return slices.IndexFunc(r.Records, func(x ReportedRecord) bool { return x.Number == number })
}

// Sign returns the report as a file. sign signs for the authority with vkey and what stands beside it, as [tlog.AuthorityKey.Verify] wants it.
func (r *Report) Sign(vkey string, sign func(position uint64, statement []byte) (signature string, err error)) ([]byte, error) {
	if err := r.checkForm(); err != nil {
		return nil, fmt.Errorf("sign verification report: %w", err)
	}
	statement := r.statement()
	signature, err := sign(r.position(), statement)
	if err != nil {
		return nil, fmt.Errorf("sign verification report: %w", err)
	}
	raw := formatReport(statement, vkey, signature)
	if _, _, err := parseReport(raw); err != nil { // a time may be one that cannot be written
		return nil, fmt.Errorf("sign verification report: %w", err)
	}
	return raw, nil
}

// position returns the last position of the log that the report knows of: it is what the signature is about.
func (r *Report) position() uint64 { return max(r.LogSize, 1) - 1 }

func formatReport(statement []byte, vkey, signature string) []byte {
	return append(bytes.Clone(statement), vkey+"\n"+signature+"\n"...)
}

// IsReport reports whether a file claims to be a verification report.
func IsReport(raw []byte) bool { return bytes.HasPrefix(raw, []byte(reportHeader)) }

// VerifyReport checks a verification report against a policy: its form, and the signature of the authority that it names. If either
// fails the error is a [*RefusedError]. It needs no network and no clock.
func VerifyReport(raw []byte, policy *tlog.Policy) (*Report, error) {
	r, signature, err := parseReport(raw)
	if err != nil {
		return nil, refuse(RuleForm, fmt.Errorf("verification report: %w", err))
	}
	if r.Origin != policy.Origin() {
		return nil, refuse(RuleStatement, fmt.Errorf("the report is about log %s, the policy about %s: %w", r.Origin, policy.Origin(), tlog.ErrPolicy))
	}
	keys := policy.AuthorityKeys(r.Authority, r.position())
	at := slices.IndexFunc(keys, func(k tlog.AuthorityKey) bool { return k.VKey == r.Key })
	if at < 0 {
		return nil, refuse(RuleStatement, fmt.Errorf("key %.80s is none of authority %s in the policy; get the network's current policy file: %w", r.Key, r.Authority, tlog.ErrPolicy))
	}
	if err := keys[at].Verify(r.position(), r.statement(), signature); err != nil {
		return nil, refuse(RuleStatement, err)
	}
	r.raw = raw
	return r, nil
}

// parseReport reads a report and refuses every spelling but the one that [Report.Sign] writes.
func parseReport(raw []byte) (r *Report, signature string, err error) {
	if len(raw) > MaxReportSize {
		return nil, "", fmt.Errorf("%d bytes, at most %d: %w", len(raw), MaxReportSize, tlog.ErrMalformed)
	}
	lines := strings.SplitN(string(raw), "\n", 5)
	if !IsReport(raw) || len(lines) != 5 || lines[4] != "" {
		return nil, "", fmt.Errorf("want four lines, the first %q: %w", strings.TrimSpace(reportHeader), tlog.ErrMalformed)
	}
	var x reportJSON
	if err := decodeJSON([]byte(lines[1]), &x); err != nil {
		return nil, "", err
	}
	if r, err = x.report(); err != nil {
		return nil, "", err
	}
	r.Key = lines[2]
	if err := r.checkForm(); err != nil {
		return nil, "", err
	}
	if !bytes.Equal(formatReport(r.statement(), r.Key, lines[3]), raw) {
		return nil, "", fmt.Errorf("not in its only spelling; it was changed, get the original: %w", tlog.ErrMalformed)
	}
	return r, lines[3], nil
}

// checkForm wants a report that says what it rests on and contradicts itself nowhere.
func (r *Report) checkForm() error {
	wrong := func(format string, args ...any) error {
		return fmt.Errorf(format+": %w", append(args, tlog.ErrMalformed)...)
	}
	if len(r.ID) != 32 || strings.Trim(r.ID, "0123456789abcdef") != "" {
		return wrong("%.40q is no ID of a question", r.ID)
	}
	if !tlog.ValidKeyName(r.Origin) || !tlog.ValidKeyName(r.Authority) {
		return wrong("log %.80q, authority %.80q", r.Origin, r.Authority)
	}
	if !slices.Contains([]Scope{ScopeAuthority, ScopeAsker, ScopeRecord}, r.Scope) {
		return wrong("scope %.40q", r.Scope)
	}
	for i, x := range r.Records {
		known := slices.Contains([]Standing{InForce, Cancelled, Superseded, Destroyed}, x.Standing)
		if !tlog.ValidKeyName(x.Number) || x.Position >= r.LogSize || !known || x.EndedAt.IsZero() != (x.Standing == InForce) || r.at(x.Number) != i {
			return wrong("record %.80q at %d of %d, %.40q", x.Number, x.Position, r.LogSize, x.Standing)
		}
	}
	if len(r.Findings) == 0 {
		return wrong("no finding")
	}
	for _, f := range r.Findings {
		named, ok := possible[f.Subject][f.Result]
		if !ok || len(f.Numbers) < named[0] || len(f.Numbers) > named[1] || f.More && (f.Subject != SubjectFile || f.Result != Yes) || !validAsked(f) {
			return wrong("finding %.40q about %.40q %.100q with %d registrations", f.Result, f.Subject, f.Asked, len(f.Numbers))
		}
		if f.Subject == SubjectFile && f.Result != Yes && (r.Unread > 0) != (f.Result == Unknown) {
			return wrong("finding %q about %.100q, with %d records not looked through", f.Result, f.Asked, r.Unread)
		}
		for _, n := range f.Numbers {
			if r.at(n) < 0 {
				return wrong("finding about %.100q names %.80q, of which nothing is said", f.Asked, n)
			}
		}
	}
	return nil
}

func validAsked(f Finding) bool {
	switch f.Subject {
	case SubjectFile, SubjectCertificate:
		d, err := digest.Parse(f.Asked)
		return err == nil && d.String() == f.Asked && (f.Subject == SubjectFile || d.Algorithm() == digest.SHA256)
	default:
		return tlog.ValidKeyName(f.Asked) && (len(f.Numbers) == 0 || f.Numbers[0] == f.Asked)
	}
}

// reportJSON mirrors what statement writes.
type reportJSON struct {
	ID        string `json:"id"`
	Origin    string `json:"origin"`
	Authority string `json:"authority"`
	IssuedAt  string `json:"issued_at"`
	LogSize   uint64 `json:"log_size"`
	Root      string `json:"root"`
	Scope     string `json:"scope"`
	Unread    uint64 `json:"unread"`
	Records   []struct {
		Number       string `json:"number"`
		Position     uint64 `json:"position"`
		Commitment   string `json:"commitment"`
		RegisteredAt string `json:"registered_at"`
		Standing     string `json:"standing"`
		EndedAt      string `json:"ended_at"`
	} `json:"records"`
	Findings []struct {
		Subject string   `json:"subject"`
		Asked   string   `json:"asked"`
		Result  string   `json:"result"`
		Numbers []string `json:"numbers"`
		More    bool     `json:"more"`
	} `json:"findings"`
}

func (x *reportJSON) report() (*Report, error) {
	r := &Report{ID: x.ID, Origin: x.Origin, Authority: x.Authority, LogSize: x.LogSize, Scope: Scope(x.Scope), Unread: x.Unread}
	var err error
	if r.IssuedAt, err = parseTime(x.IssuedAt); err != nil {
		return nil, err
	}
	if r.Root, err = parseHex64(x.Root); err != nil {
		return nil, err
	}
	for _, y := range x.Records {
		if last := len(r.Records) - 1; last >= 0 && y.Number == r.Records[last].Number+differsMark {
			r.Records[last].ConversionDiffers = true // its other members are compared with the spelling
			continue
		}
		if last := len(r.Records) - 1; last >= 0 && y.Number == r.Records[last].Number+lostMark {
			r.Records[last].Lost = true
			continue
		}
		if last := len(r.Records) - 1; last >= 0 && y.Number == r.Records[last].Number+incompleteMark {
			r.Records[last].Incomplete = true
			continue
		}
		rec := ReportedRecord{Number: y.Number, Position: y.Position, Standing: Standing(y.Standing)}
		if rec.Commitment, err = parseHex64(y.Commitment); err != nil {
			return nil, err
		}
		if rec.RegisteredAt, err = parseTime(y.RegisteredAt); err != nil {
			return nil, err
		}
		if y.EndedAt != "" {
			if rec.EndedAt, err = parseTime(y.EndedAt); err != nil {
				return nil, err
			}
		}
		r.Records = append(r.Records, rec)
	}
	for _, y := range x.Findings {
		r.Findings = append(r.Findings, Finding{Subject(y.Subject), y.Asked, Result(y.Result), y.Numbers, y.More})
	}
	return r, nil
}

func parseHex64(s string) (out [32]byte, err error) {
	if !isHex64(s) {
		return out, fmt.Errorf("%.80q is not 64 hex digits: %w", s, tlog.ErrMalformed)
	}
	_, err = hex.Decode(out[:], []byte(s))
	return out, err
}

// statement returns what the authority signs: the first two lines of the file.
func (r *Report) statement() []byte {
	b := []byte(reportHeader)
	text := func(name, value string) { b = appendQuoted(append(b, name...), value) }
	number := func(name string, value uint64) { b = strconv.AppendUint(append(b, name...), value, 10) }
	text(`{"id":`, r.ID)
	text(`,"origin":`, r.Origin)
	text(`,"authority":`, r.Authority)
	text(`,"issued_at":`, formatTime(r.IssuedAt))
	number(`,"log_size":`, r.LogSize)
	text(`,"root":`, hex.EncodeToString(r.Root[:]))
	text(`,"scope":`, string(r.Scope))
	number(`,"unread":`, r.Unread)
	b = append(b, `,"records":[`...)
	var entries []ReportedRecord
	for _, x := range r.Records {
		marked := x
		if entries = append(entries, x); x.ConversionDiffers {
			marked.Number = x.Number + differsMark
			entries = append(entries, marked)
		}
		if x.Lost {
			marked.Number = x.Number + lostMark
			entries = append(entries, marked)
		}
		if x.Incomplete {
			marked.Number = x.Number + incompleteMark
			entries = append(entries, marked)
		}
	}
	for i, x := range entries {
		text(comma(i)+`{"number":`, x.Number)
		number(`,"position":`, x.Position)
		text(`,"commitment":`, hex.EncodeToString(x.Commitment[:]))
		text(`,"registered_at":`, formatTime(x.RegisteredAt))
		text(`,"standing":`, string(x.Standing))
		text(`,"ended_at":`, formatTime(x.EndedAt))
		b = append(b, '}')
	}
	b = append(b, `],"findings":[`...)
	for i, f := range r.Findings {
		text(comma(i)+`{"subject":`, string(f.Subject))
		text(`,"asked":`, f.Asked)
		text(`,"result":`, string(f.Result))
		b = append(b, `,"numbers":[`...)
		for j, n := range f.Numbers {
			text(comma(j), n)
		}
		b = strconv.AppendBool(append(b, `],"more":`...), f.More)
		b = append(b, '}')
	}
	return append(b, "]}\n"...)
}

func comma(i int) string {
	if i == 0 {
		return ""
	}
	return ","
}

// formatTime is the inverse of parseTime; the zero time is empty.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.In(beijing.Zone).Format(timeLayout)
}
