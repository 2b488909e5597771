package verdict

import (
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
)

// Words puts things in the reader's language.
type Words interface {
	Text(key string, values ...any) string
	Centre(code string) string
	Size(bytes uint64) string
	Span(seconds float64) string
}

// DriveNotice is about a copy that travels by drive, or should.
type DriveNotice struct {
	Text string
	Jobs []string // that act on it
	ID   string   // for them: the owner's code, a hyphen and the holder's
}

// DriveNotices words the drives between a centre and others.
func DriveNotices(w Words, centre string, drives *nodepb.SeedingsReply) (all []DriveNotice) {
	unwritten := map[string]uint64{}
	for _, n := range drives.GetNeeds() {
		holder, size := w.Centre(n.GetHolder()), w.Size(n.GetLackingBytes())
		text := w.Text("drives.slow_limit", holder, size, w.Span(float64(n.GetLineSeconds())))
		if n.GetClosed() {
			text = w.Text("drives.closed", holder, size)
		} else if n.GetMeasured() {
			text = w.Text("drives.slow_rate", holder, size, w.Span(float64(n.GetLineSeconds())))
		}
		if unwritten[n.GetHolder()] = n.GetUnwrittenBytes(); n.GetProposed() {
			all = append(all, DriveNotice{text, []string{"media/seed"}, centre + "-" + n.GetHolder()})
		}
	}
	for _, x := range drives.GetSeedings() {
		date, left := time.UnixMilli(x.GetUntilMillis()-1).In(beijing.Zone).Format(time.DateOnly), w.Size(x.GetLeftBytes())
		owner, holder := w.Centre(x.GetOwner()), w.Centre(x.GetHolder())
		n := DriveNotice{ID: x.GetOwner() + "-" + x.GetHolder(), Jobs: []string{"media/seed", "media/seed-end"}}
		switch ours := x.GetOwner() == centre; {
		case ours && x.GetAnnounced():
			n.Text = w.Text("drives.announced", holder, date)
		case ours && unwritten[x.GetHolder()] > 0:
			n.Text = w.Text("drives.unwritten", holder, w.Size(unwritten[x.GetHolder()]), date)
		case ours && x.GetLeftBytes() > 0:
			n.Text = w.Text("drives.sent", holder, left, date)
		case ours:
			n.Text, n.Jobs = w.Text("drives.checking", holder), nil
		case x.GetAnnounced():
			n.Text, n.Jobs = w.Text("drives.promised", owner, date), []string{"media/seed-end"}
		case x.GetLeftBytes() > 0:
			n.Text, n.Jobs = w.Text("drives.awaited", owner, left, date), []string{"media/load", "media/seed-end"}
		default:
			n.Text, n.Jobs = w.Text("drives.loaded", owner), nil
		}
		all = append(all, n)
	}
	return all
}

// DriveRun returns the key of a run's heading and, for one that writes or loads such drives, what is said at its end and the jobs that follow.
func DriveRun(w Words, run *nodepb.OfflineRun) (heading string, texts, jobs []string) {
	x := run.GetLoaded()
	if x == nil {
		if run.GetState() == "done" && len(run.GetMedia()) == 0 {
			return "offline_run.done", []string{w.Text("drives.nothing_new")}, nil
		}
		if run.GetState() == "done" {
			return "offline_run.done", []string{w.Text("drives.send", w.Centre(run.GetHolder()))}, nil
		}
		return "offline_run." + run.GetState(), nil, []string{"media/seed"}
	}
	texts = []string{w.Text("drives.counts", x.GetTaken(), x.GetPresent(), x.GetDamaged(), x.GetRefused())}
	for _, number := range x.GetForeign() {
		texts = append(texts, w.Text("drives.foreign", number))
	}
	return "load_run." + run.GetState(), texts, []string{"media/load"}
}
