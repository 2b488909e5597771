package orderhandoff

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication/manifest"
)

// A document that does not fit into a call is sent in parts. The last one comes with the call that is about the document.

const (
	// wholeBytes is the longest document that goes in one call. The rest of that call is for an order of 500 records.
	wholeBytes = rpc.MaxMessageBytes - 512<<10

	partBytes = 1 << 20

	// partsKept is how long the beginning of a document waits for its next part.
	partsKept = time.Minute
)

// beginning is what has come of a centre's document.
type beginning struct {
	text   []byte
	expiry *time.Timer
}

// SendBeginning sends as much of a document ahead as it takes for the rest to fit into a call, and returns where that rest begins.
func SendBeginning(ctx context.Context, conn grpc.ClientConnInterface, document []byte) (offset int, _ error) {
	if len(document) <= wholeBytes {
		return 0, nil
	}
	for ; len(document)-offset > partBytes; offset += partBytes {
		part := &nodepb.KeepDocumentRequest{Document: document[offset : offset+partBytes], Offset: uint64(offset), More: true}
		if err := call(ctx, conn, part); err != nil {
			return 0, err
		}
	}
	return offset, nil
}

// Join returns a centre's document up to the end of a part, and forgets the earlier parts.
func (s *Service) Join(centre string, offset uint64, part []byte) ([]byte, error) {
	s.joining.Lock()
	defer s.joining.Unlock()
	if offset == 0 {
		return part, nil
	}

	b := s.beginnings[centre]
	if b == nil || uint64(len(b.text)) != offset || len(b.text)+len(part) > manifest.MaxDocumentBytes {
		return nil, fmt.Errorf("a document's part at byte %d follows no earlier one, or makes it too long: %w", offset, rpc.ErrInvalid)
	}
	b.expiry.Stop()
	delete(s.beginnings, centre)
	return append(b.text, part...), nil
}

// keepBeginning holds the first parts of a document in memory, for each centre those of one.
func (s *Service) keepBeginning(centre string, text []byte) {
	s.joining.Lock()
	defer s.joining.Unlock()
	if s.beginnings == nil {
		s.beginnings = map[string]*beginning{}
	}
	if old := s.beginnings[centre]; old != nil {
		old.expiry.Stop()
	}

	b := &beginning{text: text}
	b.expiry = time.AfterFunc(partsKept, func() {
		s.joining.Lock()
		defer s.joining.Unlock()
		if s.beginnings[centre] == b {
			delete(s.beginnings, centre)
		}
	})
	s.beginnings[centre] = b
}
