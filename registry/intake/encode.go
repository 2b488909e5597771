package intake

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
)

// The description of a submission is one line of JSON (RFC 8259) in UTF-8, ended by LF: members in the order of the
// types below, none left out except "modified" and an empty "case", "agencies", "series", "follows", "amends", "converts", "report" or "form", no white space, files in byte order of their paths. Strings escape only
// `"`, `\`, U+0000-U+001F (\b \f \n \r \t, else \u00xx), U+2028 and U+2029. The canonical
// encoding is the same without any "modified".

type encodedSubmission struct {
	Format     string          `json:"format"`
	Registrant string          `json:"registrant"`
	Authority  string          `json:"authority"`
	Batch      string          `json:"batch"`
	Note       string          `json:"note"`
	Class      string          `json:"class"`
	Corrects   digest.Digest   `json:"corrects"`
	Case       string          `json:"case,omitempty"`
	Agencies   []string        `json:"agencies,omitempty"`
	Series     string          `json:"series,omitempty"`
	Follows    digest.Digest   `json:"follows,omitzero"`
	Records    []encodedRecord `json:"records"`
}

type encodedRecord struct {
	Title    string        `json:"title"`
	Opening  string        `json:"opening"`
	Secrecy  string        `json:"secrecy"`
	Amends   string        `json:"amends,omitempty"`
	Converts string        `json:"converts,omitempty"`
	Report   int           `json:"report,omitempty"`
	Form     string        `json:"form,omitempty"`
	Metadata [][2]string   `json:"metadata"`
	Files    []encodedFile `json:"files"`
}

type encodedFile struct {
	Path      string        `json:"path"`
	SizeBytes int64         `json:"size"`
	SHA256    digest.Digest `json:"sha256"`
	SM3       digest.Digest `json:"sm3"`
	Modified  string        `json:"modified,omitempty"`
}

// formatName is the first member of every description.
const formatName = "dengbei-submission/1"

// Canonical returns the bytes that [ID] names. s must be valid; an invalid one gives the error of
// [Submission.Validate].
func Canonical(s *Submission) ([]byte, error) { return encode(s, false) }

// Encode returns the description as sent and stored: the canonical encoding plus times of modification.
func Encode(s *Submission) ([]byte, error) { return encode(s, true) }

// ID returns the SHA-256 of the canonical encoding. Times of modification do not change it.
func ID(s *Submission) (digest.Digest, error) {
	if err := s.Validate(); err != nil {
		return digest.Digest{}, err
	}
	sum := digest.SHA256.New()
	if _, err := spell(s, false, func(piece []byte) { sum.Write(piece) }); err != nil {
		return digest.Digest{}, err
	}
	return digest.FromHash(digest.SHA256, sum), nil
}

func encode(s *Submission, times bool) ([]byte, error) {
	if err := s.Validate(); err != nil {
		return nil, err
	}
	// It is measured first, since a buffer that grows takes three times its length.
	sizeBytes, err := spell(s, times, func([]byte) {})
	if err != nil {
		return nil, err
	}
	b := make([]byte, 0, sizeBytes)
	_, err = spell(s, times, func(piece []byte) { b = append(b, piece...) })
	return b, err
}

