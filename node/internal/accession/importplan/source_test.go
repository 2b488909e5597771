//go:build unix

package importplan

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"

	"dengbei/node/config"
	"dengbei/node/internal/accession/importfolder"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func TestOnlyAllowedFoldersAreASource(t *testing.T) {
	h := newHoldings(t, "档号,题名\nA1-1,甲\n", "A1-1.jpg", "volume/repository/config", "keys/web.key", "other/x")
	outside := t.TempDir()
	h.must(os.Symlink(outside, h.path("link")))
	h.must(os.Symlink(h.path("volume"), filepath.Join(outside, "volume")))
	h.cfg.Volumes, h.cfg.WebKey = []config.Volume{{Path: filepath.Join(outside, "volume")}}, h.path("keys/web.key")
	for _, folder := range []string{outside, "scans", h.path("../.."), h.path("link"), h.path("."), h.path("volume"), h.path("volume/repository"), h.path("keys")} {
		if _, err := OpenSource(t.Context(), h.cfg, folder); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("OpenSource(%s): %v; want it invalid", folder, err)
		}
	}
	list, err := Browse(t.Context(), h.cfg, h.path("."))
	if h.must(err); !slices.Equal(list.Folders, []string{h.path("other")}) || !slices.Equal(list.Tables, h.settings.Catalogues) {
		t.Errorf("Browse = %v; want one folder and the catalogue", list)
	}
}

func TestBindMountsAreProtected(t *testing.T) {
	const table = "1 0 8:1 / / rw\n2 1 8:1 /var/lib/data/keys /nas/a\\040b rw\n3 1 8:1 /var /nas/var rw\n4 1 8:2 / /nas/other rw\n5 1 8:1 /srv /nas/srv rw\n"
	got := slices.Compact(importfolder.WithBindMounts([]string{"/var/lib/data"}, table))
	if want := []string{"/var/lib/data", "/nas/a b", "/nas/var/lib/data"}; !slices.Equal(got, want) {
		t.Errorf("protected are %q; want %q", got, want)
	}
}

func TestLinksAndPipesAreNotOpened(t *testing.T) {
	h := newHoldings(t, "档号,题名\nA1-1,甲\nA1-2,乙\n", inGBK("A1-1/页.jpg"), "A1-2/1.jpg")
	h.must(os.Symlink("1.jpg", h.path("A1-2/2.jpg")))
	h.must(os.Symlink("A1-2", h.path("again")))
	h.must(syscall.Mkfifo(h.path("pipe"), 0o600))
	h.want(h.plan(), []string{"甲: A1-1/页.jpg"}, []string{"link 3 A1-2/2.jpg", "link 0 again", "link 0 pipe"})

	source, err := OpenSource(t.Context(), h.cfg, h.settings.Folder)
	h.must(err)
	defer source.Close()
	for name, want := range map[string]error{"A1-2/2.jpg": ErrIrregular, "again/1.jpg": ErrIrregular, "pipe": ErrIrregular, "A1-3/1.jpg": fs.ErrNotExist} {
		if _, err := source.Open(t.Context(), name); !errors.Is(err, want) {
			t.Errorf("Open(%s): %v; want %v", name, err, want)
		}
	}
	f, err := source.Open(t.Context(), "A1-1/页.jpg")
	h.must(err)
	defer f.Close()
	if content, err := io.ReadAll(f); string(content) != "x" || err != nil {
		t.Errorf("the file with a name in GBK has %q, %v", content, err)
	}
}

func TestSourceThatIsAwayGivesNoPlan(t *testing.T) {
	var files []string
	for n := range 1100 {
		files = append(files, fmt.Sprintf("A1-%d/%d.jpg", n/100, n))
	}
	h := newHoldings(t, "档号,题名\nA1-1,甲\n", files...)
	before := h.plan().Digest()
	source, err := OpenSource(t.Context(), h.cfg, h.settings.Folder)
	h.must(err)
	defer source.Close()
	err = h.build(func(total *nodepb.ImportCount) {
		if total.Files > 0 { // what is left is the empty mount point
			h.must(os.RemoveAll(h.settings.Folder))
			h.must(os.Mkdir(h.settings.Folder, 0o755))
		}
	})
	_, errOpen := source.Open(t.Context(), files[0])
	for when, err := range map[string]error{"halfway": err, "from the start": h.build(nil), "for a file": errOpen} {
		if !errors.Is(err, ErrAway) {
			t.Errorf("away %s: %v; want ErrAway", when, err)
		}
	}
	h.write("目录.csv", "档号,题名\nA1-1,甲\n")
	if err := h.build(nil); !errors.Is(err, ErrAway) {
		t.Errorf("with the catalogue alone: %v; want ErrAway", err)
	}
	p, err := Open(h.file)
	h.must(err)
	defer p.Close()
	if p.Digest() != before {
		t.Error("the earlier plan was replaced")
	}
}

func TestCallThatHangsIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer, calls := make(chan struct{}), make(chan struct{}, 3)
		call := func() (int, error) {
			calls <- struct{}{}
			<-answer
			return 1, nil
		}
		for range 2 {
			if _, err := patiently(t.Context(), "/nas", call); !errors.Is(err, ErrAway) || len(calls) != 1 {
				t.Errorf("%v after %d calls; want ErrAway after one", err, len(calls))
			}
		}
		close(answer)
		synctest.Wait()
		if n, err := patiently(t.Context(), "/nas", call); n != 1 || err != nil {
			t.Errorf("when it is back: %d, %v", n, err)
		}
	})
}
