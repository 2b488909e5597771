package region

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// checkPlan refuses one that this centre could not register now.
func (s *Service) checkPlan(ctx context.Context, p *registrypb.RegionPlan) error {
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	if err := s.c.Ledger.Check(s.command(&registrypb.Region{Plan: p})); err != nil {
		return err
	}

	protection, err := s.c.Ledger.State().Protection()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(protection.GetClasses(), func(c *registrypb.ProtectionClass) bool { return c.GetName() == p.GetClass() }) {
		return message.New("region.no_class", "value", shown(p.GetClass())).Wrap(rpc.ErrInvalid)
	}

	if len(registry.Invitees(p)) == 0 {
		return nil
	}
	if err := cluster.CheckValidity(p.GetValidSeconds()); err != nil || !s.hasCA() {
		return err
	}
	return s.c.Cluster.CheckCA(ctx)
}

func (s *Service) hasCA() bool {
	return s.c.Cluster.CAHolder() == registry.ServerID(s.c.Centre, s.c.Serial)
}

func (s *Service) command(r *registrypb.Region) *registrypb.Command {
	r.Superior, r.Serial = s.c.Centre, s.c.Serial
	return &registrypb.Command{Kind: &registrypb.Command_PutRegion{PutRegion: r}}
}

// Describe registers a plan, and returns its tokens. If the reply is lost they are lost too, and the plan is described again.
func (s Server) Describe(ctx context.Context, req *nodepb.DescribeRegionRequest) (*nodepb.DescribeRegionReply, error) {
	p := req.GetPlan()
	if err := s.checkPlan(ctx, p); err != nil {
		return nil, err
	}

	var id [8]byte
	rand.Read(id[:])
	r, tokens := &registrypb.Region{Id: hex.EncodeToString(id[:]), Plan: p}, []*nodepb.RegionToken{}
	for _, c := range registry.Invitees(p) {
		token, err := s.newToken(ctx, c.GetCode())
		if err != nil {
			return nil, fmt.Errorf("token for %s: %w", c.GetCode(), err)
		}
		hash := token.SecretHash()
		r.TokenSha256 = append(r.TokenSha256, hash[:])
		tokens = append(tokens, &nodepb.RegionToken{Code: c.GetCode(), Token: token.String()})
	}

	if _, err := s.c.Ledger.ProposeOne(ctx, s.command(r)); err != nil {
		return nil, err
	}
	if len(tokens) > 0 && s.hasCA() {
		if err := s.grant(ctx, r); err != nil {
			return nil, err
		}
	}

	status, err := s.statusOf(s.c.Centre)
	if err != nil {
		return nil, err
	}
	hasJoined := func(t *nodepb.RegionToken) bool { // since the review was prepared, so that its token is of no use
		return slices.ContainsFunc(status.GetRows(), func(x *nodepb.RegionRow) bool { return x.GetCode() == t.GetCode() && x.GetState() == "member" })
	}
	return &nodepb.DescribeRegionReply{Tokens: slices.DeleteFunc(tokens, hasJoined), Region: status}, nil
}

// newToken returns one that leads a centre to the node with the CA.
func (s *Service) newToken(ctx context.Context, code string) (identity.Token, error) {
	if s.hasCA() {
		ca, err := s.c.Cluster.CA(ctx)
		if err != nil {
			return identity.Token{}, err
		}
		return s.c.Cluster.NewToken(code, ca.Cert)
	}

	state := s.c.Ledger.State()
	network, err := state.Network()
	if err != nil {
		return identity.Token{}, err
	}
	holder, err := state.MemberByServerID(network.GetCaHolder())
	if err != nil {
		return identity.Token{}, err
	}
	return identity.NewToken(network.GetName(), code, sha256.Sum256(network.GetCaCertificate()), holder.GetPeerAddress())
}
