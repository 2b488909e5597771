package whereabouts

import (
	"slices"
	"strings"

	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// evaluateCentres finds the machines that had the content of an order, or may have had it. It runs once for each order, but for one of an
// earlier release that may be years later. So it goes only by what the registry dates before the order.
func (s *Service) evaluateCentres(order *registrypb.Release) (facts []fact, _ error) {
	state := s.c.Ledger.State()
	h, err := historyOf(state, order)
	if err != nil {
		return nil, err
	}

	for _, m := range h.members {
		role, err := h.roleOf(m)
		if err != nil {
			return nil, err
		}
		if role != "" {
			facts = append(facts, fact{Kind: kindMachine, Subject: registry.MemberID(m), Value: string(role)})
		}
	}

	if purge := order.GetTerms().GetPurge(); purge != nil {
		rec, err := state.RecordBySeq(purge.GetSeq())
		if err != nil {
			return nil, err
		}
		facts = slices.Concat(facts, h.replicas(rec), h.mediaHolders(rec))
	}
	return append(facts, namesIn(state.Divisions(), order, facts)...), nil
}

// history is what the registry tells of the time between the arrival of some content and the order that destroys it.
type history struct {
	state      *registry.State
	order      *registrypb.Release
	repository *registrypb.Repository
	members    []*registrypb.Member // that were enrolled at some time in it
	agreements []*registrypb.Agreement
	deletions  []*registrypb.Deletion

	sinceMillis int64  // when the first of the records was received
	first       uint64 // see [firstManifest]
}

func historyOf(state *registry.State, order *registrypb.Release) (_ *history, err error) {
	h := &history{state: state, order: order}
	if h.repository, err = state.Repository(order.GetRepository()); err != nil {
		return nil, err
	}
	if h.agreements, err = state.Agreements("", ""); err != nil {
		return nil, err
	}
	if h.deletions, err = state.Deletions(order.GetRepository(), order.GetManifestSequence()); err != nil {
		return nil, err
	}
	if h.sinceMillis, err = storage.StoredSince(state, storage.OrderedRecords(order)); err != nil {
		return nil, err
	}
	if h.first, err = firstManifest(state, order); err != nil {
		return nil, err
	}

	all, err := state.AllMembers()
	h.members = slices.DeleteFunc(all, func(m *registrypb.Member) bool {
		return m.GetEnrolledAtMillis() > order.GetReleasedAtMillis() || revokedBefore(m, h.sinceMillis)
	})
	return h, err
}

func revokedBefore(m *registrypb.Member, millis int64) bool {
	return !registry.Active(m) && m.GetRevokedAtMillis() < millis
}

// firstManifest returns the sequence of the backup that brought the first of an order's records, or 0 if that is not known.
func firstManifest(state *registry.State, order *registrypb.Release) (uint64, error) {
	seqs := storage.OrderedRecords(order)
	if len(seqs) == 0 {
		return 0, nil
	}
	rec, err := state.RecordBySeq(slices.Min(seqs))
	if err != nil || rec.GetRepository() != order.GetRepository() || rec.GetRelocatedAtMillis() != 0 {
		return 0, err
	}

	registered, err := state.Outcome(rec.GetAuthority(), rec.GetSubmission())
	return registered.Sequence, err
}

// roleOf returns why a member belongs on the paper, or nothing.
func (h *history) roleOf(m *registrypb.Member) (Role, error) {
	if h.hasIssued(m) {
		return Owner, nil
	}
	if h.hasOwned(m) || h.hasDeletedFiles(m) {
		return Holder, nil
	}

	receipts, err := h.receiptsOf(m)
	if err != nil {
		return "", err
	}
	if slices.ContainsFunc(receipts, func(r *registrypb.Receipt) bool { return r.GetManifestSequence() >= h.first }) {
		return Holder, nil
	}

	// A receipt for an earlier backup proves nothing: the machine may have fetched more, and may have signed that again after a loss.
	if len(receipts) > 0 {
		return Allowed, nil
	}
	if !storage.IsDestruction(h.order) { // only a destruction is answered by those that have no receipt
		return "", nil
	}
	allowed, err := storage.MayHaveFetched(h.state, h.agreements, m, h.repository, h.order, h.sinceMillis)
	if err != nil || !allowed {
		return "", err
	}
	return Allowed, nil
}

// hasIssued reports whether a member was the authority's newest machine at the order.
func (h *history) hasIssued(m *registrypb.Member) bool {
	newer := func(other *registrypb.Member) bool {
		return other.GetCode() == m.GetCode() && other.GetSerial() > m.GetSerial()
	}
	return m.GetCode() == h.order.GetAuthority() && !slices.ContainsFunc(h.members, newer)
}

// hasOwned reports whether the repository was a member's own at some time before the order.
func (h *history) hasOwned(m *registrypb.Member) bool {
	first := registry.FirstOwner(h.order.GetRepository())
	if m.GetCode() == first {
		return true
	}

	return slices.ContainsFunc(h.state.Handovers(first), func(offer *registrypb.ClosureStep) bool {
		since := h.state.Closure(offer.GetCode()).GetClosedAtMillis()
		return offer.GetSuccessor() == m.GetCode() && since != 0 && since <= h.order.GetReleasedAtMillis() && !revokedBefore(m, since)
	})
}

func (h *history) hasDeletedFiles(m *registrypb.Member) bool {
	return slices.ContainsFunc(h.deletions, func(d *registrypb.Deletion) bool {
		return d.GetHolder() == m.GetCode() && d.GetHolderSerial() == m.GetSerial() && d.GetFiles() > 0
	})
}

// receiptsOf returns the receipts for backups from before the order that a member may have signed.
func (h *history) receiptsOf(m *registrypb.Member) ([]*registrypb.Receipt, error) {
	all, err := h.state.ReceiptHistory(h.order.GetRepository(), m.GetCode())
	if err != nil {
		return nil, err
	}
	mayHaveHeld, err := h.mayHaveHeld(m)
	if err != nil {
		return nil, err
	}

	return slices.DeleteFunc(all, func(r *registrypb.Receipt) bool {
		own := r.GetHolderSerial() == m.GetSerial()
		overwritten := r.GetHolderSerial() > m.GetSerial() && mayHaveHeld // by the replacement's receipt for the same backup
		signedLater := storage.IsDestruction(h.order) && r.GetRegisteredAtMillis() > h.order.GetReleasedAtMillis()
		return r.GetManifestSequence() >= h.order.GetManifestSequence() || signedLater || !(own || overwritten)
	}), nil
}

// mayHaveHeld is false for a machine that was gone before a merger brought the repository under any agreement with its centre.
func (h *history) mayHaveHeld(m *registrypb.Member) (bool, error) {
	goneBefore := false
	for _, a := range h.agreements {
		if a.GetHolder() != m.GetCode() || h.state.CentreOf(a.GetOwner()) != h.repository.GetOwner() {
			continue
		}
		joined, err := h.state.JoinedAtMillis(a, h.repository.GetId())
		if err != nil {
			return false, err
		}
		if goneBefore = revokedBefore(m, joined); !goneBefore {
			return true, nil
		}
	}
	return !goneBefore, nil
}

// replicas lists the members that had a record's entry in their registry.
func (h *history) replicas(rec *registrypb.Record) (facts []fact) {
	for _, m := range h.members {
		if !revokedBefore(m, rec.GetRegisteredAtMillis()) {
			facts = append(facts, fact{Kind: kindReplica, Subject: registry.MemberID(m)})
		}
	}
	return facts
}

// mediaHolders lists the archives without a node to which a record's repository is or was shipped.
func (h *history) mediaHolders(rec *registrypb.Record) (facts []fact) {
	for _, a := range h.agreements {
		ships := h.state.CentreOf(a.GetOwner()) == h.repository.GetOwner() && registry.Ships(a, rec.GetClass())
		if ships && a.GetFromMillis() <= h.order.GetReleasedAtMillis() {
			facts = append(facts, fact{Kind: kindMediaHolder, Subject: a.GetHolder() + " " + a.GetByMedia().GetName()})
		}
	}
	return facts
}

// namesIn returns the names that the centres of an order, and of the machines in some facts, had at that order.
func namesIn(divisions *registry.DivisionTable, order *registrypb.Release, facts []fact) (names []fact) {
	codes := []string{order.GetAuthority(), order.GetTerms().GetCountersigner(), registry.FirstOwner(order.GetRepository())}
	for _, f := range facts {
		if f.Kind == kindMachine || f.Kind == kindReplica {
			code, _, _ := strings.Cut(f.Subject, "-")
			codes = append(codes, code)
		}
	}

	for _, code := range slices.Compact(slices.Sorted(slices.Values(codes))) {
		if name := divisions.FullNameAt(code, order.GetReleasedAtMillis()); code != "" && name != "" {
			names = append(names, fact{Kind: kindName, Subject: code, Value: name})
		}
	}
	return names
}
