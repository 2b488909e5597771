package retrieval

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Opened items are served without a quorum. The request and its restores then wait in the outbox, and count as if they were registered.

// sealedServedAt is when such a request was served, in milliseconds. The registry's own times are those of its late entry.
const sealedServedAt = "served_at"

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
	pending  bool                  // the request itself does
	restores []*registrypb.Restore // counted in Use
}

// merged returns a request from what the registry has under its ID, which may be nil.
func (b *useBook) merged(id []byte, registered *registrypb.Use) knownUse {
	k := knownUse{Use: registered}
	if i, kept := b.place(id); kept && registered.GetDecision() == nil {
		k.Use, k.pending = proto.CloneOf(b.uses[i]), true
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
	keptUpTo := func(id []byte) { // nil: to the end
		for ; more && next < len(b.uses) && (id == nil || bytes.Compare(b.uses[next].GetId(), id) <= 0); next++ {
			if own := b.uses[next].GetId(); !waiting && !bytes.Equal(own, id) {
				more = visit(b.merged(own, nil))
			}
		}
	}
	err := b.state.Uses(b.centre, after, waiting, func(u *registrypb.Use) bool {
		keptUpTo(u.GetId())
		more = more && visit(b.merged(u.GetId(), u))
		return more
	})
	keptUpTo(nil)
	return err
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

// backdate gives a request that was registered late the times at which it was served.
func (a *asked) backdate() {
	at, err := strconv.ParseInt(a.decision.Fields[sealedServedAt], 10, 64)
	if err != nil {
		return
	}
	a.RequestedAtMillis = at
	a.Decision.DecidedAtMillis = cmp.Or(a.Decision.GetDecidedAtMillis(), at) // the registry's time says whether it was during a break-in
	a.Decision.UntilMillis = min(a.Decision.GetUntilMillis(), at+openedValid.Milliseconds())
}

// keepOpened approves a request for opened items in the outbox.
func (s *Service) keepOpened(a *asked) (err error) {
	now := time.Now()
	a.Decision = a.openedDecision(now)
	a.Decision.Sealed, err = s.keys.SealHidden(s.ledger.State(), keyring.Hidden{Fields: map[string]string{
		sealedOpened: "yes", sealedServedAt: strconv.FormatInt(now.UnixMilli(), 10),
	}})
	if err != nil {
		return err
	}
	return s.outbox.KeepUse(a.Use)
}

// isDeferred reports whether the registry cannot count the next restore under a request.
func (a *asked) isDeferred() bool {
	return a.isOpened() && (a.stale != nil || a.pending || len(a.restores) > 0)
}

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
