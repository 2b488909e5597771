package registry

import "dengbei/registry/registrypb"

// deferralLevel is the level from which a centre can report that object lock defers its deletion.
const deferralLevel = 5

func validLock(c *registrypb.Deletion) bool {
	if !c.GetLocked() {
		return c.GetLockedUntilMillis() == 0
	}
	return !c.GetWholeCopy() && c.GetLockedUntilMillis() >= 0
}

// replacesDeferral reports whether c finishes a deferred deletion, or gives it another date.
func replacesDeferral(c, known *registrypb.Deletion) bool {
	return known.GetLocked() && (!c.GetLocked() || c.GetLockedUntilMillis() != known.GetLockedUntilMillis())
}

// Deferral returns a centre's report that object lock keeps it from deleting what an order released. It is nil if there is none, or if
// the centre has deleted the files since.
func (r *Reader) Deferral(order *registrypb.Release, centre string) (*registrypb.Deletion, error) {
	found, err := list(r, "deletions in "+order.GetRepository(), key(keyDeletion, order.GetRepository(), byte(0), order.GetManifestSequence()),
		func() *registrypb.Deletion { return &registrypb.Deletion{} }, func(d *registrypb.Deletion) bool { return d.GetLocked() && d.GetHolder() == centre })
	if len(found) == 0 {
		return nil, err
	}
	return found[0], err
}
