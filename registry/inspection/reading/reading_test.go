package reading

import (
	"archive/zip"
	"bytes"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// TestFaultsOfManyRecords: a report lists a thousand findings of an item, and so many are kept, however many records have them.
func TestFaultsOfManyRecords(t *testing.T) {
	const records = 3
	bag := map[string]string{
		"bagit.txt":           "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n",
		"data/a.txt":          "hello",
		"manifest-sha256.txt": strings.Repeat("rubbish\n", fournature.MaxFindings),
	}
	s := &intake.Submission{}
	for range records {
		r := intake.Record{Title: "bag", Form: "bagit"}
		for _, name := range []string{"bagit.txt", "data/a.txt", "manifest-sha256.txt"} {
			r.Files = append(r.Files, intake.File{Path: name, SizeBytes: int64(len(bag[name]))})
		}
		s.Records = append(s.Records, r)
	}
	p := fournature.Package{Submission: s, Open: func(_ int, path string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(bag[path])), nil
	}}
	if err := Add(t.Context(), &p); err != nil {
		t.Fatal(err)
	}
	if m := p.Readings[0].Faults[0].Finding.Message; !strings.HasSuffix(m.En, "(RFC 8493 2.1.3)") || !strings.HasSuffix(m.Zh, "（RFC 8493 2.1.3）") {
		t.Errorf("the first fault says %+v; want the clause that is broken", m)
	}
	kept, omitted := 0, 0
	for _, r := range p.Readings {
		for _, f := range r.Faults {
			if f.Finding.Code == "bag_line" {
				kept++
			}
		}
		omitted += r.Omitted["1-13"]
	}
	if kept != fournature.MaxFindings || omitted < (records-1)*fournature.MaxFindings {
		t.Errorf("%d faults are kept, %d omitted", kept, omitted)
	}
}

// TestFilesWithinAPackage: what is handed in as one ZIP file is looked at file by file.
func TestFilesWithinAPackage(t *testing.T) {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, f := range [][2]string{{"收文/1.txt", "机密★10年\n关于某事的通知\n"}, {"收文/2.txt", "\x89PNG\r\n\x1a\n" + strings.Repeat("x", 3<<20)}, {"收文/3.xml", `<?xml version="1.0"?><!DOCTYPE a [<!ENTITY x SYSTEM "other.xml">]><a>&x;</a>`}} {
		w, err := z.Create(f[0])
		if err == nil {
			_, err = io.WriteString(w, f[1])
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	s := &intake.Submission{Registrant: "330102/unit", Authority: "330102", Records: []intake.Record{{Title: "收文", Form: "zip", Files: []intake.File{
		{Path: "收文.zip", SizeBytes: int64(b.Len()), SHA256: digest.Of(b.Bytes()), SM3: digest.OfSM3(b.Bytes())}}}}}
	p := fournature.Package{Submission: s, Open: func(int, string) (io.ReadCloser, error) {
		return struct {
			*bytes.Reader
			io.Closer
		}{bytes.NewReader(b.Bytes()), io.NopCloser(nil)}, nil
	}}
	if err := Add(t.Context(), &p); err != nil {
		t.Fatal(err)
	}
	scheme, err := fournature.SchemeOf(fournature.Transfer)
	if err != nil {
		t.Fatal(err)
	}
	report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Now: time.Unix(0, 0)})
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, i := range report.Items {
		for _, f := range i.Findings {
			found[f.Path] += i.ID + " " + f.Code + ";"
		}
	}
	for path, want := range map[string]string{"收文.zip/收文/1.txt": "X-2 secrecy_mark_text;", "收文.zip/收文/2.txt": "3-4 structure_damaged;", "收文.zip/收文/3.xml": "3-8 xml_entities;"} {
		if !strings.Contains(found[path], want) {
			t.Errorf("found in %s: %q; want %q", path, found[path], want)
		}
	}
	if len(report.Files) != 4 {
		t.Errorf("the report names %d files; want the package and three in it", len(report.Files))
	}
}

// TestInspectionOfABag: what the reader of a form finds stands in the inspection's report, and the bag's own digests are held against the bytes.
func TestInspectionOfABag(t *testing.T) {
	bag := map[string]string{
		"bagit.txt":        "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n",
		"data/a.txt":       "hello",
		"manifest-md5.txt": "5d41402abc4b2a76b9719d911017c592  data/a.txt\n",
	}
	inspect := func() map[string]fournature.Result {
		s := &intake.Submission{Registrant: "330102/unit", Authority: "330102", Records: []intake.Record{{Title: "bag", Form: "bagit"}}}
		for _, name := range []string{"bagit.txt", "data/a.txt", "manifest-md5.txt"} {
			b := []byte(bag[name])
			s.Records[0].Files = append(s.Records[0].Files, intake.File{Path: name, SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
		}
		id, err := intake.ID(s)
		if err != nil {
			t.Fatal(err)
		}
		p := fournature.Package{ID: id, Submission: s, Open: func(_ int, path string) (io.ReadCloser, error) {
			c, ok := bag[path]
			if !ok {
				return nil, fs.ErrNotExist
			}
			return io.NopCloser(strings.NewReader(c)), nil
		}}
		if err := Add(t.Context(), &p); err != nil {
			t.Fatal(err)
		}
		scheme, err := fournature.SchemeOf(fournature.Transfer)
		if err != nil {
			t.Fatal(err)
		}
		report, err := fournature.Inspect(t.Context(), p, scheme, fournature.Options{Now: time.Unix(0, 0)})
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(report.Tools, func(tool fournature.Tool) bool { return tool.Data == "bagit" }) {
			t.Errorf("tools = %+v", report.Tools)
		}
		results := map[string]fournature.Result{}
		for _, i := range report.Items {
			results[i.ID] = i.Result
		}
		return results
	}
	if r := inspect(); r["1-13"] != fournature.Pass || r["2-11"] != fournature.Pass || r["1-1a"] != fournature.Pass || r["X-6"] != fournature.Warn {
		t.Errorf("a good bag: %v", r)
	}
	bag["data/a.txt"] = "HELLO"
	if r := inspect(); r["1-1a"] != fournature.Fail {
		t.Errorf("a changed file: %v", r)
	}
	bag["manifest-md5.txt"] = "rubbish\n"
	if r := inspect(); r["1-13"] != fournature.Fail || r["2-11"] != fournature.Fail {
		t.Errorf("a broken manifest: %v", r)
	}
}
