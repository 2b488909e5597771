package importer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/payload"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// ActionAnswer is the audit log's action for an answer about one item. Its reason is CLEARED, CONFIRMED, DAMAGED or SAME.
const ActionAnswer = "import-answer"

const (
	maxAnswered     = 2000 // items in one call
	maxReasonLength = 500
)

// answer is what officers have said about one item.
type answer struct {
	Confirmed   bool            `json:"confirmed,omitempty"`   // it is classified
	Fingerprint []byte          `json:"fingerprint,omitempty"` // with which the plan's question was cleared
	After       []string        `json:"after,omitempty"`       // cancelled records despite which it is to be imported
	Released    []string        `json:"released,omitempty"`    // by two officers: destroyed or purged records, and IDs of exclusions that confirm it
	Cleared     []string        `json:"cleared,omitempty"`     // IDs of exclusions that ask about it, and ownFindings
	Same        string          `json:"same,omitempty"`        // ID of the registered item that it is
	Unlike      []string        `json:"unlike,omitempty"`      // IDs of registered items that it only resembles
	Words       []ingest.Answer `json:"words,omitempty"`       // for its inspection report. One without questions is about the plan's
}

// ownFindings stands for the exclusion that the inspection's questions about the item have made.
const ownFindings = "findings"

// takesAgain reports whether the item is to be imported although a record had it, or may have. A block can still be lifted.
func (a answer) takesAgain(rec *registrypb.Record) bool {
	if rec.GetPurgedAtMillis() != 0 || rec.GetDestroyedAtMillis() != 0 {
		return slices.Contains(a.Released, rec.GetNumber())
	}
	return !registry.Blocked(rec) && slices.Contains(a.After, rec.GetNumber())
}

// clearsOwn reports whether the answer covers a question that the registry has under the item's own code.
func (a answer) clearsOwn(x *registrypb.Exclusion, now importplan.Fingerprint) bool {
	switch {
	case slices.Contains(a.Cleared, idOf(x)):
		return true
	case x.GetReason() == registrypb.Exclusion_ROW_QUESTION:
		return bytes.Equal(a.Fingerprint, now[:])
	}
	return slices.Contains(a.Cleared, ownFindings)
}

// earlierReason takes the place of an officer's reason, which the inspection report of the item's first record has.
const earlierReason = "沿用此前导入时的答复，理由见原登记的检测报告"

// forgetWords deletes the officers' reasons for items that are registered or classified. They may quote the item. The answers about a
// registered one stay, for the case that it is cancelled and imported again.
func (t *task) forgetWords(settled map[importplan.Key]importplan.State) error {
	registered := map[string]bool{} // by the key of each item with words
	answers := t.current().Answers
	for key, state := range settled {
		if (state == importplan.Done || state == importplan.Classified) && len(answers[key.String()].Words) > 0 {
			registered[key.String()] = state == importplan.Done
		}
	}
	if len(registered) == 0 {
		return nil
	}
	return t.update(func(st *state) {
		st.Answers = maps.Clone(st.Answers)
		for key := range registered {
			a := st.Answers[key]
			if a.Words = slices.Clone(a.Words); !registered[key] {
				a.Words = nil
			}
			for i := range a.Words {
				a.Words[i].Word.Reason = earlierReason
			}
			st.Answers[key] = a
		}
	})
}

// detailOf returns why an item is set aside for a finding, with what the answer needs.
func detailOf(f ingest.ItemFinding) *message.Message {
	if f.Question == "" {
		return f.Why
	}

	why := withParam(f.Why, questionParam, f.Question)
	if !f.Suspects {
		return withParam(why, unreadParam, "true")
	}
	return why
}

// question is an item that waits for an answer.
type question struct {
	item     *importplan.Item
	inPlan   bool     // the plan has asked about its row
	findings []string // that the inspection has asked about
	earlier  []string // IDs of the exclusions that ask about it
	deleted  []string // numbers of cancelled records
	alike    string   // ID of a registered item that it may be
	keptOut  []keptOut
	damage   []string // findings, as [damageOf] names them
	row      uint32   // with damage
}

func errNoQuestion(key string) error {
	return message.New("imports.no_question", "id", fmt.Sprintf("%.40s", key)).Wrap(rpc.ErrState)
}

func (s *Service) openQuestion(plan *importplan.Plan, name string) (q question, err error) {
	key, err := importplan.ParseKey(name)
	if err != nil {
		return q, err
	}
	if q.item, err = plan.Item(key); errors.Is(err, importplan.ErrNoItem) || err == nil && q.item.State != importplan.SetAside && q.item.State != importplan.Classified {
		return q, errNoQuestion(name)
	} else if err != nil {
		return q, err
	}

	var problems []*nodepb.ImportProblem
	err = eachProblem(plan, &nodepb.ListImportProblemsRequest{Item: key.String()}, func(p *nodepb.ImportProblem) { problems = append(problems, p) })
	for _, p := range problems {
		err = errors.Join(err, s.addProblem(&q, p))
	}
	if err == nil && !q.asked() && q.alike == "" && len(q.deleted)+len(q.keptOut)+len(q.damage) == 0 {
		err = errNoQuestion(name)
	}
	return q, err
}

