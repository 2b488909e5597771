package purge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// States of a purge in answers. They are public: add, never rename.
const (
	stateBlocked   = "blocked"
	stateApproved  = "approved"
	stateOrdered   = "ordered" // some centre has not confirmed yet
	stateOpen      = "open"    // every centre has answered, and the record may stay in places that no order reaches
	stateDone      = "done"
	stateUnblocked = "unblocked"
)

// stateOf is the state of a purge without regard to confirmations.
func stateOf(p *registrypb.Purge) string {
	switch {
	case p.GetUnblocking() != nil:
		return stateUnblocked
	case p.GetPurgedAtMillis() != 0:
		return stateOrdered
	case p.GetApproval() != nil:
		return stateApproved
	}
	return stateBlocked
}

// field returns a sealed value; nothing if this centre has lost the key.
func (s *Service) field(sealed []byte, name string) string {
	hidden, _ := s.c.Keys.OpenHidden(sealed)
	return hidden.Fields[name]
}

func (s *Service) view(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge) (*nodepb.RecordPurge, error) {
	v, _, err := s.viewWithFacts(ctx, rec, p)
	return v, err
}

// viewWithFacts also returns what is registered for the order that names the record; nil before there is one.
func (s *Service) viewWithFacts(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge) (*nodepb.RecordPurge, *whereabouts.Facts, error) {
	block, _ := s.c.Keys.OpenHidden(p.GetBlock().GetSealed()) // empty if this centre has lost the key
	v := &nodepb.RecordPurge{
		Number: rec.GetNumber(), Id: idOf(p), State: stateOf(p), Reason: block.Fields[keyring.HiddenReason],
		BlockedBy: block.Fields[keyring.HiddenPreparedBy], BlockedAtMillis: block.EnteredAt(p.GetBlockedAtMillis()),
		ApprovedBy: s.field(p.GetApproval().GetSealed(), keyring.HiddenDecidedBy), ApprovedAtMillis: p.GetApprovedAtMillis(),
		UnblockedBy: s.field(p.GetUnblocking().GetSealed(), keyring.HiddenDecidedBy), UnblockedAtMillis: p.GetUnblockedAtMillis(),
		PurgedAtMillis: p.GetPurgedAtMillis(), Pending: s.isPending(rec, p),
	}
	if err := errors.Join(s.addWork(v, rec, p), s.addRemainders(v, rec, p)); err != nil {
		return nil, nil, err
	}
	if v.GetState() == stateOrdered {
		facts, err := s.addOutcome(ctx, v, rec, p)
		return v, facts, err
	}

	// Without its repository's events: the recovery of a centre restores those, and gives nothing out.
	err := s.c.Ledger.State().RecordEvents(rec.GetSeq(), []life.Event{life.Restored}, func(e *registrypb.Event) {
		v.RestoredAtMillis = append(v.RestoredAtMillis, e.GetAtMillis())
	})
	if v.GetState() == stateApproved {
		s.mu.Lock()
		defer s.mu.Unlock()
		if why := s.waits[rec.GetSeq()]; why != nil {
			v.WaitsFor = strings.ToValidUTF8(why.Error(), "?")
		}
	}
	return v, nil, err
}

// ordersOf returns the orders on the report of a purge, the newest last.
func (s *Service) ordersOf(p *registrypb.Purge) ([]*registrypb.Release, error) {
	earlier, err := whereabouts.EarlierOrders(s.c.Ledger.State(), p.GetBlock().GetSeq())
	if err != nil {
		return nil, err
	}
	orders, err := s.c.Ledger.State().PurgeOrders(p)
	return append(earlier, orders...), err
}