// spell gives the encoding of a valid s to write, in pieces that it must not keep, and returns its length.
func spell(s *Submission, times bool, write func(piece []byte)) (sizeBytes int, err error) {
	put := func(piece []byte) {
		sizeBytes += len(piece)
		write(piece)
	}
	// begin writes an object whose last member is an empty array, and leaves both open.
	begin := func(object any) error {
		line, err := marshalLine(object)
		put(bytes.TrimSuffix(line, []byte("]}\n")))
		return err
	}

	err = begin(encodedSubmission{Format: formatName, Registrant: s.Registrant, Authority: s.Authority, Batch: s.Batch, Note: s.Note, Class: s.Class,
		Corrects: s.Corrects, Case: s.Case, Agencies: s.Agencies, Series: s.Series, Follows: s.Follows, Records: []encodedRecord{}})
	if err != nil {
		return 0, fmt.Errorf("encode submission: %w", err)
	}
	var piece []byte
	for i := range s.Records {
		if i > 0 {
			put([]byte(","))
		}
		if err := begin(withoutFiles(&s.Records[i])); err != nil {
			return 0, fmt.Errorf("encode record %d: %w", i, err)
		}
		files := sorted(s.Records[i].Files)
		for j := range files {
			if piece = piece[:0]; j > 0 {
				piece = append(piece, ',')
			}
			piece = appendFile(piece, &files[j], times)
			put(piece)
		}
		put([]byte("]}"))
	}
	put([]byte("]}\n"))

	if sizeBytes > MaxEncodedBytes {
		return 0, &RuleError{Rule: RuleForm, Item: "description", What: fmt.Sprintf("%d bytes long, the limit is %d", sizeBytes, MaxEncodedBytes), Way: "split the delivery"}
	}
	return sizeBytes, nil
}

func withoutFiles(r *Record) encodedRecord {
	e := encodedRecord{Title: r.Title, Opening: r.Opening, Secrecy: cmp.Or(r.Secrecy, SecrecyPublic), Amends: r.Amends, Converts: r.Converts,
		Report: r.Report, Form: r.Form, Metadata: make([][2]string, len(r.Metadata)), Files: []encodedFile{}}
	for i, m := range r.Metadata {
		e.Metadata[i] = [2]string{m.Name, m.Value}
	}
	return e
}

// appendFile appends a valid file as [marshalLine] would write an [encodedFile], without reflection: there may be a million.
func appendFile(b []byte, f *File, times bool) []byte {
	b = append(b, `{"path":`...)
	if strings.ContainsFunc(f.Path, isEscaped) {
		line, _ := marshalLine(f.Path) // no string fails
		b = append(b, line[:len(line)-1]...)
	} else {
		b = append(append(append(b, '"'), f.Path...), '"')
	}

	b = strconv.AppendInt(append(b, `,"size":`...), f.SizeBytes, 10)
	b = hex.AppendEncode(append(b, `,"sha256":"sha256:`...), f.SHA256.Bytes())
	b = hex.AppendEncode(append(b, `","sm3":"sm3:`...), f.SM3.Bytes())
	if at := describedTime(f.ModTime); times && !at.IsZero() {
		b = at.AppendFormat(append(b, `","modified":"`...), time.RFC3339Nano)
	}
	return append(b, `"}`...)
}

func isEscaped(c rune) bool {
	return c < ' ' || c == '"' || c == '\\' || c == '\u2028' || c == '\u2029'
}

// describedTime returns a time of modification as a description holds it: zero unless RFC 3339 can write it.
func describedTime(at time.Time) time.Time {
	if at = at.UTC(); at.Year() < 1 || at.Year() > 9999 {
		return time.Time{}
	}
	return at
}

// marshalLine is JSON on one line without HTML escapes, ended by LF.
func marshalLine(v any) ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, err
	}
	return buf.Bytes(), nil
}

// Parse reads what [Encode] or [Canonical] wrote and nothing else: a description has one spelling. Bytes that are not
// canonical give [ErrSyntax], valid ones that break a rule a [*RuleError].
func Parse(b []byte) (*Submission, error) {
	if len(b) > MaxEncodedBytes {
		return nil, fmt.Errorf("%w: %d bytes, the limit is %d", ErrSyntax, len(b), MaxEncodedBytes)
	}
	if err := checkShape(b); err != nil {
		return nil, err
	}
	s, err := parse(b)
	if err == nil {
		return s, nil
	}

	// An unknown member or a wrong value explains more than what follows from it. Only this decoder says where one is.
	wrong := jsonv2.Unmarshal(b, new(encodedSubmission), jsonv2.RejectUnknownMembers(true))
	if value, ok := errors.AsType[*jsonv2.SemanticError](wrong); ok {
		why := cmp.Or(value.Err, fmt.Errorf("a %s does not belong here", value.JSONKind))
		return nil, fmt.Errorf("%w: at %.200q: %w", ErrSyntax, value.JSONPointer, why)
	}
	if text, ok := errors.AsType[*jsontext.SyntacticError](wrong); ok {
		return nil, fmt.Errorf("%w: after %d bytes: %w", ErrSyntax, text.ByteOffset, text.Err)
	}
	return nil, err
}

