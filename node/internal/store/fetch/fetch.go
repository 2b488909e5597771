// Package fetch gets registered files back from wherever they may be: the registry, mounted carriers, and other centres.
//
// It says what came, who is silent and what nobody has. Whether that is a loss is for its callers to decide.
package fetch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// Fetcher fetches for one centre. It is safe for concurrent use.
type Fetcher struct {
	Centre      string
	CarrierDirs []string // where carriers are mounted
	State       func() *registry.State
	Documents   *filestore.Documents
	Peers       replication.Peers
	Log         *slog.Logger

	lastSource atomic.Pointer[string] // server ID of the centre that gave the last document or range
}

// Request says which files of a repository are wanted in a store. The other fields are optional, as in [replication.GatherConfig].
type Request struct {
	Repository string
	Files      []manifest.File
	Store      replication.Store

	Priority map[string]int
	Flow     replication.Flow
	OnFile   func(source string, f manifest.File) // source is a server ID, or names a carrier or the registry
	OnBytes  func(n int)
}

// Result is what a fetch has found.
type Result struct {
	Missing []string // names of the files that did not come, ascending
	Silent  []string // server IDs of the centres that may have some of these, and did not answer
	Cause   error    // what the sources said about them

	Damaged []replication.Blame
}

// Came reports whether a file that was asked for is here now.
func (r Result) Came(name string) bool {
	_, missing := slices.BinarySearch(r.Missing, name)
	return !missing
}

// NobodyHas reports whether something is missing although every centre that this replica knows of has answered.
func (r Result) NobodyHas() bool { return len(r.Missing) > 0 && len(r.Silent) == 0 }

// Files fetches files. An error is a fault of this centre, and says nothing about them.
func (f *Fetcher) Files(ctx context.Context, req Request) (Result, error) {
	var result Result
	if len(req.Files) == 0 {
		return result, nil
	}
	r, err := f.State().Repository(req.Repository)
	if err != nil {
		return result, err
	}

	wanted, err := f.takeLocal(ctx, r, req)
	if err != nil || len(wanted) == 0 {
		return result, err
	}
	for _, file := range wanted {
		result.Missing = append(result.Missing, file.Name)
	}
	slices.Sort(result.Missing)

	err = f.askCentres(ctx, r, &result, func(sources []replication.Source) error {
		wanted = slices.DeleteFunc(wanted, func(file manifest.File) bool { return result.Came(file.Name) })
		report, err := replication.Gather(ctx, replication.GatherConfig{
			Repository: req.Repository, Files: wanted, Store: req.Store, Sources: sources, Streams: 2 * len(sources),
			Priority: req.Priority, Flow: req.Flow, OnFile: req.OnFile, OnBytes: req.OnBytes, Logger: f.Log,
		})

		result.Missing, result.Damaged = report.Missing, append(result.Damaged, report.Damaged...)
		return err
	})
	return result, err
}

// Document is a fetched manifest or report.
type Document struct {
	Text   []byte
	Source string // empty if it did not come
}

// Document fetches and stores a document, of which only the digest is known.
func (f *Fetcher) Document(ctx context.Context, repository string, d digest.Digest) (doc Document, result Result, _ error) {
	r, err := f.State().Repository(repository)
	if err != nil {
		return doc, result, err
	}
	if doc = f.readFromCarriers(repository, d); doc.Source != "" {
		_, err := f.Documents.PutBytes(repository, doc.Text)
		return doc, result, err
	}

	result.Missing = []string{filestore.DocumentName(d)}
	err = f.askCentres(ctx, r, &result, func(sources []replication.Source) error {
		text, source, err := replication.FetchDocument(ctx, repository, d, sources, f.Documents)
		if err == nil {
			doc = Document{text, source}
			f.lastSource.Store(&source)
		}
		return err
	})
	return doc, result, err
}

// askCentres calls ask with the likely centres, and then with the others if something is still missing.
func (f *Fetcher) askCentres(ctx context.Context, r *registrypb.Repository, result *Result, ask func([]replication.Source) error) error {
	centres, err := f.Centres(r)
	if err != nil {
		return err
	}

	for _, group := range [][]string{centres.Likely, centres.Others} {
		sources := f.dial(ctx, group, result)
		if len(sources) == 0 {
			continue
		}

		err := ask(sources)
		if err == nil {
			result.Missing, result.Silent, result.Cause = nil, nil, nil
			return nil
		}
		gap, incomplete := errors.AsType[*replication.IncompleteError](err)
		if !incomplete {
			return fmt.Errorf("fetch from other centres: %w", err)
		}
		result.Silent, result.Cause = append(result.Silent, gap.Unanswered...), errors.Join(result.Cause, err)
	}
	return ctx.Err()
}
