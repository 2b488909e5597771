package life

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// golden is every transition: state, event, state after it, and what must hold. Rows about registered records are rules of
// the registry's log: add to them, never change one.
const golden = `
- ANNOUNCE ANNOUNCED
RETURNED ANNOUNCE ANNOUNCED
REFUSED ANNOUNCE ANNOUNCED
- SUBMIT RECEIVED
ANNOUNCED SUBMIT RECEIVED
RETURNED SUBMIT RECEIVED
REFUSED SUBMIT RECEIVED
RECEIVED INSPECT INSPECTED
RECEIVED RECOGNISE ACCEPTED
INSPECTED ACCEPT ACCEPTED SOUND DISINTERESTED
ANNOUNCED RETURN RETURNED REASONED DISINTERESTED
ANNOUNCED REFUSE REFUSED REASONED DISINTERESTED
RECEIVED RETURN RETURNED REASONED DISINTERESTED
INSPECTED RETURN RETURNED REASONED DISINTERESTED
ACCEPTED RETURN RETURNED REASONED DISINTERESTED
SNAPSHOTTED RETURN RETURNED REASONED DISINTERESTED
RECEIVED REFUSE REFUSED REASONED DISINTERESTED
INSPECTED REFUSE REFUSED REASONED DISINTERESTED
ACCEPTED REFUSE REFUSED REASONED DISINTERESTED
SNAPSHOTTED REFUSE REFUSED REASONED DISINTERESTED
INSPECTED REINSPECT RECEIVED
ACCEPTED REINSPECT RECEIVED
ACCEPTED BACK_UP SNAPSHOTTED
SNAPSHOTTED BACK_UP_AGAIN ACCEPTED
ACCEPTED REGISTER REGISTERED
SNAPSHOTTED REGISTER REGISTERED
REGISTERED CERTIFY CERTIFIED
REGISTERED AMEND SUPERSEDED SAME_REGISTRANT
CERTIFIED AMEND SUPERSEDED SAME_REGISTRANT
REGISTERED PREPARE REGISTERED REASONED
CERTIFIED PREPARE CERTIFIED REASONED
REGISTERED CANCEL CANCELLED PREPARED IN_TIME OTHER_OFFICER
CERTIFIED CANCEL CANCELLED PREPARED IN_TIME OTHER_OFFICER
REGISTERED ASSIGNED REGISTERED
CERTIFIED ASSIGNED CERTIFIED
SUPERSEDED ASSIGNED SUPERSEDED
CANCELLED ASSIGNED CANCELLED
DESTROYED ASSIGNED DESTROYED
REGISTERED TRANSFERRED REGISTERED
CERTIFIED TRANSFERRED CERTIFIED
REGISTERED APPRAISE REGISTERED FREE
REGISTERED HOLD REGISTERED
REGISTERED LIFT REGISTERED
REGISTERED DESTROY DESTROYED APPRAISED WAITED FREE
REGISTERED DESTROY_ITEMS REGISTERED APPRAISED WAITED FREE
CERTIFIED APPRAISE CERTIFIED FREE
CERTIFIED HOLD CERTIFIED
CERTIFIED LIFT CERTIFIED
CERTIFIED DESTROY DESTROYED APPRAISED WAITED FREE
CERTIFIED DESTROY_ITEMS CERTIFIED APPRAISED WAITED FREE
SUPERSEDED APPRAISE SUPERSEDED FREE
SUPERSEDED HOLD SUPERSEDED
SUPERSEDED LIFT SUPERSEDED
SUPERSEDED DESTROY DESTROYED APPRAISED WAITED FREE
SUPERSEDED DESTROY_ITEMS SUPERSEDED APPRAISED WAITED FREE
SUPERSEDED WITHDRAW_ITEMS SUPERSEDED
CANCELLED APPRAISE CANCELLED FREE
CANCELLED HOLD CANCELLED
CANCELLED LIFT CANCELLED
CANCELLED DESTROY DESTROYED APPRAISED WAITED FREE
CANCELLED DESTROY_ITEMS CANCELLED APPRAISED WAITED FREE
`

// TestEveryTransition tries every event in every state, and every transition without each of its guards.
func TestEveryTransition(t *testing.T) {
	want := map[string][]string{} // "state event" → state after it, guards
	for line := range strings.Lines(strings.TrimSpace(golden)) {
		f := strings.Fields(strings.Replace(line, "- ", " ", 1))
		if strings.HasPrefix(line, "- ") {
			f = append([]string{""}, f...)
		}
		want[f[0]+" "+f[1]] = f[2:]
	}
	for _, e := range Observations() {
		if name, outcome := e.PREMIS(); name == "" || outcome == "" {
			t.Errorf("%s is nothing in PREMIS", e)
		}
		for _, s := range []State{Registered, Certified, Superseded, Cancelled, Destroyed} {
			want[string(s)+" "+string(e)] = []string{string(s)}
		}
	}
	for _, from := range append(States(), None) {
		for _, e := range Events() {
			row, possible := want[string(from)+" "+string(e)]
			all := Holds{}
			if possible {
				for _, g := range row[1:] {
					all[Guard(g)] = true
				}
			}
			got, err := Next(from, e, all)
			if !possible {
				var refused *RefusedError
				if !errors.As(err, &refused) || refused.Guard != "" || got != from || !strings.Contains(err.Error(), ways[from]) {
					t.Errorf("Next(%q, %s) = %q, %v; want a refusal that says what to do", from, e, got, err)
				}
				continue
			}
			if err != nil || string(got) != row[0] || !Follows(from, got) {
				t.Errorf("Next(%q, %s) = %q, %v; want %s", from, e, got, err, row[0])
			}
			for _, missing := range row[1:] {
				holds := Holds{}
				for g := range all {
					holds[g] = string(g) != missing
				}
				var refused *RefusedError
				if got, err := Next(from, e, holds); !errors.As(err, &refused) || string(refused.Guard) != missing || got != from {
					t.Errorf("Next(%q, %s) without %s = %q, %v; want it refused for that", from, e, missing, got, err)
				}
			}
		}
	}
}

