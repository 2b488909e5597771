// Package upload reads, describes and signs a submission, and sends it to a centre. An interrupted upload resumes from what the centre has.
//
// It knows nothing of flags or commands.
package upload

import (
	"context"
	"crypto"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// Request is what a registrant wants to hand in: each folder, or file such as a ZIP, is one record of one submission.
type Request struct {
	Folders  []string
	Form     string            // how to read them; "" recognises it
	Columns  map[string]string // of their catalogues; see [reader.Options]
	Titles   []string          // as many as folders, or none: what the packages call themselves, or the folders' names
	Batch    string
	Note     string
	Class    string
	Opening  string
	Secrecy  string
	Metadata []intake.Element
	Corrects digest.Digest
	CaseID   string
	Agencies []string // that take part in the case besides the registrant
	Amends   string   // number of the record whose place the only folder takes
	Later    bool     // only the catalogue is handed in now
	Converts string   // number of the record whose content the only folder has in other formats
	Report   int      // year that the only folder is the annual report for, or 0
	Series   Series   // that the only folder is a version of; zero for none

	Statement string // why files that seem classified are not; see [intake.StatementElement]
}

// Prepared is a delivery that was read, described and signed.
type Prepared struct {
	Submission *intake.Submission
	sources    []*Source // as many as records
	ID         digest.Digest
	Encoded    []byte
	signature  []byte
	later      bool // only the description is handed in now
	holes      bool // some files lie elsewhere, and come later
	Files      int
	SizeBytes  int64

	ChangesBytes int64 // compressed chunks of a version that were sent

	centre nodepb.SubmissionsClient // as in [Sender]
}

// Sender says who hands in and how the reading is shown.
type Sender struct {
	Registrant identity.Subject
	Signing    crypto.Signer // Ed25519
	Workers    int           // 0 = all processors
	Progress   func(intake.FolderProgress)
	Warn       func(item string, w intake.PathWarning)
	Note       func(format string, args ...any) // told what the packages are and what is odd about them; nil if nobody listens

	Centre nodepb.SubmissionsClient // is asked what is registered already; may be nil
}

// Prepare reads every folder of d, describes it and signs the description. Nothing is sent.
func Prepare(ctx context.Context, d Request, k Sender) (*Prepared, error) {
	s := &intake.Submission{
		Registrant: k.Registrant.Code + "/" + k.Registrant.Account, Authority: k.Registrant.Code,
		Batch: d.Batch, Note: d.Note, Class: d.Class, Corrects: d.Corrects, Case: d.CaseID,
	}
	if d.CaseID != "" {
		s.Agencies = append(slices.Clone(d.Agencies), s.Registrant)
		slices.Sort(s.Agencies)
		s.Agencies = slices.Compact(s.Agencies)
	}
	statement, err := intake.Statement(d.Statement)
	if err != nil {
		return nil, err
	}
	d.Metadata = slices.Concat(d.Metadata, statement)
	p := &Prepared{Submission: s, later: d.Later, centre: k.Centre}
	for i, path := range d.Folders {
		from, err := readSource(ctx, path, d.Columns, k)
		if err != nil {
			return nil, err
		}
		if d.Form == "" || d.Form == reader.FormBag {
			if err := from.fillHoles(ctx); err != nil {
				return nil, err
			}
			p.holes = p.holes || len(from.holes) > 0
		}
		r, err := d.record(ctx, i, from, k)
		if err != nil {
			return nil, err
		}
		s.Records = append(s.Records, *r)
		p.sources = append(p.sources, from)
	}
	if err := intake.CheckSecrecy(s); err != nil { // before anything leaves this machine
		return nil, err
	}
	if err := d.Series.place(s); err != nil {
		return nil, err
	}
	p.Files, p.SizeBytes = s.Totals()
	if p.ID, err = intake.ID(s); err != nil {
		return nil, err
	}
	if err := p.keepRegisteredID(ctx, d, k); err != nil {
		return nil, err
	}
	if p.Encoded, err = intake.Encode(p.Submission); err != nil {
		return nil, err
	}
	return p, p.sign(k.Signing)
}

// Reopen returns the submission of one folder that was described earlier, signed with key and ready to be sent again.
func Reopen(hexID string, description []byte, folder string, key crypto.Signer) (*Prepared, error) {
	s, err := intake.Parse(description)
	if err != nil {
		return nil, err
	}
	id, err := ParseID(hexID)
	if err != nil {
		return nil, err
	}
	p := &Prepared{Submission: s, sources: []*Source{{Path: folder, Root: folder}}, ID: id, Encoded: description}
	return p, p.sign(key)
}

func (p *Prepared) sign(key crypto.Signer) (err error) {
	if p.signature, err = key.Sign(nil, registry.SubmissionStatement(p.ID.Bytes()), crypto.Hash(0)); err != nil {
		return fmt.Errorf("sign submission: %w", err)
	}
	return nil
}

// record describes what lies in from, which was read; what breaks the rules of its form is refused.
func (d Request) record(ctx context.Context, i int, from *Source, k Sender) (*intake.Record, error) {
	found, err := from.Examine(ctx, reader.Options{Form: d.Form, Columns: d.Columns})
	if err != nil {
		return nil, err
	}
	if found.Failed() {
		return nil, &faultsError{from.Path, found}
	}
	if k.Note != nil {
		if found.Form != reader.FormFolder {
			k.Note("%s is read as %s", term.Safe(from.Path), found.Form)
		}
		for j := range found.Faults {
			k.Note("warning: %s", faultLine(&found.Faults[j]))
		}
	}
	return d.describe(i, from, found)
}

func (d Request) describe(i int, from *Source, found *reader.Delivery) (*intake.Record, error) {
	r, err := from.Record(found, d.Metadata)
	if err != nil {
		return nil, err
	}
	r.Opening, r.Secrecy, r.Amends, r.Converts, r.Report = d.Opening, d.Secrecy, d.Amends, d.Converts, d.Report
	if len(d.Titles) > 0 {
		r.Title = d.Titles[i]
	}
	return r, nil
}

// IsRefusedInput reports whether err is about the delivery itself.
func IsRefusedInput(err error) bool { return errors.Is(err, intake.ErrRule) }

// ParseID reads a submission's ID, 64 hex digits.
func ParseID(s string) (digest.Digest, error) {
	b, err := hex.DecodeString(s)
	if err != nil {
		return digest.Digest{}, err
	}
	return digest.FromBytes(digest.SHA256, b)
}

// DefaultClass is the protection class of what names none.
const DefaultClass = "standard"
