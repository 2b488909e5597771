package console

import (
	"slices"
	"strings"

	"dengbei/node/console/internal/menu"
	"dengbei/node/console/internal/routine"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

// broadReasons each stand for several causes, so their text may name the wrong one.
var broadReasons = []string{"ACCOUNT_RULE", "DUTY_CONFLICT", "MALFORMED", "STEP", "ELSEWHERE", "TRANSFER_STATE", "UNIT_STATE", "REVIEW_STATE"}

// explanation returns the meaning of a public reason, unless the message itself says more.
func explanation(reason, translated string) string {
	if translated != "" && (slices.Contains(broadReasons, reason) || slices.Contains(generalReasons, reason)) {
		return ""
	}
	return rpc.Explain(reason)
}

// reasonIfUnsaid returns the public reason of an error whose message only names what it is about.
func reasonIfUnsaid(err error) string {
	if slices.ContainsFunc(messageOf(err).Parts, func(p message.Part) bool { return p.Code != "" && !strings.HasPrefix(string(p.Code), "about.") }) {
		return ""
	}
	return rpc.Reason(err)
}

// refusal returns the one message about a failure. general is what is said of all failures of its kind.
func (c *console) refusal(v *visit, m *message.Message, reason, general string) *detail {
	d := c.detail(v, m, reason)
	if d == nil {
		d = &detail{}
	}
	if m != nil && c.me != nil {
		d.Links = c.waysOn(v, m, reason)
	}
	text := strings.Join(d.Lines, " ")

	switch repeats := general == "" || general == v.l.text("failed.refused") || reason != "" && v.l.lang == certificate.DefaultLanguage; {
	case text == "":
		text = general
	case !repeats && len(d.Links) == 0:
		text = v.l.text("failed.both", strings.TrimRight(text, "。."), general)
	}
	d.Lines = []string{text}
	return d
}

// namedJobs are the forms to which messages send their reader.
var namedJobs = []string{"members/later-decisions", "members/lost", "due/reinstate", "copies/lost", "accounts/successor"}

// pageOfReason shows the cause of a refusal whose message names no page.
var pageOfReason = map[string]string{
	"NO_LEADER": "network", "CENTRE_AWAY": "network", "LEVEL": "network", "FEW_VOTERS": "network", "LAST_COPY": "agreements",
	"NO_AGREEMENT": "agreements", "DUTY_CONFLICT": "people", "ACCOUNT_RULE": "people", "USE_NOT_APPROVED": "uses", "USE_EXPIRED": "uses",
	"USE_SPENT": "uses", "RECORD_HELD": "records", "VOLUME_UNREACHABLE": "volumes", "DELETION_STALLED": "due", "RECOVERING": "recovery",
}

// waysOn returns links to the pages that a message names, as far as the reader may open them. The Chinese text quotes their titles.
func (c *console) waysOn(v *visit, m *message.Message, reason string) []routine.Link {
	chinese, _ := message.Translator{}.Detail(m)
	names := func(key string) bool {
		return strings.Contains(chinese, "“"+catalogue()[certificate.DefaultLanguage].text(key)+"”")
	}

	jobs := slices.DeleteFunc(slices.Clone(namedJobs), func(path string) bool { return !names("job." + path) })
	if links := c.jobLinks(v, "", jobs); len(links) > 0 {
		return links
	}
	for _, section := range menu.Sections() {
		for _, tab := range section.Tabs {
			if key := "menu." + tab.Path; (names(key) || pageOfReason[reason] == tab.Path) && c.opens(tab.Path) {
				return []routine.Link{{Text: v.l.text(key), Href: tab.Path}}
			}
		}
	}
	return nil
}
