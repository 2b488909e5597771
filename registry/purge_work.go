package registry

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// KeepsWork reports whether a purge spares the items that it does not name as classified, and staff's work on them.
func KeepsWork(p *registrypb.Purge) bool {
	return len(p.GetClassified()) > 0 && !p.GetWhole() && p.GetUnblocking() == nil
}

func keptWorkKey(seq uint64, ordinal uint32) []byte { return key(keyKeptWork, seq, uint64(ordinal)) }

func everyItem(uint32) bool { return true }
func everyScan(uint64) bool { return true }
func noScan(uint64) bool    { return false }

// classifiedIn returns a test for the items of which nothing may outlive a purge.
func classifiedIn(p *registrypb.Purge) func(ordinal uint32) bool {
	return func(ordinal uint32) bool { return !KeepsWork(p) || hasOrdinal(p.GetClassified(), ordinal) }
}

func (t *tx) keepWork(c *registrypb.KeepWork) Result {
	r, refused := t.ownRecord(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}
	known, _ := load(t, purgeKey(r.GetSeq()), &registrypb.Purge{})
	if !Blocked(r) || !bytes.Equal(known.GetBlock().GetId(), c.GetId()) {
		return refuse(RejectNotBlocked, "record %s", r.GetNumber())
	}

	p, approved := proto.CloneOf(known), known.GetApproval() != nil
	p.Classified = joinOrdinals(p.GetClassified(), c.GetClassified())
	p.GivenUp = joinOrdinals(p.GetGivenUp(), c.GetGivenUp())
	p.Whole = c.GetWhole() || approved && !KeepsWork(known)
	classified := classifiedIn(p)
	barred := func(x *registrypb.KeptWork) bool {
		return approved || x.GetOrdinal() == 0 || classified(x.GetOrdinal())
	}
	if hasOrdinal(p.GetClassified(), 0) || slices.ContainsFunc(c.GetItems(), barred) {
		return refuse(RejectMalformed, "work on the items of record %s", r.GetNumber())
	}

	for _, x := range c.GetItems() {
		t.set(keptWorkKey(r.GetSeq(), x.GetOrdinal()), marshal(x))
	}
	if proto.Equal(p, known) {
		return Result{Existing: len(c.GetItems()) == 0}
	}

	if p.GetPurgedAtMillis() != 0 {
		p.LaterErasures++
		t.releaseEarlier(r, classified, noScan)
		t.blankEarlierWork(r, classified, noScan)
	}
	t.store(purgeKey(r.GetSeq()), p)
	t.blankWork(r.GetSeq(), classified, noScan)
	return Result{}
}

// purgeEarlierWork blanks what a purged record still awaited. Its own purge has kept that for the items that are not classified.
func (t *tx) purgeEarlierWork(r *registrypb.Record, p *registrypb.Purge) {
	t.releaseEarlier(r, everyItem, everyScan)
	t.releaseEarlier(r, classifiedIn(p), noScan)
	t.blankEarlierWork(r, everyItem, everyScan)
	t.blankEarlierWork(r, classifiedIn(p), noScan)
}

// blankEarlierWork blanks what purges have kept of the earlier versions of some items of a record.
func (t *tx) blankEarlierWork(r *registrypb.Record, meant func(ordinal uint32) bool, stays func(scans uint64) bool) {
	l := t.lineage()
	for _, earlier := range l.Earlier(Version{Record: r}) {
		if earlier.Record.GetPurgedAtMillis() == 0 {
			continue
		}
		isContinued := func(ordinal uint32) bool {
			return slices.ContainsFunc(l.Later(Version{Record: earlier.Record, Ordinal: int(ordinal)}), func(later Version) bool {
				return later.Record.GetSeq() == r.GetSeq() && meant(uint32(later.Ordinal))
			})
		}
		t.blankWork(earlier.Record.GetSeq(), isContinued, stays)
	}
}

// blankWork blanks what is kept of some items of a record. The keys stay, so that [State.Erase] finds their tables.
func (t *tx) blankWork(seq uint64, meant func(ordinal uint32) bool, stays func(scans uint64) bool) {
	var all []*registrypb.KeptWork
	err := t.scan(seqKey(keyKeptWork, seq), nil, func(_, v []byte) (bool, error) {
		x, err := decode("kept work", v, &registrypb.KeptWork{})
		if err == nil && meant(x.GetOrdinal()) {
			all = append(all, x)
		}
		return true, err
	})
	if err != nil {
		halt("read the state", err)
	}

	for _, x := range all {
		x.Sealed, x.Scans = nil, slices.DeleteFunc(x.Scans, func(scans uint64) bool { return !stays(scans) })
		t.set(keptWorkKey(seq, x.GetOrdinal()), marshal(x))
	}
}

// KeptWork returns what the purge of the record at a position still keeps, by ordinal.
func (r *Reader) KeptWork(seq uint64) ([]*registrypb.KeptWork, error) {
	return list(r, "kept work", seqKey(keyKeptWork, seq), func() *registrypb.KeptWork { return &registrypb.KeptWork{} },
		func(x *registrypb.KeptWork) bool { return len(x.GetSealed())+len(x.GetScans()) > 0 })
}
