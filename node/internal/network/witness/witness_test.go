package witness

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/torchwood"
	"golang.org/x/mod/sumdb/note"
	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/tlog"
)

// history is a log with some leaves.
type history struct {
	signer note.Signer
	vkey   string
	hashes []xtlog.Hash
	size   int64
}

func newHistory(t testing.TB, origin string) *history {
	t.Helper()
	skey, vkey, err := tlog.GenerateLogKey(origin)
	must(t, err)
	signer, err := note.NewSigner(skey)
	must(t, err)
	return &history{signer: signer, vkey: vkey}
}

func (h *history) ReadHashes(indexes []int64) ([]xtlog.Hash, error) {
	var out []xtlog.Hash
	for _, i := range indexes {
		out = append(out, h.hashes[i])
	}
	return out, nil
}

// grow appends leaves and returns the signed checkpoint.
func (h *history) grow(t testing.TB, leaves ...string) []byte {
	t.Helper()
	for _, leaf := range leaves {
		more, err := xtlog.StoredHashes(h.size, []byte(leaf), h)
		must(t, err)
		h.hashes, h.size = append(h.hashes, more...), h.size+1
	}
	return h.checkpoint(t)
}

func (h *history) checkpoint(t testing.TB) []byte {
	t.Helper()
	root, err := xtlog.TreeHash(h.size, h)
	must(t, err)
	signed, err := tlog.SignCheckpoint(tlog.Checkpoint{Origin: h.signer.Name(), Size: uint64(h.size), Root: root}, h.signer)
	must(t, err)
	return signed
}

func (h *history) prove(old uint64) ([]tlog.Hash, error) {
	if old == 0 || int64(old) == h.size {
		return nil, nil
	}
	return xtlog.ProveTree(h.size, int64(old), h)
}

// fork returns a log of the same name and key that goes on by itself.
func (h *history) fork() *history {
	f := *h
	f.hashes = append([]xtlog.Hash(nil), h.hashes...)
	return &f
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func named(key ed25519.PublicKey) string { return fmt.Sprintf("elsewhere.example/%x", key[:4]) }

func open(t testing.TB, path string, logs ...string) *Witness {
	t.Helper()
	w, err := Open(path, named, logs)
	must(t, err)
	return w
}

func serve(t *testing.T, w *Witness) (*httptest.Server, *Asker) {
	t.Helper()
	s := httptest.NewTLSServer(w)
	t.Cleanup(s.Close)
	a, err := NewAsker(w.VKey(), s.URL+"/", "")
	must(t, err)
	t.Cleanup(a.Close)
	return s, a
}

// A log is countersigned as it grows, whoever asks and whatever he knows, by signatures that a foreign library verifies.
func TestWitnessFollowsALog(t *testing.T) {
	log := newHistory(t, "one.example/log")
	w := open(t, filepath.Join(t.TempDir(), "w"), log.vkey)
	_, first := serve(t, w)
	_, second := serve(t, w)
	theirs, err := torchwood.NewCosignatureVerifier(w.VKey())
	must(t, err)
	for i, asker := range []*Asker{first, first, second, first, second} {
		signed := log.grow(t, strings.Split(strings.Repeat("leaf ", 1+100*i), " ")...)
		line, err := asker.Ask(t.Context(), signed, log.prove)
		must(t, err)
		n, err := note.Open(Join(signed, []string{line}), note.VerifierList(theirs))
		must(t, err)
		if len(n.Sigs) != 1 {
			t.Errorf("%d signatures of the witness; want 1", len(n.Sigs))
		}
		if _, err := asker.Ask(t.Context(), signed, log.prove); err != nil {
			t.Errorf("asked again: %v", err)
		}
	}
}

// A second history of a log finds no witness, also after a restart, and whoever shows it learns why.
func TestSecondHistoryIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "w")
	log := newHistory(t, "one.example/log")
	w := open(t, path, log.vkey)
	_, asker := serve(t, w)
	log.grow(t, "a", "b", "c")
	other := log.fork()
	signed := log.grow(t, "d", "e")
	_, err := asker.Ask(t.Context(), signed, log.prove)
	must(t, err)

	_, asker = serve(t, open(t, path, log.vkey))
	for _, leaves := range [][]string{{"D", "E"}, {"F"}} { // of the same size, and longer
		if _, err := asker.Ask(t.Context(), other.grow(t, leaves...), other.prove); !errors.Is(err, ErrOtherLog) {
			t.Errorf("another history of size %d: %v; want ErrOtherLog", other.size, err)
		}
	}
	if _, err := asker.Ask(t.Context(), log.grow(t, "f"), log.prove); err != nil {
		t.Errorf("the first history is not countersigned any more: %v", err)
	}
	shorter := newHistory(t, "one.example/log")
	shorter.signer = log.signer
	if _, err := asker.Ask(t.Context(), shorter.grow(t, "a"), shorter.prove); !errors.Is(err, ErrAhead) {
		t.Errorf("a shorter log: %v; want ErrAhead", err)
	}
}

