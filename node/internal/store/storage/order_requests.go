package storage

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// The countersigner keeps the order of a guarded centre as a request until one of its officers decides. The owner then asks again.

// ErrAwaitsPerson is returned for an order to which nobody at the countersigning centre has agreed yet.
var ErrAwaitsPerson = fmt.Errorf("%w", rpc.ErrState)

// maxRequests bounds the open requests of one centre. More are refused, and push none out.
const maxRequests = 32

// overheadBytes is what trees, index files and item lists may add to a request before it counts as excessive.
const overheadBytes = 1 << 20

// countersigners returns the members of which one has to countersign an order, and whether a person there has to agree.
func (s *Service) countersigners(c *registrypb.ReleaseRecords) (able []*registrypb.Member, person bool, err error) {
	state := s.ledger.State()
	g, err := state.Guard(c.GetAuthority())
	if err != nil {
		return nil, false, err
	}
	if err := s.Objection(c.GetAuthority(), c.GetId()); err != nil {
		return nil, false, err
	}
	if !registry.Guarded(g) || !IsDestruction(&registrypb.Release{Terms: c.GetTerms()}) {
		able, err = state.Countersigners(c.GetAuthority(), c.GetTerms().GetReason())
		return able, false, err
	}
	var p *registrypb.Purge
	if terms := c.GetTerms().GetPurge(); terms != nil {
		if p, err = state.Purge(terms.GetSeq()); err != nil {
			return nil, false, err
		}
	}
	able, err = state.Guardians(c.GetAuthority(), p, s.ledger.Clock().UnixMilli())
	return able, true, err
}

// CheckGuardian returns an error matching [ErrAwaitsPerson] while this centre's disposals and purges wait because its guardian is gone.
func (s *Service) CheckGuardian() error {
	why, err := s.ledger.AbsentGuardian(s.cfg.Centre)
	if why == nil {
		return err
	}
	return why.Wrap(ErrAwaitsPerson)
}

// checkCountersigner refuses an order for which there is no countersigner only because that centre is being replaced.
func (s *Service) checkCountersigner(reason registrypb.OrderReason) error {
	state := s.ledger.State()
	network, errNetwork := state.Network()
	awaited, err := state.BeingReplaced()
	if err := errors.Join(errNetwork, err); err != nil {
		return err
	}
	if reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL && network.GetCountersignDisposalSinceMillis() == 0 {
		return nil
	}

	for _, m := range awaited {
		if m.GetVoter() || state.Divisions().Supervises(m.GetCode(), s.cfg.Centre) {
			return message.New("deletion.guardian_replaced", "centre", m.GetCode()).Wrap(rpc.ErrState)
		}
	}
	return nil
}

// Objection returns an error matching [rpc.ErrState] if a centre's orders are stopped, or the appraisal or block id, if any, was refused.
func (s *Service) Objection(centre string, id []byte) error {
	g, err := s.ledger.State().Guard(centre)
	if stops := g.GetStops(); len(stops) > 0 {
		return message.New("deletion.stopped", "holder", stops[0].GetBy(), "centre", centre).Wrap(rpc.ErrState)
	}
	if err != nil || id == nil {
		return err
	}
	decisions, err := s.ledger.State().GuardDecisions(centre, id)
	if len(decisions) > 0 && decisions[0].GetKind() == registrypb.GuardStep_REFUSE {
		return message.New("deletion.refused", "centre", decisions[0].GetBy()).Wrap(rpc.ErrState)
	}
	return err
}

// scopeOf returns the digest of what a person agrees to. It leaves out date and manifest, which change while she decides.
func scopeOf(origin string, c *registrypb.ReleaseRecords, doc manifest.Document) string {
	c = proto.CloneOf(c)
	c.Terms.IssuedAtMillis, c.Manifest.Digest = 0, nil
	h := sha256.New()
	h.Write(registry.OrderStatement(origin, c))
	for _, name := range doc.Released {
		fmt.Fprintf(h, "file %s\n", name)
	}
	fmt.Fprintf(h, "bytes %d\n", doc.ReleasedBytes)
	return hex.EncodeToString(h.Sum(nil))
}

// onlyReleases checks that the document of an order takes out just what the registered sizes before and after it say.
func onlyReleases(doc manifest.Document, before, after *registrypb.Manifest) error {
	if len(doc.Added) > 0 || before.GetFiles() < after.GetFiles() || before.GetSizeBytes() < after.GetSizeBytes() ||
		uint64(len(doc.Released)) != before.GetFiles()-after.GetFiles() || uint64(doc.ReleasedBytes) != before.GetSizeBytes()-after.GetSizeBytes() {
		return fmt.Errorf("an order about %s releases other amounts than it declares: %w", after.GetRepository(), registry.ErrSignature)
	}
	return nil
}

