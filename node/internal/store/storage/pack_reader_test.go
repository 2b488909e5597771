package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// afterCommit calls a function between the commit of a pack and its read-back.
type afterCommit struct {
	chunkstore.Staged
	call func(chunkstore.Name)
}

func (s afterCommit) Commit() (chunkstore.Entry, error) {
	e, err := s.Staged.Commit()
	if err == nil {
		s.call(e.Name)
	}
	return e, err
}

func TestPackReadBackSeesDamage(t *testing.T) {
	content := bytes.Repeat([]byte("pack"), 300_000)
	root, _, err := manifest.LeafRoot(bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(content)
	flipped[len(flipped)/2] ^= 1
	for name, onDisk := range map[string][]byte{"sound": content, "flipped": flipped, "shorter": content[1:], "longer": append(content, 0)} {
		for _, restarted := range []bool{false, true} { // a restart forgets the checksum
			files, err := chunkstore.Create(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			own := &Repository{Files: files, tracked: track(&healingFiles{Files: files})}
			stop := readPacksEarly(t.Context(), own)
			if restarted {
				stop()
			}
			staged, err := own.tracked.Stage(chunkstore.Pack)
			if err != nil {
				t.Fatal(err)
			}
			s := staged.(*trackedStage)
			s.Staged = afterCommit{s.Staged, func(n chunkstore.Name) {
				path := filepath.Join(files.Dir(), "data", n.ID.Hex()[:2], n.ID.Hex())
				if err := errors.Join(os.Remove(path), os.WriteFile(path, onDisk, 0o600)); err != nil {
					t.Fatal(err)
				}
			}}
			if _, err := s.Write(content); err != nil {
				t.Fatal(err)
			}
			pack, err := s.Commit()
			if err != nil {
				t.Fatal(err)
			}
			if n := len(own.tracked.early.Load().wait()); (n == 1) != (name == "sound" && !restarted) {
				t.Errorf("%s, restarted %t: %d packs match their checksum", name, restarted, n)
			}
			got, err := readBackAll(t.Context(), own, own.tracked.unregistered())
			stop()
			want := manifest.File{Name: pack.Name.String(), SizeBytes: int64(len(content)), SHA256: digest.Of(content), LeafRoot: root}
			if name == "sound" && (err != nil || len(got) != 1 || got[0] != want) {
				t.Errorf("sound, restarted %t: %v, %v; want %v", restarted, got, err, want)
			}
			if name != "sound" && (!errors.Is(err, digest.ErrMismatch) || !strings.Contains(err.Error(), want.Name)) {
				t.Errorf("%s, restarted %t: %v; want a mismatch of %s", name, restarted, err, want.Name)
			}
		}
	}
}