// The answers are those of C2SP tlog-witness.
func TestAnswers(t *testing.T) {
	log, unknown := newHistory(t, "one.example/log"), newHistory(t, "two.example/log")
	forged := newHistory(t, "one.example/log")
	w := open(t, filepath.Join(t.TempDir(), "w"), log.vkey)
	at3 := log.grow(t, "a", "b", "c")
	_, _, err := w.Cosign(tlog.AddCheckpoint{Checkpoint: at3})
	must(t, err)
	at5 := log.grow(t, "d", "e")
	proof, err := log.prove(3)
	must(t, err)
	wrong := append([]tlog.Hash{{1}}, proof[1:]...)
	s, _ := serve(t, w)
	for _, tt := range []struct {
		name string
		body string
		want int
		text string
	}{
		{"no request", "new 3\n", 400, "old and a size"},
		{"no checkpoint", "old 3\n\n", 400, "signed note"},
		{"far too long", strings.Repeat("old 3\n", 1<<20), 400, "too large"},
		{"unknown log", string(tlog.AddCheckpoint{Checkpoint: unknown.grow(t, "a")}.Format()), 404, "does not know"},
		{"another key", string(tlog.AddCheckpoint{Old: 3, Checkpoint: forged.grow(t, "a", "b", "c")}.Format()), 403, "no key of that log"},
		{"old above new", string(tlog.AddCheckpoint{Old: 6, Checkpoint: at5}.Format()), 400, "above"},
		{"other old size", string(tlog.AddCheckpoint{Old: 2, Proof: proof, Checkpoint: at5}.Format()), 409, "3\n"},
		{"no proof", string(tlog.AddCheckpoint{Old: 3, Checkpoint: at5}.Format()), 422, "does not go on"},
		{"wrong proof", string(tlog.AddCheckpoint{Old: 3, Proof: wrong, Checkpoint: at5}.Format()), 422, "does not go on"},
		{"signed", string(tlog.AddCheckpoint{Old: 3, Proof: proof, Checkpoint: at5}.Format()), 200, "— elsewhere.example/"},
		{"shorter than before", string(tlog.AddCheckpoint{Old: 3, Checkpoint: at3}.Format()), 409, "5\n"},
	} {
		resp, err := s.Client().Post(s.URL+"/add-checkpoint", "text/plain", strings.NewReader(tt.body))
		must(t, err)
		b := make([]byte, 1000)
		n, _ := resp.Body.Read(b)
		resp.Body.Close()
		if got := string(b[:n]); resp.StatusCode != tt.want || !strings.Contains(got, tt.text) {
			t.Errorf("%s: %d %q; want %d and %q", tt.name, resp.StatusCode, got, tt.want, tt.text)
		}
		if sized := isSize(resp.Header.Get("Content-Type")); sized != (tt.want == http.StatusConflict) {
			t.Errorf("%s: content type %q", tt.name, resp.Header.Get("Content-Type"))
		}
	}
}

// What cannot be remembered is not signed.
func TestNothingIsSignedThatIsNotOnDisk(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	must(t, os.Mkdir(dir, 0o700))
	log := newHistory(t, "one.example/log")
	w := open(t, filepath.Join(dir, "w"), log.vkey)
	must(t, os.Rename(dir, dir+"-away"))
	request := tlog.AddCheckpoint{Checkpoint: log.grow(t, "a")}
	if line, _, err := w.Cosign(request); err == nil {
		t.Errorf("Cosign = %q without a disk", line)
	}
	must(t, os.Rename(dir+"-away", dir))
	if _, _, err := w.Cosign(request); err != nil {
		t.Errorf("Cosign = %v once the disk is back", err)
	}
}

func TestDamagedMemoryIsNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "w")
	for _, text := range []string{"", "{}", `{"key":"AAAA"}`, `{"key":"` + strings.Repeat("A", 43) + `=","last":{"l":{"size":3}}}`} {
		must(t, os.WriteFile(path, []byte(text), 0o600))
		if _, err := Open(path, named, nil); err == nil || !strings.Contains(err.Error(), path+" is damaged") {
			t.Errorf("Open(%q) = %v; want the file named", text, err)
		}
	}
}

// An answer counts by its signature alone.
func TestForeignWitnessIsNotBelieved(t *testing.T) {
	log := newHistory(t, "one.example/log")
	s, _ := serve(t, open(t, filepath.Join(t.TempDir(), "w"), log.vkey))
	trusted := open(t, filepath.Join(t.TempDir(), "w"))
	a, err := NewAsker(trusted.VKey(), s.URL, "")
	must(t, err)
	defer a.Close()
	if line, err := a.Ask(t.Context(), log.grow(t, "a"), log.prove); !errors.Is(err, tlog.ErrSignature) {
		t.Errorf("Ask = %q, %v; want ErrSignature", line, err)
	}
	for _, address := range []string{"", "ftp://x/", "https://", "::"} {
		if _, err := NewAsker(trusted.VKey(), address, ""); err == nil {
			t.Errorf("NewAsker at %q succeeded", address)
		}
	}
}

// Only what the log has signed is countersigned.
func FuzzAddCheckpoint(f *testing.F) {
	h := newHistory(f, "zj.example/registry")
	signed := string(h.grow(f, "one"))
	checkpoint, _, _ := strings.Cut(signed, "\n\n")
	w := open(f, filepath.Join(f.TempDir(), "witness"), h.vkey)
	f.Add("old 0\n\n" + signed)
	f.Add("old 1\n" + xtlog.Hash{}.String() + "\n\n" + signed)
	f.Fuzz(func(t *testing.T, body string) {
		answer := httptest.NewRecorder()
		w.ServeHTTP(answer, httptest.NewRequest(http.MethodPost, "/witness/add-checkpoint", strings.NewReader(body)))
		if answer.Code >= 500 || answer.Code == http.StatusOK && !strings.Contains(body, checkpoint) {
			t.Errorf("%d %s", answer.Code, answer.Body)
		}
	})
}