// addOutcome adds who has deleted a purged record, and where it may still be.
func (s *Service) addOutcome(ctx context.Context, v *nodepb.RecordPurge, rec *registrypb.Record, p *registrypb.Purge) (*whereabouts.Facts, error) {
	orders, err := s.ordersOf(p)
	if err != nil {
		return nil, err
	}

	var open preservation.OpenPlaces
	var copies, again []*nodepb.DisposalCopy
	var facts *whereabouts.Facts
	var named *registrypb.Release
	v.CentreNames = map[string]string{}
	for _, x := range orders {
		shown, err := s.c.Preservation.ShowRelease(ctx, x)
		if err != nil {
			return nil, err
		}
		if x.GetTerms().GetPurge() != nil && slices.Contains(x.GetRecords(), rec.GetSeq()) {
			named, facts, v.Searches = x, shown.Facts, shown.GetSearches()
		}

		if registry.OrderedAgain(x.GetTerms()) {
			again = append(again, shown.GetCopies()...)
		} else {
			copies = append(copies, shown.GetCopies()...)
		}
		open.Add(shown.GetOtherCopies()...)
		addOrder(v, shown.DisposalRelease)
	}
	if named == nil {
		return nil, fmt.Errorf("no order names the purged record %s: %w", rec.GetNumber(), registry.ErrNotFound)
	}

	v.MediaHolders = slices.Sorted(slices.Values(facts.MediaHolders))
	for _, g := range facts.GivenOut {
		v.RestoredAtMillis = append(v.RestoredAtMillis, g.AtMillis...)
	}
	centres, err := s.replicas(rec, facts.Replicas)
	if err != nil {
		return nil, err
	}
	for _, c := range copies {
		centres.noteCopy(s.c.ServerID, c)
	}
	awaitsAgain := centres.noteAgain(s.c.ServerID, again)

	v.Countersigner = named.GetTerms().GetCountersigner()
	hidden, errKey := s.c.Keys.OpenHidden(named.GetSealed())
	shared := sharing{Unread: errKey == nil} // a missing key is among the open places
	_ = json.Unmarshal([]byte(hidden.Fields[sealedSharing]), &shared)
	v.Uncompared, v.ContentUnread, v.DamagedRepositories = uint32(shared.Uncompared), shared.Unread, shared.Damaged
	v.UnsearchedRepositories = shared.Unsearched
	for _, number := range slices.Sorted(maps.Keys(shared.Links)) {
		v.Sharing = append(v.Sharing, &nodepb.SharingRecord{Number: number, Relation: shared.Links[number]})
	}
	if shared.Unread && !shared.Traced && slices.Contains(shared.Unsearched, rec.GetRepository()) { // an earlier release did not check what it had found
		open.AddUntraced(rec.GetRepository())
	}
	for _, id := range shared.Damaged {
		open.AddUntraced(id)
	}
	if v.OpenPlaces, v.State = open, stateDone; len(open) > 0 {
		v.State = stateOpen
	}
	if awaitsAgain {
		v.State = stateOrdered
	}
	for _, id := range slices.Sorted(maps.Keys(centres)) {
		c := centres[id]
		if v.Centres = append(v.Centres, c); !c.GetAway() && !hasAnswered(c) {
			v.State = stateOrdered
		}
	}
	return facts, nil
}

// addOrder adds the media and names of one order to those of the orders before it.
func addOrder(v *nodepb.RecordPurge, order *nodepb.DisposalRelease) {
	// A medium that an earlier order has listed keeps that order's note, or none.
	listed := slices.Clone(v.GetCarriers())
	for _, d := range v.GetDestroyedCarriers() {
		listed = append(listed, d.GetNumber())
	}
	for _, note := range order.GetCarrierNotes() {
		if !slices.Contains(listed, note.GetNumber()) && noteOn(v, note.GetNumber()) == nil {
			v.CarrierNotes = append(v.CarrierNotes, note)
		}
	}
	for _, number := range order.GetCarriers() {
		inDoubt := slices.ContainsFunc(order.GetCarrierNotes(), func(n *nodepb.CarrierNote) bool { return n.GetNumber() == number && n.GetUncertain() })
		if note := noteOn(v, number); note != nil {
			wasInDoubt := note.GetUncertain() || note.GetClearedAtMillis() != 0
			note.Uncertain, note.ClearedAtMillis = wasInDoubt && inDoubt, 0
		}
	}

	v.Carriers = slices.Compact(slices.Sorted(slices.Values(append(v.Carriers, order.GetCarriers()...))))
	for _, d := range order.GetDestroyedCarriers() {
		if !slices.Contains(listed, d.GetNumber()) {
			v.DestroyedCarriers = append(v.DestroyedCarriers, d)
		}
	}

	for code, name := range order.GetCentreNames() {
		v.CentreNames[code] = cmp.Or(v.CentreNames[code], name)
	}
	v.Provisional = v.GetProvisional() || order.GetProvisional()
}

// noteOn returns the note of a purge on a carrier, or nil.
func noteOn(v *nodepb.RecordPurge, number string) *nodepb.CarrierNote {
	if i := slices.IndexFunc(v.GetCarrierNotes(), func(n *nodepb.CarrierNote) bool { return n.GetNumber() == number }); i >= 0 {
		return v.GetCarrierNotes()[i]
	}
	return nil
}

