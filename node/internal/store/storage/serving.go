package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/placement"
	"dengbei/replication/replicationpb"
)

// Allow decides who may ask for files of a repository here. Any former holder may ask for manifests, since it must obey the orders among
// them. They list only digests and sizes of ciphertext.
func (h *Holdings) Allow(ctx context.Context, repository string) error {
	refusal := h.allowContent(ctx, repository)
	if method, _ := grpc.Method(ctx); refusal == nil || method != replicationpb.Transfer_Document_FullMethodName {
		return refusal
	}

	r, err := h.ledger.State().Repository(repository)
	if err != nil {
		return refusal
	}
	holders, err := h.ledger.State().PossibleHolders(r)
	if slices.ContainsFunc(holders, func(m *registrypb.Member) bool { return m.GetCode() == rpc.CallerOf(ctx).Subject.Code }) {
		return nil
	}
	return errors.Join(refusal, err)
}

// allowContent decides who may read a repository here: its owner, centres with an agreement, and those whose agreement has ended and whose copy still
// counts, for they have to mend it.
func (h *Holdings) allowContent(ctx context.Context, repository string) error {
	caller := rpc.CallerOf(ctx)
	code := caller.Subject.Code
	state := h.ledger.State()
	r, err := state.Repository(repository)
	if errors.Is(err, registry.ErrNotFound) {
		return fmt.Errorf("repository %q: %w", repository, replication.ErrRefused)
	}
	if err != nil {
		return err
	}
	if r.GetOwner() == code {
		return nil
	}
	if ok, err := agreed(state, r, code); ok || err != nil {
		return err
	}
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return err
	}
	plan, err := facts.Plan(r)
	if err != nil || plan.Of(code) == placement.Stays {
		return err
	}
	return fmt.Errorf("centre %s has no agreement for repository %s: %w", code, repository, replication.ErrRefused)
}

// OpenContent opens a file for a peer.
func (h *Holdings) OpenContent(ctx context.Context, repository, name string) (replication.Content, int64, error) {
	s, err := h.Store(repository, false)
	if err != nil {
		return nil, 0, filestore.ServeError(err)
	}
	content, size, err := s.Content(ctx, name)
	return content, size, filestore.ServeError(err)
}

// OpenDocument opens a document of a repository for a peer that [Holdings.Allow] has admitted.
func (h *Holdings) OpenDocument(ctx context.Context, repository string, d digest.Digest) (replication.Content, int64, error) {
	content, size, err := h.docs.Content(repository, d)
	if err != nil {
		return nil, 0, filestore.ServeError(err)
	}

	if _, err := h.ledger.State().ManifestByDigest(d.Bytes()); err != nil && h.allowContent(ctx, repository) != nil {
		content.Close()
		return nil, 0, fmt.Errorf("document %s is no manifest: %w", d, replication.ErrLater) // this replica may be behind
	}
	return content, size, nil
}
