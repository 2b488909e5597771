package offline

import (
	"context"
	"fmt"
	"strings"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

func (s *Service) destructible(ctx context.Context, req *nodepb.DestroyCarrierRequest) (e *carrier.Entry, witnesses []string, _ error) {
	v, err := s.stock(ctx)
	if err == nil {
		witnesses, err = call.Witnesses(req.GetWitnesses())
	}
	if err != nil {
		return nil, nil, err
	}
	switch e = v.all.Find(req.GetNumber()); {
	case e == nil || e.Contents.PartOf != "":
		err = fmt.Errorf("carrier %.80q: %w", req.GetNumber(), rpc.ErrNotFound)
	case e.Destruction != nil:
		err = message.New("offline.destroyed", "carrier", e.Number).Wrap(rpc.ErrState)
	case strings.TrimSpace(req.GetMethod()) == "" || len(req.GetMethod()) > 1000:
		err = fmt.Errorf("say how it was destroyed, in at most 1000 bytes: %w", rpc.ErrInvalid)
	case !req.GetUnreplaced() && !req.GetLost() && !e.Seeds():
		err = s.checkReplaced(ctx, v, e)
	}
	return e, witnesses, err
}

// checkReplaced refuses to let a carrier go while no other that was read back has what is kept of it.
func (s *Service) checkReplaced(ctx context.Context, v stock, old *carrier.Entry) error {
	goes := func(e *carrier.Entry) bool { return e == old || e.Contents.PartOf == old.Number }
	rest := holdingsOf(old.Set, v.of(old.Set, func(e *carrier.Entry) bool { return e.Sound() && !goes(e) }))
	refusal := message.New("offline.unreplaced", "carrier", old.Number).Wrap(rpc.ErrState)
	orders, err := s.newestDestructions()
	if err != nil {
		return err
	}
	for _, e := range v.all.Only(goes).Entries() {
		end := rest.carriers.Covered(e.Repository, e.Set)
		lacks := end.Compare(e.To) < 0 || rest.firstLacking(e.Repository) <= orders[e.Repository] || rest.incomplete(e.Repository)
		if e.Kind == "" && lacks || e.Contents.System > rest.system.System {
			return refusal
		}
	}
	return s.eachRecord(ctx, func(rec *registrypb.Record) error {
		_, whole := rest.coverage.Of(rec.GetAuthority(), rec.GetSeq())
		if !whole && storage.NotDestroyed(rec) == nil && old.Contents.Has(rec.GetAuthority(), rec.GetSeq()) {
			return refusal
		}
		return nil
	})
}

// Destroy implements [nodepb.OfflineSetsServer].
func (s Server) Destroy(ctx context.Context, req *nodepb.DestroyCarrierRequest) (*nodepb.CarrierDestruction, error) {
	e, witnesses, err := s.destructible(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := deleteImage(e); err != nil { // first: nothing would remind of it afterwards
		return nil, err
	}
	d := &carrier.Destruction{Witnesses: [2]string(witnesses), By: call.AccountOf(rpc.CallerOf(ctx).Subject), ByName: s.c.Info.OfficerName(ctx),
		Lost: req.GetLost()}
	if err := s.c.Offsite.Register(ctx, carrier.Report{Carrier: e.Carrier, GivenUp: strings.TrimSpace(req.GetMethod()), Destruction: d}); err != nil {
		return nil, err
	}
	all, err := s.c.Offsite.AllCarriers()
	if err != nil {
		return nil, err
	}
	if after := offsite.DestructionOf(all.Find(e.Number)); after != nil {
		return after, nil
	}
	return nil, rpc.ErrOutcomeUnknown
}
