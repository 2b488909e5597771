package agent

import (
	"errors"
	"slices"

	"dengbei/node/durable"
)

// soundness is how far a registered dump can stand in for earlier ones.
type soundness int

const (
	noDump soundness = iota
	suspectDump
	incompleteDump // it may lack something
	soundDump
)

func (d *Delivery) soundness() soundness {
	switch {
	case d.Suspect != "":
		return suspectDump
	case d.Incomplete:
		return incompleteDump
	}
	return soundDump
}

// spooled returns the deliveries whose dumps are still on this machine, oldest first. A unit's own folders are never among them.
func (j *journal) spooled() ([]*Delivery, error) {
	folders, _, err := subfolders(j.spool())
	return slices.DeleteFunc(slices.Clone(j.all), func(d *Delivery) bool { return !slices.Contains(folders, d.Folder) }), err
}

// clear removes the dumps that are not needed any more. Until another centre has a registered dump, this machine has its only other
// copy, so the newest stays, and so does each older one that is sounder than all after it. That makes three at most.
func (j *journal) clear() error {
	spooled, err := j.spooled()
	if err != nil {
		return err
	}

	var failed error
	later := noDump // the best registered dump after d that exists outside its centre
	for _, d := range slices.Backward(j.all) {
		here, needed := slices.Contains(spooled, d), true
		switch d.State {
		case registered:
			safe := d.Copied && d.Certified
			needed = !safe && d.soundness() > later
			if here || safe {
				later = max(later, d.soundness())
			}
		case returned, refused:
			needed = later <= suspectDump
		}

		if here && !needed {
			failed = errors.Join(failed, durable.RemoveAll(d.Folder))
		}
	}
	return failed
}
