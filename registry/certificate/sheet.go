package certificate

import (
	"cmp"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/internal/clip"
	"dengbei/registry/tlog"
)

// Sheet is the wording of a printed certificate, whatever it is printed with: a face that fits one A4 page, and an annex with the proof.
type Sheet struct {
	Chain string // see [Page]
	Brief bool   // likewise

	Lang, Title, Authority, Number string

	NumberLine string   // the number with its label
	Lead       string   // the sentence that certifies
	Facts      []Row    // long values are cut; the annex has them whole
	Warnings   []string // the record or its authority is not what it was
	Seal, Date string
	Footnote   string
	Check      CheckWords

	AnnexTitle string
	Annex      []Section // none if it is left out
	Codes      Section   // above the QR codes
	CodeTexts  []string  // see [OnPaper]; none if the file is too long

	Items Section // after the annex, so that it can be left out

	File []byte // the certificate itself
	At   time.Time
}

// Section is a part of the annex.
type Section struct {
	Title string
	Rows  []Row
	Notes []string
}

// Row is a line of a table.
type Row struct {
	Name, Value    string
	Hidden, Digest bool
}

// What the face has room for, in characters.
const (
	faceTitle   = 80
	faceName    = 40
	faceHeading = 30
)

// SheetOf words what v proved, and what it does not prove.
func SheetOf(v *Verified, page Page) (*Sheet, error) {
	t, err := LoadTexts(page.Lang)
	if err != nil {
		return nil, err
	}
	authority := cmp.Or(page.Authority, v.Authority)
	if page.Authority == "" && page.Area != "" {
		authority = t.Text("certificate.authority_of", "area", page.Area)
	}
	s := &Sheet{
		Lang: t.Lang(), Title: clip.Fit(Printable(cmp.Or(page.Title, t.Text("certificate.title"))), faceHeading), Authority: clip.Fit(Printable(authority), 2*faceName),
		Number: v.Number, NumberLine: t.Text("certificate.number", "number", v.Number), Seal: t.Text("certificate.seal"),
		Date: v.RegisteredAt.Format(t.Text("certificate.date_layout")), Footnote: t.Text("certificate.footnote"), AnnexTitle: t.Text("certificate.annex"),
		Codes: Section{Title: t.Text("certificate.codes_title"), Notes: []string{t.Text("certificate.codes")}}, Chain: page.Chain, File: v.raw, At: v.RegisteredAt,
	}
	s.Lead, s.Facts, s.Annex = v.lead(t, s.Authority, page), v.facts(t), v.annex(t)
	if s.Brief = page.Brief; s.Brief {
		s.Footnote = t.Text("certificate.brief_footnote")
		if sum, ok := v.Value(tlog.FieldManifestSHA256); ok { // it ties the page to the files without an annex
			s.Facts = append(s.Facts, Row{Name: t.Field(tlog.FieldManifestSHA256), Value: Printable(sum), Digest: true})
		}
	}
	if s.Check = page.Check.words(t, v.Number); page.Contents != nil {
		const afterTitle = 2
		s.Facts, s.Items = slices.Insert(s.Facts, afterTitle, t.ContentsRows(page.Contents)...), t.itemList(page.Contents)
	}
	if page.AuthorityNow != "" {
		s.Warnings = append(s.Warnings, t.Text("certificate.renamed", "name", clip.Fit(page.AuthorityNow, 2*faceName)))
	}
	s.Warnings = append(s.Warnings, t.changeWarnings(page)...)
	if page.ConversionDiffers {
		s.Warnings = append(s.Warnings, t.Text("certificate.conversion_differs"))
	}
	if page.Caveats != nil && len(*page.Caveats) > 0 {
		s.Warnings = append(s.Warnings, t.Caveats(*page.Caveats))
	}
	if page.Successor != "" {
		s.Warnings = append(s.Warnings, t.Text("certificate.succession", "code", v.Authority, "year", strconv.Itoa(page.Since), "successor", clip.Fit(page.Successor, faceName)))
	}
	if page.NoItems {
		s.Items = Section{}
	}
	if page.NoProof {
		s.Annex = nil
		return s, nil
	}
	s.CodeTexts, err = codeTexts(v.raw)
	check := t.Text("certificate.check", "codes", t.codesNote(t.Text("certificate.with_codes"), len(s.CodeTexts)))
	s.Annex = append(s.Annex, Section{Title: t.Text("certificate.check_title"), Notes: []string{check}})
	return s, err
}

// points returns the size of type at which a browser keeps the face on one page. A page has no script that could measure it.
func (s *Sheet) points() float64 {
	const usual, roomBytes = 11, 680 // the bytes of UTF-8 are a fair measure of width
	size := 3*len(s.Authority) + 4*len(s.Title) + len(s.Lead)
	for _, row := range s.Facts {
		size += len(row.Value)
	}
	for _, text := range s.Warnings {
		size += 60 + len(text)
	}
	return math.Round(10*usual*math.Pow(min(1, roomBytes/float64(size)), 0.31)) / 10
}

// registrantName returns the name of the registrant without its account.
func registrantName(field string) string {
	if _, name, ok := strings.Cut(field, " "); ok {
		return name
	}
	return field
}

