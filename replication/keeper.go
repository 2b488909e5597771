package replication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// segmentFiles bounds the files fetched before a receipt in between, beside Config.SegmentBytes.
const segmentFiles = 10_000

// keeper makes one attempt to bring one repository up to date.
type keeper struct {
	r     *Replicator
	h     Holding
	p     *progress
	store Store

	mending bool // files are gone although the newest receipt may be there

	chain  []ManifestRef // the manifests that lead to the newest
	target uint64        // sequence of the last one that this attempt has the document of

	set   manifest.Set // after the last segment; verified up to the last confirmed step
	final manifest.Set // what will be held in the end

	// The segment being gathered:
	refs  []ManifestRef
	docs  []manifest.Document
	base  bool            // files of the set before it are needed too
	need  []manifest.File // not stored
	check []manifest.File // stored, by an earlier run or another replicator, but not yet compared with their leaf roots

	seen   map[string]bool // names looked at in this attempt
	absent map[string]bool // not stored: released later and not worth fetching, awaited, or lost
	lost   error           // files that no source delivered
	waits  bool            // files were left to carriers

	mu    sync.Mutex // guards progress.verified and quick
	quick string     // who delivered the last document
}

// run works through the manifests in order as far as their documents can be had, fetches what the newest set needs, and
// confirms whatever sequence is whole.
func (k *keeper) run(ctx context.Context) (err error) {
	if last, ok := k.h.last(); ok && k.h.Receipted >= last.Sequence { // to be mended, and the newest may stand alone
		if k.h.Manifests, err = k.r.c.Ledger.Manifests(ctx, k.h.Repository); err != nil {
			return fmt.Errorf("manifests of %s: %w", k.h.Repository, err)
		}
	}
	if err := k.registered(); err != nil {
		return err
	}
	// None of these is worth a look at a million files in every attempt.
	if k.h.Full && k.h.Receipted >= k.h.UpTo && !k.mending {
		return k.quota()
	}
	if err := k.open(ctx); err != nil {
		return err
	}
	byLine, awaits := k.byLine()
	if awaits && !k.mending && (len(byLine) == 0 || slices.Equal(byLine, k.p.fetched)) {
		return cmp.Or(k.quota(), errAwaited)
	}
	k.p.fetched = nil
	if k.store, err = k.r.c.OpenStore(ctx, k.h.Repository); err != nil {
		return fmt.Errorf("store of %s: %w", k.h.Repository, err)
	}
	set, sequence, whole, err := k.begin(ctx)
	if err != nil {
		return err
	}
	refs := k.chain[upTo(k.chain, sequence):]
	if k.h.Full {
		refs = refs[:upTo(refs, k.h.UpTo)]
	}
	docs, noDocument := k.documents(ctx, refs)
	if k.target = sequence; len(docs) > 0 {
		k.target = refs[len(docs)-1].Sequence
	}
	if k.final, err = manifest.Apply(set, docs...); err != nil {
		return fmt.Errorf("%s: %w: %w", k.h.Repository, ErrInconsistent, err)
	}
	k.set, k.seen, k.absent = set, make(map[string]bool), make(map[string]bool)
	if err := k.cached(ctx, whole, sequence, docs); err != nil {
		return err
	}
	if !k.base && len(k.absent) == 0 {
		k.r.whole.put(set, sequence)
	}
	// The process may have ended between the cached set and its receipt, and what has come since may never be whole.
	if sequence > 0 && (len(docs) == 0 || sequence > k.h.Receipted) {
		k.refs = k.h.Manifests[sequence-1 : sequence]
		if err := k.finish(ctx); err != nil {
			return err
		}
	}
	size := int64(0)
	for i, d := range docs {
		if err := k.step(ctx, refs[i], d); err != nil {
			return err
		}
		size += d.AddedBytes
		if i+1 < len(docs) && size < k.r.c.SegmentBytes && len(k.need)+len(k.check) < segmentFiles {
			continue
		}
		size = 0
		if err := k.finish(ctx); err != nil {
			return err
		}
	}
	if err := errors.Join(k.lost, noDocument, k.quota()); err != nil || !k.waits {
		return err
	}
	k.p.fetched = byLine
	return errAwaited
}