func (s *Service) addProblem(q *question, p *nodepb.ImportProblem) error {
	switch id := paramOf(p, exclusionParam); {
	case p.GetKind() == importplan.KindAfterDeletion:
		return s.addDeleted(q, p)
	case p.GetKind() == importplan.KindAlike:
		q.alike = paramOf(p, "item")
	case p.GetKind() == importplan.KindClassified && id != "":
		q.keptOut = append(q.keptOut, keptOut{release: id, date: paramOf(p, "date"), row: p.GetRow()})
	case damageOf(p) != "":
		q.damage, q.row = append(q.damage, damageOf(p)), p.GetRow()
	case p.GetKind() != importplan.KindQuestion:
	case id != "":
		q.earlier = append(q.earlier, id)
	case paramOf(p, questionParam) != "":
		q.findings = append(q.findings, paramOf(p, questionParam))
	default:
		q.inPlan = true
	}
	return nil
}

func (s *Service) addDeleted(q *question, p *nodepb.ImportProblem) error {
	rec, err := s.c.Ledger.State().RecordByNumber(p.GetRecord())
	switch number := p.GetRecord(); {
	case err != nil:
		return err
	case paramOf(p, withheldParam) != "":
		return errWithheld(number).Wrap(rpc.ErrState)
	case rec.GetPurgedAtMillis() != 0:
		q.keptOut = append(q.keptOut, keptOut{release: number, record: number, date: exclusion.DateOf(rec.GetPurgedAtMillis()), row: p.GetRow()})
	case registry.Blocked(rec):
		return message.New("imports.blocked", "record", number).Wrap(rpc.ErrState)
	case paramOf(p, "destroyed") != "", rec.GetDestroyedAtMillis() != 0:
		date := cmp.Or(paramOf(p, "destroyed"), exclusion.DateOf(rec.GetDestroyedAtMillis()))
		q.keptOut = append(q.keptOut, keptOut{release: number, destroyed: number, date: date, row: p.GetRow()})
	default:
		q.deleted = append(q.deleted, number)
	}
	return nil
}

func (q question) asked() bool { return q.inPlan || len(q.findings)+len(q.earlier) > 0 }

// cleared returns the earlier answer about the item with the officers' word that nothing stands in its way. With same, it is
// the registered item that it resembles.
func (q question) cleared(a answer, word ingest.Answer, same bool) answer {
	if same {
		a.Same = q.alike
	} else if q.alike != "" {
		a.Unlike = append(slices.Clip(a.Unlike), q.alike)
	}

	a.After, a.Cleared = slices.Concat(a.After, q.deleted), slices.Concat(a.Cleared, q.earlier)
	for _, k := range q.keptOut {
		a.Released = append(slices.Clip(a.Released), k.release)
	}

	if q.inPlan {
		a.Fingerprint, a.Words = q.item.Fingerprint[:], append(slices.Clip(a.Words), word)
	}
	if word.Questions = q.findings; len(q.findings) > 0 {
		a.Words, a.Cleared = append(slices.Clip(a.Words), word), append(a.Cleared, ownFindings)
	}
	if word.Questions = q.damage; len(q.damage) > 0 {
		a.Words = append(slices.Clip(a.Words), word)
	}
	return a
}

// Answer implements [nodepb.ImportsServer].
func (s Server) Answer(ctx context.Context, req *nodepb.AnswerImportRequest) (*nodepb.ImportStatus, error) {
	s.answering.Lock()
	defer s.answering.Unlock()
	t, plan, questions, err := s.toAnswer(ctx, req)
	if err != nil {
		return nil, err
	}

	if err := s.answer(ctx, t, plan, questions, req); err != nil {
		return nil, err
	}
	s.wake()
	return s.status(t), nil
}

// answerSame says that rows are the registered items that they resemble.
const answerSame = "same"

func answerStates() map[string]importplan.State {
	return map[string]importplan.State{"cleared": importplan.Waiting, answerSame: importplan.Waiting, "confirmed": importplan.Classified}
}

// toAnswer returns the questions of a request, if it may be carried out.
func (s *Service) toAnswer(ctx context.Context, req *nodepb.AnswerImportRequest) (*task, *importplan.Plan, map[importplan.Key]question, error) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, nil, nil, err
	}

	next, ok := answerStates()[req.GetAnswer()]
	if reason := strings.TrimSpace(req.GetReason()); !ok || reason == "" || utf8.RuneCountInString(reason) > maxReasonLength {
		return nil, nil, nil, errAnswer
	}
	questions, err := s.openQuestions(plan, req.GetItems())
	if err != nil {
		return nil, nil, nil, err
	}
	for key, q := range questions {
		if req.GetAnswer() == answerSame && q.alike == "" {
			return nil, nil, nil, errNoQuestion(key.String())
		}
	}
	return t, plan, questions, checkKeptOut(req.GetKeptOut(), questions, next)
}

