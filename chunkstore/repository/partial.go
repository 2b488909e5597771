package repository

import (
	"slices"
	"time"
)

// Program is what snapshots of this program say of their writer.
const Program = "dengbei"

// PartialTag marks the snapshot of a backup that was cut off. It lacks files; it serves as a parent for the next backup.
const PartialTag = "partial"

// Partial reports whether s is of a backup of this program that was cut off. Such a snapshot is never "latest", never counts
// as a kept one, and goes when a whole one follows. What other programs tag so is whole for all that is known.
func (s *Snapshot) Partial() bool {
	return s.ProgramVersion == Program && slices.Contains(s.Tags, PartialTag)
}

// snapshotFile is a snapshot as it is stored.
//
// Stock restic knows no partial snapshots. So one is stored as the oldest of all and under another host name: it is then not the
// latest, and is in no group with whole ones, whose place it could take. Its true time and host are in a field of our own.
type snapshotFile struct {
	Snapshot
	Actual *partialOrigin `json:"dengbei_partial,omitempty"`
}

type partialOrigin struct {
	Time     time.Time `json:"time"`
	Hostname string    `json:"hostname"`
}

func (s *Snapshot) stored() snapshotFile {
	f := snapshotFile{Snapshot: *s}
	if s.Partial() {
		f.Actual = &partialOrigin{s.Time, s.Hostname}
		f.Time, f.Hostname = time.Unix(0, 0).UTC(), s.Hostname+" (partial backup)"
	}
	return f
}

func (f *snapshotFile) snapshot() Snapshot {
	s := f.Snapshot
	if f.Actual != nil {
		s.Time, s.Hostname = f.Actual.Time, f.Actual.Hostname
	}
	return s
}
