package retrieval

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// errNoRequest is a refusal that a list of files tells from others.
var errNoRequest = fmt.Errorf("%w", rpc.ErrDenied)

// WhyClosed returns the API's word for an error of a [ViewCheck].
func WhyClosed(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, visibility.ErrTradeSecret):
		return "trade-secret"
	case errors.Is(err, visibility.ErrWithheld):
		return "withheld"
	case errors.Is(err, ErrShared):
		return "shared"
	case errors.Is(err, errNoRequest):
		return "request"
	case errors.Is(err, rpc.ErrDenied):
		return "limits"
	}
	return "unavailable"
}

// Permit is what the audit log says of the right to a view. It is empty if units_view_own gives that.
type Permit struct {
	Use  string // ID of the approved request
	Item string // ID of the item, if it is viewed as one of the archive's holdings
}

// ViewCheck says what of a record's files a caller may look at now.
type ViewCheck struct {
	record  *registrypb.Record
	by      string
	failure error // that holds for all files

	labels            *labels
	holding, unitsOwn bool  // it takes no request: staff view the holdings, or a unit its own record
	onlyInForce       bool  // that goes only for the items in force
	notWhole          error // why a reader gets only the known pages of a shared file
	requests          func() ([]cover, error)
	sharing           func() (itemlist.Sharing, error)
	notDestroyed      func(ordinal int) error
}

// Viewing returns the check for the files of a record, which reads what it needs once. The caller belongs to this centre and may know of
// the record. Staff view the archive's holdings. Anything else takes an approved request under which the caller could restore the file:
// the one with an ID, or else one of the caller's own, which are read at a level.
func (s *Service) Viewing(ctx context.Context, rec *registrypb.Record, id string, level nodepb.ReadLevel) *ViewCheck {
	caller := rpc.CallerOf(ctx).Subject
	by := call.AskerOf(caller)
	v := &ViewCheck{
		record: rec, by: by, labels: &labels{},
		requests: sync.OnceValues(func() ([]cover, error) { return s.coversOf(ctx, rec, id, level) }),
		sharing:  sync.OnceValues(func() (itemlist.Sharing, error) { return s.lists.Sharing(ctx, rec) }),

		notDestroyed: func(ordinal int) error { return s.checkNotDestroyed(registry.Version{Record: rec, Ordinal: ordinal}) },
	}

	hidden, err := s.keys.OpenRecord(rec)
	all := visibility.In(rec).Labelled(hidden.Fields[keyring.SealedLabel])
	if err == nil {
		d := s.records.Caller(ctx, visibility.Request).Decide(all)
		if err = d.Require(visibility.Content); d.Reason == visibility.Supervision { // somebody else's request would show it
			err = v.noRequest()
		}
	}
	if v.failure = err; err != nil {
		return v
	}

	// A unit that may see all of its record does so also while the list is lost.
	alone := s.records.Caller(ctx, visibility.Look)
	seesSecrets := alone.Decide(all.Labelled(intake.TradeSecret)).Allows(visibility.Content)
	lineage := s.ledger.State().Lineage()
	itemsDiffer := registry.PartlyInForce(rec) || len(lineage.Remnants(rec)) > 0 || lineage.Err() != nil
	if !seesSecrets || itemsDiffer || alone.DependsOnItems(all) || s.NoneWithheld(ctx, rec) != nil {
		v.labels = s.readLabels(ctx, rec)
	}
	v.holding = s.isStaff(caller) && s.inCustody(rec)
	officersKey := s.isArchive(by) && (s.accounts.Staffing() == account.Small || v.labels.takesRequest || v.labels.err != nil)
	v.unitsOwn = s.cfg.Current().UnitsViewOwn && registry.CurrentUnit(rec) == by && !officersKey &&
		rec.GetTransferredAtMillis() == 0 && registry.MayHaveItemsInForce(rec)
	v.onlyInForce = v.unitsOwn && rec.GetEnded() != nil || s.holdsOnlyLeftOut(rec)
	return v
}

func (v *ViewCheck) noRequest() error {
	return fmt.Errorf("no approved request for use of %s covers this file of record %s; make one with `dengbei use request`: %w",
		v.by, v.record.GetNumber(), errNoRequest)
}

// takesRequest reports an item of a superseded record that neither custody nor units_view_own shows. Ordinal 0 is a file of no item.
func (v *ViewCheck) takesRequest(ordinal int) bool {
	return v.onlyInForce && !registry.ItemInForce(v.record, ordinal)
}

