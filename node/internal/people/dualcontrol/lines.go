package dualcontrol

import (
	"regexp"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
)

// A page shows each sentence of a text as a line. The text is divided before its values are filled in, and no value has a line break or
// a tab, so none can pass for a line or a label.
var (
	internalID  = regexp.MustCompile(`⟦(.*?)⟧`)
	givenLabel  = regexp.MustCompile(`⟨(.*?)⟩`)
	ownLabel    = regexp.MustCompile(`(?m)^([^{\t\n，]{2,6})：|^([A-Z][a-z ]{2,22}): `)
	sentenceEnd = regexp.MustCompile(`(。)|(\.)(?: |$)`)
)

// layOut removes the marks from a text of the catalogue. For lines, it puts a tab behind each label and a break behind each sentence.
func (w writer) layOut(text string) string {
	if !w.inLines {
		return internalID.ReplaceAllString(givenLabel.ReplaceAllString(text, ""), "$1")
	}

	text = sentenceEnd.ReplaceAllString(internalID.ReplaceAllString(text, ""), "$1$2\n")
	return ownLabel.ReplaceAllString(givenLabel.ReplaceAllString(text, "\n$1\t"), "$1$2\t")
}

// Lines is [Sentence] in labelled lines, without internal IDs.
func Lines(lang, method string, request proto.Message, centre string, name func(id string) string) (lines []*nodepb.ReviewLine) {
	w, last := writer{texts: catalogue()[lang], centre: centre, name: name, inLines: true}, ""
	for line := range strings.Lines(w.message(method, withoutAssigned(request).ProtoReflect())) {
		label, text, labelled := strings.Cut(line, "\t")
		switch label = strings.TrimSpace(label); {
		case labelled:
		case label == "":
			continue
		case len(lines) == 0:
			label, text = w.texts["label.action"], line
		default:
			label, text = w.texts["label.details"], line
		}

		if label == last {
			label = ""
		} else if label != "" {
			last = label
		}
		lines = append(lines, &nodepb.ReviewLine{Label: label, Text: strings.TrimSpace(strings.ReplaceAll(text, "\t", " "))})
	}
	return lines
}

// describe gives a review the sentences and lines of its request.
func (s *Service) describe(v *nodepb.Review, request proto.Message) {
	v.SentenceZh = Sentence("zh-CN", v.GetMethod(), request, s.cfg.Centre, s.cfg.Name)
	v.SentenceEn = Sentence("en", v.GetMethod(), request, s.cfg.Centre, s.cfg.Name)
	v.LinesZh = Lines("zh-CN", v.GetMethod(), request, s.cfg.Centre, s.cfg.Name)
	v.LinesEn = Lines("en", v.GetMethod(), request, s.cfg.Centre, s.cfg.Name)
}
