package search

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// scanTurn is how long OCR stays with one item before it looks for a newer one.
const scanTurn = 5 * time.Minute

// ReadScans has OCR read pages of one item, and returns 1 if there was one. It stores each page, so it can stop after any.
func (s *Service) ReadScans(ctx context.Context) (int, error) {
	settings, err := s.scanSettings()
	if err != nil || settings.stops() != "" {
		s.reading.Store(false)
		return 0, err
	}
	next, err := s.cfg.Index.NextScanned(ctx, settings.Units, time.Now())
	s.reading.Store(len(next) > 0)
	if err != nil || len(next) == 0 || s.scansYield.to(s.cfg.Busy()) {
		return 0, err
	}
	if recovering, err := s.cfg.Repositories.Recovering(); err != nil || recovering {
		return 0, err
	}
	if behind, err := s.isCounting(ctx); err != nil || behind { // an item that is not indexed yet may have the same file, with its text
		return 0, err
	}
	e, files, began := &next[0], recordFiles{Service: s}, time.Now()
	defer files.close()
	stopped, err := files.recognise(ctx, e, func() bool {
		now, err := s.scanSettings()
		return err == nil && now.stops() == "" && slices.Equal(now.Units, settings.Units) && time.Since(began) < scanTurn && !s.cfg.Busy()
	})
	if stopped || ctx.Err() != nil {
		return 1, errors.Join(err, ctx.Err())
	}
	if err == nil {
		err = files.text(ctx, e)
	}
	if e.Failures++; err == nil && e.Failures >= textAttempts { // the rest stays unread
		e.Waiting = 0
	}
	e.RetryAt, e.Partial = retryAt(e.Failures), e.Partial || err != nil
	if e.Waiting == 0 {
		e.RetryAt = time.Time{}
	}
	if s.knownAbsent(e.Record, err) {
		err = nil
	}
	return 1, errors.Join(err, files.putText(ctx, next))
}

// isCounting reports whether items wait to be indexed, whose scanned pages are not known yet.
func (s *Service) isCounting(ctx context.Context) (bool, error) {
	uncounted, errPending := s.cfg.Index.Pending(ctx, time.Now(), 1)
	unlisted, errLists := s.cfg.Index.Waiting(ctx, time.Now(), 1)
	return len(uncounted)+len(unlisted) > 0, errors.Join(errPending, errLists)
}

// recognise reads an item's pages from where it was stopped, as long as more says so. What is wrong with a file is no error.
func (r *recordFiles) recognise(ctx context.Context, e *itemindex.Extraction, more func() bool) (stopped bool, err error) {
	if err := r.open(ctx, e.Record); err != nil {
		return false, err
	}
	for ; e.File < len(e.Files) && err == nil && !stopped; e.File++ {
		f, last := e.Files[e.File], time.Now()
		known, unknown := r.findPages(ctx, e, f.SHA256, r.cfg.Pages.Pages(r.opened.GetNumber(), f.SHA256))
		part, errPart := r.partOf(ctx, e, f)
		if err := errors.Join(unknown, errPart); err != nil {
			return false, err
		}
		keep := func(scan render.Scan) bool {
			r.scanPages.Add(1)
			r.scanMillis.Add(time.Since(last).Milliseconds())
			if err = r.ask(ctx, e, e.File, scan); err == nil {
				err = r.cfg.Pages.Keep(r.opened.GetNumber(), f.SHA256, scan, r.stillKept(e))
			}
			if err == nil {
				err = r.cfg.Index.NoteScan(ctx, e)
			}
			last, stopped = time.Now(), err == nil && !more()
			return err == nil && !stopped
		}
		errRead, failed := r.read(f, func(content io.ReaderAt) error {
			return r.cfg.Recognise(ctx, f.Path, content, f.SizeBytes, known, part, keep)
		})
		if err = errors.Join(err, errRead); !isFinal(failed) && !errors.Is(failed, render.ErrLimit) {
			err = errors.Join(err, failed)
		}
	}
	return stopped, err
}

// FullTextServer answers the calls of the FullText service.
type FullTextServer struct {
	*Service
	nodepb.UnimplementedFullTextServer
}

// Show implements [nodepb.FullTextServer].
func (s FullTextServer) Show(ctx context.Context, req *nodepb.ShowFullTextRequest) (*nodepb.FullTextStatus, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	settings, errSettings := s.scanSettings()
	pages, waiting, errChosen := s.cfg.Index.ScannedPages(ctx, settings.Units)
	_, all, errAll := s.cfg.Index.ScannedPages(ctx, nil)
	counting, errCounting := s.isCounting(ctx)
	withheld, err := s.listWithheld(ctx, req.GetItem())
	v := &nodepb.FullTextStatus{
		State: settings.stops(), Limits: &nodepb.FullTextLimits{Hours: settings.Hours, Units: settings.Units}, Pages: pages,
		WaitingPages: waiting, OtherPages: all - min(all, waiting), Counting: counting, Withheld: withheld,
	}
	if n := s.scanPages.Load(); n > 0 {
		v.SecondsPerPage = float64(s.scanMillis.Load()) / 1000 / float64(n)
	}
	switch {
	case s.cfg.Recognise == nil:
		v.State = "off"
	case v.GetState() != "":
	case waiting == 0:
		v.State = "idle"
	case s.cfg.Busy():
		v.State = "yielding"
	default:
		v.State = "reading"
	}
	return v, errors.Join(errSettings, errChosen, errAll, errCounting, err)
}

func (s FullTextServer) change(ctx context.Context, change func(*scanSettings)) (*nodepb.FullTextStatus, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	settings, err := s.scanSettings()
	if change(&settings); err == nil {
		err = s.settingsFile().Save(settings)
	}
	if err != nil {
		return nil, err
	}
	return s.Show(ctx, &nodepb.ShowFullTextRequest{})
}

// Pause implements [nodepb.FullTextServer].
func (s FullTextServer) Pause(ctx context.Context, _ *nodepb.PauseFullTextRequest) (*nodepb.FullTextStatus, error) {
	return s.change(ctx, func(v *scanSettings) { v.Paused = true })
}

// Resume implements [nodepb.FullTextServer].
func (s FullTextServer) Resume(ctx context.Context, _ *nodepb.PauseFullTextRequest) (*nodepb.FullTextStatus, error) {
	return s.change(ctx, func(v *scanSettings) { v.Paused = false })
}

// Limit implements [nodepb.FullTextServer].
func (s FullTextServer) Limit(ctx context.Context, req *nodepb.FullTextLimits) (*nodepb.FullTextStatus, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	valid := false // hours that cannot be read fit none
	for hour := range int64(24) {
		valid = valid || config.Link{Hours: req.GetHours()}.Fits(time.Unix(hour*3600, 0))
	}
	if !valid {
		return nil, fmt.Errorf("hours %.20q, want two hours such as 20-6: %w", req.GetHours(), rpc.ErrInvalid)
	}
	for _, unit := range req.GetUnits() {
		if _, err := s.cfg.Ledger.State().Unit(unit); err != nil {
			return nil, err
		}
	}
	return s.change(ctx, func(v *scanSettings) { v.Hours, v.Units = req.GetHours(), req.GetUnits() })
}
