package intake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
)

// Incoming is one submission while its files arrive. Put may be called concurrently for different files. Exactly one of
// Commit (returning nil), Abort and Suspend must end it.
type Incoming struct {
	q         *Quarantine
	id        digest.Digest
	sub       *Submission // a copy with files in path order
	signature []byte
	state     State
	part      *os.Root
	ctx       context.Context // ends when the reception fails
	cancel    context.CancelCauseFunc
	syncs     sync.WaitGroup // syncing and reading back in the background
	gone      chan struct{}  // closed when it has ended, and what stays on disk is what shall
	resumes   bool           // what arrived outlives a break
	at        time.Time      // when the part began
	continues bool           // it is a part of an announced submission, in whose own place the files arrive
	kept      *arrivals      // nil before something was written down
	parsed    *parsed        // for the quarantine to keep once it is committed; may be nil

	mu      sync.Mutex // guards what follows, for an instant
	phase   incomingPhase
	cause   error // why phase is failed
	active  int   // Puts and Commits inside
	arrived [][]bool
	checks  [][]check // one that has arrived belongs to whoever reads its file back
	missing int
	dirs    map[string]struct{} // folders below part, slash separated
	dirty   map[string]struct{} // those of them that were changed and not synced since

	suspended bool               // what arrived stays
	begun     map[[2]int]arrival // by record and file: what is here of files that broke off
	unsynced  [][2]int           // files that have arrived since the last sync
	synced    []any              // arrivals that are not written down yet
	unsettled int64              // bytes that arrived since something was written down
	settling  bool               // something is being written down or read back
	unread    [][2]int           // files that are synced and wait to be read back

	lost      int   // files that have to come again, of which the caller was not told yet
	lostCause error // why the first of them does
}

type incomingPhase uint8

const (
	incomingOpen incomingPhase = iota
	incomingCommitting
	incomingFailed
	incomingRemoved // failed, and the last one inside has left
	incomingDone
)

// Receive starts the reception of sub, which is validated and passed through the secrecy gate before a byte is stored.
// A submission that is already here gives [*ExistsError], one that is just being received [ErrBusy].
//
// One that was returned or refused, whose payload was freed, or whose state cannot be read stays as it is until the new
// delivery is committed, which then takes its place; a power cut leaves one of the two. If the bytes of what was returned or
// refused are whole, see [Quarantine.Verify], the caller may set it back to [Received] instead of taking them again.
func (q *Quarantine) Receive(sub *Submission, signature []byte, receivedAt time.Time) (*Incoming, error) {
	return q.receive(sub, signature, receivedAt, false)
}

// Resume is Receive for a sender whose line may break. It goes on with what an earlier Resume of the same submission left when it
// was suspended, or when the node died, and [Incoming.Wanted] tells what is lacking.
func (q *Quarantine) Resume(sub *Submission, signature []byte, receivedAt time.Time) (*Incoming, error) {
	return q.receive(sub, signature, receivedAt, true)
}

func (q *Quarantine) receive(sub *Submission, signature []byte, receivedAt time.Time, resume bool) (*Incoming, error) {
	if len(signature) > MaxSignatureBytes {
		return nil, signatureTooLong(signature)
	}
	if err := sub.Validate(); err != nil {
		return nil, err
	}
	if err := CheckSecrecy(sub); err != nil {
		return nil, err
	}
	id, err := ID(sub)
	if err != nil {
		return nil, err
	}
	if err := q.claim(id); err != nil {
		return nil, err
	}
	in := q.incoming(id, sub, resume)
	in.signature = slices.Clone(signature)
	files, sizeBytes := sub.Totals()
	in.state = State{Summary: Summary{ID: id, Phase: Received, Registrant: sub.Registrant, Authority: sub.Authority, Batch: sub.Batch, Corrects: sub.Corrects,
		Records: len(sub.Records), Files: files, SizeBytes: sizeBytes, ReceivedAt: receivedAt.UTC(), ChangedAt: receivedAt.UTC(),
		Completed: sub.completedAt(), Series: sub.Series}}
	if before, err := q.Load(id); err == nil {
		in.state.OfficerOnly, in.state.EarlierReasons = before.OfficerOnly, before.ReasonsToKeep()
	}
	if !resume || in.reopen() != nil { // what cannot be read is sent again
		err = in.makePart()
	}
	if err != nil {
		in.cancel(nil)
		_ = q.root.RemoveAll(in.partName())
		q.release(id)
		return nil, fullOr(fmt.Errorf("receive submission %s: %w", id.Hex(), err))
	}
	return in, nil
}

