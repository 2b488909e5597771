package fournature

import (
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
)

// damagedFile gives the beginning of a file and then says that the rest is gone.
type damagedFile struct {
	begun bool
	err   error
}

func (f *damagedFile) Read(b []byte) (int, error) {
	if f.begun {
		return 0, f.err
	}
	f.begun = true
	return copy(b, "the begin"), nil
}

func (f *damagedFile) Close() error { return nil }

// TestStoredRecord: what is kept is inspected by the items of its own link, and each fault stands at its item.
func TestStoredRecord(t *testing.T) {
	whole := Stored{Copies: 2, Wanted: 2, LookedAt: at().Add(-time.Hour), Every: 2 * time.Hour, Catalogued: true, Proven: true, Reported: true}
	for _, tt := range []struct {
		name    string
		change  func(*Stored)
		err     error // of reading the file
		want    []string
		overall Result
	}{
		{"nothing is wrong", func(*Stored) {}, nil, nil, Open},
		{"a damaged file of the repository was replaced", func(s *Stored) { s.Replaced = 1 }, nil, []string{"X-8 blocks_replaced WARN"}, Warn},
		{"a holder is missing", func(s *Stored) { s.Copies = 1 }, nil, []string{"X-9 copies_missing WARN"}, Warn},
		{"nobody has looked for long", func(s *Stored) { s.LookedAt = at().Add(-3 * time.Hour) }, nil, []string{"X-10 look_late WARN"}, Warn},
		{"it is in no list", func(s *Stored) { s.Catalogued = false }, nil, []string{"3-2 not_catalogued WARN"}, Warn},
		{"the old report is gone", func(s *Stored) { s.Reported = false }, nil, []string{"X-11 report_lost WARN"}, Warn},
		{"the log has another leaf", func(s *Stored) { s.Proven = false }, nil, []string{"X-11 leaf_differs FAIL"}, Fail},
		{"a file cannot be read any more", func(*Stored) {}, ErrUnreadable, []string{"2-7 file_unreadable FAIL a.txt"}, Fail},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := pack(t, map[string][]byte{"a.txt": []byte("a text of some words\n")})
			p.ID = digest.Digest{} // not all that it commits to is kept with a record
			if open := p.Open; tt.err != nil {
				p.Open = func(r int, name string) (io.ReadCloser, error) {
					f, err := open(r, name)
					return &damagedFile{err: tt.err}, errors.Join(err, f.Close())
				}
			}
			p.Afterwards = func() (Reading, error) {
				s := whole
				tt.change(&s)
				return s.Reading(at()), nil
			}
			r, err := Inspect(t.Context(), p, schemeOf(t, Preservation), Options{Now: at(), Formats: sharedFormats()})
			if err != nil {
				t.Fatal(err)
			}
			if got := found(r); !slices.Equal(got, tt.want) || r.Overall != tt.overall {
				t.Errorf("found %v, in all %s; want %v, %s", got, r.Overall, tt.want, tt.overall)
			}
			for _, i := range r.Items {
				if i.ID == "X-8" && i.Result == Skip {
					t.Error("X-8 was not looked at")
				}
			}
		})
	}
}
