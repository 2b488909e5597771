package registry

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// regionLevel is the level from which on a superior describes its region, and an agreement can wait for a centre that has not joined.
const regionLevel = 9

// Limits of a region's plan. A province has about a hundred centres, and no class asks for more than six copies.
const (
	MaxRegionCentres = 128
	MaxRegionHolders = 8
)

const regionIDDigits = 16

// Region returns a superior's newest description, or an error matching [ErrNotFound].
func (r *Reader) Region(superior string) (*registrypb.Region, error) {
	return one(r, fmt.Sprintf("region of %.12q", superior), key(keyRegion, superior), &registrypb.Region{})
}

// Regions returns the newest description of each superior, by code.
func (r *Reader) Regions() ([]*registrypb.Region, error) {
	return list(r, "regions", key(keyRegion), func() *registrypb.Region { return &registrypb.Region{} }, nil)
}

// Invitations returns all that were ever given out.
func (r *Reader) Invitations() ([]*registrypb.Invitation, error) {
	return list(r, "invitations", key(keyInvitation), func() *registrypb.Invitation { return &registrypb.Invitation{} }, nil)
}

// Invitees returns the centres that a plan invites, in the order of their tokens.
func Invitees(p *registrypb.RegionPlan) []*registrypb.RegionCentre {
	return slices.DeleteFunc(slices.Clone(p.GetCentres()), func(c *registrypb.RegionCentre) bool { return !c.GetInvite() })
}

// RegionAgreement returns the one among the agreements of an owner with a holder that does what a plan for a class asks of them, or nil.
// That is one in force, or else a proposal with just the terms that a plan would give it.
func RegionAgreement(between []*registrypb.Agreement, class string, millis int64) *registrypb.Agreement {
	var proposal *registrypb.Agreement
	for _, a := range between {
		if InForce(a, millis) && Covers(a, class) {
			return a
		}
		if proposal == nil && isRegionProposal(a, class) {
			proposal = a
		}
	}
	return proposal
}

func isRegionProposal(a *registrypb.Agreement, class string) bool {
	plain := &registrypb.Agreement{Owner: a.GetOwner(), Holder: a.GetHolder(), Class: class}
	return !a.GetEnded() && !Approved(a) && sameTerms(a, plain)
}

// RegionDivisions returns the table of divisions as it will be once a plan's centres are invited, or why one of them cannot be.
func (r *Reader) RegionDivisions(p *registrypb.RegionPlan) (*DivisionTable, error) {
	var rows []*registrypb.Division
	for _, c := range Invitees(p) {
		entry, err := r.DivisionEntry(c.GetCode(), c.GetName(), c.GetParent(), c.GetParentName())
		if err != nil {
			return nil, err
		}
		rows = mergeRows(rows, entry)
	}
	return r.Divisions().With(rows)
}

func (s *State) admitRegion(c *registrypb.Region) error {
	p := c.GetPlan()
	if n := len(p.GetCentres()); n == 0 || n > MaxRegionCentres {
		return fmt.Errorf("a plan of %d centres, want 1 to %d: %w", n, MaxRegionCentres, ErrMalformed)
	}
	if err := admitClass(p.GetClass()); err != nil {
		return err
	}
	if !validPlan(p) {
		return fmt.Errorf("a plan names each centre once, and each of its holders once: %w", ErrMalformed)
	}

	table, err := s.RegionDivisions(p)
	if err != nil {
		return err
	}
	caHolder, err := s.CAHolder()
	if err != nil {
		return err
	}
	hasCA := caHolder == ServerID(c.GetSuperior(), c.GetSerial())

	for _, centre := range p.GetCentres() {
		code := centre.GetCode()
		if _, err := table.Of(code); err != nil {
			return err
		}
		if !hasCA && code != c.GetSuperior() && !table.Supervises(c.GetSuperior(), code) {
			return fmt.Errorf("centre %s does not lie below %s: %w", code, c.GetSuperior(), ErrMalformed)
		}
		if err := s.admitRegionCentre(p, centre); err != nil {
			return err
		}
	}
	return nil
}

