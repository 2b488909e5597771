package plainxml

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"testing"
)

const depth = 4

var plainDocuments = []string{
	`<?xml version="1.0" encoding="UTF-8"?>` + "\r\n<件 x:n=\"1 &amp; ]2\" id=\"\">\r<题名>关于“档案”的通知，&lt;&gt;&quot;&apos;\" ]] ></题名 ><e/></件>\n",
	"\ufeff<?xml version='1.0' standalone=\"yes\" ?><ofd:A-1.b>a\r\nb</ofd:A-1.b>",
	strings.Repeat("<a>", depth) + strings.Repeat("</a>", depth),
}

// samePlainly holds the short way to the library, and reports whether it was taken.
func samePlainly(t *testing.T, document []byte) bool {
	var got, want strings.Builder
	if !Walk(document, depth, Visitor{
		Start: func(name []byte) { fmt.Fprintf(&got, "<%s>", name) }, End: func() { got.WriteString("</>") }, Text: func(b []byte) { fmt.Fprintf(&got, "%q", b) },
	}) {
		return false
	}
	for d := xml.NewDecoder(bytes.NewReader(document)); ; {
		token, err := d.Token()
		switch token := token.(type) {
		case xml.StartElement:
			fmt.Fprintf(&want, "<%s>", token.Name.Local)
		case xml.EndElement:
			want.WriteString("</>")
		case xml.CharData:
			fmt.Fprintf(&want, "%q", []byte(token))
		case xml.ProcInst:
		default:
			if err != io.EOF || got.String() != want.String() {
				t.Fatalf("%q is read as %s; the library has %s, %v", document, &got, &want, err)
			}
			return true
		}
	}
}

// Every cut of a document, and every place with something else in it or before it.
func TestWalkGivesWhatTheLibraryReads(t *testing.T) {
	others := strings.Split("< > / & ; : ] ]]> \" ' = ! ? - 1 \r \n \t \x00 \x7f \x80 \xef é 龥 龦 \ufffd \ufffe \uffff &#65; <!--a--> <a> </a> <a/>", " ")
	for _, d := range plainDocuments {
		if !samePlainly(t, []byte(d)) {
			t.Errorf("%q is not read plainly", d)
		}
		for at := range min(len(d), 200) {
			samePlainly(t, []byte(d[:at]))
			for _, other := range append(others, " ", "") {
				samePlainly(t, []byte(d[:at]+other+d[at:]))
				samePlainly(t, []byte(d[:at]+other+d[at+1:]))
			}
		}
	}
	if samePlainly(t, []byte("<a>"+plainDocuments[2]+"</a>")) {
		t.Error("a document that is too deep is read")
	}
}

func FuzzWalk(f *testing.F) {
	for _, d := range plainDocuments {
		f.Add([]byte(d))
	}
	f.Fuzz(func(t *testing.T, document []byte) { samePlainly(t, document) })
}
