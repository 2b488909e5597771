package fournature

import (
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// digestsOf returns digests of the first file, from algorithms and sums in hex by turns.
func digestsOf(t *testing.T, digests ...string) (d DeclaredDigests) {
	t.Helper()
	for pair := range slices.Chunk(digests, 2) {
		sum, err := hex.DecodeString(pair[1])
		if err != nil {
			t.Fatal(err)
		}
		d.Add(0, 0, pair[0], sum)
	}
	return d
}

// TestReadingsOfOthers holds what others looked at against the same package.
func TestReadingsOfOthers(t *testing.T) {
	text := []byte("text text\n")
	tool := Tool{Name: "bag reader", Version: "1"}
	fault := Finding{Code: "bag_extra", Result: Warn, Record: 0, Path: "a.txt", Message: Message{Zh: "多余", En: "extra"}}
	for name, row := range map[string]struct {
		reading Reading
		overall Result
		want    []string
		passed  []string
	}{
		"what was looked at passes": {Reading{Tool: tool, Items: []string{"1-12", "3-7"}}, Open, nil, []string{"1-12", "3-7"}},
		"a fault": {Reading{Tool: tool, Items: []string{"1-12", "1-13"}, Faults: []Fault{{"1-12", fault}}}, Warn,
			[]string{"1-12 bag_extra WARN a.txt"}, []string{"1-13"}},
		"a fault of an item that is checked here too": {Reading{Tool: tool, Items: []string{"2-1"}, Faults: []Fault{{"2-1", fault}}}, Warn,
			[]string{"2-1 bag_extra WARN a.txt"}, nil},
		"an old digest that does not hold": {Reading{Tool: tool, Digests: digestsOf(t, "md5", "25D7A7F5E9C8A62C1F9FE4F1E5A1E2B3")}, Fail,
			[]string{"1-1a digest_differs FAIL a.txt", "X-6 digest_legacy WARN a.txt"}, nil},
		"an old digest that holds": {Reading{Tool: tool, Digests: digestsOf(t, "md5", "6536920F263E977244F5711003C75AE6")}, Warn,
			[]string{"X-6 digest_legacy WARN a.txt"}, []string{"1-1a"}},
		"a new digest that holds": {Reading{Tool: tool, Digests: digestsOf(t, "sha256", digest.Of(text).Hex(), "sm3", digest.OfSM3(text).Hex())},
			Open, nil, []string{"1-1a", "X-6"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := pack(t, map[string][]byte{"a.txt": text})
			p.Readings = []Reading{row.reading}
			r := inspect(t, p)
			if got := found(r); r.Overall != row.overall || !slices.Equal(got, row.want) {
				t.Fatalf("overall = %s, findings %q; want %s, %q", r.Overall, got, row.overall, row.want)
			}
			for _, i := range r.Items {
				if slices.Contains(row.passed, i.ID) && (i.Result != Pass || i.Reason != nil) {
					t.Errorf("item %s = %s (%s); want PASS", i.ID, i.Result, i.Code)
				}
			}
			if !slices.Contains(r.Tools, tool) {
				t.Errorf("tools = %v; want the reader's", r.Tools)
			}
		})
	}
	p := pack(t, map[string][]byte{"a.txt": text})
	p.Readings = []Reading{{Tool: tool, Digests: digestsOf(t, "crc32", "00")}}
	if _, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Formats: sharedFormats()}); err == nil {
		t.Error("a digest that cannot be computed was passed over")
	}
}

// TestItemsOfAPackage: what a package describes is held against the scheme in place of the record.
func TestItemsOfAPackage(t *testing.T) {
	p := pack(t, map[string][]byte{"a.txt": []byte("text text\n")})
	p.Items = func(_ int, visit func(Described) error) error {
		for _, path := range []string{"1", "2"} {
			if err := visit(Described{Path: path, Elements: []intake.Element{{Name: "档号", Value: "A-1"}}}); err != nil {
				return err
			}
		}
		return nil
	}
	want := []string{"1-7 code_grammar WARN 1", "1-7 code_grammar WARN 2", "1-8 element_twice FAIL 2", "1-8 codes_unlooked PASS",
		"2-3 element_missing WARN 1", "2-3 element_missing WARN 2", "2-4 element_empty WARN 1", "2-4 element_empty WARN 2"}
	if got := found(inspect(t, p)); !slices.Equal(got, want) {
		t.Errorf("findings %q; want %q", got, want)
	}
	p.Items = func(int, func(Described) error) error { return io.ErrUnexpectedEOF }
	if _, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Formats: sharedFormats()}); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Inspect = %v; want the reader's error", err)
	}
}

// TestRegisteredCodes: an archival code that a registered record has is a finding that names it.
func TestRegisteredCodes(t *testing.T) {
	p := pack(t, map[string][]byte{"a.txt": []byte("text text\n")})
	p.Submission.Records[0].Metadata = []intake.Element{{Name: "档号", Value: "J019-WS·2025·Y- 0001"}}
	p.ID, _ = intake.ID(p.Submission)
	disk := errors.New("disk")
	for name, tt := range map[string]struct {
		number string
		err    error
		want   string
	}{
		"registered":   {"330102-2026-000001-8", nil, "code_registered FAIL"},
		"new":          {"", nil, ""},
		"unread":       {"", ErrUnread, "codes_unread WARN"},
		"disk fails":   {"", disk, ""},
		"nobody looks": {"", nil, "codes_unlooked PASS"},
	} {
		t.Run(name, func(t *testing.T) {
			p.Registered = func(record int, code string) (string, error) {
				if record != 0 || code != "J019-WS·2025·Y-0001" {
					t.Errorf("asked for %q of record %d", code, record)
				}
				return tt.number, tt.err
			}
			if name == "nobody looks" {
				p.Registered = nil
			}
			r, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Now: at(), Formats: sharedFormats()})
			if !errors.Is(err, tt.err) && tt.err == disk {
				t.Fatalf("Inspect = %v", err)
			}
			if tt.err == disk {
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			i := r.Items[slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == "1-8" })]
			got := ""
			for _, f := range i.Findings {
				got += f.Code + " " + string(f.Result)
				if tt.number != "" && !strings.Contains(f.Message.Zh, tt.number) {
					t.Errorf("%+v does not name the record", f.Message)
				}
			}
			if got != tt.want {
				t.Errorf("findings %q; want %q", got, tt.want)
			}
		})
	}
}
