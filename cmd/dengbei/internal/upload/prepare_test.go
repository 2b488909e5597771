package upload

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/packing"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// sink collects what a submission sends.
type sink struct {
	files map[[2]uint32]*bytes.Buffer
	ended int
}

func (s *sink) Send(m *nodepb.SubmitRequest) error {
	f := m.GetFile()
	key := [2]uint32{f.GetRecord(), f.GetFile()}
	if s.files[key] == nil {
		s.files[key] = &bytes.Buffer{}
	}
	s.files[key].Write(f.GetData())
	if f.GetLast() {
		s.ended++
	}
	return nil
}

func packFolders(t *testing.T, folders ...string) *Prepared {
	t.Helper()
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	p, err := Prepare(t.Context(), Request{Folders: folders, Class: DefaultClass}, Sender{Registrant: identity.Subject{Code: "330102", Account: "unit"}, Signing: key})
	if err != nil {
		t.Fatal(err)
	}
	if !ed25519.Verify(key.Public().(ed25519.PublicKey), registry.SubmissionStatement(p.ID.Bytes()), p.signature) {
		t.Error("the signature is not over the submission statement")
	}
	return p
}

func TestParcelSendsEveryFileInOrder(t *testing.T) {
	defer goleak.VerifyNone(t)
	dir := t.TempDir()
	big := bytes.Repeat([]byte("0123456789abcdef"), sendBytes/8) // two messages
	clitest.WriteFile(t, filepath.Join(dir, "一", "空.txt"), nil)
	clitest.WriteFile(t, filepath.Join(dir, "一", "大.bin"), big)
	clitest.WriteFile(t, filepath.Join(dir, "二", "a.txt"), []byte("a"))
	p := packFolders(t, filepath.Join(dir, "一"), filepath.Join(dir, "二"))
	if got := p.Submission.Records[0].Title; got != "一" {
		t.Errorf("title %q; want the folder's name", got)
	}
	s := &sink{files: map[[2]uint32]*bytes.Buffer{}}
	var sent int64
	if err := p.sendFiles(s, nil, func(n int64) { sent = n }); err != nil {
		t.Fatal(err)
	}
	if s.ended != 3 || sent != p.SizeBytes || p.Files != 3 {
		t.Errorf("%d files ended, %d bytes; want 3 and %d", s.ended, sent, p.SizeBytes)
	}
	for i, r := range p.Submission.Records {
		for j, f := range r.Files {
			want, err := os.ReadFile(filepath.Join(p.sources[i].Root, f.Path))
			if err != nil || !bytes.Equal(s.files[[2]uint32{uint32(i), uint32(j)}].Bytes(), want) {
				t.Errorf("record %d, file %s: other bytes were sent (%v)", i, f.Path, err)
			}
		}
	}
}

func TestParcelRefusesAFileThatChangedAfterItWasRead(t *testing.T) {
	defer goleak.VerifyNone(t)
	for _, tt := range []struct {
		name   string
		change func(path string) error
	}{
		{"it grew", func(p string) error { return os.WriteFile(p, []byte("longer than it was"), 0o644) }},
		{"it shrank", func(p string) error { return os.Truncate(p, 1) }},
		{"it is gone", os.Remove},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			file := filepath.Join(dir, "a.txt")
			clitest.WriteFile(t, file, []byte("as it was"))
			p := packFolders(t, dir)
			if err := tt.change(file); err != nil {
				t.Fatal(err)
			}
			err := p.sendFiles(&sink{files: map[[2]uint32]*bytes.Buffer{}}, nil, func(int64) {})
			var rule *intake.RuleError
			if !errors.As(err, &rule) || rule.Rule != intake.RuleContent || rule.Item != "a.txt" {
				t.Errorf("sendFiles() = %v; want rule %s on a.txt", err, intake.RuleContent)
			}
		})
	}
}

