package upload

import (
	"context"
	"crypto/ed25519"
	"os"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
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
