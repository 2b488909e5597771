// Package viewer lists the files of submissions and records, and shows them page by page.
//
// A list is for whoever may read the inspection report. Pages are for the two desks until a submission is decided, and afterwards for
// whoever may restore the file, and for staff if the archive has custody. No page leaves the node before the audit log has it.
package viewer

import (
	"context"

	"dengbei/node/config"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/store/storage"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// Config is what a [Server] works with.
type Config struct {
	Node         config.Config
	Quarantine   *intake.Quarantine
	Repositories *storage.Repositories
	Renderer     *render.Renderer
	Records      *records.Service
	Retrieval    *retrieval.Service
	Search       *search.Service
	Ingest       *ingest.Service
	Lists        *itemlist.Lists
	Audit        func(logbook.Entry) error // returns when the entry is durable
}

// Server is the gRPC service Viewer. It is safe for concurrent use.
type Server struct {
	nodepb.UnimplementedViewerServer
	c       Config
	lists   listCache
	counts  pageCounts
	folders payload.Folders
	open    chan struct{} // a slot for each file that is open, which may be unpacked in memory or on disk
}

// New returns the service.
func New(c Config) *Server {
	return &Server{c: c, lists: listCache{turn: make(chan struct{}, 1)}, open: make(chan struct{}, 2)}
}

// acquire takes a slot, which the caller gives back by receiving from the channel.
func acquire(ctx context.Context, slots chan<- struct{}) error {
	select {
	case slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
