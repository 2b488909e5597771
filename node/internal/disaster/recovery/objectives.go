package recovery

import (
	"cmp"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// lose enters a record into the list of what has not come back.
func (r *Session) lose(rec *registrypb.Record, line string) {
	r.Report.Lost = append(r.Report.Lost, line)
	r.oldestLost = min(cmp.Or(r.oldestLost, rec.GetRegisteredAtMillis()), rec.GetRegisteredAtMillis())
}

// measure enters what a recovery that has ended at some time has achieved: how long the centre was away (RTO), and how far back its losses reach (RPO).
func (r *Session) measure(ended time.Time) error {
	missed, err := missedAt(r.service.ledger.State(), r.service.cfg.Centre)
	if err != nil || missed == 0 {
		return err
	}
	r.Report.MissedAtMillis, r.Report.RtoSeconds = missed, max(0, ended.Sub(time.UnixMilli(missed)).Seconds())
	r.Report.Gone = datadir.GoneAfterRecovery()
	if r.oldestLost != 0 {
		r.Report.RpoSeconds = float64(max(1, missed-r.oldestLost)) / 1000 // none only if nothing is lost
	}
	return nil
}

// missedAt returns when the network noted that a centre's last machine was gone, in milliseconds since 1970: by its silence, or else
// when it was revoked. It is 0 if there was none before the present one.
func missedAt(state *registry.State, centre string) (int64, error) {
	members, err := state.AllMembers()
	if err != nil {
		return 0, err
	}
	var last *registrypb.Member
	for _, m := range members {
		if m.GetCode() == centre && m.GetRevokedAtMillis() != 0 && m.GetSerial() > last.GetSerial() {
			last = m
		}
	}
	silences, err := state.Silences()
	if s := silences[centre]; last != nil && s.GetSerial() == last.GetSerial() {
		return s.GetSinceMillis(), nil
	}
	return last.GetRevokedAtMillis(), err
}