// incoming returns a reception of sub of which nothing has arrived.
func (q *Quarantine) incoming(id digest.Digest, sub *Submission, resumes bool) *Incoming {
	in := &Incoming{q: q, id: id, sub: ordered(sub), gone: make(chan struct{}), resumes: resumes,
		dirs: map[string]struct{}{}, dirty: map[string]struct{}{}, begun: map[[2]int]arrival{}}
	in.ctx, in.cancel = context.WithCancelCause(context.Background())
	for i := range sub.Records {
		in.arrived = append(in.arrived, make([]bool, len(sub.Records[i].Files)))
		in.checks = append(in.checks, make([]check, len(sub.Records[i].Files)))
		in.missing += len(sub.Records[i].Files)
	}
	return in
}

// claim reserves id for one reception.
func (q *Quarantine) claim(id digest.Digest) error {
	if err := q.reserve(id); err != nil {
		return err
	}
	err := q.replaceable(id)
	if err != nil {
		q.release(id)
	}
	return err
}

// reserve keeps others from receiving id until it is released.
func (q *Quarantine) reserve(id digest.Digest) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, busy := q.receiving[id]; busy {
		return fmt.Errorf("submission %s: %w: it is being received", id.Hex(), ErrBusy)
	}
	q.receiving[id] = make(chan struct{})
	return nil
}

func (q *Quarantine) isReceiving(id digest.Digest) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	_, is := q.receiving[id]
	return is
}

// replaceable gives [*ExistsError] if what is here of id must not make room for a new delivery.
func (q *Quarantine) replaceable(id digest.Digest) error {
	s, err := q.Load(id)
	switch {
	case errors.Is(err, ErrNotFound), errors.Is(err, ErrDamaged):
		return nil
	case err != nil:
		return err
	case s.Phase == Returned || s.Phase == Refused || s.Freed:
		return nil
	}
	return &ExistsError{ID: id, State: s}
}

func (q *Quarantine) release(id digest.Digest) {
	q.mu.Lock()
	close(q.receiving[id])
	delete(q.receiving, id)
	q.mu.Unlock()
}

// ordered copies what reception needs to look up: the files in path order.
func ordered(sub *Submission) *Submission {
	c := *sub
	c.Records = slices.Clone(sub.Records)
	for i := range c.Records {
		c.Records[i].Files = slices.Clone(sorted(c.Records[i].Files))
	}
	return &c
}

// partName is the folder in which the files arrive.
func (in *Incoming) partName() string {
	if in.continues {
		return in.id.Hex()
	}
	return in.id.Hex() + partSuffix
}

func (in *Incoming) makePart() error {
	if err := in.q.root.RemoveAll(in.partName()); err != nil { // what a delivery left that broke off
		return err
	}
	if err := in.q.root.Mkdir(in.partName(), 0o700); err != nil {
		return err
	}
	part, err := in.q.root.OpenRoot(in.partName())
	if err != nil {
		return err
	}
	in.part = part
	return nil
}

// reopen goes on with what an earlier reception has left.
func (in *Incoming) reopen() error {
	part, err := in.q.root.OpenRoot(in.partName())
	if err != nil {
		return err
	}
	kept, all, err := openArrivals(part)
	if err != nil {
		part.Close()
		return err
	}
	in.part, in.kept = part, kept
	in.recall(all)
	// A sender goes on with the first file that is lacking, and sends all that follow it.
	record, file, _ := in.Wanted()
	for at := range standing(all) {
		if slices.Compare(at[:], []int{record, file}) > 0 && in.describes(at) {
			in.forget(at)
		}
	}
	return nil
}

func (in *Incoming) describes(at [2]int) bool {
	return at[0] >= 0 && at[0] < len(in.arrived) && at[1] >= 0 && at[1] < len(in.arrived[at[0]])
}

