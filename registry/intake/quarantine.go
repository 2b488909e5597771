package intake

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/life"
)

// Names inside a quarantine.
const (
	lockName       = "lock"
	partSuffix     = ".part" // being received, never acknowledged
	oldSuffix      = ".old"  // its place was taken by a new delivery, or is about to be
	submissionName = "submission.json"
	signatureName  = "signature"
	stateName      = "state.json"
	reportName     = "report.json"
	recordsName    = "records"
	payloadName    = "data"
)

// MaxSignatureBytes and MaxReportBytes bound what is stored beside the payload.
const (
	MaxSignatureBytes = 64 << 10
	MaxReportBytes    = 1 << 30
)

// parallelIO is how many files are synced or read back at once in one quarantine. Each blocks a thread of the operating
// system, so thousands of submissions must share them.
const parallelIO = 32

// Quarantine is a centre's durable store of submissions before registration. Its methods may be called concurrently.
// Nothing it does touches a file outside its folder.
//
// Layout: <id>/{submission.json,signature,state.json,report.json}, <id>/records/<ordinal>/data/<path> and, with archival codes,
// <id>/records/<ordinal>/dengbei/codes.txt, with id in hex. The summaries of freed submissions are repeated in summaries-1.part/.
type Quarantine struct {
	dir    string
	root   *os.Root
	lock   *os.File
	gate   Gate           // nil: there is none
	slots  chan struct{}  // one per file being synced or read back
	settle int64          // bytes, see settleBytes
	parent turnstile      // syncs of the quarantine's own folder
	rows   [64]sync.Mutex // rows[id[0]%64] is held while one submission's state changes

	settling sync.Mutex // held while summary files are written; taken before rows

	mu        sync.Mutex // guards the maps, for an instant
	index     index
	receiving map[digest.Digest]chan struct{} // closed when that reception has ended
	damaged   map[digest.Digest]error
	lacks     map[digest.Digest]Lack // what announced submissions lack
	parts     map[digest.Digest]bool // deliveries that may have broken off, so that finding them lists no folder
	described map[string]bool        // files of KeepDescription; some may be gone
	checksums checksums
	parsed    *parsed // nil if none is kept

	recalling chan struct{}            // one element while a description is read again; see turn
	turns     map[string]chan struct{} // the same for each registrant
}

// OpenQuarantine opens the quarantine in dir, making it if it is missing, and removes what was never acknowledged and cannot go on. A
// second process gets [ErrBusy]. Submissions whose own state cannot be read do not stop it; see [Quarantine.Damaged].
func OpenQuarantine(dir string) (*Quarantine, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("open quarantine: %w", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open quarantine: %w", err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("open quarantine: %w", err)
	}
	q := &Quarantine{dir: dir, root: root, slots: make(chan struct{}, parallelIO), settle: settleBytes,
		index: newIndex(), receiving: map[digest.Digest]chan struct{}{}, damaged: map[digest.Digest]error{}, lacks: map[digest.Digest]Lack{},
		recalling: make(chan struct{}, 1), turns: map[string]chan struct{}{}, described: map[string]bool{}, parts: map[digest.Digest]bool{},
		checksums: checksums{byID: map[digest.Digest][][]digest.Checksum{}}}
	if q.lock, err = root.OpenFile(lockName, os.O_RDWR|os.O_CREATE, 0o600); err == nil {
		if err = lockFile(q.lock); err == nil {
			err = q.scan()
		}
	}
	if err != nil {
		q.Close()
		return nil, fmt.Errorf("open quarantine %s: %w", dir, err)
	}
	return q, nil
}

// Close releases the quarantine. Nothing may be in use.
func (q *Quarantine) Close() error {
	err := q.root.Close()
	if q.lock != nil {
		err = errors.Join(err, q.lock.Close())
	}
	return err
}

