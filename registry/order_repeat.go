package registry

import (
	"bytes"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
)

// repeatLevel is the level from which on a disposal or purge is ordered again when its list of files is lost.
const repeatLevel = 8

// checkRepeat checks an order that takes the place of a lost one. It rests on the same approval, so it may destroy no further record,
// and is given only once.
func (t *tx) checkRepeat(c *registrypb.ReleaseRecords) Result {
	terms, repository := c.GetTerms(), c.GetManifest().GetRepository()
	if len(c.GetRecords())+len(c.GetItemRecords())+len(terms.GetPurge().GetTexts()) > 0 || !destroys(terms.GetReason()) {
		return refuse(RejectMalformed, "order %x: only the files of a disposal or purge are ordered again", c.GetId())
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
