package purge

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/custody/preservation"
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
	block, _ := s.c.Keys.OpenHidden(p.GetBlock().GetSealed()) // empty if this centre has lost the key
	v := &nodepb.RecordPurge{
		Number: rec.GetNumber(), Id: idOf(p), State: stateOf(p), Reason: block.Fields[keyring.HiddenReason],
		BlockedBy: block.Fields[keyring.HiddenPreparedBy], BlockedAtMillis: block.EnteredAt(p.GetBlockedAtMillis()),
		ApprovedBy: s.field(p.GetApproval().GetSealed(), keyring.HiddenDecidedBy), ApprovedAtMillis: p.GetApprovedAtMillis(),
		UnblockedBy: s.field(p.GetUnblocking().GetSealed(), keyring.HiddenDecidedBy), UnblockedAtMillis: p.GetUnblockedAtMillis(),
		PurgedAtMillis: p.GetPurgedAtMillis(), Pending: s.isPending(rec, p),
	}
	if err := errors.Join(s.addWork(v, rec, p), s.addRemainders(v, rec, p)); err != nil {
		return nil, err
	}
	// Without its repository's events: the recovery of a centre restores those, and gives nothing out.
	err := s.c.Ledger.State().RecordEvents(rec.GetSeq(), []life.Event{life.Restored}, func(e *registrypb.Event) {
		v.RestoredAtMillis = append(v.RestoredAtMillis, e.GetAtMillis())
	})
	if err != nil {
		return nil, err
	}
	switch v.GetState() {
	case stateApproved:
		s.mu.Lock()
		defer s.mu.Unlock()
		if why := s.waits[rec.GetSeq()]; why != nil {
			v.WaitsFor = strings.ToValidUTF8(why.Error(), "?")
		}
	case stateOrdered:
		return v, s.addOutcome(ctx, v, rec, p)
	}
	return v, nil
}

// addOutcome adds who has deleted a purged record, and where it may still be.
func (s *Service) addOutcome(ctx context.Context, v *nodepb.RecordPurge, rec *registrypb.Record, p *registrypb.Purge) error {
	state := s.c.Ledger.State()
	centres, err := s.replicas(rec)
	if err != nil {
		return err
	}
	orders, err := state.PurgeOrders(p)
	if err != nil {
		return err
	}
	// A disposal may have taken the content before, and its holders and carriers count too.
	earlier, err := state.Releases(rec.GetRepository())
	if err != nil {
		return err
	}
	earlier = slices.DeleteFunc(earlier, func(x *registrypb.Release) bool {
		return x.GetTerms().GetReason() == reason || !slices.Contains(x.GetRecords(), rec.GetSeq())
	})
	var open preservation.OpenPlaces
	for _, x := range append(earlier, orders...) {
		shown, err := s.c.Preservation.ShowRelease(ctx, x)
		if err != nil {
			return err
		}
		for _, c := range shown.GetCopies() {
			centres.noteCopy(s.c.ServerID, c)
		}
		open.Add(shown.GetOtherCopies()...)
		v.Searches = shown.GetSearches() // those of the last order, which names the record
		v.Carriers = append(v.Carriers, shown.GetCarriers()...)
		for _, d := range shown.GetDestroyedCarriers() {
			if !slices.ContainsFunc(v.GetDestroyedCarriers(), func(known *nodepb.CarrierDestruction) bool { return known.GetNumber() == d.GetNumber() }) {
				v.DestroyedCarriers = append(v.DestroyedCarriers, d)
			}
		}
	}
	v.Carriers = slices.Compact(slices.Sorted(slices.Values(v.GetCarriers())))
	last := orders[len(orders)-1]
	v.Countersigner = last.GetTerms().GetCountersigner()
	shared := sharing{Unread: true}
	_ = json.Unmarshal([]byte(s.field(last.GetSealed(), sealedSharing)), &shared) // without the key it stays unread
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
	for _, id := range slices.Sorted(maps.Keys(centres)) {
		c := centres[id]
		if v.Centres = append(v.Centres, c); !c.GetAway() && !hasAnswered(c) {
			v.State = stateOrdered
		}
	}
	v.MediaHolders, err = s.mediaHolders(rec)
	return err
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

// replicas returns the members that had a record's entry in their registry, with their confirmations.
func (s *Service) replicas(rec *registrypb.Record) (centres, error) {
	state, all := s.c.Ledger.State(), centres{}
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		if m.GetEnrolledAtMillis() <= rec.GetPurgedAtMillis() && (registry.Active(m) || m.GetRevokedAtMillis() >= rec.GetRegisteredAtMillis()) {
			all[registry.MemberID(m)] = &nodepb.PurgeCentre{Centre: registry.MemberID(m), Away: !registry.Active(m)}
		}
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

// mediaHolders returns the archives without a node to which a record's repository is or was shipped.
func (s *Service) mediaHolders(rec *registrypb.Record) (names []string, _ error) {
	state := s.c.Ledger.State()
	agreements, err := state.Agreements("", "")
	for _, a := range agreements {
		if state.CentreOf(a.GetOwner()) == s.c.Node.Centre && registry.Ships(a, rec.GetClass()) && a.GetFromMillis() <= rec.GetPurgedAtMillis() {
			names = append(names, a.GetHolder()+" "+a.GetByMedia().GetName())
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), err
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
				message.New("due.carrier_disposal", "carriers", strings.Join(left, ", "))))
		}
	}
	return items, err
}
