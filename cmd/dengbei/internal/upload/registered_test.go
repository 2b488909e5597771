package upload

import (
	"context"
	"crypto/ed25519"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// centreWith has registered one submission.
type centreWith struct {
	nodepb.SubmissionsClient
	id string
}

func (c centreWith) Show(_ context.Context, req *nodepb.ShowSubmissionRequest, _ ...grpc.CallOption) (*nodepb.Submission, error) {
	if req.GetId() != c.id {
		return nil, registry.ErrNotFound
	}
	return &nodepb.Submission{Numbers: []string{"330102-2026-000001-1"}}, nil
}

func TestRecordOfRelease05KeepsItsID(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.txt"), []byte("a"), 0o600); err != nil {
		t.Fatal(err)
	}
	former := packFolders(t, dir).ID // that release dropped the mapping

	d := Request{Folders: []string{dir}, Class: DefaultClass, Columns: map[string]string{"级别": "密级"}}
	k := Sender{Registrant: identity.Subject{Code: "330102", Account: "unit"}, Signing: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	for registered, want := range map[string]bool{former.Hex(): true, "another": false} {
		k.Centre = centreWith{id: registered}
		if p, err := Prepare(t.Context(), d, k); err != nil || (p.ID == former) != want {
			t.Errorf("with %s registered: %v; want the former ID: %t", registered, err, want)
		}
	}
}

func TestAFolderWithNULInACellKeepsItsID(t *testing.T) {
	dir := t.TempDir()
	catalogue := "档号,题名,保管期限,责任者\nA-1," + strings.Repeat("通知", 50) + ",永久,县\x00政府\n"
	for name, content := range map[string]string{"A-1.txt": "a", "目录.csv": catalogue} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	registered := packFolders(t, dir).Submission
	elements := registered.Records[0].Metadata
	elements[slices.Index(elements, intake.Element{Name: "责任者", Value: "县政府"})].Value = "县\x00政府" // as release 0.5 read it
	former, err := intake.ID(registered)
	if err != nil {
		t.Fatal(err)
	}

	k := Sender{Registrant: identity.Subject{Code: "330102", Account: "unit"}, Signing: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
	k.Centre = centreWith{id: former.Hex()}
	if p, err := Prepare(t.Context(), Request{Folders: []string{dir}, Class: DefaultClass}, k); err != nil || p.ID != former {
		t.Errorf("it has another ID, or fails: %v", err)
	}
}
