package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/chunkstore/digest"
)

func TestHoldersCopiesAreFoundOnADrive(t *testing.T) {
	drive, sum := filepath.Join(t.TempDir(), "移动硬盘 [1]"), digest.Of([]byte("pack")).Hex()
	dir := filepath.Join(drive, "held", "330102-standard-1")
	for _, name := range []string{"config", "data/" + sum[:2] + "/" + sum, "data/" + sum[:2] + "/._" + sum, "index/Thumbs.db", "snapshots/.DS_Store"} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("pack"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}

	for _, given := range []string{drive, filepath.Join(drive, "held"), dir} {
		if got := withHeldCopies([]string{given}); !slices.Equal(got, []string{dir}) {
			t.Errorf("%s has the copies %q; want %s", given, got, dir)
		}
	}

	m := heldCopy(dir + string(filepath.Separator))
	if m.repository != "330102-standard-1" || len(m.faults) > 0 || len(m.files) != 1 || m.files[0].Name != "data/"+sum || m.files[0].Check() != nil {
		t.Fatalf("listed %+v; want the one pack", m)
	}
	in, err := m.open(m.files[0])
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if content, err := io.ReadAll(in); string(content) != "pack" {
		t.Errorf("read %q, %v", content, err)
	}
}
