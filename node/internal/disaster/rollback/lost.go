package rollback

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
)

// ActionReceipt is the audit log's action for a receipt. Its object is the submission's ID, its actor the registrant.
const ActionReceipt = "receipt"

// Lost is what another centre's copy of the audit log has, and the rolled-back log has not.
type Lost struct {
	Complete bool            `json:"complete"` // the copy's hash chain leads to the registered head
	Through  uint64          `json:"through"`  // the last entry of the copy that was read
	Receipts []logbook.Entry `json:"receipts"` // one for each submission
	Changes  []logbook.Entry `json:"changes"`
}

// Source gives f the lines of a log, from the entry behind after to last.
type Source func(after, last uint64, f func(lines []byte) error) error

// Compare finds the receipts and changes that a copy has and the node's own log lacks.
func (s State) Compare(serverID string, own, copied Source) (Lost, error) {
	after := max(s.Shared, 1) - 1 // one entry earlier, because the chain is checked from the second line on
	here := map[logbook.Position]bool{}
	err := each(own, after, s.Head.Entries, func(line []byte) error {
		if e, at, ok := relevant(line); ok && e.Number > after {
			here[at] = true
		}
		return nil
	})
	if err != nil {
		return Lost{}, err
	}
	var lost Lost
	verifier, receipts, lines := logbook.NewVerifier(serverID), map[string]bool{}, after
	var end logbook.Position
	err = each(copied, after, s.Head.Entries, func(line []byte) error {
		if lines++; lines > s.Head.Entries {
			return fmt.Errorf("more entries than were asked for: %w", logbook.ErrDiverged)
		}
		end, _ = logbook.End(line) // the verifier reports a line that is no entry
		switch e, at, ok := relevant(line); {
		case !ok || here[at] || e.Number <= s.Shared:
		case !isReceipt(e):
			lost.Changes = append(lost.Changes, e)
		case !receipts[e.Object]:
			receipts[e.Object], lost.Receipts = true, append(lost.Receipts, e)
		}
		return verifier.Line(line)
	})
	if err != nil {
		return Lost{}, err
	}
	_, findings, err := verifier.End()
	if after > 0 && len(findings) > 0 {
		findings = findings[1:] // about the entries that were not asked for
	}
	lost.Through, lost.Complete = end.Entries, len(findings) == 0 && end == s.Head && lines == s.Head.Entries
	return lost, err
}

func each(from Source, after, last uint64, f func(line []byte) error) error {
	return from(after, last, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			if err := f(bytes.TrimSuffix(line, []byte("\n"))); err != nil {
				return err
			}
		}
		return nil
	})
}

// relevant parses a line that records a receipt, or a change that a person has made.
func relevant(line []byte) (e logbook.Entry, at logbook.Position, ok bool) {
	e, err := logbook.Parse(line)
	if err != nil || e.Outcome != logbook.Done {
		return e, at, false
	}
	if !isReceipt(e) && (e.Begun == 0 || !strings.Contains(e.Actor, "@") || access.Reads("/"+e.Action)) {
		return e, at, false
	}
	at, err = logbook.End(line)
	return e, at, err == nil && "/"+e.Action != nodepb.Submissions_Submit_FullMethodName && "/"+e.Action != nodepb.Series_Submit_FullMethodName
}

func isReceipt(e logbook.Entry) bool { return e.Action == ActionReceipt }

// Suspended returns the accounts that the lost changes have suspended or closed.
func (l Lost) Suspended() []string {
	names := map[string]bool{}
	for _, e := range l.Changes {
		switch "/" + e.Action {
		case nodepb.Accounts_Suspend_FullMethodName, nodepb.Accounts_Close_FullMethodName, nodepb.Successors_Enrol_FullMethodName:
			names[e.Object] = true
		case nodepb.Successors_Undo_FullMethodName:
			names[e.Object] = true
			returned, _, _ := strings.Cut(e.Actor, "@")
			delete(names, returned)
		case nodepb.Accounts_Unlock_FullMethodName:
			delete(names, e.Object)
		}
	}
	return slices.Sorted(maps.Keys(names))
}