func hasAnswered(c *nodepb.PurgeCentre) bool { return c.GetErasedAtMillis() != 0 && hasObeyed(c) }

func hasObeyed(c *nodepb.PurgeCentre) bool {
	return !c.GetHadFiles() || c.GetDeletedAtMillis() != 0 || c.GetIncomplete()
}

// centres are those that had something of a record, by server ID.
type centres map[string]*nodepb.PurgeCentre

// noteCopy adds what one order says of a copy. Its files count as deleted once it has confirmed every order.
func (all centres) noteCopy(owner string, x *nodepb.DisposalCopy) {
	id := x.GetCentre()
	if !strings.Contains(id, "-") { // the owner, which has not signed yet
		id = owner
	}
	if all[id] == nil {
		all[id] = &nodepb.PurgeCentre{Centre: id, Away: true}
	}
	c := all[id]
	c.Incomplete = hasObeyed(c) && (x.GetIncomplete() || c.GetIncomplete() && x.GetDeletedAtMillis() != 0)
	if !c.GetHadFiles() || c.GetDeletedAtMillis() != 0 {
		c.DeletedAtMillis = x.GetDeletedAtMillis()
	}
	if until, known := x.GetLockedUntilMillis(), c.GetLockedUntilMillis(); x.GetLocked() && (!c.GetLocked() || until == 0 || known != 0 && until > known) {
		c.Locked, c.LockedUntilMillis = true, until
	}
	c.HadFiles, c.Away = true, c.GetAway() || x.GetAway()
}

// replicas returns the members that had a record's entry in their registry, and later ones that have answered, with their confirmations.
func (s *Service) replicas(rec *registrypb.Record, serverIDs []string) (centres, error) {
	state, all := s.c.Ledger.State(), centres{}
	for _, id := range serverIDs {
		m, err := state.MemberByServerID(id)
		if err != nil {
			return nil, err
		}
		all[id] = &nodepb.PurgeCentre{Centre: id, Away: !registry.Active(m)}
	}

	confirmations, err := state.PurgeConfirmations(rec.GetSeq())
	for _, c := range confirmations {
		id := registry.ServerID(c.GetCode(), c.GetSerial())
		if all[id] == nil {
			all[id] = &nodepb.PurgeCentre{Centre: id}
		}
		all[id].ErasedAtMillis, all[id].ExportedAtMillis = c.GetErasedAtMillis(), c.GetExportedAtMillis()
	}
	return all, err
}

// openNotice is how long officers are reminded of a purge with open places. No further step ends that state.
const openNotice = 30 * 24 * time.Hour

// Due lists this centre's purges that wait for an officer, for other centres, or for carriers to be destroyed.
func (s *Service) Due(ctx context.Context) (items []*nodepb.DueItem, _ error) {
	state := s.c.Ledger.State()
	purges, err := state.Purges()
	for _, p := range purges {
		if s.c.Ledger.State().CentreOf(p.GetBlock().GetAuthority()) != s.c.Node.Centre || p.GetUnblocking() != nil {
			continue
		}
		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return nil, err
		}
		v, err := s.view(ctx, rec, p)
		if err != nil {
			return nil, err
		}
		if v.GetPending() { // nobody can approve it yet, and the outbox lists it
			continue
		}
		text := message.New("due.purge")
		if v.GetState() == stateBlocked {
			text = message.New("due.blocked")
		}
		if v.GetSpared() {
			text = message.New("due.spared")
		}
		settled := v.GetState() == stateDone
		if v.GetState() == stateOpen {
			text, settled = message.New("due.purge_open"), s.c.Ledger.Now().Sub(call.TimeOf(p.GetPurgedAtMillis())) > openNotice
		}
		if !settled || len(v.GetCarriers()) > 0 {
			own := v.GetState() == stateBlocked && v.GetBlockedBy() == call.AccountOf(rpc.CallerOf(ctx).Subject)
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "purge", Subject: rec.GetNumber(), SinceMillis: p.GetBlockedAtMillis(), ForOthers: own}, text))
		}
		if left := v.GetCarriers(); len(left) > 0 { // for the custodian, who sees no purges
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "disposal", Subject: rec.GetRepository(), Count: uint32(len(left)), SinceMillis: p.GetPurgedAtMillis()},
				whereabouts.Reminder(left, v.GetCarrierNotes())))
		}
	}
	return items, err
}
