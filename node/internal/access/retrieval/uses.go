package retrieval

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// UsesServer has records restored for those who may have them: somebody asks, the archive approves, and what is given out is registered.
type UsesServer struct {
	nodepb.UnimplementedUsesServer
	*Service
}

const (
	useWaits    = 30 * 24 * time.Hour // for a decision
	useDays     = 30                  // an approval is good for, unless it says otherwise
	mostUseDays = 5 * 365
	useClock    = 24 * time.Hour // by how much the time in an ID may be wrong
)

// Sealed fields of a request for use and of a decision, beside those of an event.
const (
	sealedRequest   = "request" // JSON
	sealedWithdrawn = "withdrawn"
)

// asked is a request for use as this centre can open it.
type asked struct {
	knownUse
	by      string // account
	seed    []byte
	made    *nodepb.UseRequest // as it was signed and sealed
	request *nodepb.UseRequest // see [Service.followItems]
	changed map[item.ID]error  // why it does not give an item that has moved, by its present ID

	decision keyring.Hidden // empty if there is none, or it cannot be opened
	stale    error          // why it was read without a quorum
}

// byUnit reports whether a registrant has asked, and no officer.
func (a *asked) byUnit() bool { return strings.Contains(a.by, "/") }

// grant returns what the request permits once it is approved.
func (a *asked) grant() grant {
	return grant{use: a, selections: []*nodepb.Selection{a.request.GetSelection()}, unit: a.unit()}
}

// unit returns whose records alone the request is about; empty for any.
func (a *asked) unit() string {
	if a.byUnit() { // which has no right to others' records
		return a.by
	}
	return a.request.GetSelection().GetUnit()
}

// account is the digest by which the registry knows who acts.
func (a *asked) account(who string) []byte { return accountDigest(a.seed, who) }

func accountDigest(seed []byte, who string) []byte {
	sum := sha256.Sum256(append(append([]byte{}, seed...), who...))
	return sum[:]
}

func (s *Service) openUse(u *registrypb.Use) (*asked, error) {
	hidden, err := s.keys.OpenHidden(u.GetRequest())
	a := &asked{knownUse: knownUse{Use: u}, by: hidden.Fields[ledger.EventBy], seed: hidden.Seed, made: &nodepb.UseRequest{}}
	if decision, err := s.keys.OpenHidden(u.GetDecision().GetSealed()); err == nil {
		a.decision = decision
	}
	a.backdate(hidden)
	s.endByOwnClock(a, hidden)
	if err == nil {
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal([]byte(hidden.Fields[sealedRequest]), a.made)
	}
	if s.followItems(a); err != nil {
		return a, fmt.Errorf("request for use %x cannot be read here, have it made again: %w: %w", u.GetId(), rpc.ErrState, err)
	}
	return a, nil
}

// signed refuses the request of a unit that did not sign it with the key that it has now.
func (s *Service) signed(by string, r *nodepb.UseRequest) error {
	unit, err := s.ledger.State().Registrant(by)
	if err != nil {
		return err
	}
	if !registry.SignedBy(unit, use.Statement(s.cfg.Centre, by, r), r.GetSignature()) {
		return fmt.Errorf("request for use %s of %s: %w", r.GetId(), by, registry.ErrSignature)
	}
	return nil
}

// Request registers a request of a unit for its own records, or of an officer in somebody's place.
func (s UsesServer) Request(ctx context.Context, req *nodepb.UseRequest) (*nodepb.Use, error) {
	a, err := s.newRequest(ctx, req)
	if err != nil {
		return nil, err
	}

	if a.stale != nil {
		if err := s.keepRequest(a.Use); err != nil {
			return nil, err
		}
	} else if known, _ := s.knownUse(a.GetId()); !known.pending { // the outbox registers that one
		if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_RequestUse{RequestUse: a.Use}}); err != nil {
			return nil, err
		}
	}
	return s.view(ctx, a.GetId())
}

