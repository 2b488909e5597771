package offline

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/network/offsite"
	"dengbei/node/rpc"
	"dengbei/replication/carrier"
)

// Reload says how far a rebuilt centre has read its media. Its lists are replaced, never changed, so it can be copied.
type Reload struct {
	Source  carrier.Carrier `json:"source"`            // of the registry
	Folders []string        `json:"folders,omitempty"` // that are still to be read
	Empty   []string        `json:"empty,omitempty"`   // those of the last folders that had no medium of this centre

	// Numbers of media.
	Sound   []string `json:"sound,omitempty"`
	Damaged []string `json:"damaged,omitempty"`
	Missing []string `json:"missing,omitempty"`
	Newer   []string `json:"newer,omitempty"` // than the source, so that their own records cannot come back

	Whole bool `json:"whole,omitempty"` // every registered file is back
}

// Reload takes the files from the media in r's folders, and registers what reading them has shown. It calls save after each medium, and at
// the end without folders. The keys must be back. It may be repeated after a crash.
func (s *Service) Reload(ctx context.Context, r Reload, save func(Reload) error) error {
	all := s.ownIn(r.Folders...)
	for _, l := range all {
		if isPartOf(l, all) || slices.Contains(r.Sound, l.Number) {
			continue
		}
		if err := s.reloadMedium(ctx, l, &r); err != nil {
			return fmt.Errorf("medium %s: %w", l.Number, err)
		}
		if err := save(r); err != nil {
			return err
		}
	}

	lacks, err := s.c.Recovery.Lacks(ctx)
	if err != nil {
		return err
	}
	if r.Missing, err = s.unread(ctx, r); err != nil {
		return err
	}
	r.Empty = slices.DeleteFunc(slices.Clone(r.Folders), func(folder string) bool { return len(s.ownIn(folder)) > 0 })
	r.Folders, r.Whole = nil, !lacks
	return save(r)
}

func (s *Service) ownIn(folders ...string) []carrier.Loaded {
	return slices.DeleteFunc(encryptedIn(folders...), func(l carrier.Loaded) bool { return s.c.Ledger.State().CentreOf(l.Centre) != s.c.Node.Centre })
}

// reloadMedium fails only for a fault of this machine, so that one bad medium does not hold up the others.
func (s *Service) reloadMedium(ctx context.Context, l carrier.Loaded, r *Reload) error {
	// Reading comes last: a medium that is taken out too early must not count as sound.
	for _, dir := range carrier.WithParts(l.Dir()) {
		o, err := carrier.Open(dir)
		if err != nil {
			continue
		}
		if err := errors.Join(s.c.Recovery.BringCarrier(ctx, o), o.Close()); err != nil {
			return err
		}
	}
	if byAge(l.Carrier, r.Source) > 0 {
		r.Newer = append(except(r.Newer, l.Number), l.Number)
		return nil
	}

	r.Damaged = except(r.Damaged, l.Number)
	reading, err := carrier.Read(ctx, l.Dir(), func(int) {})
	if err == nil && len(reading.Faults) == 0 {
		r.Sound = append(slices.Clone(r.Sound), l.Number)
	} else {
		r.Damaged = append(r.Damaged, l.Number)
	}
	if err != nil {
		return ctx.Err()
	}

	err = s.registerReading(ctx, l, reading)
	if errors.Is(err, rpc.ErrInvalid) {
		s.c.Log.Warn("a medium is not registered again", "carrier", l.Number, "err", err)
		return nil
	}
	return err
}

func except(numbers []string, number string) []string {
	return slices.DeleteFunc(slices.Clone(numbers), func(n string) bool { return n == number })
}

func (s *Service) registerReading(ctx context.Context, l carrier.Loaded, reading carrier.Reading) error {
	all, err := s.c.Offsite.AllCarriers()
	if err != nil {
		return err
	}
	if isUnreported(all.Find(offsite.ListedNumber(all, l.Carrier))) {
		if l.Kind == "" {
			return nil
		}
		if err := s.adopt(ctx, l); err != nil {
			return err
		}
	}
	return s.c.Offsite.Register(ctx, carrier.Report{Carrier: reading.Carrier, Read: true, Faults: reading.Faults})
}

// unread returns the media of the source's set that were not seen.
func (s *Service) unread(ctx context.Context, r Reload) ([]string, error) {
	v, err := s.stock(ctx)
	if err != nil {
		return nil, err
	}

	numbers := []string{r.Source.Number}
	for _, e := range v.of(r.Source.Set, (*carrier.Entry).Holds).Entries() {
		if e.Contents.PartOf == "" {
			numbers = append(numbers, s.c.Offsite.AsLabelled(e).Number)
		}
	}
	seen := slices.Concat(r.Sound, r.Damaged)
	slices.Sort(numbers)
	return slices.DeleteFunc(slices.Compact(numbers), func(n string) bool { return slices.Contains(seen, n) }), nil
}
