package synthetic

import (
	"bytes"
	"image/jpeg"
	"math/rand/v2"
	"testing"
)

func TestAJoinedPageIsAJPEG(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	strips, err := NewLines(r, LinesPerPage)
	if err != nil {
		t.Fatal(err)
	}
	content := strips.Page(r, LinesPerPage)
	page, err := jpeg.Decode(bytes.NewReader(content))
	if err != nil || page.Bounds().Dy() != LinesPerPage*stripHeight {
		t.Fatalf("%d bytes: %v", len(content), err)
	}
	if len(content) < 250_000 || len(content) > 400_000 {
		t.Errorf("%d bytes; a scanned page has about 300 KB", len(content))
	}
}
