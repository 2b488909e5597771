package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"

	"dengbei/chunkstore"
	"dengbei/chunkstore/check"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// backupsService is about repositories: what lies where, and getting it back.
type backupsService struct {
	nodepb.UnimplementedBackupsServer
	n *Node
}

// List shows this centre's own repositories and those it holds for others.
func (s backupsService) List(ctx context.Context, req *nodepb.ListBackupsRequest) (*nodepb.ListBackupsReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	state := n.ledger.state()
	own, err := state.Repositories(n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	held, err := n.holdings.assigned()
	if err != nil {
		return nil, err
	}
	for _, k := range held {
		own = append(own, k.Repository)
	}
	reply := &nodepb.ListBackupsReply{}
	for _, r := range own {
		x := &nodepb.Repository{Id: r.GetId(), Class: r.GetClass(), Owner: r.GetOwner(), Held: r.GetOwner() != n.cfg.Centre}
		store, err := n.holdings.store(r.GetId(), false)
		if errors.Is(err, chunkstore.ErrNotRepository) || isNotExist(err) {
			continue // nothing of it is here yet
		}
		if err != nil {
			return nil, err
		}
		x.Path = store.files.Dir()
		if read, err := n.scrubbed(r.GetId()); err != nil {
			return nil, err
		} else if !read.Whole.IsZero() {
			x.ReadAtMillis = read.Whole.UnixMilli()
		}
		if !x.GetHeld() {
			if x.History, err = s.history(r.GetId()); err != nil {
				return nil, err
			}
			x.PasswordFile = repositoryPasswordPath(n.cfg, r.GetId())
			if x.Closed, err = n.keeper.Closed(r.GetId()); err != nil {
				return nil, err
			}
			if head, err := state.Head(r.GetId()); err == nil {
				x.Sequence, x.Files, x.SizeBytes = head.GetSequence(), head.GetFiles(), head.GetSizeBytes()
			} else if !errors.Is(err, registry.ErrNotFound) {
				return nil, err
			}
		} else {
			receipt, err := s.receipt(r.GetId())
			if err != nil {
				return nil, err
			}
			x.Sequence, x.Files, x.SizeBytes = receipt.GetManifestSequence(), receipt.GetFiles(), receipt.GetSizeBytes()
		}
		if !req.GetRegistered() {
			if err := s.measure(ctx, store, x); err != nil {
				return nil, err
			}
		}
		reply.Repositories = append(reply.Repositories, x)
	}
	return reply, nil
}

func (s backupsService) measure(ctx context.Context, store *backupStore, x *nodepb.Repository) error {
	x.Files, x.SizeBytes = 0, 0
	for _, kind := range chunkstore.Kinds() {
		if kind == chunkstore.Lock {
			continue
		}
		for e, err := range store.files.List(ctx, kind) {
			if err != nil {
				return fmt.Errorf("repository %s: %w", x.GetId(), err)
			}
			x.Files++
			x.SizeBytes += uint64(e.SizeBytes)
			if kind == chunkstore.Snapshot {
				x.Snapshots++
			}
		}
	}
	return nil
}

// receipt returns this centre's newest one for a repository, nil if it has given none.
func (s backupsService) receipt(id string) (*registrypb.Receipt, error) {
	receipts, err := s.n.ledger.state().Receipts(id)
	for _, r := range receipts {
		if r.GetHolder() == s.n.cfg.Centre {
			return r, err
		}
	}
	return nil, err
}

func (s backupsService) receipted(id string) (uint64, error) {
	r, err := s.receipt(id)
	return r.GetManifestSequence(), err
}

// unreadable says of what a repository could not read that it is lost, unless nobody can tell: a centre that may have it does not answer, a recovery
// may still bring it, it could not be replaced here, or this machine could not get at it.
func unreadable(err error) error {
	if errors.Is(err, rpc.ErrAway) || errors.Is(err, rpc.ErrRecovering) || errors.Is(err, errUnhealed) || isFull(err) || chunkstore.Unreached(err) ||
		errors.Is(err, registry.ErrClosed) {
		return err
	}
	return fmt.Errorf("%w: %w", rpc.ErrLost, err)
}

// copyContent gives write the content of a file blob by blob, each held to its hash, and returns how much there was. The
// bytes are write's until it returns.
func copyContent(ctx context.Context, repo *repository.Repository, node *repository.Node, write func([]byte) error) (int64, error) {
	var total int64
	var buf []byte
	for _, id := range node.Content {
		b, err := repo.LoadBlob(ctx, repository.DataBlob, id, buf[:0])
		if err != nil {
			return total, unreadable(err)
		}
		total += int64(len(b))
		if err := write(b); err != nil {
			return total, err
		}
		buf = b
	}
	if total != int64(node.SizeBytes) {
		return total, fmt.Errorf("content of %d bytes, the snapshot says %d: %w", total, node.SizeBytes, rpc.ErrLost)
	}
	return total, nil
}

// Recover rebuilds this centre.
func (s backupsService) Recover(req *nodepb.RecoverRequest, stream nodepb.Backups_RecoverServer) error {
	if err := s.n.own(stream.Context()); err != nil {
		return err
	}
	var secret *identity.Secret
	if !req.GetWithoutKeys() {
		given, err := s.n.presented()
		if err != nil {
			return err
		}
		secret = &given
	}
	report, err := s.n.Recover(stream.Context(), secret, req.GetWithout(), func(phase string, done, total uint64) error {
		return stream.Send(&nodepb.RecoverReply{Phase: phase, Done: done, Total: total})
	})
	if err != nil {
		return err
	}
	s.n.ceremony.End()
	return stream.Send(&nodepb.RecoverReply{Phase: "done", Report: report})
}

// findingsCounter counts the findings that it sends.
type findingsCounter struct {
	nodepb.Backups_CheckServer
	n int
}

func (c *findingsCounter) Send(r *nodepb.CheckReply) error {
	if r.GetFinding() != "" {
		c.n++
	}
	return c.Backups_CheckServer.Send(r)
}

// Check reads this centre's own repositories with their keys, and every byte of what it holds for others. What is damaged or missing
// there is fetched again, without waiting for the next backup.
func (s backupsService) Check(req *nodepb.CheckRequest, replies nodepb.Backups_CheckServer) error {
	n := s.n
	stream := &findingsCounter{Backups_CheckServer: replies}
	ctx := stream.Context()
	if err := n.own(ctx); err != nil {
		return err
	}
	own, err := n.ledger.state().Repositories(n.cfg.Centre)
	if err != nil {
		return err
	}
	for _, r := range own {
		stream.n = 0
		if lost, err := n.keeper.keyLost(r.GetId()); err != nil {
			return err
		} else if lost {
			err := stream.Send(&nodepb.CheckReply{Repository: r.GetId(), Finding: "its password was lost with the centre and is in no escrow: nobody can open it"})
			if err != nil {
				return err
			}
			continue
		}
		repo, err := n.keeper.Registered(ctx, r.GetId())
		if err != nil {
			return err
		}
		findings, err := check.Check(ctx, repo.repo.WithoutHealing(), check.Options{ReadData: req.GetReadData()})
		if err != nil {
			return fmt.Errorf("check %s: %w", r.GetId(), err)
		}
		found := map[string]bool{}
		for _, f := range findings {
			if errors.Is(f.Err, check.ErrUnindexed) { // of a backup that ran out of room; an index that is lost is a finding of its own
				n.log.Warn("a pack is in no index, and only takes room", "repository", r.GetId(), "file", f.Name.String())
				continue
			}
			found[f.Name.String()] = true
			if err := stream.Send(&nodepb.CheckReply{Repository: r.GetId(), Finding: f.String()}); err != nil {
				return err
			}
		}
		store, err := n.holdings.store(r.GetId(), false)
		if err != nil {
			return err
		}
		head, err := n.ledger.state().Head(r.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if err := s.compare(ctx, r.GetId(), head.GetSequence(), store, found, stream); err != nil {
			return err
		}
		if req.GetReadData() && head != nil {
			kind := life.FixityOK
			if stream.n > 0 {
				kind = life.FixityFailed
			}
			n.journal.Note(kind, aboutRepository(head), accountOf(rpc.CallerOf(ctx).Subject), fmt.Sprintf("%d findings", stream.n))
		}
		if err := stream.Send(&nodepb.CheckReply{Repository: r.GetId(), Done: 1, Total: 1}); err != nil {
			return err
		}
	}
	held, err := n.holdings.assigned()
	if err != nil {
		return err
	}
	for _, r := range held {
		stream.n = 0
		damaged, err := s.checkHeld(ctx, r.GetId(), req.GetReadData(), stream)
		if stream.n > 0 { // after all was named, and whether or not somebody still listens
			err = errors.Join(err, s.mend(context.WithoutCancel(ctx), r.GetId(), damaged))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkHeld looks through a copy that this centre holds for another one, and returns the files whose bytes are wrong.
func (s backupsService) checkHeld(ctx context.Context, id string, readData bool, stream nodepb.Backups_CheckServer) (damaged []chunkstore.Name, err error) {
	receipted, err := s.receipted(id)
	if err != nil {
		return damaged, err
	}
	store, err := s.n.holdings.store(id, false)
	if errors.Is(err, chunkstore.ErrNotRepository) || errors.Is(err, fs.ErrNotExist) {
		if receipted == 0 {
			return nil, nil
		}
		return damaged, stream.Send(&nodepb.CheckReply{Repository: id, Finding: fmt.Sprintf("the copy that this centre gave its receipt for is gone: %v", err)})
	}
	if err != nil {
		return damaged, err
	}
	var done uint64
	found := map[string]bool{}
	for _, kind := range chunkstore.Kinds() {
		for e, err := range store.files.List(ctx, kind) {
			if err != nil {
				return damaged, fmt.Errorf("check %s: %w", id, err)
			}
			done++
			if !readData {
				continue
			}
			if err := store.files.Verify(ctx, e.Name); err != nil {
				found[e.Name.String()] = true
				if spoilt(err) {
					damaged = append(damaged, e.Name)
				}
				if err := stream.Send(&nodepb.CheckReply{Repository: id, Finding: fmt.Sprintf("%s: %v", e.Name, err), Done: done}); err != nil {
					return damaged, err
				}
			}
		}
	}
	if err := s.compare(ctx, id, receipted, store, found, stream); err != nil {
		return damaged, err
	}
	return damaged, stream.Send(&nodepb.CheckReply{Repository: id, Done: done, Total: done})
}

// spoilt reports whether err says that a file's bytes are gone, and not only out of reach.
func spoilt(err error) bool { return errors.Is(err, digest.ErrMismatch) || errors.Is(err, syscall.EIO) }

// mend moves damaged files of a held copy aside, and has them fetched again with those that are missing.
func (s backupsService) mend(ctx context.Context, id string, damaged []chunkstore.Name) error {
	var errs []error
	if len(damaged) > 0 {
		store, err := s.n.holdings.store(id, false)
		if err != nil {
			return fmt.Errorf("mend %s: %w", id, err)
		}
		for _, name := range damaged {
			if spoilt(store.files.Verify(ctx, name)) { // else a backup has brought a sound one since
				errs = append(errs, store.files.Quarantine(name))
			}
		}
	}
	return errors.Join(append(errs, s.n.replicator.Mend(id))...)
}

// compare names the files of a registered set that are missing here or have another length: what is gone is in no
// listing of the disk. Files that were found damaged already are passed over.
func (s backupsService) compare(ctx context.Context, id string, sequence uint64, store *backupStore, found map[string]bool, stream nodepb.Backups_CheckServer) error {
	set, gap, err := s.n.keeper.setAt(ctx, id, sequence)
	if err != nil {
		return fmt.Errorf("check %s: %w", id, err)
	}
	if gap != nil {
		if err := stream.Send(&nodepb.CheckReply{Repository: id, Finding: fmt.Sprintf("what was registered from here on was not looked for: %v", gap)}); err != nil {
			return err
		}
	}
	for f := range set.Files() {
		if found[f.Name] {
			continue
		}
		size, ok, err := store.Has(ctx, f.Name)
		if err != nil {
			return fmt.Errorf("check %s: %w", id, err)
		}
		finding := ""
		switch {
		case !ok:
			finding = f.Name + ": missing or damaged, and registered in the manifest"
		case size != f.SizeBytes:
			finding = fmt.Sprintf("%s: %d bytes, registered are %d", f.Name, size, f.SizeBytes)
		default:
			continue
		}
		if err := stream.Send(&nodepb.CheckReply{Repository: id, Finding: finding}); err != nil {
			return err
		}
	}
	return nil
}

// history returns the last events of each kind that say whether a repository and its copies are sound: many good ones hide no bad one.
func (s backupsService) history(repository string) (all []*nodepb.RecordEvent, _ error) {
	const most = 5
	last := map[string][]*registrypb.Event{}
	kinds := []life.Event{life.FixityOK, life.FixityFailed, life.Audited, life.AuditFailed}
	err := s.n.ledger.state().RepositoryEvents(repository, kinds, func(e *registrypb.Event) bool {
		before := last[e.GetKind()]
		last[e.GetKind()] = append(before[max(0, len(before)-most+1):], e)
		return true
	})
	if err != nil {
		return nil, err
	}
	for _, kind := range kinds {
		for _, e := range last[string(kind)] {
			all = append(all, &nodepb.RecordEvent{Kind: e.GetKind(), AtMillis: e.GetAtMillis(), Centre: e.GetCentre()})
		}
	}
	slices.SortFunc(all, func(a, b *nodepb.RecordEvent) int { return cmp.Compare(b.GetAtMillis(), a.GetAtMillis()) })
	return all, nil
}
