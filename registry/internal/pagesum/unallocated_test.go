package pagesum

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// filledPage has no zero byte but in the header, which says that it has one cell in its last 1,096 bytes.
func filledPage(kind byte) []byte {
	page := bytes.Repeat([]byte{'x'}, pageBytes)
	copy(page, []byte{kind, 0, 0, 0, 1})
	binary.BigEndian.PutUint16(page[5:], 3000)
	return page
}

func TestOnlyUnallocatedSpaceIsCleared(t *testing.T) {
	for name, tt := range map[string]struct {
		kind      byte
		fileBytes int64
		from      int
	}{
		"leaf":                        {0x0d, 1 << 20, 10},
		"interior":                    {0x02, 1 << 20, 14},
		"overflow":                    {0x00, 1 << 20, 3000},
		"overflow of a huge database": {0x02, 130 << 30, 3000},
		"leaf of that database":       {0x0a, 130 << 30, 10},
	} {
		got, want := filledPage(tt.kind), filledPage(tt.kind)
		clear(want[tt.from:3000])
		if clearUnallocated(got, tt.fileBytes); !bytes.Equal(got, want) {
			t.Errorf("%s: want just the bytes from %d to 3000 cleared", name, tt.from)
		}
	}
}

func TestOpenClearsTheFileOfAnEarlierRelease(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	if err := Create(path); err != nil {
		t.Fatal(err)
	}
	first, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	old, sound, damaged := slices.Clone(first), filledPage(0x0d), filledPage(0x0d)
	clear(old[idOffset:][:len(clearedID)])
	stamp(old, 0)
	stamp(sound, pageBytes)
	if err := os.WriteFile(path, slices.Concat(old, sound, damaged), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	clear(sound[10:3000])
	stamp(sound, pageBytes)
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, slices.Concat(first, sound, damaged)) {
		t.Errorf("%v; want the ID set, the sound page cleared and the damaged one unchanged", err)
	}
}

func TestAFileThatCannotBeClearedIsNotUsed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a.db")
	if err := Create(path); err != nil {
		t.Fatal(err)
	}
	old, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	clear(old[idOffset:][:len(clearedID)])
	stamp(old, 0)
	if err := os.WriteFile(path, append(old, "a page that was cut off"...), 0o600); err != nil {
		t.Fatal(err)
	}

	f, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if f.Damage() == nil {
		t.Error("the database counts as sound, although its unallocated space was not cleared")
	}
}
