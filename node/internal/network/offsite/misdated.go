package offsite

import (
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// dropMisdated notes the audits and receipts that are dated ahead, and reports whether there are new ones.
func dropMisdated(known map[string]audited, copies []*registrypb.Receipt, now time.Time) (changed bool) {
	for holder, a := range known {
		if a.Proven.After(now) {
			known[holder], changed = a.corrected(now), true
		}
	}

	for _, x := range copies {
		a, at := known[x.GetHolder()], confirmedAt(x)
		if at > now.Add(24*time.Hour).UnixMilli() && at != a.MisdatedReceipt {
			a.MisdatedReceipt = at
			known[x.GetHolder()], changed = a, true
		}
	}
	return changed
}

// OnlyMisdated reports whether a wrong clock has dated a passed scrub or audit of a repository into a period, and none has really run
// since that period began. The registry cannot tell such a pass from a true one.
func (s *Service) OnlyMisdated(repository string, pass life.Event, from, until time.Time) (bool, error) {
	var misdated, last time.Time
	var err error
	if pass == life.FixityOK {
		var scrub storage.ScrubProgress
		err = datadir.LoadProgress(s.cfg, s.log, datadir.Scrubbed, repository, &scrub)
		misdated, last = scrub.Misdated, scrub.Whole
	} else {
		audits := map[string]audited{}
		err = datadir.LoadProgress(s.cfg, s.log, datadir.Audited, repository, &audits)
		for _, a := range audits {
			misdated, last = latest(misdated, a.Misdated), latest(last, a.Proven)
		}
	}

	inPeriod := !misdated.IsZero() && !misdated.Before(from) && misdated.Before(until)
	return inPeriod && (last.IsZero() || last.Before(from)), err
}
