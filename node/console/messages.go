package console

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/grpc/status"

	"dengbei/node/config"
	"dengbei/node/console/internal/routine"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
)

// detail is a message of the node for the reader of a page.
type detail struct {
	Lines    []string       // in the reader's language; commands stand in backquotes
	Original string         // in English, if the lines do not say all of it. The page folds it away
	Links    []routine.Link // to the way on
}

func (c *console) translator(v *visit) message.Translator {
	return message.Translator{Word: func(kind, value string) string {
		switch kind {
		case "centre", "name", "repository":
			return c.nameAt(v, value, 0)
		case "person":
			return c.person(v, value, c.me.GetCode())
		}
		return v.l.word(kind, value)
	}}
}

// detail returns what a message says, after the meaning of its public reason if it has one.
func (c *console) detail(v *visit, m *message.Message, reason string) *detail {
	return c.detailWith(v, m, reason, c.plain)
}

// detailWith passes each line through a filter, and keeps the original if that leaves something out.
func (c *console) detailWith(v *visit, m *message.Message, reason string, filter func(string) string) *detail {
	if m == nil || m.Text == "" {
		return nil
	}
	d := &detail{Lines: []string{m.Text}}
	if v.l.lang == certificate.DefaultLanguage {
		translated, complete := c.translator(v).Detail(m)
		translated = submissionID.ReplaceAllStringFunc(translated, func(s string) string { return "移交件 " + intake.ReceiptNumber(strings.Trim(s, "移交件 `")) })
		if d.Lines = lines(explanation(reason, translated) + strings.ReplaceAll(translated, "\n", " ")); !complete {
			d.Original = m.Text
		}
	}
	for i, line := range d.Lines {
		if plain := filter(line); plain != line {
			d.Lines[i], d.Original = plain, m.Text
		}
	}
	return d
}

// technician reports whether the person is shown commands, keys of the configuration and long IDs.
func (c *console) technician() bool { return c.is(identity.Operator) }

var (
	clause       = regexp.MustCompile(`.*?(?:[；，。]|[;,.:] |$)`)
	command      = regexp.MustCompile(`dengbei( [a-z]|-verify)|(^|\W)--[a-z]`)
	submissionID = regexp.MustCompile("移交件 `[0-9a-f]{12,}`")
	snakeCase    = regexp.MustCompile(`[a-z.]+_[a-z_.]*[a-z]`)
)

func isTechnical(text string) bool {
	isKey := func(word string) bool { return config.Explain(word, certificate.DefaultLanguage) != "" }
	return command.MatchString(text) || slices.ContainsFunc(snakeCase.FindAllString(text, -1), isKey)
}

// plain drops the clauses of a text that name a command, a flag or a key of the configuration, unless the reader is a technician.
func (c *console) plain(text string) string {
	if c.technician() || !isTechnical(text) {
		return text
	}
	kept := slices.DeleteFunc(clause.FindAllString(text, -1), isTechnical)
	return strings.TrimRight(strings.Join(kept, ""), "；，;,: ")
}

// note returns the note of an event, in which the node's words and a person's are mixed.
func (c *console) note(v *visit, text string) string {
	if v.l.lang != certificate.DefaultLanguage {
		return text
	}
	return c.translator(v).Note(text)
}

// problem is an error as pages take it.
type problem struct {
	Message *message.Message
	Reason  string
}

// generalReasons say no more than the heading of a failure.
var generalReasons = []string{"DENIED", "NOT_FOUND", "NOT_SIGNED_IN", "ROLLED_BACK", "OUTCOME_UNKNOWN", "STATE", "INVALID"}

// messageOf returns the text of an error without its reason, and its codes.
func messageOf(err error) *message.Message { return message.In(status.Convert(err).Message(), err) }

func problemOf(err error) problem {
	p := problem{messageOf(err), cmp.Or(rpc.Reason(err), rpc.ReasonOf(err))}
	if slices.Contains(generalReasons, p.Reason) {
		p.Reason = ""
	}
	return p
}

var lastReason = regexp.MustCompile(`\(([A-Z_0-9]+)\)$`)

// reasonIn returns the public reason with which the text of an [rpc.Error] ends.
func reasonIn(text string) string {
	if m := lastReason.FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}

type failedPage struct {
	Key string
	problem
}
