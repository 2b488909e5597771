package integration

import (
	"archive/zip"
	"bytes"
	"crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// duplicates inspects a submission and returns what it says of archival codes that are registered.
func (c *testCentre) duplicates(t *testing.T, id digest.Digest) string {
	t.Helper()
	if err := c.Pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	b, err := c.Quarantine.Report(id)
	if err != nil {
		t.Fatal(err)
	}
	report, err := fournature.ParseReport(b)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, f := range report.Items[slices.IndexFunc(report.Items, func(i fournature.ItemResult) bool { return i.ID == "1-8" })].Findings {
		if strings.HasPrefix(f.Code, "code") {
			found = append(found, f.Code+" "+f.Params["value"]+" "+f.Params["number"])
		}
	}
	return strings.Join(found, ", ")
}

// TestCodesAreRegisteredOnce: an archival code is for one record of a fonds in force, whether it stands in the record's metadata or in its catalogue.
func TestCodesAreRegisteredOnce(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for id, fonds := range map[string]string{"330000/unit": "J001", "330000/office": "J001", "330000/other": "J002"} {
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Replace: id == "330000/unit", Registrant: &registrypb.Registrant{
			Id: id, Authority: "330000", Name: id, Fonds: fonds, PublicKey: c.Unit.Public().(ed25519.PublicKey), CredentialSha256: digest.Of([]byte(id)).Bytes(),
		}}}})
	}
	now := time.Now()
	one := func(unit, code, amends, content string) digest.Digest {
		t.Helper()
		return c.Hand(t, unit, intake.Record{Title: content, Amends: amends, Metadata: []intake.Element{{Name: "档号", Value: code}}}, "正文.txt", content, now)
	}
	catalogue := func(content string) digest.Digest {
		t.Helper()
		return c.Hand(t, "330000/unit", intake.Record{Title: content, Form: "table+zip"}, "a.zip", zipOf(t, "目录.csv", "档号,题名\nJ001-WS-0002,"+content+"\nJ001-WS-0003,x\n", "J001-WS-0002.txt", "text", "J001-WS-0003.txt", "text"), now)
	}
	first := c.Number(t, one("330000/unit", "J001-WS-0001", "", "first"))
	items := c.Number(t, catalogue("items"))
	conversion := intake.Record{Title: "converted", Converts: first, Metadata: []intake.Element{{Name: "档号", Value: "J001-WS-0001"}}}
	if behind, err := c.FileLists.IsBehind(t.Context(), "330000/unit"); behind || err != nil {
		t.Errorf("a moment after the registration: behind is %t, %v", behind, err)
	}
	c.Catalogued(t)
	for name, tt := range map[string]struct {
		id   digest.Digest
		want string
	}{
		"the same code, with a blank":        {one("330000/unit", "J001-WS- 0001", "", "second"), "code_registered J001-WS-0001 " + first},
		"a code from a catalogue":            {one("330000/unit", "J001-WS-0003", "", "third"), "code_registered J001-WS-0003 " + items},
		"a new code":                         {one("330000/unit", "J001-WS-0004", "", "fourth"), ""},
		"an amendment":                       {one("330000/unit", "J001-WS-0001", first, "fifth"), ""},
		"a conversion":                       {c.Hand(t, "330000/unit", conversion, "正文.txt", "converted", now), ""},
		"another unit of the fonds":          {one("330000/office", "J001-WS-0001", "", "sixth"), "code_registered J001-WS-0001 " + first},
		"another fonds":                      {one("330000/other", "J001-WS-0001", "", "seventh"), ""},
		"a catalogue that is handed in anew": {catalogue("anew"), "code_registered J001-WS-0002 " + items + ", code_registered J001-WS-0003 " + items},
	} {
		if got := c.duplicates(t, tt.id); got != tt.want {
			t.Errorf("%s: %q; want %q", name, got, tt.want)
		}
	}

	// What is registered and handed in again, because it was lost, is not inspected, and has its codes all the same.
	c.EmptyQuarantine(t)
	again := catalogue("items")
	if err := c.Pipeline.Inspect(t.Context(), again); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(c.Quarantine.RecordDir(again, 0), intake.BagCodes)); err != nil || string(b) != "J001-WS-0002\nJ001-WS-0003\n" {
		t.Errorf("codes of a record that comes back: %q, %v", b, err)
	}
}

// TestCodeThatManyHave: units that number their records from 1 have the same codes, and hide nobody's second one.
func TestCodeThatManyHave(t *testing.T) {
	fixture.Slow(t)
	if testing.Short() {
		t.Skip("registers some hundred records")
	}
	t.Parallel()
	c := newTestCentre(t)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: &registrypb.Registrant{
		Id: "330000/other", Authority: "330000", Name: "other", Fonds: "J002", PublicKey: c.Unit.Public().(ed25519.PublicKey),
		CredentialSha256: digest.Of([]byte("other")).Bytes(),
	}}}})
	coded := func(title string) intake.Record {
		return intake.Record{Title: title, Metadata: []intake.Element{{Name: "档号", Value: "1"}}}
	}
	const deliveries, each = 6, 43
	for n := range deliveries {
		sub := &intake.Submission{Registrant: "330000/other", Authority: "330000", Note: fmt.Sprint(n)}
		for range each {
			rec := coded("other")
			rec.Files = []intake.File{{Path: "a.txt", SizeBytes: 1, SHA256: digest.Of([]byte("x")), SM3: digest.OfSM3([]byte("x"))}}
			sub.Records = append(sub.Records, rec)
		}
		id, signature := c.Sign(t, sub)
		in, err := c.Quarantine.Receive(sub, signature, time.Now())
		for i := range sub.Records {
			if err == nil {
				err = in.Put(t.Context(), i, "a.txt", strings.NewReader("x"))
			}
		}
		if err == nil {
			err = in.Commit(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
		c.Inspected(t, id, "PASS")
		must(t, c.Pipeline.SetState(id, func(s *intake.State) error { // one unit stands for many, so no officer could accept it
			s.Phase, s.DecidedBy = intake.Accepted, c.Officer("registrar").String()
			return nil
		}))
	}
	c.Register(t)
	c.Catalogued(t)
	number := c.Number(t, c.Hand(t, "330000/unit", coded("first"), "a.txt", "first", time.Now()))
	c.Catalogued(t)
	want := "code_registered 1 " + number
	second := c.Hand(t, "330000/unit", coded("second"), "a.txt", "second", time.Now())
	if got := c.duplicates(t, second); got != want || !strings.Contains(number, "-000259-") {
		t.Errorf("after %d records with the same code: %q; want %q", deliveries*each, got, want)
	}
}

// zipOf returns a ZIP file of entries, name and content by turns.
func zipOf(t *testing.T, entries ...string) string {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(entries); i += 2 {
		w, err := z.Create(entries[i])
		if err == nil {
			_, err = w.Write([]byte(entries[i+1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.String()
}