// scan rebuilds the index and finishes what a crash interrupted.
func (q *Quarantine) scan() error {
	names, err := q.loadSummaries()
	if err != nil {
		return err
	}
	slices.Sort(names) // a submission comes before the one that it has replaced
	for _, name := range names {
		if part, is := strings.CutSuffix(name, partSuffix); is {
			if id, err := parseID(part); err == nil {
				if _, err := q.unfinished(id); err == nil {
					q.parts[id] = true
					continue
				}
			}
			if err := q.root.RemoveAll(name); err != nil {
				return fmt.Errorf("remove unacknowledged %s: %w", name, err)
			}
			continue
		}
		if id, old := strings.CutSuffix(name, oldSuffix); old {
			if _, err := q.root.Lstat(id); err == nil { // the new delivery is in its place
				if err := q.root.RemoveAll(name); err != nil {
					return fmt.Errorf("remove replaced %s: %w", name, err)
				}
				continue
			}
			if err := q.root.Rename(name, id); err != nil {
				return fmt.Errorf("put %s back: %w", id, err)
			}
			name = id
		}
		id, err := parseID(name)
		if err != nil {
			if strings.HasSuffix(name, descriptionSuffix) {
				q.described[name] = true
			}
			continue // lock, lost+found
		}
		if info, err := q.root.Lstat(name); err == nil && !info.IsDir() {
			continue
		}
		s, err := q.readState(id)
		if err != nil {
			q.damaged[id] = err
			continue
		}
		if s.Freed { // the crash came between the state and the removal
			if err := q.root.RemoveAll(filepath.Join(name, recordsName)); err != nil {
				return fmt.Errorf("remove freed payload of %s: %w", name, err)
			}
		}
		q.index.put(s.Summary)
		if s.Phase == Announced {
			q.lacks[id] = q.readLack(name, &s.Summary)
		}
	}
	q.settleFreed()
	return nil
}

