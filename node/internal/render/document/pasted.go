package document

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"image"
	"iter"
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/node/internal/render/jpegheader"
	"dengbei/registry/inspection/delivery"
)

// pastedPictures returns the pictures of an Office file, except icons. Metafiles and embedded files are among them, with a kind that is
// no image. The smallest come last: stored readings know a picture by its number, and releases up to 0.6 have not counted those.
func pastedPictures(f File) iter.Seq2[File, error] {
	const smallPixels, maxSmall = 128, 1024
	return func(yield func(File, error) bool) {
		var small []File
		goesOn := true
		found := func(b []byte) bool {
			if isIcon(b) {
				return true
			}
			kind, err := Detect("", bytes.NewReader(b), int64(len(b)))
			if kind == Unknown && IsForeignPhotograph(bytes.NewReader(b)) {
				kind = Image // so that it is reported as a scan that cannot be read
			}

			if _, longer := sidesOf(b); longer > 0 && longer <= smallPixels && len(small) < maxSmall {
				small = append(small, File{Kind: kind, Content: inMemory(b)})
			} else {
				goesOn = yield(File{Kind: kind, Content: inMemory(b)}, err)
			}
			return goesOn
		}

		var err error
		switch f.Kind {
		case Zipped:
			err = zippedPictures(f, found)
		case Flat:
			if f, err = unflatten(f); err == nil {
				err = zippedPictures(f, found)
			}
		case Compound:
			err = compoundPictures(f, found)
		case RTF:
			err = rtfPictures(f, found)
		}

		for i := 0; i < len(small) && goesOn; i++ {
			goesOn = yield(small[i], nil)
		}
		if err != nil && goesOn {
			yield(File{}, err)
		}
	}
}

// isIcon reports a picture that is too small to hold two characters.
func isIcon(b []byte) bool {
	const iconPixels = 32
	shorter, longer := sidesOf(b)
	return longer > 0 && (shorter < minCharPixels || longer <= iconPixels)
}

// sidesOf returns zeros for a picture whose size is not known. A JPEG that was cut off may have lost its height.
func sidesOf(b []byte) (shorter, longer int) {
	c, _, err := image.DecodeConfig(bytes.NewReader(jpegheader.Complete(b, 0)))
	if err != nil || c.Height == 0 {
		return 0, 0
	}
	return min(c.Width, c.Height), max(c.Width, c.Height)
}

func shorterSide(picture File) (pixels int, known bool) {
	c, _, err := image.DecodeConfig(bufio.NewReader(withJPEGHeader(fromStart(picture.Content))))
	return min(c.Width, c.Height), err == nil && c.Height > 0
}

func zippedPictures(f File, found func([]byte) bool) error {
	parts, err := delivery.OpenParts(f.Content, f.Content.Size())
	if err != nil {
		return err
	}
	var numbered, others []*zip.File
	for _, m := range parts.Files {
		switch folder := strings.ToLower(path.Base(path.Dir(m.Name))); {
		case m.UncompressedSize64 == 0:
		case folder == "media":
			numbered = append(numbered, m)
		case folder == "pictures", folder == "objectreplacements", folder == "embeddings": // their names tell no order
			others = append(others, m)
		}
	}
	slices.SortFunc(numbered, func(a, b *zip.File) int { // image2.jpeg before image10.png
		return cmp.Or(strings.LastIndex(a.Name, ".")-strings.LastIndex(b.Name, "."), strings.Compare(a.Name, b.Name))
	})
	for _, m := range append(numbered, others...) {
		r, err := m.Open()
		if err != nil {
			return err
		}
		b, err := readWhole(r, int64(m.UncompressedSize64))
		if r.Close(); err != nil || !found(b) {
			return err
		}
	}
	return nil
}

func compoundPictures(f File, found func([]byte) bool) error {
	streams, err := delivery.OpenStreams(f.Content, f.Content.Size())
	if err != nil {
		return err
	}
	for _, name := range []string{"data", "worddocument", "pictures", "workbook"} {
		if streams[name] == nil {
			continue
		}
		b, err := readWhole(streams[name], streams[name].N)
		if name == "workbook" {
			b = drawingGroup(b)
		}
		if err != nil || !eachBlip(b, found) {
			return err
		}
	}
	return nil
}

// drawingGroup joins the records over which Excel spreads its pictures.
func drawingGroup(records []byte) (joined []byte) {
	const msoDrawingGroup, continued = 0xEB, 0x3C
	for inside := false; len(records) >= 4; {
		kind, end := binary.LittleEndian.Uint16(records), min(4+int(binary.LittleEndian.Uint16(records[2:])), len(records))
		if inside = kind == msoDrawingGroup || inside && kind == continued; inside {
			joined = append(joined, records[4:end]...)
		}
		records = records[end:]
	}
	return joined
}

// eachBlip finds the OfficeArtBlip records of MS-ODRAW by their headers, until found returns false.
func eachBlip(b []byte, found func([]byte) bool) bool {
	const headerBytes, idBytes, secondID = 8, 16, 0x10
	const emf, wmf, jpeg, jpegCMYK, png, dib, tiff = 0xF01A3D40, 0xF01B2160, 0xF01D46A0, 0xF01D6E20, 0xF01E6E00, 0xF01F7A80, 0xF0296E40
	for ; len(b) > headerBytes; b = b[1:] {
		switch header := binary.LittleEndian.Uint32(b); header &^ secondID {
		case emf, wmf, jpeg, jpegCMYK, png, dib, tiff:
			start, end := int64(headerBytes+idBytes+1), headerBytes+int64(binary.LittleEndian.Uint32(b[4:]))
			if header&secondID != 0 {
				start += idBytes
			}
			if start >= end || end > int64(len(b)) {
				continue
			}
			if !found(b[start:end]) {
				return false
			}
			b = b[end-1:]
		}
	}
	return true
}

var rtfPictureData = regexp.MustCompile(`[\s}][0-9a-fA-F]{32}`)

func rtfPictures(f File, found func([]byte) bool) error {
	b, err := readWhole(fromStart(f.Content), f.Content.Size())
	if err != nil {
		return err
	}
	skip := true // what precedes the first picture, and the copies for old readers
	for group := range bytes.SplitSeq(b, []byte(`{\pict`)) {
		if !skip {
			var picture []byte
			if at := bytes.Index(group, []byte(`\blipuid`)); at >= 0 {
				_, group, _ = bytes.Cut(group[at:], []byte("}"))
				group = append([]byte{' '}, group...)
			}
			if at := rtfPictureData.FindIndex(group); at != nil {
				digits, _, _ := bytes.Cut(group[at[0]+1:], []byte("}"))
				picture, _ = hex.AppendDecode(nil, bytes.Join(bytes.Fields(digits), nil)) // the image's decoder reports damage
			}
			if !found(picture) {
				break
			}
		}
		skip = bytes.HasSuffix(bytes.TrimSpace(group), []byte(`\nonshppict`))
	}
	return nil
}
