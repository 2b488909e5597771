package opening

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/call"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/storage"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// sealedDecision is the field of an event with a [decision] in JSON.
const sealedDecision = "decision"

type decision struct {
	State  string `json:"state"`
	Items  []int  `json:"items"` // ordinals
	Reason string `json:"reason"`
}

func statement(origin string, e *registrypb.Event, text string) []byte {
	return fmt.Appendf(nil, "dengbei/opening/v1\n%s\n%d\n%x\n%d\n%s\n", origin, e.GetSeq(), e.GetId(), e.GetAtMillis(), text)
}

// decisions returns the last decision on each item of a record, and the time of the last event. An event that cannot be opened may be a
// withdrawal, so it ends all decisions before it.
func (s *Service) decisions(seq uint64) (last map[int]*decision, atMillis int64, _ error) {
	state := s.c.Ledger.State()
	var events []*registrypb.Event
	err := state.RecordEvents(seq, []life.Event{life.OpeningDecided}, func(e *registrypb.Event) { events = append(events, e) })
	if err != nil || len(events) == 0 {
		return nil, 0, err
	}
	network, err := state.Network()
	signed, unknown := keyring.SignedBy(state, s.c.Node.Centre)
	if err = cmp.Or(err, unknown); err != nil {
		return nil, 0, err
	}
	last = map[int]*decision{}
	for _, e := range events {
		hidden, err := s.c.Keys.OpenHidden(e.GetSealed())
		d, text := &decision{}, hidden.Fields[sealedDecision]
		if err != nil {
			clear(last)
		} else if signed(statement(network.GetOrigin(), e, text), hidden.Fields[ledger.EventSignature]) && json.Unmarshal([]byte(text), d) == nil {
			for _, ordinal := range d.Items {
				last[ordinal] = d
			}
		}
	}
	return last, events[len(events)-1].GetAtMillis(), nil
}

// Opened returns the ordinals of a record's items that are opened and not withdrawn. A record that is not in force has none.
func (s *Service) Opened(rec *registrypb.Record) (map[int]bool, error) {
	if rec.GetEnded() != nil || storage.NotDestroyed(rec) != nil {
		return nil, nil
	}
	last, _, err := s.decisions(rec.GetSeq())
	opened := map[int]bool{}
	for ordinal, d := range last {
		if d.State == stateOpened && registry.ItemDestroyedAt(rec, ordinal) == 0 {
			opened[ordinal] = true
		}
	}
	return opened, err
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
	found, err := s.find(ctx, &nodepb.ListOpeningsRequest{Ids: ids})
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !slices.ContainsFunc(found, func(e entry) bool { return e.id.String() == id }) {
			return nil, notListed(id)
		}
	}
	for _, e := range found {
		shown, now := req.GetItems()[slices.Index(ids, e.id.String())], s.view(ctx, e).GetItem()
		if shown.GetTitle() != now.GetTitle() || slices.ContainsFunc(now.GetWarnings(), func(w string) bool { return !slices.Contains(shown.GetWarnings(), w) }) {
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
	byRecord := map[uint64][]int{}
	for _, e := range found {
		byRecord[e.GetSeq()] = append(byRecord[e.GetSeq()], e.id.Ordinal)
	}
	return s.register(ctx, byRecord, req.GetDecision(), req.GetReason())
}

// Withdraw implements [nodepb.OpeningsServer].
func (s Server) Withdraw(ctx context.Context, req *nodepb.WithdrawOpeningRequest) (*nodepb.OpeningDecided, error) {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	if err := s.admit(ctx); err != nil {
		return nil, err
	}
	if err := checkBatch(req.GetIds(), req.GetReason()); err != nil {
		return nil, err
	}
	byRecord := map[uint64][]int{}
	for _, text := range req.GetIds() { // without the item list: its record may be blocked or lost for now
		id, _ := item.ParseID(text)
		rec, err := s.c.Ledger.State().RecordByNumber(id.Record)
		if err != nil {
			return nil, notListed(text)
		}
		last, _, err := s.decisions(rec.GetSeq())
		if err != nil {
			return nil, err
		}
		if d := last[id.Ordinal]; d == nil || d.State != stateOpened {
			return nil, notListed(text)
		}
		byRecord[rec.GetSeq()] = append(byRecord[rec.GetSeq()], id.Ordinal)
	}
	return s.register(ctx, byRecord, stateClosed, req.GetReason())
}

// register makes one event for each record.
func (s *Service) register(ctx context.Context, byRecord map[uint64][]int, state, reason string) (*nodepb.OpeningDecided, error) {
	reply := &nodepb.OpeningDecided{}
	var commands []*registrypb.Command
	for seq, ordinals := range byRecord {
		e, err := s.event(ctx, seq, decision{state, ordinals, strings.TrimSpace(reason)})
		if err != nil {
			return nil, err
		}
		reply.Items += uint32(len(ordinals))
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}})
	}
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
	return reply, err
}

func (s *Service) event(ctx context.Context, seq uint64, d decision) (*registrypb.Event, error) {
	_, before, err := s.decisions(seq)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	e := &registrypb.Event{Seq: seq, Id: make([]byte, 16), AtMillis: max(time.Now().UnixMilli(), before+1)} // the last one counts
	rand.Read(e.Id)
	_, signature, err := s.c.Keys.SignStatement(func(origin string) []byte { return statement(origin, e, string(text)) })
	if err != nil {
		return nil, err
	}
	note := message.New("note.opening_closed", "n", strconv.Itoa(len(d.Items)))
	if d.State == stateOpened {
		note = message.New("note.opening_opened", "n", strconv.Itoa(len(d.Items)))
	}
	return e, s.c.Outbox.Fill(e, life.OpeningDecided, map[string]string{
		ledger.EventBy: call.AccountOf(rpc.CallerOf(ctx).Subject), ledger.EventNote: note.Text, sealedDecision: string(text), ledger.EventSignature: signature,
	})
}
