package viewer

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// submission returns a submission that the caller may know of.
func (s *Server) submission(ctx context.Context, text string) (digest.Digest, *nodepb.Submission, error) {
	sub, err := ingest.SubmissionsServer{Service: s.c.Ingest}.Show(ctx, &nodepb.ShowSubmissionRequest{Id: text})
	if err != nil {
		return digest.Digest{}, nil, err
	}
	id, err := call.ParseID(sub.GetId())
	return id, sub, err
}

// filesOf lists a submission from its inspection report, and until there is one from its description.
func (s *Server) filesOf(ctx context.Context, id digest.Digest, sub *nodepb.Submission) (fileList, error) {
	if err := s.c.Ingest.MayDescribe(ctx, id); err != nil {
		return nil, err
	}
	report, err := s.c.Quarantine.Report(id)
	if storage.IsNotExist(err) && len(sub.GetNumbers()) > 0 { // the centre was recovered
		report, err = s.c.Ingest.RegisteredReport(ctx, id)
	}
	if err == nil {
		files, err := s.lists.get(ctx, digest.Of(report), func() (fileList, error) { return listOfReport(report) })
		if err != nil || len(files) > 0 {
			return files, err
		}
	} else if !storage.IsNotExist(err) {
		return nil, err
	}
	return s.lists.get(ctx, id, func() (files fileList, err error) {
		err = s.c.Quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
			files = listOfDescription(sub)
			return nil
		})
		return files, err
	})
}

// withMarkedMember returns the archive in which a member with a possible secrecy mark has this path, or nil.
func (l fileList) withMarkedMember(record int, path string) *file {
	files := l.ofRecord(record)
	if i := slices.IndexFunc(files, func(f file) bool { return slices.Contains(f.marked, path) }); i >= 0 {
		return &files[i]
	}
	return nil
}

func submissionReference(f *file) string { return strconv.Itoa(f.ordinal) }

// SubmissionFiles implements [nodepb.ViewerServer].
func (s *Server) SubmissionFiles(ctx context.Context, req *nodepb.SubmissionFilesRequest) (*nodepb.FileListReply, error) {
	id, sub, err := s.submission(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if err := s.c.Records.MaySeeFindings(ctx, sub); err != nil {
		return nil, err
	}
	files, err := s.filesOf(ctx, id, sub)
	if err != nil {
		return nil, err
	}
	reply, err := files.around(int(req.GetRecord()), req.GetAround()).page(req, submissionReference)
	if ingest.Readable(sub) && len(sub.GetNumbers()) == 0 {
		s.addTitles(ctx, reply.GetFiles(), id.Hex(), func(visit func(int, *item.Item)) error { return s.c.Ingest.EachItem(ctx, id, visit) })
	}
	return reply, err
}

// SubmissionPage implements [nodepb.ViewerServer].
func (s *Server) SubmissionPage(ctx context.Context, req *nodepb.SubmissionPageRequest) (*nodepb.FilePageReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	id, sub, err := s.submission(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if state := sub.GetState(); state != recordinfo.PhaseName(intake.Received) && state != recordinfo.PhaseName(intake.Inspected) {
		return nil, fmt.Errorf("submission %s is %s: the desks see its files from its receipt until the decision, and a record's under a request for use: %w",
			id.Hex(), state, rpc.ErrState)
	}
	if source, err := s.c.Records.SourceOf(sub.GetBatch()); err != nil {
		return nil, err
	} else if source != nil {
		return nil, message.New("conversion.not_shown", "item", source.Item.String()).Wrap(rpc.ErrDenied)
	}
	list, err := s.filesOf(ctx, id, sub)
	if err != nil {
		return nil, err
	}
	f := list.find(int(req.GetRecord()), req.GetPath())
	if f == nil {
		f = list.withMarkedMember(int(req.GetRecord()), req.GetPath())
	}
	if f == nil {
		return nil, fmt.Errorf("file %.200q of submission %s: %w", req.GetPath(), id.Hex(), rpc.ErrNotFound)
	}
	open := func(name string) (payload.QuarantinedFile, error) { return s.c.Ingest.OpenFile(id, f.record, name) }
	files := payload.Quarantined(ctx, open, s.c.Node.Path())
	defer files.Close()
	return s.show(ctx, files, req, subject{owner: id.Hex(), reference: submissionReference(f)})
}
