package opening

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

type decision struct {
	State  string `json:"state"`
	Items  []int  `json:"items"` // ordinals
	Reason string `json:"reason"`

	Corrections uint64 `json:"corrections,omitempty"`  // position of the record's newest ones that the officers have seen
	Inherited   bool   `json:"inherited,omitempty"`    // they have seen what the items have from their volumes; releases up to 0.5 did not show it
	PagesWarned bool   `json:"pages_warned,omitempty"` // they were told of unchecked volumes; releases up to 0.6 did not tell
	Unread      string `json:"unread,omitempty"`       // whether they were told of unread pages; releases up to 0.6 did not keep it
	ScansEnded  uint64 `json:"scans_ended,omitempty"`  // position of the newest notice that had ended a scan of the record's items
	Versions    uint64 `json:"versions,omitempty"`     // see [Service.versionsSeen]

	Passed     bool `json:"passed,omitempty"`     // it has opened an earlier version
	Controlled bool `json:"controlled,omitempty"` // that version had the opinion 控制

	atMillis int64
}

// decisions returns the last decision on each item of a record, unless a stricter label or opinion, or a doubt about its pages, has ended it.
func (s *Service) decisions(ctx context.Context, rec *registrypb.Record) (map[int]*decision, error) {
	if rec.GetTransferredAtMillis() != 0 {
		return s.decisionsWith(ctx, rec, knownDecisions{byPosition: map[uint64]map[int]*decision{}})
	}

	last, err := s.decisionsAfter(ctx, rec, nil)
	maps.DeleteFunc(last, func(_ int, d *decision) bool { return d.Passed }) // an earlier opening waits for the archive's custody
	return last, err
}

// decisionsWith is [Service.decisions] whoever has custody.
func (s *Service) decisionsWith(ctx context.Context, rec *registrypb.Record, known knownDecisions) (map[int]*decision, error) {
	if last, ok := known.byPosition[rec.GetSeq()]; ok {
		return last, nil
	}
	passed, err := s.passedOpenings(ctx, rec, known)
	if err != nil {
		return nil, err
	}

	last, err := s.decisionsAfter(ctx, rec, passed)
	if err == nil {
		known.byPosition[rec.GetSeq()] = last
	}
	return last, err
}

// decisionsAfter is [Service.decisions], beginning with the openings that earlier versions have passed on.
func (s *Service) decisionsAfter(ctx context.Context, rec *registrypb.Record, passed map[int]*decision) (map[int]*decision, error) {
	last, err := s.registeredDecisions(rec.GetSeq(), passed)
	if err == nil {
		err = errors.Join(s.dropControlledSince(ctx, rec, last), s.dropControlledAtTransfer(rec, last), s.dropClosedByVolume(ctx, rec, last),
			s.dropUnchecked(ctx, rec, last), s.dropScanEndedSince(rec, last), s.followVersions(rec, last))
	}
	return last, err
}

// registeredDecisions is [Service.decisionsAfter] as far as the registry tells. An event that cannot be opened may be a withdrawal, so it
// ends all decisions before it.
func (s *Service) registeredDecisions(seq uint64, passed map[int]*decision) (map[int]*decision, error) {
	last := map[int]*decision{}
	maps.Copy(last, passed)
	err := s.events.Each(seq, func(e *registrypb.Event, d *decision, unopened error) {
		if d.atMillis = e.GetAtMillis(); unopened != nil {
			clear(last)
		}
		for _, ordinal := range d.Items {
			last[ordinal] = d
		}
	})
	if err != nil || len(last) == 0 {
		return last, err
	}
	return last, errors.Join(s.dropClosedSince(seq, last), s.dropClosedConversions(seq, last))
}

// decisionsInForce is [Service.decisions] for the items in force. A rendition is opened only with its item.
func (s *Service) decisionsInForce(ctx context.Context, rec *registrypb.Record) (map[int]*decision, error) {
	if !registry.MayHaveItemsInForce(rec) {
		return nil, nil
	}
	last, err := s.decisions(ctx, rec)
	if err != nil {
		return nil, err
	}

	maps.DeleteFunc(last, func(ordinal int, _ *decision) bool { return !registry.ItemInForce(rec, ordinal) })
	if err := s.followItems(ctx, rec, last); err != nil {
		return nil, err
	}
	return last, nil
}

