package ingest

import (
	"testing"
)

// What waits counts for its unit, so that parts do not fill the disk half by half.
func TestWaitingPartsCountForTheirUnit(t *testing.T) {
	const gib = 1 << 30
	r := NewAdmission(0, func() (int64, error) { return 300 * gib, nil }, // of 400
		func(unit string) int64 { return map[string]int64{"a": 100 * gib}[unit] })
	for unit, want := range map[string]int64{"a": 100 * gib, "b": 150 * gib} {
		if !r.Fits(unit, want, 0) || r.Fits(unit, want+1, 0) {
			t.Errorf("unit %s may not hand in exactly %d bytes", unit, want)
		}
	}
}
