package witnessing

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A restriction that waits for a quorum would be lost with its disk, or with a return to a snapshot. So each member in reach keeps a
// copy, and shows it to the centre's server with every exchange, until that server says that it is no longer needed.

const (
	// maxRestrictionBytes bounds what a member keeps for one centre, so that it fits into an exchange. A block has about 2 KiB.
	maxRestrictionBytes = 1 << 20

	restrictionsAtOnce = 200
)

func centreOf(serverID string) string {
	code, _, _ := strings.Cut(serverID, "-")
	return code
}

func namesOf(all []*nodepb.SignedRestriction) (names []string) {
	for _, x := range all {
		names = append(names, x.GetName())
	}
	return names
}

func (s *Service) restrictionStatement(x *nodepb.SignedRestriction) []byte {
	return fmt.Appendf(nil, "dengbei/restriction/v1\nnetwork %s\ncentre %s\nname %q\ncontent %x\n",
		s.c.Origin, s.c.Node.Centre, x.GetName(), sha256.Sum256(x.GetContent()))
}

// ShareRestrictions gives the members in reach the waiting restrictions that they lack, and has them drop those that are settled.
func (s *Service) ShareRestrictions(ctx context.Context) {
	keys, err := s.c.Keys.Signing()
	if err != nil { // a stopped server lists them instead
		return
	}

	var waiting []*nodepb.SignedRestriction
	for _, f := range s.c.Outbox.RestrictionFiles() {
		x := &nodepb.SignedRestriction{Name: f.Name, Content: f.Content}
		x.Signature = ed25519.Sign(keys.Receipt, s.restrictionStatement(x))
		waiting = append(waiting, x)
	}

	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	var sending sync.WaitGroup
	members, _ := s.memberIDs()
	for _, id := range members {
		if id != s.c.ServerID {
			sending.Go(func() { s.shareWith(ctx, id, waiting) })
		}
	}
	sending.Wait()
}

func (s *Service) shareWith(ctx context.Context, id string, waiting []*nodepb.SignedRestriction) {
	var theirs []string
	s.note(id, func(w *witness) { theirs = w.restrictions })

	req := &nodepb.KeepRestrictionsRequest{}
	for _, x := range waiting {
		if !slices.Contains(theirs, x.GetName()) && len(req.Add) < restrictionsAtOnce {
			req.Add = append(req.Add, x)
		}
	}
	for _, name := range theirs {
		if s.c.Outbox.IsSettled(name) {
			req.Drop = append(req.Drop, name)
		}
	}
	if len(req.Add)+len(req.Drop) == 0 {
		return
	}

	client, err := s.client(id)
	if err != nil {
		return
	}
	reply, err := client.KeepRestrictions(ctx, req)
	if err != nil { // the next round tries again
		s.c.Log.Debug("a member does not keep this centre's restrictions", "centre", id, "err", err)
		return
	}
	s.note(id, func(w *witness) { w.restrictions = reply.GetNames() })
}

// takeBack puts in force what a member keeps for this centre, and this server does not know.
func (s *Service) takeBack(id string, shown []*nodepb.SignedRestriction) {
	s.note(id, func(w *witness) { w.restrictions = namesOf(shown) })

	for _, x := range shown {
		if s.c.Outbox.KnowsRestriction(x.GetName()) || !s.isOfThisCentre(x) {
			continue
		}
		if err := s.c.Outbox.TakeBack(ledger.RestrictionFile{Name: x.GetName(), Content: x.GetContent()}); err != nil {
			s.c.Log.Warn("a restriction that a member keeps was not stored", "centre", id, "err", err)
		}
	}
}

// isOfThisCentre accepts the keys of lost servers too. A replica that does not know them yet is shown the restriction again.
func (s *Service) isOfThisCentre(x *nodepb.SignedRestriction) bool {
	statement := s.restrictionStatement(x)
	signedBy := func(key []byte) bool {
		return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, statement, x.GetSignature())
	}

	members, _ := s.c.Ledger.State().AllMembers()
	return slices.ContainsFunc(members, func(m *registrypb.Member) bool {
		return m.GetCode() == s.c.Node.Centre && (signedBy(m.GetReceiptKey()) || slices.ContainsFunc(m.GetFormerReceiptKeys(), signedBy))
	})
}

// serversWithRestrictions returns the servers of a server's centre, lost ones too, for which this member keeps some.
func (s *Service) serversWithRestrictions(serverID string) (ids []string) {
	for id, k := range s.kept.now.Load().Servers {
		if len(k.Restrictions) > 0 && centreOf(id) == centreOf(serverID) {
			ids = append(ids, id)
		}
	}
	return ids
}

// restrictionsOf returns what this member keeps for a server's centre, oldest first.
func (s *Service) restrictionsOf(serverID string) (all []*nodepb.SignedRestriction) {
	for _, id := range s.serversWithRestrictions(serverID) {
		all = append(all, s.kept.of(id).Restrictions...)
	}
	slices.SortFunc(all, func(x, y *nodepb.SignedRestriction) int { return strings.Compare(x.GetName(), y.GetName()) })
	return all
}

// ownersOfRestrictions returns the servers to which this member has something to give back. A new one may never ask it.
func (s *Service) ownersOfRestrictions() (ids []string) {
	for _, m := range s.c.Members.Active() {
		if id := registry.MemberID(m); len(s.serversWithRestrictions(id)) > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// KeepRestrictions implements [nodepb.WitnessingServer]. What exceeds the bound is not kept, which the reply shows.
func (s Server) KeepRestrictions(ctx context.Context, req *nodepb.KeepRestrictionsRequest) (*nodepb.KeepRestrictionsReply, error) {
	caller := rpc.CallerOf(ctx).Subject.ServerID()
	for _, x := range req.GetAdd() {
		if x.GetName() == "" || len(x.GetSignature()) != ed25519.SignatureSize {
			return nil, fmt.Errorf("restriction without a name or a signature: %w", rpc.ErrInvalid)
		}
		x.ProtoReflect().SetUnknown(nil)
	}

	var failed []error
	if len(req.GetDrop()) > 0 {
		dropped := func(x *nodepb.SignedRestriction) bool { return slices.Contains(req.GetDrop(), x.GetName()) }
		for _, id := range s.serversWithRestrictions(caller) {
			failed = append(failed, s.kept.change(id, func(k *kept) { k.Restrictions = slices.DeleteFunc(slices.Clone(k.Restrictions), dropped) }))
		}
	}
	if len(req.GetAdd()) > 0 {
		failed = append(failed, s.kept.change(caller, func(k *kept) {
			k.Restrictions = slices.Concat(k.Restrictions, fitting(req.GetAdd(), s.restrictionsOf(caller)))
		}))
	}
	return &nodepb.KeepRestrictionsReply{Names: namesOf(s.restrictionsOf(caller))}, errors.Join(failed...)
}

// fitting returns the offered restrictions that are new, as far as there is room beside the known ones.
func fitting(offered, known []*nodepb.SignedRestriction) (fit []*nodepb.SignedRestriction) {
	room, names := maxRestrictionBytes, map[string]bool{}
	for _, x := range known {
		room, names[x.GetName()] = room-proto.Size(x), true
	}

	for _, x := range offered {
		if size := proto.Size(x); !names[x.GetName()] && size <= room {
			fit, room, names[x.GetName()] = append(fit, x), room-size, true
		}
	}
	return fit
}
