package node

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/note"

	"dengbei/node/config"
	"dengbei/node/internal/network/witness"
	"dengbei/registry/tlog"
)

// witnessFor has a witness elsewhere countersign the log of c.
func witnessFor(t *testing.T, c *testCentre) *witness.Witness {
	t.Helper()
	network, err := c.ledger.State().Network()
	if err != nil {
		t.Fatal(err)
	}
	name := func(key ed25519.PublicKey) string { return fmt.Sprintf("elsewhere.example/%x", key[:4]) }
	w, err := witness.Open(filepath.Join(t.TempDir(), "w"), name, []string{network.GetLogVkey()})
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := httptest.NewTLSServer(w)
	t.Cleanup(elsewhere.Close)
	c.cfg.Witnesses = []config.Witness{{VKey: w.VKey(), URL: elsewhere.URL}}
	c.rewireServices(t)
	return w
}

// The log that a centre publishes is countersigned by a witness that it does not know otherwise, and whoever reads the log gets that
// signature.
func TestAnotherNetworkWitnessesTheLog(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	p := c.services.Checkpoint.NewPublisher()
	w := witnessFor(t, c)
	web := httptest.NewServer(c.webHandler())
	defer web.Close()
	witnessed := func() (int, []byte) {
		t.Helper()
		resp, err := http.Get(web.URL + "/log/witnessed")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var b bytes.Buffer
		if _, err := b.ReadFrom(resp.Body); err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, b.Bytes()
	}
	if status, _ := witnessed(); status != http.StatusNotFound {
		t.Errorf("before any checkpoint: %d; want 404", status)
	}
	theirs, err := torchwood.NewCosignatureVerifier(w.VKey())
	if err != nil {
		t.Fatal(err)
	}
	said := make([]string, 1)
	var done uint64
	for _, records := range []int{1, 300} {
		size := c.Grow(t, records)
		if err := p.Publish(t.Context()); err != nil {
			t.Fatal(err)
		}
		if done, err = c.services.Checkpoint.Witnesses.Ask(t.Context(), done, said); err != nil || done != size {
			t.Fatalf("ask = %d, %v; want %d", done, err, size)
		}
		status, signed := witnessed()
		n, err := note.Open(signed, note.VerifierList(theirs))
		if status != http.StatusOK || err != nil || !strings.Contains(n.Text, fmt.Sprintf("\n%d\n", size)) {
			t.Errorf("at size %d: %d %q, %v", size, status, signed, err)
		}
	}
}

// A witness that has countersigned another history under the log's own key raises one alarm, however often it is asked.
func TestWitnessOfAnotherHistoryRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	skey, err := c.services.Cluster.LogKeys()
	if err != nil {
		t.Fatal(err)
	}
	signer, err := note.NewSigner(strings.TrimSpace(skey))
	if err != nil {
		t.Fatal(err)
	}
	w := witnessFor(t, c)
	forged, err := tlog.SignCheckpoint(tlog.Checkpoint{Origin: signer.Name(), Size: 1, Root: [32]byte{1}}, signer)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := w.Cosign(tlog.AddCheckpoint{Checkpoint: forged}); err != nil {
		t.Fatal(err)
	}
	c.Grow(t, 2)
	if err := c.services.Checkpoint.NewPublisher().Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	said := make([]string, 1)
	for range 2 {
		if done, err := c.services.Checkpoint.Witnesses.Ask(t.Context(), 0, said); err != nil || done != 0 {
			t.Errorf("ask = %d, %v; want it asked again", done, err)
		}
	}
	if got := c.incidentTexts(); len(got) != 1 || !strings.Contains(got[0], "another log under this name") {
		t.Errorf("alarms are %q; want one", got)
	}
	if signed, err := c.services.Checkpoint.Witnesses.Newest(); signed != nil || err != nil {
		t.Errorf("witnessed is %q, %v; want nothing", signed, err)
	}
}
