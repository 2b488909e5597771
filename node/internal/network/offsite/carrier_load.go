package offsite

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// carrierLoads are the carriers that are being written, by set: two at once would get the same files.
type carrierLoads struct {
	mu  sync.Mutex // guards all, held for an instant
	all map[string]carrierLoad
}

type carrierLoad struct {
	number string
	until  time.Time // when it is waited for no more; zero while files are sent
}

// loadPatience is how long a carrier that got all its files has until it is registered.
const loadPatience = 10 * time.Minute

// begin returns what to call when the files were sent, or could not be. An error names the carrier that is written now.
func (l *carrierLoads) begin(set, number string) (end func(sent bool), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if x, ok := l.all[set]; ok && x.number != number && (x.until.IsZero() || time.Now().Before(x.until)) {
		return nil, fmt.Errorf("carrier %s of set %s is being written, and the next one goes on behind it: try again when `dengbei carrier list` has it: %w",
			x.number, set, rpc.ErrState)
	}
	if l.all == nil {
		l.all = map[string]carrierLoad{}
	}
	l.all[set] = carrierLoad{number: number}
	return func(sent bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if delete(l.all, set); sent {
			l.all[set] = carrierLoad{number, time.Now().Add(loadPatience)}
		}
	}, nil
}

// registered forgets a carrier, which the registry knows now.
func (l *carrierLoads) registered(number string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.all, func(_ string, x carrierLoad) bool { return x.number == number })
}

// Load streams the files for the next carrier of a set.
func (s CarriersServer) Load(req *nodepb.LoadRequest, stream nodepb.Carriers_LoadServer) (err error) {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	end, err := s.loads.begin(req.GetSet(), req.GetNumber())
	if err != nil {
		return err
	}
	defer func() { end(err == nil) }()
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // the last one may have been registered just now
		return err
	}
	all, err := s.AllCarriers()
	if err != nil {
		return err
	}
	if all.Find(req.GetNumber()) != nil {
		return fmt.Errorf("there is a carrier %s: give the new one another number: %w", req.GetNumber(), rpc.ErrState)
	}
	state := s.ledger.State()
	repositories, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	if req.GetRepository() != "" {
		repositories = slices.DeleteFunc(repositories, func(r *registrypb.Repository) bool { return r.GetId() != req.GetRepository() })
		if len(repositories) == 0 {
			return fmt.Errorf("repository %.80q of centre %s: %w", req.GetRepository(), s.cfg.Centre, rpc.ErrNotFound)
		}
	}
	for _, r := range repositories {
		gap := all.Gaps(r.GetId(), req.GetSet())[0]
		size, err := s.sizeOf(r.GetId(), gap)
		if err != nil {
			return err
		}
		if size == 0 {
			continue
		}
		end, err := s.stream(req, stream, r.GetId(), gap, size)
		if err != nil {
			return err
		}
		all.Add(time.Now(), carrier.Report{Carrier: carrier.Carrier{Number: req.GetNumber(), Set: req.GetSet(), Repository: r.GetId(), From: gap.From, To: end}})
		left, err := s.Unwritten(all, r.GetId(), req.GetSet())
		if err != nil {
			return err
		}
		mark := func(m carrier.Mark) *nodepb.Mark { return &nodepb.Mark{Manifest: m.Manifest, Files: m.Files} }
		return stream.Send(&nodepb.LoadReply{Part: &nodepb.LoadReply_End{End: &nodepb.LoadEnd{From: mark(gap.From), To: mark(end), LeftBytes: left}}})
	}
	return fmt.Errorf("carriers of set %s have everything: %w", req.GetSet(), rpc.ErrState)
}

// loading sends files to one carrier.
type loading struct {
	service    *Service
	target     Target
	repository string
	store      *filestore.Store
	skipLost   bool
	released   map[string]bool // by orders to destroy records: they are nowhere any more

	set     manifest.Set
	chain   map[uint64]bool // sequences of the manifests that no loss has skipped
	newest  uint64
	history []*registrypb.LostFile // ascending by name
}

// roomFor returns how much room a file takes on a carrier: file systems of removable media have large blocks, and the lists grow.
func roomFor(f manifest.File) int64 {
	const block, lines = 32 << 10, 512
	return (f.SizeBytes+block-1)/block*block + lines
}

