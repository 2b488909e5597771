package fournature

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

func reportOfFiles(count int) *Report {
	r := &Report{Schema: Schema, Items: []ItemResult{{ID: "3-3", Findings: []Finding{{Path: filesMember, Params: map[string]string{"files": "["}}}}}}
	for i := range count {
		r.Files = append(r.Files, FileFormat{Path: fmt.Sprintf("卷<%d>\n.txt", i), Size: 4096, Registry: "pronom", ID: "x-fmt/111", Name: "Plain Text File",
			MIME: "text/plain", Basis: "extension match txt; text match ASCII"})
	}
	return r
}

func TestAReportIsEncodedAsTheLibraryWouldDoItAtOnce(t *testing.T) {
	empty := reportOfFiles(0)
	empty.Files = []FileFormat{}
	for _, r := range []*Report{reportOfFiles(0), empty, reportOfFiles(1), reportOfFiles(3)} {
		var want bytes.Buffer
		enc := json.NewEncoder(&want)
		enc.SetEscapeHTML(false)
		got, err := r.Encode()
		if err := errors.Join(err, enc.Encode(r)); err != nil || !bytes.Equal(got, want.Bytes()) {
			t.Fatalf("Encode = %s, %v; want %s", got, err, &want)
		}

		indented, _ := json.MarshalIndent(r, "", " ")
		for _, text := range [][]byte{got, indented} {
			if again, err := ParseReport(text); err != nil || !reflect.DeepEqual(again, r) {
				t.Errorf("ParseReport(%s) = %+v, %v", text, again, err)
			}
		}
	}
}

func TestDamageAmongTheFilesOfAReportIsFound(t *testing.T) {
	text, _ := reportOfFiles(2).Encode()
	for _, change := range [][2]string{{`"mime"`, `"mine"`}, {`ASCII"},{`, `ASCII"}{`}, {"]}\n", "]}}\n"}, {"]}\n", "}}\n"}, {"]}\n", ",]}\n"}, {"]}\n", ""}} {
		if _, err := ParseReport([]byte(strings.Replace(string(text), change[0], change[1], 1))); !errors.Is(err, ErrSyntax) {
			t.Errorf("ParseReport with %q for %q = %v; want ErrSyntax", change[1], change[0], err)
		}
	}
}

func TestALongReportIsNotCopiedOnItsWay(t *testing.T) {
	if testing.Short() {
		t.Skip("it counts allocations, and the race detector makes pools drop their buffers")
	}
	r := reportOfFiles(10_000)
	var before, encoded, parsed runtime.MemStats
	runtime.ReadMemStats(&before)
	text, errEncode := r.Encode()
	runtime.ReadMemStats(&encoded)
	_, errParse := ParseReport(text)
	runtime.ReadMemStats(&parsed)
	if err := errors.Join(errEncode, errParse); err != nil {
		t.Fatal(err)
	}

	writing, reading := encoded.TotalAlloc-before.TotalAlloc, parsed.TotalAlloc-encoded.TotalAlloc
	if most := uint64(3 * len(text)); writing > most || reading > most {
		t.Errorf("%d bytes allocated to encode and %d to parse a report of %d", writing, reading, len(text))
	}
}