// TestParcelOfABag: a bag is handed in byte for byte, with what it says of itself in the description; a broken one is not.
func TestParcelOfABag(t *testing.T) {
	bag := filepath.Join(t.TempDir(), "2025年收文")
	clitest.WriteFile(t, filepath.Join(bag, "bagit.txt"), []byte("BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"))
	clitest.WriteFile(t, filepath.Join(bag, "manifest-md5.txt"), []byte("5d41402abc4b2a76b9719d911017c592  data/a.txt\n"))
	clitest.WriteFile(t, filepath.Join(bag, "bag-info.txt"), []byte("年度: 2025\n"))
	clitest.WriteFile(t, filepath.Join(bag, "data/a.txt"), []byte("hello"))
	r := packFolders(t, bag).Submission.Records[0]
	if r.Form != "bagit" || r.Title != "2025年收文" || len(r.Files) != 4 || r.Terms().Formed != 2025 {
		t.Errorf("record = %+v", r)
	}
	clitest.WriteFile(t, filepath.Join(bag, "data/a.txt"), []byte("HELLO"))
	_, err := Prepare(t.Context(), Request{Folders: []string{bag}, Class: DefaultClass}, Sender{})
	if !IsRefusedInput(err) || !strings.Contains(err.Error(), "RFC 8493 3) data/a.txt: the md5 digest is not the one in manifest-md5.txt") {
		t.Errorf("a changed bag gives %v", err)
	}
}

// What goes ahead describes the same submission as the whole package.
func TestParcelOfACatalogue(t *testing.T) {
	folder := filepath.Join(t.TempDir(), "2025年收文")
	clitest.WriteFile(t, filepath.Join(folder, "正文 100%.txt"), []byte("first"))
	clitest.WriteFile(t, filepath.Join(folder, "附件", "a.txt"), []byte("second"))
	r, err := packing.Pack(t.Context(), packing.Order{Folder: folder, Target: folder + "-移交包", Layout: packing.Bag, Catalogue: true, Lang: "zh-CN",
		Slip: packing.Slip{Unit: "市民政局"}, Now: time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)})
	if err != nil || r.Catalogue == "" {
		t.Fatalf("Pack = %+v, %v", r, err)
	}
	whole, ahead := packFolders(t, r.Package), packFolders(t, r.Catalogue)
	if whole.ID != ahead.ID || whole.holes || !ahead.holes {
		t.Errorf("the catalogue describes\n%s\nthe package\n%s", ahead.Encoded, whole.Encoded)
	}
	if here, all := len(ahead.localPart(nil).known), len(whole.localPart(nil).known); here != all-2 {
		t.Errorf("%d of %d files are here; want all but the payload", here, all)
	}

	// On discs it is the same package again.
	onDiscs := filepath.Join(t.TempDir(), filepath.Base(r.Package))
	if r, err = packing.Pack(t.Context(), packing.Order{Folder: folder, Target: onDiscs, Layout: packing.Bag, DiscBytes: 1 << 30, Lang: "zh-CN",
		Slip: packing.Slip{Unit: "市民政局"}, Now: time.Date(2026, 3, 2, 9, 0, 0, 0, time.UTC)}); err != nil {
		t.Fatal(err)
	}
	if again := packFolders(t, r.Catalogue); again.ID != whole.ID {
		t.Errorf("the catalogue of the discs describes\n%s\nthe package\n%s", again.Encoded, whole.Encoded)
	}
}

func TestParcelOfAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "报告.pdf")
	clitest.WriteFile(t, path, []byte("one file"))
	p := packFolders(t, path)
	if r := p.Submission.Records[0]; r.Title != "报告" || len(r.Files) != 1 || r.Files[0].Path != "报告.pdf" || r.Form != "" {
		t.Errorf("record = %+v", r)
	}
	got := &sink{files: map[[2]uint32]*bytes.Buffer{}}
	if err := p.sendFiles(got, nil, func(int64) {}); err != nil {
		t.Error(err)
	}
}

func TestWhatIsClassifiedStaysHereAsAFolderToo(t *testing.T) {
	dir := t.TempDir()
	clitest.WriteFile(t, filepath.Join(dir, "目录.csv"), []byte("题名,密级\n通知,机密\n"))
	clitest.WriteFile(t, filepath.Join(dir, "通知.txt"), []byte("正文"))
	from, err := readSource(t.Context(), dir, nil, Sender{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := (Request{Form: "folder"}).record(t.Context(), 0, from, Sender{}); !errors.Is(err, intake.ErrRule) {
		t.Errorf("record = %v; want a refusal", err)
	}
}