// byLine returns the manifests after the receipt that are not awaited, and whether there are others.
func (k *keeper) byLine() (sequences []uint64, awaits bool) {
	for _, m := range k.chain {
		if k.awaited(m) {
			awaits = true
		} else if m.Sequence > k.h.Receipted {
			sequences = append(sequences, m.Sequence)
		}
	}
	return sequences, awaits
}

func (k *keeper) awaited(m ManifestRef) bool {
	return m.Sequence > k.h.Receipted && k.r.c.Awaited(k.h.Repository, m.Sequence)
}

// quota says what waits because its owner has no room left here, nil if nothing does.
func (k *keeper) quota() error {
	if last, ok := k.h.last(); ok && k.h.Full {
		return fmt.Errorf("%s: backups %d to %d wait: %w", k.h.Repository, k.h.UpTo+1, last.Sequence, ErrQuota)
	}
	return nil
}

// open returns an error matching [ErrPaused] if nothing may come from any source now.
func (k *keeper) open(ctx context.Context) error {
	ids, err := k.r.c.Ledger.Sources(ctx, k.h.Repository, 1)
	if err != nil {
		return fmt.Errorf("sources of %s: %w", k.h.Repository, err)
	}
	for _, id := range ids {
		if err = k.r.c.Flow(ctx, id, 0); !errors.Is(err, ErrPaused) {
			return ctx.Err()
		}
	}
	return err
}

// registered checks what the ledger says before it is relied on.
func (k *keeper) registered() error {
	if err := manifest.CheckRepository(k.h.Repository); err != nil {
		return fmt.Errorf("%w: %w", ErrInconsistent, err)
	}
	var err error
	if k.chain, err = k.h.chain(); err != nil {
		return fmt.Errorf("%s: %w", k.h.Repository, err)
	}
	return nil
}

// begin returns the set that the attempt starts from and its sequence. whole says that its files need no look: this process has
// seen them all, nothing was reported as damaged since, and a sample is still there.
func (k *keeper) begin(ctx context.Context) (set manifest.Set, sequence uint64, whole bool, err error) {
	set, sequence = k.r.whole.take(k.h)
	if n := upTo(k.chain, sequence); n == 0 || k.chain[n-1].Sequence != sequence { // none, or a loss has skipped its manifest
		set, sequence, err = setCache(k.r.c.CacheDir).load(Holding{Repository: k.h.Repository, Manifests: k.chain})
		k.p.saved = sequence
		return set, sequence, false, err
	}
	if !k.mending {
		whole, err = k.sample(ctx, set)
	}
	return set, sequence, whole, err
}

// sampleFiles is how many files of a whole set are looked up before a receipt. That finds a disk that was emptied or replaced; single
// files are for scrubs and audits to find.
const sampleFiles = 16

// sample reports whether some files from all over set are stored.
func (k *keeper) sample(ctx context.Context, set manifest.Set) (bool, error) {
	step := max((set.Len()+sampleFiles-1)/sampleFiles, 1)
	skip := rand.IntN(step)
	for f := range set.Files() {
		if skip--; skip >= 0 || k.h.Lost[f.Name].From != 0 {
			continue
		}
		skip = step - 1
		if ok, err := k.has(ctx, f, false); err != nil || !ok {
			return false, err
		}
	}
	return true, nil
}

// sizer is implemented by a Store whose Has reads some files to verify them. Size reads none.
type sizer interface {
	Size(ctx context.Context, name string) (sizeBytes int64, ok bool, err error)
}

// has reports whether f is stored with its size. Unless it is to be thorough, it reads no content.
func (k *keeper) has(ctx context.Context, f manifest.File, thorough bool) (bool, error) {
	look := k.store.Has
	if s, ok := k.store.(sizer); ok && !thorough {
		look = s.Size
	}
	size, ok, err := look(ctx, f.Name)
	if err != nil {
		return false, fmt.Errorf("look up %s: %w", f.Name, err)
	}
	return ok && size == f.SizeBytes, nil
}

// cached looks at the files of the cached set, which a scrub may have moved aside. Of a whole set it looks only at those that docs
// release, because an order may have been obeyed already, and at those that were lost as of its sequence.
func (k *keeper) cached(ctx context.Context, whole bool, sequence uint64, docs []manifest.Document) error {
	files := k.set.Files()
	if whole {
		var released []manifest.File
		for _, d := range docs {
			for _, name := range d.Released {
				if f, ok := k.set.File(name); ok {
					released = append(released, f)
				}
			}
		}
		for name, lost := range k.h.Lost {
			if f, ok := k.set.File(name); ok && (lost.Until == 0 || lost.Until > sequence) {
				released = append(released, f)
			}
		}
		files = slices.Values(released)
	}
	for f := range files {
		if err := k.want(ctx, f, false, false); err != nil {
			return err
		}
	}
	k.base = len(k.need) > 0
	return nil
}

