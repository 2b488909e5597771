package ingest

import (
	"context"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/suspect"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// An encrypted dump usually fails a check of its format, and then waits for an officer. It lets nothing expire, but somebody has to hear
// of the attack before she gets to it.

// judgeWaiting compares a version that is left to an officer with its series. The verdict is in memory only, since a start looks at every
// waiting submission again.
func (d *Pipeline) judgeWaiting(ctx context.Context, id digest.Digest, sub *intake.Submission) {
	s, _ := d.quarantine.Summary(id)
	if _, isJudged := d.suspicions.Load(id); isJudged || s.Series == "" || s.Phase != intake.Inspected {
		return
	}

	var reason suspect.Reason
	profile, err := d.profileOf(ctx, id, sub)
	if err == nil {
		reason, err = suspect.NewFinder(d.ledger, d.keys).Foresee(sub, profile)
	}
	if err != nil { // its registration measures it again
		d.log.Warn("a waiting version is not compared with its series", "submission", id.Hex(), "err", err)
		return
	}
	d.suspicions.Store(id, reason)
}

// suspicionOf returns why a version that waits for an officer would be suspect, or "".
func (d *Pipeline) suspicionOf(s *intake.Summary) suspect.Reason {
	stored, _ := d.suspicions.Load(s.ID)
	if reason, _ := stored.(suspect.Reason); s.Phase == intake.Inspected {
		return reason
	}
	return ""
}

// SuspectVersions returns an alarm for each waiting version that looks like an attack.
func (d *Pipeline) SuspectVersions() (alarms []error) {
	for _, s := range d.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}}) {
		if d.suspicionOf(&s) != "" {
			alarms = append(alarms, message.New("version.waits_suspect", "name", s.Series, "id", s.ID.Hex()))
		}
	}
	return alarms
}