// recall takes in what is written down about the files that are here.
func (in *Incoming) recall(all []arrival) {
	for key, a := range standing(all) {
		if !in.describes(key) {
			continue // it is no file of this submission, so it is sent again
		}
		if a.Hashes == nil {
			in.arrived[a.Record][a.File] = true
			in.missing--
			continue
		}
		info, err := in.part.Lstat(in.nameOf(key))
		if err == nil && info.Size() >= a.SizeBytes { // else it was removed, as other content than declared
			in.begun[key] = a
		}
	}
}

// Wanted returns the first byte that is lacking, in the order of the records, and of the paths in each. record is the number of
// records if nothing is.
func (in *Incoming) Wanted() (record, file int, offset int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for record := range in.arrived {
		if file := slices.Index(in.arrived[record], false); file >= 0 {
			return record, file, in.begun[[2]int{record, file}].SizeBytes
		}
	}
	return len(in.arrived), 0, 0
}

// HereBytes returns how many bytes of files had arrived before.
func (in *Incoming) HereBytes() (n int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for record := range in.arrived {
		for file, whole := range in.arrived[record] {
			if whole {
				n += in.sub.Records[record].Files[file].SizeBytes
			} else {
				n += in.begun[[2]int{record, file}].SizeBytes
			}
		}
	}
	return n
}

