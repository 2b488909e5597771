package registry

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A closed centre's records keep their authority, which their certificates name. Its repositories and agreements get the successor as owner.

const closureLevel = 5

// ClosureTerms returns the terms of a step for [tlog.ClosureStatement].
func ClosureTerms(c *registrypb.ClosureStep) string {
	b := fmt.Appendf(nil, "number %d\nby %s\nkeys %x\n", c.GetNumber(), c.GetBy(), c.GetSealedKeys())
	for _, id := range c.GetDamaged() {
		b = appendLine(b, "damaged", id)
	}
	return fmt.Sprintf("%x", sha256.Sum256(b))
}

// keepersOf maps each closed centre to the open one that has its records.
func keepersOf(closures []*registrypb.Closure) map[string]string {
	keepers := map[string]string{}
	for _, c := range slices.Backward(closures) {
		if a := c.GetAcceptance(); a != nil {
			keeper, closed := keepers[a.GetSuccessor()]
			if !closed {
				keeper = a.GetSuccessor()
			}
			keepers[a.GetCode()] = keeper
		}
	}
	return keepers
}

func (d *divisionState) closure(code string) *registrypb.Closure {
	for _, c := range d.stored.GetClosures() {
		if c.GetOffer().GetCode() == code {
			return c
		}
	}
	return nil
}

// Closure returns how far the closing of a centre is, nil if it was never offered.
func (r *Reader) Closure(code string) *registrypb.Closure {
	return proto.CloneOf(r.divisions.Load().closure(code))
}

// Handovers returns the accepted offers by which an authority's records came to the centre that has them, oldest first.
func (r *Reader) Handovers(authority string) (offers []*registrypb.ClosureStep) {
	for _, c := range r.divisions.Load().stored.GetClosures() {
		if o := c.GetOffer(); c.GetAcceptance() != nil && o.GetCode() == authority {
			offers, authority = append(offers, proto.CloneOf(o)), o.GetSuccessor()
		}
	}
	return offers
}

// JoinedAtMillis returns when a closure brought a repository and an agreement of another centre to one owner. It is 0 if none did.
func (r *Reader) JoinedAtMillis(a *registrypb.Agreement, repository string) (int64, error) {
	first, err := r.firstOwnerOf(a)
	if err != nil {
		return 0, err
	}

	ofRepository := r.ownersFrom(FirstOwner(repository))
	for _, o := range r.ownersFrom(first) {
		if i := slices.IndexFunc(ofRepository, func(other ownership) bool { return other.code == o.code }); i >= 0 {
			return max(o.sinceMillis, ofRepository[i].sinceMillis), nil
		}
	}
	return 0, nil
}

// ownership says since when a centre has had something; 0 for its first owner.
type ownership struct {
	code        string
	sinceMillis int64
}

// ownersFrom returns a centre and its successors, oldest first.
func (r *Reader) ownersFrom(first string) []ownership {
	owners := []ownership{{code: first}}
	for _, offer := range r.Handovers(first) {
		owners = append(owners, ownership{offer.GetSuccessor(), r.Closure(offer.GetCode()).GetClosedAtMillis()})
	}
	return owners
}

// firstOwnerOf returns the owner that has made an agreement. A closure changes its owner, and leaves its ID under the former parties.
func (r *Reader) firstOwnerOf(a *registrypb.Agreement) (string, error) {
	first := a.GetOwner()
	for _, c := range r.divisions.Load().stored.GetClosures() {
		code := c.GetOffer().GetCode()
		var ids []byte
		err := r.reading(func() (err error) { ids, err = read(r.db, key(keyParties, code, a.GetHolder())); return err })
		if err != nil && !errors.Is(err, ErrNotFound) {
			return "", fmt.Errorf("agreements of %s: %w", code, err)
		}

		if slices.Contains(strings.Split(string(ids), "\x00"), a.GetId()) && len(r.Handovers(code)) > len(r.Handovers(first)) {
			first = code
		}
	}
	return first, nil
}

// everOwned reports whether a centre owns a repository, or did until it was closed.
func (r *Reader) everOwned(centre string, p *registrypb.Repository) bool {
	return centre == p.GetOwner() || slices.ContainsFunc(r.Handovers(FirstOwner(p.GetId())), func(o *registrypb.ClosureStep) bool { return o.GetCode() == centre })
}

// FirstOwner returns the code of the centre that made a repository.
func FirstOwner(repository string) string { return repository[:min(len(repository), 6)] }

