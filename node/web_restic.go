package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync"

	"dengbei/chunkstore"
	"dengbei/chunkstore/restserver"
	"dengbei/node/identity"
	"dengbei/node/internal/host/forwarded"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// resticDoor lets stock restic read the repositories that lie here, over its REST protocol: registered files alone, and as ciphertext.
type resticDoor struct {
	n *Node

	mu         sync.Mutex // guards the rest, held while a view is made
	repository string     // whose view is kept: one may list a million files
	sequence   uint64
	view       http.Handler
}

// ServeHTTP implements [http.Handler]. restic knows Basic authentication alone, so the secret of a session comes as its password.
func (d *resticDoor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("repository")
	path := strings.TrimPrefix(r.URL.Path, "/restic/")
	_, secret, _ := r.BasicAuth()
	var view http.Handler
	caller, err := webCaller(r)
	if err == nil {
		call := rpc.Call{Method: access.REST(r.Method), Caller: caller, Address: r.RemoteAddr, Via: identity.Via(forwarded.AddrOf(r)), Request: path}
		err = d.n.guard().Do(r.Context(), call, secret, func(ctx context.Context) (err error) {
			if r.Method != http.MethodGet && r.Method != http.MethodHead && !strings.HasPrefix(path, id+"/locks/") { // so that the logbook says so
				return fmt.Errorf("a node's repositories are read-only: %w", rpc.ErrDenied)
			}
			view, err = d.open(ctx, id)
			return err
		})
	}
	switch {
	case err == nil:
		admitted(r)
		http.StripPrefix("/restic/"+id, view).ServeHTTP(w, r)
	case rpc.Refused(err):
		http.Error(w, err.Error(), http.StatusForbidden)
	case errors.Is(err, registry.ErrNotFound), errors.Is(err, fs.ErrNotExist):
		http.Error(w, "no such repository lies here", http.StatusNotFound)
	default:
		d.n.log.Error("a repository cannot be served", "repository", id, "err", err)
		http.Error(w, "see the node's log", http.StatusServiceUnavailable)
	}
}

// open returns a repository to its owner's people.
func (d *resticDoor) open(ctx context.Context, id string) (http.Handler, error) {
	n := d.n
	r, err := n.ledger.State().Repository(id)
	if err != nil {
		return nil, err
	}
	if caller := rpc.CallerOf(ctx).Subject; caller.Code != r.GetOwner() {
		return nil, fmt.Errorf("%s is of centre %s, and %s is not: %w", id, r.GetOwner(), caller, rpc.ErrDenied)
	}
	for _, centre := range []string{r.GetOwner(), n.cfg.Centre} {
		if err := n.ledger.CheckDecisions(centre); err != nil {
			return nil, fmt.Errorf("%w: %w", err, rpc.ErrDenied)
		}
	}
	sequence, err := n.wholeUpTo(r)
	if err != nil {
		return nil, err
	}
	if err := n.services.Purge.NotInBackup(id, sequence); err != nil {
		return nil, fmt.Errorf("%w: %w", err, rpc.ErrDenied)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.repository == id && d.sequence == sequence {
		return d.view, nil
	}
	store, err := n.base.Holdings.Store(id, false)
	if err != nil {
		return nil, err
	}
	set, gap, err := n.base.Repos.ExpectedAt(ctx, id, sequence)
	if err := errors.Join(err, gap); err != nil {
		return nil, err
	}
	registered := restserver.NewRegistered(func(yield func(chunkstore.Entry) bool) {
		for f := range set.Files() {
			// Documents have no name there.
			if name, err := store.Name(f.Name); err == nil && !yield(chunkstore.Entry{Name: name, SizeBytes: f.SizeBytes}) {
				return
			}
		}
	})
	d.repository, d.sequence, d.view = id, sequence, restserver.Handler(restserver.RegisteredOnly(store.Files, registered, nil), n.log)
	return d.view, nil
}

// wholeUpTo returns the last manifest of a repository of which this enrolment of the centre has all files.
func (n *Node) wholeUpTo(r *registrypb.Repository) (uint64, error) {
	if r.GetOwner() == n.cfg.Centre {
		head, err := n.ledger.State().Head(r.GetId())
		return head.GetSequence(), err
	}
	receipted, err := n.base.Holdings.Receipted(r.GetId())
	if receipted == 0 {
		return 0, cmp.Or(err, registry.ErrNotFound)
	}
	return receipted, nil
}
