package offsite

import (
	"context"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/replication/carrier"
)

// A medium is registered when it is finished, so the registry export on it would not know it. It is announced before that export, and
// the announcement stands for it in a registry that never got the report.

// eventAnnounced has an announcement in the place of [eventMedium]: earlier releases skip it.
const eventAnnounced = "announced"

// Announce registers the parts of a medium and its announcement, and returns when this replica has them.
func (s *Service) Announce(ctx context.Context, parts []carrier.Report, medium carrier.Report) error {
	medium.AnnouncedBy = s.serverID
	if err := s.Register(ctx, append(slices.Clone(parts), medium)...); err != nil {
		return err
	}
	return s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}

// withoutSettled leaves out each announcement but the last that a lost server has made for a set, and that one too if its medium is reported.
func withoutSettled(state *registry.State, reports []datedReport) (left []datedReport, _ error) {
	for i, r := range reports {
		if r.AnnouncedBy == "" {
			left = append(left, r)
			continue
		}
		server, err := state.MemberByServerID(r.AnnouncedBy)
		if err != nil {
			return nil, err
		}

		settles := func(later datedReport) bool {
			isMediumOfSet := later.Contents != nil && later.Carrier.Kind != "" && later.Carrier.Set == r.Carrier.Set && later.Carrier.Centre == r.Carrier.Centre
			bySameServer := later.at.UnixMilli() < server.GetRevokedAtMillis()
			return isMediumOfSet && (bySameServer || later.Carrier.Number == r.Carrier.Number)
		}
		if !registry.Active(server) && !slices.ContainsFunc(reports[i+1:], settles) {
			left = append(left, r)
		}
	}
	return left, nil
}
