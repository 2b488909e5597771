package search

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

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
