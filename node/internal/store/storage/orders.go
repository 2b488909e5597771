package storage

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/orderhandoff"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// countersignTimeout bounds the question to one centre.
const countersignTimeout = 20 * time.Second

// NewOrderID returns the ID of an order that has no appraisal.
func NewOrderID() []byte {
	id := make([]byte, tlog.SeedSize)
	rand.Read(id)
	return id
}

func orderCommand(c *registrypb.ReleaseRecords) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: c}}
}

// Issue dates and signs a deletion order of this centre, has it countersigned, and registers it. Of its terms the caller sets the
// reason, and the holder of a surplus copy.
func (s *Service) Issue(ctx context.Context, c *registrypb.ReleaseRecords) (err error) {
	if err := s.ledger.CheckDestruction(); err != nil {
		return err
	}
	reason := c.GetTerms().GetReason()
	if err := s.ledger.CheckDecisions(s.cfg.Centre); err != nil && reason != registrypb.OrderReason_ORDER_REASON_PURGE {
		return err
	}

	if err := s.ledger.CheckHolds(ctx, c); err != nil {
		return err
	}
	c.Authority, c.Terms.IssuedAtMillis = s.cfg.Centre, s.ledger.Date().UnixMilli()
	if c.Signature, err = s.keys.SignNow(s.ledger.State(), func(origin string) []byte { return registry.OrderStatement(origin, c) }); err != nil {
		return err
	}
	if err := s.countersign(ctx, c); err != nil {
		return err
	}
	if reason != registrypb.OrderReason_ORDER_REASON_SURPLUS_COPY {
		if err := s.repos.noteIssued(c.GetManifest()); err != nil {
			return err
		}
	}
	if IsDestruction(&registrypb.Release{Terms: c.GetTerms()}) {
		if err := s.handOff(ctx, c); err != nil {
			return err
		}
	}
	_, err = s.ledger.ProposeOne(ctx, orderCommand(c))
	return err
}

// handOff lets an order finish without this node. One holder is enough, as for the rewritten files of a purge.
func (s *Service) handOff(ctx context.Context, c *registrypb.ReleaseRecords) error {
	r, err := s.ledger.State().Repository(c.GetManifest().GetRepository())
	if err != nil {
		return err
	}
	centres, errHolders := s.repos.Fetcher.Centres(r)
	document, err := s.repos.Document(ctx, r.GetId(), c.GetManifest().GetDigest())
	if err := errors.Join(errHolders, err); err != nil {
		return err
	}

	if errSend := orderhandoff.Send(ctx, s.holdings.Conn, centres.Likely, document); errSend != nil {
		s.log.Warn("no holder has taken the document of an order in advance", "repository", r.GetId(), "err", errSend)

		able, err := s.ableToKeep(r, centres.Likely)
		if err != nil {
			return err
		}
		if len(able) > 0 {
			return message.New("deletion.awaits_holder", "centres", strings.Join(able, ", ")).Wrap(rpc.ErrState)
		}
	}
	return s.holdings.Handoff.Sign(c)
}

// ableToKeep returns the codes of those of some members that an order waits for: they get what is new.
func (s *Service) ableToKeep(r *registrypb.Repository, serverIDs []string) (codes []string, _ error) {
	holders, err := s.Behind(r, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	for _, id := range serverIDs {
		m, err := s.ledger.State().MemberByServerID(id)
		if err != nil {
			return nil, err
		}
		if slices.Contains(holders, m.GetCode()) {
			codes = append(codes, m.GetCode())
		}
	}
	return codes, nil
}

// countersign adds the countersignature to an order that needs one.
func (s *Service) countersign(ctx context.Context, c *registrypb.ReleaseRecords) error {
	able, person, err := s.countersigners(c)
	switch {
	case err != nil:
		return err
	case len(able) == 0 && person:
		return s.CheckGuardian()
	case len(able) == 0:
		return s.checkCountersigner(c.GetTerms().GetReason())
	}

	req := &nodepb.CountersignRequest{}
	if req.Order, err = proto.Marshal(c); err == nil && person {
		req.Document, err = s.repos.Document(ctx, c.GetManifest().GetRepository(), c.GetManifest().GetDigest())
	}
	if err != nil {
		return err
	}
	var failed []error
	var deciding []string
	for _, m := range able {
		switch reply, err := s.askCountersignature(ctx, registry.MemberID(m), req); {
		case err != nil:
			failed = append(failed, fmt.Errorf("centre %s has not countersigned the order (会签): %w", m.GetCode(), err))
		case reply.GetWaits():
			deciding = append(deciding, m.GetCode())
		default:
			c.Terms.Countersigner, c.Terms.Countersignature, c.Terms.AgreedBy = m.GetCode(), reply.GetSignature(), reply.GetAgreedBy()
			return nil
		}
	}
	if len(deciding) > 0 {
		centres := strings.Join(deciding, " or ")
		if c.GetTerms().GetPurge() != nil {
			return message.New("deletion.purge_awaits_person", "centres", centres).Wrap(ErrAwaitsPerson)
		}
		return message.New("deletion.awaits_person", "centres", centres).Wrap(ErrAwaitsPerson)
	}
	return errors.Join(failed...)
}

func (s *Service) askCountersignature(ctx context.Context, serverID string, req *nodepb.CountersignRequest) (*nodepb.CountersignReply, error) {
	conn, err := s.holdings.Conn(serverID)
	if err != nil {
		return nil, err
	}
	offset, err := orderhandoff.SendBeginning(ctx, conn, req.GetDocument())
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, countersignTimeout)
	defer cancel()
	rest := &nodepb.CountersignRequest{Order: req.GetOrder(), Document: req.GetDocument()[offset:], Offset: uint64(offset)}
	return nodepb.NewOrdersClient(conn).Countersign(ctx, rest)
}

