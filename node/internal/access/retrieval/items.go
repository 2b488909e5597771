package retrieval

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ItemsServer answers the calls of the Items service.
type ItemsServer struct {
	nodepb.UnimplementedItemsServer
	nodepb.UnimplementedItemOrdersServer
	*Service
}

// recordOf returns the record of an item if the caller may read what it holds. For others an item does not exist, whatever its place.
func (s *Service) recordOf(ctx context.Context, text string) (item.ID, *registrypb.Record, error) {
	id, err := item.ParseID(text)
	if err != nil {
		return id, nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	id = s.PresentID(id)
	rec, err := s.recordWithItems(ctx, id.Record)
	return id, rec, err
}

// PresentID is [recordinfo.PresentID] for the present state.
func (s *Service) PresentID(id item.ID) item.ID { return recordinfo.PresentID(s.ledger.State(), id) }

// recordWithItems returns a record if the caller may read its items.
func (s *Service) recordWithItems(ctx context.Context, number string) (*registrypb.Record, error) {
	rec, err := s.records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number})
	if err != nil {
		return nil, err
	}
	caller := rpc.CallerOf(ctx).Subject
	if s.records.Caller(ctx, visibility.Look).Decide(visibility.In(rec)).Reason == visibility.Outsider {
		return nil, fmt.Errorf("%s may not read the items of centre %s: %w", caller, s.ledger.State().CentreOf(rec.GetAuthority()), rpc.ErrDenied)
	}
	return rec, nil
}

// entries returns items of this centre that the caller may read, record by record in the order in which each is first named.
func (s *Service) entries(ctx context.Context, ids ...string) ([]*itemlist.Current, error) {
	var order []*registrypb.Record
	ordinals := map[string][]int{}
	for _, text := range ids {
		id, rec, err := s.recordOf(ctx, text)
		if err != nil {
			return nil, err
		}
		if ordinals[id.Record] == nil {
			order = append(order, rec)
		}
		ordinals[id.Record] = append(ordinals[id.Record], id.Ordinal)
	}
	var all []*itemlist.Current
	for _, rec := range order {
		found, err := s.lists.FindCurrent(ctx, rec, ordinals[rec.GetNumber()]...)
		if err != nil {
			return nil, err
		}
		for _, e := range found {
			if err := s.mayDescribe(ctx, visibility.Of(rec, e.ID.Ordinal, e.Item)); err != nil {
				return nil, err
			}
		}
		all = append(all, found...)
	}
	return all, nil
}

func (s *Service) mayDescribe(ctx context.Context, it visibility.Item) error {
	return s.records.Caller(ctx, visibility.Look).Decide(it).Require(visibility.Description)
}

// below returns a client of the centre that has an item, with the item, if that is a centre below this one; else nil.
func (s *Service) below(ctx context.Context, req *nodepb.ShowItemRequest) (nodepb.ItemsClient, *nodepb.Item, error) {
	id, rec, err := s.recordOf(ctx, req.GetId())
	if err != nil || !s.ledger.State().Divisions().Supervises(s.cfg.Centre, s.ledger.State().CentreOf(rec.GetAuthority())) {
		return nil, nil, err
	}
	m, err := s.ledger.State().Member(s.ledger.State().CentreOf(rec.GetAuthority()))
	if err != nil {
		return nil, nil, fmt.Errorf("centre %s has no node now: %w", s.ledger.State().CentreOf(rec.GetAuthority()), rpc.ErrAway)
	}
	conn, err := s.peers.Conn(registry.MemberID(m))
	if err != nil {
		return nil, nil, err
	}
	client := nodepb.NewItemsClient(conn)
	v, err := client.Show(ctx, req)
	if err != nil {
		return nil, nil, message.New("about.centre", "centre", s.ledger.State().CentreOf(rec.GetAuthority())).Wrap(err)
	}
	it := &item.Item{Fonds: v.GetFonds(), Restricted: v.GetRestricted(), TradeSecret: v.GetTradeSecret()}
	return client, v, s.mayDescribe(ctx, visibility.Of(rec, id.Ordinal, it))
}

