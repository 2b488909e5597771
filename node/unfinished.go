package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"dengbei/node/internal/job"
	"dengbei/registry/intake"
)

// unfinishedJob removes what deliveries left here that broke off and did not go on, or that were turned down long ago.
func (n *Node) unfinishedJob() job.Job {
	freeSecret := sync.OnceFunc(n.freeSecret)
	return job.Job{Name: "tidy-quarantine", Every: time.Hour, Run: job.Plain(func(ctx context.Context) error {
		freeSecret()
		n.tidyUnfinished()
		n.tidyAnnounced(ctx, time.Now())
		n.freeTurnedDown()
		n.makeRoom("", 0) // backups and copies need some too
		return nil
	})}
}

// tidyUnfinished holds deliveries that broke off to the time and the room that they have.
func (n *Node) tidyUnfinished() {
	until := time.Now().Add(-n.cfg.KeepUnfinished)
	err := n.quarantine.DiscardDescriptions(until)
	all, unreadable := n.quarantine.Unfinished()
	err = errors.Join(err, unreadable)
	for _, u := range overstaying(all, until, n.cfg.UnfinishedBytes) {
		n.giveUp(u)
	}
	if err != nil {
		n.log.Warn("not all deliveries that broke off are tidied", "err", err)
	}
}

// freeTurnedDown removes the files of submissions that nobody has handed in again for long. What was decided, and why, stays.
func (n *Node) freeTurnedDown() {
	until := time.Now().Add(-n.cfg.KeepTurnedDown)
	for _, s := range n.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Returned, intake.Refused}, Unfreed: true}) {
		if !s.ChangedAt.Before(until) {
			continue
		}
		if err := n.quarantine.Free(s.ID); err != nil { // perhaps it was handed in just now
			n.log.Warn("the files of a submission that was turned down stay", "submission", s.ID.Hex(), "err", err)
		}
	}
}

// freeSecret removes the files of what was turned down for its secrecy, if a crash came between the two.
func (n *Node) freeSecret() {
	for _, s := range n.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Returned, intake.Refused}, Unfreed: true}) {
		if !n.desk.secret(s.ID) {
			continue
		}
		if err := n.quarantine.Free(s.ID); err != nil {
			n.log.Error("the files of a submission that may be classified stay", "submission", s.ID.Hex(), "err", err)
		}
	}
}

func (n *Node) giveUp(u intake.Unfinished) {
	if err := n.quarantine.Discard(u.ID); err != nil { // perhaps it goes on just now
		n.log.Warn("a delivery that broke off is not removed", "submission", u.ID.Hex(), "err", err)
		return
	}
	n.log.Info("removed what is here of a delivery that broke off", "submission", u.ID.Hex(), "registrant", u.Registrant, "since", u.At)
}

// makeRoom gives up deliveries that broke off if so many bytes have no room beside them: first those of the registrant that needs it, for
// they may be the same folder before a change, then the oldest.
func (n *Node) makeRoom(unit string, sizeBytes int64) {
	if n.reception.Fits(unit, sizeBytes, 0) {
		return
	}
	all, err := n.quarantine.Unfinished()
	if err != nil {
		n.log.Warn("not all deliveries that broke off can make room", "err", err)
	}
	here := int64(0)
	for _, u := range all {
		here += n.quarantine.UnfinishedBytes(u.ID)
	}
	if !n.reception.Fits(unit, sizeBytes, here) {
		return // it would not help
	}
	for _, own := range []bool{true, false} {
		for _, u := range all {
			if own == (u.Registrant == unit) && !n.reception.Fits(unit, sizeBytes, 0) {
				n.giveUp(u)
			}
		}
	}
}

// overstaying returns those of all, which are oldest first, that came to rest before until, and the oldest of each registrant whose
// deliveries need more than roomBytes together.
func overstaying(all []intake.Unfinished, until time.Time, roomBytes int64) (out []intake.Unfinished) {
	room := map[string]int64{}
	for i := len(all) - 1; i >= 0; i-- {
		u := all[i]
		left, known := room[u.Registrant]
		if !known {
			left = roomBytes
		}
		left -= min(u.SizeBytes, left+1) // below zero it stays, and so do all that are older
		room[u.Registrant] = left
		if left < 0 || u.At.Before(until) {
			out = append(out, u)
		}
	}
	return out
}
