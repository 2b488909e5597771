package orderhandoff

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// sendTimeout bounds each call to a holder, because registration is paused meanwhile.
const sendTimeout = 10 * time.Second

// Dialer reaches another centre.
type Dialer func(serverID string) (grpc.ClientConnInterface, error)

// Send gives the document of an order to the first of some holders that takes it. The others can fetch it from there.
func Send(ctx context.Context, dial Dialer, holders []string, document []byte) error {
	var failed []error
	for _, id := range holders {
		err := sendTo(ctx, dial, id, document)
		if err == nil {
			return nil
		}
		failed = append(failed, fmt.Errorf("%s: %w", id, err))
	}
	return errors.Join(failed...)
}

func sendTo(ctx context.Context, dial Dialer, serverID string, document []byte) error {
	conn, err := dial(serverID)
	if err != nil {
		return err
	}
	offset, err := SendBeginning(ctx, conn, document)
	if err != nil {
		return err
	}
	return call(ctx, conn, &nodepb.KeepDocumentRequest{Document: document[offset:], Offset: uint64(offset)})
}

func call(ctx context.Context, conn grpc.ClientConnInterface, req *nodepb.KeepDocumentRequest) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	_, err := nodepb.NewOrderDocumentsClient(conn).Keep(ctx, req)
	return err
}

// Server takes the documents of other centres' orders.
type Server struct {
	nodepb.UnimplementedOrderDocumentsServer
	*Service
}

// Keep implements [nodepb.OrderDocumentsServer].
func (s Server) Keep(ctx context.Context, req *nodepb.KeepDocumentRequest) (*nodepb.KeepDocumentReply, error) {
	centre := rpc.CallerOf(ctx).Subject.Code
	text, err := s.Join(centre, req.GetOffset(), req.GetDocument())
	if err != nil {
		return nil, err
	}
	if req.GetMore() {
		s.keepBeginning(centre, text)
		return &nodepb.KeepDocumentReply{}, nil
	}
	return &nodepb.KeepDocumentReply{}, s.keep(ctx, text)
}

// keep durably stores the document of an order that the caller is about to register. Replication then finds it here.
func (s *Service) keep(ctx context.Context, document []byte) error {
	doc, err := manifest.Parse(document)
	if err != nil {
		return fmt.Errorf("document of an order: %w: %w", rpc.ErrInvalid, err)
	}
	if err := s.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if err := s.admit(rpc.CallerOf(ctx).Subject.Code, doc); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if last, ok := s.last[doc.Repository]; ok && last != digest.Of(document) {
		if err := s.dropUnregistered(doc.Repository, last); err != nil {
			return err
		}
	}
	if s.last == nil {
		s.last = map[string]digest.Digest{}
	}
	s.last[doc.Repository], err = s.Documents.PutBytes(doc.Repository, document)
	return err
}

// admit refuses a document unless it could be the next order of the caller about a repository that this centre holds.
func (s *Service) admit(caller string, doc manifest.Document) error {
	state := s.Ledger.State()
	r, err := state.Repository(doc.Repository)
	if err != nil {
		return err
	}
	receipts, err := state.Receipts(r.GetId())
	if err != nil {
		return err
	}
	held := slices.ContainsFunc(receipts, func(x *registrypb.Receipt) bool { return x.GetHolder() == s.Centre })
	if r.GetOwner() != caller || !held {
		return fmt.Errorf("centre %s holds no repository %s of %s: %w", s.Centre, r.GetId(), caller, rpc.ErrDenied)
	}

	head, err := state.Head(r.GetId())
	if err != nil {
		return err
	}
	if len(doc.Added) > 0 || !bytes.Equal(doc.Parent.Bytes(), head.GetDigest()) {
		return fmt.Errorf("the document is no order that follows manifest %d of %s: %w", head.GetSequence(), r.GetId(), rpc.ErrInvalid)
	}
	return nil
}

// dropUnregistered erases a document whose order has not come. No quota counts such documents, so they must not pile up.
func (s *Service) dropUnregistered(repository string, d digest.Digest) error {
	_, err := s.Ledger.State().ManifestByDigest(d.Bytes())
	if errors.Is(err, registry.ErrNotFound) {
		return s.Documents.Erase(repository, d)
	}
	return err
}
