package retrieval

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/itemlist"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// MayView returns the ID of an approved request under which the caller could restore a file now, and so may look at it. Without an ID it
// tries the caller's own requests. The caller belongs to this centre and may know of the record. The ID is empty if
// units_view_own makes a request needless.
func (s *Service) MayView(ctx context.Context, rec *registrypb.Record, bag *storage.RegisteredBag, path, id string) (string, error) {
	caller := rpc.CallerOf(ctx).Subject
	by := call.AskerOf(caller)
	if bag.Hidden.Fields[keyring.SealedLabel] == intake.TradeSecret && !registry.ReadsTradeSecrets(by, rec) {
		return "", fmt.Errorf("record %s is a trade secret (商业秘密), which is shown to %s alone: %w", rec.GetNumber(), secretReader(rec), rpc.ErrDenied)
	}
	var candidates []*asked
	var err error
	if id != "" {
		candidates, err = s.approved(ctx, caller, id)
	} else if err = s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err == nil { // an approval may just have been withdrawn
		candidates, err = s.approvedFor(ctx, by)
	}
	if err != nil {
		return "", err
	}
	file := &viewed{rec: rec, bag: bag, path: path}
	if s.cfg.Current().UnitsViewOwn && caller.Has(identity.Registrant) && registry.CurrentUnit(rec) == call.RegistrantOf(caller) &&
		rec.GetTransferredAtMillis() == 0 && rec.GetEnded() == nil {
		return "", s.checkLabels(ctx, by, file)
	}
	for _, a := range candidates {
		ok, err := s.coversView(ctx, a, file)
		if err != nil {
			return "", err
		}
		if ok {
			return hex.EncodeToString(a.GetId()), s.checkLabels(ctx, by, file)
		}
	}
	return "", fmt.Errorf("no approved request for use of %s covers this file of record %s; make one with `dengbei use request`: %w", by, rec.GetNumber(),
		rpc.ErrDenied)
}

// usable reports whether a new restore could begin under a request.
func (s *Service) usable(u *registrypb.Use) bool {
	return registry.MayRestore(u, max(time.Now().UnixMilli(), s.ledger.State().NowMillis())) == nil && u.GetRestores() < u.GetDecision().GetRestores()
}

// approved returns the request with an ID if the caller can use it now. Only a custodian acts under somebody else's.
func (s *Service) approved(ctx context.Context, caller identity.Subject, id string) ([]*asked, error) {
	a, err := s.find(ctx, id)
	if err != nil || !s.usable(a.Use) || !caller.Has(identity.Custodian) && !caller.Has(identity.Registrant) && a.by != call.AskerOf(caller) {
		return nil, err
	}
	return []*asked{a}, nil
}

// approvedFor returns somebody's requests that can be used now, oldest first.
func (s *Service) approvedFor(ctx context.Context, by string) (own []*asked, _ error) {
	oldest := time.Now().Add(-useWaits-useClock).AddDate(0, 0, -mostUseDays) // what is older has expired
	var usable []*registrypb.Use
	err := s.ledger.State().Uses(s.cfg.Centre, registry.VerificationsSince(oldest.UnixMilli()), false, func(u *registrypb.Use) bool {
		if s.usable(u) {
			usable = append(usable, u)
		}
		return ctx.Err() == nil
	})
	if err != nil {
		return nil, err
	}
	for _, u := range usable {
		if a, err := s.openUse(u); err == nil && a.by == by {
			own = append(own, a)
		}
	}
	return own, ctx.Err()
}

// viewed is a file that somebody wants to look at.
type viewed struct {
	rec  *registrypb.Record
	bag  *storage.RegisteredBag
	path string
}

// within reports whether the file is that of a path, or a member of it.
func (v *viewed) within(path string) bool {
	return v.path == path || strings.HasPrefix(v.path, path+"/")
}

