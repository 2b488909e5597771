package centres

import (
	"slices"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry/papers/drill"
)

// The values of [nodepb.LowerCentre.Condition], the gravest first. The first three are faults.
const (
	Silent        = "silent"        // it has not answered for longer than a restart takes
	Unrecoverable = "unrecoverable" // it has records, and they would not come back after a loss
	Critical      = "critical"      // it has a critical alarm
	Unknown       = "unknown"       // there is no recent answer
	Attention     = "attention"     // something is missing, as at a centre that is being set up
	Sound         = "sound"
)

const (
	// longestSilence lets a server reboot or upgrade without an alarm. A network with a shorter patience gets that.
	longestSilence = 15 * time.Minute

	// grace is how long a fault must last to raise the alarm: a first record has no copy for a moment.
	grace = time.Minute

	// staleAfter is the age from which an answer no longer shows that a centre is sound, as after this server was off.
	staleAfter = 5 * askEvery
)

// observation is what is known of one lower centre. It is stored as JSON, and its messages are never changed.
type observation struct {
	Registered *nodepb.LowerCentre `json:"registered"` // what the registry says: code, name, copies and drill
	Units      uint32              `json:"units"`      // that can submit there

	Answer          *nodepb.AlarmCount `json:"answer,omitempty"`
	AnsweredAt      time.Time          `json:"answered_at,omitzero"`
	UnansweredSince time.Time          `json:"unanswered_since,omitzero"` // the first of the questions in a row that have failed
	FaultSince      time.Time          `json:"fault_since,omitzero"`      // since when [observation.reportedFault] finds one

	askedAt time.Time
}

// condition keeps a reported fault while the centre does not answer, so that a restart there ends no alarm here.
func (o observation) condition(now time.Time, silence time.Duration) string {
	unanswered := !o.UnansweredSince.IsZero()
	if unanswered && now.Sub(o.UnansweredSince) >= silence {
		return Silent
	}
	if fault := o.reportedFault(); fault != "" {
		return fault
	}
	if !o.answers(now) {
		return Unknown
	}

	copiesInDoubt := o.Registered.GetBelowClass() > 0 || o.Registered.GetDrillResult() == string(drill.Failed)
	if copiesInDoubt || o.Answer.GetCritical() > 0 || !isReady(o.Answer.GetRecoverability()) {
		return Attention
	}
	return Sound
}

func (o observation) answers(now time.Time) bool {
	return o.Answer != nil && o.UnansweredSince.IsZero() && now.Sub(o.AnsweredAt).Abs() < staleAfter
}

// reportedFault returns the fault in the last answer, or "".
func (o observation) reportedFault() string {
	hasRecords := o.Registered.GetRepositories() > 0
	if hasRecords && wouldLoseRecords(o.Answer) {
		return Unrecoverable
	}

	// Every new centre has the alarm about escrow, and nothing to lose by it yet.
	grave := func(kind string) bool {
		return alarm.Kind(kind) != alarm.Escrow && alarm.Kind(kind).Severity() == alarm.Critical
	}
	if o.Answer.GetCritical() > 0 && (hasRecords || slices.ContainsFunc(o.Answer.GetKinds(), grave)) {
		return Critical
	}
	return ""
}

// lastingFault returns the condition if it is worth the alarm, or "". A reported fault is once an answer confirms it after the grace.
func (o observation) lastingFault(now time.Time, silence time.Duration) string {
	condition := o.condition(now, silence)
	confirmed := !o.FaultSince.IsZero() && o.AnsweredAt.Sub(o.FaultSince) >= grace
	if condition == Silent || confirmed {
		return condition
	}
	return ""
}

// wouldLoseRecords passes over backups that wait for their copy, until the centre's own alarm says that they have waited too long.
func wouldLoseRecords(answer *nodepb.AlarmCount) bool {
	r := answer.GetRecoverability()
	if r.GetState() == "blocked" || r.GetState() == "unknown" {
		return true
	}

	says := func(code string) bool {
		return slices.ContainsFunc(r.GetProblems(), func(n *nodepb.RecoveryNote) bool { return codeOf(n) == code })
	}
	copiesAreLate := says("recoverable.uncopied") && slices.Contains(answer.GetKinds(), string(alarm.Lag))
	return copiesAreLate || says("recoverable.lost_records")
}

// isReady passes over submissions that wait for an officer, which a centre at work has on most days.
func isReady(r *nodepb.Recoverability) bool {
	onlyWaiting := len(r.GetProblems()) == 1 && codeOf(r.GetProblems()[0]) == "recoverable.quarantined"
	return r.GetState() == "ready" || (r.GetState() == "partial" && onlyWaiting)
}
