package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/check"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// List shows this centre's own repositories and those it holds for others.
func (s BackupsServer) List(ctx context.Context, req *nodepb.ListBackupsRequest) (*nodepb.ListBackupsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	state := s.ledger.State()
	own, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	held, err := s.holdings.Assigned()
	if err != nil {
		return nil, err
	}
	for _, k := range held {
		own = append(own, k.Repository)
	}
	reply := &nodepb.ListBackupsReply{}
	for _, r := range own {
		x := &nodepb.Repository{Id: r.GetId(), Class: r.GetClass(), Owner: r.GetOwner(), Held: r.GetOwner() != s.cfg.Centre}
		store, err := s.holdings.Store(r.GetId(), false)
		if errors.Is(err, chunkstore.ErrNotRepository) || storage.IsNotExist(err) {
			continue // nothing of it is here yet
		}
		fault := err
		if fault != nil && !chunkstore.Unreached(fault) {
			return nil, fault
		}
		x.Path = s.holdings.Volumes.Location(r.GetId(), registry.FirstOwner(r.GetId()) != s.cfg.Centre)
		if read, err := s.storage.ScrubState(r.GetId()); err != nil {
			return nil, err
		} else if !read.Whole.IsZero() {
			x.ReadAtMillis = read.Whole.UnixMilli()
		}
		if !x.GetHeld() {
			if x.History, err = s.auditHistory(r.GetId()); err != nil {
				return nil, err
			}
			x.PasswordFile = datadir.RepositoryPasswordPath(s.cfg, r.GetId())
			if x.Closed, err = s.repos.Closed(r.GetId()); err != nil {
				return nil, err
			}
			if head, err := state.Head(r.GetId()); err == nil {
				x.Sequence, x.Files, x.SizeBytes = head.GetSequence(), head.GetFiles(), head.GetSizeBytes()
			} else if !errors.Is(err, registry.ErrNotFound) {
				return nil, err
			}
		} else {
			receipt, err := s.holdings.Receipt(r.GetId())
			if err != nil {
				return nil, err
			}
			x.Sequence, x.Files, x.SizeBytes = receipt.GetManifestSequence(), receipt.GetFiles(), receipt.GetSizeBytes()
		}
		if fault == nil && !req.GetRegistered() {
			fault = s.measureCopy(ctx, store, x)
		}
		if errors.Is(fault, rpc.ErrVolume) || req.GetRegistered() && chunkstore.Unreached(fault) {
			x.Unreachable = strings.ToValidUTF8(fault.Error(), "?")
		} else if fault != nil {
			return nil, fault
		}
		reply.Repositories = append(reply.Repositories, x)
	}
	return reply, nil
}

