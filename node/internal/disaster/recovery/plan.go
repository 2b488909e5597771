package recovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/plan"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// RecoveryServer is what whoever rebuilds a centre needs beside its copies.
type RecoveryServer struct {
	nodepb.UnimplementedRecoveryServer
	*Service
}

// Plan answers from this replica: it is wanted when much is down.
func (s RecoveryServer) Plan(ctx context.Context, req *nodepb.RecoveryPlanRequest) (*nodepb.RecoveryPlanReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	return s.planOf(ctx, cmp.Or(req.GetCentre(), s.cfg.Centre))
}

// Sheet returns the plan of a centre without its carriers, with the route that its recovery would take.
func (s *Service) Sheet(ctx context.Context, code string) (*plan.Plan, error) {
	p, err := plan.Of(s.ledger.State(), code)
	if err != nil {
		return nil, err
	}
	route, err := replacement.RouteFor(s.ledger.State(), []string{code})
	if err != nil {
		return nil, err
	}
	p.Recovery = plan.Recovery{FromSet: route.Way == replacement.WayFromSet, Forced: route.Forced(), Incomplete: route.Incomplete}
	if code != s.cfg.Centre {
		return p, nil
	}

	p.Recovery.Answer = s.recoverable(ctx)
	shares, err := s.Shares()
	p.Holders = nil // the registry names none while older builds are members
	for _, h := range shares.GetCentre().GetHolders() {
		p.Holders, p.Recovery.Accounts = append(p.Holders, h.GetName()), append(p.Recovery.Accounts, h.GetAccount())
	}
	return p, err
}

func (s *Service) planOf(ctx context.Context, code string) (*nodepb.RecoveryPlanReply, error) {
	p, err := s.Sheet(ctx, code)
	if err != nil {
		return nil, err
	}
	if p.Sealed = !keyring.SealedTo(s.ledger.State().Divisions(), s.cfg.Centre, code); !p.Sealed {
		all, err := s.offsite.CarriersOf(code)
		if err != nil {
			return nil, err
		}
		for _, e := range all.Entries() {
			if e.Sound() {
				p.Carriers = append(p.Carriers, plan.Carrier{Number: e.Number, Repository: e.Repository, Set: e.Set, Place: e.Place})
			}
		}
	}
	b, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("plan of centre %s: %w", code, err)
	}
	return &nodepb.RecoveryPlanReply{Plan: b}, nil
}

// ChangePlan replaces what people have added to this centre's plan.
func (s RecoveryServer) ChangePlan(ctx context.Context, req *nodepb.ChangePlanRequest) (*nodepb.RecoveryPlanReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	_, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutPlan{PutPlan: &registrypb.Plan{
		Centre: s.cfg.Centre, Contacts: req.GetContacts(), Shares: req.GetShares(), Notes: req.GetNotes(),
	}}})
	if err != nil {
		return nil, err
	}
	return s.planOf(ctx, s.cfg.Centre)
}

// Escrowed returns the newest escrow bundle, so that it can lie on carriers.
func (s RecoveryServer) Escrowed(ctx context.Context, _ *nodepb.EscrowedRequest) (*nodepb.EscrowedReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	e, err := s.ledger.State().Escrow(s.cfg.Centre, 0)
	if errors.Is(err, registry.ErrNotFound) {
		return &nodepb.EscrowedReply{}, nil
	}
	return &nodepb.EscrowedReply{Bundle: e.GetBundle(), Number: e.GetNumber()}, err
}

// Bring stores files that come from carriers where a recovery finds them. What they are is said by their names alone: until the manifests are back
// nobody knows which of them are registered. A recovery removes the others; a repository that is back takes none, unless it has lost
// them, or files whose blobs may be in them.
func (s RecoveryServer) Bring(stream nodepb.Recovery_BringServer) (err error) {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	if !s.recoverMu.TryLock() {
		return fmt.Errorf("a recovery is running, or other carriers are read: %w", rpc.ErrState)
	}
	defer s.recoverMu.Unlock()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	sets := map[string]*manifest.Set{}
	returned := newReturnedFiles(s.Service)
	defer func() { err = errors.Join(err, returned.finish(context.WithoutCancel(ctx))) }()
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		x := m.GetFile()
		set, known := sets[x.GetRepository()]
		if !known {
			if set, err = s.settled(ctx, x.GetRepository()); err != nil {
				return err
			}
			sets[x.GetRepository()] = set
		}
		if set != nil {
			if wanted, err := returned.wants(ctx, x, *set); err != nil {
				return err
			} else if !wanted {
				if err := stream.Send(&nodepb.BringReply{}); err != nil {
					return err
				}
				continue
			}
		}
		if err := s.take(ctx, x, stream); err != nil {
			return err
		}
	}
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
func (s *Service) take(ctx context.Context, x *nodepb.BroughtFile, stream nodepb.Recovery_BringServer) error {
	sum, err := digest.FromBytes(digest.SHA256, x.GetSha256())
	f := manifest.File{Name: x.GetName(), SizeBytes: int64(x.GetSizeBytes()), SHA256: sum}
	if err == nil {
		err = f.Check()
	}
	if err != nil {
		return fmt.Errorf("file %.80q of a carrier: %w: %w", x.GetName(), rpc.ErrInvalid, err)
	}
	in, err := s.incoming(ctx, x.GetRepository(), f)
	if err != nil {
		return err
	}
	if in == nil {
		return stream.Send(&nodepb.BringReply{})
	}
	defer in.Close()
	if err := stream.Send(&nodepb.BringReply{Wanted: true}); err != nil {
		return err
	}
	return s.receive(ctx, in, f, stream)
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
func (s *Service) receive(ctx context.Context, in replication.Incoming, f manifest.File, stream nodepb.Recovery_BringServer) error {
	for in.Offset() < f.SizeBytes {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if len(m.GetData()) == 0 { // the carrier could not be read any further
			return errors.Join(in.Discard(), stream.Send(&nodepb.BringReply{Fault: "cut off"}))
		}
		if _, err := in.Write(m.GetData()); err != nil {
			return err
		}
	}
	err := in.Commit(ctx)
	if errors.Is(err, digest.ErrMismatch) {
		return stream.Send(&nodepb.BringReply{Fault: "its bytes are not what its name says"})
	}
	if err != nil {
		return err
	}
	return stream.Send(&nodepb.BringReply{})
}
