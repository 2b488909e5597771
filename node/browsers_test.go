package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/people/browserkey"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

func TestBrowserSessionIsBoundToKeyUnitAddressAndTime(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	browsers, registrar := units.BrowsersServer{Service: c.services.Units}, c.Caller(t, "registrar", identity.Registrar)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	public, _ := key.PublicKey.Bytes() // the key is valid
	invitation, err := browsers.Invite(registrar, &nodepb.InviteBrowserRequest{Unit: "330000/fang-zhi", Name: "方志办"})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // as after a lost reply
		if _, err := browsers.Enrol(t.Context(), &nodepb.EnrolBrowserRequest{Code: invitation.GetSecret(), PublicKey: public}); err != nil {
			t.Fatal(err)
		}
	}
	office := netip.MustParseAddr("192.0.2.1")
	session := func(unit string, left time.Duration) string {
		s := browserkey.Session{ShortName: unit, Until: time.Now().Add(left)}
		sum := sha256.Sum256(s.Statement(office))
		sigR, sigS, err := ecdsa.Sign(rand.Reader, key, sum[:])
		if err != nil {
			t.Fatal(err)
		}
		s.Signature = append(sigR.FillBytes(make([]byte, 32)), sigS.FillBytes(make([]byte, 32))...)
		return s.Secret()
	}
	for _, tt := range []struct {
		name string
		give rpc.Arrival
		want error
	}{
		{"as signed", rpc.Arrival{Secret: session("fang-zhi", time.Hour), From: office}, nil},
		{"from another address", rpc.Arrival{Secret: session("fang-zhi", time.Hour), From: office.Next()}, account.ErrSession},
		{"for another unit", rpc.Arrival{Secret: session("unit", time.Hour), From: office}, account.ErrSession},
		{"expired", rpc.Arrival{Secret: session("fang-zhi", -time.Hour), From: office}, account.ErrSession},
		{"expired during an upload", rpc.Arrival{Secret: session("fang-zhi", -time.Hour), From: office, Lasting: true}, nil},
		{"valid for too long", rpc.Arrival{Secret: session("fang-zhi", 24*time.Hour), From: office}, account.ErrSession},
	} {
		p, err := c.admit(t.Context(), tt.give)
		if !errors.Is(err, tt.want) || (err == nil) != (p.Subject.Account == "fang-zhi" && p.Subject.Has(identity.Registrant)) {
			t.Errorf("%s: admit = %v, %v; want error %v", tt.name, p.Subject, err, tt.want)
		}
	}

	for _, line := range [][2]string{{"POST", "enrol"}, {"POST", "session"}, {"POST", "browsers"}, {"POST", "api/v1/uploads"}, {"PATCH", "api/v1/uploads/0"}} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(line[0], "/unit/"+line[1], nil)
		r.Header.Set("Sec-Fetch-Site", "cross-site")
		if c.webHandler().ServeHTTP(w, r); w.Code != http.StatusForbidden {
			t.Errorf("%s from another site: status %d; want 403", line, w.Code)
		}
	}
}
