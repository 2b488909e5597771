package viewer

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// record returns a record of this centre that the caller may know more of than the registry says, with its hidden fields.
func (s *Server) record(ctx context.Context, number string) (*registrypb.Record, keyring.Hidden, error) {
	var hidden keyring.Hidden
	rec, err := s.c.Records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number})
	if err != nil {
		return nil, hidden, err
	}
	if !s.c.Records.Keeps(rec) {
		return nil, hidden, fmt.Errorf("the files of record %s lie at centre %s: %w", rec.GetNumber(), rec.GetAuthority(), rpc.ErrElsewhere)
	}
	caller := rpc.CallerOf(ctx).Subject
	keys := s.c.Records.Opener(caller, rec)
	if keys == nil {
		return nil, hidden, fmt.Errorf("%s has no right to the files of centre %s: %w", caller, rec.GetAuthority(), rpc.ErrDenied)
	}
	if err := storage.NotDestroyed(rec); err != nil {
		return nil, hidden, err
	}
	if hidden, err = keys.OpenRecord(rec); err != nil {
		return nil, hidden, fmt.Errorf("%w: %w", rpc.ErrState, err)
	}
	return rec, hidden, nil
}

// recordReference names a file in the audit log, whose copies lie at other centres. Without the record's seed nobody can test a guess of
// the path.
func recordReference(hidden keyring.Hidden, path string) string {
	mac := hmac.New(sha256.New, hidden.Seed)
	mac.Write([]byte("dengbei/view/v1\n" + path))
	return hex.EncodeToString(mac.Sum(nil)[:6])
}

