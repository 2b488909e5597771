package offsite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication"
	"dengbei/replication/carrier"
	"dengbei/replication/manifest"
)

// HoldingOn returns the copy that a carrier has files of, or nil if this centre is not to hold it. It refuses what is over the owner's quota.
func (s *Service) HoldingOn(ctx context.Context, c carrier.Carrier) (*replication.Holding, error) {
	all, err := s.holdings.Holdings(ctx)
	i := slices.IndexFunc(all, func(h replication.Holding) bool { return h.Repository == c.Repository })
	switch {
	case i < 0:
		return nil, err
	case all[i].Full && c.To.Compare(carrier.Mark{Manifest: all[i].UpTo + 1}) > 0:
		return nil, message.New("copy.no_room", "repository", c.Repository).Wrap(rpc.ErrState)
	}
	return &all[i], nil
}

// unloading takes the files of one carrier into a held copy.
type unloading struct {
	*Service
	*carrier.Opened
	store     *filestore.Store
	count     *nodepb.LoadedFiles
	named     map[string]manifest.File // by the registered manifests between the carrier's marks
	released  map[string]bool          // by the orders up to lastOrder
	lastOrder uint64
}

// LoadCarrier stores the files of a carrier that registered manifests name and no order has released. It signs nothing: replication then
// reads them back as if it had fetched them, and fetches what was damaged. done is called with the size of each file.
func (s *Service) LoadCarrier(ctx context.Context, dir string, done func(bytes int64)) (*nodepb.LoadedFiles, error) {
	o, err := carrier.Open(dir)
	if err != nil {
		return nil, err
	}
	defer o.Close()
	c := o.Carrier
	u := unloading{Service: s, Opened: o, count: &nodepb.LoadedFiles{}, named: map[string]manifest.File{}}
	foreign := &nodepb.LoadedFiles{Foreign: []string{c.Number}}
	h, err := s.HoldingOn(ctx, c)
	if h == nil {
		return foreign, err
	}
	if u.store, err = s.holdings.Store(c.Repository, true); err != nil {
		return nil, err
	}
	files, _ := o.Contents() // what cannot be listed is missing
	u.count.Damaged = c.Files - min(c.Files, uint64(len(files)))
	if files, err = u.takeManifests(ctx, files, h.Manifests[len(h.Manifests)-1].Sequence); err != nil {
		return nil, err
	}
	for _, f := range files {
		if err := u.take(ctx, f); err != nil {
			return u.count, err
		}
		done(f.SizeBytes)
	}
	again, err := carrier.Open(dir) // or all that was unread when the drive was pulled would go by line
	if err != nil {
		return u.count, fmt.Errorf("carrier %s was removed while it was loaded: mount it, and load it again: %w", c.Number, err)
	}
	defer again.Close()
	if u.count.GetTaken()+u.count.GetPresent() == 0 { // of another network, or unreadable: it ends no wait
		u.count.Foreign = foreign.GetForeign()
		return u.count, nil
	}
	return u.count, s.noteLoaded(h.Owner, c)
}

// takeManifests takes each from the carrier if it is sound there, and else from another centre. It returns the other files.
func (u *unloading) takeManifests(ctx context.Context, files []carrier.Content, newest uint64) ([]carrier.Content, error) {
	c := u.Carrier
	chain, err := u.ledger.State().ManifestChain(c.Repository, math.MaxUint64)
	if err != nil {
		return nil, err
	}
	rest := map[string]carrier.Content{}
	for _, f := range files {
		rest[f.Name] = f
	}
	for _, m := range chain {
		if m.GetSequence() > newest || c.To.Compare(carrier.Mark{Manifest: m.GetSequence()}) <= 0 {
			break
		}
		if m.GetSequence() < c.From.Manifest {
			continue
		}
		id, err := digest.FromBytes(digest.SHA256, m.GetDigest())
		if err != nil {
			return nil, err
		}
		if f, ok := rest[filestore.DocumentName(id)]; ok {
			delete(rest, f.Name)
			if err := u.tally(u.copy(ctx, f, manifest.File{Name: f.Name, SizeBytes: int64(m.GetDocumentBytes()), SHA256: id})); err != nil {
				return nil, err
			}
		}
		text, err := u.repos.Document(ctx, c.Repository, m.GetDigest())
		if err != nil {
			return nil, fmt.Errorf("manifest %d of %s: %w", m.GetSequence(), c.Repository, err)
		}
		doc, err := manifest.Parse(text)
		if err != nil {
			return nil, err
		}
		for _, f := range doc.Added {
			u.named[f.Name] = f
		}
	}
	return slices.DeleteFunc(files, func(f carrier.Content) bool { _, ok := rest[f.Name]; return !ok }), nil
}

// take stores or refuses one file, and counts it. It looks for new orders each time, since a drive takes hours.
func (u *unloading) take(ctx context.Context, c carrier.Content) error {
	orders, err := u.ledger.State().ReleasesAfter(u.store.ID, u.lastOrder)
	if len(orders) > 0 {
		u.lastOrder = orders[len(orders)-1].GetManifestSequence()
		u.released, err = u.repos.ReleasedNames(ctx, u.store.ID, manifest.Set{})
	}
	if err = errors.Join(err, ctx.Err()); err != nil {
		return err
	}
	f, named := u.named[c.Name]
	if !named && Everywhere(c.Name) { // the first carrier brings it
		return nil
	}
	if !named || u.released[c.Name] || f.SHA256 != c.SHA256 {
		u.count.Refused++
		return nil
	}
	return u.tally(u.copy(ctx, c, f))
}

// tally counts how a copy has ended, and returns the error if the load cannot go on.
func (u *unloading) tally(err error) error {
	switch {
	case err == nil:
		u.count.Taken++
	case errors.Is(err, fs.ErrExist), errors.Is(err, replication.ErrBusy): // the line brings it
		u.count.Present++
	case errors.Is(err, errOnCarrier):
		u.count.Damaged++
	default:
		return err
	}
	return nil
}

var errOnCarrier = errors.New("the file is damaged on its carrier")

// copy stores c as f. What an earlier transfer has left of it is kept.
func (u *unloading) copy(ctx context.Context, c carrier.Content, f manifest.File) error {
	in, err := u.store.Receive(ctx, f)
	if err != nil {
		return err
	}
	defer in.Close()
	r, err := u.Read(c)
	if err != nil {
		return errors.Join(errOnCarrier, in.Discard())
	}
	defer r.Close()
	buf := make([]byte, min(1<<20, f.SizeBytes))
	for at := int64(0); at < f.SizeBytes; {
		n, err := io.ReadFull(r, buf[:min(int64(len(buf)), f.SizeBytes-at)])
		if err != nil {
			return errors.Join(errOnCarrier, in.Discard())
		}
		if _, err := in.Write(buf[min(in.Offset()-at, int64(n)):n]); err != nil {
			return err
		}
		at += int64(n)
	}
	if err := in.Commit(ctx); !errors.Is(err, digest.ErrMismatch) {
		return err
	}
	return errOnCarrier
}
