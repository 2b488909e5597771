package retrieval

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Readers are served without a quorum. The request, its decisions and its restores then wait in the outbox, and count as if they were registered.

// Sealed fields of such a request or decision, in milliseconds. The registry's own times are those of its late entry.
const (
	sealedServedAt = "served_at" // when it was made
	sealedUntil    = "until"     // the end of an approval; release 0.5 did not write it
)

// useBook is the requests of this centre as its node knows them: those of the registry, and those of the outbox.
type useBook struct {
	state    *registry.State
	centre   string
	uses     []*registrypb.Use     // of the outbox, by ID
	restores []*registrypb.Restore // of the outbox; the registry has the beginning of none
}

func (s *Service) useBook() (*useBook, error) {
	uses, restores, err := s.outbox.PendingUses()
	b := &useBook{state: s.ledger.State(), centre: s.cfg.Centre, uses: uses}
	b.restores = slices.DeleteFunc(restores, func(r *registrypb.Restore) bool {
		_, err := b.state.Restore(b.centre, r.GetId())
		return err == nil
	})
	return b, err
}

// knownUse is a request with what of it waits in the outbox.
type knownUse struct {
	*registrypb.Use
	pending  bool                  // the request or its decision does
	restores []*registrypb.Restore // counted in Use
}

// merged returns a request from what the registry has under its ID, which may be nil.
func (b *useBook) merged(id []byte, registered *registrypb.Use) knownUse {
	k := knownUse{Use: registered}
	if i, kept := b.place(id); kept && ledger.StageOf(b.uses[i]) > ledger.StageOf(registered) {
		k.Use, k.pending = proto.CloneOf(b.uses[i]), true
		k.Use.Restores = registered.GetRestores()
	}

	for _, r := range b.restores {
		if k.Use != nil && bytes.Equal(r.GetUse(), id) {
			k.restores = append(k.restores, r)
			k.Use.Restores++
		}
	}
	return k
}

func (b *useBook) place(id []byte) (int, bool) {
	return slices.BinarySearchFunc(b.uses, id, func(u *registrypb.Use, id []byte) int { return bytes.Compare(u.GetId(), id) })
}

// each is [registry.Reader.Uses].
func (b *useBook) each(after []byte, waiting bool, visit func(knownUse) bool) error {
	next, same := b.place(after)
	if same {
		next++
	}

	more := true
	offer := func(k knownUse) bool { return waiting && k.GetDecision() != nil || visit(k) }
	keptUpTo := func(id []byte) { // nil: to the end
		for ; more && next < len(b.uses) && (id == nil || bytes.Compare(b.uses[next].GetId(), id) <= 0); next++ {
			if own := b.uses[next].GetId(); !bytes.Equal(own, id) {
				more = offer(b.merged(own, nil))
			}
		}
	}
	err := b.state.Uses(b.centre, after, waiting, func(u *registrypb.Use) bool {
		keptUpTo(u.GetId())
		more = more && offer(b.merged(u.GetId(), u))
		return more
	})
	keptUpTo(nil)
	return err
}

// eachUse is [useBook.each] for a caller that reads once.
func (s *Service) eachUse(after []byte, waiting bool, visit func(*registrypb.Use) bool) error {
	b, err := s.useBook()
	if err != nil {
		return err
	}
	return b.each(after, waiting, func(k knownUse) bool { return visit(k.Use) })
}

// knownUse returns a request by its ID, or an error matching [registry.ErrNotFound].
func (s *Service) knownUse(id []byte) (knownUse, error) {
	b, err := s.useBook()
	if err != nil {
		return knownUse{}, err
	}

	registered, err := b.state.Use(b.centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		if k := b.merged(id, nil); k.pending {
			return k, nil
		}
	}
	if err != nil {
		return knownUse{}, err
	}
	return b.merged(id, registered), nil
}

// backdate gives a request that was registered late the times at which it was made and decided.
func (a *asked) backdate(request keyring.Hidden) {
	if at := request.Millis(sealedServedAt); at != 0 {
		a.RequestedAtMillis, a.ExpiresAtMillis = at, min(a.GetExpiresAtMillis(), at+useWaits.Milliseconds())
	}

	at := a.decision.Millis(sealedServedAt)
	if at == 0 {
		return
	}
	if a.isOpened() {
		a.RequestedAtMillis = at
	}
	a.Decision.DecidedAtMillis = cmp.Or(a.Decision.GetDecidedAtMillis(), at) // the registry's time says whether it was during a break-in
	a.Decision.UntilMillis = min(a.Decision.GetUntilMillis(), cmp.Or(a.decision.Millis(sealedUntil), at+openedValid.Milliseconds()))
}

// keepRequest puts a request into the outbox. Of two with one ID the first stays, as in the registry.
func (s *Service) keepRequest(u *registrypb.Use) error {
	s.deferring.Lock()
	defer s.deferring.Unlock()

	if _, err := s.knownUse(u.GetId()); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	if err := s.ledger.Check(&registrypb.Command{Kind: &registrypb.Command_RequestUse{RequestUse: u}}); err != nil {
		return err
	}
	return s.outbox.KeepUse(u)
}

// decideLocally takes a decision in the outbox, by the registry's rules.
func (s *Service) decideLocally(c *registrypb.DecideUse, hidden keyring.Hidden) error {
	s.deferring.Lock()
	defer s.deferring.Unlock()

	u, err := s.knownUse(c.GetId())
	if err != nil {
		return err
	}
	return s.keepDecided(u.Use, c, hidden)
}

// keepDecided seals a decision and puts it into the outbox with its request. s.deferring is held.
func (s *Service) keepDecided(u *registrypb.Use, c *registrypb.DecideUse, hidden keyring.Hidden) (err error) {
	now := s.ledger.Date().UnixMilli()
	if err := registry.MayDecideUse(u, c, now); err != nil {
		return err
	}

	hidden.Fields[sealedServedAt], hidden.Fields[sealedUntil] = strconv.FormatInt(now, 10), strconv.FormatInt(c.GetUntilMillis(), 10)
	s.noteApproval(c, hidden)
	if c.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden); err != nil {
		return err
	}
	u.Decision = c
	return s.outbox.KeepUse(u)
}

// isDeferred reports whether the next decision or restore under a request has to go through the outbox.
func (a *asked) isDeferred() bool { return a.stale != nil || a.pending || len(a.restores) > 0 }

// keepRestore takes a restore off its request in the outbox, as the registry would.
func (s *Service) keepRestore(r *registrypb.Restore) error {
	s.deferring.Lock()
	defer s.deferring.Unlock()

	u, err := s.knownUse(r.GetUse())
	if err != nil {
		return err
	}
	if u.GetRestores() >= u.GetDecision().GetRestores() {
		return fmt.Errorf("request for use %x: %w", u.GetId(), registry.ErrUseSpent)
	}
	return s.outbox.Restore(r)
}
