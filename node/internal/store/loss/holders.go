package loss

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// askTimeout bounds a question to one holder, which may have to read the files.
const askTimeout = 10 * time.Minute

// prefixBytes of a file's SHA-256 tell it from the others of its repository.
const prefixBytes = 8

// ask puts a question to a holder. One that fails is silent, unless it was given up.
func (r *round) ask(ctx context.Context, holder *registrypb.Member, question func(context.Context, nodepb.LossesClient) error) error {
	conn, err := r.Holdings.Conn(registry.MemberID(holder))
	if err == nil {
		asking, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		err = question(asking, nodepb.NewLossesClient(conn))
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}

	r.Log.Info("a holder does not answer about missing files", "repository", r.id, "peer", holder.GetCode(), "err", err)
	givenUp, err := r.Ledger.State().GivenUp(r.Node.Centre, holder)
	if r.unasked = true; !givenUp {
		r.silent = append(r.silent, holder.GetCode())
	}
	return err
}

// awaitSilent fails while a holder that was silent still is, so that the others do not read and sign at every retry.
func (r *round) awaitSilent(ctx context.Context) error {
	for _, holder := range r.holders {
		if !slices.Contains(r.waitedFor, holder.GetCode()) {
			continue
		}
		err := r.ask(ctx, holder, func(ctx context.Context, client nodepb.LossesClient) error {
			_, err := client.Lack(ctx, &nodepb.LackRequest{Repository: r.id, Head: r.head.GetDigest(), Files: []string{"config"}})
			return err
		})
		if err != nil {
			return err
		}
	}

	if len(r.silent) > 0 {
		return errSilent(r.silent)
	}
	return nil
}

// collectLacks adds each holder's word that it lacks the lost files of c.
func (r *round) collectLacks(ctx context.Context, c *registrypb.DeclareLoss) error {
	if err := r.awaitSilent(ctx); err != nil {
		return err
	}

	var has error
	for _, holder := range r.holders {
		err := r.ask(ctx, holder, func(ctx context.Context, client nodepb.LossesClient) error {
			reply, err := client.Lack(ctx, &nodepb.LackRequest{Repository: r.id, Head: c.GetHead(), Files: c.GetLostFiles()})
			if len(reply.GetHas()) > 0 {
				has = fmt.Errorf("centre %s has %.80s, and has not sent it yet: %w", holder.GetCode(), reply.GetHas()[0], rpc.ErrAway)
			} else if err == nil {
				c.Lacks = append(c.Lacks, reply.GetLack())
			}
			return err
		})
		if err != nil {
			return err
		}
	}

	if len(r.silent) > 0 {
		return errSilent(r.silent)
	}
	return has
}

