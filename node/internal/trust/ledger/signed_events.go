package ledger

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// sealedDecision is the field of a signed event that has its value in JSON.
const sealedDecision = "decision"

// SignedEvents are the events of one kind that decide something about a record. Each has a value of type T, sealed and signed by the
// authority. A recovery and a merger keep them, and a purge erases them.
type SignedEvents[T any] struct {
	Outbox *Outbox
	Keys   *keyring.Keys
	Kind   life.Event
	Domain string // the first line of what is signed
	Local  bool   // some count at this node before they are registered: see [SignedEvents.Keep]
}

// Keep durably stores an event of [SignedEvents.New], which then counts here and is registered when there is a quorum. It is lost with
// this node's disk until then.
func (s SignedEvents[T]) Keep(c *registrypb.Command) error {
	defer s.Outbox.wakeJob()
	return s.Outbox.keepAs(c.GetPutEvent(), decisionSuffix(s.Kind, c.GetPutEvent().GetSeq()))
}

// all returns the events of a record, oldest first. One that is being registered may come twice.
func (s SignedEvents[T]) all(seq uint64) (events []*registrypb.Event, err error) {
	var pending []*registrypb.Event
	if s.Local {
		if pending, err = s.Outbox.pendingEvents(s.Kind, seq); err != nil {
			return nil, err
		}
	}

	err = s.Outbox.ledger.State().RecordEvents(seq, []life.Event{s.Kind}, func(e *registrypb.Event) { events = append(events, e) })
	if len(pending) > 0 {
		events = append(events, pending...)
		slices.SortStableFunc(events, func(a, b *registrypb.Event) int { return cmp.Compare(a.GetAtMillis(), b.GetAtMillis()) })
	}
	return events, err
}

func (s SignedEvents[T]) statement(origin string, e *registrypb.Event, text string) []byte {
	return fmt.Appendf(nil, "%s\n%s\n%d\n%x\n%d\n%s\n", s.Domain, origin, e.GetSeq(), e.GetId(), e.GetAtMillis(), text)
}

// Each visits those of a record, oldest first: each with its value, or with why it cannot be opened. It leaves out what is not signed.
func (s SignedEvents[T]) Each(seq uint64, visit func(e *registrypb.Event, value *T, unopened error)) error {
	state := s.Outbox.ledger.State()
	events, err := s.all(seq)
	if err != nil || len(events) == 0 {
		return err
	}
	network, err := state.Network()
	if err != nil {
		return err
	}
	signed, err := keyring.SignedBy(state, s.Outbox.centre)
	if err != nil {
		return err
	}
	for _, e := range events {
		hidden, err := s.Keys.OpenHidden(e.GetSealed())
		value, text := new(T), hidden.Fields[sealedDecision]
		if err != nil || signed(s.statement(network.GetOrigin(), e, text), hidden.Fields[EventSignature]) && json.Unmarshal([]byte(text), value) == nil {
			visit(e, value, err)
		}
	}
	return nil
}

// New returns the command for an event that comes after all that a record has.
func (s SignedEvents[T]) New(seq uint64, value T, by, note string) (*registrypb.Command, error) {
	e := &registrypb.Event{Seq: seq, Id: make([]byte, 16), AtMillis: time.Now().UnixMilli()}
	rand.Read(e.Id)
	earlier, err := s.all(seq)
	if err != nil {
		return nil, err
	}
	for _, before := range earlier {
		e.AtMillis = max(e.GetAtMillis(), before.GetAtMillis()+1)
	}
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	_, signature, err := s.Keys.SignStatement(func(origin string) []byte { return s.statement(origin, e, string(text)) })
	if err != nil {
		return nil, err
	}
	err = s.Outbox.Fill(e, s.Kind, map[string]string{EventBy: by, EventNote: note, sealedDecision: string(text), EventSignature: signature})
	return &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}}, err
}
