// Package life is the table of the life of a record: which states there are, what leads from one to another, and what
// must hold for it. Whoever decides on a submission or on a registered record asks here; there is no second list.
//
// The states up to Snapshotted belong to the centre that received the submission, the others to the registry. What is said
// about registered records is a rule of the registry's log: a row or guard that exists there never changes, because
// another answer would fork the networks that replay their log.
//
// The table holds codes. Names for people are in the catalogue of package certificate.
package life

import (
	"fmt"
	"slices"
)

// State is how far a record got. The values stand in files and interfaces: add, never change.
type State string

// The states. What was never acknowledged has none.
const (
	None        State = ""            // no receipt was given
	Announced   State = "ANNOUNCED"   // described and signed; files are still to come, and there is no receipt
	Received    State = "RECEIVED"    // durable, read back and hashed: stage S0
	Inspected   State = "INSPECTED"   // the four-nature report exists
	Accepted    State = "ACCEPTED"    // decided: to be registered
	Returned    State = "RETURNED"    // decided: to be corrected; the corrected delivery is a new submission
	Refused     State = "REFUSED"     // decided: will not be registered; bytes and report are kept
	Snapshotted State = "SNAPSHOTTED" // in the repository, read back; the registry has not confirmed yet
	Registered  State = "REGISTERED"  // has a number: stage S1
	Certified   State = "CERTIFIED"   // has a certificate: stage S2
	Superseded  State = "SUPERSEDED"  // another record took its place; readable for ever
	Cancelled   State = "CANCELLED"   // its certificate is revoked; readable for ever
	Destroyed   State = "DESTROYED"   // its content was destroyed by order (销毁); number, certificate and history stay
)

// States returns every state but None, in the order of a life.
func States() []State {
	return []State{Announced, Received, Inspected, Accepted, Returned, Refused, Snapshotted, Registered, Certified, Superseded, Cancelled, Destroyed}
}

// Event is what happens to a record.
type Event string

// The events. Those of [Observations] never change a state; they are kept with the record for ever.
const (
	Announce    Event = "ANNOUNCE"      // the registrant hands in the catalogue, and the files later
	Submit      Event = "SUBMIT"        // the registrant hands it in, or in again, or the last of its files
	Inspect     Event = "INSPECT"       // the four-nature report is made
	Reinspect   Event = "REINSPECT"     // the report is not the one that was made
	Recognise   Event = "RECOGNISE"     // it has a number already: its lost bytes were handed in again
	Accept      Event = "ACCEPT"        // 受理
	Return      Event = "RETURN"        // 补正
	Refuse      Event = "REFUSE"        // 不予受理
	BackUp      Event = "BACK_UP"       // the snapshot gave it back whole
	BackUpAgain Event = "BACK_UP_AGAIN" // the repository went on without that snapshot
	Register    Event = "REGISTER"      // 登记
	Certify     Event = "CERTIFY"       // the authority's statement and a countersigned checkpoint are there
	Amend       Event = "AMEND"         // 更正, 变更登记: another record takes its place
	Prepare     Event = "PREPARE"       // the first officer asks for the cancellation
	Cancel      Event = "CANCEL"        // 注销: the second officer decides
	Appraise    Event = "APPRAISE"      // 鉴定: it gets a new retention term, or stands on a list of what is to be destroyed
	Hold        Event = "HOLD"          // 暂缓销毁: one officer keeps it from being destroyed
	Lift        Event = "LIFT"          // two officers end that
	Assigned    Event = "ASSIGNED"      // 划转: its unit has ended, and a successor keeps it
	Transferred Event = "TRANSFERRED"   // 移交进馆: custody passes to the archive
	Destroy     Event = "DESTROY"       // 销毁: the registered order

	DestroyItems  Event = "DESTROY_ITEMS"  // 按件销毁: an order has destroyed the files of some of its items
	WithdrawItems Event = "WITHDRAW_ITEMS" // 撤出馆藏: two officers have withdrawn items that its amendment left out

	Verified     Event = "VERIFIED"      // 查验: compared with its certificate
	Restored     Event = "RESTORED"      // 恢复: given out of the backup
	Drilled      Event = "DRILLED"       // 演练: restored to see that it can be
	FixityOK     Event = "FIXITY_OK"     // every stored byte was read and is right; of one record: it passed the inspection of what is kept
	FixityFailed Event = "FIXITY_FAILED" // some are not, or it did not pass
	Carried      Event = "CARRIED"       // 载体: a copy on a medium was written, read or given up
	Audited      Event = "AUDITED"       // 抽验: other centres have shown pieces of their copies
	AuditFailed  Event = "AUDIT_FAILED"  // one could not, or a drill did not get a record back from it
	Converted    Event = "CONVERTED"     // 转换, 迁移: another record has its content in other formats; both stay

	TransferInspected Event = "TRANSFER_INSPECTED" // 进馆检测: its stored bytes were inspected for a transfer, with whatever result
	ConversionDiffers Event = "CONVERSION_DIFFERS" // it is a conversion, and a later comparison found that it differs from its original

	ReloadFailed     Event = "RELOAD_FAILED"     // it is a version of a series, and could not be loaded into a database as it was dumped
	VersionConfirmed Event = "VERSION_CONFIRMED" // it was a suspect version of a series, and an officer found it right

	OpeningDecided Event = "OPENING_DECIDED" // 开放审核: items of it were opened, kept closed or withdrawn
	MarkReviewed   Event = "MARK_REVIEWED"   // 密级标志核实: an item of it was withheld for a possible secrecy mark, or an officer has answered
)

