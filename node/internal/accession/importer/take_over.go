package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// takeOver is two officers' word that the source is right about the changed items of one plan, and what has come of it.
type takeOver struct {
	Plan   string           `json:"plan,omitempty"` // digest; empty once it has ended
	Reason string           `json:"reason,omitempty"`
	By     identity.Subject `json:"by"`
	Second identity.Subject `json:"second"`

	Earlier bool `json:"earlier,omitempty"` // also the values and files that an item has had before

	Corrected int        `json:"corrected,omitempty"`
	Scanned   int        `json:"scanned,omitempty"`
	Left      int        `json:"left,omitempty"`
	FirstLeft []leftItem `json:"first_left,omitempty"`
	Outdated  bool       `json:"outdated,omitempty"`
}

type leftItem struct {
	Item   string `json:"item"`
	Reason string `json:"reason"`
}

const maxLeftListed = 100

func (o *takeOver) leave(id item.ID, reason string) {
	if o.Left++; len(o.FirstLeft) < maxLeftListed {
		o.FirstLeft = append(slices.Clip(o.FirstLeft), leftItem{id.String(), reason})
	}
}

// end drops the reason too, which may quote an item that is purged later.
func (o *takeOver) end(outdated bool) {
	if o.Plan != "" {
		o.Plan, o.Reason, o.Outdated = "", "", outdated
	}
}

func (o takeOver) view() *nodepb.ImportTakeOver {
	if o.By.Account == "" {
		return nil
	}
	v := &nodepb.ImportTakeOver{Running: o.Plan != "", Corrected: uint64(o.Corrected), Scanned: uint64(o.Scanned), Left: uint64(o.Left), Outdated: o.Outdated}
	for _, x := range o.FirstLeft {
		v.FirstLeft = append(v.FirstLeft, &nodepb.ImportLeft{Item: x.Item, Reason: x.Reason})
	}
	return v
}

func (p progress) takingOver() bool { return p.planned() && p.TakeOver.Plan != "" }

// CheckTakeOver refuses a request that would not tell the second officer the truth.
func (s *Service) CheckTakeOver(ctx context.Context, req *nodepb.TakeOverRequest) error {
	_, err := s.toTakeOver(ctx, req)
	return err
}

func (s *Service) toTakeOver(ctx context.Context, req *nodepb.TakeOverRequest) (*task, error) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	var changed uint64
	summary, now := plan.Summary(), t.current()
	for _, c := range summary.GetProblems() {
		if c.GetKind() == importplan.KindChanged {
			changed = c.GetCount()
		}
	}

	switch reason := strings.TrimSpace(req.GetReason()); {
	case reason == "" || utf8.RuneCountInString(reason) > maxTakeOverReason:
		return nil, message.New("imports.reason", "n", fmt.Sprint(maxTakeOverReason)).Wrap(rpc.ErrInvalid)
	case now.hasOldPlan():
		return nil, errOldPlan
	case changed == 0:
		return nil, message.New("imports.nothing_to_take_over").Wrap(rpc.ErrState)
	case now.Outcome.Changes == nil:
		return nil, message.New("imports.no_values").Wrap(rpc.ErrState)
	case req.GetChanges() != nil && !proto.Equal(req.GetChanges(), now.Outcome.Changes):
		return nil, errPlanChanged
	case now.takingOver(), req.GetPlan() != plan.Digest(), req.GetName() != now.Settings.GetName(), req.GetItems() != changed,
		!slices.Equal(req.GetToConfirm(), summary.GetToConfirm()):
		return nil, errPlanChanged
	}
	return t, s.c.Ingest.MaySubmitOwn()
}

// goesBack reports whether the officers ask for the values and files that items have had before, and have seen how many these are.
func goesBack(req *nodepb.TakeOverRequest) bool {
	return req.GetWithEarlier() && !req.GetOnlyNew() && req.GetChanges() != nil
}

// maxTakeOverReason is a length that both corrections and scans take.
const maxTakeOverReason = 200

// TakeOver implements [nodepb.ImportChangesServer].
func (s Server) TakeOver(ctx context.Context, req *nodepb.TakeOverRequest) (*nodepb.ImportStatus, error) {
	t, err := s.toTakeOver(ctx, req)
	if err != nil {
		return nil, err
	}
	caller := rpc.CallerOf(ctx).Subject
	word := takeOver{Plan: req.GetPlan(), Reason: strings.TrimSpace(req.GetReason()), By: caller, Second: caller}
	word.Earlier = goesBack(req)
	if word.Second.Account = call.Approver(ctx); word.Second.Account == "" {
		return nil, fmt.Errorf("take over the changes of import %s without a second officer: %w", t.id, rpc.ErrDenied)
	}

	defer s.wake()
	if err := t.hold(ctx, func() error { return t.update(func(st *state) { st.TakeOver = word }) }); err != nil {
		return nil, err
	}
	return s.status(t), nil
}

