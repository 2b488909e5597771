package integration

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/approval"
	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// arrival is an item with one finding, or with none. Each way in gives it a second file of its own.
type arrival struct {
	finding       string
	name, content string // of the file with the finding
	code, term    string
	correction    string // that has the same finding, if one can
}

func arrivals(t *testing.T) []arrival {
	signed, _, err := structuretest.SignedPDF("某局")
	must(t, err)
	packed := func(content string) string { return zipOf(t, "内层.dat", zipOf(t, "a.txt", content)) }
	mail := "From: a@example.org\r\nTo: b@example.org\r\nSubject: x\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n" +
		"--b\r\nContent-Type: application/octet-stream\r\nContent-Disposition: attachment; filename=a.txt\r\n\r\n布防\r\n--b--\r\n"

	return []arrival{
		{finding: "none", name: "a.txt", content: "平常", correction: "题名=平常"},
		{finding: "secrecy mark", name: "a.txt", content: "机密★10年\n通知\n", correction: "题名=机密★10年"},
		{finding: "purged", name: "a.txt", content: "布防"},
		{finding: "purged, in two archives", name: "a.zip", content: packed("布防")},
		{finding: "purged, in an e-mail", name: "a.eml", content: mail},
		{finding: "purged with its archive", name: "a.txt", content: "附图"},
		{finding: "refused", name: "a.txt", content: "病历"},
		{finding: "refused, in two archives", name: "a.zip", content: packed("病历")},
		{finding: "refused with its archive", name: "a.txt", content: "化验单"},
		{finding: "broken signature", name: "a.pdf", content: strings.Replace(string(signed), "%PDF-1.7", "%PDF-1.6", 1)},
		{finding: "ambiguous term", term: "1", correction: "保管期限=1"},
		{finding: "registered code", code: "A-1", correction: "档号=A-1"},
		{finding: "code in lower case", code: "a-2", correction: "档号=a-2"},
		{finding: "corrected code", code: "A-9", correction: "档号=A-9"},
	}
}

// folder returns the item with its catalogue. free is its code unless that is the finding.
func (a arrival) folder(free string) map[string]string {
	code := cmp.Or(a.code, free)
	files := map[string]string{
		"目录.csv": fmt.Sprintf("档号,题名,年度,保管期限\n%s,通知,1990,%s\n", code, cmp.Or(a.term, "永久")), code + "/正文.txt": free,
	}
	if a.name != "" {
		files[code+"/"+a.name] = a.content
	}
	return files
}

func bagOf(payload map[string]string) map[string]string {
	files := map[string]string{"bagit.txt": "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"}
	for path, content := range payload {
		files["data/"+path] = content
		files["manifest-sha256.txt"] += digest.Of([]byte(content)).Hex() + "  data/" + path + "\n"
	}
	return files
}

func acceptAll(t *testing.T, c *servicetest.Centre) {
	must(t, c.Cluster.SignApproval(approval.Policy{Name: "all", Registrant: "*", Results: []string{"PASS", "WARN"}, ValidUntil: time.Now().Add(time.Hour)}))
}

// withHistory returns a centre that has purged, refused and registered what [arrivals] repeat, and a record in its custody.
func withHistory(t *testing.T, scheme string) (*holdings, *registrypb.Record) {
	h := newHoldings(t, 0, func(c *config.Config) { c.Inspection.Scheme = scheme })
	h.RealReports = true
	purged := h.Delivered(t, intake.Record{Title: "甲"}, map[string]string{"a.txt": "布防", "b.zip": zipOf(t, "b.txt", "附图")})
	rec := h.Delivered(t, intake.Record{Title: "乙", Form: "table"}, amendedTable("A-1,一,a.txt", "A-2,二,b.txt", "A-3,三,c.txt", "A-4,四,d.txt"))
	h.ListItems(t)
	h.FinishPurge(t, h.Block(t, purged.GetNumber()))
	h.Transferred(t, rec.GetNumber())
	h.Corrected(t, servicetest.ItemID(rec, 3), "档号=A-9")

	refused := h.Submitted(t, intake.Record{Title: "丙"}, map[string]string{"a.txt": "病历", "b.zip": zipOf(t, "b.txt", "化验单")})
	must(t, h.Pipeline.Inspect(h.ctx, refused), h.Pipeline.Decide(refused, "refuse", h.Officer("registrar"), []string{"不得登记"}))
	acceptAll(t, h.Centre)
	return h, rec
}

