package console

import (
	"regexp"
	"slices"
	"strings"

	"dengbei/node/status/message"
)

// Remedy says what to do, without a command. The advice of a kind serves where it has none.
func (a alarmsOfKind) Remedy(lang string) string {
	if key := "remedy." + string(a.Kind); catalogue()[lang].has(key) {
		return catalogue()[lang].text(key)
	}
	return withoutCommands(a.Advice(lang))
}

var sentence = regexp.MustCompile(`.*?(?:[；。]|[;.] |$)`)

// withoutCommands drops what names a command or a key of the configuration. Of the first sentence, which says what is wrong, only the
// clause goes. A later one goes whole, since half of an instruction may do harm.
func withoutCommands(text string) string {
	if !isTechnical(text) {
		return text
	}
	all := sentence.FindAllString(text, -1)
	kept := slices.DeleteFunc(slices.Concat(clause.FindAllString(all[0], -1), all[1:]), isTechnical)
	return strings.TrimRight(strings.Join(kept, ""), "；，;,: ")
}

// reminder is [console.detail] for the text of an alarm or a task: not even a technician gets a command outside the technical details.
func (c *console) reminder(v *visit, m *message.Message) *detail {
	return c.detailWith(v, m, "", withoutCommands)
}
