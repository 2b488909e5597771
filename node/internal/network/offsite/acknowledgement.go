package offsite

import (
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/replication/placement"
)

// acknowledgement is a shortfall that two officers have accepted, as it was measured then. It only ends warnings, so it stays on this
// server: whatever loses it brings the warnings back.
type acknowledgement struct {
	Until   time.Time        `json:"until"`
	Classes []classShortfall `json:"classes,omitempty"`
	Network networkSize      `json:"network,omitzero"`
}

// classShortfall is the stored form of [nodepb.ClassShortfall].
type classShortfall struct {
	Class        string `json:"class"`
	Copies       uint32 `json:"copies"`
	CopiesWanted uint32 `json:"copies_wanted"`
	Remote       uint32 `json:"remote"`
	RemoteWanted uint32 `json:"remote_wanted"`
	SetsMissing  uint32 `json:"sets_missing"`
}

// networkSize is zero for a network that can spare a voter.
type networkSize struct {
	Voters  uint32 `json:"voters"`
	Members uint32 `json:"members"`
}

func (s *Service) acknowledgementFile() datadir.WatchedFile[acknowledgement] {
	return datadir.WatchedFile[acknowledgement]{
		Path: datadir.Acknowledged.Path(s.cfg), Incidents: s.incidents, Effect: message.New("store.acknowledgement_lost"),
	}
}

// acknowledgement returns the one in force. One that was given under a clock that was ahead ends, or it would last for more than a year.
func (s *Service) acknowledgement() *acknowledgement {
	known := s.acknowledged.Load()
	if !known.Until.After(time.Now().AddDate(1, 0, 1)) {
		return known
	}

	none := &acknowledgement{}
	if s.acknowledged.CompareAndSwap(known, none) {
		if err := s.acknowledgementFile().Save(*none); err != nil {
			s.log.Warn("the end of an acknowledgement that is dated ahead is not stored", "err", err)
		}
	}
	return none
}

// classShortfallOf returns what a repository has, or why that cannot be acknowledged.
func classShortfallOf(r *nodepb.RepositorySafety) (classShortfall, *message.Message) {
	x := classShortfall{Class: r.GetClass(), Copies: r.GetCounted(), CopiesWanted: r.GetWanted() + 1, Remote: r.GetRemote(), RemoteWanted: r.GetRemoteWanted()}
	if own := r.GetStandings()[0]; own.GetObstacle() != "" || x.Copies < 2 {
		return x, message.New("protection.needs_copy")
	}

	for _, short := range r.GetShortfalls() {
		switch short.GetLack() {
		case lackCertificates: // it holds up daily work
			return x, shortfall(nil, short)
		case string(placement.LackMedium):
			x.SetsMissing = short.GetWant() - short.GetHave()
		}
	}
	return x, nil
}

func (x classShortfall) noWorseThan(known classShortfall) bool {
	return x.Class == known.Class && x.Copies >= known.Copies && x.CopiesWanted <= known.CopiesWanted &&
		x.Remote >= known.Remote && x.RemoteWanted <= known.RemoteWanted && x.SetsMissing <= known.SetsMissing
}

// acknowledgedUntil returns until when a repository's shortfalls raise no warning, or 0. Alarms, tasks and pages all go by it.
func (s *Service) acknowledgedUntil(r *nodepb.RepositorySafety, now time.Time) (millis int64) {
	known := s.acknowledgement()
	x, refusal := classShortfallOf(r)
	if len(r.GetShortfalls()) == 0 || refusal != nil || !now.Before(known.Until) || !slices.ContainsFunc(known.Classes, x.noWorseThan) {
		return 0
	}
	return known.Until.UnixMilli()
}

// VotersAcknowledgedUntil returns until when the lack of a spare voter raises no warning, or 0. Another number of voters or members
// ends that, since the network may then be able to do better.
func (s *Service) VotersAcknowledgedUntil(now time.Time) (millis int64) {
	known := s.acknowledgement()
	if known.Network.Voters == 0 || !now.Before(known.Until) {
		return 0
	}
	if size, err := s.networkSize(); err != nil || size != known.Network {
		return 0
	}
	return known.Until.UnixMilli()
}

func (s *Service) networkSize() (networkSize, error) {
	const votersWithSpare = 3
	members, err := s.ledger.State().Members()
	size := networkSize{Members: uint32(len(members))}
	for _, m := range members {
		if m.GetVoter() {
			size.Voters++
		}
	}

	if size.Voters >= votersWithSpare {
		return networkSize{}, err
	}
	return size, err
}

// warning is a repository that falls short of its class, by more than was acknowledged.
type warning struct {
	repository string
	what       error
}

func (s *Service) warnings(cures bool, now time.Time) ([]warning, error) {
	plans, err := s.plans(cures)
	if err != nil {
		return nil, err
	}
	return s.warningsOf(plans, now)
}

// warningsOf also warns of a repository whose copies could not be assessed, beside the error.
func (s *Service) warningsOf(plans []planned, now time.Time) (all []warning, failed error) {
	for _, p := range plans {
		if len(p.GetShortfalls()) == 0 {
			continue
		}

		what := lacking(p.RepositoryPlan)
		f, err := s.findings(p)
		switch r := p.assess(f, p.needed); {
		case err != nil:
			failed = err
		case s.acknowledgedUntil(r, now) != 0:
			continue
		case r.GetCopies() == 0:
			what = fmt.Errorf("%w; %w", what, message.New("protection.no_copy"))
		}
		all = append(all, warning{p.GetRepository(), what})
	}
	return all, failed
}
