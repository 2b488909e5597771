package fournature

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

var officeXMLRoot = regexp.MustCompile(`(?s)^\s*(?:<\?.*?\?>\s*|<!--.*?-->\s*)*<(?:\w+:)?(wordDocument|Workbook|package)\s([^>]*)`)

// officeXMLFormats are the documents that are one XML file. PRONOM knows them only as XML, which is a long-term format.
var officeXMLFormats = []struct{ root, namespace, mark, id, name, mime, extensions string }{
	{
		"wordDocument", "/office/word/2003/wordml", "", "wordml", "Microsoft Word 2003 XML Document",
		"application/vnd.ms-wordml", ".xml .doc .wps",
	},
	{
		"package", "/office/2006/xmlPackage", "word", "flat-docx", "Microsoft Word XML Document",
		"application/vnd.ms-word2006ml", ".xml .doc .wps",
	},
	{
		"Workbook", "urn:schemas-microsoft-com:office:spreadsheet", "", "spreadsheetml", "Microsoft Excel 2003 XML Spreadsheet",
		"application/vnd.ms-spreadsheetml", ".xml .xls .et",
	},
}

// recogniseOfficeXML tells those formats by their root elements.
func recogniseOfficeXML(name string, head []byte) (r recognised, ok bool) {
	if !slices.Contains(head[:min(len(head), 64)], '<') {
		return r, false
	}
	text, _ := typed.Decode(head[:min(len(head), 4096)]) // it may end within a character
	m := officeXMLRoot.FindStringSubmatch(string(text))
	for _, f := range officeXMLFormats {
		if m == nil || m[1] != f.root || !strings.Contains(m[2], f.namespace) || !strings.Contains(strings.ToLower(string(text)), f.mark) {
			continue
		}
		r.format = FileFormat{Registry: "dengbei", ID: f.id, Name: f.name, MIME: f.mime, Basis: "root element " + f.root}
		if !slices.Contains(strings.Fields(f.extensions), strings.ToLower(path.Ext(name))) {
			r.found = []problem{mismatch(r.format)}
		}
		return r, true
	}
	return r, false
}
