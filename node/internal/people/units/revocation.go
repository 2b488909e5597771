package units

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"time"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// revokeReplaced does the half of a replacement that needs no other centre, since the old credential may be stolen. It returns why the
// other half has failed.
func (s *Service) revokeReplaced(ctx context.Context, req *nodepb.AddRegistrantRequest, why error) error {
	r, err := s.c.Ledger.State().Registrant(req.GetId())
	if err != nil || len(r.GetPublicKey()) == 0 || bytes.Equal(r.GetPublicKey(), req.GetPublicKey()) {
		return why
	}

	if !s.c.Ledger.IsPending(ledger.RevokedCredential, r.GetId(), r.GetCredentialSha256()) {
		if err := s.revoke(ctx, r); err != nil {
			return errors.Join(err, why)
		}
	}
	return message.New("unit.credential_revoked", "name", r.GetId()).Wrap(why)
}

// revoke gives a registrant keys that nobody has, which members of every release can apply. They end now, so officers are reminded.
func (s *Service) revoke(ctx context.Context, r *registrypb.Registrant) (err error) {
	if r.PublicKey, _, err = ed25519.GenerateKey(nil); err != nil {
		return err
	}
	r.CredentialSha256, r.CredentialUntilMillis, r.Browsers = registry.RevokedCredential(r.GetCredentialSha256()), time.Now().UnixMilli(), nil
	r.Succeeds = nil // the registry keeps them

	c := &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: r, Replace: true}}}
	return s.c.Ledger.Restrict(ctx, registry.Restriction{Subject: r.GetId(), Command: c})
}
