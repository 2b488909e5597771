package node

import (
	"io"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

func TestSuccessorKeepsAndAddsScans(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	holder, successor, county := newMergerNetwork(t)

	rec := county.newUnitAs("archive")("正文")
	county.awaitCopy(rec)
	before := county.addPage(rec, "第二页", 1)
	county.awaitCopy(before)
	county.mergeInto(successor, holder, county.escrow())
	county.stop()
	successor.awaitScans(rec, 1)
	after := successor.addPage(rec, "第三页", 2)

	await(t, "the block", func() bool { // it is repeated while the catalogue is behind
		_, err := purge.Server{Service: successor.node().services.Purge}.Block(successor.asRegistrar(), &nodepb.BlockRecordRequest{Number: rec.GetNumber(), Reason: "涉密"})
		return err == nil
	})
	for _, scans := range []*registrypb.Record{before, after} {
		if !registry.Blocked(successor.node().current(t, scans)) {
			t.Errorf("record %s is not blocked with its item", scans.GetNumber())
		}
	}
}

// addPage registers the n-th scan of a record's first item, and returns its record.
func (c *liveCentre) addPage(rec *registrypb.Record, text string, n int) *registrypb.Record {
	first := rpc.CallerOf(c.asRegistrar()).Subject
	second := first
	second.Account = "deputy"

	file := intake.File{Path: "补.txt", SizeBytes: int64(len(text)), SHA256: digest.Of([]byte(text)), SM3: digest.OfSM3([]byte(text))}
	outcomes, err := c.node().services.Rescan.Register(c.asRegistrar(), rescan.Batch{
		Record: rec.GetNumber(), Scans: []rescan.Scan{{Ordinal: 1, Files: []intake.File{file}}}, Reason: "漏扫", By: first,
		Open: func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil },
	}, second)
	if fixture.Must(c.t, err); outcomes[0] != rescan.Registered {
		c.t.Fatalf("the scan has the outcome %d", outcomes[0])
	}
	return c.awaitScans(rec, n)
}

// awaitScans waits until a record's first item has n scans that can be read, and returns the record of the last.
func (c *liveCentre) awaitScans(rec *registrypb.Record, n int) (last *registrypb.Record) {
	await(c.t, "the scans", func() bool {
		if found, err := c.node().services.Lists.FindCurrent(c.t.Context(), c.node().current(c.t, rec), 1); err == nil && len(found[0].Renditions.Scans()) == n {
			last = found[0].Renditions[n].Record
		}
		return last != nil
	})
	return last
}
