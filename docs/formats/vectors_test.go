package formats

import (
	"bytes"
	"encoding/hex"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/mod/sumdb/note"

	"dengbei/chunkstore/digest"
	"dengbei/node/logbook"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/annual"
	"dengbei/registry/papers/drill"
	"dengbei/registry/tlog"
	"dengbei/replication/manifest"
)

// wantOnPage fails unless text stands on the page; lines of text are indented there as code.
func wantOnPage(t *testing.T, page, text string) {
	t.Helper()
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	plain := strings.ReplaceAll(string(b), "\n    ", "\n")
	if !strings.Contains(plain, text) {
		t.Errorf("%s does not show what the code computes:\n%s", page, text)
	}
}

func TestItemsPage(t *testing.T) {
	const list = `{"salt":"AAAAAAAAAAAAAAAAAAAAAA==","title":"退休审批表","code":"Z109-WS·2024·Y-0001","retention":"permanent"}
{"salt":"AQEBAQEBAQEBAQEBAQEBAQ==","title":"土地登记申请"}
`
	tree, err := item.Read(strings.NewReader(list), nil)
	if err != nil {
		t.Fatal(err)
	}
	root := tree.Root()
	wantOnPage(t, "items.md", list)
	wantOnPage(t, "items.md", hex.EncodeToString(root[:]))
}

func TestLeafPage(t *testing.T) {
	seed := bytes.Repeat([]byte{1}, tlog.SeedSize)
	var digests [][32]byte
	for i := range tlog.RegistrationFieldCount {
		id := tlog.FieldID(i)
		salt, err := tlog.Salt(seed, id)
		if err != nil {
			t.Fatal(err)
		}
		if id == tlog.FieldOrigin || id == tlog.FieldTitle {
			wantOnPage(t, "leaf.md", hex.EncodeToString(salt[:]))
		}
		if id == tlog.FieldOrigin {
			d := tlog.FieldDigest(id, salt, []byte("example.org/log"))
			wantOnPage(t, "leaf.md", hex.EncodeToString(d[:]))
		}
		digests = append(digests, tlog.FieldDigest(id, salt, []byte(id.String())))
		wantOnPage(t, "leaf.md", "`"+id.String()+"`")
	}
	c := tlog.Commit(digests)
	wantOnPage(t, "leaf.md", "`"+hex.EncodeToString(c[:])+"`")
	wantOnPage(t, "leaf.md", hex.EncodeToString(tlog.Leaf(tlog.LeafRegistration, c)))
	wantOnPage(t, "checkpoint.md", tlog.Checkpoint{Origin: "example.org/log", Size: 1, Root: c}.String())
}

// TestCertificatePage verifies the test vector as a reader would copy it from the page.
func TestCertificatePage(t *testing.T) {
	page, err := os.ReadFile("certificate.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Test vector\n")
	blocks := regexp.MustCompile(`(?m)^    .*\n(\n?    .*\n)*`).FindAllString(section, -1)
	if len(blocks) != 2 {
		t.Fatalf("the test vector has %d blocks; want a policy and a certificate", len(blocks))
	}
	indent := regexp.MustCompile(`(?m)^    `)
	policy, err := tlog.ParsePolicy(indent.ReplaceAll([]byte(blocks[0]), nil))
	if err != nil {
		t.Fatal(err)
	}
	raw := indent.ReplaceAll([]byte(blocks[1]), nil)
	if v, err := certificate.Verify(raw, policy); err != nil || !v.Decision.Checked {
		t.Fatalf("Verify = %+v, %v; want it valid, with the decision checked", v, err)
	}
	c, err := certificate.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	commitment := c.Commitment()
	wantOnPage(t, "certificate.md", "| commitment | `"+hex.EncodeToString(commitment[:])+"` |")
	wantOnPage(t, "certificate.md", "file | `"+digest.Of(raw).Hex()+"` |")
	for _, id := range []tlog.FieldID{tlog.FieldNumber, tlog.FieldClass, tlog.FieldTitle} {
		value, _ := c.Value(id)
		wantOnPage(t, "certificate.md", "| `"+id.String()+"` | `"+value+"` |")
	}
}

func TestAnnualReportPage(t *testing.T) {
	f := &annual.Form{Year: 2026, Fonds: "J001", Volumes: 120, Items: 4500, Electronic: 3000, Megabytes: 12345, DigitalRoom: true, ScopeTable: "2024-05-10", Remarks: "另附整改情况"}
	wantOnPage(t, "annual-report.md", string(f.Encode()))
	wantOnPage(t, "annual-report.md", "`"+annual.FileName+"`")
}