// newRequest checks a request against the registry, and seals it.
func (s *Service) newRequest(ctx context.Context, req *nodepb.UseRequest) (*asked, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	byUnit, by := caller.Has(identity.Registrant), call.AskerOf(caller)
	if err := use.Check(req, byUnit); err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	id, err := useID(req.GetId())
	if err != nil {
		return nil, err
	}
	made := ledger.DateOfID(id)
	fitsRegistry := s.ledger.DateInDoubt() && s.ledger.Date().Sub(made).Abs() <= useClock // this centre's clock may be the wrong one
	if off := time.Since(made); off.Abs() > useClock && !fitsRegistry {
		return nil, fmt.Errorf("the ID of the request is %s off this centre's clock, set the one that is wrong: %w", off.Round(time.Minute),
			rpc.ErrInvalid)
	}
	if err := s.asks.Ask(caller.String(), time.Now()); err != nil {
		return nil, err
	}
	stale, err := s.ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE)
	if err != nil {
		return nil, err
	}
	if selection := req.GetSelection(); !byUnit && selection != nil { // a unit has signed its IDs
		selection.Items = recordinfo.PresentIDs(s.ledger.State(), selection.GetItems()...)
	}
	a := &asked{by: by, seed: make([]byte, tlog.SeedSize), made: req, stale: stale}
	rand.Read(a.seed)
	s.followItems(a)
	if byUnit {
		if err := s.signed(by, req); err != nil {
			return nil, err
		}
		if unit := req.GetSelection().GetUnit(); unit != "" && unit != by {
			return nil, fmt.Errorf("%s asks for records of %s: those are for that unit to ask for: %w", by, unit, rpc.ErrDenied)
		}
	} else if len(req.GetSignature()) > 0 {
		return nil, fmt.Errorf("an officer's request has a basis, and no signature: %w", rpc.ErrInvalid)
	}
	if found, err := s.selected(ctx, a.grant(), s.ledger.State().Size()); err != nil {
		return nil, err
	} else if len(found.records) == 0 {
		return nil, fmt.Errorf("centre %s has no such records (%s): %w", s.cfg.Centre, use.Words(req.GetSelection()), rpc.ErrNotFound)
	}
	items, err := s.entries(ctx, a.request.GetSelection().GetItems()...)
	if err != nil {
		return nil, err
	}
	s.readFirst(req.GetSelection().GetNumbers(), items)

	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(req)
	if err != nil {
		return nil, fmt.Errorf("request for use: %w", err)
	}
	u := &registrypb.Use{Id: id, Centre: s.cfg.Centre, RequestedBy: a.account(by), ExpiresAtMillis: s.ledger.Date().Add(useWaits).UnixMilli()}
	hidden := keyring.Hidden{Seed: a.seed, Fields: map[string]string{ledger.EventBy: by, sealedRequest: string(text)}}
	s.noteOwnEnd(hidden, u.GetExpiresAtMillis())
	if stale != nil {
		hidden.Fields[sealedServedAt] = strconv.FormatInt(s.ledger.Date().UnixMilli(), 10)
	}
	if u.Request, err = s.keys.SealHidden(s.ledger.State(), hidden); err != nil {
		return nil, err
	}
	a.Use = u
	return a, nil
}

// readFirst has OCR begin with the records and items that a request names, so that it may find a secrecy mark before they are given out.
func (s *Service) readFirst(numbers []string, items []*itemlist.Current) {
	for _, number := range numbers {
		if rec, err := s.ledger.State().RecordByNumber(number); err == nil {
			s.search.ReadFirst(rec.GetSeq(), 0)
		}
	}

	for _, c := range items {
		for _, part := range c.Renditions.Present() {
			s.search.ReadFirst(part.Record.GetSeq(), part.ID.Ordinal)
		}
	}
}

