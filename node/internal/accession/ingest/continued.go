package ingest

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// continuedItems returns what the inspection tells of the items that a unit's delivery continues. An import's plan asks its own
// questions. A delivery that cannot be compared yet is compared again at its acceptance.
func (d *Pipeline) continuedItems(ctx context.Context, id digest.Digest, sub *intake.Submission) (all []fournature.ContinuedItem) {
	if d.continuity == nil || isOwn(sub) {
		return nil
	}

	for i := range sub.Records {
		if !continuity.HasItems(sub, i) {
			continue
		}
		if c, err := d.continuity.Submitted(ctx, id, sub, i, false); err == nil {
			all = append(all, c.Findings(i)...)
		}
	}
	return all
}

// checkReturning lets a destroyed item come back only if one officer has answered the report's question, and another accepts.
func (d *Pipeline) checkReturning(ctx context.Context, a *acceptance) error {
	if d.continuity == nil || isOwn(a.sub) {
		return nil
	}

	for i := range a.sub.Records {
		returning, err := d.continuity.Returning(ctx, a.id, a.sub, i)
		if err != nil {
			return err
		}
		for _, x := range returning {
			if err := d.mayReturn(a, x); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkGuesses refuses to leave a guess unanswered if that would give a code two items, of which the new one lacks pages.
func (d *Pipeline) checkGuesses(id digest.Digest, sub *intake.Submission, t Terms) error {
	if d.continuity == nil || t.SameItems {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), d.timeFor(sub))
	defer cancel()

	for i := range sub.Records {
		if sub.Records[i].Amends == "" { // only an amendment continues an item in force
			continue
		}
		c, err := d.continuity.Submitted(ctx, id, sub, i, false)
		if err != nil {
			return err
		}
		switch doubled, found := c.Doubled(); {
		case found && doubled.Lacking:
			return message.New("decision.files_lacking", "item", doubled.ID().String()).Wrap(rpc.ErrState)
		case found:
			return message.New("decision.guess_unanswered", "item", doubled.ID().String()).Wrap(rpc.ErrState)
		}
	}
	return nil
}

func (d *Pipeline) mayReturn(a *acceptance, x fournature.ContinuedItem) error {
	asked := a.duplicates()
	isAsked := func(f fournature.Finding) bool {
		return f.Code == x.Code && (f.Params["item"] == x.Item || asked.Omitted > 0)
	}
	if a.officer == "" || !slices.ContainsFunc(asked.Findings, isAsked) {
		return d.outdated(a.id, message.New("decision.destroyed_since", "item", x.Item))
	}

	byAnother := func(c fournature.Confirmation) bool { return c.Result == fournature.Pass && c.Officer != a.officer }
	if asked.Settled() != fournature.Pass || !slices.ContainsFunc(asked.Confirmations, byAnother) {
		return message.New("decision.destroyed_alone", "item", x.Item).Wrap(rpc.ErrState)
	}
	return nil
}

// continuationOf returns that of an accepted record, and adds its signed links to the command that registers it.
func (d *Pipeline) continuationOf(ctx context.Context, a *Accepted, record int, command *registrypb.RegisterSubmission) (*continuity.Continuation, error) {
	if d.continuity == nil || !continuity.HasItems(a.Sub, record) {
		return &continuity.Continuation{}, nil
	}

	confirmed := !recordinfo.IsImport(a.Sub.Batch) && d.quarantine.Decision(a.ID, a.State.DecidedBy).SameItems
	c, err := d.continuity.Submitted(ctx, a.ID, a.Sub, record, confirmed)
	if err != nil {
		return nil, err
	}
	if c.Uncompared != nil {
		d.log.Warn("an amendment cannot be compared with its record, and is linked later", "submission", a.ID.Hex(), "err", c.Uncompared)
		return c, nil
	}

	links, err := d.continuity.Links(c)
	if err != nil || a.Sub.Records[record].Amends == "" && len(links.GetLinks()) == 0 {
		return c, err
	}
	state := d.ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	links.Record = uint32(record)
	links.Signature, err = a.keys.SignFor(state, state.Size(), registry.LinksStatement(network.GetOrigin(), a.ID.Bytes(), links))
	command.Links = append(command.Links, links)
	return c, err
}
