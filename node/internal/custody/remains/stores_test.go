package remains

import (
	"strings"
	"testing"

	"dengbei/node/internal/host/datadir"
	"dengbei/registry/papers/page"
)

func TestEveryStoreThatHoldsSomethingIsSearchedAndHasAName(t *testing.T) {
	for _, d := range datadir.Declarations() {
		for _, purge := range []bool{true, false} {
			look, err := (&Service{}).searcherOf(d, purge)
			if err != nil {
				t.Error(err)
			}
			if look == nil {
				continue
			}

			printed := page.Searches{{Places: []page.Finding{{Name: string(d.Store), Outcome: isClear}}}}
			for _, lang := range page.Languages() {
				if html := string(printed.HTML(lang)); strings.Contains(html, "place.") {
					t.Errorf("%s has no name in %s: %s", d.Store, lang, html)
				}
			}
		}
	}

	unknown := datadir.Declaration{Store: "notes/", Holds: datadir.Titles, Purge: datadir.Erased, Disposal: datadir.Erased}
	if _, err := (&Service{}).searcherOf(unknown, false); err == nil {
		t.Error("a store that a disposal should erase needs no step")
	}
}