func (t *tx) closeCentre(c *registrypb.ClosureStep) Result {
	known := t.divisions.closure(c.GetCode())
	if known != nil && (proto.Equal(known.GetOffer(), c) || proto.Equal(known.GetAcceptance(), c)) {
		return Result{Existing: true}
	}
	m, open := t.member(c.GetCode())
	by, ok := t.member(c.GetBy())
	accepts := c.GetBy() != c.GetCode()
	switch {
	case !open || !ok:
		return refuse(RejectNotMember, "closure of %.12q by %.12q", c.GetCode(), c.GetBy())
	case c.GetNumber() != known.GetOffer().GetNumber()+1, accepts != (len(c.GetSealedKeys()) > 0):
		return refuse(RejectMalformed, "step %d in the closure of %s", c.GetNumber(), c.GetCode())
	case c.GetSuccessor() != "" && !slices.Contains(t.divisions.table.Successors(c.GetCode()), c.GetSuccessor()):
		return refuse(RejectMalformed, "division %s was not merged into %.12q", c.GetCode(), c.GetSuccessor())
	case accepts && (c.GetBy() != c.GetSuccessor() || known.GetOffer().GetSuccessor() != c.GetBy() || known.GetOfferedBy() != MemberID(m)):
		return refuse(RejectMalformed, "centre %s has not offered its records to %s", c.GetCode(), c.GetBy())
	case accepts && !t.signedStep(known.GetOffer()): // verifiers check it with the centre's last keys
		return refuse(RejectSignature, "centre %s has changed its keys since its offer, and has to offer again", c.GetCode())
	case accepts && m.GetVoter():
		return refuse(RejectMalformed, "centre %s is a voter", c.GetCode())
	case !t.signedStep(c):
		return refuse(RejectSignature, "closure of %s by %s", c.GetCode(), c.GetBy())
	}
	next := &registrypb.Closure{Offer: c, OfferedBy: MemberID(m)}
	if accepts {
		next.Offer, next.Acceptance, next.AcceptedBy, next.ClosedAtMillis = known.GetOffer(), c, MemberID(by), t.meta.now
		m = proto.CloneOf(m)
		m.RemovedBy = c.GetBy()
		t.passGuard(c.GetCode(), c.GetBy())
		t.revoke(m, "closed")
		t.passRepositories(c.GetCode(), c.GetBy())
		t.passAgreements(c.GetCode(), c.GetBy())
	} else {
		t.drainMember(&registrypb.DrainMember{Code: m.GetCode(), Serial: m.GetSerial(), Ended: c.GetSuccessor() == ""})
	}
	stored := proto.CloneOf(t.divisions.stored)
	stored.Closures = append(slices.DeleteFunc(stored.Closures, func(x *registrypb.Closure) bool { return x.GetOffer().GetCode() == c.GetCode() }), next)
	t.storeDivisions(&divisionState{stored, t.divisions.table.WithClosed(keepersOf(stored.GetClosures()))})
	return Result{}
}

func (t *tx) signedStep(c *registrypb.ClosureStep) bool {
	return t.signed(c.GetBy(), t.meta.size, tlog.ClosureStatement(t.net.GetOrigin(), c.GetCode(), c.GetSuccessor(), ClosureTerms(c)), c.GetSignature())
}

// loadAll returns a copy of every message of a kind.
func loadAll[T proto.Message](t *tx, kind byte, empty T) (all []T) {
	err := t.scan(key(kind), nil, func(_, v []byte) (bool, error) {
		m, err := decode("value", v, proto.CloneOf(empty))
		all = append(all, m)
		return true, err
	})
	if err != nil {
		halt("read the state", err)
	}
	return all
}

func (t *tx) passRepositories(from, to string) {
	for _, p := range loadAll(t, keyRepository, &registrypb.Repository{}) {
		if p.GetOwner() != from {
			continue
		}
		p.Owner = to
		t.store(key(keyRepository, p.GetId()), p)
		// A copy that the successor held is now the original: it is neither off site nor surplus.
		t.remove(key(keyReceipt, p.GetId(), byte(0), to))
		t.remove(key(keyDoubt, p.GetId(), byte(0), to))
		t.remove(copyOrderKey(to, p.GetId()))
	}
}

// passAgreements makes the successor the owner in the closed centre's agreements, so that their holders go on copying and deleting. The
// others end; a holder by media has signed the owner's code.
func (t *tx) passAgreements(from, to string) {
	for _, a := range loadAll(t, keyAgreement, &registrypb.Agreement{}) {
		switch {
		case a.GetOwner() != from && a.GetHolder() != from:
			continue
		case a.GetOwner() == from && a.GetHolder() != to && a.GetByMedia() == nil && Approved(a):
			a.Owner = to
			t.fileAgreement(a)
		default:
			a.Ended = true
		}
		t.store(key(keyAgreement, a.GetId()), a)
	}
}

