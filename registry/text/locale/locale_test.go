package locale_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"dengbei/registry/text/locale"
)

func TestCatalogues(t *testing.T) {
	files := fstest.MapFS{
		"locale/zh-CN.json": {Data: []byte(`{"record": "档案"}`)},
		"locale/en.json":    {Data: []byte(`{"record": "record"}`)},
		"locale/fr.json":    {Data: []byte(`{"record": 1}`)},
	}
	if all := locale.Embedded(files)(); len(all) != 2 || all["zh-CN"]["record"] != "档案" || all["en"]["record"] != "record" {
		t.Errorf("Embedded = %v; want Chinese and English", all)
	}
	for _, lang := range []string{"fr", "de"} {
		if _, err := locale.Load(files, lang); err == nil || !strings.Contains(err.Error(), lang+".json") {
			t.Errorf("Load(%q) = %v; want an error that names the file", lang, err)
		}
	}
}
