package rpc

import (
	"context"
	"slices"

	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// LogbookLines gives the lines of a logbook as they come from a node, until stop is called.
func (c *Client) LogbookLines(ctx context.Context, req *nodepb.ReadLogbookRequest) (next func() ([]byte, error), stop func(), err error) {
	ctx, stop = context.WithCancel(ctx)
	stream, err := c.Logbooks.Read(ctx, req)
	if err != nil {
		stop()
		return nil, nil, err
	}
	return logbook.Lines(&logbookStream{stream: stream}), stop, nil
}

// ForLowerLogbooks returns a client on the same connection that lists and reads the logbooks of the lower centres that the caller audits.
func (c *Client) ForLowerLogbooks() *Client {
	lower := *c
	lower.Logbooks = c.LowerLogbooks
	return &lower
}

// logbookStream is what a node sends as one text.
type logbookStream struct {
	stream nodepb.Logbooks_ReadClient
	rest   []byte
}

// Read implements [io.Reader].
func (s *logbookStream) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		r, err := s.stream.Recv()
		if err != nil {
			return 0, err
		}
		s.rest = r.GetLines()
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// LogbookHeads is what a node knows of the registry about a logbook.
func LogbookHeads(l *nodepb.Logbook) (heads []logbook.Head) {
	for _, h := range append(slices.Clone(l.GetPublished()), l.GetHead()) {
		if h.GetEntries() > 0 {
			heads = append(heads, headOf(h))
		}
	}
	return heads
}

func headOf(h *registrypb.LogbookHead) logbook.Head {
	out := logbook.Head{Position: logbook.Position{Entries: h.GetEntries()}, Heads: h.GetHeads()}
	copy(out.Chain[:], h.GetChain())
	copy(out.Sum[:], h.GetSum())
	return out
}