// takeOverAll registers the changes of an import, and has it planned again. It compares the source with the registry anew, so after a
// crash it finds only what is left to do.
func (s *Service) takeOverAll(ctx context.Context, t *task) error {
	if err := s.catchUp(ctx); err != nil {
		return err
	}
	if err := s.index.addFingerprints(ctx, s.holdIfMissed); err != nil {
		return err
	}
	now := t.current()
	source, err := s.openSource(ctx, now.Settings)
	if err != nil {
		return err
	}
	defer source.Close()

	t.note(func(p *progress) { p.waits = false })
	byRecord, outdated, err := s.approvedChanges(ctx, t, source)
	if err != nil {
		return err
	}

	r := &revision{Service: s, t: t, source: source, word: now.TakeOver}
	r.word.Left, r.word.FirstLeft = 0, nil // each attempt meets them again
	if err := r.correctAll(ctx, byRecord); err != nil {
		return err
	}
	for _, changes := range byRecord {
		if err := r.scanAll(ctx, changes); err != nil {
			return err
		}
	}

	defer s.wake()
	r.word.end(outdated)
	return t.replan(func(st *state) { st.TakeOver = r.word })
}

// approvedChanges returns those that the officers have approved. There are none if the source is no longer that of their plan, or if
// release 0.5 has made that and shown them no values.
func (s *Service) approvedChanges(ctx context.Context, t *task, source *importplan.Source) (_ [][]*importplan.Change, outdated bool, _ error) {
	now, cfg := t.current(), s.c.Node.Current()
	if _, outdated := errors.AsType[importplan.OutdatedError](new(importplan.CatalogueWatch).Check(ctx, &cfg, now.plan, 0)); outdated || now.Outcome.Changes == nil {
		return nil, true, nil
	}

	listed, err := s.listedChanges(now.plan)
	if err != nil {
		return nil, false, err
	}
	byRecord, plan, err := s.readChanges(ctx, t, source, listed)
	if err != nil || plan != now.TakeOver.Plan {
		return nil, err == nil, err
	}
	return byRecord, false, nil
}

// listedChanges returns those of a plan. One that cannot be opened is nil.
func (s *Service) listedChanges(plan *importplan.Plan) (map[importplan.Key]*nodepb.ImportChange, error) {
	listed, reader := map[importplan.Key]*nodepb.ImportChange{}, s.newChangeReader()
	return listed, eachProblem(plan, changedProblems(), func(p *nodepb.ImportProblem) {
		if key, err := importplan.ParseKey(p.GetItem()); err == nil {
			listed[key] = reader.open(p)
		}
	})
}

// readChanges returns what the source has of some listed changes, record by record and in the order of the items, and the digest that
// its plan would have.
func (s *Service) readChanges(ctx context.Context, t *task, source *importplan.Source,
	listed map[importplan.Key]*nodepb.ImportChange) (byRecord [][]*importplan.Change, plan string, _ error) {
	keys := map[importplan.Key]bool{}
	for key := range listed {
		keys[key] = true
	}
	registered, err := s.standingsOf(ctx, t)
	if err != nil {
		return nil, "", err
	}
	changes, plan, err := importplan.ReadChanges(ctx, t.planPath(), source, t.current().Settings, registered, keys)
	if err != nil {
		return nil, "", err
	}

	for key, c := range changes {
		c.Listed, c.Left = listed[key], cmp.Or(c.Left, listed[key].GetLeft())
	}
	all := slices.SortedFunc(maps.Values(changes), func(a, b *importplan.Change) int {
		return cmp.Or(cmp.Compare(a.ID.Record, b.ID.Record), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	for i, c := range all {
		if shown, err := registered.changedItem(c.Listed); err != nil {
			return nil, "", err
		} else if shown == nil {
			c.Left = cmp.Or(c.Left, importplan.LeftUnseen)
		}

		if i == 0 || c.ID.Record != all[i-1].ID.Record {
			byRecord = append(byRecord, nil)
		}
		byRecord[len(byRecord)-1] = append(byRecord[len(byRecord)-1], c)
	}
	return byRecord, plan, nil
}