// Show returns an item from its record's registered list.
func (s ItemsServer) Show(ctx context.Context, req *nodepb.ShowItemRequest) (*nodepb.Item, error) {
	if client, v, err := s.below(ctx, req); err != nil {
		return nil, err
	} else if client != nil {
		return v, nil
	}
	found, err := s.entries(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	e := found[0]
	v, err := s.itemView(e.Entry)
	if err != nil {
		return nil, err
	}
	v.Retention, v.AppraisedUntilMillis = e.Description.Retention, e.ExtendedUntil()
	v.FilesReplaced, _ = e.Replaced() // a scan that cannot be read is listed as such
	if v.Metadata = itemlist.ViewElements(e.Item.Metadata); !slices.Equal(e.Description.Metadata, e.Item.Metadata) {
		v.PresentMetadata = itemlist.ViewElements(e.Description.Metadata)
	}
	if v.Damaged, err = s.isDamaged(ctx, e); err != nil {
		return nil, err
	}
	v.Revisions = itemlist.ViewRevisions(e.Item, !rpc.CallerOf(ctx).Subject.Has(identity.Registrant))
	if err := s.records.AddConversions(ctx, e, v); err != nil {
		return nil, err
	}
	if err := s.addVersions(ctx, e.Entry, v); err != nil {
		return nil, err
	}
	if call.RequireOwnCentre(ctx, s.cfg.Centre) != nil {
		return v, nil
	}
	opened, err := s.opened(ctx, e.Record)
	if err != nil {
		return nil, err
	}
	v.Opened = opened[e.ID.Ordinal]
	if err := s.addScans(ctx, e, v); err != nil {
		return nil, err
	}
	v.Correctable = !e.Item.Accompanying && s.Correctable(e.Record, e.ID.Ordinal)
	check := s.Viewing(ctx, e.Record, "", nodepb.ReadLevel_LOCAL)
	for _, f := range e.Item.Files {
		if _, err := check.File(f.FullPath(), e.ID.Ordinal); err != nil {
			v.Closed = WhyClosed(err)
		}
	}

	sharing, err := s.lists.Sharing(ctx, e.Record)
	if err != nil {
		return nil, err
	}
	for _, ordinal := range sharing.Others(e.ID.Ordinal) {
		v.SharesWith = append(v.SharesWith, item.ID{Record: e.ID.Record, Ordinal: ordinal}.String())
	}
	v.Use, err = s.approvalFor(ctx, e)
	return v, err
}

func (s *Service) itemView(e *itemlist.Entry) (*nodepb.Item, error) {
	state := s.ledger.State()
	v := itemlist.View(e.ID, e.Item)
	v.Unit, v.State = e.Record.GetRegistrant(), recordinfo.StateName(e.Record, state.Published(e.Record.GetSeq()))
	v.ProofNamesContainer = e.ProofNamesContainer()
	itemlist.MarkDestroyed(v, e.Record, e.ID.Ordinal)
	itemlist.MarkLeftOut(v, e.Record, e.ID.Ordinal)
	v.Lost = s.losses.Of(e.Record)
	unit, err := state.Submitter(v.GetUnit())
	if err == nil {
		v.UnitName, err = s.keys.NameOf(state, unit)
	}
	if e.Of != nil && e.Of.Scan {
		v.ScanOf = e.Of.ID().String()
	}
	if err == nil {
		v.ConversionDiffers, err = recordinfo.ConversionDiffers(state, e.Record.GetSeq())
	}
	return v, err
}

// Proof renders the proof of an item.
func (s ItemsServer) Proof(ctx context.Context, req *nodepb.ShowItemRequest) (*nodepb.ItemProofReply, error) {
	if client, _, err := s.below(ctx, req); err != nil {
		return nil, err
	} else if client != nil {
		// The lower centre may still run release 0.6.
		return client.Proof(ctx, &nodepb.ShowItemRequest{Id: req.GetId(), AsRegistered: req.GetAsRegistered(), WithCorrection: !req.GetAsRegistered()})
	}
	found, err := s.entries(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	e := found[0].Entry
	reply := &nodepb.ItemProofReply{State: recordinfo.StateName(e.Record, true), NamesContainer: e.ProofNamesContainer()}
	if found[0].Destroyed() {
		reply.State = "destroyed"
	}
	now, err := s.lists.Now(ctx, e.Record, e.ID.Ordinal)
	if err != nil {
		return nil, err
	}
	reply.Changes = now.Standing.Events(e.ID.String())
	if !now.Standing.Gone() {
		reply.Changes = append(reply.Changes, found[0].Extension().Events(e.ID.String())...)
	}

	if req.GetAsRegistered() {
		e = e.WithoutCorrection()
	}

	var policy *tlog.Policy
	if reply.Proof, policy, err = s.lists.Prove(e); err != nil {
		return nil, err
	}
	reply.Policy, reply.Check = policy.Format(), s.certificates.PaperCheck(e.Record, e.ID.String())
	reply.ScanOf = s.scannedItem(ctx, e)
	reply.AuthorityName, reply.UnitName = s.records.NamesOf(e.Record)
	if reply.Caveats, err = recordinfo.UnnamedCaveats(s.keys, e.Record); err != nil {
		return nil, err
	}
	reply.ConversionDiffers, err = recordinfo.ConversionDiffers(s.ledger.State(), e.Record.GetSeq())
	return reply, err
}

// proofIfPublished returns the proof of an item, or nil while no checkpoint covers its list.
func (s *Service) proofIfPublished(e *itemlist.Entry) ([]byte, error) {
	proof, _, err := s.lists.Prove(e)
	if errors.Is(err, rpc.ErrNotPublished) {
		return nil, nil
	}
	return proof, err
}