var errAnswer = message.New("imports.answer", "n", fmt.Sprint(maxAnswered)).Wrap(rpc.ErrInvalid)

func (s *Service) openQuestions(plan *importplan.Plan, names []string) (map[importplan.Key]question, error) {
	if len(names) == 0 || len(names) > maxAnswered {
		return nil, errAnswer
	}

	questions := map[importplan.Key]question{}
	for _, name := range names {
		q, err := s.openQuestion(plan, name)
		if err != nil {
			return nil, err
		}
		questions[q.item.Key] = q
	}
	return questions, nil
}

// answer tells the audit log, the registry, the state and the plan, in that order. After a crash the question is still open.
func (s *Service) answer(ctx context.Context, t *task, plan *importplan.Plan, questions map[importplan.Key]question, req *nodepb.AnswerImportRequest) error {
	next, same := answerStates()[req.GetAnswer()], req.GetAnswer() == answerSame
	officer := rpc.CallerOf(ctx).Subject
	word := ingest.NewAnswer(nil, officer, strings.TrimSpace(req.GetReason()), time.Now())
	if approver := call.Approver(ctx); approver != "" {
		word.Approver = call.AccountOf(identity.Subject{Account: approver, Code: officer.Code})
	} else if damageIn(questions) != nil {
		return fmt.Errorf("take in damaged items of import %s without a second officer: %w", t.id, rpc.ErrDenied)
	}

	var outcomes []importplan.Outcome
	forgotten := false // a plan keeps nothing of an item that was registered or is classified
	for key, q := range questions {
		outcomes = append(outcomes, importplan.Outcome{Key: key, State: next})
		forgotten = forgotten || q.item.Record != "" || q.item.State == importplan.Classified || q.item.NeedsOthers()
		e := logbook.Entry{Action: ActionAnswer, Outcome: logbook.Done, Actor: officer.String(), Object: t.id + " " + key.String(), Reason: "CLEARED"}
		if next == importplan.Classified {
			e.Reason = "CONFIRMED"
		} else if len(q.damage) > 0 {
			e.Reason = "DAMAGED"
		} else if same {
			e.Reason, e.Object = "SAME", e.Object+" "+q.alike
		}
		if err := s.c.Audit(e); err != nil {
			return err
		}
	}
	if next == importplan.Classified {
		if err := s.excludeConfirmed(ctx, t, plan, outcomes); err != nil {
			return err
		}
	}

	store := func(st *state) {
		answers := map[string]answer{}
		maps.Copy(answers, st.Answers)
		for key, q := range questions {
			if next == importplan.Classified {
				answers[key.String()] = answer{Confirmed: true}
			} else {
				answers[key.String()] = q.cleared(answers[key.String()], word, same)
			}
		}
		st.Answers = answers
	}
	if forgotten && next == importplan.Waiting {
		return t.replan(store)
	}
	if err := t.update(store); err != nil {
		return err
	}
	return plan.Settle(outcomes)
}

// excludeConfirmed registers the items of some outcomes, and gives each the problem by which two officers can still let it in.
func (s *Service) excludeConfirmed(ctx context.Context, t *task, plan *importplan.Plan, outcomes []importplan.Outcome) error {
	items := make([]exclusion.Item, len(outcomes))
	for i, o := range outcomes {
		items[i] = exclusion.Item{Key: o.Key, Reason: registrypb.Exclusion_CONFIRMED}
	}
	if err := s.excludeWithFiles(ctx, t, plan, items); err != nil {
		return err
	}

	view, err := s.c.Exclusions.View()
	if err != nil {
		return err
	}
	for i := range outcomes {
		all, err := view.OfItem(outcomes[i].Key, "")
		all = slices.DeleteFunc(all, func(x *registrypb.Exclusion) bool { return x.GetReason() != registrypb.Exclusion_CONFIRMED })
		if err == nil && len(all) > 0 {
			outcomes[i], err = s.keptOutcome(outcomes[i].Key, all, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Page implements [nodepb.ImportsServer].
func (s Server) Page(ctx context.Context, req *nodepb.ImportPageRequest) (*nodepb.FilePageReply, error) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	if waits(plan, req.GetItem()) {
		return s.examplePage(ctx, t, req)
	}
	q, err := s.openQuestion(plan, req.GetItem())
	if err != nil {
		return nil, err
	}
	if !q.asked() { // it may be what was purged
		return nil, errNoQuestion(req.GetItem())
	}
	source, err := s.openSource(ctx, t.current().Settings)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	files := payload.Quarantined(ctx, func(name string) (payload.QuarantinedFile, error) {
		if !slices.ContainsFunc(q.item.Files, func(f importplan.File) bool { return f.Path == name }) {
			return nil, fs.ErrNotExist
		}
		return source.Open(ctx, name)
	}, s.c.Node.Path())
	ordinal := slices.IndexFunc(q.item.Files, func(f importplan.File) bool { return strings.HasPrefix(req.GetPath()+"/", f.Path+"/") })
	return s.c.Viewer.PageOf(ctx, files, req, "import "+t.id+" item "+q.item.Key.String(), ordinal+1)
}