// Target is a carrier that is being written.
type Target struct {
	// Fits reports whether there is room for the file at a mark.
	Fits func(carrier.Mark, manifest.File) (bool, error)
	Add  func(manifest.File, io.Reader) error
	// Lost, if not nil, is told of what a repository lacks that was closed after a loss, and the rest of it is written.
	Lost func()
}

// ProofSource returns the files for a carrier's folder of proofs that go with each backup of a repository; with backup 0, those of every carrier.
type ProofSource func(ctx context.Context, repository string) (func(backup uint64) ([]intake.TagFile, error), error)

// stream is [Service.Fill] for a client.
func (s CarriersServer) stream(req *nodepb.LoadRequest, stream nodepb.Carriers_LoadServer, repository string, gap carrier.Gap, size uint64) (end carrier.Mark, err error) {
	const tags = 1 << 20
	room, needed := int64(min(req.GetSizeBytes(), 1<<60))-tags, int64(0)
	proofs := func(uint64) ([]intake.TagFile, error) { return nil, nil }
	if req.GetWithProofs() && s.Proofs != nil {
		if proofs, err = s.Proofs(stream.Context(), repository); err != nil {
			return end, err
		}
	}
	start := &nodepb.LoadStart{Repository: repository, Centre: s.cfg.Centre, SizeBytes: min(size, req.GetSizeBytes())}
	if err := stream.Send(&nodepb.LoadReply{Part: &nodepb.LoadReply_Start{Start: start}}); err != nil {
		return end, err
	}
	send := func(f manifest.File, r io.Reader, proof bool) error {
		room -= roomFor(f)
		return sendFile(stream, &nodepb.LoadedFile{Name: f.Name, SizeBytes: uint64(f.SizeBytes), Sha256: f.SHA256.Bytes(), Proof: proof}, r)
	}
	fits := func(at carrier.Mark, f manifest.File) (bool, error) {
		if needed = roomFor(f); at.Files > 0 {
			return needed <= room, nil
		}
		files, err := proofs(at.Manifest)
		for _, p := range files {
			needed += roomFor(manifest.File{SizeBytes: int64(len(p.Content))})
		}
		if err != nil || needed > room {
			return false, err
		}
		for _, p := range files {
			if err := send(manifest.File{Name: p.Name, SizeBytes: int64(len(p.Content)), SHA256: digest.Of(p.Content)}, bytes.NewReader(p.Content), true); err != nil {
				return false, err
			}
		}
		return true, nil
	}
	if _, err := fits(carrier.Mark{}, manifest.File{}); err != nil {
		return end, err
	}
	end, err = s.Fill(stream.Context(), repository, gap, Target{Fits: fits, Add: func(f manifest.File, r io.Reader) error { return send(f, r, false) }})
	if err == nil && end == gap.From {
		err = fmt.Errorf("the next file takes %d bytes, and the carrier has %d: take a larger one: %w", needed, max(room, 0), rpc.ErrInvalid)
	}
	return end, err
}

// Fill gives a carrier the files of a gap that there is room for, and returns where it stopped.
func (s *Service) Fill(ctx context.Context, repository string, gap carrier.Gap, to Target) (end carrier.Mark, err error) {
	l := loading{service: s, target: to, repository: repository}
	set, incomplete, err := s.repos.RegisteredSet(ctx, repository)
	if why, _ := s.repos.Closed(repository); to.Lost != nil && why != "" && (incomplete == nil || errors.Is(incomplete, rpc.ErrLost)) {
		l.skipLost, incomplete = true, nil
	}
	if errors.Join(err, incomplete) != nil {
		return end, errors.Join(err, incomplete)
	}
	if l.store, err = s.holdings.Store(repository, false); err != nil {
		return end, err
	}
	if l.released, err = s.repos.ReleasedNames(ctx, repository, set); err != nil {
		return end, err
	}
	if err := l.readLosses(set); err != nil {
		return end, err
	}
	defer s.repos.Urgent.Begin()()
	for f := range set.Files() { // so that a carrier can be read without the others
		if Everywhere(f.Name) {
			if err := l.send(ctx, f); err != nil {
				return end, err
			}
		}
	}
	return l.fill(ctx, gap.From, gap.Until)
}

// Everywhere reports whether a file lies on every carrier of its repository.
func Everywhere(name string) bool { return name == "config" || strings.HasPrefix(name, "keys/") }

