package fournature

import (
	"strings"
	"testing"
)

func TestOfficeDocumentsInXML(t *testing.T) {
	const (
		prolog = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"
		word   = `<w:wordDocument xmlns:w="http://schemas.microsoft.com/office/word/2003/wordml"><w:body/></w:wordDocument>`
	)
	for _, tt := range []struct{ name, content, id, codes string }{
		{"决定书.doc", prolog + `<?mso-application progid="Word.Document"?>` + word, "wordml", ""},
		{"a.xml", "\uFEFF" + prolog + "<!-- 模板 -->" + word, "wordml", ""},
		{"a.pdf", word, "wordml", "format_extension"},
		{"a.doc", prolog + `<pkg:package xmlns:pkg="http://schemas.microsoft.com/office/2006/xmlPackage"><pkg:part pkg:name="/word/document.xml"/></pkg:package>`, "flat-docx", ""},
		{"a.xls", prolog + `<Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet"/>`, "spreadsheetml", ""},
		{"a.xml", prolog + "<公文>" + word + "</公文>", "fmt/101", ""},
	} {
		if id, codes := recogniseAs(t, tt.name, []byte(tt.content)); id != tt.id || strings.Join(codes, " ") != tt.codes {
			t.Errorf("%s with %.80q is %s with %q; want %s with %q", tt.name, tt.content, id, codes, tt.id, tt.codes)
		}
	}
}
