package structure

import (
	"bytes"
	"encoding/base64"
	"io"
	"strings"
	"testing"
)

func TestPicturesInMarkupAreNotRead(t *testing.T) {
	page := blankPage(t)
	data := base64.StdEncoding.EncodeToString(page)
	for _, text := range []string{
		`<?xml version="1.0"?><w:binData w:name="a">` + data[:76] + "\r\n" + data[76:] + "</w:binData>",
		"<office:binary-data>" + data[:16] + "&#xA;" + data[16:] + "</office:binary-data>",
		`<?xml version="1.0"?><公文><原文><![CDATA[` + data + "]]></原文></公文>",
		`<html><img src="data:image/jpeg;base64,` + strings.ReplaceAll(data, "/", "%2F") + `">`,
	} {
		var scanned []byte
		err := Scans(t.Context(), File{Content: strings.NewReader(text), Size: int64(len(text))}, func(_ Location, r *io.SectionReader) (err error) {
			scanned, err = io.ReadAll(r)
			return err
		})
		if _, _, r := examined(t, []byte(text)); r.AllText || err != nil || !bytes.Equal(scanned, page) {
			t.Errorf("%.40s: all text read: %t; OCR gets %d of %d bytes, %v", text, r.AllText, len(scanned), len(page), err)
		}
	}

	for text, want := range map[string]bool{
		"<pkg:binaryData>" + strings.Repeat("AQAA", 20) + "</pkg:binaryData>": false,
		"<signature>" + strings.Repeat("MIIB", 500) + "</signature>":          true,
		"<p>" + strings.Repeat("plain words ", 2000) + "</p>":                 true,
		"<format>image/tiff</format>":                                         true,
	} {
		if _, _, r := examined(t, []byte(`<?xml version="1.0"?>`+text)); r.AllText != want {
			t.Errorf("%.40s: all text read: %t", text, r.AllText)
		}
	}
}

func FuzzInlineFiles(f *testing.F) {
	fuzzReader(f, (*examiner).inlineFiles, []byte("<a>&#10;%2F"+strings.Repeat("UEsDBAAA", 9)+"</a>"))
}
