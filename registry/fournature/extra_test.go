package fournature

import (
	"errors"
	"os"
	"slices"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/intake"
)

func inspectOne(t *testing.T, p Package, m *MetadataScheme, item string) (*Report, *ItemResult) {
	t.Helper()
	r, err := Inspect(t.Context(), p, schemeOf(t, Transfer), Options{Now: at(), Formats: sharedFormats(), Metadata: m})
	if err != nil {
		t.Fatal(err)
	}
	return r, &r.Items[slices.IndexFunc(r.Items, func(i ItemResult) bool { return i.ID == item })]
}

func TestAPrintedMarkWaitsForAPerson(t *testing.T) {
	const mark = "机密★10年\n"
	wide, err := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(mark)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, text string
		want       Result
	}{
		{"a.txt", mark, Pending}, {"wide.txt", wide, Pending}, {"机密★10年.txt", "正文\n", Pending}, {"保守秘密.txt", "正文\n", Warn},
		{"trade.txt", "商业秘密★3年\n", Pass},
	} {
		r, _ := inspectOne(t, pack(t, map[string][]byte{tt.name: []byte(tt.text)}), nil, "X-2")
		if r.Overall != tt.want {
			t.Errorf("%s: %s; want %s", tt.name, r.Overall, tt.want)
		}
		if err := r.Confirm("X-2", Confirmation{Result: Pass, Reason: "已解密"}); r.Overall == Pending {
			t.Errorf("%s: pending after an officer's word: %v", tt.name, err)
		}
	}
}

func TestTextThatWasNotReadDoesNotPass(t *testing.T) {
	for _, name := range []string{"text_only_pdfa1b.pdf", "lorem-ipsum.doc", "lorem-ipsum.im.png"} {
		b, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		p := pack(t, map[string][]byte{name: b})
		p.Submission.Records[0].Opening = intake.OpeningOpen
		for _, item := range []string{"X-2", "X-3"} {
			if _, i := inspectOne(t, p, nil, item); i.Result != Open || i.Code != "text_unread" || i.Blocking {
				t.Errorf("%s: %+v; want it left to a person, without blocking", name, i)
			}
		}
	}
}

func TestAUnitsListOfFormats(t *testing.T) {
	const head = "name: unit\nversion: \"1\"\n"
	if _, err := ParseMetadataScheme([]byte(head)); !errors.Is(err, ErrMetadataScheme) {
		t.Errorf("a scheme that nobody has approved: %v", err)
	}
	for rest, want := range map[string]Result{"approval: 档案局\nformats: [x-fmt/111]": Pass, "approval: 档案局\nformats: [ofd]": Fail, "advisory: true\nformats: [ofd]": Warn} {
		m, err := ParseMetadataScheme([]byte(head + rest))
		if err != nil {
			t.Fatal(err)
		}
		if _, i := inspectOne(t, pack(t, map[string][]byte{"a.txt": []byte("正文\n")}), m, "3-3"); i.Result != want {
			t.Errorf("%q: %s; want %s", rest, i.Result, want)
		}
	}
}