func TestLogbookPage(t *testing.T) {
	page, err := os.ReadFile("logbook.md")
	if err != nil {
		t.Fatal(err)
	}
	v := logbook.NewVerifier("330102-2")
	for line := range strings.Lines(string(page)) {
		if entry, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "    {"); ok {
			if err := v.Line([]byte("{" + entry)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if entries, found, err := v.End(); entries != 3 || len(found) > 0 || err != nil {
		t.Errorf("the example has %d entries, %v, %v; want 3 that hold", entries, found, err)
	}
}

func TestTimelinePage(t *testing.T) {
	root, err := hex.DecodeString("55de2ae0fc44b98ffd063a1a4ea2ccbd45d3c5d87b49a0efcbed3ba8d7d76825") // that of the example on the page about checkpoints
	if err != nil {
		t.Fatal(err)
	}
	wantOnPage(t, "timeline.md", string(tlog.TimelineStatement("example.org/log", 1, 1, tlog.Hash(root))))
}

func TestNumberPage(t *testing.T) {
	for _, serial := range []uint64{1, 1234567} {
		n := registry.Number{Authority: "330102", Year: 2026, Serial: serial}
		wantOnPage(t, "registration-number.md", "`"+n.String()+"`")
	}
}

func TestSubmissionPage(t *testing.T) {
	abc := []byte("abc")
	s := &intake.Submission{Registrant: "330102/minzheng", Authority: "330102", Class: "standard", Records: []intake.Record{{
		Title: "二〇二五年收文", Metadata: []intake.Element{{Name: "年度", Value: "2025"}},
		Files: []intake.File{{Path: "a/b.txt", SizeBytes: 3, SHA256: digest.Of(abc), SM3: digest.OfSM3(abc)}},
	}}}
	text, err := intake.Canonical(s)
	if err != nil {
		t.Fatal(err)
	}
	id, err := intake.ID(s)
	if err != nil {
		t.Fatal(err)
	}
	wantOnPage(t, "submission.md", "\n"+string(text))
	wantOnPage(t, "submission.md", "`"+id.Hex()+"`")
}

func TestManifestPage(t *testing.T) {
	file := func(name string, content []byte) manifest.File {
		root, size, err := manifest.LeafRoot(bytes.NewReader(content))
		if err != nil {
			t.Fatal(err)
		}
		return manifest.File{Name: name, SizeBytes: size, SHA256: digest.Of(content), LeafRoot: root}
	}
	abc := []byte("abc")
	pack := file("data/"+digest.Of(abc).Hex(), abc)
	wantOnPage(t, "backup-manifest.md", pack.LeafRoot.String())
	wantOnPage(t, "backup-manifest.md", file("", make([]byte, manifest.LeafBytes+1)).LeafRoot.String())

	files := []manifest.File{file("config", []byte("config bytes")), pack}
	doc, _, err := manifest.Next(manifest.Set{}, "330102-standard-1", strings.Repeat("0", 63)+"1", files, nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := doc.Encode()
	if err != nil {
		t.Fatal(err)
	}
	wantOnPage(t, "backup-manifest.md", string(text))
	wantOnPage(t, "backup-manifest.md", "`"+digest.Of(text).Hex()+"`")
}

func TestPolicyHistoryPage(t *testing.T) {
	log, err := note.NewEd25519VerifierKey("example.org/log", bytes.Repeat([]byte{1}, 32))
	if err != nil {
		t.Fatal(err)
	}
	authority, err := note.NewEd25519VerifierKey("example.org/log/330102/authority", bytes.Repeat([]byte{2}, 32))
	if err != nil {
		t.Fatal(err)
	}
	p, err := tlog.ParsePolicy([]byte("log " + log + "\nquorum none\nauthority 330102 " + authority + "\n"))
	if err != nil {
		t.Fatal(err)
	}
	wantOnPage(t, "policy-history.md", string(p.Format()))
	wantOnPage(t, "policy-history.md", "`"+hex.EncodeToString(p.Leaf())+"`")
}

func TestDrillReports(t *testing.T) {
	read := func(name string) []byte {
		t.Helper()
		b, err := os.ReadFile("../examples/drill/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	policy, err := tlog.ParsePolicy(read("policy.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]drill.Result{"1-whole.txt": drill.Back, "3-sabotaged.txt": drill.Failed, "4-healed.txt": drill.Back} {
		if r, err := drill.Verify(read(name), policy); err != nil || r.Result() != want {
			t.Errorf("%s: %+v, %v; want %s", name, r, err, want)
		}
	}
}