// agreedBy returns the officer here who has agreed to a checked order. If none has, it keeps the order as a request.
func (s *Service) agreedBy(c *registrypb.ReleaseRecords, document []byte) (string, error) {
	r, err := s.measure(c, document)
	if err != nil {
		return "", err
	}
	if d, err := s.decisionOn(r); err != nil || d != nil {
		return d.GetOfficer(), errors.Join(err, s.Objection(r.GetCentre(), r.GetOrder()))
	}
	s.requesting.Lock()
	defer s.requesting.Unlock()
	all, agreed, err := s.pendingRequests()
	if err != nil {
		return "", err
	}
	if d, err := s.earlierAgreement(r, all, agreed); err != nil || d != nil {
		return d.GetOfficer(), errors.Join(err, s.Objection(r.GetCentre(), r.GetOrder()))
	}

	if slices.ContainsFunc(all, func(x *nodepb.DeletionRequest) bool { return x.GetId() == r.GetId() }) {
		return "", nil
	}
	all = slices.DeleteFunc(all, func(x *nodepb.DeletionRequest) bool { // its plan was made anew
		return bytes.Equal(x.GetOrder(), r.GetOrder()) && x.GetRepository() == r.GetRepository()
	})
	if len(slices.DeleteFunc(slices.Clone(all), func(x *nodepb.DeletionRequest) bool { return x.GetCentre() != r.GetCentre() })) >= maxRequests {
		return "", message.New("deletion.too_many", "centre", r.GetCentre()).Wrap(rpc.ErrState)
	}
	return "", s.requestsFile().Save(requestFile{append(slices.Concat(agreed, all), r)})
}

// earlierAgreement returns the agreement to a request whose plan another disposal or purge in its repository has overtaken, or nil.
// The new plan has other files, with those that the other one has stored anew. A person sees only records and amounts, so she is asked
// again only if these differ.
func (s *Service) earlierAgreement(r *nodepb.DeletionRequest, open, agreed []*nodepb.DeletionRequest) (*registrypb.GuardStep, error) {
	isRival := func(x *nodepb.DeletionRequest) bool {
		return x.GetRepository() == r.GetRepository() && !bytes.Equal(x.GetOrder(), r.GetOrder())
	}
	hasOvertaken := func(x *registrypb.Release) bool { return IsDestruction(x) && !bytes.Equal(x.GetId(), r.GetOrder()) }

	for _, x := range agreed {
		sameOrder := x.GetRepository() == r.GetRepository() && bytes.Equal(x.GetOrder(), r.GetOrder()) && x.GetAgain() == r.GetAgain()
		sameRecords := slices.Equal(x.GetRecords(), r.GetRecords()) && slices.Equal(x.GetItemRecords(), r.GetItemRecords())
		isLarger := r.GetSizeBytes() > 2*x.GetSizeBytes()+overheadBytes || r.GetExcessive() && !x.GetExcessive()
		if !sameOrder || !sameRecords || isLarger {
			continue
		}

		since, err := s.ledger.State().ReleasesAfter(x.GetRepository(), x.GetAfter())
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(since, hasOvertaken) || slices.ContainsFunc(slices.Concat(open, agreed), isRival) {
			return s.decisionOn(x)
		}
	}
	return nil, nil
}

type requestFile struct {
	Requests []*nodepb.DeletionRequest `json:"requests"`
}

func (s *Service) requestsFile() datadir.WatchedFile[requestFile] {
	return datadir.WatchedFile[requestFile]{
		Path: datadir.OrderRequests.Path(s.cfg), Incidents: s.incidents, Effect: message.New("store.requests_unknown"),
	}
}