// step adds one manifest to the segment.
func (k *keeper) step(ctx context.Context, ref ManifestRef, d manifest.Document) error {
	awaited := k.awaited(ref)
	for _, f := range d.Added {
		// What an earlier receipt vouches for was compared then.
		if err := k.want(ctx, f, ref.Sequence > k.h.Receipted, awaited); err != nil {
			return err
		}
	}
	k.refs, k.docs = append(k.refs, ref), append(k.docs, d)
	return nil
}

// want sorts f into what has to be fetched, compared, or left.
func (k *keeper) want(ctx context.Context, f manifest.File, fresh, awaited bool) error {
	if k.seen[f.Name] {
		return nil
	}
	lost := k.h.Lost[f.Name]
	if lost.lostAt(k.target) { // whatever lies here under its name stays
		k.absent[f.Name] = true
		return nil
	}
	fresh = fresh || lost.Until > k.h.Receipted // no receipt has vouched for it since it is back

	ok, err := k.has(ctx, f, fresh || k.mending)
	if err != nil {
		return err
	}
	_, stays := k.final.File(f.Name)
	switch {
	case ok:
		if fresh && !k.p.verified[f.Name] {
			k.check = append(k.check, f)
		}
	case stays && !awaited:
		k.need = append(k.need, f)
	default:
		k.absent[f.Name], k.waits = true, k.waits || stays
		return nil // it may be added again and stay
	}
	k.seen[f.Name] = true
	return nil
}

// finish fetches and verifies the files of the segment and confirms the last of its manifests whose set is whole. A lost
// file keeps the others from nothing: what can be had is fetched, and sets without it are confirmed.
func (k *keeper) finish(ctx context.Context) error {
	need := k.need
	missing, err := k.gather(ctx)
	if err != nil {
		return err
	}
	for _, f := range need {
		delete(k.absent, f.Name)
	}
	maps.Copy(k.absent, missing)
	lacking := make(map[string]bool) // in the set and not stored
	for name := range k.absent {
		if _, ok := k.set.File(name); ok {
			lacking[name] = true
		}
	}
	whole := 0 // so many manifests of the segment lead to the last whole set
	for i, d := range k.docs {
		for _, name := range d.Released {
			delete(lacking, name)
		}
		for _, f := range d.Added {
			if k.absent[f.Name] {
				lacking[f.Name] = true
			}
		}
		if k.h.allLost(lacking, k.refs[i].Sequence) {
			whole = i + 1
		}
	}
	refs, docs := k.refs, k.docs
	k.refs, k.docs, k.base = nil, nil, false
	if whole > 0 || len(docs) == 0 && k.h.allLost(lacking, refs[0].Sequence) && refs[0].Sequence > k.h.Receipted {
		ref := refs[max(whole, 1)-1]
		if err := k.advance(docs[:whole], ref); err != nil {
			return err
		}
		if err := k.confirm(ctx, ref); err != nil {
			return err
		}
	}
	if whole == len(docs) {
		return nil
	}
	return k.advance(docs[whole:], refs[len(refs)-1])
}

// advance applies docs, the last of which is ref, to the set.
func (k *keeper) advance(docs []manifest.Document, ref ManifestRef) (err error) {
	if k.set, err = manifest.Apply(k.set, docs...); err != nil {
		return fmt.Errorf("%s: %w: %w", k.h.Repository, ErrInconsistent, err)
	}
	if k.set.Root() != ref.SetRoot || uint64(k.set.Len()) != ref.Files || k.set.SizeBytes() != ref.SizeBytes {
		return fmt.Errorf("%s: %w: the set after manifest %d is not the registered one", k.h.Repository, ErrInconsistent, ref.Sequence)
	}
	return nil
}

