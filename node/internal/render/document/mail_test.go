package document

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/render/fonts"
	"dengbei/registry/inspection/structure/structuretest"
)

// mailWith returns a message with attachments, given as names and contents.
func mailWith(body string, attachments ...string) string {
	out := "Subject: 通知\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\n" + body
	for a := range slices.Chunk(attachments, 2) {
		out += fmt.Sprintf("\n--b\nContent-Type: application/octet-stream; name=%q\nContent-Transfer-Encoding: base64\n\n%s", a[0], base64.StdEncoding.EncodeToString([]byte(a[1])))
	}
	return out + "\n--b--\n"
}

func openedMail(t *testing.T, message string) document {
	t.Helper()
	doc, err := (&Engine{cfg: Config{Step: func(time.Duration) {}}, fontSet: fonts.Load(nil)}).openMail(File{Content: inMemory([]byte(message))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(doc.close)
	return doc
}

func TestAttachmentsAreFurtherPages(t *testing.T) {
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	w, _ := z.Create("名单.txt") // a buffer takes everything
	_, _ = io.WriteString(w, "压缩的名单")
	_ = z.Close()
	doc := openedMail(t, mailWith("正文", "扫描.tif", string(structuretest.ScannedTIFF()), "图.dwg", "AC1027\x00\x00\x00\x00",
		"转发.eml", mailWith("转发的正文", "a.zip", archive.String()), "cut.docx", "PK\x03\x04"))
	want := []struct {
		text string
		err  error
	}{{"cut.docx\n\n正文", nil}, {}, {}, {"", ErrUnsupported}, {"转发的正文", nil}, {"压缩的名单", nil}, {"", ErrDamaged}}
	if doc.pages() != len(want) {
		t.Fatalf("%d pages; want %d", doc.pages(), len(want))
	}
	for page, want := range want {
		if text, err := doc.text(page); !strings.HasSuffix(text, want.text) || !errors.Is(err, want.err) {
			t.Errorf("text(%d) = %q, %v; want %+v", page, text, err, want)
		}
		var notes Notes
		if img, err := doc.draw(page, pagePixels, &notes); err != nil || notes.Incomplete != (want.err != nil) || slices.Min(img.Pix) > 100 {
			t.Errorf("draw(%d) is blank, or has %+v, %v", page, notes, err)
		}
	}
}

func TestMailPastItsLimitsSaysSo(t *testing.T) {
	nested := mailWith("a")
	for range maxMailDepth + 2 {
		nested = mailWith("a", "a.eml", nested)
	}
	for message, want := range map[string]int{nested: maxMailDepth + 2, mailWith("a", slices.Repeat([]string{"a.txt", "a"}, 2*maxMailParts)...): maxMailParts + 1} {
		doc := openedMail(t, message)
		if _, err := doc.text(doc.pages() - 1); len(doc.(*mailDocument).parts) != want || !errors.Is(err, ErrLimit) {
			t.Errorf("%d parts, the last with %v; want %d and the limit", len(doc.(*mailDocument).parts), err, want)
		}
	}
}
