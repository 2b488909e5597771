package cluster

import (
	"crypto/x509"
	"fmt"
	"slices"

	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// VerifyNotice checks the CA's signature on a loss notice. successors may have later CAs than this replica knows, in DER and newest first.
func (s *Service) VerifyNotice(notice *registrypb.LossNotice, successors []byte) error {
	if err := FollowCA(s.ledger.State(), s.trust); err != nil {
		return err
	}
	chain, err := x509.ParseCertificates(successors)
	if err != nil {
		return fmt.Errorf("CA of the loss notice: %w: %w", rpc.ErrInvalid, err)
	}

	ca := s.trust.CA()
	for i := slices.IndexFunc(chain, ca.Equal) - 1; i >= 0 && chain[i].IsCA && chain[i].CheckSignatureFrom(ca) == nil; i-- {
		ca = chain[i]
	}
	if ca.CheckSignature(x509.ECDSAWithSHA256, registry.LossStatement(s.network.GetOrigin(), notice), notice.GetSignature()) != nil {
		return fmt.Errorf("loss notice: %w", registry.ErrSignature)
	}
	return nil
}
