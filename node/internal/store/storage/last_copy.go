package storage

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/replication"
	"dengbei/replication/replicationpb"
)

const (
	// Before a copy is given up, another one is listed and shows so many pieces, within this time.
	proofLeaves  = 4
	proofTimeout = time.Minute
)

// Replaceable returns an error unless another centre has all that this one has of a repository, and proves it now. The registry
// takes hours to learn of a fire, and weeks to learn of a missing file.
func (s *Service) Replaceable(ctx context.Context, id string) error {
	own, errOwn := s.localCopy(id)
	sequence, err := s.promised(own)
	if err := errors.Join(errOwn, err); err != nil || sequence == 0 {
		return err
	}
	standings, err := s.ledger.State().CopyStandings(id)
	if err != nil {
		return err
	}

	var unproven []string
	for _, c := range standings {
		// A recovered owner may not have reported yet, but it can prove its copy.
		if c.Centre == s.cfg.Centre || !c.Replaces(sequence) && c.Fault != registry.CopyUnconfirmed {
			continue
		}
		if own.role == copyLeft && c.Fault == "" { // it is not needed, and nobody answers its audits
			return nil
		}

		err := s.prove(ctx, id, c)
		if err == nil {
			return nil
		}
		s.log.Warn("a copy is not proven", "repository", id, "peer", c.Centre, "err", err)
		unproven = append(unproven, c.Centre)
	}

	if len(unproven) == 0 {
		return message.New("copy.last", "repository", id)
	}
	return message.New("copy.not_shown", "centres", strings.Join(unproven, " or "), "repository", id)
}

// replacements returns the copies elsewhere for which this centre may give up its copy of a backup.
func (s *Service) replacements(id string, sequence uint64) ([]registry.CopyStanding, error) {
	all, err := s.ledger.State().CopyStandings(id)
	return slices.DeleteFunc(all, func(c registry.CopyStanding) bool { return c.Centre == s.cfg.Centre || !c.Replaces(sequence) }), err
}

// prove has a centre compare its copy with the registry, and audits it.
func (s *Service) prove(ctx context.Context, id string, c registry.CopyStanding) error {
	ctx, cancel := context.WithTimeout(ctx, proofTimeout)
	defer cancel()
	member, err := s.ledger.State().Member(c.Centre)
	if err != nil {
		return err
	}
	conn, err := s.holdings.Conn(registry.MemberID(member))
	if err != nil {
		return err
	}

	reply, err := nodepb.NewTransportClient(conn).Progress(ctx, &nodepb.ProgressRequest{Compare: id})
	if err != nil {
		return err
	}
	if older := reply.Complete == nil; !reply.GetComplete() && (!older || c.Fault != "") {
		return errIncomplete
	}

	set, gap, err := s.repos.ExpectedAt(ctx, id, cmp.Or(c.Whole, math.MaxUint64))
	if err := errors.Join(err, gap); err != nil {
		return err
	}
	source := replication.Source{ServerID: registry.MemberID(member), Client: replicationpb.NewTransferClient(conn)}
	for _, leaf := range set.Draw([]byte(rand.Text()), proofLeaves) {
		if err := replication.Audit(ctx, source, id, leaf); err != nil {
			return err
		}
	}
	return nil
}