func parse(b []byte) (*Submission, error) {
	var e encodedSubmission
	if err := json.Unmarshal(b, &e); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
	}
	if e.Format != formatName {
		return nil, fmt.Errorf("%w: format %.64q, want %q", ErrSyntax, e.Format, formatName)
	}
	s, err := e.submission()
	if err != nil {
		return nil, err
	}
	if err := s.Validate(); err != nil {
		return nil, err
	}

	rest, same := b, true
	var wanted []byte // the piece that b lacks
	_, err = spell(s, true, func(piece []byte) {
		if same {
			if rest, same = bytes.CutPrefix(rest, piece); !same {
				wanted = bytes.Clone(piece)
			}
		}
	})
	if err != nil {
		return nil, err
	}
	if !same || len(rest) > 0 {
		return nil, misspelling(len(b)-len(rest), rest, wanted)
	}
	return s, nil
}

// misspelling names the first byte at which got, which begins at an offset of a description, differs from want.
func misspelling(offset int, got, want []byte) error {
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}

	excerpt := func(b []byte) string {
		const shownBytes = 40
		if len(b) == at {
			return "the end"
		}
		return strconv.Quote(string(b[at:min(len(b), at+shownBytes)]))
	}
	return fmt.Errorf("%w: not the canonical spelling: after %d bytes it has %s, want %s", ErrSyntax, offset+at, excerpt(got), excerpt(want))
}

// checkShape bounds how many values b holds before anything is allocated for them: "{}," is 3 bytes here and more than
// a hundred in memory. A record and its file take 64 bytes each at the least, and an element of metadata 8.
func checkShape(b []byte) error {
	objects, arrays, inString, escaped := 0, 0, false, false
	for _, c := range b {
		switch {
		case escaped:
			escaped = false
		case inString && c == '\\':
			escaped = true
		case c == '"':
			inString = !inString
		case inString:
		case c == '{':
			objects++
		case c == '[':
			arrays++
		}
	}
	if objects > 1+min(MaxRecords+MaxFiles, len(b)/64) || arrays > 2+min(2*MaxRecords+maxElementsInAll, len(b)/8) {
		return fmt.Errorf("%w: more values than a submission may hold", ErrSyntax)
	}
	return nil
}

func (e *encodedSubmission) submission() (*Submission, error) {
	s := &Submission{Registrant: e.Registrant, Authority: e.Authority, Batch: e.Batch, Note: e.Note, Class: e.Class, Corrects: e.Corrects, Case: e.Case, Agencies: e.Agencies,
		Series: e.Series, Follows: e.Follows}
	s.Records = make([]Record, len(e.Records))
	for i := range e.Records {
		er := &e.Records[i]
		r := Record{Title: er.Title, Opening: er.Opening, Secrecy: er.Secrecy, Amends: er.Amends, Converts: er.Converts, Report: er.Report, Form: er.Form}
		for _, m := range er.Metadata {
			r.Metadata = append(r.Metadata, Element{m[0], m[1]})
		}
		r.Files = make([]File, len(er.Files))
		for j, f := range er.Files {
			r.Files[j] = File{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: f.SHA256, SM3: f.SM3}
			if f.Modified == "" {
				continue
			}
			at, err := time.Parse(time.RFC3339Nano, f.Modified)
			if err != nil {
				return nil, fmt.Errorf("%w: time of %.64q: %w", ErrSyntax, f.Path, err)
			}
			r.Files[j].ModTime = at.UTC()
		}
		s.Records[i] = r
	}
	return s, nil
}