// whole checks a file that is not known to be shared.
func (v *ViewCheck) whole(path string) (Permit, error) {
	of, isOfItem := enclosing(v.labels.items, path)
	if isOfItem {
		if err := v.notDestroyed(of.Ordinal); err != nil {
			return Permit{}, err
		}
	}

	refusal, direct := v.noRequest(), !v.takesRequest(of.Ordinal)
	if v.holding && direct {
		var item string
		if item, refusal = v.labels.held(path); refusal == nil {
			return Permit{Item: item}, nil
		}
	}
	closed := v.labels.check(path)
	if v.unitsOwn && direct || errors.Is(closed, rpc.ErrDenied) {
		return Permit{}, closed
	}

	covers, err := v.requests()
	if err != nil {
		return Permit{}, err
	}
	i := slices.IndexFunc(covers, func(c cover) bool { return c.has(path) })
	if i < 0 {
		return Permit{}, refusal
	}
	if _, err := v.sharing(); err != nil && covers[i].items != nil { // other items may have it too
		return Permit{}, err
	}
	return Permit{Use: covers[i].use}, closed
}

// usable reports whether a new restore could begin under a request.
func (s *Service) usable(u *registrypb.Use) bool {
	return registry.MayRestore(u, s.ledger.Date().UnixMilli()) == nil && u.GetRestores() < u.GetDecision().GetRestores() &&
		s.notSuspended(u) == nil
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
	err := s.eachUse(registry.VerificationsSince(oldest.UnixMilli()), false, func(u *registrypb.Use) bool {
		if s.usable(u) {
			usable = append(usable, u)
		}
		return ctx.Err() == nil
	})
	if err != nil {
		return nil, err
	}
	for _, u := range usable {
		if a, err := s.openUse(u); err == nil && a.by == by && s.usable(a.Use) { // it may be backdated
			own = append(own, a)
		}
	}
	return own, ctx.Err()
}

// cover is the files of one record that an approved request is about.
type cover struct {
	use   string
	all   bool
	named []string        // without what lies inside them: a folder's name selects nothing
	files map[string]bool // with what lies inside them
	items map[int]bool    // by ordinal, if the request names items
}

func (c cover) has(path string) bool {
	found, _ := enclosing(c.files, path)
	return c.all || found || slices.Contains(c.named, path)
}

// coversOf returns what the request with an ID, or else each of the caller's own, covers of a record.
func (s *Service) coversOf(ctx context.Context, rec *registrypb.Record, id string, level nodepb.ReadLevel) (all []cover, err error) {
	var candidates []*asked
	if caller := rpc.CallerOf(ctx).Subject; id != "" {
		candidates, err = s.approved(ctx, caller, id)
	} else if _, err = s.ledger.TryAwait(ctx, level); err == nil {
		candidates, err = s.approvedFor(ctx, call.AskerOf(caller))
	}
	for _, a := range candidates {
		sel := a.request.GetSelection()
		selected, err := s.selects(ctx, sel, a.unit(), rec)
		c := cover{use: hex.EncodeToString(a.GetId()), all: len(sel.GetItems())+len(sel.GetFiles()) == 0, named: sel.GetFiles(), files: map[string]bool{}}
		if selected && !c.all {
			err = s.selectFiles(ctx, sel, rec, &c)
		} else if selected && sel.GetFonds() != "" {
			s.partOf(ctx, rec, new(a.grant())).narrow(&c)
		}
		if err != nil {
			return nil, err
		}
		if selected {
			all = append(all, c)
		}
	}
	return all, err
}

func (s *Service) isNumberOf(number string, rec *registrypb.Record) bool {
	named, err := s.ledger.State().RecordByNumber(number)
	return err == nil && named.GetSeq() == rec.GetSeq()
}

// selectFiles adds the files of a record that a selection names by their items, digests or paths.
func (s *Service) selectFiles(ctx context.Context, sel *nodepb.Selection, rec *registrypb.Record, c *cover) error {
	if len(sel.GetItems()) > 0 {
		found, err := s.entries(ctx, slices.DeleteFunc(slices.Clone(sel.GetItems()), func(text string) bool {
			id, err := item.ParseID(text)
			return err != nil || !s.isNumberOf(id.Record, rec)
		})...)
		c.items = map[int]bool{}
		for _, e := range found {
			c.items[e.ID.Ordinal] = true
			for _, f := range e.Item.Files {
				c.files[f.FullPath()] = true
			}
		}
		return err
	}
	bag, err := s.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return err
	}
	for _, alg := range []digest.Algorithm{digest.SHA256, digest.SM3} {
		err := bag.Each(ctx, alg, func(_ []byte, sum digest.Digest, name string) {
			if name = strings.TrimPrefix(name, BagPayload); use.Wanted(sel, name, sum) {
				c.files[name] = true
			}
		})
		if err != nil {
			return filestore.Unreadable(err)
		}
	}
	return nil
}

// selects reports whether [Service.selectedBy] could give a record, without listing all that a unit or a fonds has.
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
	}
	return sel.GetAll() || sel.GetUnit()+sel.GetFonds() != "", nil
}