// Put stores one announced file from r, which must hold exactly its bytes, after [Quarantine.Resume] or [Quarantine.Continue] those from
// the offset on that [Incoming.Wanted] or [Incoming.Lacking] tells; r is not read past one byte more. A file that differs from its
// description is removed and refused as a [*RuleError], and may be put again. A full disk gives [ErrFull] and ends the whole reception. After
// nil the bytes are on their way to the disk; [Incoming.Commit] confirms. The digests of a file that is one of many are compared in a batch, so
// its refusal comes from a later Put, which then stores nothing, or from Commit.
func (in *Incoming) Put(ctx context.Context, record int, path string, r io.Reader) error {
	i, err := in.find(record, path)
	if err != nil {
		return err
	}
	if err := in.enter(); err != nil {
		return err
	}
	defer in.leave()
	if err := in.takeLost(); err != nil {
		return err
	}
	before := in.hereOf(record, i)
	checked, err := in.store(ctx, record, i, r)
	if err != nil {
		if errors.Is(err, ErrFull) {
			in.fail(err)
		}
		return fmt.Errorf("receive record %d: %w", record, err)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if !in.arrived[record][i] {
		in.arrived[record][i], in.checks[record][i] = true, checked
		in.missing--
		in.unsynced = append(in.unsynced, [2]int{record, i})
	}
	if in.phase == incomingFailed {
		return in.cause
	}
	if in.continues {
		in.q.noteArrived(in.id, in.sub.Records[record].Files[i].SizeBytes-before, in.at)
	}
	if in.due(BlockBytes) {
		in.settleLater()
	}
	return nil
}

// find returns the place of an announced file.
func (in *Incoming) find(record int, path string) (int, error) {
	if err := CheckPath(path); err != nil {
		return 0, err
	}
	if record < 0 || record >= len(in.sub.Records) {
		return 0, &RuleError{Rule: RuleCount, Item: path, What: fmt.Sprintf("belongs to record %d, which was not announced", record), Way: "send only what the description lists"}
	}
	i, ok := slices.BinarySearchFunc(in.sub.Records[record].Files, path, func(f File, p string) int { return strings.Compare(f.Path, p) })
	if !ok {
		return 0, &RuleError{Rule: RuleCount, Item: path, What: fmt.Sprintf("was not announced in record %d", record), Way: "send only what the description lists"}
	}
	return i, nil
}

// enter counts a Put in, unless the reception has ended.
func (in *Incoming) enter() error {
	in.mu.Lock()
	defer in.mu.Unlock()
	switch in.phase {
	case incomingFailed, incomingRemoved:
		return in.cause
	case incomingOpen:
		in.active++
		return nil
	default:
		return fmt.Errorf("submission %s: %w", in.id.Hex(), ErrAborted)
	}
}

// leave counts a Put out; the last one after a failure ends the reception.
func (in *Incoming) leave() {
	in.mu.Lock()
	in.active--
	last := in.active == 0 && in.phase == incomingFailed
	if last {
		in.phase = incomingRemoved
	}
	in.mu.Unlock()
	if last {
		in.end()
	}
}

// fail ends the reception; the first cause stays.
func (in *Incoming) fail(cause error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.phase == incomingOpen || in.phase == incomingCommitting {
		in.phase, in.cause = incomingFailed, cause
		in.cancel(cause)
	}
}

// end deletes what was received, or writes down what of it stays. Only the one who made active zero after a failure may call it.
func (in *Incoming) end() {
	in.syncs.Wait()
	if in.suspended || in.continues {
		_ = in.settle(slices.Collect(maps.Values(in.begun))...) // what is not written down is sent again
		in.suspended = in.kept != nil || in.continues           // else nothing has arrived
	}
	if in.continues {
		if s, _ := in.q.Summary(in.id); s.Phase == Announced {
			in.q.setLack(in.id, in.q.readLack(in.partName(), &s))
		}
	}
	in.q.mu.Lock()
	in.q.parts[in.id] = true
	in.q.mu.Unlock()
	in.closePart()
	if !in.suspended {
		// What cannot be removed now is removed by the next OpenQuarantine; it was never acknowledged.
		_ = in.q.root.RemoveAll(in.partName())
	}
	in.q.release(in.id)
	close(in.gone)
}

func (in *Incoming) closePart() {
	if in.kept != nil {
		in.kept.f.Close()
	}
	in.part.Close()
}

// Abort removes everything that was received and waits for running Puts; close their readers first. After Commit it does
// nothing, and after [Quarantine.Continue] it is Suspend.
func (in *Incoming) Abort() error {
	in.mu.Lock()
	if in.phase == incomingDone {
		in.mu.Unlock()
		return nil
	}
	inside := in.phase != incomingRemoved
	if inside {
		in.active++
	}
	in.mu.Unlock()
	if inside {
		in.fail(fmt.Errorf("submission %s: %w", in.id.Hex(), ErrAborted))
		in.leave()
	}
	<-in.gone
	if _, err := in.q.root.Lstat(in.partName()); err == nil && !in.suspended {
		return fmt.Errorf("abort submission %s: its files could not all be removed; they are when the quarantine is next opened", in.id.Hex())
	}
	return nil
}

// Suspend ends the reception as a break of the sender's line does: what arrived stays for [Quarantine.Resume], durably, and is no
// submission yet. It waits for running Puts; close their readers first. It reports whether something stays: nothing does after Receive,
// for which it is Abort, and after Commit.
func (in *Incoming) Suspend() bool {
	in.mu.Lock()
	in.suspended = in.suspended || in.resumes && in.phase == incomingOpen
	in.mu.Unlock()
	_ = in.Abort() // what is left is left on purpose, or removed later
	return in.suspended
}

// store writes one file, and returns what is known of its bytes.
func (in *Incoming) store(ctx context.Context, record, i int, r io.Reader) (check, error) {
	f := &in.sub.Records[record].Files[i]
	name := payloadPath(record, f.Path)
	w, err := in.open(record, i, name)
	if err != nil {
		return check{}, err
	}
	if err := in.fill(ctx, w, f, r); err != nil {
		w.h.Close()
		if !in.resumes || errors.Is(err, ErrRule) || errors.Is(err, ErrFull) || !in.leaveOff(w) {
			_ = in.part.Remove(name)
		}
		return check{}, err
	}
	// Only a convenience for whoever restores; the description holds the exact value.
	if !f.ModTime.IsZero() && setTimes(w.h, f.ModTime) != nil {
		_ = SetModTime(in.part, name, f.ModTime)
	}
	if err := w.h.Close(); err != nil {
		_ = in.part.Remove(name)
		return check{}, fullOr(fmt.Errorf("store %q: %w", f.Path, err))
	}
	return w.check(), nil
}

// failLater is fail for the background: removing waits for all syncs, so it must not run inside one.
func (in *Incoming) failLater(cause error) {
	in.mu.Lock()
	idle := in.active == 0 && in.phase == incomingOpen
	if idle {
		in.active++
	}
	in.mu.Unlock()
	in.fail(cause)
	if idle {
		go in.leave()
	}
}

// fill copies r into w and compares its size with the description, and its digests unless they are left to the read-back.
func (in *Incoming) fill(ctx context.Context, w *inflow, f *File, r io.Reader) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(in.ctx, func() { cancel(context.Cause(in.ctx)) })()
	_, err := copyContext(ctx, w, io.LimitReader(r, f.SizeBytes+1-w.sizeBytes))
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		return fullOr(fmt.Errorf("store %q: %w", f.Path, err))
	}
	if w.sizeBytes != f.SizeBytes {
		got := strconv.FormatInt(w.sizeBytes, 10)
		if w.sizeBytes > f.SizeBytes {
			got = "more"
		}
		return &RuleError{Rule: RuleBytes, Item: f.Path, What: fmt.Sprintf("%s bytes received, %d declared", got, f.SizeBytes), Way: "describe the delivery again and send it while nobody changes it"}
	}
	if w.pair == nil {
		return nil
	}
	return f.compare(w.pair.Sums())
}

