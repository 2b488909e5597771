package offsite

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
	"dengbei/replication/placement"
)

// shipping returns the agreements in force under which a repository goes to holders by media, one for each.
func (s *Service) shipping(r *registrypb.Repository, now time.Time) ([]*registrypb.Agreement, error) {
	all, err := s.ledger.State().Agreements(r.GetOwner(), "")
	all = slices.DeleteFunc(all, func(a *registrypb.Agreement) bool {
		return !registry.Ships(a, r.GetClass()) || !registry.InForce(a, now.UnixMilli())
	})
	slices.SortStableFunc(all, func(a, b *registrypb.Agreement) int { return cmp.Compare(a.GetHolder(), b.GetHolder()) })
	return slices.CompactFunc(all, func(a, b *registrypb.Agreement) bool { return a.GetHolder() == b.GetHolder() }), err
}

// Ship signs the lists of what a holder by media is to have.
func (s CarriersServer) Ship(ctx context.Context, req *nodepb.ShipRequest) (*nodepb.ShipReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if seal := req.GetSeal(); seal == "" || len(seal) > 100 {
		return nil, fmt.Errorf("give the number of the seal on the box, in at most 100 bytes: %w", rpc.ErrInvalid)
	}
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	all, unread := s.CarrierIndex()
	if err := errors.Join(err, unread); err != nil {
		return nil, err
	}
	reply, set := &nodepb.ShipReply{Lists: map[string][]byte{}}, carrier.SetFor(req.GetHolder())
	for _, r := range repositories {
		agreements, err := s.shipping(r, time.Now())
		if err != nil {
			return nil, err
		}
		for _, a := range agreements {
			if a.GetHolder() == req.GetHolder() && all.Covered(r.GetId(), set).Manifest > 1 {
				if reply.Lists[r.GetId()], err = s.shipment(a, r.GetId(), all, req.GetSeal()); err != nil {
					return nil, err
				}
			}
		}
	}
	if len(reply.GetLists()) == 0 {
		return nil, fmt.Errorf("it takes an agreement with %.6s as a holder by media, and a whole backup on carriers of set %.9s that were read back: %w",
			req.GetHolder(), set, rpc.ErrState)
	}
	return reply, nil
}

func (s *Service) shipment(a *registrypb.Agreement, repository string, all *carrier.Inventory, seal string) ([]byte, error) {
	set := carrier.SetFor(a.GetHolder())
	m, err := s.ledger.State().Manifest(repository, all.Covered(repository, set).Manifest-1)
	if err != nil {
		return nil, err
	}
	shipment := carrier.Shipment{Agreement: a.GetId(), Owner: a.GetOwner(), Holder: a.GetHolder(), Seal: seal, Made: time.Now().UTC()}
	shipment.Backup = carrier.Backup{
		Repository: repository, Sequence: m.GetSequence(), Manifest: m.GetDigest(), SetRoot: m.GetSetRoot(), Files: m.GetFiles(), SizeBytes: m.GetSizeBytes(),
	}
	for _, e := range all.Entries() {
		if e.Repository == repository && e.Set == set && e.Sound() {
			shipment.Carriers = append(shipment.Carriers, e.Carrier)
		}
	}
	text, err := shipment.Encode()
	if err != nil {
		return nil, err
	}
	keys, err := s.keys.Signing()
	if err != nil {
		return nil, err
	}
	return keys.SignNote(text)
}

// Arrived registers the receipt of a holder by media.
func (s CarriersServer) Arrived(ctx context.Context, req *registrypb.PutArrival) (*registrypb.Receipt, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	req.Owner = s.cfg.Centre
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutArrival{PutArrival: req}}); err != nil {
		return nil, err
	}
	newest, err := s.ledger.State().Arrival(req.GetReceipt().GetRepository(), req.GetReceipt().GetHolder())
	return newest.GetReceipt(), err
}

// mediaCopy is a repository at a holder by media.
type mediaCopy struct {
	placement.MediaHolder
	name             string
	verifiedAtMillis int64
	fault            *message.Message // Fault with its code
	until            time.Time        // when it stops counting, unless there is another receipt; zero: there is none yet
}

