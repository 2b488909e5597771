package certificate

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"html/template"
	"strings"

	"dengbei/registry/tlog"
)

// Check is how the reader of a paper checks it at its centre. The zero value prints nothing.
type Check struct {
	URL  string // of the public page
	Code string // see [VerificationCode]
}

// codeEncoding is Crockford's base32, which has no letters that look like digits.
var codeEncoding = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ")

// VerificationCode returns the 80 bits that a paper's reader shows (查验码). seed is the record's hidden seed, and subject its number or the
// ID of one of its items.
func VerificationCode(seed []byte, subject string) string {
	mac := hmac.New(sha256.New, seed)
	mac.Write([]byte("dengbei/verification-code/v1\n" + subject))
	code := codeEncoding.EncodeToString(mac.Sum(nil)[:10])
	return code[:4] + "-" + code[4:8] + "-" + code[8:12] + "-" + code[12:]
}

var lookalikes = strings.NewReplacer("-", "", "O", "0", "I", "1", "L", "1")

// MatchesCode reports whether a typed code is that of a subject.
func MatchesCode(seed []byte, subject, typed string) bool {
	return len(seed) == tlog.SeedSize && SameCode(VerificationCode(seed, subject), typed)
}

// SameCode is [MatchesCode] for a code that is known.
func SameCode(code, typed string) bool {
	return hmac.Equal([]byte(lookalikes.Replace(strings.ToUpper(typed))), []byte(lookalikes.Replace(code)))
}

// CheckWords are a [Check] as it is printed.
type CheckWords struct {
	Link  string // the text of the QR code; empty if there is none
	Lines []string
}

// words has the code in the link's fragment, which browsers do not send: no gateway logs it.
func (c Check) words(t *Texts, subject string) CheckWords {
	if c.Code == "" {
		return CheckWords{}
	}
	return CheckWords{c.URL + "#" + subject + "/" + c.Code, []string{t.Text("check.code", "code", c.Code), t.Text("check.scan", "url", c.URL)}}
}

// HTML returns the QR code and the lines with which a paper of another package says how to check a record or an item.
func (c Check) HTML(lang, subject string) (template.HTML, error) {
	t, err := LoadTexts(lang)
	if err != nil {
		return "", err
	}
	box, err := c.words(t, subject).box()
	if err != nil {
		return "", err
	}

	var out strings.Builder
	err = render(&out, `{{template "check" .}}`, box)
	return template.HTML(out.String()), err //nolint:gosec // html/template has escaped it
}

type checkBox struct {
	pageCode
	Lines []string
}

func (w CheckWords) box() (*checkBox, error) {
	if w.Link == "" {
		return nil, nil
	}
	code, err := draw(w.Link)
	return &checkBox{code, w.Lines}, err
}

const checkHTML = `{{define "check"}}{{with .}}<div class="check">
<svg viewBox="-4 -4 {{.Framed}} {{.Framed}}" shape-rendering="crispEdges" role="img" aria-label="QR"><path d="{{.Path}}"/></svg>
{{- range .Lines}}<br>{{.}}{{end}}</div>{{end}}{{end}}`