// Events returns every event in the order above.
func Events() []Event {
	return []Event{Announce, Submit, Inspect, Reinspect, Recognise, Accept, Return, Refuse, BackUp, BackUpAgain, Register, Certify, Amend, Prepare, Cancel,
		Appraise, Hold, Lift, Assigned, Transferred, Destroy, DestroyItems, WithdrawItems,
		Verified, Restored, Drilled, FixityOK, FixityFailed, Carried, Audited, AuditFailed, Converted,
		TransferInspected, ConversionDiffers, ReloadFailed, VersionConfirmed, OpeningDecided, MarkReviewed}
}

// Observations returns the events that never change a state.
func Observations() []Event {
	return []Event{Verified, Restored, Drilled, FixityOK, FixityFailed, Carried, Audited, AuditFailed, Converted, TransferInspected, ConversionDiffers,
		ReloadFailed, VersionConfirmed, OpeningDecided, MarkReviewed}
}

// PREMIS returns what an event is in the vocabulary of event types of PREMIS 3.0, and its outcome; nothing for steps of the office work. An
// inspection or a comparison whose answer was no did not fail.
func (e Event) PREMIS() (eventType, outcome string) {
	eventType = map[Event]string{
		Verified: "fixity check", Restored: "dissemination", Drilled: "dissemination", FixityOK: "fixity check", FixityFailed: "fixity check",
		Carried: "replication", Audited: "fixity check", AuditFailed: "fixity check", Converted: "migration",
		TransferInspected: "validation", ConversionDiffers: "validation", Transferred: "accession",
		Submit: "transfer", Inspect: "validation", Accept: "accession", BackUp: "replication", Register: "ingestion",
		Certify: "digital signature generation", Amend: "modification", Cancel: "deaccession", Appraise: "appraisal", Destroy: "deletion",
		WithdrawItems: "deaccession",
		DestroyItems:  "deletion", ReloadFailed: "validation", VersionConfirmed: "validation", OpeningDecided: "policy assignment",
		MarkReviewed: "policy assignment",
	}[e]
	switch {
	case eventType == "":
		return "", ""
	case e == FixityFailed || e == AuditFailed || e == ConversionDiffers || e == ReloadFailed:
		return eventType, "failure"
	default:
		return eventType, "success"
	}
}

// Guard is a condition of a transition.
type Guard string

// The guards.
const (
	Reasoned       Guard = "REASONED"        // a reason is given
	Sound          Guard = "SOUND"           // the inspection has no failed item and none that waits for a person
	Disinterested  Guard = "DISINTERESTED"   // who decides did not hand it in
	SameRegistrant Guard = "SAME_REGISTRANT" // it comes from the registrant of the record, or from its successor
	Prepared       Guard = "PREPARED"        // this cancellation is prepared, and no other since
	InTime         Guard = "IN_TIME"         // the preparation has not expired
	OtherOfficer   Guard = "OTHER_OFFICER"   // who decides did not prepare it
	Appraised      Guard = "APPRAISED"       // an appraisal that another officer has approved, and nobody has stopped, says so
	Waited         Guard = "WAITED"          // the waiting time after that approval is over
	Free           Guard = "FREE"            // nobody holds it, or it is to be kept
)

// refusals says for each guard what is wrong and what to do.
var refusals = map[Guard]string{
	Reasoned:       "no reason is given: name what is wrong and what to do",
	Sound:          "the inspection failed, or has items that wait for a person: return it for correction or refuse it",
	Disinterested:  "who hands in does not decide: leave it to another officer",
	SameRegistrant: "only the registrant of a record, or its registered successor, amends it: hand it in as a record of its own",
	Prepared:       "this cancellation is not prepared, or another one is since: look at the record, and prepare it first",
	InTime:         "the prepared cancellation has expired: prepare it again",
	OtherOfficer:   "who prepared a cancellation does not decide on it: another officer of the authority must",
	Appraised:      "no approved appraisal has it on its list of what is to be destroyed, or somebody has stopped that: see `dengbei disposal show`",
	Waited:         "the waiting time after the approval is not over: see `dengbei disposal show`",
	Free:           "it is held, and nothing of it is destroyed: leave it out, or have two officers lift the hold (`dengbei disposal lift`)",
}

// Refusal says what is wrong if g does not hold, and what to do.
func (g Guard) Refusal() string { return refusals[g] }

