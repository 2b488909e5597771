package loss

import (
	"context"
	"crypto/ed25519"
	"errors"
	"maps"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// maxFiles is how many lost, and how many found files fit into one command beside a repository's records.
const maxFiles = 1000

// round makes at most one command about a repository.
type round struct {
	Config
	id        string
	waitedFor []string              // codes of the holders that were silent in the round before
	exhausted map[string]exhaustion // the service's

	repository *registrypb.Repository
	head       *registrypb.Manifest
	holders    []*registrypb.Member
	store      *filestore.Store
	declared   map[string]bool // files that the registry lists as lost

	base         manifest.Set             // after the last manifest that can be followed
	baseSequence uint64                   // of that manifest
	skipped      []*registrypb.Manifest   // those after it
	files        map[string]manifest.File // what the set is to have
	released     map[string]bool          // by the documents that were read, and not added again
	replaced     []string                 // snapshots that a skipped order has released

	missing []string // files and manifests that no centre gave, and that are not declared yet; manifests first
	found   []string // declared files that are here again
	checked []string // files with known damage that this round has read
	fetched bool     // a file came that was not declared lost

	withheld map[string]bool // see [round.isWithheld]
	returned []string        // withheld files that are here, ascending
	verdicts []verdict       // of the records that this round has traced

	silent  []string // codes of the holders that the loss waits for
	unasked bool     // a holder that did not answer may have a declared file, or none has what a withheld one gave
}

// run reports whether another round has more to register.
func (r *round) run(ctx context.Context) (more bool, err error) {
	if err := r.load(ctx); err != nil {
		return false, err
	}
	if lost, err := r.Repositories.KeyLost(r.id); err != nil {
		return false, err
	} else if lost || r.head == nil {
		return false, r.declareUnopenable(ctx)
	}

	if r.store, err = r.Holdings.Store(r.id, false); err != nil {
		return false, err
	}
	err = r.survey(ctx)
	if r.fetched { // it may have been opened without an index that is back now
		r.Repositories.Forget(r.id)
	}
	if err != nil {
		return false, err
	}

	c := r.command()
	c.LostFiles = slices.Sorted(slices.Values(r.missing[:min(len(r.missing), maxFiles)]))
	c.FoundFiles = slices.Sorted(slices.Values(r.found[:min(len(r.found), maxFiles)]))
	if len(c.GetLostFiles()) > 0 {
		if err := r.collectLacks(ctx, c); err != nil {
			return false, err
		}
	}
	if err := r.declare(ctx, c); err != nil {
		return false, err
	}
	if len(r.returned) > 0 && c.GetManifest() != nil { // what it has added may lead to more of their blobs
		return true, nil
	}
	return max(len(r.missing), len(r.found)) > maxFiles, r.dropReturned(ctx)
}

func (r *round) load(ctx context.Context) (err error) {
	if err := r.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	state := r.Ledger.State()
	if r.repository, err = state.Repository(r.id); err != nil {
		return err
	}
	if r.head, err = state.Head(r.id); errors.Is(err, registry.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}

	if r.holders, err = state.PossibleHolders(r.repository); err != nil {
		return err
	}
	r.declared, err = state.LostFiles(r.id)
	return err
}

func (r *round) command() *registrypb.DeclareLoss {
	return &registrypb.DeclareLoss{Authority: r.Node.Centre, Repository: r.id, Head: r.head.GetDigest()}
}

func wrap(c *registrypb.DeclareLoss) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_DeclareLoss{DeclareLoss: c}}
}

// changesFiles reports whether the loss needs a manifest.
func (r *round) changesFiles() bool {
	return len(r.missing)+len(r.found) > 0 || len(r.files) != r.base.Len()
}

