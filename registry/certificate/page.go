package certificate

import (
	"cmp"
	_ "embed"
	"encoding/hex"
	"errors"
	"fmt"
	"html/template"
	"io"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/tlog"
)

//go:embed page.html
var pageHTML string

//go:embed page.css
var pageCSS template.CSS // of every printed page

// Page says how a certificate is printed.
type Page struct {
	Lang      string // empty = DefaultLanguage
	Title     string // heading, such as 登记证明; empty = the catalogue's
	Authority string // name of the registering authority; empty = its code
	Successor string // code and name of the authority that has taken its division over; empty = none has
	Since     int    // year in which that was
}

type pageRow struct {
	Name, Value    string
	Hidden, Digest bool
}

type pageCosigned struct{ Name, At string }

// RenderHTML writes a self-contained page, for the screen and for A4 paper, that says what v proved and what it does not
// prove, with room for a seal. It asks for nothing from anywhere. Its QR codes carry the certificate file: see [FromPaper].
func RenderHTML(w io.Writer, v *Verified, page Page) error {
	t, err := LoadTexts(page.Lang)
	if err != nil {
		return err
	}
	data := struct {
		Style                                                                                                                           template.CSS
		Lang, Title, Number, Lead, Authority, Date, HiddenText, Decision, Position, Root, Commitment, Key, SecondKey, Times, Succession string
		AnyHidden                                                                                                                       bool
		Rows                                                                                                                            []pageRow
		Cosigned                                                                                                                        []pageCosigned
		Codes                                                                                                                           []pageCode
		T                                                                                                                               func(key string) string
	}{
		Style: pageCSS, Lang: t.Lang(), Title: page.Title, Number: v.Number, Authority: cmp.Or(page.Authority, v.Authority),
		Date: v.RegisteredAt.Format(time.DateOnly), HiddenText: t.Text("certificate.hidden"),
		Decision: t.DecisionText(v.Decision), Root: hex.EncodeToString(v.Root[:]), Commitment: hex.EncodeToString(v.Commitment[:]),
		Key: v.AuthorityKey, SecondKey: v.SM2Key, Times: t.TimeText(v), AnyHidden: len(v.Hidden()) > 0, T: func(key string) string { return t.Text(key) },
		Position: t.Text("certificate.position_value", "seq", strconv.FormatUint(v.Seq, 10), "size", strconv.FormatUint(v.TreeSize, 10)),
	}
	if data.Title == "" {
		data.Title = t.Text("certificate.title")
	}
	data.Lead = v.lead(t, data.Authority)
	if page.Successor != "" {
		data.Succession = t.Text("certificate.succession", "code", v.Authority, "year", strconv.Itoa(page.Since), "successor", page.Successor)
	}
	if data.Codes, err = codesOf(v.raw); err != nil {
		return err
	}
	for _, f := range v.Fields {
		row := pageRow{Name: t.Field(f.ID), Value: Printable(f.Value), Hidden: !f.Disclosed}
		switch f.ID {
		case tlog.FieldRegisteredAt, tlog.FieldReceivedAt:
			row.Value = strings.Replace(f.Value, "T", " ", 1)
		case tlog.FieldClass: // a network's own classes have no other name
			if name, ok := t.texts["class."+f.Value]; ok && name != f.Value {
				row.Value = name + " (" + f.Value + ")"
			}
		case tlog.FieldPayload:
			row.Value = t.Text("payload.value", "files", strconv.FormatInt(v.PayloadFiles, 10), "bytes", strconv.FormatInt(v.PayloadBytes, 10))
		case tlog.FieldSubmission, tlog.FieldDecision, tlog.FieldManifestSHA256, tlog.FieldManifestSM3, tlog.FieldReport, tlog.FieldMetadata:
			row.Digest = true
		}
		data.Rows = append(data.Rows, row)
	}
	for _, c := range v.Cosigned {
		data.Cosigned = append(data.Cosigned, pageCosigned{Name: c.Name, At: c.At.Format(time.RFC3339)})
	}
	if err := render(w, pageHTML, data); err != nil {
		return fmt.Errorf("certificate page %s: %w", v.Number, err)
	}
	return nil
}

// lead is the sentence that a reader takes along.
func (v *Verified) lead(t *Texts, authority string) string {
	hidden := "(" + t.Text("certificate.hidden") + ")"
	registrant, title := hidden, hidden
	if s, ok := v.Value(tlog.FieldRegistrant); ok {
		registrant = s
		if _, name, ok := strings.Cut(s, " "); ok { // behind its account
			registrant = name
		}
	}
	if s, ok := v.Value(tlog.FieldTitle); ok {
		title = s
	}
	payload := ""
	if v.PayloadFiles >= 0 {
		payload = t.Text("certificate.lead_payload", "files", strconv.FormatInt(v.PayloadFiles, 10), "bytes", strconv.FormatInt(v.PayloadBytes, 10))
	}
	accepted := ""
	if v.Decision.Checked {
		accepted = t.Text("certificate.lead_accepted")
	}
	return t.Text("certificate.lead", "registrant", registrant, "title", title, "payload", payload, "accepted", accepted,
		"authority", authority, "time", v.RegisteredAt.Format("2006-01-02 15:04:05"), "number", v.Number)
}

// render fills in the template of a page.
func render(w io.Writer, page string, data any) error {
	tmpl, err := template.New("page").Parse(page)
	if err != nil {
		return err
	}
	return tmpl.Execute(w, data)
}

// codesOf draws a file for its page. One that is too long has a page without codes.
func codesOf(file []byte) ([]pageCode, error) {
	texts, err := OnPaper(file)
	if err != nil && !errors.Is(err, ErrTooLong) {
		return nil, err
	}
	var codes []pageCode
	for _, text := range texts {
		c, err := draw(text)
		if err != nil {
			return nil, err
		}
		codes = append(codes, c)
	}
	return codes, nil
}