// ways says what to do about a record that is in a state in which something cannot happen.
var ways = map[State]string{
	None:        "hand it in first",
	Announced:   "hand in the files that it lacks",
	Received:    "wait for the inspection",
	Inspected:   "the authority decides first",
	Accepted:    "it is being registered",
	Returned:    "hand the corrected records in",
	Refused:     "hand it in again if the reason is gone",
	Snapshotted: "it is being registered",
	Registered:  "act on the registered record",
	Certified:   "act on the registered record",
	Superseded:  "act on the record that took its place",
	Cancelled:   "a cancellation is final; register the record anew if it was wrong",
	Destroyed:   "its content was destroyed by order; its number, its certificate and its history are what is left",
}

// Transition is one row of the table.
type Transition struct {
	From   []State
	Event  Event
	To     State // None = the state stays
	Guards []Guard
}

// Table returns every transition there is. No event leads from one state to two.
func Table() []Transition {
	out := make([]Transition, len(table))
	for i, t := range table {
		out[i] = Transition{slices.Clone(t.From), t.Event, t.To, slices.Clone(t.Guards)}
	}
	return out
}

var (
	inForce    = []State{Registered, Certified}
	stored     = []State{Registered, Certified, Superseded, Cancelled}
	registered = []State{Registered, Certified, Superseded, Cancelled, Destroyed} // what happened before may be told late
)

var table = []Transition{
	{[]State{None, Returned, Refused}, Announce, Announced, nil},
	{[]State{None, Announced, Returned, Refused}, Submit, Received, nil}, // a refusal never blocks the same content
	{[]State{Received}, Inspect, Inspected, nil},
	{[]State{Received}, Recognise, Accepted, nil},
	{[]State{Inspected}, Accept, Accepted, []Guard{Sound, Disinterested}},
	{[]State{Announced, Received, Inspected, Accepted, Snapshotted}, Return, Returned, []Guard{Reasoned, Disinterested}}, // bytes may rot, the registry may refuse
	{[]State{Announced, Received, Inspected, Accepted, Snapshotted}, Refuse, Refused, []Guard{Reasoned, Disinterested}},
	{[]State{Inspected, Accepted}, Reinspect, Received, nil},
	{[]State{Accepted}, BackUp, Snapshotted, nil},
	{[]State{Snapshotted}, BackUpAgain, Accepted, nil},
	{[]State{Accepted, Snapshotted}, Register, Registered, nil}, // Accepted: recognised, and whole where the registry says
	{[]State{Registered}, Certify, Certified, nil},
	{inForce, Amend, Superseded, []Guard{SameRegistrant}},
	{inForce, Prepare, None, []Guard{Reasoned}},
	{inForce, Cancel, Cancelled, []Guard{Prepared, InTime, OtherOfficer}},
	{stored, Appraise, None, []Guard{Free}},
	{stored, Hold, None, nil},
	{stored, Lift, None, nil},
	{registered, Assigned, None, nil},
	{inForce, Transferred, None, nil},
	{stored, Destroy, Destroyed, []Guard{Appraised, Waited, Free}},
	{stored, DestroyItems, None, []Guard{Appraised, Waited, Free}},
	{[]State{Superseded}, WithdrawItems, None, nil},
	{registered, Verified, None, nil},
	{registered, Restored, None, nil},
	{registered, Drilled, None, nil},
	{registered, FixityOK, None, nil},
	{registered, FixityFailed, None, nil},
	{registered, Carried, None, nil},
	{registered, Audited, None, nil},
	{registered, AuditFailed, None, nil},
	{registered, Converted, None, nil},
	{registered, TransferInspected, None, nil},
	{registered, ConversionDiffers, None, nil},
	{registered, ReloadFailed, None, nil},
	{registered, VersionConfirmed, None, nil},
	{registered, OpeningDecided, None, nil},
	{registered, MarkReviewed, None, nil},
}

// Holds says which guards hold. One that is not in it does not.
type Holds map[Guard]bool

// Next returns the state after an event, or a [*RefusedError] that names the first guard that does not hold.
func Next(from State, e Event, holds Holds) (State, error) {
	for _, t := range table {
		if t.Event != e || !slices.Contains(t.From, from) {
			continue
		}
		for _, g := range t.Guards {
			if !holds[g] {
				return from, &RefusedError{From: from, Event: e, Guard: g}
			}
		}
		if t.To == None {
			return from, nil
		}
		return t.To, nil
	}
	return from, &RefusedError{From: from, Event: e}
}

// Follows reports whether some event leads from one state to the other. Every state follows itself: a step is repeated
// after a crash.
func Follows(from, to State) bool {
	return from == to || slices.ContainsFunc(table, func(t Transition) bool { return t.To == to && slices.Contains(t.From, from) })
}

// RefusedError says why an event cannot happen to a record.
type RefusedError struct {
	From  State
	Event Event
	Guard Guard // empty: it cannot happen in this state at all
}

// Error implements error.
func (e *RefusedError) Error() string {
	if e.Guard != "" {
		return e.Guard.Refusal()
	}
	state := e.From
	if state == None {
		state = "UNKNOWN"
	}
	return fmt.Sprintf("%s is not possible in state %s: %s", e.Event, state, ways[e.From])
}