// fill sends files from one mark on while there is room, and returns where it stopped.
func (l *loading) fill(ctx context.Context, from, until carrier.Mark) (carrier.Mark, error) {
	at := from
	for at.Manifest <= l.newest {
		files, err := l.toWrite(ctx, at.Manifest)
		if l.stopsAt(err) {
			return at, err
		}
		for ; at.Files < uint64(len(files)); at.Files++ {
			f := files[at.Files]
			if until != (carrier.Mark{}) && at.Compare(until) >= 0 {
				return at, nil
			}
			if l.released[f.Name] || l.leavesOut(f.Name, at.Manifest) {
				continue
			}
			if fits, err := l.target.Fits(at, f); !fits {
				return at, err
			}
			if err := l.send(ctx, f); !l.releasedSince(ctx, f, err) && l.stopsAt(err) {
				return at, err
			}
		}
		at = carrier.Mark{Manifest: at.Manifest + 1}
		if until != (carrier.Mark{}) && at.Compare(until) >= 0 {
			break
		}
	}
	return at, nil
}

// releasedSince reports whether a file could not be sent because an order has deleted it while the carrier was written.
func (l *loading) releasedSince(ctx context.Context, f manifest.File, failure error) bool {
	if !errors.Is(failure, rpc.ErrLost) && !errors.Is(failure, fs.ErrNotExist) {
		return false
	}
	set, _, errSet := l.service.repos.RegisteredSet(ctx, l.repository)
	if released, err := l.service.repos.ReleasedNames(ctx, l.repository, set); errSet == nil && err == nil {
		l.released = released
	}
	return l.released[f.Name]
}

func (l *loading) stopsAt(err error) bool {
	if l.skipLost && errors.Is(err, rpc.ErrLost) {
		l.target.Lost()
		return false
	}
	return err != nil
}

// brought lists what a backup brought, in the order in which it goes onto carriers: the manifest itself, and then what is needed to find the
// rest.
func (l *loading) brought(ctx context.Context, sequence uint64) ([]manifest.File, error) {
	m, err := l.service.ledger.State().Manifest(l.repository, sequence)
	if err != nil {
		return nil, err
	}
	text, err := l.service.repos.Document(ctx, l.repository, m.GetDigest())
	if err != nil {
		return nil, err
	}
	doc, err := manifest.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("manifest %d of %s: %w", sequence, l.repository, err)
	}
	id := digest.Of(text)
	files := []manifest.File{{Name: filestore.DocumentName(id), SizeBytes: int64(len(text)), SHA256: id}}
	for _, f := range doc.Added {
		if !Everywhere(f.Name) {
			files = append(files, f)
		}
	}
	slices.SortStableFunc(files[1:], func(a, b manifest.File) int { return manifest.Urgency(a.Name, b.Name) })
	return files, nil
}

// send gives a file to the carrier. It was read and found sound before, or was healed.
func (l *loading) send(ctx context.Context, f manifest.File) error {
	if d, ok := filestore.DocumentDigest(f.Name); ok {
		if _, err := l.service.repos.Document(ctx, l.repository, d.Bytes()); err != nil {
			return err
		}
	} else if _, sound, err := (filestore.RepairingStore{Store: l.store}).Has(ctx, f.Name); err != nil {
		return err
	} else if !sound {
		name, err := l.store.Name(f.Name)
		if err != nil {
			return err
		}
		if err := l.service.repos.Healer.Heal(ctx, l.repository, name, message.New("file.damaged", "path", f.Name).Wrap(rpc.ErrLost)); err != nil {
			return err
		}
	}
	r, err := l.store.Open(ctx, f.Name)
	if err != nil {
		return err
	}
	defer r.Close()
	return l.target.Add(f, r)
}

func sendFile(stream nodepb.Carriers_LoadServer, about *nodepb.LoadedFile, r io.Reader) error {
	if err := stream.Send(&nodepb.LoadReply{Part: &nodepb.LoadReply_File{File: about}}); err != nil {
		return err
	}
	for buf := make([]byte, min(storage.RestorePiece, about.GetSizeBytes()+1)); ; {
		n, err := io.ReadFull(r, buf)
		if n > 0 {
			if err := stream.Send(&nodepb.LoadReply{Part: &nodepb.LoadReply_Data{Data: buf[:n]}}); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
