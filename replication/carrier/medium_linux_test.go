package carrier

import (
	"context"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	fusefs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// cachingNode is a file or directory of a FUSE file system that notes which files it was asked to sync.
type cachingNode struct {
	*fusefs.LoopbackNode
	synced *sync.Map
}

func (n *cachingNode) WrapChild(_ context.Context, child fusefs.InodeEmbedder) fusefs.InodeEmbedder {
	return &cachingNode{child.(*fusefs.LoopbackNode), n.synced}
}

func (n *cachingNode) Fsync(context.Context, fusefs.FileHandle, uint32) syscall.Errno {
	n.synced.Store(n.Path(nil), true)
	return 0
}

// LTFS and ntfs-3g never see a syncfs, so what they cache would be lost with the power.
func TestMediumIsSyncedOverFUSE(t *testing.T) {
	below, dir := t.TempDir(), t.TempDir()
	root, err := fusefs.NewLoopbackRoot(below)
	if err != nil {
		t.Fatal(err)
	}
	synced := new(sync.Map)
	options := &fusefs.Options{MountOptions: fuse.MountOptions{DirectMountStrict: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH}}
	server, err := fusefs.Mount(dir, &cachingNode{root.(*fusefs.LoopbackNode), synced}, options)
	if err != nil {
		t.Skipf("FUSE cannot be mounted here: %v", err)
	}
	defer server.Unmount()

	c := described("K-1", Mark{}, Mark{})
	c.Kind, c.Repository = Readable, ""
	m, err := NewMediumWriter(dir, c)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	if _, _, err := m.Add("data/records/1/a.txt", func(w io.Writer) error { _, err := io.WriteString(w, "content"); return err }); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Finish(Contents{}, nil, Extras{}, []byte("instructions")); err != nil {
		t.Fatal(err)
	}

	err = filepath.WalkDir(below, func(name string, e fs.DirEntry, err error) error {
		inside, _ := filepath.Rel(below, name)
		if _, ok := synced.Load(inside); err == nil && !ok && !e.IsDir() {
			t.Errorf("the file system was never asked to sync %s", inside)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