// mediaCopies returns how a repository stands at each holder by media. A copy counts for as long as the agreement gives the next shipment, and
// this centre's rules the next reading.
func (s *Service) mediaCopies(r *registrypb.Repository, now time.Time) (out []mediaCopy, _ error) {
	agreements, err := s.shipping(r, now)
	if err != nil || len(agreements) == 0 {
		return nil, err
	}
	all, err := s.CarrierIndex()
	if err != nil {
		return nil, err
	}
	for _, a := range agreements {
		x, err := s.arrivalUnder(a, r.GetId())
		if err != nil {
			return nil, err
		}
		c := mediaCopy{MediaHolder: assignment.ByMedia(a, x.GetReceipt())}
		c.name, c.verifiedAtMillis = a.GetByMedia().GetName(), x.GetReceipt().GetVerifiedAtMillis()
		c.City = s.ledger.State().Divisions().City(c.Code)
		set := all.Only(func(e *carrier.Entry) bool { return e.Repository == r.GetId() && e.Set == carrier.SetFor(c.Code) })
		had := set.Only(func(e *carrier.Entry) bool { return e.SoundAt(time.UnixMilli(x.GetListedAtMillis())) }) // and none that is still here
		switch {
		case c.Sequence == 0:
			c.fault = message.New("shipment.unconfirmed")
		case had.Covered(r.GetId(), carrier.SetFor(c.Code)).Manifest <= c.Sequence:
			c.fault = message.New("shipment.carrier_lost")
		default:
			if c.until, c.fault, err = s.CountsUntil(a, x.GetReceipt(), set); err != nil {
				return nil, err
			}
			if now.Before(c.until) {
				c.fault = nil
			}
		}
		if c.fault != nil {
			c.Fault = c.fault.Text
		}
		out = append(out, c)
	}
	return out, nil
}

// arrivalUnder returns the newest receipt for a repository, or nil unless it was given under an agreement or one that this amends, with the same key.
func (s *Service) arrivalUnder(a *registrypb.Agreement, repository string) (*registrypb.PutArrival, error) {
	x, err := s.ledger.State().Arrival(repository, a.GetHolder())
	for key := a.GetByMedia().GetReceiptKey(); err == nil && bytes.Equal(key, a.GetByMedia().GetReceiptKey()); {
		if a.GetId() == x.GetAgreement() {
			return x, nil
		}
		a, err = s.ledger.State().Agreement(a.GetAmends()) // which is older, or none
	}
	if errors.Is(err, registry.ErrNotFound) {
		err = nil
	}
	return nil, err
}

// CountsUntil returns when a receipt is too old, and why. set has the carriers that it is for.
func (s *Service) CountsUntil(a *registrypb.Agreement, x *registrypb.Receipt, set *carrier.Inventory) (time.Time, *message.Message, error) {
	read, days := time.UnixMilli(x.GetVerifiedAtMillis()).Add(s.cfg.Carriers.MagneticEvery), int(a.GetByMedia().GetEveryDays())
	first := set.Only(func(e *carrier.Entry) bool { return e.To.Manifest > x.GetManifestSequence() }).Entries()[0] // a replacement is no fresher
	needed, err := s.neededSequence(x.GetRepository())
	if due := first.Written.AddDate(0, 0, days); needed > x.GetManifestSequence() && due.Before(read) {
		return due, message.New("shipment.outdated", "n", fmt.Sprint(days)), nil
	}
	return read, message.New("shipment.unread"), err
}

// DueShipments are copies at holders by media that do not count, or soon will not.
func (s *Service) DueShipments(now, horizon time.Time) (items []*nodepb.DueItem, _ error) {
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	for _, r := range repositories {
		if _, err := s.ledger.State().Head(r.GetId()); errors.Is(err, registry.ErrNotFound) {
			continue // empty
		}
		copies, err := s.mediaCopies(r, now)
		if err != nil {
			return nil, err
		}
		for _, c := range copies {
			if c.until.Before(horizon) {
				items = append(items, call.Remind(&nodepb.DueItem{Kind: "carrier", Subject: r.GetId() + " " + c.Code, UntilMillis: call.MillisOf(c.until)},
					cmp.Or(c.fault, message.New("shipment.due")).Wrap(message.New("shipment.see_help"))))
			}
		}
	}
	return items, err
}