// measure describes an order by its document, which is what holders obey.
func (s *Service) measure(c *registrypb.ReleaseRecords, document []byte) (*nodepb.DeletionRequest, error) {
	state, id := s.ledger.State(), c.GetManifest().GetRepository()
	doc, err := manifest.Parse(document)
	if sum := sha256.Sum256(document); err != nil || !bytes.Equal(sum[:], c.GetManifest().GetDigest()) {
		return nil, fmt.Errorf("the order about %s comes without its list of files: %w", id, rpc.ErrInvalid)
	}
	network, errNetwork := state.Network()
	head, errHead := state.Head(id)
	g, errGuard := state.Guard(c.GetAuthority())
	if err := errors.Join(errNetwork, errHead, errGuard, onlyReleases(doc, head, c.GetManifest())); err != nil {
		return nil, err
	}

	// It follows the last revocation, even if the registry's time has stood still since.
	askedAt := max(s.ledger.Now().UnixMilli(), state.NowMillis(), g.GetRevokedAtMillis()+1)
	r := &nodepb.DeletionRequest{
		Id: scopeOf(network.GetOrigin(), c, doc), Centre: c.GetAuthority(), Order: c.GetId(), Repository: id,
		Purge: c.GetTerms().GetPurge() != nil, Purged: c.GetTerms().GetPurge().GetSeq(), AskedAtMillis: askedAt,
		After: head.GetSequence(), Again: registry.OrderedAgain(c.GetTerms()),
		Files: uint64(len(doc.Released)), SizeBytes: uint64(doc.ReleasedBytes), RepositoryFiles: head.GetFiles(), RepositoryBytes: head.GetSizeBytes(),
	}
	if m, err := state.Manifest(id, c.GetRewritten()); err == nil && m.GetSnapshot() == "" {
		r.RewrittenBytes = min(m.GetBytesAdded(), c.GetManifest().GetSizeBytes())
	}
	var whole []uint64
	for _, x := range c.GetRecords() {
		whole = append(whole, x.GetSeq())
	}
	if r.GetPurge() { // also in a repository that has only its item list
		whole = []uint64{r.GetPurged()}
	}
	for i, seq := range slices.Concat(whole, c.GetItemRecords()) {
		rec, err := state.BehindBlock(seq)
		if err != nil {
			return nil, err
		}
		if i < len(whole) {
			r.Records = append(r.Records, rec.GetNumber())
		} else {
			r.ItemRecords = append(r.ItemRecords, rec.GetNumber())
		}
		if hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed()); err == nil { // only a superior can
			_, _, size := hidden.Title()
			r.RecordBytes += size
		}
	}
	r.Excessive = r.GetSizeBytes() > r.GetRewrittenBytes()+r.GetRecordBytes()+r.GetRecordBytes()/10+min(overheadBytes, head.GetSizeBytes()/2)
	return r, nil
}

// decisionOn returns the refusal of a request, or this centre's agreement since the owner's last revocation, or nil.
func (s *Service) decisionOn(r *nodepb.DeletionRequest) (*registrypb.GuardStep, error) {
	g, errGuard := s.ledger.State().Guard(r.GetCentre())
	all, err := s.ledger.State().GuardDecisions(r.GetCentre(), r.GetOrder())
	for _, d := range all {
		agrees := d.GetBy() == s.cfg.Centre && hex.EncodeToString(d.GetScope()) == r.GetId() && d.GetAtMillis() > g.GetRevokedAtMillis()
		if agrees || d.GetKind() == registrypb.GuardStep_REFUSE {
			return d, errGuard
		}
	}
	return nil, errors.Join(errGuard, err)
}

// Requests returns the orders that wait for an officer here, oldest first.
func (s *Service) Requests() ([]*nodepb.DeletionRequest, error) {
	open, _, err := s.pendingRequests()
	return open, err
}

// pendingRequests returns those whose order may still come: the ones that wait for an officer, and the ones to which one has agreed.
func (s *Service) pendingRequests() (open, agreed []*nodepb.DeletionRequest, _ error) {
	file, err := s.requestsFile().Load()
	if err != nil {
		return nil, nil, err
	}

	for _, r := range file.Requests {
		pending, err := s.isPending(r)
		if errors.Is(err, registry.ErrNotFound) || err == nil && !pending {
			continue
		}
		decision, errDecision := s.decisionOn(r)
		switch err := errors.Join(err, errDecision); {
		case err != nil:
			return nil, nil, err
		case decision == nil:
			open = append(open, r)
		case decision.GetKind() == registrypb.GuardStep_AGREE:
			agreed = append(agreed, r)
		}
	}
	return open, agreed, nil
}

func (s *Service) isPending(r *nodepb.DeletionRequest) (bool, error) {
	state := s.ledger.State()
	g, errGuard := state.Guard(r.GetCentre())
	since, err := state.ReleasesAfter(r.GetRepository(), r.GetAfter())
	if err = errors.Join(errGuard, err); err != nil || !registry.Guarded(g) || r.GetAskedAtMillis() <= g.GetRevokedAtMillis() {
		return false, err
	}
	if slices.ContainsFunc(since, func(x *registrypb.Release) bool { return bytes.Equal(x.GetId(), r.GetOrder()) }) {
		return false, nil
	}

	if r.GetPurge() {
		p, err := state.Purge(r.GetPurged())
		unfinished := p.GetPurgedAtMillis() == 0 || r.GetAgain()
		return bytes.Equal(p.GetBlock().GetId(), r.GetOrder()) && p.GetUnblocking() == nil && unfinished, err
	}
	d, err := state.Disposal(r.GetCentre(), r.GetOrder())
	return d.GetStopped() == nil, err
}