// names returns the names in a folder that keep accepts. It looks at no entry, and holds no others in memory.
func (q *Quarantine) names(dir string, keep func(name string) bool) (kept []string, err error) {
	d, err := q.root.Open(dir)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	for {
		names, err := d.Readdirnames(1024)
		for _, name := range names {
			if keep(name) {
				kept = append(kept, name)
			}
		}
		if errors.Is(err, io.EOF) {
			return kept, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// parseID reads the name of a submission's folder.
func parseID(name string) (digest.Digest, error) { return digest.Parse("sha256:" + name) }

// Damaged lists submissions whose state could not be read when the quarantine was opened. They are kept untouched until
// they are handed in again. The states of most freed submissions are not read then; [Quarantine.Load] finds their damage.
func (q *Quarantine) Damaged() map[digest.Digest]error {
	q.mu.Lock()
	defer q.mu.Unlock()
	m := make(map[digest.Digest]error, len(q.damaged))
	for id, err := range q.damaged {
		m[id] = err
	}
	return m
}

// Filter selects submissions. The zero Filter selects all.
type Filter struct {
	Phases     []Phase // any of these; nil for every phase
	Registrant string  // "" for every registrant
	Batch      string  // "" for every batch
	IDPrefix   string  // hex digits that the ID begins with; "" for every ID
	After      Place   // only those that stand behind it in a list; the zero Place for all
	Unfreed    bool    // only those whose payload is still here

	Except func(*Summary) bool // not those for which it is true; it must not call the quarantine. Nil for none

	Uncorrected bool // only those that no other one corrects
	NewestFirst bool
	Limit       int // 0 for all
}

// Place is where a submission stands in a list. It stays the same unless the submission is received anew.
type Place struct {
	ReceivedAt time.Time
	ID         digest.Digest
}

// Compare orders places: oldest reception first, equal times by ID.
func (p Place) Compare(o Place) int {
	return cmp.Or(p.ReceivedAt.Compare(o.ReceivedAt), p.ID.Compare(o.ID))
}

func (f *Filter) match(s *Summary) bool {
	return (f.Phases == nil || slices.Contains(f.Phases, s.Phase)) && (f.Registrant == "" || f.Registrant == s.Registrant) &&
		(f.Batch == "" || f.Batch == s.Batch) && (f.IDPrefix == "" || strings.HasPrefix(s.ID.Hex(), f.IDPrefix)) &&
		!(f.Unfreed && s.Freed) && (f.Except == nil || !f.Except(s))
}

// List returns what f selects, in the order of [Place.Compare].
func (q *Quarantine) List(f Filter) []Summary {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.index.list(f)
}

// Count returns how many submissions f selects of each registrant, whatever its Limit.
func (q *Quarantine) Count(f Filter) map[string]int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.index.count(f)
}

// Summary returns what is known of id without its state, which may have become unreadable since the quarantine was opened.
func (q *Quarantine) Summary(id digest.Digest) (Summary, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.index.get(id)
}

// Load returns the state of id as it is on disk, [ErrNotFound] or [ErrDamaged].
func (q *Quarantine) Load(id digest.Digest) (State, error) {
	if err := q.known(id); err != nil {
		return State{}, err
	}
	return q.readState(id)
}

// known reports whether id was received, from memory.
func (q *Quarantine) known(id digest.Digest) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err, ok := q.damaged[id]; ok {
		return fmt.Errorf("submission %s: %w", id.Hex(), err)
	}
	if _, ok := q.index.get(id); !ok {
		return fmt.Errorf("submission %s: %w", id.Hex(), ErrNotFound)
	}
	return nil
}

func (q *Quarantine) readState(id digest.Digest) (State, error) {
	b, err := readBounded(q.root, filepath.Join(id.Hex(), stateName), maxStateBytes)
	if err != nil {
		return State{}, fmt.Errorf("%w: state of submission %s: %w", ErrDamaged, id.Hex(), err)
	}
	s, err := parseState(b)
	if err != nil {
		return State{}, fmt.Errorf("submission %s: %w", id.Hex(), err)
	}
	if s.ID != id {
		return State{}, fmt.Errorf("submission %s: %w: its state is that of %s", id.Hex(), ErrDamaged, s.ID.Hex())
	}
	return s, nil
}

// SetState lets change alter the state of id and makes the result durable before it returns nil. An error of change, a
// step that its phase does not allow ([ErrState]) and a full disk ([ErrFull]) leave the old state. What describes the
// submission itself cannot be changed, nor can Freed; see [Quarantine.Free]. change must not call the quarantine.
func (q *Quarantine) SetState(id digest.Digest, change func(*State) error) error {
	defer q.row(id)()
	return q.setState(id, func(s *State) error {
		freed := s.Freed
		if err := change(s); err != nil {
			return err
		}
		if s.Freed != freed {
			return fmt.Errorf("%w: only Free frees", ErrState)
		}
		return nil
	})
}

// row locks the state of id and returns the unlock.
func (q *Quarantine) row(id digest.Digest) func() {
	mu := &q.rows[int(id.Bytes()[0])%len(q.rows)]
	mu.Lock()
	return mu.Unlock
}

// setState is SetState under the lock of id's row.
func (q *Quarantine) setState(id digest.Digest, change func(*State) error) error {
	old, err := q.Load(id)
	if err != nil {
		return err
	}
	s, err := q.readState(id) // a second copy, so that change cannot reach into old
	if err != nil {
		return err
	}
	if err := change(&s); err != nil {
		return fmt.Errorf("submission %s: %w", id.Hex(), err)
	}
	if old.Phase == Announced && s.Phase != Announced && q.isReceiving(id) {
		return fmt.Errorf("submission %s: %w: files of it are arriving", id.Hex(), ErrBusy)
	}
	fixed := s.Summary
	fixed.Phase, fixed.ChangedAt, fixed.Freed = old.Phase, old.ChangedAt, old.Freed
	if fixed != old.Summary {
		return fmt.Errorf("submission %s: %w: what was received cannot be changed", id.Hex(), ErrState)
	}
	if !life.Follows(old.Phase, s.Phase) {
		return fmt.Errorf("submission %s: %w: %s cannot follow %s", id.Hex(), ErrState, s.Phase, old.Phase)
	}
	return q.putState(&s)
}

// putState makes a state durable that may follow the one that is there.
func (q *Quarantine) putState(next *State) error {
	s, id := *next, next.ID
	b, err := s.encode()
	if err != nil {
		return fmt.Errorf("submission %s: %w", id.Hex(), err)
	}
	if err := q.unsettle(id); err != nil {
		return err
	}
	if err := writeDurable(q.root, filepath.Join(id.Hex(), stateName), b); err != nil {
		if now, rerr := q.readState(id); rerr == nil { // the rename may have happened
			s = now
			q.remember(&s)
		}
		return fmt.Errorf("submission %s: %w", id.Hex(), err)
	}
	q.remember(&s)
	return nil
}

func (q *Quarantine) remember(s *State) {
	q.mu.Lock()
	q.index.put(s.Summary)
	delete(q.damaged, s.ID)
	if s.Phase != Announced {
		delete(q.lacks, s.ID)
	}
	if s.Phase != Received {
		q.checksums.forget(s.ID)
	}
	if !awaitsDecision(s.Phase) && s.Phase != Accepted {
		q.forgetParsed(s.ID)
	}
	q.mu.Unlock()
}

// Submission returns the description of id as it was sent, with the signature that came with it.
func (q *Quarantine) Submission(id digest.Digest) (*Submission, []byte, error) {
	if err := q.known(id); err != nil {
		return nil, nil, err
	}
	sub := q.keptParsed(id)
	if sub == nil {
		var err error
		if sub, err = q.readSubmission(id); err != nil {
			return nil, nil, err
		}
	}
	sig, err := q.Signature(id)
	return sub, sig, err
}

func (q *Quarantine) readSubmission(id digest.Digest) (*Submission, error) {
	b, err := readBounded(q.root, filepath.Join(id.Hex(), submissionName), MaxEncodedBytes)
	if err != nil {
		return nil, fmt.Errorf("%w: description of %s: %w", ErrDamaged, id.Hex(), err)
	}
	sub, err := Parse(b)
	if err != nil {
		return nil, fmt.Errorf("%w: description of %s: %w", ErrDamaged, id.Hex(), err)
	}
	if got, err := ID(sub); err != nil || got != id {
		return nil, fmt.Errorf("%w: description of %s is that of %s", ErrDamaged, id.Hex(), got.Hex())
	}
	if s, _ := q.Summary(id); awaitsDecision(s.Phase) {
		q.keepParsed(newParsed(id, sub, b))
	}
	return sub, nil
}

// turn waits until the description of id may be read again, which takes many times its length in memory: there is one at a time, and of one
// registrant one waits, so that it keeps nobody else out. end gives the turn back.
func (q *Quarantine) turn(ctx context.Context, id digest.Digest) (end func(), err error) {
	s, _ := q.Summary(id)
	q.mu.Lock()
	own := q.turns[s.Registrant]
	if own == nil {
		own = make(chan struct{}, 1)
		q.turns[s.Registrant] = own
	}
	q.mu.Unlock()
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	select {
	case q.recalling <- struct{}{}:
		return func() { <-q.recalling; <-own }, nil
	case <-ctx.Done():
		<-own
		return nil, context.Cause(ctx)
	}
}

// Recall shows the description of id to somebody who keeps nothing of it. It waits while others are read.
func (q *Quarantine) Recall(ctx context.Context, id digest.Digest, look func(*Submission) error) error {
	end, err := q.turn(ctx, id)
	if err != nil {
		return err
	}
	defer end()
	sub, _, err := q.Submission(id)
	if err != nil {
		return err
	}
	return look(sub)
}

// Title returns the title of the first record of id, "" if it cannot be read. It reads only the beginning of the description.
func (q *Quarantine) Title(id digest.Digest) string {
	f, err := q.root.Open(filepath.Join(id.Hex(), submissionName))
	if err != nil {
		return ""
	}
	defer f.Close()
	const most = 1 << 20 // what comes before it is shorter
	dec := json.NewDecoder(io.LimitReader(f, most))
	_, err = dec.Token() // {
	for err == nil {
		var key json.Token
		if key, err = dec.Token(); err != nil || key == "records" {
			break
		}
		var value json.RawMessage
		err = dec.Decode(&value)
	}
	var title json.Token
	for range 4 { // [ { "title" and its value; nothing after an error
		title, _ = dec.Token()
	}
	text, _ := title.(string)
	return text
}

// DescriptionBytes returns how long the encoded description of id is, 0 if there is none.
func (q *Quarantine) DescriptionBytes(id digest.Digest) int64 {
	info, err := q.root.Lstat(filepath.Join(id.Hex(), submissionName))
	if err != nil {
		return 0
	}
	return info.Size()
}

// Signature returns the registrant's signature over id, the newest that came.
func (q *Quarantine) Signature(id digest.Digest) ([]byte, error) {
	if err := q.known(id); err != nil {
		return nil, err
	}
	sig, err := readBounded(q.root, filepath.Join(id.Hex(), signatureName), MaxSignatureBytes)
	if err != nil {
		return nil, fmt.Errorf("%w: signature of %s: %w", ErrDamaged, id.Hex(), err)
	}
	return sig, nil
}

// PutSignature replaces the signature of id, durably, by one that the caller has verified: its registrant has sent it again,
// perhaps with another key. The same signature again costs a look.
func (q *Quarantine) PutSignature(id digest.Digest, signature []byte) error {
	if len(signature) > MaxSignatureBytes {
		return signatureTooLong(signature)
	}
	defer q.row(id)()
	if err := q.known(id); err != nil {
		return err
	}
	if now, err := q.Signature(id); err == nil && bytes.Equal(now, signature) {
		return nil
	}
	if err := writeDurable(q.root, filepath.Join(id.Hex(), signatureName), signature); err != nil {
		return fmt.Errorf("signature of submission %s: %w", id.Hex(), err)
	}
	return nil
}

func signatureTooLong(signature []byte) error {
	return &RuleError{Rule: RuleForm, Item: "signature", What: fmt.Sprintf("%d bytes long, the limit is %d", len(signature), MaxSignatureBytes), Way: "sign again"}
}

// RecordDir returns the absolute folder of one record, which holds data/ and, after [WriteBag], is a bag. It does not
// check that it exists.
func (q *Quarantine) RecordDir(id digest.Digest, record int) string {
	return filepath.Join(q.dir, id.Hex(), recordsName, strconv.Itoa(record))
}

// Open opens one payload file for reading, or returns [ErrNotFound]. The caller closes it.
func (q *Quarantine) Open(id digest.Digest, record int, path string) (*os.File, error) {
	if err := q.known(id); err != nil {
		return nil, err
	}
	if err := CheckPath(path); err != nil {
		return nil, err
	}
	f, err := OpenInRoot(q.dir, filepath.Join(id.Hex(), payloadPath(record, path)))
	if err != nil {
		return nil, missing(fmt.Sprintf("submission %s record %d file %q", id.Hex(), record, path), err)
	}
	return f, nil
}

// Paths lists what is stored as payload of one record, slash separated and sorted, whether it was described or not.
func (q *Quarantine) Paths(id digest.Digest, record int) ([]string, error) {
	if err := q.known(id); err != nil {
		return nil, err
	}
	top := filepath.ToSlash(filepath.Join(id.Hex(), recordsName, strconv.Itoa(record), payloadName))
	var paths []string
	err := fs.WalkDir(q.root.FS(), top, func(p string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			paths = append(paths, strings.TrimPrefix(p, top+"/"))
		}
		return err
	})
	if err != nil {
		return nil, missing(fmt.Sprintf("submission %s record %d", id.Hex(), record), err)
	}
	slices.Sort(paths)
	return paths, nil
}

