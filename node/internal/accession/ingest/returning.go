package ingest

import (
	"context"
	"fmt"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Arrival is an imported or amending record that is about to be registered.
type Arrival struct {
	Batch  string
	Amends string                             // number of a record; empty for an import
	Items  func(visit func(*item.Item)) error // in the order of its list
}

// Returning is what the items of an [Arrival] bring along from cancelled or purged records.
type Returning struct {
	Predecessors []*registrypb.Predecessor
	Labels       map[int]itemlist.Label // by ordinal
}

// Recogniser finds the earlier registrations of items. Its error holds their registration up.
type Recogniser func(context.Context, Arrival) (Returning, error)

// predecessorsOf returns those of a submission's records, and notes the labels for their item lists.
func (d *Pipeline) predecessorsOf(ctx context.Context, a *Accepted) (all []*registrypb.Predecessor, _ error) {
	a.labels = map[int]map[int]itemlist.Label{}
	for i := range a.Sub.Records {
		amends := a.Sub.Records[i].Amends
		if d.recognise == nil || amends == "" && !recordinfo.IsImport(a.Sub.Batch) {
			continue
		}

		items := func(visit func(*item.Item)) error { return d.survey(ctx, a.ID, a.Sub, i, visit) }
		found, err := d.recognise(ctx, Arrival{Batch: a.Sub.Batch, Amends: amends, Items: items})
		if err != nil {
			return nil, fmt.Errorf("find the earlier registrations of its items: %w", err)
		}

		for _, p := range found.Predecessors {
			p.Record = uint32(i)
		}
		all, a.labels[i] = append(all, found.Predecessors...), found.Labels
	}
	return all, nil
}

// AcceptCopy accepts the inspected copy of scans that officers have accepted before, as the record with some number.
func (d *Pipeline) AcceptCopy(id digest.Digest, number string) error {
	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}

	err = d.acceptUnder(&approval.Policy{
		Name: "沿用扫描件 " + number, Authority: sub.Authority, Registrant: sub.Registrant,
		Results: []string{string(fournature.Pass), string(fournature.Warn)}, ValidUntil: time.Now().Add(time.Hour),
	}, id, sub, state)
	if s, _ := d.quarantine.Summary(id); err == nil && s.Phase == intake.Inspected {
		return fmt.Errorf("submission %s is left to an officer: %w", id.Hex(), rpc.ErrState)
	}
	return err
}
