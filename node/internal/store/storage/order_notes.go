package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// The registry checks which records an order names, but only the owner can see what is in the files that it releases. So the owner
// obeys an order only if this node has issued it, or the lost one that it replaces. Any other is foreign: it was made with stolen keys.

// errForeignOrder is returned while files that a foreign order has released are not registered again.
var errForeignOrder = fmt.Errorf("this node has not issued it, and writes to the repository again once that is undone: %w", rpc.ErrState)

// maxIssued is how many orders about one repository a node remembers. Each is obeyed before the next is issued; the others were refused.
const maxIssued = 16

// orderNote is what a node remembers of the orders about a repository, own or held.
type orderNote struct {
	Issued          [][]byte `json:"issued"`           // digests of the manifests of its own newest orders
	Settled         uint64   `json:"settled"`          // up to this manifest, no order needs another look
	SettledManifest []byte   `json:"settled_manifest"` // its digest: after a recovery of the network, the number may be another one's
}

// orderNotes caches the notes, which lie in the directory "orders".
type orderNotes struct {
	mu    sync.Mutex // guards notes; held while one is read or written
	notes map[string]orderNote
}

// orderNote returns the note of a repository. change, if not nil, changes it durably first.
func (k *Repositories) orderNote(id string, change func(*orderNote)) (orderNote, error) {
	k.orders.mu.Lock()
	defer k.orders.mu.Unlock()

	// Without the note no order counts as issued here, so damage deletes nothing.
	file := datadir.WatchedFile[orderNote]{
		Path: datadir.OrderNotes.File(k.cfg, id), Incidents: k.incidents, Effect: message.New("store.orders_unknown"),
	}
	note, ok := k.orders.notes[id]
	if !ok {
		var err error
		if note, err = file.Load(); err != nil {
			return note, err
		}
	}
	if change != nil {
		change(&note)
		if err := file.Save(note); err != nil {
			return note, err
		}
	}
	if k.orders.notes == nil {
		k.orders.notes = map[string]orderNote{}
	}
	k.orders.notes[id] = note
	return note, nil
}

// noteIssued is called before an order is proposed.
func (k *Repositories) noteIssued(m *registrypb.Manifest) error {
	_, err := k.orderNote(m.GetRepository(), func(n *orderNote) {
		n.Issued = slices.Concat([][]byte{m.GetDigest()}, n.Issued[:min(len(n.Issued), maxIssued-1)])
	})
	return err
}

// settleOrders notes that this centre has done its part for an order and all before it.
func (k *Repositories) settleOrders(last *registrypb.Release) error {
	m, err := k.ledger.State().Manifest(last.GetRepository(), last.GetManifestSequence())
	if err != nil {
		return err
	}
	_, err = k.orderNote(last.GetRepository(), func(n *orderNote) { n.Settled, n.SettledManifest = m.GetSequence(), m.GetDigest() })
	return err
}

// openOrders returns the orders about a repository that are not settled here, oldest first.
func (k *Repositories) openOrders(id string) ([]*registrypb.Release, error) {
	state := k.ledger.State()
	note, err := k.orderNote(id, nil)
	if err != nil {
		return nil, err
	}
	if note.Settled > 0 {
		m, err := state.Manifest(id, note.Settled)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if !bytes.Equal(m.GetDigest(), note.SettledManifest) {
			note.Settled = 0
		}
	}
	open, err := state.ReleasesAfter(id, note.Settled)
	return slices.DeleteFunc(open, k.IsOrderLost), err
}

// isForeign reports whether the owner must not obey an order, but undo it.
func (k *Repositories) isForeign(x *registrypb.Release) (bool, error) {
	if x.GetTerms() != nil && x.GetAuthority() != k.cfg.Centre { // of a closed centre, which confirmed or deferred the orders that it issued
		done, err := deletedBy(k.ledger.State(), x, x.GetAuthority())
		deferral, unknown := k.ledger.State().Deferral(x, x.GetAuthority())
		return !done && deferral == nil, errors.Join(err, unknown)
	}
	if x.GetTerms() == nil { // an earlier build may have issued it, and noted nothing
		return false, nil
	}
	m, err := k.ledger.State().Manifest(x.GetRepository(), x.GetManifestSequence())
	if err != nil {
		return false, err
	}
	note, err := k.orderNote(x.GetRepository(), nil)
	if err != nil || slices.ContainsFunc(note.Issued, func(d []byte) bool { return bytes.Equal(d, m.GetDigest()) }) {
		return false, err
	}
	// A data directory that was put back has lost the note, and must not bring destroyed content back.
	if done, err := k.confirmedBeforeDestruction(x); err != nil || done || !IsDestruction(x) {
		return !done, err
	}
	inherited, err := k.holdings.Handoff.IssuedByPredecessor(x, m)
	return !inherited, err
}

// confirmedBeforeDestruction reports whether this centre has confirmed an order, and that or a later one as a destruction. The files of an
// earlier order may have the destroyed content too.
func (k *Repositories) confirmedBeforeDestruction(x *registrypb.Release) (bool, error) {
	state := k.ledger.State()
	if done, err := deletedBy(state, x, k.cfg.Centre); err != nil || !done {
		return false, err
	}

	orders, err := state.ReleasesAfter(x.GetRepository(), x.GetManifestSequence()-1)
	for _, y := range slices.DeleteFunc(orders, func(y *registrypb.Release) bool { return !IsDestruction(y) }) {
		if done, err := deletedBy(state, y, k.cfg.Centre); err != nil || done {
			return done, err
		}
	}
	return false, err
}

// undeleted returns the files that an order has released and that are still here, outside set.
func (k *Repositories) undeleted(ctx context.Context, files volumes.Files, x *registrypb.Release, set manifest.Set) (names []chunkstore.Name, err error) {
	doc, err := k.Order(ctx, x)
	if err != nil {
		return nil, err
	}
	for _, text := range doc.Released {
		name, err := chunkstore.ParseName(text)
		if _, registered := set.File(text); registered || err != nil { // a document is no file of the repository
			continue
		}
		if _, err := files.Stat(name); err == nil {
			names = append(names, name)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return names, nil
}

// undoForeignOrders registers again what foreign orders have released. Holders delete no file that is in their set, so this also stops
// them if the thief has forged the owner's word. A recovered centre takes most of its old orders for foreign, but has none of their files.
func (w *Rewriter) undoForeignOrders(ctx context.Context) error {
	k := w.service.repos
	open, err := k.openOrders(w.own.ID)
	if err != nil {
		return err
	}
	for _, x := range open {
		if foreign, err := k.isForeign(x); err != nil {
			return err
		} else if foreign {
			if err := w.undo(ctx, x); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *Rewriter) undo(ctx context.Context, x *registrypb.Release) error {
	names, err := w.service.repos.undeleted(ctx, w.own.Files, x, w.own.set)
	if err != nil || len(names) == 0 {
		return err
	}
	w.service.incidents.Raise(alarm.Forged, message.New("deletion.not_issued"),
		fmt.Errorf("order %d of %s releases %d files", x.GetManifestSequence(), x.GetRepository(), len(names)))
	var files []manifest.File
	for _, name := range names {
		f, err := readBack(ctx, w.own.Files, name)
		if err != nil {
			return err
		}
		files = append(files, f)
	}
	_, err = w.Add(ctx, Removal{Reason: registrypb.OrderReason_ORDER_REASON_UNUSED_FILES}, files)
	return err
}
