package recovery

import (
	"context"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// bundleCopies names the other servers that were seen to have a bundle. It is stored, so that it still counts while they are switched off.
type bundleCopies struct {
	Bundle  uint64   `json:"bundle"`
	Servers []string `json:"servers"`
}

// newBundle is what the shares of a split open. The zero value is none.
type newBundle struct {
	number      uint64
	sinceMillis int64 // registry time from which a recovery would use it
	first       bool  // there are no earlier shares
}

func (b newBundle) isRepeated() bool { return b.number != 0 && !b.first }

// newBundles are those of the centre's keys and of the CA.
type newBundles struct{ centre, ca newBundle }

// SharesWithAdvice is [Service.Shares], and also says whether earlier shares must be kept. Shares open only the bundle of their own split,
// which a sole voter registers on its own disk alone. So they replace earlier ones only once another centre has it, or, in a
// network of one centre, an offline set.
func (s *Service) SharesWithAdvice(ctx context.Context) (*nodepb.SharesReply, error) {
	reply, err := s.Shares()
	if err != nil {
		return nil, err
	}
	if split := reply.GetCentre(); split != nil {
		split.EarlierSets = s.earlierSets()
	}

	waiting, err := s.unreplicated()
	if err != nil || !waiting.centre.isRepeated() && !waiting.ca.isRepeated() {
		return reply, err
	}

	others, err := s.otherServers()
	if err != nil {
		return nil, err
	}
	var onSet int64
	if len(others) == 0 { // a recovery through another centre opens the bundle in that one's registry
		onSet = s.onSetUntil(ctx)
	}
	if split := reply.GetCentre(); split != nil {
		split.KeepEarlier = waiting.centre.isRepeated() && onSet < waiting.centre.sinceMillis
	}
	if split := reply.GetCa(); split != nil {
		split.KeepEarlier = waiting.ca.isRepeated() && onSet < waiting.ca.sinceMillis
	}
	return reply, nil
}

// earlierSets names the offline sets that the present shares do not open. An unreadable inventory must not keep officers from their shares,
// and the safety page reports it.
func (s *Service) earlierSets() (names []string) {
	all, err := s.offsite.AllCarriers()
	if err != nil {
		return nil
	}

	before, _ := s.offsite.SetsBeforeSplit(all)
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if before[name] {
			names = append(names, name)
		}
	}
	return names
}

// KeepEarlier reports whether a reply of [Service.SharesWithAdvice] says to keep earlier shares of either kind.
func KeepEarlier(all *nodepb.SharesReply) bool {
	return all.GetCentre().GetKeepEarlier() || all.GetCa().GetKeepEarlier()
}

// FirstBundleOnlyHere reports whether the only bundle of the centre's keys, or of its CA, would burn with this server.
func (s *Service) FirstBundleOnlyHere() (bool, error) {
	waiting, err := s.unreplicated()
	return waiting.centre.first || waiting.ca.first, err
}

// unreplicated returns the bundles that no other member is known to have.
func (s *Service) unreplicated() (waiting newBundles, _ error) {
	all := s.handedOut()
	others, err := s.otherServers()
	if err != nil {
		return waiting, err
	}
	onlyHere := func(e *registrypb.Escrow, seen bundleCopies) bool {
		madeHere := e.GetCode() == s.cfg.Centre && e.GetRegisteredAtMillis() >= s.network.GetMember().GetEnrolledAtMillis()
		copied := seen.Bundle == e.GetNumber() && slices.ContainsFunc(seen.Servers, func(id string) bool { return slices.Contains(others, id) })
		return madeHere && !copied
	}

	// A first bundle is awaited only at the only voter: any other centre's was committed by a second one.
	votesAlone, err := s.votesAlone()
	if err != nil {
		return waiting, err
	}
	ofCA, err := s.ledger.State().CAEscrows()
	if err != nil {
		return waiting, err
	}
	centre, err := s.newestEscrow(false, "")
	if err != nil {
		return waiting, err
	}
	if first := !followsAnother(centre, ofCA); onlyHere(centre, all.CentreCopies) && (votesAlone || !first) {
		waiting.centre = newBundle{centre.GetNumber(), centre.GetRegisteredAtMillis(), first}
	}

	// A recovery opens the CA that its registry has in force, so a copy from before the successor took over does not count.
	first := len(ofCA) < 2
	if len(ofCA) == 0 || first && !votesAlone || !s.cluster.HoldsCA() || all.CA.Successor != "" {
		return waiting, nil
	}
	ca, err := s.newestEscrow(true, "")
	if onlyHere(ca, all.CACopies) {
		waiting.ca = newBundle{ca.GetNumber(), max(ca.GetRegisteredAtMillis(), all.CA.TookOverAtMillis), first}
	}
	return waiting, err
}

