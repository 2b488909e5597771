package recovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

const (
	// recoveryPatience is how long a recovery waits, in all, for centres that do not answer: longer than a restart takes.
	recoveryPatience = 2 * time.Minute

	// Pauses between two questions to them.
	minRecoveryPause = 200 * time.Millisecond
	maxRecoveryPause = 10 * time.Second

	// readerGap is how long the packs wait after a reader's last request, so that its next one finds the line free.
	readerGap = time.Second

	// progressEvery is the shortest time between two counts of fetched files.
	progressEvery = time.Second
)

// Files brings one repository back. What was found to be lost by an earlier recovery is looked for again: a centre that was
// given up may have come back.
func (r *Session) Files(ctx context.Context, repo *registrypb.Repository) error {
	s, id := r.service, repo.GetId()
	if r.NoKey[id] != "" {
		return nil
	}
	why, err := s.repos.Closed(id)
	if err != nil {
		return err
	}
	_, coming := os.Stat(s.repos.RecoveringMark(id))
	if errors.Is(coming, fs.ErrNotExist) && why == "" {
		return nil // this repository is here
	}
	plain, err := s.storeWithKeys(ctx, repo)
	if err != nil {
		return err
	}
	store := replication.Store(plain) // what has come back before was read then
	if why != "" {
		store = filestore.RepairingStore{Store: plain} // it may have been closed because of damage
	}
	chain, err := s.ledger.State().ManifestChain(id, math.MaxUint64)
	if err != nil {
		return err
	}
	lost, err := r.fetch(ctx, store, repo, chain)
	if err != nil {
		return err
	}
	if lost == "" && why != "" {
		lost = "part of it could not be had for a while; all of it is here now"
	}
	if lost != "" {
		if err := s.repos.Close(id, lost); err != nil {
			return err
		}
	}

	if err := r.finish(ctx, id, plain.Files, coming == nil); err != nil {
		return err
	}
	if r.lacksPacks[id] && r.LostFrom[id] == 0 {
		return s.salvage(ctx, id)
	}
	return nil
}

// storeWithKeys opens the store of a repository, and gives it the config and the keys that the registry has.
func (s *Service) storeWithKeys(ctx context.Context, repo *registrypb.Repository) (*filestore.Store, error) {
	store, err := s.holdings.Store(repo.GetId(), true)
	if err != nil {
		return nil, err
	}
	if err := s.repos.Fetcher.TakeRegistered(ctx, repo, store); err != nil {
		return nil, message.New("about.repository", "repository", repo.GetId()).Wrap(err)
	}
	return store, nil
}

// finish ends the recovery of a repository. marked says that it was being recovered, and not only searched for lost files.
func (r *Session) finish(ctx context.Context, id string, files volumes.Files, marked bool) error {
	s := r.service
	s.finishing.Lock()
	defer s.finishing.Unlock()

	if marked {
		if err := r.dropUnregistered(ctx, id, files); err != nil {
			return err
		}
	}
	s.repos.Forget(id)
	if err := os.Remove(s.repos.RecoveringMark(id)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return message.New("about.repository", "repository", id).Wrap(err)
	}
	return nil
}

// noteReverted notes that a revert has cut off the manifest of a record. Its repository is closed, or the next backup would get the same
// number, and its receipts would seem to cover the record.
func (r *Session) noteReverted(rec *registrypb.Record) error {
	id, sequence := rec.GetRepository(), rec.GetManifestSequence()
	if from := r.LostFrom[id]; from > 0 && sequence >= from {
		return nil
	}
	if _, err := r.service.ledger.State().Manifest(id, sequence); !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	r.LostFrom[id], r.reverted[id] = sequence, true
	return r.service.repos.Close(id, "it was reverted to before a break-in")
}

// fetch gets every file of a repository that some centre has, and says what is lost, if anything. The repository has to be
// closed then: its index names blobs that are nowhere, and what is handed in again must not be taken for stored.
func (r *Session) fetch(ctx context.Context, store replication.Store, repo *registrypb.Repository, chain []*registrypb.Manifest) (lost string, err error) {
	id := repo.GetId()
	docs, err := r.manifests(ctx, repo, chain)
	if err != nil {
		return "", err
	}
	if len(docs) < len(chain) {
		r.LostFrom[id] = chain[len(docs)].GetSequence()
		lost = fmt.Sprintf("no centre has what was registered from manifest %d on", r.LostFrom[id])
	}
	if len(docs) == 0 {
		return lost, nil
	}
	set, err := r.service.expected(id, docs)
	if err != nil {
		return "", err
	}
	missing, err := r.gather(ctx, store, repo, slices.Collect(set.Files()), priorities(chain, docs))
	if err != nil {
		return "", err
	}
	if err := r.fetchReplaced(ctx, store, repo, docs, set, missing); err != nil {
		return "", err
	}
	r.counter.expect(id, amount{Files: uint64(set.Len()), Bytes: uint64(set.SizeBytes())})
	r.counter.flush() // a later attempt passes over a repository that is back

	for _, f := range missing {
		r.Report.Lost = append(r.Report.Lost, id+" "+f.Name)
	}
	if len(missing) > 0 {
		lost = fmt.Sprintf("no centre has %d of its %d files", len(missing), set.Len())
	}
	return lost, nil
}