// filedUnder returns the code under which a centre's entry is stored: that of a centre it has taken over, else its own.
func (t *tx) filedUnder(kind byte, centre string, id []byte) string {
	for _, code := range t.divisions.table.Kept(centre)[1:] {
		if t.has(key(kind, code, id)) {
			return code
		}
	}
	return centre
}

// keptOne returns what get finds under the code of a centre, or of one that it has taken over.
func keptOne[T any](r *Reader, centre string, get func(code string) (T, error)) (found T, err error) {
	for _, code := range r.Kept(centre) {
		if found, err = get(code); !errors.Is(err, ErrNotFound) {
			break
		}
	}
	return found, err
}

// keptAll joins what get lists under the codes of a centre and of those that it has taken over.
func keptAll[T any](r *Reader, centre string, get func(code string) ([]T, error)) (all []T, _ error) {
	for _, code := range slices.Sorted(slices.Values(r.Kept(centre))) {
		more, err := get(code)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}

func (s *State) admitClosure(c *registrypb.ClosureStep) error {
	if c.GetBy() == c.GetCode() || s.CentreOf(c.GetCode()) != c.GetCode() {
		return nil // Apply checks all of it
	}
	if err := s.Closable(c.GetCode()); err != nil {
		return fmt.Errorf("%w: %w", err, ErrMalformed)
	}
	return nil
}

// Closable returns why a centre cannot be closed yet: it has the only copy of something, or work that only it can sign.
func (s *State) Closable(code string) error {
	m, err := s.Member(code)
	if err != nil {
		return err
	}
	waits := func(format string, args ...any) error {
		return fmt.Errorf("centre %s cannot be closed yet: %s", code, fmt.Sprintf(format, args...))
	}
	if m.GetVoter() {
		return waits("it is a voter, see `dengbei network demote`")
	}
	var open []byte
	errOpen := s.Transfers(code, nil, true, func(x *registrypb.Transfer) bool {
		open = x.GetId()
		return false
	})
	if open != nil {
		return waits("complete or withdraw transfer %x", open)
	}
	unfinished, _, errLists := s.WithoutItemRoot(code, Number{})
	unsigned, errSigned := s.Unsigned(code, 0, maxSignatures)
	repositories, errRepositories := s.Repositories(code)
	if err := first(errOpen, errLists, errSigned, errRepositories); err != nil {
		return err
	}
	for _, r := range unsigned {
		unfinished = append(unfinished, r.GetSeq())
	}
	for _, seq := range unfinished {
		r, err := s.RecordBySeq(seq)
		if err != nil {
			return err
		}
		if r.GetDestroyedAtMillis() == 0 && !Lost(r) {
			return waits("its node has yet to certify record %s and list its items", r.GetNumber())
		}
	}
	for _, p := range repositories {
		if pending, err := s.orderPending(p); err != nil || pending {
			return first(err, waits("its node has yet to carry out a deletion in %s", p.GetId()))
		}
	}

	if err := s.admitLoss(m, nil); !errors.Is(err, ErrLastCopy) {
		return err
	}
	excused, err := s.withoutSoundRecords(code, s.Closure(code).GetOffer().GetDamaged())
	return first(err, s.admitLoss(m, excused))
}

// withoutSoundRecords returns those of a centre's damaged repositories that need no copy. Any other can get one, because holders sign
// without the files that are registered as lost.
func (s *State) withoutSoundRecords(centre string, damaged []string) ([]string, error) {
	if len(damaged) == 0 {
		return nil, nil
	}
	var positions []uint64
	for _, authority := range s.Kept(centre) {
		if err := s.PositionsOf(authority, func(seq uint64) bool { positions = append(positions, seq); return true }); err != nil {
			return nil, err
		}
	}

	excused := slices.Clone(damaged)
	for i := 0; i < len(positions) && len(excused) > 0; i++ {
		r, err := s.RecordBySeq(positions[i])
		if err != nil {
			return nil, err
		}
		if r.GetDestroyedAtMillis() == 0 && r.GetPurgedAtMillis() == 0 && !Lost(r) {
			excused = slices.DeleteFunc(excused, func(id string) bool { return id == r.GetRepository() })
		}
	}
	return excused, nil
}

// orderPending reports whether holders wait for the owner to confirm its newest order. An old unconfirmed order was undone.
func (s *State) orderPending(p *registrypb.Repository) (bool, error) {
	orders, err := s.Releases(p.GetId())
	if err != nil || len(orders) == 0 {
		return false, err
	}
	last := orders[len(orders)-1]
	deletions, err := s.Deletions(p.GetId(), last.GetManifestSequence())
	confirmed := slices.ContainsFunc(deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() == last.GetAuthority() })
	return !confirmed && s.NowMillis() < last.GetReleasedAtMillis()+orderValidMillis, err
}
