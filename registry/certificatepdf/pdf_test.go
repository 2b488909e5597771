package certificatepdf

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/papers/page"
	"dengbei/registry/tlog"
)

func golden(t *testing.T) *certificate.Verified {
	t.Helper()
	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join("..", "certificate", "testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	policy, err := tlog.ParsePolicy(read("policy.txt"))
	if err != nil {
		t.Fatal(err)
	}
	v, err := certificate.Verify(read("certificate.tlog-proof"), policy)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestDamagedFontsAreSkipped(t *testing.T) {
	dir := t.TempDir()
	for name, head := range map[string]string{"a.ttc": "ttcf\x00\x01\x00\x00\x00\x00\x00\x01\xff\xff\xff\xff", "b.ttf": "\x00\x01\x00\x00\xff\xff", "c.ttf": "OTTO"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(head+strings.Repeat("\xff", minFontBytes)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var pdf bytes.Buffer
	if err := Render(&pdf, golden(t), certificate.Page{}, []string{dir}); !errors.Is(err, ErrNoFont) || pdf.Len() > 0 {
		t.Errorf("Render wrote %d bytes, %v; want ErrNoFont", pdf.Len(), err)
	}
}

func TestTheFaceIsOnePage(t *testing.T) {
	f, err := findFont(FontDirs(), true)
	if err != nil {
		t.Skip(err)
	}
	long, v := strings.Repeat("档", 1300), golden(t)
	for i, field := range v.Fields {
		if field.ID == tlog.FieldTitle || field.ID == tlog.FieldRegistrant {
			v.Fields[i].Value = "𠮷" + long
		}
	}
	for _, p := range []certificate.Page{{Lang: "zh-CN"}, {Lang: "en"}, {Lang: "zh-CN", Brief: true}, {Lang: "en", Brief: true}} {
		lang := p.Lang
		s, err := certificate.SheetOf(v, certificate.Page{Lang: lang, Brief: p.Brief, Title: long, Authority: long, Successor: long, Ended: "cancelled",
			Changes: &page.Later{{Kind: "purged"}, {Kind: "amended", Detail: v.Number}, {Kind: "destroyed"}}})
		if err != nil {
			t.Fatal(err)
		}
		d := newDocument(s, f)
		if end := d.faceHeight(s, d.faceScale(s)); end > textBottom {
			t.Errorf("%s: the text ends at %.0f mm, where the seal goes", lang, end)
		}
		if d.face(s); d.PageCount() != 1 || d.Err() {
			t.Errorf("%s: the face has %d pages, %v", lang, d.PageCount(), d.Error())
		}
		lines := d.lines("𠮷档案，登记。", style{points: 10}, 8)
		if got := strings.Join(lines, ""); got != "[U+20BB7]档案，登记。" {
			t.Errorf("lines %q; want every character, or its code point", lines)
		}
	}
	var pdf bytes.Buffer
	if err := Render(&pdf, v, certificate.Page{}, FontDirs()); err != nil || !bytes.Contains(pdf.Bytes(), []byte("/EmbeddedFile")) || pdf.Len() > 1<<20 {
		t.Errorf("Render wrote %d bytes, %v; want the certificate attached, and only a part of the font", pdf.Len(), err)
	}
}

func TestAnnexesComeOnRequest(t *testing.T) {
	if _, err := FontPath(FontDirs()); err != nil {
		t.Skip(err)
	}
	contents := &item.Contents{Items: 15, Rows: []item.Row{{Code: "J019-0001", Title: "通知"}}}
	for _, tt := range []struct {
		brief bool
		asked []string
		pages int
	}{{true, nil, 1}, {true, []string{"items"}, 2}, {true, []string{"proof"}, 3}, {true, []string{"all"}, 4}, {false, []string{"none"}, 1}, {false, nil, 4}} {
		for _, lang := range certificate.Languages() {
			var pdf bytes.Buffer
			p := certificate.Page{Lang: lang, Brief: tt.brief, Contents: contents}
			if err := errors.Join(p.ChooseAnnexes(tt.asked), Render(&pdf, golden(t), p, FontDirs())); err != nil {
				t.Fatal(err)
			}
			if pages := bytes.Count(pdf.Bytes(), []byte("/Type /Page\n")); pages != tt.pages || !bytes.Contains(pdf.Bytes(), []byte("/EmbeddedFile")) {
				t.Errorf("%s, %+v: %d pages, or no certificate file", lang, tt, pages)
			}
		}
	}
	s, err := certificate.SheetOf(golden(t), certificate.Page{Brief: true, Contents: contents})
	if err != nil || !strings.Contains(s.Lead, "，共 15 件，") || strings.Contains(s.Lead, "字节") || strings.Contains(s.Lead, "（各") {
		t.Errorf("the main sentence is %q, %v; want the items, and neither bytes nor a disclaimer", s.Lead, err)
	}
}
