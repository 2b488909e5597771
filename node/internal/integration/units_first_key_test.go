package integration

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func TestFirstKeyOfAUnitWithRecordsTakesTwo(t *testing.T) {
	const archive = "330000/archive"
	h := newHoldings(t, 1)
	h.register()
	browsers, registrar := units.BrowsersServer{Service: h.Units}, h.Caller(t, "registrar", identity.Registrar)
	wantReview := func(unit string, want bool) {
		t.Helper()
		for _, c := range []rpc.Call{{Request: &nodepb.AddRegistrantRequest{Id: unit}}, {Request: &nodepb.InviteBrowserRequest{Unit: unit}}} {
			if c.Caller = rpc.CallerOf(registrar); h.Units.AsksForKeyToRecords(c) != want {
				t.Errorf("%T for %s takes two officers: %t; want %t", c.Request, unit, !want, want)
			}
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	public, _ := key.PublicKey.Bytes() // the key is valid

	wantReview(archive, false)
	early, err := browsers.Invite(registrar, &nodepb.InviteBrowserRequest{Unit: archive, Name: "档案馆"})
	must(t, err)
	h.importAll()
	wantReview(archive, true)
	wantReview("330000/new", false)
	if _, err := browsers.Enrol(t.Context(), &nodepb.EnrolBrowserRequest{Code: early.GetSecret(), PublicKey: public}); !errors.Is(err, registry.ErrInvitation) {
		t.Errorf("enrolment with one officer's code from before the import: %v; want a refusal", err)
	}

	approved, err := browsers.Invite(registrar, &nodepb.InviteBrowserRequest{Unit: archive})
	must(t, err, errorOf(browsers.Enrol(t.Context(), &nodepb.EnrolBrowserRequest{Code: approved.GetSecret(), PublicKey: public})))
}