// Verify reads the whole payload of id again, from the disk where the system lets it, and holds it to its description. What
// is missing, cannot be read or has other bytes gives a [*RuleError], and so does a damaged description: only a new delivery
// helps. Another error says that nothing was found out. Freed payload is missing.
func (q *Quarantine) Verify(ctx context.Context, id digest.Digest) error {
	damaged := func(item, what string) error {
		return &RuleError{Rule: RuleContent, Item: item, What: what + " in the centre's quarantine, after it was received whole",
			Way: "hand the same content in again, it takes the place of what is damaged"}
	}
	sub, _, err := q.Submission(id)
	if errors.Is(err, ErrDamaged) {
		return damaged("description", "became unreadable")
	}
	if err != nil {
		return err
	}
	for i := range sub.Records {
		for j := range sub.Records[i].Files {
			f := &sub.Records[i].Files[j]
			what, err := q.compare(ctx, id, i, f)
			if err != nil {
				return fmt.Errorf("verify submission %s record %d file %q: %w", id.Hex(), i, f.Path, err)
			}
			if what != "" {
				return damaged(f.Path, what)
			}
		}
	}
	return nil
}

// compare says what is wrong with a stored file, if anything.
func (q *Quarantine) compare(ctx context.Context, id digest.Digest, record int, f *File) (string, error) {
	h, err := q.Open(id, record, f.Path)
	if errors.Is(err, ErrNotFound) {
		return "went missing", nil
	}
	same := false
	if err == nil {
		defer h.Close()
		dropCache(h)
		same, err = holds(ctx, h, f)
	}
	switch {
	case errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG):
		return "became unreadable", nil
	case err != nil:
		return "", err
	case !same:
		return "changed", nil
	}
	return "", nil
}

