package preservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/config"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// kept is a registered record as it lies in the repository, for the inspection to read.
type kept struct {
	ctx    context.Context
	repo   *repository.Repository
	record intake.Record
	nodes  map[string]*repository.Node            // of the payload, by path
	pace   func(ctx context.Context, n int) error // called for every n bytes read; nil: nothing holds the reading up

	isPartial bool // files have left it by order, or are not looked at

	// Of a part of a record, whose files may lie in a container:
	payload *itemlist.Payload
	files   map[string]item.File // by their full paths
}

// openKept reads all of a record's bag but the payload: see [storedbag.RegisteredBag.Contents].
func openKept(ctx context.Context, bag *storedbag.RegisteredBag, pace func(context.Context, int) error) (*kept, error) {
	k := &kept{ctx: ctx, repo: bag.Check.Repo, pace: pace}
	contents, err := bag.Contents(ctx, func(node *repository.Node) io.Reader { return k.open(node) })
	if err != nil {
		return nil, err
	}
	k.record, k.nodes, k.isPartial = contents.Record, contents.Nodes, contents.Destroyed > 0
	return k, nil
}

func (k *kept) open(node *repository.Node) *keptFile {
	return &keptFile{file: restore.OpenNode(k.ctx, k.repo, node), kept: k}
}

// Open gives the inspection a file of the payload.
func (k *kept) Open(_ int, path string) (io.ReadCloser, error) {
	if f, ok := k.files[path]; ok {
		file, err := k.payload.Open(f)
		opened := &keptFile{file: file, kept: k}
		if err != nil {
			return nil, opened.after(0, err)
		}
		return opened, nil
	}

	node := k.nodes[intake.StoredPath(path)]
	if node == nil {
		return nil, fmt.Errorf("%s: %w", path, fournature.ErrUnreadable)
	}
	return k.open(node), nil
}

// keptFile is a file in the repository that is read at the pace of its record's inspection.
type keptFile struct {
	file interface {
		io.ReadCloser
		io.ReaderAt
	}
	kept *kept
}

func (f *keptFile) Read(b []byte) (int, error) {
	n, err := f.file.Read(b)
	return n, f.after(n, err)
}

// ReadAt implements [io.ReaderAt].
func (f *keptFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.file.ReadAt(b, off)
	return n, f.after(n, err)
}

func (f *keptFile) Close() error { return f.file.Close() }

// after says of an error of reading whether the bytes are lost, and keeps the pace.
func (f *keptFile) after(n int, err error) error {
	if f.kept.ctx.Err() != nil {
		return f.kept.ctx.Err()
	}
	switch {
	case err == nil && f.kept.pace != nil:
		return f.kept.pace(f.kept.ctx, n)
	case err == nil, errors.Is(err, io.EOF), !errors.Is(filestore.Unreadable(err), rpc.ErrLost):
		return err
	default:
		return fmt.Errorf("%w: %w", fournature.ErrUnreadable, err)
	}
}

// inspectKept inspects a record that is kept. An error matching [rpc.ErrLost] says that its bag is not the one that was registered; any other
// that nobody can tell now.
func (s *Service) inspectKept(ctx context.Context, rec *registrypb.Record, pace func(context.Context, int) error) (*fournature.Report, error) {
	scheme, options, err := inspection.OfKept(s.cfg)
	if err != nil {
		return nil, err
	}
	ctx, replaced := storage.CollectHealed(ctx)
	bag, err := s.repos.OpenBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	destroyed, err := bag.Destroyed(ctx)
	if err != nil {
		return nil, err
	}
	return s.InspectBag(ctx, rec, bag, scheme, options, pace, func() (fournature.Reading, error) {
		s, err := s.storedOf(ctx, rec)
		s.Replaced, s.Destroyed = len(replaced.All()), len(destroyed)
		return s.Reading(time.Now().UTC()), err
	})
}

// InspectBag inspects a record wherever its bag lies. afterwards is as in [fournature.Package].
func (s *Service) InspectBag(ctx context.Context, rec *registrypb.Record, bag *storedbag.RegisteredBag, scheme fournature.Scheme, options fournature.Options,
	pace func(context.Context, int) error, afterwards func() (fournature.Reading, error)) (*fournature.Report, error) {
	k, err := openKept(ctx, bag, pace)
	if err != nil {
		return nil, err
	}
	return s.inspectOpened(ctx, rec, k, scheme, options, afterwards)
}

