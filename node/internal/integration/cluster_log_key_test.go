package integration

import (
	"encoding/base64"
	"errors"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A lost voter's revocation starts a rotation, which may be committed while its replacement enrols.
func TestVoterWithoutTheNextLogKeyDrawsAnother(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.BeginLog(t)
	origin, own := c.Network.GetOrigin(), c.Network.GetMember()
	skey, missed, undrawn := tlog.GenerateLogKey(origin)
	text, unsigned := tlog.SignStatement(skey, registry.LogKeyStatement(origin, missed))
	signature, undecoded := base64.StdEncoding.DecodeString(text)
	earlier, unread := c.Cluster.LogKeys()
	sealed, unsealed := identity.Seal([]byte(earlier), c.Keys.Own().Recipient())
	_, err := c.Ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_RotateLogKey{RotateLogKey: &registrypb.RotateLogKey{
		Vkey: missed, Signature: signature, Copies: []*registrypb.LogKeyCopy{{Code: own.GetCode(), Serial: own.GetSerial(), Sealed: sealed}},
	}}})
	if err := errors.Join(undrawn, unsigned, undecoded, unread, unsealed, err, c.Cluster.TendKeysOnce(t.Context()), c.Cluster.TendKeysOnce(t.Context())); err != nil {
		t.Fatal(err)
	}
	if m, err := c.Ledger.State().Member(own.GetCode()); m.GetLogVkey() == "" || m.GetLogVkey() == missed {
		t.Errorf("the voter has confirmed %q: %v", m.GetLogVkey(), err)
	}
}
