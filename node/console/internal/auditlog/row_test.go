package auditlog

import (
	"testing"

	"dengbei/node/logbook"
	"dengbei/node/officer/access"
)

func TestEveryMethodHasAnActionNameOfItsOwn(t *testing.T) {
	for lang, names := range actionCatalogue() {
		taken := map[string]string{}
		for key, name := range names {
			if other, twice := taken[name]; twice {
				t.Errorf("%s: %s and %s are both %q", lang, key, other, name)
			}
			if taken[name] = key; len([]rune(name)) < 4 && name != "登录" || actionCatalogue()["en"][key] == "" || actionCatalogue()["zh-CN"][key] == "" {
				t.Errorf("%s: %s is %q; want a verb and its object in each language", lang, key, name)
			}
		}
		for _, method := range access.Methods() {
			if names[actionKey(logbook.Entry{Action: method[1:]})] == "" {
				t.Errorf("locale/%s.json has no name for %s", lang, access.Short(method))
			}
		}
	}
}