// followsAnother reports whether a centre's keys were split before. Its bundles of both kinds are numbered in one sequence.
func followsAnother(e *registrypb.Escrow, ofCA []registry.CAEscrow) bool {
	splits := e.GetNumber()
	for _, b := range ofCA {
		if b.Entry.GetCode() == e.GetCode() && b.Entry.GetNumber() < e.GetNumber() {
			splits--
		}
	}
	return splits > 1
}

// votesAlone reports whether this centre has other members, and none of them votes.
func (s *Service) votesAlone() (bool, error) {
	members, err := s.ledger.State().Members()
	otherVoter := func(m *registrypb.Member) bool { return m.GetVoter() && m.GetCode() != s.cfg.Centre }
	return len(members) > 1 && !slices.ContainsFunc(members, otherVoter), err
}

func (s *Service) otherServers() (ids []string, _ error) {
	members, err := s.ledger.State().Members()
	for _, m := range members {
		if m.GetCode() != s.cfg.Centre {
			ids = append(ids, registry.MemberID(m))
		}
	}
	return ids, err
}

func (s *Service) positionsOf(ctx context.Context, ids []string) map[string]cluster.Position {
	return cluster.PositionsOf(ctx, s.peers, ids)
}

// askAgainAfter is short, because officers wait at the page for the answer.
const askAgainAfter = 5 * time.Second

// BundleCopiesJob asks the other members for their positions after a split, until one has applied it.
func (s *Service) BundleCopiesJob(ask func(ctx context.Context, ids []string) map[string]cluster.Position) job.Job {
	type bundleFacts struct {
		state           *registry.State
		roster, changes uint64
		number          uint64
	}
	var settled bundleFacts // under which nothing was awaited

	var awaited newBundles
	var index uint64 // fixed when they are first seen, or a member on a slow link would never reach it

	run := func(ctx context.Context) (time.Duration, error) {
		// Most commits concern neither a member nor this centre's bundles.
		state := s.ledger.State()
		own, err := s.newestEscrow(false, "")
		now := bundleFacts{state, state.Roster(), s.bundleChanges.Load(), own.GetNumber()}
		if isSettled := now == settled && !s.cluster.HoldsCA(); err != nil || isSettled {
			return 0, err
		}

		waiting, err := s.unreplicated()
		if err != nil {
			return 0, err
		}
		if waiting == (newBundles{}) {
			settled = now
			return 0, nil
		}
		if waiting != awaited {
			// A bundle can be read a moment before the applied index covers it.
			if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
				return askAgainAfter, err
			}
			awaited, index = waiting, s.ledger.State().Applied()
		}

		others, err := s.otherServers()
		if err != nil || len(others) == 0 {
			return 0, err
		}
		positions := ask(ctx, others)
		have := slices.DeleteFunc(others, func(id string) bool { return !s.hasApplied(positions[id], index) })
		if len(have) == 0 {
			return askAgainAfter, nil
		}
		return 0, s.noteCopies(waiting, have)
	}
	return job.Job{
		Name: "bundle-copies", Every: time.Minute, Version: func() uint64 { return s.bundleChanges.Load() },
		Changed: s.ledger.Changed, Pause: time.Second, // a member may have joined
		Failure: job.Warn("it is not known whether another centre has what the new shares open"), Run: run,
	}
}

// hasApplied reports whether a member has this registry up to an index. The same index of another history does not count.
func (s *Service) hasApplied(p cluster.Position, index uint64) bool {
	return p.Err == nil && p.GetAppliedIndex() >= index && !p.GetDiverged() && p.GetKeptOut() == "" &&
		cluster.Agrees(s.ledger.State(), p.PositionReply) == nil
}

func (s *Service) noteCopies(of newBundles, servers []string) error {
	return s.changeHandouts(func(all *handouts) {
		if of.centre.number != 0 {
			all.CentreCopies = bundleCopies{of.centre.number, servers}
		}
		if of.ca.number != 0 {
			all.CACopies = bundleCopies{of.ca.number, servers}
		}
	})
}
