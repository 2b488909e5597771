package main

import (
	"context"
	"encoding/hex"
	"math/rand/v2"
	"strconv"
	"time"

	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// live sends the commands of some days, at the default intervals.
func (n *network) live(ctx context.Context, days int) error {
	for end := n.day + days; n.day < end && n.ok(ctx.Err()); n.day++ {
		n.now = foundedAt + int64(n.day)*24*hour + 8*hour
		n.addRecords()
		n.incidents()
		for i, c := range n.centres {
			n.now += 1 + rand.Int64N(60_000)
			n.check(c)
			for range n.f.heads {
				c.entries += 1 + rand.Uint64N(1000)
				n.propose(&registrypb.Command{Kind: &registrypb.Command_PutLogbookHead{
					PutLogbookHead: &registrypb.LogbookHead{Code: c.code, Serial: c.serial, Entries: c.entries, Chain: random(32)},
				}})
			}
			if n.level == formerLevel || i == 0 { // the other heads add no leaf
				n.publish()
			}
		}
		n.publish()
		n.stamp()
	}
	return n.err
}

// incidents has the first record restored in its first year, and fail a check in its second.
func (n *network) incidents() {
	c := n.centres[0]
	switch n.day {
	case 100:
		n.propose(&registrypb.Command{Kind: &registrypb.Command_PutRestore{PutRestore: &registrypb.Restore{
			Id: random(registry.UseIDBytes), Centre: c.code, Order: random(sealedEventBytes), Records: []uint64{n.first()}, BeganAtMillis: n.now,
		}}})
	case year + 100:
		n.event(c, &registrypb.Pass{Kind: string(life.FixityFailed), Seq: n.first(), AtMillis: n.now})
	case year + 101:
		n.event(c, &registrypb.Pass{Kind: string(life.FixityOK), Seq: n.first(), AtMillis: n.now})
	}
}

func (n *network) event(c *centre, p *registrypb.Pass) {
	n.propose(&registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: &registrypb.Event{
		Id: random(16), Kind: p.GetKind(), Centre: c.code, AtMillis: p.GetAtMillis(), Seq: p.GetSeq(), Repository: p.GetRepository(),
		ManifestSequence: p.GetManifestSequence(), Sealed: random(sealedEventBytes),
	}}})
}

// check sends a centre's checks of one day: daily audits, monthly scrubs and drills, and yearly re-inspections.
func (n *network) check(c *centre) {
	var passes []*registrypb.Pass
	for i, r := range c.repositories {
		passes = append(passes, &registrypb.Pass{Kind: string(life.Audited), Repository: r.id, ManifestSequence: uint64(len(r.records))})
		if i%month == n.day%month {
			passes = append(passes, &registrypb.Pass{Kind: string(life.FixityOK), Repository: r.id, ManifestSequence: uint64(len(r.records))})
		}
	}
	if len(passes) == 0 {
		return
	}
	for i := (n.day + 31*int(c.serial)) % year; i < n.records/len(n.centres); i += year {
		passes = append(passes, &registrypb.Pass{Kind: string(life.FixityOK), Seq: c.records[i%len(c.records)]})
	}
	if n.day%month == 0 {
		passes = append(passes, n.drill(c)...)
	}
	for _, p := range passes {
		n.now += 1 + rand.Int64N(500)
		if p.AtMillis = n.now; n.level == formerLevel {
			n.event(c, p)
		}
	}
	if n.level > formerLevel {
		n.propose(&registrypb.Command{Kind: &registrypb.Command_PutPasses{PutPasses: &registrypb.PutPasses{Centre: c.code, Passes: passes}}})
	}
}

// drill draws a record from each copy, and registers the report.
func (n *network) drill(c *centre) (passes []*registrypb.Pass) {
	at := time.Unix(n.now/1000, 0).UTC()
	report := &drill.Report{ID: hex.EncodeToString(random(16)), Origin: origin, Centre: c.code, LogSize: n.published, Kind: drill.Copies, By: drill.System,
		Began: at, Ended: at, Seed: &drill.Seed{LogSize: n.published, Root: hex.EncodeToString(random(32))}, Exposed: &drill.Exposure{Since: at}}
	for _, r := range c.repositories {
		for _, h := range c.holders {
			passes = append(passes, &registrypb.Pass{Kind: string(life.Drilled), Seq: r.records[rand.IntN(len(r.records))]})
			report.Trials = append(report.Trials, drill.Trial{Repository: r.id, Holder: registry.ServerID(h.code, h.serial),
				Record: c.code + "-2027-000001-1", Result: drill.Back, Records: 1, Files: 300, SizeBytes: 1 << 29, Millis: 45_000})
		}
	}
	if n.level > formerLevel {
		report = report.Summarised()
	} else if len(report.Trials) > drill.MaxTrials { // release 0.3 cannot register it
		return passes
	}
	raw, err := report.Sign(c.vkey, func(_ uint64, statement []byte) (string, error) { return c.sign(statement), nil })
	n.ok(err)
	n.propose(&registrypb.Command{Kind: &registrypb.Command_PutDrill{PutDrill: &registrypb.Drill{
		Id: random(16), Centre: c.code, Kind: registry.DrillOfCopies, Digest: random(32), Sealed: random(sealingBytes + len(strconv.Quote(string(raw)))),
	}}})
	return passes
}
