package structure

import (
	"bytes"
	"encoding/xml"
	"io"
	"strconv"
	"strings"

	"dengbei/registry/internal/secrecy"
)

// hasOFDLettering reports whether the paths in an XML part of an OFD document may be characters (GB/T 33190-2016, 9).
func hasOFDLettering(part []byte) bool {
	const pathData = "AbbreviatedData"
	if !bytes.Contains(part, []byte(pathData)) && !isUTF16(part) {
		return false
	}

	var s shapes
	placement := secrecy.Identity
	dec, _ := newXMLDecoder(bytes.NewReader(part))
	for !s.lettered {
		token, err := dec.Token()
		if err != nil {
			return err != io.EOF
		}

		switch e, _ := token.(xml.StartElement); e.Name.Local {
		case "PathObject", "Path":
			placement = ofdPlacement(e)
		case pathData:
			var data string
			if dec.DecodeElement(&data, &e) != nil {
				return true
			}
			s.applyOFD(placement, data)
		}
	}
	return true
}

// ofdPlacement leads from the coordinates of a path to points on its page.
func ofdPlacement(path xml.StartElement) secrecy.Matrix {
	const pointsPerMillimetre = 72 / 25.4
	own, boundary := secrecy.Identity, [2]float64{}
	for _, a := range path.Attr {
		switch a.Name.Local {
		case "CTM":
			readNumbers(own[:], a.Value)
		case "Boundary":
			readNumbers(boundary[:], a.Value)
		}
	}
	return own.Then(secrecy.Shift(boundary[0], boundary[1])).Then(secrecy.Matrix{pointsPerMillimetre, 0, 0, pointsPerMillimetre})
}

func readNumbers(into []float64, text string) {
	for word := range strings.FieldsSeq(text) {
		if len(into) == 0 {
			return
		}
		into[0], _ = strconv.ParseFloat(word, 64) // 0 for what is none
		into = into[1:]
	}
}

// applyOFD follows one path. Each of its operators comes before its numbers, of which the last two are where it ends.
func (s *shapes) applyOFD(m secrecy.Matrix, data string) {
	var operator string
	var x, y float64
	draw := func() {
		switch operator {
		case "S", "M":
			s.moveTo(m, x, y)
		case "L":
			s.lineTo(m, x, y)
		case "Q", "B", "A":
			s.curveTo(m, x, y)
		}
	}

	for word := range strings.FieldsSeq(data) {
		if number, err := strconv.ParseFloat(word, 64); err == nil {
			x, y = y, number
		} else {
			draw()
			operator = word
		}
	}
	draw()
	s.endPath()
}
