package importer

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/store/payload"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Examples implements [nodepb.ImportChecksServer]. They serve the approval, so an approved plan has none.
func (s Server) Examples(ctx context.Context, req *nodepb.ImportRequest) (*nodepb.ImportExamples, error) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if t.current().approved() {
		return &nodepb.ImportExamples{}, nil
	}

	source, err := s.openSource(ctx, t.current().Settings)
	if err != nil {
		return nil, notWaiting(err)
	}
	defer source.Close()
	examples, err := plan.Examples(ctx, source)
	return &nodepb.ImportExamples{Examples: examples}, notWaiting(err)
}

// notWaiting makes a source that is away the failure of a call, which cannot wait for it.
func notWaiting(err error) error {
	if errors.Is(err, importplan.ErrAway) {
		return message.Of(err).Wrap(rpc.ErrState)
	}
	return err
}

// waits reports whether an item of a plan is to be imported.
func waits(plan *importplan.Plan, name string) bool {
	key, err := importplan.ParseKey(name)
	if err != nil {
		return false
	}
	it, err := plan.Item(key)
	return err == nil && it.State == importplan.Waiting
}

// examplePage draws the first or the last page of an example, and no other page of a waiting item.
func (s Server) examplePage(ctx context.Context, t *task, req *nodepb.ImportPageRequest) (*nodepb.FilePageReply, error) {
	all, err := s.Examples(ctx, &nodepb.ImportRequest{Id: t.id})
	if err != nil {
		return nil, err
	}
	offered := func(x *nodepb.ImportExample) bool {
		path, page := req.GetPath(), max(req.GetPage(), 1)
		isFirst, isLast := path == x.GetFirstPath() && page == x.GetFirstPage(), path == x.GetLastPath() && (page == x.GetLastPage() || x.GetLastPage() == 0)
		return x.GetItem() == req.GetItem() && (isFirst || isLast)
	}
	if !slices.ContainsFunc(all.GetExamples(), offered) {
		return nil, errNoQuestion(req.GetItem())
	}

	source, err := s.openSource(ctx, t.current().Settings)
	if err != nil {
		return nil, notWaiting(err)
	}
	defer source.Close()
	if err := s.checkNotExcluded(ctx, source, req.GetPath()); err != nil {
		return nil, notWaiting(err)
	}

	files := payload.Quarantined(ctx, func(name string) (payload.QuarantinedFile, error) {
		if name != req.GetPath() {
			return nil, fs.ErrNotExist
		}
		return source.Open(ctx, name)
	}, s.c.Node.Path())
	return s.c.Viewer.PageOf(ctx, files, req, "import "+t.id+" example "+req.GetItem(), 1)
}

// checkNotExcluded refuses a file that was purged or is under question. A plan does not read files, so under a new code it does not know them.
func (s *Service) checkNotExcluded(ctx context.Context, source *importplan.Source, path string) error {
	sum, err := source.Digest(ctx, path)
	if err != nil {
		return err
	}

	view, err := s.c.Exclusions.View()
	if err != nil {
		return err
	}
	matches, err := s.c.Exclusions.NewScreen().Add(ctx, view, path, []digest.Digest{sum})
	if err == nil && len(matches) > 0 {
		return message.New("imports.example_excluded").Wrap(rpc.ErrState)
	}
	return err
}
