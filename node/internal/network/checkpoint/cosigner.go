package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/transparency-dev/merkle/compact"
	"github.com/transparency-dev/merkle/rfc6962"
	"golang.org/x/mod/sumdb/note"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// ErrOwnLog means that the leaves on this node's disk are no longer those that its tree was grown from.
var ErrOwnLog = fmt.Errorf("the log on this centre's disk was changed; stop the node, move its state directory away and start it, to "+
	"restore the log from the peers: %w", rpc.ErrDiverged)

// Cosigner recomputes the log's root from this node's own leaves, by code that the tree in the state does not share,
// and signs a checkpoint only if it finds the same. It never signs a smaller checkpoint than before, and nothing after its start before it
// knows what the other voters have signed: its own disk may be an old copy.
type Cosigner struct {
	key   func(vkey string) *tlog.Cosigner // of this centre, nil if it has none with that public half
	path  string
	state func() *registry.State

	mu   sync.Mutex     // guards the rest; held while leaves are hashed and the promise is synced
	tree *compact.Range // over the leaves under last; empty before the first Learn
	last Promise
	stop error // why nothing is signed, now or any more
}

var leafRanges = &compact.RangeFactory{Hash: rfc6962.DefaultHasher.HashChildren}

// Promise is the largest checkpoint this centre has signed. It is synced before the signature leaves the node.
type Promise struct {
	Size uint64 `json:"size"`
	Root []byte `json:"root"`
}

// OpenCosigner reads the last signed checkpoint from path. The cosigner signs nothing before [Cosigner.Learn].
func OpenCosigner(path string, key func(string) *tlog.Cosigner, state func() *registry.State) (*Cosigner, error) {
	last, err := ReadPromise(path)
	if err != nil {
		return nil, err
	}
	return &Cosigner{key: key, path: path, state: state, tree: leafRanges.NewEmptyRange(0), last: last, stop: ErrNotConsulted}, nil
}

// PromisePath is where a centre keeps its promise.
func PromisePath(cfg config.Config) string { return datadir.Cosigned.Path(cfg) }

// ReadPromise returns an empty promise if none was made. A damaged one is an error, never an empty one.
func ReadPromise(path string) (p Promise, err error) {
	found, err := promiseFile(path).Load(&p)
	if err == nil && found && (p.Size == 0 || len(p.Root) != tlog.HashSize) {
		err = fmt.Errorf("%w: it names no checkpoint", durable.ErrDamaged)
	}
	if err != nil {
		return Promise{}, fmt.Errorf("last signed checkpoint %s: %w; without it this node could sign a fork: make sure that the other voters run, "+
			"move the file aside and start the node, which then asks them what was signed", path, err)
	}
	return p, nil
}

func promiseFile(path string) durable.JSONFile[Promise] {
	return durable.JSONFile[Promise]{Path: path, MakeDir: true, Checksum: true}
}

// Cosign returns the signature line for a checkpoint that the log's key has signed, after recomputing it.
func (c *Cosigner) Cosign(_ context.Context, signed []byte) (string, error) {
	policy, err := c.state().Policy()
	if err != nil {
		return "", err
	}
	key := c.keyFor(policy)
	if key == nil {
		return "", fmt.Errorf("this centre has no key in the policy in force: %w", rpc.ErrState)
	}
	verifier, err := note.NewVerifier(policy.Spec().Logs[0].VKey)
	if err != nil {
		return "", fmt.Errorf("log key: %w", err)
	}
	n, err := note.Open(signed, note.VerifierList(verifier))
	if err != nil {
		return "", fmt.Errorf("checkpoint is not signed by the log: %w: %w", tlog.ErrMalformed, err)
	}
	cp, err := tlog.ParseCheckpoint(n.Text)
	if err != nil {
		return "", err
	}
	if cp.Origin != policy.Origin() {
		return "", fmt.Errorf("checkpoint of log %q, this is %q: %w", cp.Origin, policy.Origin(), rpc.ErrDiverged)
	}
	if err := c.Vouch(cp); err != nil {
		return "", err
	}
	return key.Cosign(n.Text, time.Now().Unix())
}

// keyFor returns the key with which this centre countersigns under a policy. A new one counts once a checkpoint has proven it, so that it
// may be one that was replaced.
func (c *Cosigner) keyFor(policy *tlog.Policy) *tlog.Cosigner {
	for _, w := range policy.Spec().Witnesses {
		if key := c.key(w.VKey); key != nil {
			return key
		}
	}
	return nil
}

// Vouch recomputes a checkpoint. Afterwards this centre signs, with any of its keys, no smaller one and no other root at that size.
func (c *Cosigner) Vouch(cp tlog.Checkpoint) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stop != nil {
		return c.stop
	}
	return c.promise(cp)
}

// Last returns the largest checkpoint that this centre has signed.
func (c *Cosigner) Last() Promise {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// Learn takes what other voters have signed, and lets this centre sign from then on: nothing smaller, and nothing unless all of it
// belongs to the log here. This replica must be as fresh as their answers.
func (c *Cosigner) Learn(others []Promise) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	signed := append(slices.Clone(others), c.last)
	slices.SortFunc(signed, func(a, b Promise) int { return cmp.Compare(a.Size, b.Size) })
	largest := signed[len(signed)-1]
	if have := c.state().Size(); have < largest.Size {
		return fmt.Errorf("a log of %d leaves was signed, here it has %d: %w", largest.Size, have, rpc.ErrDiverged)
	}
	tree, err := c.compare(leafRanges.NewEmptyRange(0), signed...) // c.tree may be larger than the smallest of these
	if err != nil {
		return err
	}
	if err := c.remember(largest, tree); err != nil {
		return err
	}
	if errors.Is(c.stop, ErrNotConsulted) {
		c.stop = nil
	}
	return nil
}

