package integration

import (
	"io"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const derivedText = "另一种格式的正文"

func openDerived(string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(derivedText)), nil
}

func (c leftovers) submitConversion() (digest.Digest, error) {
	sub := fixture.Submission(derivedText)
	sub.Batch = recordinfo.ConversionBatch(item.ID{Record: c.rec.GetNumber(), Ordinal: 1})
	sub.Records[0].Converts = c.rec.GetNumber()
	return c.Ingest.SubmitDerived(c.t.Context(), sub, openDerived)
}

func (c leftovers) submitScan() (digest.Digest, error) { return c.submitScanOf(1) }

func (c leftovers) submitScanOf(ordinal int) (digest.Digest, error) {
	content := []byte(derivedText)
	page := intake.File{Path: "page.txt", SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)}
	return c.Rescan.Submit(c.Caller(c.t, "registrar", identity.Registrar), rescan.Batch{
		Record: c.rec.GetNumber(), Reason: "模糊", By: c.Officer("registrar"), Open: openDerived,
		Scans: []rescan.Scan{{Ordinal: ordinal, Replaces: true, Files: []intake.File{page}}},
	})
}

func TestWhatIsAcceptedOutlastsABlockOfItsOriginal(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, tt := range []struct {
		name                string
		submit              func(leftovers) (digest.Digest, error)
		snapshotted, purged bool
	}{
		{"a conversion", leftovers.submitConversion, false, false},
		{"a conversion in a snapshot", leftovers.submitConversion, true, false},
		{"a conversion that is purged", leftovers.submitConversion, false, true},
		{"a scan", leftovers.submitScan, false, false},
		{"a scan in a snapshot", leftovers.submitScan, true, false},
		{"a scan that is purged", leftovers.submitScan, true, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newLeftovers(t, threeItems())
			id, err := tt.submit(c)
			must(t, err)
			accept := func() error { return c.Pipeline.Decide(id, "accept", c.Officer("deputy"), nil) }
			must(t, c.Pipeline.Inspect(t.Context(), id), accept())
			if tt.snapshotted {
				c.Snapshotted(t, id, func(*registrypb.RegisterSubmission) {})
			}

			must(t, c.block(1))
			c.Register(t)
			must(t, errorOf(c.Conversion.Jobs()[1].Run(t.Context())), c.Rescan.EraseUnwanted(t.Context()))
			c.Phase(t, id, intake.Received)
			wantErrors(t, []refusal{{"a look at it", c.Ingest.NotBlocked(id), registry.ErrBlocked}})

			if tt.purged {
				c.purgeBlocked()
				must(t, c.Pipeline.Inspect(t.Context(), id))
				c.searchAgain()
				wantEqual(t, "the purge", c.show().GetState(), "done")
				wantEqual(t, "files with its content", len(c.filesWith(derivedText)), 0)
				return
			}
			must(t, c.unblock(), c.Pipeline.Inspect(t.Context(), id), accept())
			c.Register(t)
			c.Phase(t, id, intake.Registered)
		})
	}
}

func TestAWaitingScanOutlastsABlockOfTheRemainder(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	id, err := c.submitScanOf(2)
	must(t, err)
	must(t, c.Pipeline.Inspect(t.Context(), id))
	c.purgeFirstItem()

	rest := c.remainder()
	must(t, rest.block(), c.Rescan.EraseUnwanted(t.Context()))
	c.searchAgain()
	wantErrors(t, []refusal{{"a look at it", c.Ingest.NotBlocked(id), registry.ErrBlocked}})

	must(t, rest.unblock(), c.Pipeline.Decide(id, "accept", c.Officer("deputy"), nil))
	c.Register(t)
	wantEqual(t, "the scanned record", c.RecordsOf(t, id)[0].GetScanOf().GetSeq(), rest.rec.GetSeq())
}

func TestAnApprovedPurgeTakesNoItemThatHasMoved(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newLeftovers(t, threeItems())
	c.purgeFirstItem()
	rest := c.remainder()

	must(t, c.block(2))
	wantErrors(t, []refusal{
		{"its old ID", c.approve(false, 2), rpc.ErrState},
		{"the whole record", c.approve(true), rpc.ErrState},
	})
	if err := c.approve(false, 2); err == nil || !strings.Contains(err.Error(), servicetest.ItemID(rest.rec, 1)) {
		t.Errorf("the refusal is %v; want the item's new ID", err)
	}
	wantEqual(t, "the classified items", strings.Join(c.show().GetClassifiedItems(), " "), servicetest.ItemID(c.purging.rec, 1))
}
