package recipient

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// A name that is known to be kept takes a shorter way, which must not replace what the target takes for the same name.
func TestAFileNeverReplacesAnother(t *testing.T) {
	f := openEarly(t, filepath.Join(t.TempDir(), "to"))
	err := errors.Join(take(f.Recipient, one, "data/a", "first"), take(f.Recipient, one, "data/a", "second"), f.Finish(time.Now()))
	if err != nil || len(f.Renamed) != 1 {
		t.Fatalf("renamed are %v, %v; want the second file", f.Renamed, err)
	}

	for name, want := range map[string]string{"data/a": "first", f.Renamed[0].Path: "second"} {
		if got, err := os.ReadFile(filepath.Join(f.Partial(), name)); string(got) != want {
			t.Errorf("%s has %q, %v; want %q", name, got, err, want)
		}
	}
}
