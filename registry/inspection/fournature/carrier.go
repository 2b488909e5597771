package fournature

import (
	"strconv"

	"dengbei/registry/intake"
)

// A drive that reads less than a DVD at single speed is mostly trying again. What takes a few seconds measures how it starts.
const (
	slowestBytesPerSecond = 1_385_000
	startMillis           = 5000
)

// CarrierReading says what it means for 4-3 to 4-6 that a delivery came on these carriers, one at least.
func CarrierReading(carriers []intake.Carrier) Reading {
	r := Reading{Tool: Tool{Name: "dengbei-carrier", Version: "1"}, Items: []string{"4-3", "4-4", "4-5", "4-6"}}
	for _, c := range carriers {
		rate := c.ReadBytes / max(c.ReadMillis, 1) * 1000
		with := func(count int64) map[string]string {
			return map[string]string{"carrier": c.Label, "count": strconv.FormatInt(count, 10)}
		}
		r.Extents = append(r.Extents, Extent{Item: "4-4", Bytes: c.ReadBytes})
		if c.Extra > 0 { // or they had come before, on another one
			r.note(-1, problem{item: "4-3", code: "carrier_extra", result: Open, params: with(c.Extra)})
		}
		if c.Unreadable > 0 {
			r.note(-1, problem{item: "4-4", code: "carrier_unreadable", result: Warn, params: with(c.Unreadable)})
		}
		if c.Useless {
			r.note(-1, problem{item: "4-4", code: "carrier_useless", result: Warn, params: map[string]string{"carrier": c.Label}})
		}
		if c.ReadMillis > startMillis && rate < slowestBytesPerSecond {
			r.note(-1, problem{item: "4-4", code: "carrier_slow", result: Warn, params: with(rate / 1000)})
		}
		for _, item := range []string{"4-5", "4-6"} {
			r.note(-1, problem{item: item, code: "carrier_unseen", result: Open, params: map[string]string{"carrier": c.Label}})
		}
	}
	return r
}
