package offline

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication/carrier"
)

// Check implements [nodepb.OfflineSetsServer].
func (s Server) Check(ctx context.Context, req *nodepb.CheckMediumRequest) (*nodepb.OfflineRun, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	loaded := s.loadedAt(filepath.Clean(req.GetFolder()))
	if len(loaded) == 0 {
		return nil, message.New("offline.not_loaded", "text", strings.Join(s.roots(), ", ")).Wrap(rpc.ErrNotFound)
	}
	all, err := s.c.Offsite.AllCarriers()
	if err != nil {
		return nil, err
	}

	run, known := &nodepb.OfflineRun{State: stateReading, Set: loaded[0].Set}, make([]*carrier.Entry, len(loaded))
	for i, l := range loaded {
		run.Media = append(run.Media, l.Number)
		if known[i] = all.Find(offsite.ListedNumber(all, l.Carrier)); known[i] != nil {
			run.TotalBytes += offsite.SizeWithParts(all, known[i])
		}
	}
	return s.start(ctx, run, func(ctx context.Context) (failed error) {
		for i, l := range loaded {
			failed = errors.Join(failed, s.checkMedium(ctx, l, known[i], req.GetDeleteImage()))
		}
		return failed
	})
}

// loadedAt returns the carrier in a folder, or else those directly below it, as at a drive's mount point.
func (s *Service) loadedAt(folder string) []carrier.Loaded {
	loaded := s.loaded()
	if i := slices.IndexFunc(loaded, func(l carrier.Loaded) bool { return l.Dir() == folder }); i >= 0 {
		return loaded[i : i+1]
	}
	return slices.DeleteFunc(loaded, func(l carrier.Loaded) bool { return filepath.Dir(l.Dir()) != folder })
}

// checkMedium reads a carrier back. known is nil if it is not registered.
func (s *Service) checkMedium(ctx context.Context, l carrier.Loaded, known *carrier.Entry, dropImage bool) error {
	if isUnreported(known) && l.Kind != "" {
		if err := s.adopt(ctx, l); err != nil {
			return err
		}
	}
	if err := s.readBack(ctx, l.Dir()); err != nil || known == nil || !dropImage {
		return err
	}
	return deleteImage(known)
}

func (s *Service) read(ctx context.Context, dir string) (carrier.Reading, error) {
	s.update(func(run *nodepb.OfflineRun) { run.State = stateReading })
	return carrier.Read(ctx, dir, func(n int) { s.done.Add(uint64(n)) })
}

func (s *Service) readBack(ctx context.Context, dir string) error {
	r, err := s.read(ctx, dir)
	if err == nil {
		err = s.c.Offsite.Register(ctx, carrier.Report{Carrier: r.Carrier, Read: true, Faults: r.Faults})
	}
	if err == nil && len(r.Faults) > 0 {
		err = fmt.Errorf("carrier %s: %w: %s", r.Carrier.Number, errDamaged, strings.Join(r.Faults, "; "))
	}
	return err
}

func isUnreported(e *carrier.Entry) bool { return e == nil || e.IsAnnounced() }

// adopt registers a medium by what it says of itself. A registry that came from a set has at most the announcement of the medium that it was on.
func (s *Service) adopt(ctx context.Context, l carrier.Loaded) error {
	o, err := carrier.Open(l.Dir())
	if err != nil {
		return err
	}
	defer o.Close()
	contents, err := o.Held()
	if err != nil {
		return fmt.Errorf("contents of medium %s: %w: %w", l.Number, rpc.ErrInvalid, err)
	}
	contents.Image, contents.PartOf = "", "" // the node opens and deletes that file
	var reports []carrier.Report
	for _, part := range carrier.FindLoaded(carrier.WithParts(l.Dir())[1:]...) {
		orders := map[string]uint64{part.Repository: contents.Orders[part.Repository]}
		reports = append(reports, carrier.Report{Carrier: part.Carrier, Contents: &carrier.Contents{PartOf: l.Number, Orders: orders}})
	}
	return s.c.Offsite.Register(ctx, append(reports, carrier.Report{Carrier: l.Carrier, Contents: &contents})...)
}
