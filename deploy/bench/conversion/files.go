package main

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// write puts the files of a workload into a new folder, and returns their names.
func (w workload) write(folder string) (names []string, _ error) {
	if err := os.Mkdir(folder, 0o700); err != nil {
		return nil, err
	}

	random := rand.NewChaCha8([32]byte{byte(w.files), byte(w.pages)})
	for i := range w.files {
		content, err := w.pdf(random)
		if err != nil {
			return nil, err
		}
		name := fmt.Sprintf("%04d.pdf", i+1)
		if err := os.WriteFile(filepath.Join(folder, name), content, 0o600); err != nil {
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}

// pdf returns a file with 30 lines on each page, and above them a picture if it is scanned.
func (w workload) pdf(random *rand.ChaCha8) ([]byte, error) {
	objects := []string{"<</Type/Catalog/Pages 2 0 R>>", "", "<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>"}
	add := func(object string) (reference string) {
		objects = append(objects, object)
		return fmt.Sprintf("%d 0 R ", len(objects))
	}

	var kids string
	for range w.pages {
		content, resources := "BT/F 11 Tf 14 TL 72 480 Td", "/Font<</F 3 0 R>>"
		for range 30 {
			content += fmt.Sprintf("(The committee has decided on application %d as proposed.)'\n", random.Uint64()%1e6)
		}
		content += "ET"

		if w.scanned {
			picture, err := scan(random)
			if err != nil {
				return nil, err
			}
			content += " 300 0 0 300 72 500 cm/I Do"
			resources += "/XObject<</I " + add(picture) + ">>"
		}
		kids += add("<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Resources<<" + resources + ">>/Contents " + add(stream("", content)) + ">>")
	}
	objects[1] = fmt.Sprintf("<</Type/Pages/Count %d/Kids[%s]>>", w.pages, kids)

	file, table := []byte("%PDF-1.7\n"), ""
	for i, object := range objects {
		table += fmt.Sprintf("%010d 00000 n \n", len(file))
		file = fmt.Appendf(file, "%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	const end = "xref\n0 %d\n0000000000 65535 f \n%strailer\n<</Size %[1]d/Root 1 0 R>>\nstartxref\n%[3]d\n%%%%EOF\n"
	return fmt.Appendf(file, end, len(objects)+1, table, len(file)), nil
}

// scan returns a JPEG picture of about 1 MB as a PDF object.
func scan(random *rand.ChaCha8) (string, error) {
	const side = 1300
	noise := image.NewGray(image.Rect(0, 0, side, side))
	_, _ = random.Read(noise.Pix) // never fails

	var b bytes.Buffer
	if err := jpeg.Encode(&b, noise, nil); err != nil {
		return "", err
	}
	keys := fmt.Sprintf("/Subtype/Image/Width %d/Height %[1]d/ColorSpace/DeviceGray/BitsPerComponent 8/Filter/DCTDecode", side)
	return stream(keys, b.String()), nil
}

func stream(keys, content string) string {
	return fmt.Sprintf("<<%s/Length %d>>\nstream\n%s\nendstream", keys, len(content), content)
}
