package office

import (
	"archive/zip"
	"bytes"
	"image"
	"image/jpeg"
	"testing"
)

func TestFrozenCopyHasTheHeightOfALateJPEG(t *testing.T) {
	var scan, file bytes.Buffer
	if err := jpeg.Encode(&scan, image.NewGray(image.Rect(0, 0, 8, 9)), nil); err != nil {
		t.Fatal(err)
	}
	late := bytes.Replace(scan.Bytes(), []byte("\x08\x00\x09\x00\x08"), []byte("\x08\x00\x00\x00\x08"), 1)
	late = bytes.Replace(late, []byte("\xFF\xD9"), []byte("\xFF\xDC\x00\x04\x00\x09\xFF\xD9"), 1)

	const name = "word/media/image1.jpeg"
	z := zip.NewWriter(&file)
	for _, err := range []error{
		store(z, "word/document.xml", []byte(`<w:document xmlns:w="`+wordNamespace+`"><w:body/></w:document>`)), store(z, name, late), z.Close(),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}

	f, err := Read(file.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	frozen, err := zip.NewReader(bytes.NewReader(f.Frozen), int64(len(f.Frozen)))
	if err != nil {
		t.Fatal(err)
	}
	picture, err := frozen.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer picture.Close()

	if c, err := jpeg.DecodeConfig(picture); err != nil || c.Height != 9 {
		t.Errorf("the picture is %d pixels high, %v; want 9", c.Height, err)
	}
}