func TestRefusalsSayWhatToDo(t *testing.T) {
	for _, tt := range []struct {
		from State
		give Event
		lack Guard
		want string
	}{
		{Inspected, Return, Reasoned, "no reason is given: name what is wrong and what to do"},
		{Inspected, Accept, Sound, "the inspection failed, or has items that wait for a person: return it for correction or refuse it"},
		{Inspected, Accept, Disinterested, "who hands in does not decide: leave it to another officer"},
		{Certified, Amend, SameRegistrant, "only the registrant of a record, or its registered successor, amends it: hand it in as a record of its own"},
		{Certified, Cancel, Prepared, "this cancellation is not prepared, or another one is since: look at the record, and prepare it first"},
		{Certified, Cancel, InTime, "the prepared cancellation has expired: prepare it again"},
		{Certified, Cancel, OtherOfficer, "who prepared a cancellation does not decide on it: another officer of the authority must"},
		{None, Inspect, "", "INSPECT is not possible in state UNKNOWN: hand it in first"},
		{Received, Accept, "", "ACCEPT is not possible in state RECEIVED: wait for the inspection"},
		{Inspected, Register, "", "REGISTER is not possible in state INSPECTED: the authority decides first"},
		{Accepted, Accept, "", "ACCEPT is not possible in state ACCEPTED: it is being registered"},
		{Snapshotted, Amend, "", "AMEND is not possible in state SNAPSHOTTED: it is being registered"},
		{Returned, Accept, "", "ACCEPT is not possible in state RETURNED: hand the corrected records in"},
		{Refused, Accept, "", "ACCEPT is not possible in state REFUSED: hand it in again if the reason is gone"},
		{Registered, Accept, "", "ACCEPT is not possible in state REGISTERED: act on the registered record"},
		{Certified, Refuse, "", "REFUSE is not possible in state CERTIFIED: act on the registered record"},
		{Superseded, Amend, "", "AMEND is not possible in state SUPERSEDED: act on the record that took its place"},
		{Certified, Destroy, Free, "it is held, and nothing of it is destroyed: leave it out, or have two officers lift the hold (`dengbei disposal lift`)"},
		{Destroyed, Amend, "", "AMEND is not possible in state DESTROYED: its content was destroyed by order; its number, its certificate and its history are what is left"},
		{Cancelled, Cancel, "", "CANCEL is not possible in state CANCELLED: a cancellation is final; register the record anew if it was wrong"},
	} {
		holds := Holds{}
		for _, row := range Table() {
			for _, g := range row.Guards {
				holds[g] = g != tt.lack
			}
		}
		if _, err := Next(tt.from, tt.give, holds); fmt.Sprint(err) != tt.want {
			t.Errorf("Next(%q, %s) without %q = %v; want %s", tt.from, tt.give, tt.lack, err, tt.want)
		}
	}
}

// TestTableIsPlain wants one answer to every question, and words for every state and guard.
func TestTableIsPlain(t *testing.T) {
	seen, used := map[string]bool{}, map[Event]bool{}
	for _, row := range Table() {
		used[row.Event] = true
		for _, from := range row.From {
			if k := string(from) + " " + string(row.Event); seen[k] {
				t.Errorf("two rows for %s", k)
			} else {
				seen[k] = true
			}
		}
		for _, g := range row.Guards {
			if refusals[g] == "" {
				t.Errorf("no refusal for %s", g)
			}
		}
	}
	for _, e := range Events() {
		if !used[e] {
			t.Errorf("no row for %s", e)
		}
	}
	for _, s := range append(States(), None) {
		if ways[s] == "" {
			t.Errorf("no way out of %q", s)
		}
	}
	if slices.Contains(States(), None) || Follows(Registered, Refused) || Follows(Accepted, Inspected) || !Follows(Cancelled, Cancelled) {
		t.Error("a state follows that cannot")
	}
}

func TestWhatIsDoneToARecordHasANameInPREMIS(t *testing.T) {
	for e, want := range map[Event]string{Inspect: "validation", Register: "ingestion", Destroy: "deletion", Prepare: ""} {
		if got, _ := e.PREMIS(); got != want {
			t.Errorf("%s is %q; want %q", e, got, want)
		}
	}
}