// compare refuses content that is not what was declared. A zero digest was not computed.
func (f *File) compare(sha, sm digest.Digest) error {
	for _, d := range [][2]digest.Digest{{f.SHA256, sha}, {f.SM3, sm}} {
		if !d[1].IsZero() && d[0] != d[1] {
			return &RuleError{Rule: RuleDigest, Item: f.Path, What: fmt.Sprintf("%s declared, %s received", d[0], d[1]), Err: digest.ErrMismatch,
				Way: "describe the delivery again and send it while nobody changes it"}
		}
	}
	return nil
}

// mkdirs makes the folders above name and remembers them for syncing.
func (in *Incoming) mkdirs(name string) error {
	dir := path.Dir(filepath.ToSlash(name))
	in.mu.Lock()
	_, made := in.dirs[dir]
	in.mu.Unlock()
	if made {
		return nil
	}
	if err := in.part.MkdirAll(dir, 0o700); err != nil {
		return fullOr(fmt.Errorf("make folder %q: %w", dir, err))
	}
	in.mu.Lock()
	for ; dir != "."; dir = path.Dir(dir) {
		in.dirs[dir], in.dirty[dir] = struct{}{}, struct{}{}
	}
	in.mu.Unlock()
	return nil
}

// Commit confirms the submission: every announced file has arrived, was synced, and hashes to its digests as read back;
// description, signature and state are durable. After nil the submission is in phase [Received] and survives power loss
// (stage S0). A missing file gives a [*RuleError] and can still be put; running Puts give [ErrBusy]; every other error
// ends the reception and removes it, or suspends it if that is possible and ctx has ended or a file is refused. Of an announced submission
// only files go that the disk does not return as they arrived; they are lacking again.
func (in *Incoming) Commit(ctx context.Context) error {
	in.mu.Lock()
	switch {
	case in.phase == incomingFailed || in.phase == incomingRemoved:
		defer in.mu.Unlock()
		return in.cause
	case in.phase != incomingOpen:
		defer in.mu.Unlock()
		return fmt.Errorf("submission %s: %w", in.id.Hex(), ErrAborted)
	case in.active > 0:
		defer in.mu.Unlock()
		return fmt.Errorf("submission %s: %w: files are still arriving", in.id.Hex(), ErrBusy)
	case in.missing > 0:
		err := in.missingError()
		in.mu.Unlock()
		if lost := in.takeLost(); lost != nil {
			return lost
		}
		return err
	}
	in.phase = incomingCommitting
	in.active++
	in.mu.Unlock()
	return in.conclude(ctx, in.confirm)
}