// InspectFiles is [Service.InspectBag] for some files of a record's items. It looks at nothing else, not even in their container.
func (s *Service) InspectFiles(ctx context.Context, rec *registrypb.Record, bag *storedbag.RegisteredBag, files []item.File, scheme fournature.Scheme,
	options fournature.Options, pace func(context.Context, int) error, afterwards func() (fournature.Reading, error)) (*fournature.Report, error) {
	k, err := openKept(ctx, bag, pace)
	if err != nil {
		return nil, err
	}
	if k.payload, err = s.lists.OpenPayload(ctx, rec); err != nil {
		return nil, err
	}
	defer k.payload.Close() // it is only read

	k.isPartial, k.record.Files, k.nodes, k.files = true, nil, nil, map[string]item.File{}
	for _, f := range files {
		sha256, errSHA256 := digest.Parse(f.SHA256)
		sm3, err := digest.Parse("sm3:" + f.SM3)
		if err = errors.Join(errSHA256, err); err != nil {
			return nil, err
		}
		k.files[f.FullPath()] = f
		k.record.Files = append(k.record.Files, intake.File{Path: f.FullPath(), SizeBytes: f.SizeBytes, SHA256: sha256, SM3: sm3})
	}
	slices.SortFunc(k.record.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
	return s.inspectOpened(ctx, rec, k, scheme, options, afterwards)
}

func (s *Service) inspectOpened(ctx context.Context, rec *registrypb.Record, k *kept, scheme fournature.Scheme, options fournature.Options,
	afterwards func() (fournature.Reading, error)) (*fournature.Report, error) {
	p := fournature.Package{
		Submission: &intake.Submission{Registrant: rec.GetRegistrant(), Authority: rec.GetAuthority(), Records: []intake.Record{k.record}},
		Open:       k.Open,
	}
	options.Now, options.Workers, options.Formats = time.Now().UTC(), 1, s.pipeline.UseFormats()
	_, sizeBytes := p.Submission.Totals()
	options.Patience = ingest.InspectionTime + time.Duration(sizeBytes/ingest.InspectionSecondSize)*time.Second
	if rate := s.cfg.Preservation.BytesPerSecond; rate > 0 && k.pace != nil {
		options.Patience += time.Duration(sizeBytes/rate) * time.Second
	}
	if err := reading.Add(ctx, &p); err != nil {
		return nil, err
	}
	if k.isPartial { // the delivery's own catalogue and manifests still list what is gone
		p.Readings = nil
	}
	p.Afterwards = afterwards
	report, err := fournature.Inspect(ctx, p, scheme, options)
	if err != nil {
		return nil, err
	}
	report.Submission, err = digest.FromBytes(digest.SHA256, rec.GetSubmission())
	return report, err
}

// storedOf gathers what this centre knows about a record beside its bytes.
func (s *Service) storedOf(ctx context.Context, rec *registrypb.Record) (stored fournature.Stored, err error) {
	state := s.ledger.State()
	copies, err := state.OffsiteCopies(rec)
	if err != nil {
		return stored, err
	}
	holders, err := s.offsite.HoldersOf(rec)
	if err != nil {
		return stored, err
	}
	stored.Copies, stored.Wanted = len(copies), max(holders, s.cfg.Current().CertificateCopies, 1)
	look, ok, err := s.catalogue.LastLook(ctx, rec.GetSeq())
	if err != nil {
		return stored, err
	}
	if !ok {
		look.At = rec.GetRegisteredAtMillis()
	}
	stored.LookedAt, stored.Every = time.UnixMilli(look.At), cmp.Or(s.cfg.Preservation.Every, config.Default().Preservation.Every)
	next := rec.GetSeq() + 1
	rows, _, err := s.catalogue.List(ctx, catalogue.Filter{FromSeq: rec.GetSeq(), ToSeq: &next})
	if err != nil {
		return stored, err
	}
	stored.Catalogued = len(rows) == 1 && rows[0].Number == rec.GetNumber()
	network, err := state.Network()
	if err != nil {
		return stored, err
	}
	_, err = checkpoint.RecheckRecord(state, network.GetOrigin(), rec.GetSeq(), rec)
	if err != nil && !errors.Is(err, checkpoint.ErrOwnLog) {
		return stored, err
	}
	stored.Proven = err == nil
	_, err = s.repos.InspectionReport(ctx, rec)
	if ctx.Err() != nil || err != nil && !errors.Is(filestore.Unreadable(err), rpc.ErrLost) {
		return stored, errors.Join(err, ctx.Err())
	}
	stored.Reported = err == nil || rec.GetReportPurged()
	return stored, nil
}
