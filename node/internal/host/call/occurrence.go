package call

import (
	"net/netip"
	"time"

	"dengbei/node/nodepb"
)

// Occurrence returns when and from where something was done, as the API has it.
func Occurrence(at time.Time, from netip.Addr) *nodepb.Occurrence {
	o := &nodepb.Occurrence{AtMillis: at.UnixMilli()}
	if from.IsValid() {
		o.Address = from.String()
	}
	return o
}
