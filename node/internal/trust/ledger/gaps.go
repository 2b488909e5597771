package ledger

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// gapNumbers is where the numbers of gaps begin, so that an approval for one cannot confirm a later recovery of the network.
const gapNumbers = 1000

// Gap is a time whose decisions may be lost, and for which the registry has no jump to confirm. It restricts the centre until it is confirmed.
type Gap struct {
	Cause       string `json:"cause"` // identifies it
	SinceMillis int64  `json:"since_millis"`
	UntilMillis int64  `json:"until_millis"`
	Confirmed   bool   `json:"confirmed,omitempty"`
}

func (g Gap) sameCause(other Gap) bool { return g.Cause == other.Cause }

// Gaps keeps those of this centre. It is safe for concurrent use.
type Gaps struct {
	ledger *Ledger
	centre string
	file   datadir.WatchedFile[gapList]

	mu  sync.Mutex // guards all, held while it is saved
	all []Gap
}

type gapList struct {
	Gaps []Gap `json:"gaps"`
}

// LoadGaps comes before the node answers anybody.
func (l *Ledger) LoadGaps(cfg config.Config, incidents *incident.Reporter) error {
	file := datadir.WatchedFile[gapList]{
		Path: datadir.DecisionGaps.Path(cfg), Incidents: incidents, Effect: message.New("store.confirm_again"),
		Instead: func() (gapList, error) {
			network, _ := l.State().Network() // an empty replica gives an even earlier beginning
			now := time.Now().UnixMilli()
			return gapList{[]Gap{{Cause: fmt.Sprint("damage ", now), SinceMillis: network.GetFoundedAtMillis(), UntilMillis: now}}}, nil
		},
	}

	list, err := file.Load()
	l.gaps.Store(&Gaps{ledger: l, centre: cfg.Centre, file: file, all: list.Gaps})
	return err
}

// Gaps returns what [Ledger.LoadGaps] has read.
func (l *Ledger) Gaps() *Gaps { return l.gaps.Load() }

func (s *Gaps) list() []Gap {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// Note stores gaps durably. One that is known keeps its times and its confirmation.
func (s *Gaps) Note(gaps ...Gap) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	next := slices.Clone(s.all)
	for _, g := range gaps {
		if i := slices.IndexFunc(next, g.sameCause); i >= 0 {
			next[i].Confirmed = next[i].Confirmed || g.Confirmed
		} else {
			next = append(next, g)
		}
	}
	if slices.Equal(next, s.all) {
		return nil
	}

	if err := s.file.Save(gapList{next}); err != nil {
		return err
	}
	s.all = next
	return nil
}

// NoteReplacement notes the time in which the server that this one replaces, if any, may have worked without a quorum. It begins with
// the last head of its audit log, which took a quorum to register.
func (s *Gaps) NoteReplacement() error {
	state := s.ledger.State()
	members, errMembers := state.AllMembers()
	network, err := state.Network()
	if err := errors.Join(errMembers, err); err != nil {
		return err
	}

	members = slices.DeleteFunc(members, func(m *registrypb.Member) bool { return m.GetCode() != s.centre })
	i := slices.IndexFunc(members, func(m *registrypb.Member) bool { return registry.MemberID(m) == s.ledger.self })
	if i < 1 {
		return nil
	}
	lost, own := members[i-1], members[i]

	for _, r := range network.GetRecoveries() {
		if r.GetContinuation().GetJump() != nil && r.GetAtMillis() >= lost.GetRevokedAtMillis() && !slices.Contains(r.GetUnconfirmed(), s.centre) {
			return nil // its officers have answered since the loss
		}
	}

	head, err := state.LogbookHead(registry.MemberID(lost))
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	return s.Note(Gap{
		Cause:       "loss " + registry.MemberID(lost),
		SinceMillis: max(head.GetAtMillis(), lost.GetEnrolledAtMillis()), UntilMillis: own.GetEnrolledAtMillis(),
	})
}

// Confirm ends all gaps.
func (s *Gaps) Confirm() error {
	network, err := s.ledger.State().Network()
	if err != nil {
		return err
	}
	all, err := s.ledger.gapsOf(s.centre, network)
	if err != nil {
		return err
	}

	for i := range all {
		all[i].Confirmed = true
	}
	return s.Note(all...)
}

// Export returns the gaps for the centre's profile, or nil.
func (s *Gaps) Export() (json.RawMessage, error) {
	if all := s.list(); len(all) > 0 {
		return json.Marshal(all)
	}
	return nil, nil
}

// Reinstate adds what [Gaps.Export] has returned.
func (s *Gaps) Reinstate(exported json.RawMessage) (changed bool, _ error) {
	var all []Gap
	if err := json.Unmarshal(exported, &all); err != nil {
		return false, err
	}

	before := s.list()
	err := s.Note(all...)
	return !slices.Equal(before, s.list()), err
}

// missingSince begins the last part of a revocation's reason. It is stored, so it never changes.
const missingSince = "; entries may be missing since "

// WithGap adds to the reason of a recovery that entries may be missing. It is for one without a continuation, which has no jump.
func WithGap(reason string, sinceMillis int64) string {
	return reason + missingSince + time.UnixMilli(sinceMillis).UTC().Format(time.RFC3339)
}

// gapsOf returns the stored gaps of a centre, and those that [WithGap] has put into the registry while it was a member.
func (l *Ledger) gapsOf(centre string, network *registrypb.Network) (all []Gap, _ error) {
	if s := l.Gaps(); s != nil && s.centre == centre {
		all = s.list()
	}
	if network.GetRecoveredAtMillis() == 0 {
		return all, nil
	}

	state := l.State()
	members, err := state.AllMembers()
	for _, lost := range members {
		parts, at := strings.Split(lost.GetRevokedReason(), missingSince), lost.GetRevokedAtMillis()
		since, unmarked := time.Parse(time.RFC3339, parts[len(parts)-1])
		if len(parts) == 1 || unmarked != nil || at > network.GetRecoveredAtMillis() {
			continue
		}

		g := Gap{Cause: fmt.Sprint("recovery ", at), SinceMillis: since.UnixMilli(), UntilMillis: at}
		affected := func(m *registrypb.Member) bool {
			return m.GetEnrolledAtMillis() <= at && state.CentreOf(m.GetCode()) == centre
		}
		if !slices.ContainsFunc(all, g.sameCause) && slices.ContainsFunc(members, affected) {
			all = append(all, g)
		}
	}
	return all, err
}
