package sso

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/pquerna/otp/totp"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
)

type claims struct {
	Issuer   string `json:"iss"`
	Subject  string `json:"sub"`
	Audience string `json:"aud"`
	Party    string `json:"azp,omitempty"`
	Nonce    string `json:"nonce"`
	Expiry   int64  `json:"exp"`
	Name     string `json:"preferred_username"`
}

// office has two accounts, of which "wang" is linked. Its provider takes a token for a code, any number of times.
type office struct {
	*Server
	t     *testing.T
	key   *ecdsa.PrivateKey
	seeds map[string]string
}

func (o *office) must(errs ...error) {
	o.t.Helper()
	if err := errors.Join(errs...); err != nil {
		o.t.Fatal(err)
	}
}

func newOffice(t *testing.T) *office {
	key, errKey := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	provider := &oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "k", Algorithm: oidc.ES256}}, Algorithms: []string{oidc.ES256}}
	mux := http.NewServeMux()
	mux.Handle("/", provider)
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "a", "id_token": %q}`, r.FormValue("code"))
	})
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	provider.SetIssuer(server.URL)
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.OIDC = config.OIDC{Issuer: server.URL, ClientID: "dengbei", SecretFile: cfg.Path("secret"), CAFile: cfg.Path("root")}
	accounts, err := account.Open(cfg.Path("accounts"), account.Policy(cfg.Accounts))
	o := &office{New(cfg, accounts, slog.New(slog.DiscardHandler)), t, key, map[string]string{}}
	o.must(errKey, err, os.WriteFile(cfg.OIDC.SecretFile, []byte("s"), 0o600), os.WriteFile(cfg.OIDC.CAFile, server.Certificate().Raw, 0o600))
	long := time.Now().AddDate(-1, 0, 0) // the passwords have expired since
	for _, name := range []string{"wang", "zhao"} {
		o.seeds[name], err = accounts.Assign(account.Assignment{Name: name, Role: identity.Registrar}, long)
		o.must(err, accounts.Reset(name, "once", long))
		code, _ := totp.GenerateCode(o.seeds[name], long)
		_, _, err := accounts.SignIn(account.Attempt{Account: name, Password: "once", NewPassword: "a-1" + rand.Text(), Code: code}, long)
		o.must(err)
	}
	o.must(accounts.SetExternal("wang", account.External{Issuer: server.URL, Subject: "1001"}))
	return o
}

// response begins a sign-in, and returns what the browser brings back.
func (o *office) response(change func(*claims)) *nodepb.FinishSignOnRequest {
	begun, err := o.Begin(o.t.Context(), nil)
	to, errURL := url.Parse(begun.GetUrl())
	o.must(err, errURL)
	c := claims{Issuer: o.cfg.OIDC.Issuer, Subject: "1001", Audience: "dengbei", Nonce: to.Query().Get("nonce"), Expiry: time.Now().Unix() + 600, Name: "wang"}
	if change != nil {
		change(&c)
	}
	text, _ := json.Marshal(c)
	return &nodepb.FinishSignOnRequest{Flow: begun.GetFlow(), State: to.Query().Get("state"), Code: oidctest.SignIDToken(o.key, "k", oidc.ES256, string(text))}
}

func TestRedirectAddressIsTheRegisteredOne(t *testing.T) {
	o := newOffice(t)
	for _, tt := range []struct{ advertise, console, want string }{
		{"Dengbei.example:443", "", "https://dengbei.example"},
		{"[2001:DB8::1]:7443", "", "https://[2001:db8::1]:7443"},
		{"dengbei.example:443", "https://dengbei.example:443/console/", "https://dengbei.example:443"},
	} {
		o.cfg.Web.Advertise, o.cfg.OIDC.ConsoleURL = tt.advertise, tt.console
		begun, err := o.Begin(t.Context(), nil)
		to, errURL := url.Parse(begun.GetUrl())
		o.must(err, errURL)
		if got := to.Query().Get("redirect_uri"); got != tt.want+"/console/sign-in/return" {
			t.Errorf("%+v: the redirect address is %s", tt, got)
		}
	}
}

func TestResponsesThatCountForNothing(t *testing.T) {
	o := newOffice(t)
	replayed, otherBrowser, mixedUp := o.response(nil), o.response(nil), o.response(nil)
	otherBrowser.Flow, mixedUp.Issuer = mixedUp.Flow, "https://other.example"
	if who, err := o.Finish(t.Context(), replayed); err != nil || who.GetAccount() != "wang" {
		t.Fatalf("a good response: %v, %v", who, err)
	}
	if who, err := o.Finish(t.Context(), o.response(func(c *claims) { c.Subject = "wang" })); err != nil || who.GetTicket() != "" {
		t.Errorf("somebody with the account's name: %v, %v", who, err)
	}
	bad := map[string]*nodepb.FinishSignOnRequest{
		"replayed": replayed, "of another browser": otherBrowser, "from another provider": mixedUp, "empty": {},
		"wrong issuer":   o.response(func(c *claims) { c.Issuer += "/other" }),
		"expired":        o.response(func(c *claims) { c.Expiry -= 1200 }),
		"wrong audience": o.response(func(c *claims) { c.Audience = "mail" }),
		"wrong party":    o.response(func(c *claims) { c.Party = "mail" }),
		"wrong nonce":    o.response(func(c *claims) { c.Nonce = "" }),
		"no subject":     o.response(func(c *claims) { c.Subject = "" }),
	}
	o.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	bad["forged"] = o.response(nil)
	for name, response := range bad {
		if who, err := o.Finish(t.Context(), response); !errors.Is(err, account.ErrSignIn) {
			t.Errorf("%s: %v, %v", name, who, err)
		}
	}
}

func TestTicketIsOnlyTheFirstFactor(t *testing.T) {
	o := newOffice(t)
	ticket := func() string {
		who, err := o.Finish(t.Context(), o.response(nil))
		o.must(err)
		return who.GetTicket()
	}
	now := time.Now()
	try := func(what, ticket, name, phone string, want error) {
		t.Helper()
		now = now.Add(30 * time.Second)
		code, _ := totp.GenerateCode(o.seeds[phone], now)
		if _, _, err := o.SignIn(ticket, account.Attempt{Account: name, Code: code}, now); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	first, spare, late, who := ticket(), ticket(), ticket(), account.External{Issuer: o.cfg.OIDC.Issuer, Subject: "1001"}
	try("a wrong code", first, "wang", "zhao", account.ErrSignIn)
	try("another account", first, "zhao", "zhao", account.ErrSignIn)
	try("a made-up ticket", "x", "zhao", "zhao", account.ErrSignIn)
	try("both factors", first, "wang", "wang", nil)
	try("a used ticket", first, "wang", "wang", account.ErrSignIn)
	if err := o.accounts.SetExternal("zhao", who); !errors.Is(err, account.ErrConflict) {
		t.Errorf("a second account of one identity: %v", err)
	}
	o.must(o.accounts.SetExternal("wang", account.External{}))
	if left := o.accounts.Sessions("wang", now); len(left) > 0 {
		t.Errorf("sessions outlive the link: %v", left)
	}
	try("unlinked", spare, "wang", "wang", account.ErrSignIn)
	o.must(o.accounts.SetExternal("wang", who), o.accounts.Suspend("wang"))
	try("suspended", spare, "wang", "wang", account.ErrSignIn)
	o.must(o.accounts.Unlock("wang"))
	try("let in again", spare, "wang", "wang", nil)
	now = now.Add(flowLife)
	try("too late", late, "wang", "wang", account.ErrSignIn)
}
