package leftover

import (
	"bytes"
	"context"
	"path"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// contentAfter returns what is still known of the items of a registered order. A record that has lost items still lists them. Of one that
// is gone only digests are left, which do not tell an item's file from a catalogue.
func (s *Service) contentAfter(ctx context.Context, order *registrypb.Release) (*content, error) {
	state := s.c.Ledger.State()
	var losses []Loss
	for _, seq := range order.GetItemRecords() {
		rec, err := state.BehindBlock(seq)
		if err != nil {
			return nil, err
		}

		loss := Loss{Record: rec}
		for _, v := range rec.GetItemVerdicts() {
			if v.GetDestroyedAtMillis() != 0 && bytes.Equal(v.GetAppraisal(), order.GetId()) {
				loss.Ordinals = append(loss.Ordinals, v.GetOrdinals()...)
			}
		}
		if len(loss.Ordinals) > 0 {
			losses = append(losses, loss)
		}
	}
	c := s.contentOf(ctx, losses...)

	isPurge := order.GetTerms().GetReason() == registrypb.OrderReason_ORDER_REASON_PURGE
	var gone []*registrypb.Record
	for _, seq := range order.GetRecords() {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return nil, err
		}
		gone = append(gone, rec)
		s.addOrigin(c, Loss{Record: rec, Purge: isPurge})
	}
	if len(gone) == 0 {
		return c, ctx.Err()
	}

	var err error
	if isPurge {
		c.traces, err = s.c.Exclusions.TracesOfPurge(ctx, gone[0])
	} else {
		c.traces, err = s.c.Exclusions.TracesOfDisposal(ctx, gone...)
	}
	if err != nil {
		return nil, err
	}
	if !c.traces.Complete {
		c.unread = true
		s.addDescribed(ctx, c, gone)
	}
	return c, ctx.Err()
}

// addDescribed adds the files that the records' own submissions describe. A disposal leaves these descriptions, a purge does not.
func (s *Service) addDescribed(ctx context.Context, c *content, records []*registrypb.Record) {
	for _, rec := range records {
		id, err := digest.FromBytes(digest.SHA256, rec.GetSubmission())
		if err != nil {
			continue
		}

		_ = s.c.Quarantine.Recall(ctx, id, func(sub *intake.Submission) error { // the content counts as unread anyway
			if n := int(rec.GetOrdinal()); n < len(sub.Records) {
				for _, f := range sub.Records[n].Files {
					c.addFile(f.Path, f.SHA256, true)
				}
			}
			return nil
		})
	}
}

// recognise adds a submitted file to the content if the traces have it.
func (c *content) recognise(name string, sum digest.Digest) error {
	if c.traces == nil {
		return nil
	}
	had, harmless, err := c.traces.Has(sum)
	if had {
		c.addFile(name, sum, !harmless)
	}
	return err
}

// mayHaveSize reports whether a file is worth reading. Traces have no sizes.
func (c *content) mayHaveSize(sizeBytes int64) bool { return c.traces != nil || c.sizes[sizeBytes] }

func (c *content) addFile(name string, sum digest.Digest, goes bool) {
	c.recordFiles[sum] = true
	if !isPackaging(name) && sum != digest.Of(nil) {
		c.files[sum] = c.files[sum] || goes
	}
}

// isPackaging reports a file that programs put into many deliveries, so that having it proves nothing.
func isPackaging(name string) bool {
	base := strings.ToLower(path.Base(name))
	isSchema := slices.Contains([]string{".xsd", ".xsl", ".xslt", ".dtd"}, path.Ext(base))
	return isSchema || slices.Contains([]string{"bagit.txt", "bag-info.txt", "说明文件.txt"}, base) || intake.IsSystemFile(name)
}