// RecordFiles implements [nodepb.ViewerServer].
func (s *Server) RecordFiles(ctx context.Context, req *nodepb.RecordFilesRequest) (*nodepb.FileListReply, error) {
	rec, hidden, err := s.record(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	reply, err := s.listRecord(ctx, rec, hidden, req)
	if err == nil && req.GetAround() == "" {
		s.markReplaced(ctx, rec, reply.GetFiles())
	}
	if err == nil && req.GetAround() == "" && call.RequireOwnCentre(ctx, s.c.Node.Centre) == nil {
		check := s.c.Retrieval.Viewing(ctx, rec, "", nodepb.ReadLevel_LOCAL)
		for _, f := range reply.GetFiles() {
			_, refusal := check.File(f.GetPath(), 0)
			f.Closed = retrieval.WhyClosed(refusal)
		}
	}
	return reply, err
}

func (s *Server) listRecord(
	ctx context.Context, rec *registrypb.Record, hidden keyring.Hidden, req *nodepb.RecordFilesRequest,
) (*nodepb.FileListReply, error) {
	reference := func(f *file) string { return recordReference(hidden, f.path) }
	if rec.GetReportPurged() {
		files, err := s.filesInBag(ctx, rec)
		if err == nil {
			files, err = s.describable(ctx, rec, files)
		}
		if err != nil {
			return nil, err
		}
		return files.around(0, req.GetAround()).page(req, reference)
	}
	source, err := digest.Parse(hex.EncodeToString(rec.GetContent().GetReport()))
	if err != nil {
		return nil, fmt.Errorf("inspection report of record %s: %w", rec.GetNumber(), err)
	}
	files, err := s.lists.get(ctx, source, func() (fileList, error) {
		report, err := s.c.Repositories.InspectionReport(ctx, rec)
		if err != nil {
			return nil, err
		}
		return listOfReport(report)
	})
	if err != nil {
		return nil, err
	}
	ordinal := int(rec.GetOrdinal())
	if files, err = s.describable(ctx, rec, files.ofRecord(ordinal)); err != nil {
		return nil, err
	}
	reply, err := files.around(ordinal, req.GetAround()).page(req, reference)
	if err != nil {
		return nil, err
	}
	version := fmt.Sprint(rec.GetNumber(), " ", s.c.Records.LastCorrection(rec)) // titles are cached
	s.addTitles(ctx, reply.GetFiles(), version, func(visit func(int, *item.Item)) error {
		return s.eachDescribable(ctx, rec, func(it *item.Item) { visit(ordinal, it) })
	})
	return reply, s.markDestroyed(ctx, rec, reply.GetFiles())
}

// markDestroyed marks the files that were destroyed with their items, and what lay inside these.
func (s *Server) markDestroyed(ctx context.Context, rec *registrypb.Record, files []*nodepb.ListedFile) error {
	if len(registry.DestroyedItems(rec)) == 0 {
		return nil
	}
	bag, err := s.c.Repositories.OpenReadableBag(ctx, rec)
	if err != nil {
		return err
	}
	destroyed, err := bag.Destroyed(ctx)
	for _, f := range files {
		for name := f.GetPath(); name != "." && name != "/" && !f.GetDestroyed(); name = path.Dir(name) {
			f.Destroyed = destroyed[storedbag.PayloadDir+intake.StoredPath(name)]
		}
	}
	return err
}

// markReplaced marks the files that new scans have replaced for all their items. A list is of use without the marks.
func (s *Server) markReplaced(ctx context.Context, rec *registrypb.Record, files []*nodepb.ListedFile) {
	replaced, _ := s.c.Lists.ReplacedFiles(ctx, rec)
	for _, f := range files {
		f.Replaced = replaced[f.GetPath()]
	}
}

// filesInBag lists a record whose inspection report went with the purge of another record of its submission.
func (s *Server) filesInBag(ctx context.Context, rec *registrypb.Record) (fileList, error) {
	bag, err := s.c.Repositories.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	contents, err := bag.Contents(ctx, func(node *repository.Node) io.Reader { return restore.OpenNode(ctx, bag.Check.Repo, node) })
	if err != nil {
		return nil, err
	}
	return listOfDescription(&intake.Submission{Records: []intake.Record{contents.Record}}), nil
}

// RecordPage implements [nodepb.ViewerServer].
func (s *Server) RecordPage(ctx context.Context, req *nodepb.RecordPageRequest) (*nodepb.FilePageReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	if id, err := item.ParseID(req.GetItem()); err == nil && id.Record == req.GetNumber() && req.GetPath() == "" {
		id = s.c.Retrieval.PresentID(id)
		req.Number, req.Item = id.Record, id.String()
	}
	rec, hidden, err := s.record(ctx, req.GetNumber())
	if err != nil {
		return nil, err
	}
	differing, err := s.c.Records.DifferingConversions([]uint64{rec.GetSeq()})
	if err != nil {
		return nil, err
	}

	reply, err := s.pageOfRecord(ctx, rec, hidden, req)
	if err == nil && len(differing) > 0 {
		reply.Notes = append(reply.Notes, "conversion-differs")
	}
	return reply, err
}

// pageOfRecord draws a page of the file that a request names, or else of its item.
func (s *Server) pageOfRecord(ctx context.Context, rec *registrypb.Record, hidden keyring.Hidden, req *nodepb.RecordPageRequest) (*nodepb.FilePageReply, error) {
	switch id, _ := item.ParseID(req.GetItem()); {
	case req.GetRotation()%90 != 0 || req.GetRotation() >= 360:
		return nil, fmt.Errorf("rotation by %d degrees, want 0, 90, 180 or 270: %w", req.GetRotation(), rpc.ErrInvalid)
	case req.GetPath() == "" && id.Record == rec.GetNumber():
		return s.documentPage(ctx, req)
	case req.GetCopy() || req.GetFind() != "":
		return nil, fmt.Errorf("copy and find take an item of record %s, and no path: %w", rec.GetNumber(), rpc.ErrInvalid)
	}

	files, err := s.filesOfRecord(ctx, rec)
	if err != nil {
		return nil, err
	}
	defer files.Close()
	sight, err := s.sight(ctx, rec, files, req)
	if err != nil {
		return nil, err
	}
	if id, err := item.ParseID(sight.Item); err == nil && id.Record == rec.GetNumber() {
		s.c.Search.ReadFirst(rec.GetSeq(), id.Ordinal)
	}
	return s.show(ctx, files, req, subject{
		owner: rec.GetNumber(), reference: recordReference(hidden, req.GetPath()), sight: sight, rotation: int(req.GetRotation()),
	})
}

func (s *Server) filesOfRecord(ctx context.Context, rec *registrypb.Record) (*payload.Files, error) {
	bag, err := s.c.Repositories.OpenReadableBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	return s.folders.Stored(ctx, bag, s.c.Node.Path()), nil
}

// sight returns the page that a request means, if the caller may see it.
func (s *Server) sight(ctx context.Context, rec *registrypb.Record, files *payload.Files, req *nodepb.RecordPageRequest) (retrieval.Sight, error) {
	if id := req.GetWithheldItem(); id != "" {
		return retrieval.Sight{Permit: retrieval.Permit{Item: id}}, s.c.Search.MayLook(ctx, req)
	}
	id, err := item.ParseID(req.GetItem())
	if req.GetItem() != "" && (err != nil || id.Record != rec.GetNumber()) {
		return retrieval.Sight{}, fmt.Errorf("%.60q is no item of record %s: %w", req.GetItem(), rec.GetNumber(), rpc.ErrInvalid)
	}

	decide := func() (retrieval.Sight, error) {
		check := s.c.Retrieval.Viewing(ctx, rec, req.GetUse(), nodepb.ReadLevel_LINEARIZABLE) // an approval may just have been withdrawn
		return check.Page(req.GetPath(), id.Ordinal, int(req.GetPage()), func() (int, error) {
			pages, _, err := s.countPages(ctx, files, req.GetPath())
			return pages, err
		})
	}
	sight, err := decide()
	if err != nil {
		return sight, err
	}

	if forReader, err := s.c.Retrieval.SearchFile(ctx, rec, req); err != nil || !forReader {
		return sight, err
	}
	return decide() // the search may have withheld an item
}
