package delivery

import (
	"archive/zip"
	"bytes"
	"testing"
)

func TestPartsAreFoundByCarelessNames(t *testing.T) {
	var file bytes.Buffer
	z := zip.NewWriter(&file)
	for _, name := range []string{"Doc/Page.xml", "Doc/page.xml", `Doc\Res.xml`, "/Doc//Seal.esl"} {
		_, _ = z.Create(name) // a buffer takes everything
	}
	_ = z.Close()
	parts, err := OpenParts(bytes.NewReader(file.Bytes()), int64(file.Len()))
	if err != nil {
		t.Fatal(err)
	}
	for i, ref := range []string{"/Doc/Page.xml", "Doc/page.xml", "doc/res.xml", "Doc/Seal.esl"} {
		if parts.Find(ref) != parts.Files[i] {
			t.Errorf("Find(%q) is not the entry %s", ref, parts.Files[i].Name)
		}
	}
}