// save writes the set to the cache if it is an eighth longer, in manifests, than the one there. Writing then costs the same for each
// manifest, however many came before, and the stored documents bring an older set up to date.
func (k *keeper) save(sequence uint64) error {
	if saved := k.p.saved; saved > 0 && saved <= sequence && sequence < saved+max(saved/8, 1) {
		return nil
	}
	err := setCache(k.r.c.CacheDir).save(k.set)
	if err == nil {
		k.p.saved = sequence
	}
	return err
}

// confirm has the receipt for the set registered, which is whole and follows ref.
func (k *keeper) confirm(ctx context.Context, ref ManifestRef) error {
	if err := k.save(ref.Sequence); err != nil {
		return full(err)
	}
	k.r.whole.put(k.set, ref.Sequence)
	receipt := Receipt{Repository: k.h.Repository, Manifest: ref.Digest, Sequence: ref.Sequence, SetRoot: ref.SetRoot,
		Files: ref.Files, SizeBytes: ref.SizeBytes, VerifiedAt: time.Now().UTC()}
	if err := k.r.c.Ledger.Confirm(ctx, receipt); err != nil {
		return fmt.Errorf("confirm manifest %d of %s: %w", ref.Sequence, k.h.Repository, err)
	}
	k.p.confirm(ref)
	k.r.confirmed(receipt)
	return nil
}

// gather makes the files of the segment stored and verified, all but those that it returns as missing.
func (k *keeper) gather(ctx context.Context) (missing map[string]bool, err error) {
	need, check := k.need, k.check
	k.need, k.check, missing = nil, nil, make(map[string]bool)
	k.p.expect(need)
	// A stored file that turns out damaged is fetched once more; if that does not help, the next attempt looks again.
	for range 2 {
		if len(need) > 0 {
			lost, err := k.fetch(ctx, need)
			if errors.Is(err, ErrIncomplete) || errors.Is(err, ErrNoSource) {
				k.lost = errors.Join(k.lost, err)
			} else if err != nil {
				return nil, err
			}
			for _, name := range lost {
				missing[name] = true
			}
		}
		for _, f := range need {
			if !missing[f.Name] && !k.p.verified[f.Name] {
				check = append(check, f)
			}
		}
		if need, err = k.compare(ctx, check); err != nil {
			return nil, err
		}
		if check = nil; len(need) == 0 {
			return missing, nil
		}
		k.p.expect(need)
	}
	return nil, fmt.Errorf("%s: %w: %d files read back damaged, first %s", k.h.Repository, digest.ErrMismatch, len(need), need[0].Name)
}

// fetch returns the names of the files that did not come.
func (k *keeper) fetch(ctx context.Context, need []manifest.File) (missing []string, err error) {
	// Whoever has the first manifest of the segment has some of it. Files of the set before it may lie with others as well.
	sequence := k.refs[0].Sequence
	if k.base {
		sequence = 1
	}
	sources, err := k.sources(ctx, sequence)
	if err != nil {
		for _, f := range need {
			missing = append(missing, f.Name)
		}
		return missing, err
	}
	report, err := Gather(ctx, GatherConfig{
		Repository: k.h.Repository, Files: need, Sources: sources, Store: k.store,
		Streams: k.r.c.Streams, Stall: k.r.c.Stall, Limiter: k.r.limiter, Observer: k.r.c.Observer, Logger: k.r.c.Logger, Flow: k.r.c.Flow,
		OnBytes: k.p.bytes,
		OnFile: func(_ string, f manifest.File) {
			k.mu.Lock()
			k.p.verified[f.Name] = true
			k.mu.Unlock()
			k.p.file(f)
		},
	})
	return report.Missing, err
}

// compare re-reads stored files against their leaf roots and returns those that are damaged, moved aside.
func (k *keeper) compare(ctx context.Context, files []manifest.File) (damaged []manifest.File, err error) {
	for _, f := range files {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		root, err := leafRoot(ctx, k.store, f.Name)
		switch {
		case errors.Is(err, digest.ErrMismatch):
			k.r.c.Logger.WarnContext(ctx, "stored file is damaged, fetching it again", "chunk", f.Name)
			if err := k.store.Quarantine(ctx, f.Name); err != nil {
				return nil, fmt.Errorf("quarantine %s: %w", f.Name, err)
			}
			damaged = append(damaged, f)
			delete(k.p.verified, f.Name)
		case err != nil:
			return nil, err
		case root != f.LeafRoot:
			return nil, fmt.Errorf("%s: %w: %s has leaf root %s, registered is %s",
				k.h.Repository, ErrInconsistent, f.Name, root, f.LeafRoot)
		default:
			k.p.verified[f.Name] = true
		}
	}
	return damaged, nil
}

