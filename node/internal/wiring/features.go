package wiring

import (
	"context"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/features"
	"dengbei/node/internal/people/matters"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// featureProbes returns a probe for each feature that MeReply names.
func (s *Services) featureProbes(p *Parts) []features.Probe {
	c := p.Core
	matter := func(kind string) func(context.Context) (bool, error) {
		return func(ctx context.Context) (bool, error) {
			r, err := matters.SupervisionServer{Service: s.Matters}.List(ctx, &nodepb.ListMattersRequest{Kind: kind})
			return len(r.GetMatters()) > 0, err
		}
	}
	return []features.Probe{
		{Name: "supervision", Method: "Supervision/List", Used: matter("plan")},
		{Name: "assessments", Method: "Supervision/List", Used: matter("assessment")},
		{Name: "series", Method: "Series/List", Used: func(ctx context.Context) (bool, error) {
			r, err := s.Series.List(ctx, &nodepb.ListSeriesRequest{Limit: 1})
			return len(r.GetNewest()) > 0, err
		}},
		{Name: "restore", Method: "Uses/Plan", Used: func(ctx context.Context) (bool, error) {
			f := catalogue.Filter{Authorities: c.Ledger.State().Kept(c.Config.Centre), Limit: 1}
			if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Registrant) {
				f.Registrant = call.RegistrantOf(caller)
			}
			rows, _, err := s.Catalogue.List(ctx, f)
			return len(rows) > 0, err
		}},
		{Name: "verifications", Method: "Verifications/List", Used: func(context.Context) (found bool, _ error) {
			err := c.Ledger.State().Verifications(c.Config.Centre, nil, false, func(*registrypb.Verification) bool {
				found = true
				return false
			})
			return found, err
		}},
		{Name: "conversions", Method: "Conversions/Show", Used: func(context.Context) (bool, error) {
			run, _, err := s.Conversion.ExportRun()
			return run != nil, err
		}},
		{Name: "centres", Method: "Centres/List", Used: func(context.Context) (bool, error) {
			state := c.Ledger.State()
			members, err := state.Members()
			below := func(m *registrypb.Member) bool { return state.Divisions().Supervises(c.Config.Centre, m.GetCode()) }
			return slices.ContainsFunc(members, below), err
		}},
		{Name: "media", Method: "Carriers/List", Used: func(context.Context) (bool, error) {
			all, err := s.Offsite.AllCarriers()
			return err == nil && len(all.Entries()) > 0 || s.Offsite.Seeding(), err
		}},
		{Name: "volumes", Method: "Volumes/List", Used: func(context.Context) (bool, error) {
			return len(c.Config.Current().Volumes) > 0, nil
		}},
	}
}
