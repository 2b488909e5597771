package scantext

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"dengbei/node/internal/render"
)

const number, file = "330102-2026-000003-4", "ab"

var pages = []render.Scan{
	{Index: 0, Page: 1, Lines: []string{"海塘", "第二行\n"}, Legible: true},
	{Index: 1, Page: 1, Member: "附件.pdf", Variants: []string{"水闸"}},
	{Index: 2, Page: 2},
}

func TestDamageCostsAtMostOnePage(t *testing.T) {
	whole := encode(file, pages)
	if got := decode(file, whole); !reflect.DeepEqual(got, pages) || decode("cd", whole) != nil {
		t.Fatalf("decode = %v; want %v, and nothing for another file", got, pages)
	}

	for i := range whole {
		whole[i] ^= 1
		got := decode(file, whole)
		whole[i] ^= 1
		if len(got) < len(pages)-1 || !reflect.DeepEqual(Merge(got, pages), pages) {
			t.Errorf("with byte %d flipped: %v", i, got)
		}
	}
}

func TestPagesFollowATornLine(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "text")
	s, wanted := NewStore(dir), func() bool { return true }
	if err := s.Copy(number, file, pages[:2], wanted); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(dir, number, file), int64(len(encode(file, pages[:2]))-5)); err != nil {
		t.Fatal(err)
	}

	if err := s.Keep(number, file, pages[2], wanted); err != nil {
		t.Fatal(err)
	}
	if got, want := s.Pages(number, file), []render.Scan{pages[0], pages[2]}; !reflect.DeepEqual(got, want) {
		t.Errorf("Pages = %v; want %v", got, want)
	}
	if err := s.RemoveRecord(".."); err == nil || s.Sync() != nil {
		t.Error("a name can lead out of the store, or it cannot be synced")
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encode(file, pages))
	f.Fuzz(func(t *testing.T, content []byte) {
		got := decode(file, content)
		if again := decode(file, encode(file, got)); len(again) != len(got) {
			t.Errorf("%d pages, and %d once they are stored again", len(got), len(again))
		}
	})
}