// unlistedAtHolders returns the unknown files of the holders that have signed for a skipped manifest.
func (r *round) unlistedAtHolders(ctx context.Context) (files []manifest.File, _ error) {
	if err := r.awaitSilent(ctx); err != nil {
		return nil, err
	}

	receipts, err := r.Ledger.State().Receipts(r.id)
	if err != nil {
		return nil, err
	}
	req := &nodepb.UnlistedRequest{Repository: r.id}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(r.files)), slices.Collect(maps.Keys(r.released))) {
		req.Known = append(req.Known, prefixOf(name)...)
	}

	for _, holder := range r.holders {
		if !slices.ContainsFunc(receipts, func(x *registrypb.Receipt) bool {
			return x.GetHolder() == holder.GetCode() && x.GetManifestSequence() >= r.skipped[0].GetSequence()
		}) {
			continue
		}

		err := r.ask(ctx, holder, func(ctx context.Context, client nodepb.LossesClient) error {
			reply, err := client.Unlisted(ctx, req)
			files = append(files, filesOf(reply)...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if len(r.silent) > 0 {
		return nil, errSilent(r.silent)
	}

	// A holder's word puts no file into the set: it has to arrive as described.
	missing, err := r.gather(ctx, uniqueFiles(files))
	return slices.DeleteFunc(files, func(f manifest.File) bool {
		stored, err := describe(ctx, r.store, f.Name)
		return slices.Contains(missing, f.Name) || err != nil || stored != f
	}), err
}

// filesOf leaves out what no manifest could list, and the config and keys, which the registry has.
func filesOf(reply *nodepb.UnlistedReply) (files []manifest.File) {
	for _, x := range reply.GetFiles() {
		name, err := chunkstore.ParseName(x.GetName())
		f := manifest.File{Name: x.GetName(), SizeBytes: x.GetSizeBytes(), SHA256: name.ID}
		copy(f.LeafRoot[:], x.GetLeafRoot())
		if err == nil && f.Check() == nil && name.Kind != chunkstore.Config && name.Kind != chunkstore.Key {
			files = append(files, f)
		}
	}
	return files
}

func uniqueFiles(files []manifest.File) []manifest.File {
	byName := map[string]manifest.File{}
	for _, f := range slices.Backward(files) {
		byName[f.Name] = f
	}
	return slices.Collect(maps.Values(byName))
}

func prefixOf(name string) []byte {
	sum, err := manifest.ParseName(name)
	if err != nil || sum == (digest.Digest{}) { // the config
		return make([]byte, prefixBytes)
	}
	return sum.Bytes()[:prefixBytes]
}

// Lack implements [nodepb.LossesServer].
func (s Server) Lack(ctx context.Context, req *nodepb.LackRequest) (*nodepb.LackReply, error) {
	if len(req.GetFiles()) > maxFiles {
		return nil, fmt.Errorf("%d files in one question, at most %d: %w", len(req.GetFiles()), maxFiles, rpc.ErrInvalid)
	}
	store, err := s.heldCopy(ctx, req.GetRepository())
	if err != nil {
		return nil, err
	}

	reply := &nodepb.LackReply{}
	for _, name := range req.GetFiles() {
		if has, err := s.has(ctx, store, req.GetRepository(), name); err != nil {
			return nil, err
		} else if has {
			reply.Has = append(reply.Has, name)
		}
	}
	if len(reply.GetHas()) > 0 {
		return reply, nil
	}

	network, err := s.c.Ledger.State().Network()
	if err != nil {
		return nil, err
	}
	keys, err := s.c.Keys.Signing()
	if err != nil {
		return nil, err
	}
	_, serial, err := registry.ParseServerID(s.c.ServerID)
	if err != nil {
		return nil, err
	}
	reply.Lack = &registrypb.Lack{Holder: s.c.Node.Centre, HolderSerial: serial, AtMillis: s.c.Ledger.Date().UnixMilli()}
	about := &registrypb.DeclareLoss{Repository: req.GetRepository(), Head: req.GetHead(), LostFiles: req.GetFiles()}
	reply.Lack.Signature = ed25519.Sign(keys.Receipt, registry.LackStatement(network.GetOrigin(), about, reply.GetLack()))
	return reply, nil
}

// has reads a file of a held copy, which may be nil. A disk that cannot tell is an error, and no lack.
func (s *Service) has(ctx context.Context, store *filestore.Store, repository, name string) (bool, error) {
	if _, err := manifest.ParseName(name); err != nil {
		return false, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	if _, isDocument := filestore.DocumentDigest(name); isDocument {
		store = &filestore.Store{ID: repository, Docs: s.c.Documents} // manifests arrive before the first file
	} else if store == nil {
		return false, nil
	}

	_, sound, err := filestore.RepairingStore{Store: store}.Has(ctx, name)
	return sound, errors.Join(err, ctx.Err())
}

// heldCopy returns this centre's copy of a repository of the caller, nil if it has none.
func (s *Service) heldCopy(ctx context.Context, id string) (*filestore.Store, error) {
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	r, err := s.c.Ledger.State().Repository(id)
	if err != nil {
		return nil, err
	}
	if caller := rpc.CallerOf(ctx).Subject.Code; caller != r.GetOwner() {
		return nil, fmt.Errorf("%w: centre %s is not its owner: %w", message.New("about.repository", "repository", id), caller, rpc.ErrDenied)
	}

	store, err := s.c.Holdings.Store(id, false)
	if !chunkstore.Unreached(err) && (errors.Is(err, chunkstore.ErrNotRepository) || errors.Is(err, fs.ErrNotExist)) {
		return nil, nil
	}
	return store, err
}

// Unlisted implements [nodepb.LossesServer].
func (s Server) Unlisted(ctx context.Context, req *nodepb.UnlistedRequest) (*nodepb.UnlistedReply, error) {
	store, err := s.heldCopy(ctx, req.GetRepository())
	if err != nil || store == nil {
		return &nodepb.UnlistedReply{}, err
	}

	known := map[string]bool{}
	for prefix := range slices.Chunk(req.GetKnown(), prefixBytes) {
		known[string(prefix)] = true
	}
	files, err := unlisted(ctx, store, func(name string) bool { return known[string(prefixOf(name))] })

	reply := &nodepb.UnlistedReply{}
	for _, f := range files {
		reply.Files = append(reply.Files, &nodepb.UnlistedFile{Name: f.Name, SizeBytes: f.SizeBytes, LeafRoot: f.LeafRoot[:]})
	}
	return reply, err
}
