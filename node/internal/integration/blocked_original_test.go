package integration

import (
	"io"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/recordinfo"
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

func (c leftovers) submitScan() (digest.Digest, error) {
	content := []byte(derivedText)
	page := intake.File{Path: "page.txt", SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)}
	return c.Rescan.Submit(c.Caller(c.t, "registrar", identity.Registrar), rescan.Batch{
		Record: c.rec.GetNumber(), Reason: "模糊", By: c.Officer("registrar"), Open: openDerived,
		Scans: []rescan.Scan{{Ordinal: 1, Replaces: true, Files: []intake.File{page}}},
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
