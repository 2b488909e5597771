package offline

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// Restorable is an encrypted set that was read back, and has a registry export with every backup from before that.
type Restorable struct {
	Name        string
	AsOf        time.Time // when the medium with its newest export was begun
	KnownMillis int64     // registry time up to which it has every entry
	Escrowed    bool      // the bundle on that medium has all keys of its time
	Current     bool      // nothing was backed up since
}

// NewestRestorable returns nil if no set could bring the centre back. heads are the newest manifests of its repositories. It reads no record.
func (s *Service) NewestRestorable(ctx context.Context, heads []*registrypb.Manifest) (*Restorable, error) {
	v, err := s.readStock(ctx)
	if err != nil {
		return nil, err
	}

	for _, export := range v.exports() {
		complete, current := v.judge(export, heads)
		if complete {
			return &Restorable{Name: export.Set, AsOf: export.Written, KnownMillis: knownMillis(export),
				Escrowed: export.Contents.Escrowed, Current: current}, nil
		}
	}
	return nil, nil
}

// EscrowedUntil returns the registry time up to which a restorable set has the escrow bundles, or 0 if none is known to.
func (s *Service) EscrowedUntil(ctx context.Context) int64 {
	set, err := s.NewestRestorable(ctx, nil)
	if err != nil || set == nil || !set.Escrowed { // an unreadable inventory must not keep officers from their shares
		return 0
	}
	return set.KnownMillis
}

// exports returns for each encrypted set its last sound medium with a registry export, the newest first.
func (v stock) exports() []*carrier.Entry {
	last := map[string]*carrier.Entry{}
	for _, e := range v.all.Entries() {
		if e.Kind == carrier.Encrypted && e.Contents.System > 0 && e.Sound() && !v.outdated[e.Number] {
			last[e.Set] = e
		}
	}
	return slices.SortedFunc(maps.Values(last), func(a, b *carrier.Entry) int {
		return cmp.Or(b.Written.Compare(a.Written), cmp.Compare(a.Set, b.Set))
	})
}

// judge reports whether a set still has all that was written to it up to an export, and whether that includes the newest backups.
func (v stock) judge(export *carrier.Entry, heads []*registrypb.Manifest) (complete, current bool) {
	v.all = v.all.Only(func(e *carrier.Entry) bool { return !e.Written.After(export.Written) })

	// The export's list of expected files names every medium that was good when it was written.
	for _, e := range v.of(export.Set, func(e *carrier.Entry) bool { return !e.Sound() }).Entries() {
		if e.Holds() || !e.Gone && e.ReportedAt().UnixMilli() > knownMillis(export) {
			return false, false
		}
	}

	sound := holdingsOf(export.Set, v.of(export.Set, (*carrier.Entry).Sound))
	for _, e := range v.all.Entries() {
		if e.Set == export.Set && e.Repository != "" && sound.firstLacking(e.Repository) < e.To.Manifest {
			return false, false
		}
	}
	lacks := func(head *registrypb.Manifest) bool {
		return sound.firstLacking(head.GetRepository()) <= head.GetSequence()
	}
	return true, !slices.ContainsFunc(heads, lacks)
}

// knownMillis falls back on the label's time, which is rounded down to a second.
func knownMillis(medium *carrier.Entry) int64 {
	return cmp.Or(medium.Contents.BegunAtMillis, medium.Written.UnixMilli())
}
