package offsite

import (
	"cmp"
	"fmt"
	"strings"

	"dengbei/replication/carrier"
)

// qualified appends a centre's code to a carrier's number, within the 64 characters that one may have.
func qualified(number, centre string) string { return fmt.Sprintf("%.57s_%s", number, centre) }

// qualifyShared tells apart the carriers to which merged centres have given the same number. Otherwise they would be one entry, and a purge
// would miss the other. Those of the centre own keep their numbers.
func qualifyShared(reports []datedReport, own string) {
	label := func(r datedReport) string {
		if r.Contents == nil {
			return r.Carrier.Number
		}
		return cmp.Or(r.Contents.PartOf, r.Carrier.Number)
	}
	first, shared := map[string]string{}, map[string]bool{}
	for _, r := range reports {
		number := label(r)
		if first[number] = cmp.Or(first[number], r.Carrier.Centre); first[number] != r.Carrier.Centre {
			shared[number] = true
		}
	}
	for i, r := range reports {
		if r.Carrier.Centre == own || !shared[label(r)] {
			continue
		}
		reports[i].Carrier.Number = qualified(r.Carrier.Number, r.Carrier.Centre)
		if r.Contents != nil && r.Contents.PartOf != "" {
			r.Contents.PartOf = qualified(r.Contents.PartOf, r.Carrier.Centre)
		}
	}
}

// ListedNumber returns the number under which an inventory has the carrier that describes itself as c.
func ListedNumber(all *carrier.Inventory, c carrier.Carrier) string {
	if e := all.Find(qualified(c.Number, c.Centre)); e != nil && e.Written.Equal(c.Written) {
		return e.Number
	}
	return c.Number
}

// AsLabelled returns an entry of the inventory as the carrier describes itself.
func (s *Service) AsLabelled(e *carrier.Entry) carrier.Carrier {
	c := e.Carrier
	if c.Centre != s.cfg.Centre {
		c.Number = strings.TrimSuffix(c.Number, qualified("", c.Centre))
	}
	return c
}
