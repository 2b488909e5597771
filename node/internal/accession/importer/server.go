package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"dengbei/node/durable"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
)

// Server is the gRPC services Imports, ImportChecks and ImportChanges.
type Server struct {
	nodepb.UnimplementedImportsServer
	nodepb.UnimplementedImportChecksServer
	nodepb.UnimplementedImportChangesServer
	*Service
}

const (
	maxNameLength = 60
	minRate       = 1000 // bytes per second
)

// find returns an import to an officer of this centre.
func (s *Service) find(ctx context.Context, id string) (*task, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.tasks[id]; t != nil {
		return t, nil
	}
	return nil, errUnknown(id)
}

// planned is find for an import that has a plan.
func (s *Service) planned(ctx context.Context, id string) (*task, *importplan.Plan, error) {
	t, err := s.find(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	if p := t.current(); p.planned() {
		return t, p.plan, nil
	}
	return nil, nil, t.current().errNoPlan()
}

// Browse implements [nodepb.ImportsServer].
func (s Server) Browse(ctx context.Context, req *nodepb.BrowseImportRequest) (*nodepb.ImportFolder, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	cfg := s.c.Node.Current()
	return importplan.Browse(ctx, &cfg, req.GetPath())
}

// Preview implements [nodepb.ImportsServer].
func (s Server) Preview(ctx context.Context, req *nodepb.ImportSettings) (*nodepb.ImportPreview, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	cfg := s.c.Node.Current()
	return importplan.Preview(ctx, &cfg, req)
}

// Plan implements [nodepb.ImportsServer]. The new plan needs a new approval.
func (s Server) Plan(ctx context.Context, req *nodepb.PlanImportRequest) (_ *nodepb.ImportStatus, err error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	var t *task
	settings := req.GetSettings()
	if req.GetId() != "" {
		if t, err = s.find(ctx, req.GetId()); err != nil {
			return nil, err
		}
		settings = cmp.Or(settings, t.current().Settings)
	}
	if settings, err = s.checkSettings(ctx, settings); err != nil {
		return nil, err
	}
	if t == nil {
		t, err = s.add(state{ID: newID(settings), CreatedAt: time.Now(), Settings: settings})
	} else {
		err = t.replan(func(st *state) { st.Settings, st.Approval = settings, approval{} })
	}
	if err != nil {
		return nil, err
	}
	defer s.wake()
	return s.status(t), nil
}

// checkSettings returns the settings with their name, if their folder can be read.
func (s *Service) checkSettings(ctx context.Context, given *nodepb.ImportSettings) (*nodepb.ImportSettings, error) {
	settings := proto.CloneOf(cmp.Or(given, &nodepb.ImportSettings{}))
	if err := importplan.Check(settings); err != nil {
		return nil, err
	}
	name := cmp.Or(strings.TrimSpace(settings.GetName()), fmt.Sprintf("%.*s", maxNameLength, filepath.Base(settings.GetFolder())))
	if settings.Name = certificate.Printable(name); utf8.RuneCountInString(name) > maxNameLength {
		return nil, message.New("imports.name", "n", fmt.Sprint(maxNameLength)).Wrap(rpc.ErrInvalid)
	}
	if class := settings.GetClass(); class != "" && !registry.ValidClass(class) {
		return nil, fmt.Errorf("%.80q names no protection class: %w", class, rpc.ErrInvalid)
	}
	source, err := s.openSource(ctx, settings)
	if errors.Is(err, importplan.ErrAway) { // a call cannot wait for it
		return nil, message.Of(err).Wrap(rpc.ErrInvalid)
	} else if err != nil {
		return nil, err
	}
	return settings, source.Close()
}

// List implements [nodepb.ImportsServer].
func (s Server) List(ctx context.Context, _ *nodepb.ListImportsRequest) (*nodepb.ListImportsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.ListImportsReply{}
	for _, t := range slices.Backward(s.all()) {
		v := s.status(t)
		v.Groups = nil
		reply.Imports = append(reply.Imports, v)
	}
	return reply, nil
}

// Show implements [nodepb.ImportsServer].
func (s Server) Show(ctx context.Context, req *nodepb.ImportRequest) (*nodepb.ImportStatus, error) {
	t, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}

	v := s.status(t)
	if v.GetState() == "done" {
		if v.OriginalsMayGo, v.AwaitsShares, err = s.originalsMayGo(ctx, t, v.GetRecords()); err != nil {
			s.c.Log.Warn("the copies of an import cannot be counted, so its source must stay", "import", t.id, "err", err)
		}
	}
	return v, nil
}