func (s *Service) measureCopy(ctx context.Context, store *filestore.Store, x *nodepb.Repository) error {
	var files, sizeBytes, snapshots uint64
	for _, kind := range chunkstore.Kinds() {
		if kind == chunkstore.Lock {
			continue
		}
		for e, err := range store.Files.List(ctx, kind) {
			if err != nil {
				return message.New("about.repository", "repository", x.GetId()).Wrap(err)
			}
			files++
			sizeBytes += uint64(e.SizeBytes)
			if kind == chunkstore.Snapshot {
				snapshots++
			}
		}
	}
	x.Files, x.SizeBytes, x.Snapshots = files, sizeBytes, snapshots
	return nil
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
func (s BackupsServer) Check(req *nodepb.CheckRequest, replies nodepb.Backups_CheckServer) error {
	stream := &findingsCounter{Backups_CheckServer: replies}
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	own, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	defer s.storage.CompareSoon() // which reports what is missing, and deletes what has come back
	for _, r := range own {
		stream.n = 0
		if lost, err := s.repos.KeyLost(r.GetId()); err != nil {
			return err
		} else if lost {
			if _, err := s.ledger.State().Head(r.GetId()); errors.Is(err, registry.ErrNotFound) { // a thief's, of which a revert has left nothing
				continue
			}
			err := stream.Send(&nodepb.CheckReply{Repository: r.GetId(), Finding: "its password was lost with the centre and is in no escrow: nobody can open it"})
			if err != nil {
				return err
			}
			continue
		}
		repo, err := s.repos.Registered(ctx, r.GetId())
		if err != nil {
			return err
		}
		findings, err := check.Check(ctx, repo.Repo.WithoutHealing(), check.Options{ReadData: req.GetReadData()})
		if err != nil {
			return fmt.Errorf("check %s: %w", r.GetId(), err)
		}
		found := map[string]bool{}
		for _, f := range findings {
			if errors.Is(f.Err, check.ErrUnindexed) { // of a backup that ran out of room; an index that is lost is a finding of its own
				s.log.Warn("a pack is in no index, and only takes room", "repository", r.GetId(), "file", f.Name.String())
				continue
			}
			if f.Harmless && errors.Is(f.Err, check.ErrRepeated) { // a lost index has turned up, or was rebuilt by two attempts
				continue
			}
			if s.repos.LacksOnlyDestroyed(r.GetId(), f) || s.repos.LacksOnlyLost(r.GetId(), f) {
				continue
			}
			found[f.Name.String()] = true
			if s.repos.DeclaredLost(r.GetId(), f.Name.String()) { // its records are reported as lost, and the others are sound
				continue
			}
			if !f.Harmless && !chunkstore.Unreached(f.Err) {
				s.repos.NoteDamaged(r.GetId(), f.Name.String())
			}
			if err := stream.Send(&nodepb.CheckReply{Repository: r.GetId(), Finding: f.String()}); err != nil {
				return err
			}
		}
		head, err := s.ledger.State().Head(r.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if err := s.compareFiles(ctx, r.GetId(), found, stream); err != nil {
			return err
		}
		if req.GetReadData() && head != nil {
			kind := life.FixityOK
			if stream.n > 0 {
				kind = life.FixityFailed
			} else {
				s.repos.ForgetDamage(r.GetId(), func(string) bool { return true })
			}
			s.outbox.Note(kind, ledger.AboutRepository(head), call.AccountOf(rpc.CallerOf(ctx).Subject),
				message.New("note.findings", "n", fmt.Sprint(stream.n)).Text)
		}
		if err := stream.Send(&nodepb.CheckReply{Repository: r.GetId(), Done: 1, Total: 1}); err != nil {
			return err
		}
	}
	held, err := s.holdings.Assigned()
	if err != nil {
		return err
	}
	for _, r := range held {
		stream.n = 0
		damaged, err := s.checkHeld(ctx, r.GetId(), req.GetReadData(), stream)
		if stream.n > 0 { // after all was named, and whether or not somebody still listens
			err = errors.Join(err, s.storage.RepairHeld(context.WithoutCancel(ctx), r.GetId(), damaged))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkHeld looks through a copy that this centre holds for another one, and returns the files whose bytes are wrong.
func (s *Service) checkHeld(ctx context.Context, id string, readData bool, stream nodepb.Backups_CheckServer) (damaged []chunkstore.Name, err error) {
	receipted, err := s.holdings.Receipted(id)
	if err != nil {
		return damaged, err
	}
	store, err := s.holdings.Store(id, false)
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
		for e, err := range store.Files.List(ctx, kind) {
			if errors.Is(err, fs.ErrNotExist) && !chunkstore.Unreached(err) { // the comparison names the files of that folder
				break
			}
			if err != nil {
				return damaged, fmt.Errorf("check %s: %w", id, err)
			}
			done++
			if !readData || s.repos.DeclaredLost(id, e.Name.String()) {
				continue
			}
			if err := store.Files.Verify(ctx, e.Name); err != nil {
				found[e.Name.String()] = true
				if filestore.IsDamaged(err) {
					damaged = append(damaged, e.Name)
				}
				if err := stream.Send(&nodepb.CheckReply{Repository: id, Finding: fmt.Sprintf("%s: %v", e.Name, err), Done: done}); err != nil {
					return damaged, err
				}
			}
		}
	}
	if err := s.compareFiles(ctx, id, found, stream); err != nil {
		return damaged, err
	}
	return damaged, stream.Send(&nodepb.CheckReply{Repository: id, Done: done, Total: done})
}

// compareFiles names the registered files that are missing here or have another length. Those that were found damaged already are
// passed over.
func (s *Service) compareFiles(ctx context.Context, id string, found map[string]bool, stream nodepb.Backups_CheckServer) error {
	d, err := s.storage.Compare(ctx, id)
	if err != nil {
		return fmt.Errorf("check %s: %w", id, err)
	}

	var findings []string
	if d.Gap != nil {
		findings = append(findings, fmt.Sprintf("what was registered from here on was not looked for: %v", d.Gap))
	}
	for _, f := range d.Missing {
		switch {
		case found[f.Name]:
		case f.FoundBytes < 0:
			findings = append(findings, f.Name+": missing or damaged, and registered in the manifest")
		default:
			findings = append(findings, fmt.Sprintf("%s: %d bytes, registered are %d", f.Name, f.FoundBytes, f.SizeBytes))
		}
	}

	for _, finding := range findings {
		if err := stream.Send(&nodepb.CheckReply{Repository: id, Finding: finding}); err != nil {
			return err
		}
	}
	return nil
}

// auditHistory returns the last events of each kind that say whether a repository and its copies are sound: many good ones hide no bad one.
func (s *Service) auditHistory(repository string) (all []*nodepb.RecordEvent, _ error) {
	const most = 5
	last := map[string][]*registrypb.Event{}
	kinds := []life.Event{life.FixityOK, life.FixityFailed, life.Audited, life.AuditFailed}
	tomorrow := s.ledger.Now().Add(24 * time.Hour).UnixMilli()
	err := s.ledger.State().RepositoryEvents(repository, kinds, func(e *registrypb.Event) bool {
		passed := e.GetKind() == string(life.FixityOK) || e.GetKind() == string(life.Audited)
		if passed && (e.GetMisdated() || e.GetAtMillis() >= tomorrow) {
			return true
		}

		before := last[e.GetKind()]
		last[e.GetKind()] = append(before[max(0, len(before)-most+1):], e)
		return true
	})
	if err != nil {
		return nil, err
	}
	for _, kind := range []life.Event{life.FixityOK, life.Audited} {
		passes, err := s.ledger.State().RepositoryPasses(repository, kind, 0, tomorrow)
		if err != nil {
			return nil, err
		}
		if passes.Count > 0 {
			all = append(all, &nodepb.RecordEvent{Kind: string(kind), AtMillis: passes.LastMillis, Centre: s.cfg.Centre})
		}
	}
	for _, kind := range kinds {
		for _, e := range last[string(kind)] {
			all = append(all, &nodepb.RecordEvent{Kind: e.GetKind(), AtMillis: e.GetAtMillis(), Centre: e.GetCentre()})
		}
	}
	slices.SortFunc(all, func(a, b *nodepb.RecordEvent) int { return cmp.Compare(b.GetAtMillis(), a.GetAtMillis()) })
	return all, nil
}