// Opened returns the ordinals of a record's items that are in force, opened and not withdrawn.
func (s *Service) Opened(ctx context.Context, rec *registrypb.Record) (map[int]bool, error) {
	last, err := s.decisionsInForce(ctx, rec)
	opened := map[int]bool{}
	for ordinal, d := range last {
		if d.State == stateOpened {
			opened[ordinal] = true
		}
	}
	return opened, err
}

// Reviews returns by ordinal true for the items that are opened as they are now, and false for those that officers have kept closed or
// withdrawn. An item that was corrected or scanned after its opening has neither, until that is reviewed too.
func (s *Service) Reviews(ctx context.Context, rec *registrypb.Record) (map[int]bool, error) {
	last, err := s.decisionsInForce(ctx, rec)
	if err != nil || len(last) == 0 {
		return nil, err
	}

	reviews, openedScans := map[int]bool{}, map[uint64]map[int]bool{}
	return reviews, s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
		d := last[c.ID.Ordinal]
		if d == nil {
			return nil
		}
		if d.State != stateOpened {
			reviews[c.ID.Ordinal] = false
			return nil
		}

		whole, err := s.isReviewedWhole(ctx, c, d, openedScans)
		if whole {
			reviews[c.ID.Ordinal] = true
		}
		return err
	})
}

func checkBatch(ids []string, reason string) error {
	if len(ids) == 0 || len(ids) > batchSize || strings.TrimSpace(reason) == "" || len(reason) > 900 {
		return message.New("opening.request").Wrap(rpc.ErrInvalid)
	}
	return nil
}

func notListed(id string) error {
	return message.New("opening.not_listed", "item", call.Clip(id, 60)).Wrap(rpc.ErrState)
}

func (s *Service) decidable(ctx context.Context, req *nodepb.DecideOpeningRequest) ([]entry, error) {
	if req.GetDecision() != stateOpened && req.GetDecision() != stateClosed {
		return nil, fmt.Errorf("decision %.20q: want opened or closed: %w", req.GetDecision(), rpc.ErrInvalid)
	}
	var ids []string
	for _, shown := range req.GetItems() {
		ids = append(ids, shown.GetId())
	}
	if err := checkBatch(ids, req.GetReason()); err != nil {
		return nil, err
	}
	if err := s.admit(ctx); err != nil {
		return nil, err
	}
	ids = recordinfo.PresentIDs(s.c.Ledger.State(), ids...)
	if req.GetDecision() == stateOpened {
		if err := s.searchScans(ctx, ids); err != nil {
			return nil, err
		}
	}
	found, err := s.find(ctx, &nodepb.ListOpeningsRequest{Ids: ids})
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(found, func(e entry) bool { return e.id.String() == id }) {
			return nil, notListed(id)
		}
	}
	for i, e := range found {
		shown, now := req.GetItems()[slices.Index(ids, e.id.String())], s.view(ctx, e).GetItem()
		found[i].unread = unreadAfter(req.GetDecision(), now)
		if shown.GetTitle() != now.GetTitle() || shown.GetRevisions() != now.GetRevisions() || shown.GetUnreadPages() < now.GetUnreadPages() ||
			slices.ContainsFunc(now.GetWarnings(), func(w string) bool { return !slices.Contains(shown.GetWarnings(), w) }) {
			return nil, message.New("opening.changed", "item", now.GetId()).Wrap(rpc.ErrState)
		}
	}
	return found, nil
}

