package intake

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestNothingIsOpenedOutsideTheFolder(t *testing.T) {
	top := t.TempDir()
	inside := filepath.Join(top, "inside")
	err := errors.Join(os.MkdirAll(filepath.Join(inside, "卷"), 0o700), os.WriteFile(filepath.Join(inside, "卷", "件"), []byte("件"), 0o600),
		os.WriteFile(filepath.Join(top, "outside"), nil, 0o600), os.Symlink("../outside", filepath.Join(inside, "link")))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("inside", filepath.Join(top, "linked")); err != nil {
		t.Fatal(err)
	}
	if f, err := OpenInRoot(filepath.Join(top, "linked"), "卷/件"); err != nil || f.Close() != nil {
		t.Errorf("below a folder that is itself a link: %v", err)
	}
	for name, want := range map[string]string{"卷/件": "件", "../outside": "", "link": "", filepath.Join(top, "outside"): ""} {
		var got []byte
		f, err := OpenInRoot(inside, name)
		if err == nil {
			got, err = io.ReadAll(f)
			f.Close()
		}
		if string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%s = %q, %v; want %q, or an error if that is empty", name, got, err, want)
		}
	}
}