// admitRegionCentre refuses a centre that was a member once: whoever enrols with its code is trusted with its agreements and its records.
// That is decided for one centre at a time, at the centre with the CA.
func (s *State) admitRegionCentre(p *registrypb.RegionPlan, c *registrypb.RegionCentre) error {
	servers, err := s.members(func(m *registrypb.Member) bool { return m.GetCode() == c.GetCode() })
	if err != nil {
		return err
	}
	if len(servers) > 0 && !slices.ContainsFunc(servers, Active) {
		return fmt.Errorf("centre %s was a member, and is invited by itself: %w", c.GetCode(), ErrNotMember)
	}
	if n := len(c.GetHolders()); n > MaxRegionHolders {
		return fmt.Errorf("centre %s has %d holders, at most %d: %w", c.GetCode(), n, MaxRegionHolders, ErrMalformed)
	}

	for _, holder := range c.GetHolders() {
		if slices.ContainsFunc(p.GetCentres(), func(x *registrypb.RegionCentre) bool { return x.GetCode() == holder }) {
			continue
		}
		if _, err := s.Member(holder); errors.Is(err, ErrNotFound) {
			return fmt.Errorf("holder %s of %s is not in the plan: %w", holder, c.GetCode(), ErrNotMember)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// validPlan checks what the agreements of a plan rely on.
func validPlan(p *registrypb.RegionPlan) bool {
	var codes []string
	for _, c := range p.GetCentres() {
		if !distinctCodes(append([]string{c.GetCode()}, c.GetHolders()...)) {
			return false
		}
		codes = append(codes, c.GetCode())
	}
	return validID(p.GetClass()) && distinctCodes(codes)
}

func distinctCodes(codes []string) bool {
	for i, code := range codes {
		if !validCode(code) || slices.Contains(codes[:i], code) {
			return false
		}
	}
	return true
}

func (t *tx) putRegion(c *registrypb.Region) Result {
	hashes := c.GetTokenSha256()
	validHashes := len(hashes) == len(Invitees(c.GetPlan())) && !slices.ContainsFunc(hashes, func(h []byte) bool { return len(h) != sha256.Size })
	if !validHex(c.GetId(), regionIDDigits) || !validPlan(c.GetPlan()) || !validHashes {
		return refuse(RejectMalformed, "region of %.12q", c.GetSuperior())
	}
	if _, refused := t.enrolled(c.GetSuperior(), c.GetSerial()); refused.Reject != RejectNone {
		return refused
	}
	k := key(keyRegion, c.GetSuperior())
	if known, _ := load(t, k, &registrypb.Region{}); known.GetId() == c.GetId() {
		return Result{Existing: true}
	}

	r := proto.CloneOf(c)
	r.DescribedAtMillis, r.DecidedAtMillis, r.DeclinedBy = t.meta.now, 0, ""
	if len(hashes) == 0 { // who joins is all that the centre with the CA has to decide
		r.DecidedAtMillis = max(t.meta.now, 1)
		t.proposeAgreements(r.GetPlan(), r.GetSuperior())
	}
	t.store(k, r)
	return Result{}
}

func (t *tx) decideRegion(c *registrypb.DecideRegion) Result {
	by, ok := t.member(c.GetBy())
	withdraws := c.GetDecline() && c.GetBy() == c.GetSuperior()
	if !ok || !(hasCA(t.net, by) || withdraws) {
		return refuse(RejectNotMember, "%.12q as the centre with the CA", c.GetBy())
	}
	k := key(keyRegion, c.GetSuperior())
	r, ok := load(t, k, &registrypb.Region{})
	if !ok || r.GetId() != c.GetId() {
		return refuse(RejectMalformed, "%.20q is not the newest description of the region of %.12q", c.GetId(), c.GetSuperior())
	}
	if r.GetDecidedAtMillis() != 0 {
		if declined := r.GetDeclinedBy() != ""; declined != c.GetDecline() {
			return refuse(RejectMalformed, "the region of %s was decided on otherwise", c.GetSuperior())
		}
		return Result{Existing: true}
	}

	r = proto.CloneOf(r)
	r.DecidedAtMillis = max(t.meta.now, 1) // 0 would mean not yet
	if c.GetDecline() {
		r.DeclinedBy = c.GetBy()
		t.store(k, r)
		return Result{}
	}

	// The tokens of a server that was lost may be in anybody's hands.
	if _, refused := t.enrolled(r.GetSuperior(), r.GetSerial()); refused.Reject != RejectNone {
		return refused
	}
	t.proposeAgreements(r.GetPlan(), r.GetSuperior(), c.GetBy())
	t.store(k, r)
	return Result{}
}

// proposeAgreements registers those of a plan that are missing. accepting are the centres whose officers have reviewed the plan. It
// binds no other party, which approves as for any proposal.
func (t *tx) proposeAgreements(p *registrypb.RegionPlan, accepting ...string) {
	for _, c := range p.GetCentres() {
		if !t.everMember(c.GetCode()) {
			t.withdrawProposals(c, p.GetClass())
		}

		for _, holder := range c.GetHolders() {
			a := proto.CloneOf(RegionAgreement(t.agreementsBetween(c.GetCode(), holder), p.GetClass(), t.meta.now))
			if a == nil {
				a = &registrypb.Agreement{Owner: c.GetCode(), Holder: holder, Class: p.GetClass()}
				a.Id = t.freeAgreementID(a)
				t.fileAgreement(a)
			}

			now := max(t.meta.now, 1)
			if a.GetOwnerApprovedAtMillis() == 0 && slices.Contains(accepting, a.GetOwner()) {
				a.OwnerApprovedAtMillis = now
			}
			if a.GetHolderApprovedAtMillis() == 0 && slices.Contains(accepting, a.GetHolder()) {
				a.HolderApprovedAtMillis = now
			}
			t.store(key(keyAgreement, a.GetId()), a)
		}
	}
}

// withdrawProposals ends what earlier plans have proposed for a centre that has not joined yet, unless this one names the same holder.
func (t *tx) withdrawProposals(c *registrypb.RegionCentre, class string) {
	var holders []string
	prefix := key(keyParties, c.GetCode())
	err := t.scan(prefix, nil, func(k, _ []byte) (bool, error) {
		holders = append(holders, string(bytes.TrimPrefix(k, prefix)))
		return true, nil
	})
	if err != nil {
		halt("read the state", err)
	}

	for _, holder := range holders {
		for _, a := range t.agreementsBetween(c.GetCode(), holder) {
			if isRegionProposal(a, class) && !slices.Contains(c.GetHolders(), holder) {
				a = proto.CloneOf(a)
				a.Ended = true
				t.store(key(keyAgreement, a.GetId()), a)
			}
		}
	}
}

// freeAgreementID names a new agreement after its parties, or as the second direction of a proposal with which it is mutual.
func (t *tx) freeAgreementID(a *registrypb.Agreement) string {
	isFree := func(id string) bool {
		_, taken := t.value(key(keyAgreement, id))
		return !taken && validID(id)
	}

	for _, opposite := range t.agreementsBetween(a.GetHolder(), a.GetOwner()) {
		if id := opposite.GetId() + OppositeSuffix; isRegionProposal(opposite, a.GetClass()) && isFree(id) {
			return id
		}
	}
	for n := 1; ; n++ { // ends, since only so many are taken
		if id := fmt.Sprintf("%s-%s-%d", a.GetOwner(), a.GetHolder(), n); isFree(id) {
			return id
		}
	}
}
