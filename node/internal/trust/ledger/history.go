package ledger

import (
	"fmt"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// History is [registry.Reader.History], with the keys telling which stored events are routine passes: those of the system, except for
// a re-inspection with another result than the one before.
func (l *Ledger) History(k *keyring.Keys, rec *registrypb.Record, before string, limit int) ([]registry.HistoryLine, string, error) {
	previous := FlawlessResult
	routine := func(e *registrypb.Event) bool {
		opened := EventOf(k, e)
		if e.GetRepository() != "" {
			return opened.GetBy() == SystemActor || opened.GetBy() == ""
		}
		changed := false
		if e.GetKind() == string(life.FixityOK) {
			result := InspectionResult(opened.GetNote())
			changed, previous = result != previous, result
		}
		return opened.GetBy() == SystemActor && !changed
	}
	return l.State().History(rec, registry.HistoryQuery{Before: before, Limit: limit, Routine: routine})
}

// FlawlessResult is the [InspectionResult] of a record without findings.
const FlawlessResult = "PASS"

// InspectionResult returns the note of a re-inspection without the name and version of its scheme.
func InspectionResult(note string) string {
	_, result, _ := strings.Cut(note, ": ")
	return result
}

// LineOf shows what k opens of a line of a history. Passes have their figures in the note too, for readers that know only events.
func LineOf(k *keyring.Keys, l registry.HistoryLine) *nodepb.RecordEvent {
	if l.Passes.Count == 0 {
		return EventOf(k, l.Event)
	}
	date := func(millis int64) string { return time.UnixMilli(millis).In(beijing.Zone).Format(time.DateOnly) }
	out := EventOf(nil, l.Event)
	out.By, out.Count, out.LastAtMillis = SystemActor, l.Passes.Count, l.Passes.LastMillis
	out.Note = message.New("note.passes", "n", fmt.Sprint(out.GetCount()), "first", date(out.GetAtMillis()), "last", date(out.GetLastAtMillis())).Text
	return out
}