// Decide approves a request of somebody else, refuses it, or withdraws the approval. Under an approved one it releases unread pages.
func (s UsesServer) Decide(ctx context.Context, req *nodepb.DecideUseRequest) (*nodepb.Use, error) {
	u, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if onlyReleases := req.GetApprove() && len(req.GetRelease()) > 0 && u.GetDecision().GetApproved(); onlyReleases {
		if err := s.releaseLater(ctx, u, req); err != nil {
			return nil, err
		}
		return s.Show(ctx, &nodepb.ShowUseRequest{Id: req.GetId()})
	}

	reason := strings.TrimSpace(req.GetReason())
	switch {
	case !s.decides(rpc.CallerOf(ctx).Subject.Has, u.by):
		return nil, message.New("use.custodian_decides").Wrap(rpc.ErrDenied)
	case reason == "" && !req.GetApprove():
		return nil, fmt.Errorf("a refusal needs its reason: who asked is told why: %w", rpc.ErrInvalid)
	case len(reason) > use.MaxText:
		return nil, fmt.Errorf("reason of %d bytes, at most %d: %w", len(reason), use.MaxText, rpc.ErrInvalid)
	case req.GetDays() > mostUseDays:
		return nil, fmt.Errorf("approval for %d days, at most %d: %w", req.GetDays(), mostUseDays, rpc.ErrInvalid)
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	c := &registrypb.DecideUse{Id: u.GetId(), Centre: u.GetCentre(), Approved: req.GetApprove(), DecidedBy: u.account(by)}
	fields := map[string]string{ledger.EventBy: by, ledger.EventNote: reason}
	if c.GetApproved() {
		if strings.Contains(u.by, "/") { // its key may have been replaced, because it was stolen
			if err := s.signed(u.by, u.made); err != nil {
				return nil, err
			}
			if issuer, err := s.units.Issuer(u.by); err != nil {
				return nil, err
			} else if issuer == by {
				return nil, message.New("use.issuer").Wrap(registry.ErrUseOwn)
			}
		}
		days := time.Duration(cmp.Or(req.GetDays(), useDays)) * 24 * time.Hour
		_, versions := s.seriesAsked(u)
		items := uint32(len(u.request.GetSelection().GetItems()))
		c.UntilMillis, c.Restores = s.ledger.Date().Add(days).UnixMilli(), cmp.Or(req.GetRestores(), items, versions, 1)
		if released := s.toRelease(ctx, u, req.GetRelease()); len(released) > 0 {
			fields[sealedReleased] = strings.Join(namesOf(released), " ")
		}
	} else if u.GetDecision().GetApproved() {
		fields[sealedWithdrawn] = "yes"
	}

	v, err := s.decide(ctx, u, c, keyring.Hidden{Fields: fields})
	if err == nil && v != nil {
		s.describeItems(ctx, v)
		s.describeLabels(ctx, v)
		s.describeUnread(ctx, v)
		s.describePages(ctx, u, v)
	}
	return v, err
}

// decide seals and registers a decision, or keeps it in the outbox.
func (s *Service) decide(ctx context.Context, a *asked, c *registrypb.DecideUse, hidden keyring.Hidden) (_ *nodepb.Use, err error) {
	if s.hasWaitedTooLong(a) {
		return nil, fmt.Errorf("request for use %x: %w", a.GetId(), registry.ErrUseExpired)
	}
	if a.isDeferred() {
		if err := s.decideLocally(c, hidden); err != nil {
			return nil, err
		}
		return s.view(ctx, c.GetId())
	}

	s.noteApproval(c, hidden)
	if c.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden); err != nil {
		return nil, err
	}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_DecideUse{DecideUse: c}}); err != nil {
		return nil, err
	}
	return s.view(ctx, c.GetId())
}

func useID(text string) ([]byte, error) {
	id, err := hex.DecodeString(text)
	if err != nil || len(id) != registry.UseIDBytes {
		return nil, fmt.Errorf("%.60q: want the %d hex digits of an ID: %w", text, 2*registry.UseIDBytes, rpc.ErrInvalid)
	}
	return id, nil
}

// find returns a request that the caller may see, as the registry has it now, or without a quorum as this node does.
func (s *Service) find(ctx context.Context, text string) (*asked, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	id, err := useID(text)
	if err != nil {
		return nil, err
	}
	stale, err := s.ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE)
	if err != nil {
		return nil, err
	}
	unknown := cmp.Or(stale, registry.ErrUnknownUse)
	u, err := s.knownUse(id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, fmt.Errorf("request %s at centre %s: %w", text, s.cfg.Centre, unknown)
	}
	if err != nil {
		return nil, err
	}
	a, err := s.openUse(u.Use)
	a.knownUse, a.stale = u, stale
	if !a.visible(rpc.CallerOf(ctx).Subject) {
		return nil, fmt.Errorf("request %s at centre %s: %w", text, s.cfg.Centre, unknown)
	}
	return a, err
}

// visible reports whether a caller may know of a request: a registrant of those that are about its records alone.
func (a *asked) visible(caller identity.Subject) bool {
	return !caller.Has(identity.Registrant) || a.unit() == call.RegistrantOf(caller)
}

// view shows a request after it has changed.
func (s *Service) view(ctx context.Context, id []byte) (*nodepb.Use, error) {
	u, err := s.knownUse(id)
	if err != nil {
		return nil, fmt.Errorf("it is registered, and this replica does not know it yet; ask for it by its ID %x: %w: %w", id, rpc.ErrOutcomeUnknown,
			err)
	}
	v, _ := s.shownUse(rpc.CallerOf(ctx).Subject, u)
	return v, nil
}

// shownUse returns what a caller may know of a request, and whether it may know of it at all.
func (s *Service) shownUse(caller identity.Subject, u knownUse) (*nodepb.Use, bool) {
	a, err := s.openUse(u.Use)
	if !a.visible(caller) {
		return nil, false
	}
	d := u.GetDecision()
	v := &nodepb.Use{
		Id: hex.EncodeToString(u.GetId()), By: a.by, RequestedAtMillis: u.GetRequestedAtMillis(), ExpiresAtMillis: u.GetExpiresAtMillis(),
		DecidedAtMillis: cmp.Or(a.decision.Millis(sealedServedAt), d.GetDecidedAtMillis()),
		UntilMillis:     d.GetUntilMillis(), MostRestores: d.GetRestores(), Begun: u.GetRestores(), Pending: u.pending,
	}
	if err == nil {
		v.Request = proto.CloneOf(a.made)
		v.Request.Id = ""
	}
	now := s.ledger.Date().UnixMilli()
	switch {
	case d == nil && now < u.GetExpiresAtMillis():
		v.State = "open"
	case d == nil, d.GetApproved() && now >= d.GetUntilMillis():
		v.State = "expired"
	case !d.GetApproved():
		v.State = "refused"
	case u.GetRestores() >= d.GetRestores():
		v.State = "used-up"
	case s.notSuspended(u.Use) != nil:
		v.State = "suspended"
	default:
		v.State = "approved"
	}
	v.DecidedBy, v.Reason = a.decision.Fields[ledger.EventBy], a.decision.Fields[ledger.EventNote]
	if v.Opened = a.isOpened(); a.decision.Fields[sealedWithdrawn] != "" {
		v.State = "withdrawn"
	}
	if !v.GetOpened() && (v.GetState() == "open" || v.GetState() == "approved") {
		v.Approvers = s.approvers(a.by)
	}
	return v, true
}