// sources dials everybody who can be asked.
func (k *keeper) sources(ctx context.Context, sequence uint64) ([]Source, error) {
	ids, err := k.r.c.Ledger.Sources(ctx, k.h.Repository, sequence)
	if err != nil {
		return nil, fmt.Errorf("sources of %s: %w", k.h.Repository, err)
	}
	var sources []Source
	errs := []error{fmt.Errorf("manifest %d of %s: %w", sequence, k.h.Repository, ErrNoSource)}
	for _, id := range ids {
		err := k.r.c.Flow(ctx, id, 0)
		if errors.Is(err, ErrPaused) {
			errs = append(errs, err)
			continue
		}
		client, err := k.r.c.Peers.Dial(ctx, id)
		if err != nil {
			errs = append(errs, fmt.Errorf("dial %s: %w", id, err))
			continue
		}
		sources = append(sources, Source{ServerID: id, Client: client})
	}
	if len(sources) == 0 {
		return nil, errors.Join(errs...)
	}
	return sources, nil
}

// documents returns the manifests of refs, from the local store or fetched and stored: all, or those before the first that
// cannot be had, and why.
func (k *keeper) documents(ctx context.Context, refs []ManifestRef) ([]manifest.Document, error) {
	docs, errs := make([]manifest.Document, len(refs)), make([]error, len(refs))
	var end atomic.Int64 // nothing is wanted from here on
	end.Store(int64(len(refs)))
	var g errgroup.Group
	g.SetLimit(k.r.c.Streams)
	for i, ref := range refs {
		g.Go(func() error {
			if int64(i) >= end.Load() {
				return nil
			}
			if docs[i], errs[i] = k.document(ctx, ref); errs[i] != nil {
				for at := end.Load(); int64(i) < at && !end.CompareAndSwap(at, int64(i)); at = end.Load() {
				}
			}
			return nil
		})
	}
	_ = g.Wait() // the errors are in errs
	n := end.Load()
	if n == int64(len(refs)) {
		return docs, nil
	}
	return docs[:n], fmt.Errorf("manifest %d of %s: %w", refs[n].Sequence, k.h.Repository, errs[n])
}

// document returns one manifest, proven to be the registered one.
func (k *keeper) document(ctx context.Context, ref ManifestRef) (manifest.Document, error) {
	d, err := k.stored(ctx, ref.Digest)
	if err != nil {
		text, err := k.fetchDocument(ctx, ref)
		if err != nil {
			return d, err
		}
		if d, err = manifest.Parse(text); err != nil {
			return d, fmt.Errorf("%w: %w", ErrInconsistent, err)
		}
	}
	if d.Repository != k.h.Repository || d.Parent != ref.Parent || d.SetRoot != ref.SetRoot ||
		d.SetFiles != ref.Files || d.SetBytes != ref.SizeBytes {
		return d, fmt.Errorf("%w: document %s is not what was registered", ErrInconsistent, ref.Digest)
	}
	return d, nil
}

func (k *keeper) fetchDocument(ctx context.Context, ref ManifestRef) ([]byte, error) {
	sources, err := k.sources(ctx, ref.Sequence)
	if err != nil {
		return nil, err
	}
	k.mu.Lock()
	quick := k.quick
	k.mu.Unlock()
	// Who does not answer costs seconds, and there may be thousands of documents.
	if i := slices.IndexFunc(sources, func(s Source) bool { return s.ServerID == quick }); i > 0 {
		sources[0], sources[i] = sources[i], sources[0]
	}
	f := documentFetch{c: &k.r.c, limiter: k.r.limiter, repository: k.h.Repository, sum: ref.Digest}
	text, source, err := f.from(ctx, sources)
	if err == nil {
		k.mu.Lock()
		k.quick = source
		k.mu.Unlock()
	}
	return text, err
}

func (k *keeper) stored(ctx context.Context, sum digest.Digest) (manifest.Document, error) {
	r, err := k.r.c.Documents.Open(ctx, k.h.Repository, sum)
	if err != nil {
		return manifest.Document{}, err
	}
	defer r.Close()
	return manifest.Read(r, sum)
}

// full marks err with [ErrFull] if the disk is the reason.
func full(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}
