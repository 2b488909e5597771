package itemlist

import (
	"slices"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func FuzzMergedWith(f *testing.F) {
	f.Add("卷 1/a|b=100%.jpg")
	f.Add("0=a|2=b|1:x=c")
	f.Fuzz(func(t *testing.T, path string) {
		file := func(path, text string) (intake.File, item.File) {
			sha256, sm3, size := digest.Of([]byte(text)), digest.OfSM3([]byte(text)), int64(len(text))
			return intake.File{Path: path, SizeBytes: size, SHA256: sha256, SM3: sm3}, item.File{Path: path, SizeBytes: size, SHA256: sha256.Hex(), SM3: sm3.Hex()}
		}
		inScan, listed := file("p0001_a.jpg", "taken")
		taken, wantTaken := file(path+"1", "taken")
		replaced, wantReplaced := file(path+"2", "replaced by staff")

		value := FormatMergedWith([]intake.File{taken, replaced}, []intake.File{inScan})
		if got, want := parseMergedWith(value, []item.File{listed}), []item.File{wantTaken, wantReplaced}; !slices.Equal(got, want) {
			t.Errorf("parseMergedWith(%q) = %v; want %v", value, got, want)
		}
		parseMergedWith(path, []item.File{listed}) // no value makes it panic
	})
}
