package fournature

import (
	"errors"
	"strings"
	"testing"

	"dengbei/registry/intake"
)

// FuzzSchemes wants that what is taken for a scheme of either kind can be used.
func FuzzSchemes(f *testing.F) {
	for _, name := range []string{Transfer, Preservation, "metadata"} {
		b, err := schemeFiles.ReadFile("schemes/" + name + ".yaml")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Add([]byte("{name: a, version: b, approval: c, scope: [{when: {题名: 通}, retention: 30年}], process: [归档], attachments: 题名}"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if _, err := ParseScheme(b); err != nil && !errors.Is(err, ErrScheme) {
			t.Errorf("ParseScheme = %v", err)
		}
		m, err := ParseMetadataScheme(b)
		if err == nil {
			err = newDescribing(m, at(), nil).add(&Described{Elements: []intake.Element{{Name: "题名", Value: "通知"}, {Name: "档号", Value: "J019-WS·2023·Y-1"}}})
		}
		if err != nil && !errors.Is(err, ErrMetadataScheme) {
			t.Errorf("a metadata scheme: %v", err)
		}
	})
}

func TestATabInASchemeIsNamed(t *testing.T) {
	if _, err := ParseScheme([]byte("blocking:\n\t- 1-1\n")); err == nil || !strings.Contains(err.Error(), "tabs") {
		t.Errorf("ParseScheme = %v; want advice on tabs", err)
	}
}