// paged reads the limit and the place of a request for a page.
func paged(limit uint32, after string, since int64) (int, []byte, error) {
	if limit > call.MaxPageSize {
		return 0, nil, fmt.Errorf("at most %d in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	if after != "" {
		id, err := useID(after)
		return int(cmp.Or(limit, call.DefaultPageSize)), id, err
	}
	if since > 0 {
		return int(cmp.Or(limit, call.DefaultPageSize)), registry.VerificationsSince(since), nil
	}
	return int(cmp.Or(limit, call.DefaultPageSize)), nil, nil
}

// Show returns a request with what was restored under it.
func (s UsesServer) Show(ctx context.Context, req *nodepb.ShowUseRequest) (*nodepb.Use, error) {
	u, err := s.find(ctx, req.GetId())
	if u == nil {
		return nil, err
	}
	v, _ := s.shownUse(rpc.CallerOf(ctx).Subject, u.knownUse)
	s.describeItems(ctx, v)
	s.describeRecords(ctx, v, use.MaxNumbers)
	s.describeLabels(ctx, v)
	v.Unread = namesOf(s.awaitingRelease(ctx, u))
	s.describePages(ctx, u, v)
	s.describeEnded(ctx, v)
	refunds, err := s.ledger.State().Refunds(u.Use)
	if err != nil {
		return nil, err
	}
	err = s.ledger.State().Restores(s.cfg.Centre, u.GetId(), func(r *registrypb.Restore) bool { // none began before the request was made
		if string(r.GetUse()) == string(u.GetId()) {
			v.Restores = append(v.Restores, s.restoredOf(r))
		}
		return len(v.GetRestores()) < int(u.GetRestores())+len(refunds) && ctx.Err() == nil
	})
	for _, r := range u.restores {
		v.Restores = append(v.Restores, s.restoredOf(r))
	}
	return v, errors.Join(err, ctx.Err())
}

// Restores lists what was given out, oldest first, a page at a time.
func (s UsesServer) Restores(ctx context.Context, req *nodepb.ListRestoresRequest) (*nodepb.ListRestoresReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	limit, after, err := paged(req.GetLimit(), req.GetAfter(), req.GetSinceMillis())
	if err == nil {
		err = s.ledger.Await(ctx, nodepb.ReadLevel_LEADER)
	}
	if err != nil {
		return nil, err
	}
	reply := &nodepb.ListRestoresReply{}
	err = s.ledger.State().Restores(s.cfg.Centre, after, func(r *registrypb.Restore) bool {
		if len(reply.GetRestores()) == limit || ctx.Err() != nil {
			reply.NextAfter = hex.EncodeToString(after)
			return false
		}
		after = r.GetId()
		reply.Restores = append(reply.Restores, s.restoredOf(r))
		return true
	})
	return reply, errors.Join(err, ctx.Err())
}

// restoredOf shows a restore as far as this centre can open it.
func (s *Service) restoredOf(r *registrypb.Restore) *nodepb.Restored {
	v := &nodepb.Restored{Id: hex.EncodeToString(r.GetId()), Use: hex.EncodeToString(r.GetUse()), Drill: r.GetDrill(),
		BeganAtMillis: r.GetBeganAtMillis(), EndedAtMillis: r.GetEndedAtMillis()}
	if hidden, err := s.keys.OpenHidden(r.GetOrder()); err == nil {
		v.By, v.What = hidden.Fields[ledger.EventBy], hidden.Fields[ledger.EventNote]
	}
	if hidden, err := s.keys.OpenHidden(r.GetOutcome()); err == nil {
		v.Outcome, v.List = hidden.Fields[sealedResult], hidden.Fields[sealedList]
	}
	for _, seq := range r.GetRecords() {
		if rec, err := s.ledger.State().RecordBySeq(seq); err == nil {
			v.Numbers = append(v.Numbers, rec.GetNumber())
		}
	}
	return v
}