// Stop ends the signing until the node is restarted.
func (c *Cosigner) Stop(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop = why
}

// promise checks cp against the node's own leaves and makes it durable as the largest signed one. c.mu is held.
func (c *Cosigner) promise(cp tlog.Checkpoint) error {
	if cp.Size == 0 {
		return fmt.Errorf("checkpoint of an empty log: %w", tlog.ErrMalformed)
	}
	next := Promise{cp.Size, cp.Root[:]}
	if cp.Size < c.last.Size {
		return c.overtaken(next)
	}
	tree, err := c.compare(c.tree, c.last, next)
	if err != nil {
		return err
	}
	return c.remember(next, tree)
}

// overtaken says why a checkpoint below the largest signed one is refused. A call that was overtaken by the next one is no fork, unless it
// says something else of the same log. c.mu is held.
func (c *Cosigner) overtaken(late Promise) error {
	if have := c.state().Size(); have < late.Size {
		return fmt.Errorf("log has %d leaves here, the checkpoint %d: %w", have, late.Size, ErrBehind)
	}
	stored, err := c.state().Root(late.Size)
	if err != nil {
		return err
	}
	if string(stored[:]) == string(late.Root) {
		return fmt.Errorf("checkpoint of size %d after one of size %d: %w", late.Size, c.last.Size, ErrOvertaken)
	}
	_, leaves, err := c.grown(leafRanges.NewEmptyRange(0), late.Size) // they decide whose fault it is
	if err != nil {
		return err
	}
	if string(leaves) == string(late.Root) {
		return fmt.Errorf("root at size %d is %x, the leaves give %x: %w", late.Size, stored, leaves, ErrOwnLog)
	}
	return fmt.Errorf("root %x at size %d, here it was %x: %w", late.Root, late.Size, leaves, rpc.ErrDiverged)
}

// compare recomputes checkpoints from the node's own leaves, from the smallest to the largest, and returns the tree of the largest. It
// leaves tree unchanged.
func (c *Cosigner) compare(tree *compact.Range, signed ...Promise) (*compact.Range, error) {
	for _, step := range signed {
		if step.Size == 0 {
			continue // nothing was signed yet
		}
		next, root, err := c.grown(tree, step.Size)
		if err != nil {
			return nil, err
		}
		if string(root) != string(step.Root) {
			return nil, c.disagree(step, root)
		}
		tree = next
	}
	return tree, nil
}

// remember makes a checkpoint durable as the largest signed one, and only then takes its tree: after a failed write, a tree larger than
// c.last would look like a changed log. c.mu is held.
func (c *Cosigner) remember(p Promise, tree *compact.Range) error {
	if p.Size != c.last.Size {
		if err := promiseFile(c.path).Save(p); err != nil {
			return fmt.Errorf("remember checkpoint before signing: %w", err)
		}
	}
	c.last, c.tree = p, tree
	return nil
}

// disagree says what is wrong if the node's leaves give another root than the one wanted.
func (c *Cosigner) disagree(want Promise, leaves []byte) error {
	tree, err := c.state().Root(want.Size)
	if err != nil {
		return err
	}
	if string(tree[:]) == string(want.Root) {
		return fmt.Errorf("root at size %d is %x, the leaves give %x: %w", want.Size, tree, leaves, ErrOwnLog)
	}
	return fmt.Errorf("root at size %d: own leaves give %x, want %x: %w", want.Size, leaves, want.Root, rpc.ErrDiverged)
}

// leavesAtOnce is how many leaves are read together. The state waits for its readers before it closes.
const leavesAtOnce = 4096

// grown returns the tree over the node's first size leaves, which are no fewer than base has, and its root.
func (c *Cosigner) grown(base *compact.Range, size uint64) (*compact.Range, []byte, error) {
	state := c.state()
	if have := state.Size(); have < size {
		return nil, nil, fmt.Errorf("log has %d leaves here, the checkpoint %d: %w", have, size, ErrBehind)
	}
	tree, err := leafRanges.NewRange(0, base.End(), slices.Clone(base.Hashes()))
	if err != nil {
		return nil, nil, err
	}
	for tree.End() < size {
		from := tree.End()
		err := state.Leaves(from, min(size, from+leavesAtOnce), func(seq uint64, leaf []byte) error {
			if seq != tree.End() {
				return registry.ErrNotFound
			}
			return tree.Append(rfc6962.DefaultHasher.HashLeaf(leaf), nil)
		})
		if err == nil && tree.End() == from {
			err = registry.ErrNotFound
		}
		if err != nil {
			return nil, nil, fmt.Errorf("leaf %d: %w", tree.End(), err)
		}
	}
	root, err := tree.GetRootHash(nil)
	if err != nil {
		return nil, nil, fmt.Errorf("root at size %d: %w", size, err)
	}
	return tree, root, nil
}

// ErrOvertaken means that a larger checkpoint was signed already.
var ErrOvertaken = errors.New("a larger checkpoint was signed before")

// ErrNotConsulted means that this centre does not know yet what the others have signed.
var ErrNotConsulted = errors.New("this centre has started, and asks the other voters first what they have signed")

// ErrBehind means that this replica has not applied what it should sign: ask again.
var ErrBehind = errors.New("this node is behind")