// holds reports whether r gives exactly the bytes of f.
func holds(ctx context.Context, r io.Reader, f *File) (bool, error) {
	sum := digest.SHA256.New()
	n, err := copyContext(ctx, sum, io.LimitReader(r, f.SizeBytes+1))
	return n == f.SizeBytes && digest.FromHash(digest.SHA256, sum) == f.SHA256, err
}

// payloadPath is where a file lies inside its submission.
func payloadPath(record int, path string) string {
	return filepath.Join(recordsName, strconv.Itoa(record), payloadName, filepath.FromSlash(StoredPath(path)))
}

// PutReport stores the inspection report of id, replacing an earlier one, and returns its SHA-256 for the state. Set the
// state after it: a report that no state names is harmless, the reverse is not.
func (q *Quarantine) PutReport(id digest.Digest, report []byte) (digest.Digest, error) {
	if len(report) > MaxReportBytes {
		return digest.Digest{}, fmt.Errorf("report of %d bytes, the limit is %d", len(report), MaxReportBytes)
	}
	defer q.row(id)()
	if err := q.known(id); err != nil {
		return digest.Digest{}, err
	}
	if err := writeDurable(q.root, filepath.Join(id.Hex(), reportName), report); err != nil {
		return digest.Digest{}, fmt.Errorf("submission %s: %w", id.Hex(), err)
	}
	return digest.Of(report), nil
}