// expected returns the files that a chain of at least one manifest names. Nobody is waited for because of those that were declared lost.
func (s *Service) expected(id string, docs []manifest.Document) (manifest.Set, error) {
	set, err := manifest.Apply(manifest.Set{}, docs...)
	if err == nil {
		err = set.Check(docs[len(docs)-1])
	}
	if err != nil {
		return set, fmt.Errorf("manifests of %s: %w", id, err)
	}

	declared, err := s.ledger.State().LostFiles(id)
	return set.Without(slices.Collect(maps.Keys(declared))), err
}

// priorities ranks each pack by the most urgent records that came with it. What tells where things are in packs comes before all of them.
func priorities(chain []*registrypb.Manifest, docs []manifest.Document) map[string]int {
	out := map[string]int{}
	for i, doc := range docs {
		for _, f := range doc.Added {
			if strings.HasPrefix(f.Name, "data/") {
				out[f.Name] = registry.Scope(chain[i].GetScope()).Priority()
			}
		}
	}
	return out
}

// manifests returns the documents of a chain up to the first that no centre has.
func (r *Session) manifests(ctx context.Context, repo *registrypb.Repository, chain []*registrypb.Manifest) ([]manifest.Document, error) {
	docs := make([]manifest.Document, 0, len(chain))
	for _, m := range chain {
		d, err := digest.FromBytes(digest.SHA256, m.GetDigest())
		if err != nil {
			return nil, err
		}
		text, err := r.service.docs.Get(repo.GetId(), d)
		if err != nil {
			var fetched fetch.Document
			err = r.ask(ctx, repo, func() (result fetch.Result, err error) {
				fetched, result, err = r.service.repos.Fetcher.Document(ctx, repo.GetId(), d)
				return result, err
			})
			if text = fetched.Text; err == nil && fetched.Source == "" {
				return docs, nil
			}
		}
		if err != nil {
			return nil, fmt.Errorf("manifest %d of %s: %w", m.GetSequence(), repo.GetId(), err)
		}
		doc, err := manifest.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("manifest %d of %s: %w", m.GetSequence(), repo.GetId(), err)
		}
		docs = append(docs, doc)
	}
	return docs, nil
}

// gather fetches files into store and returns those that no centre has.
func (r *Session) gather(ctx context.Context, store replication.Store, repo *registrypb.Repository, files []manifest.File, priority map[string]int) (
	lost []manifest.File, err error) {
	if files, err = absent(ctx, store, files); err != nil || len(files) == 0 {
		return nil, err
	}

	// On a slow line a file takes many seconds, and the count of the step before would stay as if all were back.
	total := uint64(len(files))
	if err := r.tell("files", 0, total); err != nil {
		return nil, err
	}

	progress := make(chan struct{}, len(files))
	told := make(chan error, 1)
	go func() {
		var done uint64
		var err error
		last := time.Now()
		for range progress {
			done++
			if err == nil && (time.Since(last) >= progressEvery || done == total) {
				last, err = time.Now(), r.tell("files", done, total)
			}
		}
		told <- err
	}()
	err = r.ask(ctx, repo, func() (fetch.Result, error) {
		result, err := r.service.repos.Fetcher.Files(ctx, fetch.Request{
			Repository: repo.GetId(), Files: files, Priority: priority, Store: store,
			OnFile: func(source string, f manifest.File) {
				if source != "" { // else all of it came in an earlier transfer
					r.counter.fetched(source, f.SizeBytes)
				}
				progress <- struct{}{}
			},
			Flow: func(ctx context.Context, _ string, _ int) error {
				return r.service.repos.Early.Requested.WaitQuiet(ctx, readerGap)
			},
		})
		for _, b := range result.Damaged {
			r.counter.blame(b.Name, b.Source)
		}
		files = slices.DeleteFunc(files, func(f manifest.File) bool { return result.Came(f.Name) })
		return result, err
	})
	close(progress)
	if tellErr := <-told; err == nil && tellErr != nil {
		return nil, tellErr
	}
	if err != nil {
		return nil, fmt.Errorf("fetch repository %s: %w", repo.GetId(), err)
	}
	return files, nil
}

// absent returns the files that a store lacks: those that carriers have brought are asked of nobody.
func absent(ctx context.Context, store replication.Store, files []manifest.File) ([]manifest.File, error) {
	var out []manifest.File
	for _, f := range files {
		size, ok, err := store.Has(ctx, f.Name)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		if !ok || size != f.SizeBytes {
			out = append(out, f)
		}
	}
	return out, nil
}

// ask repeats a fetch until every centre but those given up has answered. It gives [rpc.ErrAway] if some have not within the
// recovery's patience.
func (r *Session) ask(ctx context.Context, repo *registrypb.Repository, try func() (fetch.Result, error)) error {
	for pause := minRecoveryPause; ; pause = min(2*pause, maxRecoveryPause) {
		result, err := try()
		silent := slices.DeleteFunc(result.Silent, func(id string) bool {
			code, _, err := registry.ParseServerID(id)
			return err == nil && slices.Contains(r.without, code)
		})
		if err != nil || len(silent) == 0 {
			return err
		}

		if r.until.IsZero() {
			r.until = time.Now().Add(r.Patience)
		}
		who := strings.Join(silent, ", ")
		if time.Now().Add(pause).After(r.until) {
			return fmt.Errorf("%s may have what is missing of repository %s and did not answer: see that it runs and can be reached, and "+
				"the recovery goes on by itself: run `dengbei recover` again to follow it, or give up its copies with --without and its code: %w: %v",
				who, repo.GetId(), rpc.ErrAway, result.Cause) // what the other centre's error is to its caller is nothing to ours
		}
		if err := r.tell("files, waiting for "+who, 0, 0); err != nil {
			return err
		}
		job.Sleep(ctx, pause)
	}
}
