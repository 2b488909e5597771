package registry

import (
	"bytes"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
)

// repeatLevel is the level from which on a disposal or purge is ordered again when its list of files is lost.
const repeatLevel = 8

// lateOrderLevel is the level from which on a disposal or purge is ordered again when its content turns up.
const lateOrderLevel = 9

// OrderedAgain reports whether terms are those of a repeated or a late order. Such an order names no record.
func OrderedAgain(terms *registrypb.OrderTerms) bool {
	return terms.GetRepeats() != 0 || terms.GetLate()
}

// onlyFiles refuses an order that is given again, unless it is a disposal or purge that destroys no further record or text.
func onlyFiles(c *registrypb.ReleaseRecords) Result {
	terms := c.GetTerms()
	if len(c.GetRecords())+len(c.GetItemRecords())+len(terms.GetPurge().GetTexts()) > 0 || !destroys(terms.GetReason()) {
		return refuse(RejectMalformed, "order %x: only the files of a disposal or purge are ordered again", c.GetId())
	}
	return Result{}
}

// checkLate checks an order for content that has turned up after its disposal d or its purge. Only lost files can bring content back
// again and again, so a repository without a loss gets one such order, for what an early release has left.
func (t *tx) checkLate(d *registrypb.Disposal, c *registrypb.ReleaseRecords) Result {
	terms, repository := c.GetTerms(), c.GetManifest().GetRepository()
	if refused := onlyFiles(c); refused.Reject != RejectNone {
		return refused
	}
	if terms.GetRepeats() != 0 {
		return refuse(RejectMalformed, "order %x is both late and repeated", c.GetId())
	}

	carriedOut := len(d.GetReleases()) > 0
	if purge := terms.GetPurge(); purge != nil {
		if _, refused := t.ownRecord(c.GetAuthority(), purge.GetSeq()); refused.Reject != RejectNone {
			return refused
		}
		p, _ := load(t, purgeKey(purge.GetSeq()), &registrypb.Purge{})
		carriedOut = p.GetPurgedAtMillis() != 0 && bytes.Equal(p.GetBlock().GetId(), c.GetId())
	}
	if !carriedOut {
		return refuse(RejectUnknownManifest, "order %x is late for a deletion that was never ordered", c.GetId())
	}

	losses, _ := loadFrom(t, key(keyLostFile, repository, byte(0)), 0, &registrypb.LostFile{})
	_, orders := loadFrom(t, key(keyRelease, repository, byte(0)), 0, &registrypb.Release{})
	if len(losses) == 0 && slices.ContainsFunc(orders, func(x *registrypb.Release) bool { return x.GetTerms().GetLate() }) {
		return refuse(RejectDestroyed, "order %x: %s has lost no file, and has had its late order", c.GetId(), repository)
	}
	return Result{}
}

// checkRepeat checks an order that takes the place of a lost one. It rests on the same approval, so it may destroy no further record,
// and is given only once.
func (t *tx) checkRepeat(c *registrypb.ReleaseRecords) Result {
	terms, repository := c.GetTerms(), c.GetManifest().GetRepository()
	if refused := onlyFiles(c); refused.Reject != RejectNone {
		return refused
	}

	first, _ := load(t, releaseKey(repository, terms.GetRepeats()), &registrypb.Release{})
	sameTerms := first.GetTerms().GetReason() == terms.GetReason() && first.GetTerms().GetPurge().GetSeq() == terms.GetPurge().GetSeq()
	if !bytes.Equal(first.GetId(), c.GetId()) || !sameTerms {
		return refuse(RejectUnknownManifest, "order %x is not that of manifest %d of %s", c.GetId(), terms.GetRepeats(), repository)
	}

	m, _ := load(t, manifestKey(repository, terms.GetRepeats()), &registrypb.Manifest{})
	lost, declared := load(t, lostFileKey(repository, fmt.Sprintf("documents/%x", m.GetDigest())), &registrypb.LostFile{})
	_, orders := loadFrom(t, key(keyRelease, repository, byte(0)), 0, &registrypb.Release{})
	repeated := slices.ContainsFunc(orders, func(x *registrypb.Release) bool { return x.GetTerms().GetRepeats() == terms.GetRepeats() })
	if !declared || lost.GetFoundSequence() != 0 || repeated {
		return refuse(RejectDestroyed, "order %d of %s is not lost, or was repeated", terms.GetRepeats(), repository)
	}
	return Result{}
}
