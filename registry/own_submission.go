package registry

import (
	"crypto/ed25519"
	"errors"
	"fmt"

	"dengbei/registry/registrypb"
)

// ownStatement returns what an authority signs in the place of the registrant, or nil if it has not made the submission itself.
func ownStatement(c *registrypb.RegisterSubmission) []byte {
	switch {
	case c.GetRemainderOf() != "":
		return RemainderStatement(c.GetSubmission(), c.GetRemainderOf())
	case c.GetScanOf() != nil:
		return ScanStatement(c.GetSubmission(), c.GetScanOf())
	case c.GetImport() != nil:
		return ImportStatement(c.GetSubmission(), c.GetImport())
	case c.GetConverts() != "":
		return ConversionStatement(c.GetSubmission(), c.GetConverts())
	}
	return nil
}

// admitOwn checks a submission that its authority has made. A conversion does not need a unit that may still submit: the records of one
// that has ended need converting too.
func (s *State) admitOwn(c *registrypb.RegisterSubmission, statement []byte) error {
	m, err := s.Member(c.GetAuthority())
	if err != nil {
		return fmt.Errorf("submission %x of %s: %w", c.GetSubmission(), c.GetAuthority(), ErrNotMember)
	}
	if key := m.GetReceiptKey(); len(key) != ed25519.PublicKeySize || !ed25519.Verify(key, statement, c.GetRegistrantSignature()) {
		return fmt.Errorf("submission %x of %s: %w", c.GetSubmission(), c.GetAuthority(), ErrSignature)
	}
	if c.GetImport() != nil {
		return s.MayHandIn(c.GetRegistrant(), c.GetReceivedAtMillis())
	}
	if _, err := ParseNumber(c.GetConverts()); err != nil && c.GetScanOf() == nil && c.GetRemainderOf() == "" {
		return fmt.Errorf("conversion %x: %w", c.GetSubmission(), err)
	}
	return nil
}

// onePlainRecord reports whether a submission has one record, which is no amendment, annual report or version of a series.
func onePlainRecord(c *registrypb.RegisterSubmission) bool {
	records := c.GetRecords()
	return len(records) == 1 && records[0].GetAmendment() == nil && records[0].GetReportYear() == 0 && c.GetSeries() == ""
}

// Submitter is [Reader.Registrant], for which the entry of a unit without a key stands in. Only its authority can sign for such a unit.
func (r *Reader) Submitter(id string) (*registrypb.Registrant, error) {
	g, err := r.Registrant(id)
	if !errors.Is(err, ErrNotFound) {
		return g, err
	}
	u, err := r.Unit(id)
	if err != nil {
		return nil, err
	}
	return registrantOf(u), nil
}

// submitter returns the registrant of a submission, or nil.
func (t *tx) submitter(c *registrypb.RegisterSubmission) *registrypb.Registrant {
	if g, ok := load(t, key(keyRegistrant, c.GetRegistrant()), &registrypb.Registrant{}); ok {
		return g
	}
	if u, ok := load(t, key(keyUnit, c.GetRegistrant()), &registrypb.Unit{}); ok && ownStatement(c) != nil {
		return registrantOf(u)
	}
	return nil
}