// Problems implements [nodepb.ImportsServer].
func (s Server) Problems(ctx context.Context, req *nodepb.ListImportProblemsRequest) (*nodepb.ListImportProblemsReply, error) {
	t, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	p := t.current()
	if kept := p.Outcome.Final; kept != nil && len(kept.Problems) == 0 {
		return &nodepb.ListImportProblemsReply{}, nil
	}
	if !p.planned() {
		return nil, p.errNoPlan()
	}

	reply, err := p.plan.Problems(req)
	if err != nil {
		return nil, err
	}

	if err := s.nameRegistered(ctx, t, reply.GetProblems()); err != nil { // their rows and records still say which they are
		s.c.Log.Warn("changed items of an import are listed without their titles", "import", t.id, "err", err)
	}
	if err := s.addValues(ctx, t, reply.GetProblems(), req.GetWithChanges()); err != nil {
		s.c.Log.Warn("changed items of an import are listed without their values", "import", t.id, "err", err)
	}
	for _, problem := range reply.GetProblems() {
		problem.Damaged, problem.SealedChange = damageOf(problem) != "", nil
	}
	return reply, nil
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Imports_Start_FullMethodName:          call.CheckOf(s.CheckStart),
		nodepb.Imports_Answer_FullMethodName:         call.CheckOf(s.CheckAnswer),
		nodepb.ImportChecks_Cancel_FullMethodName:    call.CheckOf(s.CheckCancel),
		nodepb.ImportChanges_TakeOver_FullMethodName: call.CheckOf(s.CheckTakeOver),
	}
}

var errPlanChanged = message.New("imports.plan_changed").Wrap(rpc.ErrState)

// CheckStart refuses a request that would not tell the second officer the truth. Answers may change the sums before the approval.
func (s *Service) CheckStart(ctx context.Context, req *nodepb.StartImportRequest) error {
	t, err := s.toStart(ctx, req)
	if err != nil {
		return err
	}
	if !proto.Equal(req.GetSums(), s.status(t).GetSums()) {
		return errPlanChanged
	}
	return s.c.Ingest.MayImport()
}

func (s *Service) toStart(ctx context.Context, req *nodepb.StartImportRequest) (*task, error) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if t.current().hasOldPlan() {
		return nil, errOldPlan
	}
	if settings := t.current().Settings; req.GetPlan() != plan.Digest() || req.GetName() != settings.GetName() || req.GetFolder() != settings.GetFolder() {
		return nil, errPlanChanged
	}
	if err := checkLimits(req.GetLimits()); err != nil {
		return nil, err
	}
	return t, s.checkApproval(ctx, t, plan, req)
}

func checkLimits(l *nodepb.ImportLimits) error {
	if rate := l.GetBytesPerSecond(); hoursADay(l.GetHours()) == 0 || rate != 0 && rate < minRate {
		return message.New("imports.limits", "n", fmt.Sprint(minRate)).Wrap(rpc.ErrInvalid)
	}
	return nil
}

// Start implements [nodepb.ImportsServer].
func (s Server) Start(ctx context.Context, req *nodepb.StartImportRequest) (*nodepb.ImportStatus, error) {
	t, err := s.toStart(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := s.c.Units.EnterArchive(ctx); err != nil {
		return nil, err
	}
	caller := rpc.CallerOf(ctx).Subject
	word := approval{Plan: req.GetPlan(), Actor: caller.String(), At: time.Now(), OCR: new(s.c.Node.Viewer.Tesseract != "")}
	if word.MissingKeys, err = s.missingKeys(); err != nil {
		return nil, err
	}
	for _, name := range []string{caller.Account, call.Approver(ctx)} {
		if a, _ := s.c.Accounts.Get(name); name != "" {
			word.Names = append(word.Names, cmp.Or(a.FullName, name))
		}
	}
	return s.limit(t, req.GetLimits(), func(st *state) { st.Approval = word })
}

// Limit implements [nodepb.ImportsServer].
func (s Server) Limit(ctx context.Context, req *nodepb.LimitImportRequest) (*nodepb.ImportStatus, error) {
	t, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if err := checkLimits(req.GetLimits()); err != nil {
		return nil, err
	}
	return s.limit(t, cmp.Or(req.GetLimits(), &nodepb.ImportLimits{}), func(*state) {})
}

// limit stores limits, unless they are nil, with another change. A pause gives up the records in flight, so the source can be unmounted.
func (s *Service) limit(t *task, limits *nodepb.ImportLimits, change func(*state)) (*nodepb.ImportStatus, error) {
	err := t.update(func(st *state) {
		st.Limits = cmp.Or(proto.CloneOf(limits), st.Limits)
		change(st)
	})
	if err != nil {
		return nil, err
	}
	t.note(func(p *progress) {
		if p.Limits.GetPaused() && p.planned() {
			p.why, p.stalledAt = nil, time.Time{}
			t.stopLocked()
		}
	})
	defer s.wake()
	return s.status(t), nil
}

// Discard implements [nodepb.ImportsServer]. A record that is accepted already is still registered.
func (s Server) Discard(ctx context.Context, req *nodepb.ImportRequest) (*nodepb.DiscardImportReply, error) {
	t, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	defer s.wake()
	return &nodepb.DiscardImportReply{}, t.hold(ctx, func() (err error) {
		if err := s.mayDiscard(ctx, t); err != nil {
			return err
		}

		t.note(func(p *progress) {
			err = os.RemoveAll(t.file().Path) // after a crash the next start removes the rest
			p.discarded = err == nil
		})
		if err != nil {
			return err
		}
		s.mu.Lock()
		delete(s.tasks, t.id)
		s.mu.Unlock()
		return errors.Join(t.closePlan(), os.RemoveAll(t.dir), durable.SyncDir(filepath.Dir(t.dir)))
	})
}
