package replacement

import (
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// The size of a jump. Its growth with time keeps two recoveries from the same offline set apart.
const (
	jumpBase      = 1_000_000
	jumpPerSecond = 10
)

// jumpAfter returns the jump for a registry whose last entry is of one instant, and which goes on at another. Earlier years need none,
// since the registry's time never runs back.
func jumpAfter(knownUntilMillis, nowMillis int64) *registrypb.SerialJump {
	since := time.Date(registry.Year(nowMillis), time.January, 1, 0, 0, 0, 0, beijing.Zone).UnixMilli()
	if ahead := knownUntilMillis > nowMillis+time.Hour.Milliseconds(); !ahead { // else the date of the last entry tells nothing
		since = max(since, knownUntilMillis)
	}
	year, seconds := registry.Year(max(nowMillis, knownUntilMillis)), max(nowMillis-since, 0)/1000

	return &registrypb.SerialJump{Year: uint32(year), Skipped: jumpBase + jumpPerSecond*uint64(seconds), KnownUntilMillis: knownUntilMillis}
}