// declare repairs what can be repaired, finds out which records are lost, and registers that.
func (r *round) declare(ctx context.Context, c *registrypb.DeclareLoss) error {
	records, err := r.recordsToTrace(ctx)
	if err != nil {
		return err
	}
	if len(records) == 0 && !r.changesFiles() && !r.mayGain() {
		r.forgetDamage(c)
		return nil
	}

	err = r.Storage.Exclusive(ctx, r.id, func(propose func(*registrypb.Command) error) error {
		if err := r.requireSameHead(); err != nil {
			return err
		}
		if err := r.salvageReturned(ctx); err != nil {
			return err
		}
		view, err := r.repair(ctx)
		if err != nil {
			return err
		}
		if r.verdicts, err = r.trace(ctx, view, records); err != nil {
			return err
		}

		r.enter(c, r.verdicts)
		if len(c.GetLostRecords())+len(c.GetWholeRecords()) == 0 && !r.changesFiles() {
			return nil
		}
		if len(c.GetWholeRecords()) > 0 || r.changesFiles() {
			if c.Manifest, err = r.nextManifest(ctx, c); err != nil {
				return err
			}
		}
		if err := r.sign(c); err != nil {
			return err
		}
		return propose(wrap(c))
	})
	if err != nil {
		return err
	}

	if c.GetSignature() != nil {
		r.Log.Warn("a loss is registered", "repository", r.id, "files", len(c.GetLostFiles()), "records", len(c.GetLostRecords()),
			"found", len(c.GetFoundFiles()))
	}
	r.forgetDamage(c)
	return r.mark(r.verdicts)
}

func (r *round) requireSameHead() error {
	head, err := r.Ledger.State().Head(r.id)
	if err == nil && !slices.Equal(head.GetDigest(), r.head.GetDigest()) {
		return registry.ErrStaleManifest
	}
	return err
}

func (r *round) sign(c *registrypb.DeclareLoss) error {
	network, err := r.Ledger.State().Network()
	if err != nil {
		return err
	}
	keys, err := r.Keys.Signing()
	if err != nil {
		return err
	}
	c.Signature = ed25519.Sign(keys.Receipt, registry.DataLossStatement(network.GetOrigin(), c))
	return nil
}

// forgetDamage keeps only the known damage that is still to be registered, so that the own copy counts again.
func (r *round) forgetDamage(c *registrypb.DeclareLoss) {
	r.Repositories.ForgetDamage(r.id, func(name string) bool {
		return slices.Contains(r.checked, name) && (!slices.Contains(r.missing, name) || slices.Contains(c.GetLostFiles(), name))
	})
}

// nextManifest stores the note of the loss and the document that takes the base to the new set.
func (r *round) nextManifest(ctx context.Context, c *registrypb.DeclareLoss) (*registrypb.Manifest, error) {
	note, err := r.storeNote(ctx, c)
	if err != nil {
		return nil, err
	}

	added, released := []manifest.File{note}, []string(nil)
	for _, f := range r.files {
		if _, ok := r.base.File(f.Name); !ok {
			added = append(added, f)
		}
	}
	for f := range r.base.Files() {
		if _, ok := r.files[f.Name]; !ok {
			released = append(released, f.Name)
		}
	}
	return r.Repositories.NextManifest(r.id, r.base, added, released)
}

func (r *round) storeNote(ctx context.Context, c *registrypb.DeclareLoss) (manifest.File, error) {
	lost := maps.Clone(r.declared)
	for _, name := range c.GetLostFiles() {
		lost[name] = true
	}
	maps.DeleteFunc(lost, func(name string, _ bool) bool {
		_, inSet := r.files[name]
		return !inSet || slices.Contains(c.GetFoundFiles(), name)
	})

	note := manifest.LossNote{After: digestOf(r.head), Lost: slices.Sorted(maps.Keys(lost))}
	if len(r.skipped) > 0 {
		skipped, err := r.Ledger.State().Manifests(r.id, r.baseSequence, 0) // with those that an earlier loss has skipped
		if err != nil {
			return manifest.File{}, err
		}
		for _, m := range skipped {
			note.Skipped = append(note.Skipped, digestOf(m))
		}
	}

	d, err := r.Documents.PutBytes(r.id, note.Encode())
	if err != nil {
		return manifest.File{}, err
	}
	return describe(ctx, r.store, filestore.DocumentName(d))
}

func digestOf(m *registrypb.Manifest) digest.Digest {
	d, _ := digest.FromBytes(digest.SHA256, m.GetDigest()) // the registry has checked its length
	return d
}

// describe reads a stored file, held to its name, and returns its line for a manifest.
func describe(ctx context.Context, store *filestore.Store, name string) (manifest.File, error) {
	sum, err := manifest.ParseName(name)
	if err != nil {
		return manifest.File{}, err
	}
	if name == "config" {
		sum = store.Config
	}

	content, err := store.Open(ctx, name)
	if err != nil {
		return manifest.File{}, err
	}
	defer content.Close()
	root, size, err := manifest.LeafRoot(content)
	return manifest.File{Name: name, SizeBytes: size, SHA256: sum, LeafRoot: root}, err
}
