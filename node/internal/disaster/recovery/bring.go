package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// Bring stores files that come from carriers where a recovery finds them. What they are is said by their names alone: until the manifests are back
// nobody knows which of them are registered. A recovery removes the others; a repository that is back takes none, unless it has lost
// them, or files whose blobs may be in them. A recovery may run meanwhile, and does not fetch what was brought.
func (s RecoveryServer) Bring(stream nodepb.Recovery_BringServer) (err error) {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	b := &bringing{Service: s.Service, stream: stream, sets: map[string]*manifest.Set{}}
	if s.recoverMu.TryLock() {
		defer s.recoverMu.Unlock()
		b.returned = newReturnedFiles(s.Service)
		defer func() { err = errors.Join(err, b.returned.finish(context.WithoutCancel(ctx))) }()
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}

	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := b.offer(ctx, m.GetFile()); err != nil {
			return err
		}
	}
}

// bringing is one call of [RecoveryServer.Bring].
type bringing struct {
	*Service
	stream   nodepb.Recovery_BringServer
	sets     map[string]*manifest.Set // of the repositories that are back
	returned *returnedFiles           // nil beside a recovery or another call
}

// offer stores a file if it is wanted.
func (b *bringing) offer(ctx context.Context, x *nodepb.BroughtFile) error {
	wanted, err := b.wants(ctx, x)
	if err != nil {
		return err
	}
	if !wanted {
		return b.stream.Send(&nodepb.BringReply{})
	}
	return b.take(ctx, x)
}

func (b *bringing) wants(ctx context.Context, x *nodepb.BroughtFile) (_ bool, err error) {
	id := x.GetRepository()
	if b.sets[id] == nil {
		if b.sets[id], err = b.settled(ctx, id); err != nil || b.sets[id] == nil {
			return err == nil, err
		}
	}
	if b.returned != nil {
		return b.returned.wants(ctx, x, *b.sets[id])
	}

	// The line was quicker for this repository, and a drive may have others. What is lost can be returned only afterwards.
	closed, errClosed := b.repos.Closed(id)
	recovering, err := b.repos.Recovering()
	if err := errors.Join(errClosed, err); err != nil || closed == "" && recovering {
		return false, err
	}
	return false, fmt.Errorf("repository %s has been fetched, and a recovery is running or other carriers are read; read this one afterwards: %w",
		id, rpc.ErrState)
}

// settled returns what belongs into a repository of this centre, nil while that is coming back.
func (s *Service) settled(ctx context.Context, id string) (*manifest.Set, error) {
	r, err := s.ledger.State().Repository(id)
	if err != nil {
		return nil, err
	}
	if r.GetOwner() != s.cfg.Centre {
		return nil, fmt.Errorf("repository %s belongs to centre %s, recover it there: %w", r.GetId(), r.GetOwner(), rpc.ErrElsewhere)
	}
	if _, err := os.Stat(datadir.RepositoryPasswordPath(s.cfg, id)); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if _, err := os.Stat(s.repos.RecoveringMark(id)); err == nil {
		return nil, nil
	}
	set, gap, err := s.repos.RegisteredSet(ctx, id)
	return &set, errors.Join(err, gap)
}

// take stores one file, or tells that it is here.
func (b *bringing) take(ctx context.Context, x *nodepb.BroughtFile) error {
	sum, err := digest.FromBytes(digest.SHA256, x.GetSha256())
	f := manifest.File{Name: x.GetName(), SizeBytes: int64(x.GetSizeBytes()), SHA256: sum}
	if err == nil {
		err = f.Check()
	}
	if err != nil {
		return fmt.Errorf("file %.80q of a carrier: %w: %w", x.GetName(), rpc.ErrInvalid, err)
	}
	in, err := b.incoming(ctx, x.GetRepository(), f)
	if err != nil {
		return err
	}
	if in == nil {
		return b.stream.Send(&nodepb.BringReply{})
	}
	defer in.Close()
	if err := b.stream.Send(&nodepb.BringReply{Wanted: true}); err != nil {
		return err
	}
	return b.receive(ctx, x.GetRepository(), in, f)
}

// incoming returns where a carrier's file is written to, or nil if it is not needed.
func (s *Service) incoming(ctx context.Context, repository string, f manifest.File) (replication.Incoming, error) {
	store, err := s.holdings.Store(repository, true)
	if err != nil {
		return nil, err
	}
	var to replication.Store = store
	_, here, err := store.Has(ctx, f.Name)
	if err == nil && here {
		to = filestore.RepairingStore{Store: store}
		_, here, err = to.Has(ctx, f.Name)
	}
	if err != nil || here || offsite.Everywhere(f.Name) { // the registry has config and keys
		return nil, err
	}

	in, err := to.Receive(ctx, f)
	if errors.Is(err, replication.ErrBusy) || errors.Is(err, fs.ErrExist) { // it comes over the line, or has just come
		return nil, nil
	}
	if err == nil && in.Offset() > 0 { // part of it has come from elsewhere; the carrier begins at the beginning
		if err = in.Discard(); err == nil {
			in, err = to.Receive(ctx, f)
		}
	}
	if err != nil {
		return nil, err
	}
	return in, nil
}

// receive writes the content of a file. One that is damaged on its carrier costs that file alone.
func (b *bringing) receive(ctx context.Context, repository string, in replication.Incoming, f manifest.File) error {
	for in.Offset() < f.SizeBytes {
		m, err := b.stream.Recv()
		if err != nil {
			return err
		}
		if len(m.GetData()) == 0 { // the carrier could not be read any further
			return errors.Join(in.Discard(), b.stream.Send(&nodepb.BringReply{Fault: "cut off"}))
		}
		if _, err := in.Write(m.GetData()); err != nil {
			return err
		}
	}
	err := b.commit(ctx, repository, in)
	if errors.Is(err, digest.ErrMismatch) {
		return b.stream.Send(&nodepb.BringReply{Fault: "its bytes are not what its name says"})
	}
	if err != nil {
		return err
	}
	return b.stream.Send(&nodepb.BringReply{})
}

// commit discards a file whose repository a recovery has finished meanwhile: if no manifest named it, nothing would remove it.
func (b *bringing) commit(ctx context.Context, repository string, in replication.Incoming) error {
	b.finishing.RLock()
	defer b.finishing.RUnlock()

	if b.sets[repository] == nil {
		if set, err := b.settled(ctx, repository); set != nil || err != nil {
			return errors.Join(err, in.Discard())
		}
	}
	return in.Commit(ctx)
}