// checkLabels refuses a file of an item that is a trade secret or beyond the account's clearance, and a container that holds one.
func (s *Service) checkLabels(ctx context.Context, by string, v *viewed) error {
	own := registry.ReadsTradeSecrets(by, v.rec)
	if own && !rpc.CallerOf(ctx).Limits.PublicOnly {
		return nil
	}
	err := s.lists.Each(ctx, v.rec, func(id item.ID, it *item.Item) error {
		shows := func(f item.File) bool { return v.within(f.FullPath()) || strings.HasPrefix(f.FullPath(), v.path+"/") }
		switch {
		case !slices.ContainsFunc(it.Files, shows):
			return nil
		case it.TradeSecret && !own:
			return fmt.Errorf("item %s is a trade secret (商业秘密), which is shown to %s alone: %w", id, secretReader(v.rec), rpc.ErrDenied)
		}
		return withinClearance(ctx, id, it.Restricted)
	})
	if errors.Is(err, rpc.ErrNotPublished) { // without a list the record's own label counts, as for a restore
		return nil
	}
	return err
}

// coversItemView reports whether a file belongs to one of some items.
func (s *Service) coversItemView(ctx context.Context, ids []string, v *viewed) (bool, error) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(text string) bool {
		id, err := item.ParseID(text)
		return err != nil || !s.isNumberOf(id.Record, v.rec)
	})
	found, err := s.entries(ctx, ids...)
	return slices.ContainsFunc(found, func(e *itemlist.Entry) bool {
		return slices.ContainsFunc(e.Item.Files, func(f item.File) bool { return v.within(f.FullPath()) })
	}), err
}

func (s *Service) isNumberOf(number string, rec *registrypb.Record) bool {
	named, err := s.ledger.State().RecordByNumber(number)
	return err == nil && named.GetSeq() == rec.GetSeq()
}

func (s *Service) coversView(ctx context.Context, a *asked, v *viewed) (bool, error) {
	sel := a.request.GetSelection()
	if ok, err := s.selects(ctx, sel, a.unit(), v.rec); !ok || err != nil {
		return false, err
	}
	if len(sel.GetItems()) > 0 {
		return s.coversItemView(ctx, sel.GetItems(), v)
	}
	if len(sel.GetFiles()) == 0 || slices.Contains(sel.GetFiles(), v.path) {
		return true, nil
	}
	// The request may name the file by a digest, or name its container. A folder's name selects nothing.
	g, wanted := grant{selections: []*nodepb.Selection{sel}}, false
	for _, alg := range []digest.Algorithm{digest.SHA256, digest.SM3} {
		err := v.bag.Each(ctx, alg, func(_ []byte, sum digest.Digest, name string) {
			name = strings.TrimPrefix(name, BagPayload)
			wanted = wanted || v.within(name) && g.wants(name, sum)
		})
		if err != nil {
			return false, storage.Unreadable(err)
		}
	}
	return wanted, nil
}

// selects reports whether [Service.selectedBy] would give a record, without listing all that a unit or a fonds has.
func (s *Service) selects(ctx context.Context, sel *nodepb.Selection, unit string, rec *registrypb.Record) (bool, error) {
	owner := registry.CurrentUnit(rec)
	if unit != "" && unit != owner || sel.GetUnit() != "" && sel.GetUnit() != owner {
		return false, nil
	}
	switch numbers := use.Numbers(sel); {
	case len(numbers) > 0:
		return slices.ContainsFunc(numbers, func(number string) bool { return s.isNumberOf(number, rec) }), nil
	case sel.GetCase() != "":
		found, err := s.selectedBy(ctx, sel, unit, rec.GetSeq()+1)
		_, ok := found[rec.GetSeq()]
		return ok, err
	case sel.GetFonds() != "":
		u, err := s.ledger.State().Unit(rec.GetRegistrant())
		return err == nil && u.GetFonds() == sel.GetFonds(), err
	}
	return sel.GetAll() || sel.GetUnit() != "", nil
}
