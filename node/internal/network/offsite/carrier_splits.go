package offsite

import (
	"errors"

	"dengbei/registry"
	"dengbei/replication/carrier"
)

// SetsBeforeSplit returns the sets that the present shares do not open: none of their sound carriers was begun since the newest split.
// Shares open only the bundle of their own split, and that bundle opens all earlier carriers. all is from [Service.AllCarriers].
func (s *Service) SetsBeforeSplit(all *carrier.Inventory) (map[string]bool, error) {
	split, err := s.ledger.State().Escrow(s.cfg.Centre, 0)
	if errors.Is(err, registry.ErrNotFound) { // keys that were never split have an alarm of their own
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	before := map[string]bool{}
	for _, e := range all.Entries() {
		// A holder's carriers are opened through the registry, and a part has the bundle of its medium.
		if !e.Sound() || e.Away() || e.Kind == carrier.Readable || e.Contents.PartOf != "" {
			continue
		}
		others, seen := before[e.Set]
		before[e.Set] = (others || !seen) && begunBefore(e, split.GetRegisteredAtMillis())
	}
	return before, nil
}

// begunBefore falls back on the label's time, which has whole seconds.
func begunBefore(e *carrier.Entry, millis int64) bool {
	if at := e.Contents.BegunAtMillis; at != 0 {
		return at < millis
	}
	return e.Written.Unix() < millis/1000
}
