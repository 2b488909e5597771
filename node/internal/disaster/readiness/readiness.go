// Package readiness answers one question for every page, command and sheet: if this server burnt now, what would come back, and by whom?
// It takes the route that a recovery would take, and adds what only this centre knows. It reads no record and calls no other centre.
package readiness

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Service has no state of its own, and is safe for concurrent use.
type Service struct {
	Centre       string
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Cluster      *cluster.Service
	Offsite      *offsite.Service
	Recovery     *recovery.Service
	Offline      *offline.Service
	Online       func() []string // server IDs of the other members that are alive
	Quarantined  func() int      // submissions that were received, and are neither registered nor closed
	AlarmsReach  func() bool     // somebody is told of every critical alarm
}

// grade orders the states of [nodepb.Recoverability]. The highest that was found is the answer.
type grade int

const (
	ready grade = iota
	unwatched
	atRisk
	partial
	blocked
	empty
	unknown
)

func (g grade) describe() (state string, answer *message.Message) {
	switch g {
	case ready:
		return "ready", message.New("recoverable.ready")
	case unwatched:
		return "unwatched", message.New("recoverable.ready")
	case atRisk:
		return "at_risk", message.New("recoverable.at_risk")
	case partial:
		return "partial", message.New("recoverable.partial")
	case blocked:
		return "blocked", message.New("recoverable.blocked")
	case empty:
		return "empty", message.New("recoverable.empty")
	}
	return "unknown", message.New("recoverable.unknown")
}

// topic says where a problem is remedied.
type topic string

const (
	noTopic       topic = ""
	onEscrow      topic = "escrow"
	onAgreements  topic = "agreements"
	onMedia       topic = "media"
	onNetwork     topic = "network"
	onSubmissions topic = "submissions"
	onRecipients  topic = "recipients"
)

// assessment is one answer while it is worked out.
type assessment struct {
	*Service
	state  *registry.State
	route  replacement.Route
	shares *nodepb.SharesReply
	heads  []*registrypb.Manifest // of the repositories that have something to recover
	silent []string               // codes of the other members that are not alive
	needed []string               // codes of those without which the recovery would wait

	grade           grade
	means, problems []*nodepb.RecoveryNote
	cautions        []*nodepb.RecoveryNote
	tasks           []*nodepb.DueItem
}

// Assess returns the answer. What cannot be found out gives the state "unknown", with the error as a problem.
func (s *Service) Assess(ctx context.Context) *nodepb.Recoverability {
	a := s.assess(ctx)
	state, answer := a.grade.describe()
	reply := &nodepb.Recoverability{State: state, Answer: noteOf(answer, noTopic), Problems: a.problems, Cautions: a.cautions}
	if a.grade < blocked {
		reply.Means = a.means
	}
	return reply
}

// Due returns a task for each problem that has no alarm or task of its own. Before the first record and the first split there is none,
// since the checklist leads to those.
func (s *Service) Due(ctx context.Context) []*nodepb.DueItem {
	a := s.assess(ctx)
	if len(a.heads) == 0 || a.shares.GetCentre() == nil {
		return nil
	}
	return a.tasks
}

// Sentences returns the answer for a printed sheet, by language.
func (s *Service) Sentences(ctx context.Context) map[string][]string {
	r := s.Assess(ctx)
	var english, chinese []string
	for _, n := range slices.Concat([]*nodepb.RecoveryNote{r.GetAnswer()}, r.GetMeans(), r.GetProblems()) {
		translated, _ := message.Translator{}.Detail(rpc.MessageOf(n.GetText(), n.GetParts()))
		english, chinese = append(english, n.GetText()), append(chinese, cmp.Or(translated, n.GetText()))
	}
	return map[string][]string{"en": english, "zh-CN": chinese}
}

func (s *Service) assess(ctx context.Context) *assessment {
	a := &assessment{Service: s, state: s.Ledger.State()}
	if err := a.run(ctx); err != nil {
		a.task(unknown, noTopic, err)
	}
	return a
}

func (a *assessment) run(ctx context.Context) (err error) {
	if a.route, err = replacement.RouteFor(a.state, []string{a.Centre}); err != nil {
		return err
	}
	if a.shares, err = a.Recovery.SharesWithAdvice(ctx); err != nil {
		return err
	}
	if err := a.readHeads(); err != nil {
		return err
	}

	if len(a.Losses.Alarms()) > 0 {
		a.problem(partial, noTopic, message.New("recoverable.lost_records"))
	}
	if err := errors.Join(a.checkKeys(), a.checkTrials(), a.checkRoute(), a.checkCA(ctx), a.checkGuardian()); err != nil {
		return err
	}
	a.checkQuarantine()
	a.checkAlarms()
	if a.route.Way == replacement.WayFromSet {
		return a.checkSet(ctx)
	}

	if recovery.KeepEarlier(a.shares) {
		a.task(atRisk, onEscrow, message.New("recoverable.keep_earlier"))
	}
	a.checkEarlierSets()
	a.findSilent()
	if err := a.checkCopies(); err != nil {
		return err
	}
	return a.checkSurvivors()
}

// problem notes something that an alarm or another task already tells people, or will tell them if it lasts.
func (a *assessment) problem(g grade, t topic, what error) {
	a.grade = max(a.grade, g)
	if !slices.ContainsFunc(a.problems, func(n *nodepb.RecoveryNote) bool { return n.GetText() == what.Error() }) {
		a.problems = append(a.problems, noteOf(what, t))
	}
}

// task notes a problem that nothing else reports.
func (a *assessment) task(g grade, t topic, what error) {
	a.problem(g, t, what)
	a.remind(what)
}

func (a *assessment) remind(what error) {
	a.tasks = append(a.tasks, call.Remind(&nodepb.DueItem{Kind: "recoverability", Subject: a.Centre}, what))
}

func (a *assessment) explain(how error) { a.means = append(a.means, noteOf(how, noTopic)) }

func noteOf(what error, t topic) *nodepb.RecoveryNote {
	m := message.In(strings.ToValidUTF8(what.Error(), "?"), what)
	return &nodepb.RecoveryNote{Text: m.Text, Parts: rpc.PartsOf(m), Topic: string(t)}
}

// namesOf lists each centre once.
func (a *assessment) namesOf(codes ...string) string {
	var names []string
	for _, code := range slices.Compact(slices.Sorted(slices.Values(codes))) {
		names = append(names, cmp.Or(a.state.Divisions().Name(code), code))
	}
	return strings.Join(names, "、")
}
