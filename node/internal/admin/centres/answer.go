package centres

import (
	"regexp"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

const (
	maxAnswerBytes = 64 << 10
	maxKinds       = 100
	maxNotes       = 30
)

// token is the shape of a release and of a kind of alarm, which reach metric labels and terminals.
var token = regexp.MustCompile(`^[0-9A-Za-z.+~_-]{1,40}$`)

// answerOf returns what this centre tells a superior. The alarms are sorted, the most urgent first.
func answerOf(r *nodepb.Recoverability, alarms []alarm.Alarm, release string) *nodepb.AlarmCount {
	answer := &nodepb.AlarmCount{Recoverability: r, Release: release, Open: uint32(len(alarms))}
	for _, a := range alarms {
		if a.Kind.Severity() == alarm.Critical {
			answer.Critical++
		}
		answer.Kinds = append(answer.Kinds, string(a.Kind))
	}
	return impersonal(answer)
}

// impersonal returns an answer without people's names and free text. The superior applies it too, since it stores what it is told.
func impersonal(in *nodepb.AlarmCount) *nodepb.AlarmCount {
	out := &nodepb.AlarmCount{Open: in.GetOpen(), Critical: in.GetCritical()}
	if token.MatchString(in.GetRelease()) {
		out.Release = in.GetRelease()
	}
	for _, kind := range in.GetKinds() {
		if token.MatchString(kind) && !slices.Contains(out.Kinds, kind) && len(out.Kinds) < maxKinds {
			out.Kinds = append(out.Kinds, kind)
		}
	}

	r := in.GetRecoverability()
	out.Recoverability = &nodepb.Recoverability{
		State: "unknown", Answer: impersonalNote(r.GetAnswer()), Means: impersonalNotes(r.GetMeans(), nil),
		Problems: impersonalNotes(r.GetProblems(), message.New("lower.other_reason")), Cautions: impersonalNotes(r.GetCautions(), nil),
	}
	if slices.Contains([]string{"ready", "unwatched", "at_risk", "partial", "blocked", "empty"}, r.GetState()) {
		out.Recoverability.State = r.GetState()
	}
	return out
}

// impersonalNotes puts instead in the place of a note that may not leave its centre, or leaves that out if instead is nil.
func impersonalNotes(notes []*nodepb.RecoveryNote, instead *message.Message) (kept []*nodepb.RecoveryNote) {
	for _, n := range notes[:min(len(notes), maxNotes)] {
		note := impersonalNote(n)
		if note == nil && instead != nil {
			note = noteOf(instead, n)
		}

		repeated := slices.ContainsFunc(kept, func(k *nodepb.RecoveryNote) bool { return k.GetText() == note.GetText() })
		if note != nil && !repeated {
			kept = append(kept, note)
		}
	}
	return kept
}

// impersonalNote returns nil for a note that may name a person or a record.
func impersonalNote(n *nodepb.RecoveryNote) *nodepb.RecoveryNote {
	code := codeOf(n)
	switch code {
	case "recoverable.departed":
		return noteOf(message.New("lower.share_departed"), n)
	case "recoverable.uncollected":
		return noteOf(message.New("lower.share_uncollected"), n)
	case "recoverable.untried":
		return noteOf(message.New("lower.share_untried"), n)
	}
	if family, _, _ := strings.Cut(code, "."); !slices.Contains([]string{"recoverable", "loss", "lower"}, family) {
		return nil
	}

	// Only the first part is kept: what follows it is an error's own text.
	part := n.GetParts()[0]
	namesCentres := slices.Contains([]string{"recoverable.silent", "recoverable.ca_moved", "recoverable.from_centres", "recoverable.declared_at"}, code)
	for name := range part.GetParams() {
		harmless := slices.Contains([]string{"n", "set", "time", "centre"}, name) || (name == "names" && namesCentres)
		if !harmless {
			return nil
		}
	}
	return noteOf(rpc.MessageOf(part.GetText(), n.GetParts()[:1]), n)
}

// noteOf returns a note that stands for another.
func noteOf(m *message.Message, original *nodepb.RecoveryNote) *nodepb.RecoveryNote {
	return &nodepb.RecoveryNote{Text: m.Text, Parts: rpc.PartsOf(m), Topic: original.GetTopic()}
}

func codeOf(n *nodepb.RecoveryNote) string {
	if len(n.GetParts()) == 0 {
		return ""
	}
	return n.GetParts()[0].GetCode()
}