// Decide implements [nodepb.OpeningsServer].
func (s Server) Decide(ctx context.Context, req *nodepb.DecideOpeningRequest) (*nodepb.OpeningDecided, error) {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	found, err := s.decidable(ctx, req)
	if err != nil {
		return nil, err
	}
	var ids []item.ID
	byRecord := map[reviewed][]int{}
	for _, e := range found {
		of := reviewed{e.GetSeq(), e.corrections, e.scansEnded, e.versions, e.unread}
		ids, byRecord[of] = append(ids, e.id), append(byRecord[of], e.id.Ordinal)
	}

	commands, err := s.eventsOf(ctx, byRecord, req.GetDecision(), req.GetReason())
	if err != nil {
		return nil, err
	}

	reply := &nodepb.OpeningDecided{Items: uint32(len(found))}
	if req.GetDecision() == stateClosed {
		if reply.Uses, err = s.c.Retrieval.EndApprovals(ctx, call.AccountOf(rpc.CallerOf(ctx).Subject), ids); err != nil {
			return nil, err
		}
	}
	return reply, s.register(ctx, commands)
}

// Withdraw implements [nodepb.OpeningsServer].
func (s Server) Withdraw(ctx context.Context, req *nodepb.WithdrawOpeningRequest) (*nodepb.OpeningDecided, error) {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	quorum, err := s.admitLocally(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkBatch(req.GetIds(), req.GetReason()); err != nil {
		return nil, err
	}
	var ids []item.ID
	byRecord := map[reviewed][]int{}
	for _, text := range req.GetIds() { // without the item list: its record may be blocked or lost for now
		id, _ := item.ParseID(text)
		id = recordinfo.PresentID(s.c.Ledger.State(), id)
		rec, err := s.c.Ledger.State().RecordByNumber(id.Record)
		if err != nil {
			return nil, notListed(text)
		}
		opened, err := s.wasOpened(registry.Version{Record: rec, Ordinal: id.Ordinal})
		if err != nil {
			return nil, err
		}
		if !opened {
			return nil, notListed(text)
		}
		of := reviewed{record: rec.GetSeq()}
		ids, byRecord[of] = append(ids, id), append(byRecord[of], id.Ordinal)
	}

	commands, err := s.eventsOf(ctx, byRecord, stateClosed, req.GetReason())
	if err != nil {
		return nil, err
	}
	uses, errUses := s.c.Retrieval.EndApprovals(ctx, call.AccountOf(rpc.CallerOf(ctx).Subject), ids) // a failure does not keep the items open
	for _, c := range commands {                                                                     // first, so that the counter stops whatever comes of the proposal
		if err := s.events.Keep(c); err != nil {
			return nil, err
		}
	}

	reply := &nodepb.OpeningDecided{Items: uint32(len(req.GetIds())), Pending: !quorum, Uses: uses}
	if quorum {
		err = s.register(ctx, commands)
	}
	if ledger.Unavailable(err) {
		reply.Pending, err = true, nil
	}
	if err == nil && errUses != nil {
		err = message.New("opening.uses_unknown").Wrap(errUses)
	}
	return reply, err
}

// eventsOf makes one event for each record.
func (s *Service) eventsOf(ctx context.Context, byRecord map[reviewed][]int, state, reason string) ([]*registrypb.Command, error) {
	var commands []*registrypb.Command
	for of, ordinals := range byRecord {
		note := message.New("note.opening_closed", "n", strconv.Itoa(len(ordinals)))
		if state == stateOpened {
			note = message.New("note.opening_opened", "n", strconv.Itoa(len(ordinals)))
		}
		d := decision{State: state, Items: ordinals, Reason: strings.TrimSpace(reason), Corrections: of.corrections, Inherited: state == stateOpened}
		d.PagesWarned, d.ScansEnded, d.Versions = state == stateOpened, of.scansEnded, of.versions
		d.Unread = of.unread
		command, err := s.events.New(of.record, d, call.AccountOf(rpc.CallerOf(ctx).Subject), note.Text)
		if err != nil {
			return nil, err
		}
		commands = append(commands, command)
	}
	return commands, nil
}

func (s *Service) register(ctx context.Context, commands []*registrypb.Command) error {
	outcomes, err := s.c.Ledger.Propose(ctx, commands...)
	for _, o := range outcomes {
		if err == nil {
			err = ledger.OutcomeError(o)
		}
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return err
}
