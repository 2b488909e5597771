package witness

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/durable"
	"dengbei/registry/tlog"
)

// Reasons for a refusal; each is an HTTP status in C2SP tlog-witness.
var (
	errUnknownLog = errors.New("this witness does not know that log")           // 404
	errNotSigned  = errors.New("no key of that log has signed the checkpoint")  // 403
	errMalformed  = errors.New("malformed request")                             // 400
	errOtherSize  = errors.New("this witness has signed another size last")     // 409, with the size
	errTwoRoots   = errors.New("this witness has signed another root for that") // 409
	errUnproven   = errors.New("the log does not go on where it was")           // 422
)

// sizeType is the content type of a refusal that says which size was signed last.
const sizeType = "text/x.tlog.size"

// Witness countersigns checkpoints of other logs. It may be used concurrently.
type Witness struct {
	file     durable.JSONFile[memory]
	cosigner *tlog.Cosigner
	logs     map[string][]note.Verifier // by origin

	mu   sync.Mutex // guards memory; held while it is synced
	kept memory
}

// memory is what must survive: the key, and for each log the last checkpoint that it has signed. They lie in one file, so that the key
// cannot outlive its promises.
type memory struct {
	Key  []byte            `json:"key"` // Ed25519 seed
	Last map[string]signed `json:"last"`
}

type signed struct {
	Size uint64 `json:"size"`
	Root []byte `json:"root"`
}

func (m *memory) check() error {
	if len(m.Key) != ed25519.SeedSize {
		return errors.New("no key")
	}
	for origin, s := range m.Last {
		if len(s.Root) != tlog.HashSize {
			return fmt.Errorf("no root for log %s", origin)
		}
	}
	return nil
}

// Open returns the witness whose key and promises are in the file at path, for the logs of these verifier keys. Without a file it has a
// new key. name makes the name of the cosigner from its public key.
func Open(path string, name func(ed25519.PublicKey) string, logs []string) (*Witness, error) {
	w := &Witness{file: durable.JSONFile[memory]{Path: path, Checksum: true}, logs: map[string][]note.Verifier{}}
	for _, vkey := range logs {
		v, err := note.NewVerifier(vkey)
		if err != nil {
			return nil, fmt.Errorf("witness for log %.80q: %w", vkey, err)
		}
		w.logs[v.Name()] = append(w.logs[v.Name()], v)
	}
	found, err := w.file.Load(&w.kept)
	if found && err == nil {
		err = w.kept.check()
	}
	switch {
	case found && err != nil:
		return nil, fmt.Errorf("witness %s is damaged: move it away, restart, and give the new key to whoever trusts this witness (%w)", path, err)
	case err != nil:
		return nil, fmt.Errorf("witness: %w", err)
	case !found:
		_, key, err := ed25519.GenerateKey(nil)
		if err != nil {
			return nil, fmt.Errorf("key of the witness: %w", err)
		}
		w.kept.Key = key.Seed()
		if err := w.save(); err != nil {
			return nil, err
		}
	}
	if w.kept.Last == nil {
		w.kept.Last = map[string]signed{}
	}
	key := ed25519.NewKeyFromSeed(w.kept.Key)
	if w.cosigner, err = tlog.NewCosigner(name(key.Public().(ed25519.PublicKey)), key); err != nil {
		return nil, fmt.Errorf("witness: %w", err)
	}
	return w, nil
}

func (w *Witness) save() error { return w.file.Save(w.kept) }

// VKey returns the public key that policies name.
func (w *Witness) VKey() string { return w.cosigner.VKey() }

// Cosign returns the signature line for a checkpoint that goes on where the last one of its log ended. What it promises by that is on
// disk before. With errOtherSize it returns the size that the caller has to begin with.
func (w *Witness) Cosign(a tlog.AddCheckpoint) (line string, last uint64, err error) {
	_, cp, err := tlog.NoteText(a.Checkpoint)
	if err != nil {
		return "", 0, fmt.Errorf("%w: %w", errMalformed, err)
	}
	keys, ok := w.logs[cp.Origin]
	if !ok {
		return "", 0, errUnknownLog
	}
	text, cp, err := tlog.OpenCheckpoint(a.Checkpoint, keys...)
	if err != nil {
		return "", 0, errNotSigned
	}
	if a.Old > cp.Size {
		return "", 0, fmt.Errorf("%w: old size %d is above the checkpoint's %d", errMalformed, a.Old, cp.Size)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	have, known := w.kept.Last[cp.Origin]
	if a.Old != have.Size {
		return "", have.Size, errOtherSize
	}
	from := tlog.Checkpoint{Origin: cp.Origin, Size: have.Size, Root: cp.Root}
	if known {
		from.Root = [32]byte(have.Root)
	}
	if err := tlog.CheckConsistency(from, cp, a.Proof); err != nil {
		if from.Size == cp.Size && from.Root != cp.Root {
			return "", 0, errTwoRoots
		}
		return "", 0, errUnproven
	}
	if !known || have.Size != cp.Size {
		w.kept.Last[cp.Origin] = signed{cp.Size, cp.Root[:]}
		if err := w.save(); err != nil {
			if known {
				w.kept.Last[cp.Origin] = have
			} else {
				delete(w.kept.Last, cp.Origin)
			}
			return "", 0, err
		}
	}
	line, err = w.cosigner.Cosign(text, time.Now().Unix())
	return line, cp.Size, err
}

// ServeHTTP answers the call add-checkpoint; GET shows the witness's public key.
func (w *Witness) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodGet {
		rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(rw, w.VKey()+"\n") // the client may be gone
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(rw, r.Body, tlog.MaxAddCheckpointSize))
	if err != nil {
		http.Error(rw, "the request could not be read: "+err.Error(), http.StatusBadRequest)
		return
	}
	a, err := tlog.ParseAddCheckpoint(body)
	if err != nil {
		http.Error(rw, err.Error(), http.StatusBadRequest)
		return
	}
	line, last, err := w.Cosign(a)
	if errors.Is(err, errOtherSize) {
		rw.Header().Set("Content-Type", sizeType)
		rw.WriteHeader(http.StatusConflict)
		_, _ = fmt.Fprintln(rw, last)
		return
	}
	if err != nil {
		http.Error(rw, err.Error(), statusOf(err))
		return
	}
	rw.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(rw, line)
}

func statusOf(err error) int {
	for status, reason := range map[int]error{
		http.StatusNotFound: errUnknownLog, http.StatusForbidden: errNotSigned, http.StatusBadRequest: errMalformed,
		http.StatusConflict: errTwoRoots, http.StatusUnprocessableEntity: errUnproven,
	} {
		if errors.Is(err, reason) {
			return status
		}
	}
	return http.StatusInternalServerError
}

// isSize reports whether an answer's content type is that of a size.
func isSize(contentType string) bool {
	t, _, err := mime.ParseMediaType(contentType)
	return err == nil && t == sizeType
}
