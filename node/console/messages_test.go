package console

import (
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

func TestPagesTranslateByCode(t *testing.T) {
	m := message.Worded("words of a later build", "input.too_many_files", "n", "7")
	node := dueNode{items: []*nodepb.DueItem{{Kind: "failure", Text: m.Text, Parts: rpc.PartsOf(m)}}}
	for name, page := range map[string]func(*console, *visit) error{
		"reminder": (*console).calendar,
		"error":    func(*console, *visit) error { return invalid("%w", m) },
	} {
		for lang, want := range map[string]string{"zh-CN": "文件不能超过 7 个", "en": m.Text} {
			w, c := httptest.NewRecorder(), &console{Client: &rpc.Client{Network: node}, me: &nodepb.MeReply{Role: "operator"}}
			if c.serve(w, httptest.NewRequest("GET", "/?lang="+lang, nil), page); !strings.Contains(w.Body.String(), want) {
				t.Errorf("the %s in %s does not say %q:\n%s", name, lang, want, w.Body)
			}
		}
	}
}

func TestARefusalHasOneMessageAndALink(t *testing.T) {
	for link, refused := range map[string]error{
		"people":                  message.New("staffing.use_lost").Wrap(account.ErrRule),
		"members/later-decisions": message.New("decisions.changed").Wrap(rpc.ErrState),
	} {
		w, c := httptest.NewRecorder(), &console{Client: &rpc.Client{Network: dueNode{}}, me: &nodepb.MeReply{Role: "registrar"}}
		c.serve(w, httptest.NewRequest("GET", "/", nil), func(*console, *visit) error { return refused })

		_, cause, _ := strings.Cut(w.Body.String(), `class="cause"`)
		if strings.Count(cause, "<p>") != 1 || strings.Contains(cause, "权限范围") || !strings.Contains(cause, link+`"`) {
			t.Errorf("want one message and a link to %s:\n%s", link, cause)
		}
	}
}

func TestARefusalAtAFieldHasItsReason(t *testing.T) {
	w, c, said := httptest.NewRecorder(), &console{Client: &rpc.Client{Network: dueNode{}}, me: &nodepb.MeReply{Role: "registrar"}}, ""
	c.serve(w, httptest.NewRequest("GET", "/", nil), func(c *console, v *visit) error {
		said = c.entered(v, message.New("about.record", "record", "7").Wrap(refusedFor(registry.ErrBlocked)), "numbers").Problem
		return nil
	})

	if !strings.Contains(said, "封存") {
		t.Errorf("the field says %q; want that the record is blocked", said)
	}
}
