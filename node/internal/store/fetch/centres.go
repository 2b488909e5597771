package fetch

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

// Centres are the other members that may have files of a repository, as server IDs.
type Centres struct {
	Likely []string // the owner and those with a receipt, the best copy first
	Others []string // an agreement has let them fetch, and a receipt may not have been registered
}

// All returns the likely ones first.
func (c Centres) All() []string { return slices.Concat(c.Likely, c.Others) }

// Centres returns whom a fetch asks. A copy that does not count may still have a file, so none is left out.
func (f *Fetcher) Centres(r *registrypb.Repository) (c Centres, _ error) {
	state := f.State()
	standings, errStandings := state.CopyStandings(r.GetId())
	members, err := state.PossibleHolders(r)
	if err := errors.Join(errStandings, err); err != nil {
		return c, err
	}
	if owner, err := state.Member(r.GetOwner()); err == nil {
		members = append(members, owner)
	} else if !errors.Is(err, registry.ErrNotFound) {
		return c, err
	}

	whole := map[string]uint64{}
	for _, x := range standings {
		if x.Fault != registry.CopyRevoked {
			whole[x.Centre] = x.Whole
		}
	}
	slices.SortStableFunc(members, func(a, b *registrypb.Member) int { return cmp.Compare(whole[b.GetCode()], whole[a.GetCode()]) })

	for _, m := range members {
		switch _, hasCopy := whole[m.GetCode()]; {
		case m.GetCode() == f.Centre:
		case hasCopy:
			c.Likely = append(c.Likely, registry.MemberID(m))
		default:
			c.Others = append(c.Others, registry.MemberID(m))
		}
	}
	return c, nil
}

// dial notes in result those that there is no way to. The last source comes first, so that a silent centre does not delay every request.
func (f *Fetcher) dial(ctx context.Context, servers []string, result *Result) (sources []replication.Source) {
	last := f.lastSource.Load()
	for _, id := range servers {
		client, err := f.Peers.Dial(ctx, id)
		source := replication.Source{ServerID: id, Client: client}

		switch {
		case err != nil:
			result.Silent, result.Cause = append(result.Silent, id), errors.Join(result.Cause, err)
		case last != nil && *last == id:
			sources = slices.Insert(sources, 0, source)
		default:
			sources = append(sources, source)
		}
	}
	return sources
}
