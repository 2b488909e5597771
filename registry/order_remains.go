package registry

import (
	"slices"
	"strconv"

	"dengbei/registry/registrypb"
)

// remainsLevel is the level from which a deletion says what its order has not reached.
const remainsLevel = 7

// maxRemains bounds the remains of one deletion.
const maxRemains = 1000

// validRemains reports whether the remains of a deletion are well-formed. A deferral or a surplus copy has none.
func validRemains(c *registrypb.Deletion) bool {
	all := c.GetRemains()
	if len(all) > maxRemains || len(all) > 0 && (c.GetLocked() || c.GetWholeCopy()) {
		return false
	}

	return !slices.ContainsFunc(all, func(x *registrypb.Remains) bool {
		ofPacks := x.GetUnlistedPacks() > 0 && x.GetVolume() == ""
		ofVolume := x.GetUnlistedPacks() == 0 && validID(x.GetVolume())
		return !validID(x.GetRepository()) || !ofPacks && !ofVolume
	})
}

// appendRemains adds their lines to a deletion statement.
func appendRemains(b []byte, all []*registrypb.Remains) []byte {
	for _, x := range all {
		if x.GetVolume() != "" {
			b = appendLine(b, "volume", x.GetRepository()+" "+x.GetVolume())
		} else {
			b = appendLine(b, "unlisted", x.GetRepository()+" "+strconv.FormatUint(x.GetUnlistedPacks(), 10))
		}
	}
	return b
}

// sparesLostRecords refuses an order for unused files or a surplus copy in a repository with a lost record. Its remains look unused,
// and any one copy may have more of them than the others.
func (t *tx) sparesLostRecords(c *registrypb.ReleaseRecords) Result {
	keys, _ := loadFrom(t, key(keyLostRecord), 0, &registrypb.LostFile{}) // the values are empty
	for _, k := range keys {
		if r := t.record(decodeCount(k[1:])); Lost(r) && r.GetRepository() == c.GetManifest().GetRepository() {
			return refuse(RejectWaiting, "order %x: %s keeps what is left of the lost record %s", c.GetId(), r.GetRepository(), r.GetNumber())
		}
	}
	return Result{}
}
