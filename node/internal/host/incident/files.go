package incident

import (
	"fmt"
	"slices"
	"time"

	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

const (
	manyFiles = 10
	// damageWindow is long because a scrub is paced: it finds over hours what was damaged in a minute.
	damageWindow = 24 * time.Hour
)

// RaiseFile is [Reporter.Raise] for a damaged or missing file. Many such incidents become one of [alarm.MassDamage], and the log
// still names each file. file is the same for all incidents about one file.
func (r *Reporter) RaiseFile(kind alarm.Kind, cause alarm.Cause, file string, what *message.Message, err error) {
	r.log.Error(what.Text, "alarm", kind, "err", err)
	r.raiseFile(kind, cause, file, what.Wrap(err), time.Now())
}

// NoteUnrepaired takes the number of files that wait for their repair. They have no incidents yet, and raise [alarm.MassDamage] if they are many.
func (r *Reporter) NoteUnrepaired(files int) {
	if files < manyFiles {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()

	now := time.Now()
	r.merge(r.recentDamage(now), now)
}

func (r *Reporter) raiseFile(kind alarm.Kind, cause alarm.Cause, file string, what error, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()

	latest := alarm.New(kind, what)
	latest.Cause = cause
	recent := append(r.recentDamage(now), latest)
	r.files[latest.Text] = file

	if r.isMassDamage(recent) {
		r.merge(recent, now)
	} else {
		r.board.RaiseError(kind, cause, what, now)
	}
}

// recentDamage returns the unacknowledged incidents about files within the window, and forgets the files of all others.
func (r *Reporter) recentDamage(now time.Time) (recent []alarm.Alarm) {
	files := map[string]string{}
	for _, a := range r.board.Incidents() {
		if file, ok := r.files[a.Text]; (ok || a.Kind == alarm.MassDamage) && now.Sub(a.Last) < damageWindow {
			recent, files[a.Text] = append(recent, a), file
		}
	}
	r.files = files
	return recent
}

func (r *Reporter) isMassDamage(recent []alarm.Alarm) bool {
	distinct := map[string]bool{}
	for _, a := range recent {
		if a.Kind == alarm.MassDamage {
			return true
		}
		distinct[r.files[a.Text]] = true
	}
	return len(distinct) >= manyFiles
}

// merge raises the one alarm before it removes the others, so that a crash leaves at least one.
func (r *Reporter) merge(recent []alarm.Alarm, now time.Time) {
	cause := alarm.Refetched // a rollback explains the alarm only if it explains each part
	if slices.ContainsFunc(recent, func(a alarm.Alarm) bool { return a.Cause != cause }) {
		cause = ""
	}
	r.board.RaiseError(alarm.MassDamage, cause, message.New("file.many_damaged", "n", fmt.Sprint(manyFiles)), now)

	if slices.ContainsFunc(recent, func(a alarm.Alarm) bool { return a.Kind == alarm.Damaged }) {
		r.board.RaiseError(alarm.Damaged, "", message.New("file.many_irreplaceable"), now)
	}

	var merged []string
	for _, a := range recent {
		if a.Incident() && a.Kind != alarm.MassDamage {
			merged = append(merged, a.ID())
		}
	}
	if len(merged) > 0 {
		r.board.Acknowledge(merged...)
	}
}