// Report returns the stored inspection report of id, or [ErrNotFound]. The caller compares it with the state's digest.
func (q *Quarantine) Report(id digest.Digest) ([]byte, error) {
	if err := q.known(id); err != nil {
		return nil, err
	}
	b, err := readBounded(q.root, filepath.Join(id.Hex(), reportName), MaxReportBytes)
	if err != nil {
		return nil, missing("report of submission "+id.Hex(), err)
	}
	return b, nil
}

// maxCodesBytes bounds the archival codes of one record.
const maxCodesBytes = 256 << 20

// Codes returns what [Quarantine.PutCodes] has stored for a record, if anything.
func (q *Quarantine) Codes(id digest.Digest, record int) ([]string, error) {
	text, err := readBounded(q.root, filepath.Join(id.Hex(), recordsName, strconv.Itoa(record), BagCodes), maxCodesBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("archival codes of submission %s: %w", id.Hex(), err)
	}
	return strings.Fields(string(text)), nil
}

// PutCodes stores the archival codes (档号) of the items inside a record, one a line, where [WriteBag] makes them part of its bag. They hold no
// blanks.
func (q *Quarantine) PutCodes(id digest.Digest, record int, codes []string) error {
	text := strings.Join(codes, "\n") + "\n"
	if len(text) > maxCodesBytes {
		return fmt.Errorf("archival codes of %d bytes, the limit is %d", len(text), maxCodesBytes)
	}
	defer q.row(id)()
	if err := q.known(id); err != nil {
		return err
	}
	name := filepath.Join(id.Hex(), recordsName, strconv.Itoa(record), BagCodes)
	err := q.root.MkdirAll(filepath.Dir(name), 0o700)
	if err == nil {
		err = writeDurable(q.root, name, []byte(text))
	}
	if err == nil {
		err = syncDir(q.root, filepath.Dir(filepath.Dir(name)))
	}
	if err != nil {
		return fmt.Errorf("archival codes of submission %s: %w", id.Hex(), err)
	}
	return nil
}

// Free removes the payload of a submission that is registered, returned or refused, and keeps description, signature, state and report.
// Freeing twice is not an error; any other phase gives [ErrState]. If the payload cannot be removed, it stays listed as unfreed.
func (q *Quarantine) Free(id digest.Digest) error {
	defer q.settleFreed() // once the row is unlocked
	defer q.row(id)()
	err := q.setState(id, func(s *State) error {
		if !s.freeable() {
			return fmt.Errorf("%w: payload in phase %s is the only copy", ErrState, s.Phase)
		}
		if s.Freed = true; s.Snapshot != nil {
			s.Snapshot.Command = nil // only needed to propose again
		}
		return nil
	})
	if err != nil {
		return err
	}
	// The state came first: a crash here is finished by the next OpenQuarantine.
	_ = q.root.Remove(filepath.Join(id.Hex(), arrivalsName)) // there is one if the submission was never whole, and nobody reads it any more
	err = q.root.RemoveAll(filepath.Join(id.Hex(), recordsName))
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.index.freed(id, err == nil); err != nil {
		return fmt.Errorf("free submission %s: %w", id.Hex(), err)
	}
	return nil
}

func (q *Quarantine) syncParent() error {
	return q.parent.do(func() error { return syncDir(q.root, ".") })
}
