package ingest

import (
	"errors"
	"fmt"
	"io"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/intake"
	"dengbei/registry/papers/annual"
)

// form reads the form of an annual report out of the quarantine. What is wrong with it matches [annual.ErrForm].
func (d *Pipeline) form(id digest.Digest, year int) (*annual.Form, error) {
	r, err := d.quarantine.Open(id, 0, annual.FileName)
	if storage.IsNotExist(err) {
		return nil, fmt.Errorf("%w: the report holds no file %s: hand it in with `dengbei report submit`", annual.ErrForm, annual.FileName)
	}
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(r, annual.MaxBytes+1))
	if err := errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("form of report %s: %w", id.Hex(), err)
	}
	f, err := annual.Parse(text)
	if err == nil && f.Year != year {
		err = fmt.Errorf("%w: the form is for %d, the report for %d: correct one of them", annual.ErrForm, f.Year, year)
	}
	return f, err
}

// checkForm returns an annual report whose form is not filled in as it should be, and says whether it did.
func (d *Pipeline) checkForm(id digest.Digest, sub *intake.Submission) (returned bool, err error) {
	if sub.Records[0].Report == 0 {
		return false, nil
	}
	_, err = d.form(id, sub.Records[0].Report)
	if !errors.Is(err, annual.ErrForm) {
		return false, err
	}
	return true, d.TurnBack(id, "system", intake.Reason{Item: "FORM", Record: 0, Path: annual.FileName, Text: err.Error(), Way: "correct the form and hand the report in again"})
}
