package registry

import (
	"bytes"
	"fmt"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// passesLevel is the level from which on routine passes are counted, and the heads of audit logs enter the public log together.
const passesLevel = 6

const dayMillis = 24 * 60 * 60 * 1000

// failureOf returns the kind of event that a failed check leaves instead of a pass, or nothing if the kind is no pass.
func failureOf(pass string) life.Event {
	switch life.Event(pass) {
	case life.FixityOK:
		return life.FixityFailed
	case life.Audited, life.Drilled:
		return life.AuditFailed
	}
	return ""
}

// putPasses counts each pass that is later than the last of its tally, so a retry changes nothing. It skips what the centre does not
// keep, since one such pass must not cost the others, and passes from the future, which would block a tally until then.
func (t *tx) putPasses(c *registrypb.PutPasses) Result {
	if _, ok := t.member(c.GetCentre()); !ok {
		return refuse(RejectNotMember, "passes of %.80q", c.GetCentre())
	}
	for _, p := range c.GetPasses() {
		if failureOf(p.GetKind()) == "" || p.GetAtMillis() == 0 || !validMillis(p.GetAtMillis()) {
			return refuse(RejectMalformed, "pass %.40q of %s", p.GetKind(), c.GetCentre())
		}
	}
	counted := false
	for _, p := range c.GetPasses() {
		if p.GetAtMillis() <= t.clock+dayMillis && t.keepsSubject(c.GetCentre(), p) && t.countPass(c.GetCentre(), p) {
			counted = true
		}
	}
	return Result{Existing: !counted}
}

func (t *tx) keepsSubject(centre string, p *registrypb.Pass) bool {
	if p.GetRepository() == "" {
		r, ok := t.findRecord(p.GetSeq())
		return ok && t.centreOf(r.GetAuthority()) == centre
	}
	r, _ := load(t, key(keyRepository, p.GetRepository()), &registrypb.Repository{})
	head, _ := t.value(key(keyHead, p.GetRepository()))
	newest, _ := decodeHead(head)
	return r.GetOwner() == centre && p.GetManifestSequence() <= newest
}

func (t *tx) countPass(centre string, p *registrypb.Pass) bool {
	at := p.GetAtMillis()
	k := key(keyRecordTally, p.GetSeq(), p.GetKind())
	if p.GetRepository() != "" {
		k = key(keyRepositoryTally, p.GetRepository(), byte(0), p.GetManifestSequence(), uint16(Year(at)), p.GetKind())
	}
	before, _ := load(t, k, &registrypb.Tally{})
	before = lastingCorrections(t.clocks()).trueOf(before)
	if at <= before.GetLastMillis() {
		return false
	}
	x := &registrypb.Tally{Kind: p.GetKind(), Centre: centre, FirstMillis: at, LastMillis: at, Count: before.GetCount() + 1, RegisteredAtMillis: t.notedNow()}
	if before != nil {
		x.FirstMillis = before.GetFirstMillis()
	}
	if p.GetRepository() != "" {
		x.Days = withDay(before.GetDays(), (at-startOfDay(x.GetFirstMillis()))/dayMillis)
	}
	t.store(k, x)
	return true
}

// withDay returns the days of a tally with one more, which is the last.
func withDay(before []byte, day int64) []byte {
	days := make([]byte, day/8+1)
	copy(days, before)
	days[day/8] |= 1 << (day % 8)
	return days
}

// startOfDay returns the last midnight in UTC+8.
func startOfDay(millis int64) int64 { return millis - (millis+dayMillis/3)%dayMillis }

// Passes sums up checks that passed.
type Passes struct {
	Count      uint64
	LastMillis int64 // 0 if there were none
}

// RecordPasses returns the counted passes of one kind of the record at a position alone. Those that are events are not among them.
func (r *Reader) RecordPasses(seq uint64, kind life.Event) (Passes, error) {
	all, err := r.tallies(fmt.Sprint("passes of the record at ", seq), key(keyRecordTally, seq, string(kind)), kind)
	if len(all) == 0 {
		return Passes{}, err
	}
	return Passes{all[0].GetCount(), all[0].GetLastMillis()}, nil
}

// RepositoryPasses is [Reader.RecordPasses] for a repository, from one instant until before another. Where the period divides a
// tally, only days are known, and both figures are lower bounds.
func (r *Reader) RepositoryPasses(repository string, kind life.Event, fromMillis, untilMillis int64) (sum Passes, err error) {
	all, err := r.tallies("passes of "+repository, key(keyRepositoryTally, repository, byte(0)), kind)
	for _, x := range all {
		first, last := x.GetFirstMillis(), x.GetLastMillis()
		if fromMillis <= first && last < untilMillis {
			sum = Passes{sum.Count + x.GetCount(), max(sum.LastMillis, last)}
			continue
		}
		for day := range int64(8 * len(x.GetDays())) {
			midnight := startOfDay(first) + day*dayMillis
			earliest, latest := max(midnight, first), min(midnight+dayMillis-1, last)
			if x.GetDays()[day/8]&(1<<(day%8)) != 0 && fromMillis <= earliest && latest < untilMillis {
				sum = Passes{sum.Count + 1, max(sum.LastMillis, earliest)}
			}
		}
	}
	return sum, err
}

// tallies returns those of a kind under a prefix, without misdated passes.
func (r *Reader) tallies(what string, prefix []byte, kind life.Event) (all []*registrypb.Tally, _ error) {
	corrected, err := r.corrections()
	if err != nil {
		return nil, err
	}

	stored, err := list(r, what, prefix, func() *registrypb.Tally { return &registrypb.Tally{} },
		func(x *registrypb.Tally) bool { return x.GetKind() == string(kind) })
	for _, x := range stored {
		if x = corrected.trueOf(x); x != nil {
			all = append(all, x)
		}
	}
	return all, err
}

// Countable reports whether a pass may be counted instead of becoming an event. It may not if it follows a failure of the same check,
// or if it is an event already, as after a lost reply.
func (r *Reader) Countable(pass *registrypb.Event) (bool, error) {
	corrected, err := r.corrections()
	if err != nil {
		return false, err
	}

	prefix := eventPrefix(pass)
	end := appendPlace(bytes.Clone(prefix), pass.GetAfterMillis(), pass.GetAtMillis()+1)
	countable := true
	err = r.reading(func() error {
		return scanBack(r.db, prefix, end, func(v []byte) (bool, error) {
			e, err := corrected.decodeEvent(v)
			datedAhead := e.GetKind() == pass.GetKind() && (e.GetMisdated() || e.GetAtMillis() > pass.GetAtMillis()) // such a pass answers no failure
			countable = life.Event(e.GetKind()) != failureOf(pass.GetKind()) && !bytes.Equal(e.GetId(), pass.GetId()) && !datedAhead
			return countable && (e.GetKind() != pass.GetKind() || e.GetAtMillis() == pass.GetAtMillis()), err
		})
	})
	return countable, err
}