func TestNoWayInPassesAFinding(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	emptied := filepath.Join(t.TempDir(), "scheme.yaml")
	must(t, os.WriteFile(emptied, []byte("link: BC\nversion: x\nothers: [2-1]\n"), 0o600))

	for name, scheme := range map[string]string{"default": "", "emptied": emptied} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, rec := withHistory(t, scheme)
			want := func(way string, a arrival, passed bool) {
				if passed != (a.finding == "none") {
					t.Errorf("%s with the finding %q: passed without an officer is %t", way, a.finding, passed)
				}
			}

			all := arrivals(t)
			for i, a := range all {
				want("a folder", a, h.acceptsAlone("table", a.folder(fmt.Sprint("F-", i))))
				want("a bag", a, h.acceptsAlone("bagit", bagOf(a.folder(fmt.Sprint("B-", i)))))
				want("a ZIP file", a, h.acceptsAlone("table+zip", servicetest.Zipped(t, a.folder(fmt.Sprint("Z-", i)))))
				if a.correction != "" {
					want("a correction", a, h.correctsAlone(servicetest.ItemID(rec, 4), a.correction))
				}
			}

			h.register()
			for i, a := range all {
				if a.name != "" {
					want("a scan of a take-over", a, h.scansAlone(rec, a))
				}
				want("an import", a, h.importsAlone(a.folder(fmt.Sprint("I-", i))))
			}
		})
	}
}

func (h *holdings) acceptsAlone(form string, files map[string]string) bool {
	id := h.Submitted(h.t, intake.Record{Title: "通知", Form: form}, files)
	if h.Pipeline.Inspect(h.ctx, id) != nil { // the pipeline's job may have been first
		must(h.t, h.Pipeline.Inspect(h.ctx, id))
	}
	phase := h.State(h.t, id).Phase
	if phase == intake.Received {
		h.t.Errorf("the inspection of %v has missed what the decision has found", slices.Sorted(maps.Keys(files)))
	}
	return phase == intake.Accepted || phase == intake.Snapshotted || phase == intake.Registered
}

func (h *holdings) correctsAlone(id, change string) bool {
	s, officer := correction.Server{Service: h.Corrections}, h.Caller(h.t, "registrar", identity.Registrar)
	req, err := s.Check(officer, servicetest.CorrectionOf(id, change))
	return err == nil && errorOf(s.Correct(officer, req)) == nil
}

func (h *holdings) scansAlone(rec *registrypb.Record, a arrival) bool {
	file := intake.File{Path: a.name, SizeBytes: int64(len(a.content)), SHA256: digest.Of([]byte(a.content)), SM3: digest.OfSM3([]byte(a.content))}
	outcomes, err := h.Rescan.Register(h.ctx, rescan.Batch{
		Record: rec.GetNumber(), Reason: "漏页", By: h.Officer("registrar"), Scans: []rescan.Scan{{Ordinal: 1, Files: []intake.File{file}}},
		Open: func(string) (io.ReadCloser, error) { return memoryFile{strings.NewReader(a.content)}, nil },
	}, h.Officer("deputy"))
	must(h.t, err)
	return outcomes[0] == rescan.Registered
}

func (h *holdings) importsAlone(files map[string]string) bool {
	must(h.t, os.RemoveAll(h.folder))
	for name, content := range files {
		path := filepath.Join(h.folder, name)
		must(h.t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600))
	}

	before := len(h.records())
	h.forget("")
	if h.plan(""); h.imports.CheckStart(h.ctx, h.request()) == nil {
		h.start()
		h.run()
	}
	return len(h.records()) > before
}
