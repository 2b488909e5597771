package structure

import (
	"bytes"
	"encoding/binary"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Drawings are checked for completeness only. Many are written as text, and a part of a text is still one.

// textDrawings are the formats that end with a mark: how each begins, and how it must end.
var textDrawings = []struct{ begins, ends *regexp.Regexp }{
	{regexp.MustCompile(`^\s*(?:999[ \r]*\n.*\n\s*)*0\s*\n\s*SECTION\b`), regexp.MustCompile(`\n\s*0\s*\n\s*EOF\b`)}, // DXF
	{regexp.MustCompile(`^\s*ISO-10303-21\s*;`), regexp.MustCompile(`END-ISO-10303-21\s*;`)},                         // STEP, IFC
	{regexp.MustCompile(`^.{72}S[ 0]{6}1`), regexp.MustCompile(`T[ 0]{6}1$`)},                                        // IGES
	{regexp.MustCompile(`(?i)^\s*solid\b.*\s+facet\s+normal\b`), regexp.MustCompile(`(?i)\bendsolid.*$`)},            // STL
	{regexp.MustCompile(`(?i)^\s*BEGMF\s*['"]`), regexp.MustCompile(`(?i)\bENDMF\s*[;/]$`)},                          // CGM
	{regexp.MustCompile(`^(?:[G%].*\n)*%FS[LT][AI]X\d`), regexp.MustCompile(`M0?[02]\*$`)},                           // Gerber
	{ // SVG without an XML declaration
		regexp.MustCompile(`(?s)^\s*(?:<!--.*?-->\s*|<!DOCTYPE svg[^>]*>\s*)*<svg[\s>]`),
		regexp.MustCompile(`(?s)(?:</svg\s*>|<svg[^<]*/>)(?:\s*<!--.*-->)?$`),
	},
}

// drawingExtensions name drawings and models. As text, one passes only by its end mark.
var drawingExtensions = strings.Fields(`.dwg .dwt .dws .dwf .dxf .dxb .dgn .stp .step .p21 .ifc .igs .iges .stl .cgm .gbr .svg .obj .ply .wrl .sat
	.x_t .plt .hpg .hpgl .mif .e00 .eps .ai .cdr .vsd .vdx .dae .gltf .wmf .emf`)

func hasExtension(name string, extensions []string) bool {
	return slices.Contains(extensions, strings.ToLower(path.Ext(name)))
}

func drawingCut() []Remark { return []Remark{damaged("a drawing that is cut off")} }

// checkTextDrawing remarks on a text that is a drawing without its end, or that is named as a picture and does not show whether it is whole.
func checkTextDrawing(f File, head []byte) []Remark {
	head = bytes.TrimPrefix(head, []byte("\xef\xbb\xbf"))
	for _, format := range textDrawings {
		if !format.begins.Match(head) {
			continue
		}
		if !format.ends.Match(bytes.TrimRight(tailOf(f), "\x1a \t\r\n")) {
			return drawingCut()
		}
		return nil
	}
	if hasExtension(f.Name, drawingExtensions) || hasExtension(f.Name, rawExtensions) || hasExtension(f.Name, []string{".dng", ".cr3"}) {
		return []Remark{undecoded("a drawing or photograph whose end cannot be told")}
	}
	return nil
}

// tailOf returns the last bytes of a file.
func tailOf(f File) []byte {
	tail := make([]byte, min(f.Size, headBytes))
	n, _ := f.Content.ReadAt(tail, f.Size-int64(len(tail))) // what is missing has no end mark
	return tail[:n]
}

// isCutDrawing reports a binary DXF file without its end mark, and a DWG file whose header names sections beyond its end.
func isCutDrawing(f File, head []byte) bool {
	const dwgHeaderBytes = 0x100
	switch {
	case hasPrefix(head, "AutoCAD Binary DXF\r\n\x1a\x00"):
		return !bytes.Contains(tailOf(f), []byte("\x00EOF\x00"))
	case len(head) < dwgHeaderBytes:
	case hasPrefix(head, "AC1012\x00", "AC1014\x00", "AC1015\x00"):
		return dwgLocatorsEnd(head) > uint64(f.Size)
	case hasPrefix(head, "AC1018\x00", "AC1024\x00", "AC1027\x00", "AC1032\x00"):
		return dwgPageMapOffset(head) >= uint64(f.Size)
	}
	return false
}

// dwgLocatorsEnd returns where the last section of a drawing of R13 to 2000 ends.
func dwgLocatorsEnd(head []byte) (end uint64) {
	const countAt, first, locatorBytes, most = 0x15, 0x19, 9, 6
	for i := range min(binary.LittleEndian.Uint32(head[countAt:]), most) {
		locator := head[first+i*locatorBytes:]
		end = max(end, uint64(binary.LittleEndian.Uint32(locator[1:]))+uint64(binary.LittleEndian.Uint32(locator[5:])))
	}
	return end
}

// dwgPageMapOffset returns where the page map of a drawing of 2004, or of 2010 and later, begins, or 0. It follows the pages.
func dwgPageMapOffset(head []byte) uint64 {
	const maskedAt, maskedBytes, addressAt, base = 0x80, 0x6c, 0x54, 0x100
	header, seed := bytes.Clone(head[maskedAt:][:maskedBytes]), uint32(1)
	for i := range header {
		seed = seed*0x343fd + 0x269ec3
		header[i] ^= byte(seed >> 16)
	}
	if !hasPrefix(header, "AcFssFcAJMB\x00") {
		return 0
	}
	return binary.LittleEndian.Uint64(header[addressAt:]) + base
}
