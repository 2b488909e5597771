package doctor

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/nodepb"
)

func TestANodeThatCannotStart(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg, free := config.Default(), config.Endpoint{Listen: "127.0.0.1:0"}
	cfg.DataDir, cfg.ReserveBytes, cfg.WebCertificate = t.TempDir(), 1<<62, "absent"
	cfg.Peer, cfg.Gossip, cfg.Web = free, free, config.Endpoint{Listen: taken.Addr().String(), Advertise: "0.0.0.0:7443"}
	if err := errors.Join(os.Chmod(cfg.DataDir, 0o755), os.Mkdir(cfg.Path("keys"), 0o700)); err != nil {
		t.Fatal(err)
	}
	all := Examine(t.Context(), cfg)
	for text, want := range map[string]Verdict{"dial 0.0.0.0": Bad, "mode 0755": Bad, "are free": Bad, "no credential": Bad, "absent": Bad,
		"already in use": Bad, "nobody is told": Look, "not checked": Unknown} {
		if !slices.ContainsFunc(all, func(f Finding) bool { return f.Verdict == want && strings.Contains(f.Text, text) }) {
			t.Errorf("%q is not %s: %v", text, want, all)
		}
	}
	if left, err := os.ReadDir(cfg.DataDir); len(left) > 1 || err != nil {
		t.Errorf("it has left %v, %v", left, err)
	}
}

func TestAClockBeforeTheCredentialIsNamedAndNoRestartAdvised(t *testing.T) {
	e := &examination{cfg: config.Default()}
	e.validFrom(time.Now().AddDate(-1, 0, 0), time.Now())
	e.stopped(errors.New("certificate is not yet valid"))
	bad := slices.DeleteFunc(e.findings, func(f Finding) bool { return f.Verdict == Unknown })
	if len(bad) != 1 || bad[0].Check != "clock" || bad[0].Verdict != Bad {
		t.Errorf("findings: %v; want the clock alone", bad)
	}
}

func TestTheClockIsNotGoodWhileTheNodeDoubtsIt(t *testing.T) {
	e := &examination{}
	e.clock([]time.Duration{0})
	e.date([]*nodepb.Alarm{{Kind: "clock", Text: "the registry is ahead"}})
	if len(e.findings) != 1 || e.findings[0].Verdict != Look {
		t.Errorf("findings: %v; want the alarm alone", e.findings)
	}
}

// The doctor accepts the web certificates that the node starts with, and no others.
func TestWebCertificate(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	self := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0)}
	der, errCertificate := x509.CreateCertificate(rand.Reader, self, self, public, private)
	key, errKey := x509.MarshalPKCS8PrivateKey(private)
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.WebCertificate, cfg.WebKey = cfg.Path("web.cer"), cfg.Path("web.key")
	key = append([]byte("\uFEFF"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	if err := errors.Join(errCertificate, errKey, os.WriteFile(cfg.WebCertificate, der, 0o600), os.WriteFile(cfg.WebKey, key, 0o600)); err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[os.FileMode]string{0o600: "web_certificate ends on", 0o644: "0644"} {
		if err := os.Chmod(cfg.WebKey, mode); err != nil {
			t.Fatal(err)
		}
		e := &examination{cfg: cfg}
		e.credentials(time.Now())
		if got := e.findings[len(e.findings)-1]; !strings.Contains(got.Text, want) || (got.Verdict == Bad) != (mode == 0o644) {
			t.Errorf("with a key of mode %o: %+v; want %q", mode, got, want)
		}
	}
}

func TestWhoseClockIsWrong(t *testing.T) {
	for want, ahead := range map[Verdict][]time.Duration{Unknown: nil, Good: {time.Hour, 0}, Look: {-10 * time.Second, -time.Hour}, Bad: {-time.Hour, 0, -time.Hour}} {
		e := &examination{}
		if e.clock(ahead); e.findings[0].Verdict != want {
			t.Errorf("%v: %v; want %s", ahead, e.findings, want)
		}
	}
}

func TestOneLiarHasNobodySetHisClock(t *testing.T) {
	for _, lie := range []int64{0, math.MinInt64, math.MaxInt64, time.Now().Add(time.Hour).UnixMilli()} {
		for honest, want := range []Verdict{Look, Good, Good} {
			e := &examination{}
			if e.clock(append(make([]time.Duration, honest), time.Since(time.UnixMilli(lie)))); e.findings[0].Verdict != want {
				t.Errorf("%d among %d honest ones: %v; want %s", lie, honest, e.findings, want)
			}
		}
	}
}

func TestOfALogOnlyOurOwnWordsStay(t *testing.T) {
	got, err := harmless(t.Context(), strings.NewReader(`{"time":"t","level":"WARN","msg":"failed: SECRET","err":"SECRET"}`+"\npanic: SECRET\n\tnode/a.go:7 SECRET\n"))
	if err != nil || got != "t WARN \"failed\"\n\tnode/a.go:7\n" {
		t.Errorf("%q, %v", got, err)
	}
}
