package importer

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func (s *Service) status(t *task) *nodepb.ImportStatus {
	p := t.current()
	v := &nodepb.ImportStatus{Sums: &nodepb.ImportSums{Total: p.counted}}
	if p.planned() {
		v = p.plan.Summary()
		v.PlannedAtMillis, v.NeedsPlan = call.MillisOf(p.PlannedAt), p.needsPlan()
		v.SecondsLeft, v.Measured = s.secondsLeft(p, v.GetSums().GetWaiting())
		v.WorkingBytes = min(v.GetWorkingBytes()*int64(min(v.GetWaitingRecords(), maxInFlight)), max(v.GetWorkingBytes(), maxInFlightBytes))
	}
	if kept := p.Outcome.Final; kept != nil {
		v.Plan, v.Sums, v.Records, v.Problems = p.Approval.Plan, kept.Sums, kept.Records, kept.Problems
	}
	if p.approved() || p.Outcome.Final != nil {
		v.ApprovedBy, v.StartedAtMillis = p.Approval.Names, call.MillisOf(p.Approval.At)
	}
	v.Id, v.Settings, v.Limits, v.FreeBytes = t.id, p.Settings, p.Limits, -1
	v.TakeOver, v.Changes, v.NewChanges = p.TakeOver.view(), p.Outcome.Changes, cmp.Or(p.Outcome.NewChanges, p.Outcome.Changes)
	if free, err := s.c.RoomBytes(); err == nil {
		v.FreeBytes = free
	}
	var why error
	if v.State, why = s.stateOf(t, p, v); why != nil {
		v.Why = strings.ToValidUTF8(why.Error(), "?")
		v.WhyParts = rpc.PartsOf(message.In(v.GetWhy(), why))
	}
	if v.GetState() == "done" {
		v.EndedAtMillis = call.MillisOf(p.Outcome.EndedAt)
	}
	return v
}

func (s *Service) stateOf(t *task, p progress, v *nodepb.ImportStatus) (state string, why error) {
	if p.waits {
		why = p.why
	}
	switch running := s.running.Load(); {
	case p.Outcome.Failure != nil:
		return "failed", p.Outcome.Failure
	case p.Outcome.Final != nil:
		return "done", errEndedEarlier
	case !p.planned() && why != nil && p.Outcome.Reinstated:
		return "waiting", message.New("imports.reinstated").Wrap(why)
	case !p.planned() && why != nil && p.Approval.Plan != "":
		return "waiting", why
	case !p.planned(), p.takingOver():
		return "planning", why
	case p.Outcome.Outdated != nil:
		return "planned", p.Outcome.Outdated
	case p.needsPlan():
		return "planned", errOldPlan
	case !p.approved() && isOldDigest(p.Approval.Plan):
		return "planned", message.New("imports.old_approval")
	case !p.approved() && p.Approval.Plan != "":
		return "planned", message.New("imports.source_differs")
	case !p.approved():
		if missing, _ := s.missingKeys(); missing > 0 { // an error stops the run
			return "planned", errKeysMissing
		}
		return "planned", nil
	case waiting(v) == 0 && !p.Outcome.EndedAt.IsZero():
		return "done", nil
	case p.Limits.GetPaused():
		return "paused", nil
	case !p.inHours():
		return "outside_hours", nil
	case why != nil:
		return "waiting", why
	case running != nil && running != t:
		return "waiting", message.New("imports.queued")
	case time.Since(p.yieldingAt) < 2*time.Second:
		return "yielding", nil
	}
	return "running", nil
}

// Due lists the imports that wait for an officer.
func (s *Service) Due() (items []*nodepb.DueItem) {
	for _, t := range s.all() {
		p, v := t.current(), s.status(t)
		name := p.Settings.GetName()
		remind := func(kind string, since time.Time, what *message.Message) {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: kind, Subject: t.id, Title: name, SinceMillis: call.MillisOf(since)}, what))
		}
		switch aside := v.GetSums().GetSetAside().GetItems(); {
		case v.GetState() == "failed":
			remind("import", time.Time{}, message.New("due.import_failed", "text", name))
		case p.hasOldPlan():
			remind("import", p.PlannedAt, message.New("due.import_old", "text", name))
		case v.GetState() == "planned" && waiting(v) > 0:
			remind("import", p.PlannedAt, message.New("due.import_planned", "text", name))
		case v.GetState() == "done" && p.planned() && aside > 0 && !p.Outcome.Reported:
			remind("import", p.Outcome.EndedAt, message.New("due.import_set_aside", "text", name, "n", fmt.Sprint(aside)))
		}
		for _, number := range s.toPurge(p) {
			due := &nodepb.DueItem{Kind: "import_classified", Subject: number, Title: name, SinceMillis: call.MillisOf(p.PlannedAt)}
			items = append(items, call.Remind(due, message.New("due.import_classified", "text", name, "record", number)))
		}
		for _, c := range v.GetProblems() {
			if c.GetKind() == importplan.KindQuestion && c.GetCount() > 0 && p.planned() {
				remind("import_question", time.Time{}, message.New("due.import_questions", "text", name, "n", fmt.Sprint(c.GetCount())))
			}
		}
	}
	return items
}

// Alarms names the imports that have been failing for a day.
func (s *Service) Alarms(now time.Time) (stalled []error) {
	for _, t := range s.all() {
		if p := t.current(); p.why != nil && !p.Limits.GetPaused() && now.Sub(p.stalledAt) >= 24*time.Hour {
			since := p.stalledAt.In(beijing.Zone).Format(time.DateOnly)
			stalled = append(stalled, message.New("imports.stalled", "text", p.Settings.GetName(), "date", since))
		}
	}
	return stalled
}
