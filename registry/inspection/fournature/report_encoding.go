package fournature

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// filesMember begins the last member of a report, which is nearly all of a long one. It is written and read file by file, since
// package json would hold it up to three times. No string can contain it, for its quotes would be escaped.
const filesMember = `,"files":[`

// Encode returns the report as one line of JSON. Equal reports give equal bytes.
func (r *Report) Encode() ([]byte, error) {
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	enc.SetEscapeHTML(false)

	head := *r
	head.Files = r.Files[:0]
	if err := enc.Encode(&head); err != nil {
		return nil, fmt.Errorf("encode report: %w", err)
	}
	if len(r.Files) == 0 {
		return buf.Bytes(), nil
	}

	const end = "]}\n"
	buf.Truncate(buf.Len() - len(end))
	buf.Grow(filesBytes(r.Files))
	for i := range r.Files {
		if err := enc.Encode(&r.Files[i]); err != nil {
			return nil, fmt.Errorf("encode report: %w", err)
		}
		buf.Bytes()[buf.Len()-1] = ',' // in place of the line break
	}
	buf.Truncate(buf.Len() - 1)
	buf.WriteString(end)
	return buf.Bytes(), nil
}

// filesBytes returns a little more than files take in a report, unless much of them is escaped.
func filesBytes(files []FileFormat) (n int) {
	const around = len(`{"record":99999,"path":"","size":9999999999,"registry":"","id":"","name":"","version":"","mime":"","basis":""},`)
	for i := range files {
		f := &files[i]
		n += around + len(f.Path) + len(f.Registry) + len(f.ID) + len(f.Name) + len(f.Version) + len(f.MIME) + len(f.Basis)
	}
	return n
}

// ParseReport reads what [Report.Encode] wrote, or returns [ErrSyntax].
func ParseReport(b []byte) (*Report, error) {
	r, ok := parseByFile(b)
	if !ok { // it is spelt otherwise, or wrong
		r = new(Report)
		if err := decodeWhole(b, r); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
		}
	}
	if r.Schema != Schema {
		return nil, fmt.Errorf("%w: schema %d, this program reads %d", ErrSyntax, r.Schema, Schema)
	}
	return r, nil
}

func strictDecoder(b []byte) *json.Decoder {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	return dec
}

func decodeWhole(b []byte, r *Report) error {
	dec := strictDecoder(b)
	if err := dec.Decode(r); err != nil {
		return err
	}
	if _, err := dec.Token(); err != io.EOF {
		return errors.New("bytes after the report")
	}
	return nil
}

// parseByFile reads a report that is spelt as [Report.Encode] does it.
func parseByFile(b []byte) (_ *Report, ok bool) {
	r, at := new(Report), bytes.Index(b, []byte(filesMember))
	if at < 0 || decodeWhole(append(b[:at:at], filesMember+"]}"...), r) != nil {
		return nil, false
	}

	list := b[at+len(filesMember)-1:]
	dec := strictDecoder(list)
	if _, err := dec.Token(); err != nil {
		return nil, false
	}
	r.Files = make([]FileFormat, 0, bytes.Count(list, []byte(`{"record":`)))
	for dec.More() {
		r.Files = append(r.Files, FileFormat{})
		if dec.Decode(&r.Files[len(r.Files)-1]) != nil {
			return nil, false
		}
	}
	_, err := dec.Token()
	return r, err == nil && string(list[dec.InputOffset():]) == "}\n"
}