// conclude ends a reception that is committing with what confirms it.
func (in *Incoming) conclude(ctx context.Context, confirm func(context.Context) error) error {
	err := confirm(ctx)
	if err != nil {
		if (ctx.Err() != nil || errors.Is(err, errLost)) && in.resumes {
			in.mu.Lock()
			in.suspended = in.phase == incomingCommitting
			in.mu.Unlock()
		}
		in.fail(fmt.Errorf("commit submission %s: %w", in.id.Hex(), err))
		in.leave()
		return fmt.Errorf("commit submission %s: %w", in.id.Hex(), err)
	}
	in.mu.Lock()
	in.phase = incomingDone
	in.active--
	in.mu.Unlock()
	if in.state.Phase != Announced {
		in.q.mu.Lock()
		in.q.checksums.keep(in.id, in.checks)
		in.q.mu.Unlock()
		in.q.keepParsed(in.parsed)
	}
	in.cancel(nil)
	in.q.release(in.id)
	close(in.gone)
	return nil
}

// missingError names the first file that has not arrived.
func (in *Incoming) missingError() error {
	for i, row := range in.arrived {
		for j, here := range row {
			if !here {
				return &RuleError{Rule: RuleCount, Item: in.sub.Records[i].Files[j].Path,
					What: fmt.Sprintf("announced in record %d but not received (%d files missing)", i, in.missing), Way: "send the missing files, or abort and describe the delivery again"}
			}
		}
	}
	return nil
}

func (in *Incoming) confirm(ctx context.Context) error {
	in.syncs.Wait()
	if err := context.Cause(in.ctx); err != nil { // a background sync failed
		return err
	}
	if err := in.sync(); err != nil {
		return err
	}
	if err := in.readBackRest(ctx); err != nil {
		return err
	}
	if err := in.pass(ctx); err != nil {
		return err
	}
	if in.continues {
		return in.complete()
	}
	if err := in.describe(ctx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return in.publish()
}

// slot waits for permission to occupy the disk.
func (in *Incoming) slot(ctx context.Context) error {
	select {
	case in.q.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// describe writes what stands beside the payload, and syncs the folders that are not synced yet.
func (in *Incoming) describe(ctx context.Context) error {
	desc, err := Encode(in.sub)
	if err != nil {
		return err
	}
	in.parsed = newParsed(in.id, in.sub, desc)
	state, err := in.state.encode()
	if err != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	do := func(f func() error) {
		g.Go(func() error {
			if err := in.slot(gctx); err != nil {
				return err
			}
			defer func() { <-in.q.slots }()
			return f()
		})
	}
	do(func() error { return writeSynced(in.part, submissionName, desc) })
	do(func() error { return writeSynced(in.part, signatureName, in.signature) })
	do(func() error { return writeSynced(in.part, stateName, state) })
	g.Go(func() error { return in.sync() })
	if err := g.Wait(); err != nil {
		return err
	}
	return syncDir(in.part, ".") // last: it names the three files above
}

// publish gives the submission its final name, which an earlier delivery may have.
func (in *Incoming) publish() error {
	in.closePart()
	old := in.id.Hex() + oldSuffix
	if err := in.takePlace(old); err != nil {
		return err
	}
	if in.kept != nil && in.state.Phase != Announced {
		_ = in.q.root.Remove(in.id.Hex() + "/" + arrivalsName) // nobody reads it there
	}
	_ = in.q.root.RemoveAll(old) // what stays is removed by the next OpenQuarantine
	return nil
}

// takePlace puts the submission where an earlier delivery may be, which is then found under the name old.
func (in *Incoming) takePlace(old string) error {
	q, name := in.q, in.id.Hex()
	defer q.row(in.id)()
	if err := q.replaceable(in.id); err != nil { // it may have got on meanwhile
		return err
	}
	if err := q.unsettle(in.id); err != nil {
		return err
	}
	err := q.root.Rename(name, old)
	if errors.Is(err, fs.ErrExist) { // could not be removed earlier
		if err = q.root.RemoveAll(old); err == nil {
			err = q.root.Rename(name, old)
		}
	}
	replaces := err == nil
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = q.root.Rename(in.partName(), name)
	}
	if err == nil {
		if err = q.syncParent(); err != nil {
			// Nothing is known about the name on disk: take it back, so that memory and disk say the same.
			err = errors.Join(err, q.root.Rename(name, in.partName()))
		}
	}
	if err != nil {
		if replaces {
			err = errors.Join(err, q.root.Rename(old, name))
		}
		return err
	}
	q.remember(&in.state)
	return nil
}