// lead is the sentence that a reader takes along.
func (v *Verified) lead(t *Texts, authority string, page Page) string {
	hidden := "(" + t.Text("certificate.hidden") + ")"
	registrant, title := hidden, hidden
	if s, ok := v.Value(tlog.FieldRegistrant); ok {
		registrant = clip.Fit(registrantName(s), faceName)
	}
	if s, ok := v.Value(tlog.FieldTitle); ok {
		title = clip.Fit(s, faceTitle)
	}
	payload := ""
	switch {
	case page.Brief && page.Contents != nil && page.Contents.Items > 0:
		payload = t.Text("certificate.lead_items", "items", strconv.Itoa(page.Contents.Items))
	case v.PayloadFiles >= 0 && !page.Brief:
		payload = t.Text("certificate.lead_payload", "files", strconv.FormatInt(v.PayloadFiles, 10), "bytes", strconv.FormatInt(v.PayloadBytes, 10))
	}
	accepted := ""
	if v.Decision.Checked && page.Brief {
		accepted = t.Text("certificate.brief_accepted")
	} else if v.Decision.Checked {
		accepted = t.Text("certificate.lead_accepted")
	}
	params := []string{"registrant", registrant, "title", title, "payload", payload,
		"authority", authority, "time", v.RegisteredAt.Format(time.DateTime), "number", v.Number}
	if page.Imported {
		return t.Text("certificate.lead_imported", params...)
	}
	return t.Text("certificate.lead", append(params, "accepted", accepted)...)
}

// rows returns every field of the certificate.
func (v *Verified) rows(t *Texts) (all []Row) {
	for _, f := range v.Fields {
		row := Row{Name: t.Field(f.ID), Value: Printable(f.Value), Hidden: !f.Disclosed}
		switch f.ID {
		case tlog.FieldRegisteredAt, tlog.FieldReceivedAt:
			row.Value = strings.Replace(row.Value, "T", " ", 1)
		case tlog.FieldClass: // a network's own classes have no other name
			if name, ok := t.texts["class."+f.Value]; ok && name != f.Value {
				row.Value = name + " (" + f.Value + ")"
			}
		case tlog.FieldPayload:
			row.Value = t.Text("payload.value", "files", strconv.FormatInt(v.PayloadFiles, 10), "bytes", strconv.FormatInt(v.PayloadBytes, 10))
		case tlog.FieldSubmission, tlog.FieldDecision, tlog.FieldManifestSHA256, tlog.FieldManifestSM3, tlog.FieldReport, tlog.FieldMetadata:
			row.Digest = true
		}
		if row.Hidden {
			row.Value, row.Digest = t.Text("certificate.hidden"), false
		}
		all = append(all, row)
	}
	return all
}

// facts returns the fields of the face, in plain words.
func (v *Verified) facts(t *Texts) (all []Row) {
	rows := map[tlog.FieldID]Row{}
	for i, row := range v.rows(t) {
		rows[v.Fields[i].ID] = row
	}
	for _, id := range []tlog.FieldID{tlog.FieldRegistrant, tlog.FieldTitle, tlog.FieldPayload, tlog.FieldClass, tlog.FieldReceivedAt, tlog.FieldRegisteredAt} {
		row := rows[id]
		switch value, shown := v.Value(id); {
		case !shown:
		case id == tlog.FieldRegistrant:
			row.Value = clip.Fit(registrantName(row.Value), faceName)
		case id == tlog.FieldClass:
			row.Value = cmp.Or(t.texts["class."+value], row.Value)
		case id == tlog.FieldReceivedAt, id == tlog.FieldRegisteredAt:
			if at, err := time.Parse(time.RFC3339, value); err == nil {
				row.Value = at.Format(time.DateTime)
			}
		}
		row.Value = clip.Fit(row.Value, faceTitle)
		all = append(all, row)
	}
	return all
}

func (v *Verified) annex(t *Texts) []Section {
	proven := Section{Title: t.Text("certificate.proven"), Rows: v.rows(t), Notes: []string{t.DecisionText(v.Decision)}}
	if len(v.Hidden()) > 0 {
		proven.Notes = append(proven.Notes, t.Text("certificate.hidden_note"))
	}
	log := Section{Title: t.Text("certificate.log")}
	add := func(name, value string, digest bool) {
		if value != "" {
			log.Rows = append(log.Rows, Row{Name: name, Value: value, Digest: digest})
		}
	}
	add(t.Text("certificate.position"), t.Text("certificate.position_value", "seq", strconv.FormatUint(v.Seq, 10), "size", strconv.FormatUint(v.TreeSize, 10)), false)
	add(t.Text("certificate.root"), hex.EncodeToString(v.Root[:]), true)
	add(t.Text("certificate.commitment"), hex.EncodeToString(v.Commitment[:]), true)
	add(t.Text("certificate.key"), v.AuthorityKey, true)
	add(t.Text("certificate.second_key"), v.SM2Key, true)
	add(t.Text("certificate.times"), t.TimeText(v), false)
	for _, c := range v.Cosigned {
		add(t.Text("certificate.cosigned"), Printable(c.Name)+" · "+t.Text("certificate.cosigned_at")+" "+c.At.In(v.RegisteredAt.Location()).Format(time.DateTime), false)
	}
	if len(v.Cosigned) == 0 {
		add(t.Text("certificate.cosigned"), t.Text("certificate.no_cosigners"), false)
	}
	return []Section{proven, log,
		{Title: t.Text("certificate.proves_title"), Notes: []string{t.Text("certificate.proves")}},
		{Title: t.Text("certificate.proves_not_title"), Notes: []string{t.Text("certificate.proves_not")}},
	}
}