// Has reports whether the repository's registered set has a file.
func (w *Rewriter) Has(name string) bool {
	_, ok := w.own.set.File(name)
	return ok
}

// ReportOf returns the name of a record's inspection report, which goes with a purge, if the set has it.
func (w *Rewriter) ReportOf(rec *registrypb.Record) []string {
	report, err := digest.FromBytes(digest.SHA256, rec.GetContent().GetSealedReport())
	if err != nil || !w.Has(filestore.DocumentName(report)) {
		return nil
	}
	return []string{filestore.DocumentName(report)}
}

// OrdersServer countersigns other centres' deletion orders.
type OrdersServer struct {
	nodepb.UnimplementedOrdersServer
	*Service
}

// Countersign implements [nodepb.OrdersServer].
func (s OrdersServer) Countersign(ctx context.Context, req *nodepb.CountersignRequest) (*nodepb.CountersignReply, error) {
	c := &registrypb.ReleaseRecords{}
	if err := proto.Unmarshal(req.GetOrder(), c); err != nil {
		return nil, fmt.Errorf("order of %d bytes: %w: %w", len(req.GetOrder()), rpc.ErrInvalid, err)
	}
	if caller := rpc.CallerOf(ctx).Subject.Code; caller != c.GetAuthority() {
		return nil, fmt.Errorf("centre %s asks for an order of %.12q: %w", caller, c.GetAuthority(), rpc.ErrDenied)
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // a hold may be new
		return nil, err
	}
	if err := s.ledger.CheckHolds(ctx, c); err != nil {
		return nil, err
	}
	state := s.ledger.State()
	able, person, err := s.countersigners(c)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(able, func(m *registrypb.Member) bool { return m.GetCode() == s.cfg.Centre }) {
		return nil, fmt.Errorf("centre %s does not countersign this order of %s: %w", s.cfg.Centre, c.GetAuthority(), rpc.ErrDenied)
	}
	if err := state.CheckOrder(c, s.ledger.Clock().UnixMilli()); err != nil {
		return nil, err
	}
	if s.comesEarly(&registrypb.Release{Id: c.GetId(), Authority: c.GetAuthority(), Terms: c.GetTerms()}) {
		return nil, fmt.Errorf("by the clock of centre %s: %w", s.cfg.Centre, registry.ErrDisposalWaits)
	}
	c.Terms.AgreedBy = "" // that is not for the caller to say
	if person {
		document, err := s.holdings.Handoff.Join(c.GetAuthority(), req.GetOffset(), req.GetDocument())
		if err != nil {
			return nil, err
		}
		if c.Terms.AgreedBy, err = s.agreedBy(c, document); err != nil {
			return nil, err
		} else if c.GetTerms().GetAgreedBy() == "" {
			return &nodepb.CountersignReply{Waits: true}, nil
		}
	}
	signature, err := s.keys.SignNow(state, func(origin string) []byte { return registry.CountersignatureStatement(origin, s.cfg.Centre, c) })
	if err != nil {
		return nil, err
	}
	s.log.Info("deletion order countersigned", "centre", c.GetAuthority(), "repository", c.GetManifest().GetRepository())
	return &nodepb.CountersignReply{Signature: signature, AgreedBy: c.GetTerms().GetAgreedBy()}, nil
}
