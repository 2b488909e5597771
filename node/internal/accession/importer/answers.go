package importer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/payload"
	"dengbei/node/logbook"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// ActionAnswer is the audit log's action for an answer about one item. Its reason is CLEARED or CONFIRMED.
const ActionAnswer = "import-answer"

const (
	maxAnswered     = 2000 // items in one call
	maxReasonLength = 500
)

// answer is what officers have said about one item.
type answer struct {
	Confirmed   bool            `json:"confirmed,omitempty"`   // it is classified
	Fingerprint []byte          `json:"fingerprint,omitempty"` // with which the plan's question was cleared
	After       []string        `json:"after,omitempty"`       // deleted records despite which it is to be imported
	Words       []ingest.Answer `json:"words,omitempty"`       // for its inspection report. One without questions is about the plan's
}

// takesAgain reports whether the item is to be imported although a record had it, or may have. A block can still be lifted.
func (a answer) takesAgain(rec *registrypb.Record) bool {
	return slices.Contains(a.After, rec.GetNumber()) && recordinfo.StandingOf(rec).Decisive().Reason != recordinfo.Blocked
}

// forgetWords deletes the officers' reasons for items that are registered or classified. They may quote the item.
func (t *task) forgetWords(settled map[importplan.Key]importplan.State) error {
	var keys []string
	answers := t.current().Answers
	for key, state := range settled {
		if (state == importplan.Done || state == importplan.Classified) && len(answers[key.String()].Words) > 0 {
			keys = append(keys, key.String())
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return t.update(func(st *state) {
		st.Answers = maps.Clone(st.Answers)
		for _, key := range keys {
			a := st.Answers[key]
			a.Words = nil
			st.Answers[key] = a
		}
	})
}

// questionParam keeps [ingest.ItemFinding.Question] in the detail of a problem until it is answered.
const questionParam = "question"

func withQuestion(why *message.Message, question string) *message.Message {
	if question == "" {
		return why
	}
	part := why.Parts[0]
	part.Params = maps.Clone(part.Params)
	part.Params[questionParam] = question
	return &message.Message{Text: why.Text, Parts: []message.Part{part}}
}

// question is an item that waits for an answer.
type question struct {
	item     *importplan.Item
	inPlan   bool     // the plan has asked about its row
	findings []string // that the inspection has asked about
	deleted  []string // numbers of records
}

func errNoQuestion(key string) error {
	return message.New("imports.no_question", "id", fmt.Sprintf("%.40s", key)).Wrap(rpc.ErrState)
}

func openQuestion(plan *importplan.Plan, name string) (q question, err error) {
	key, err := importplan.ParseKey(name)
	if err != nil {
		return q, err
	}
	if q.item, err = plan.Item(key); errors.Is(err, importplan.ErrNoItem) || err == nil && q.item.State != importplan.SetAside {
		return q, errNoQuestion(name)
	} else if err != nil {
		return q, err
	}
	err = eachProblem(plan, &nodepb.ListImportProblemsRequest{Item: key.String()}, func(p *nodepb.ImportProblem) {
		switch parts := p.GetDetailParts(); {
		case p.GetKind() == importplan.KindAfterDeletion:
			q.deleted = append(q.deleted, p.GetRecord())
		case p.GetKind() != importplan.KindQuestion:
		case len(parts) > 0 && parts[0].GetParams()[questionParam] != "":
			q.findings = append(q.findings, parts[0].GetParams()[questionParam])
		default:
			q.inPlan = true
		}
	})
	if err == nil && !q.asked() && len(q.deleted) == 0 {
		err = errNoQuestion(name)
	}
	return q, err
}

func (q question) asked() bool { return q.inPlan || len(q.findings) > 0 }

// cleared returns the earlier answer about the item with an officer's word that nothing stands in its way.
func (q question) cleared(a answer, word ingest.Answer) answer {
	if a.After = slices.Concat(a.After, q.deleted); q.inPlan {
		a.Fingerprint, a.Words = q.item.Fingerprint[:], append(slices.Clip(a.Words), word)
	}
	if word.Questions = q.findings; len(q.findings) > 0 {
		a.Words = append(slices.Clip(a.Words), word)
	}
	return a
}

// Answer implements [nodepb.ImportsServer].
func (s Server) Answer(ctx context.Context, req *nodepb.AnswerImportRequest) (*nodepb.ImportStatus, error) {
	s.answering.Lock()
	defer s.answering.Unlock()
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	next, ok := map[string]importplan.State{"cleared": importplan.Waiting, "confirmed": importplan.Classified}[req.GetAnswer()]
	reason := strings.TrimSpace(req.GetReason())
	if n := len(req.GetItems()); !ok || n == 0 || n > maxAnswered || reason == "" || utf8.RuneCountInString(reason) > maxReasonLength {
		return nil, message.New("imports.answer", "n", fmt.Sprint(maxAnswered)).Wrap(rpc.ErrInvalid)
	}
	questions := map[importplan.Key]question{}
	for _, name := range req.GetItems() {
		q, err := openQuestion(plan, name)
		if err != nil {
			return nil, err
		}
		questions[q.item.Key] = q
	}
	if err := s.answer(ctx, t, plan, questions, next, reason); err != nil {
		return nil, err
	}
	s.wake()
	return s.status(t), nil
}

// answer tells the audit log, the state and the plan, in that order. After a crash the question is still open.
func (s *Service) answer(ctx context.Context, t *task, plan *importplan.Plan, questions map[importplan.Key]question, next importplan.State,
	reason string) error {
	officer := rpc.CallerOf(ctx).Subject
	var outcomes []importplan.Outcome
	forgotten := false // a plan keeps nothing of an item that was registered
	for key, q := range questions {
		outcomes, forgotten = append(outcomes, importplan.Outcome{Key: key, State: next}), forgotten || q.item.Record != ""
		e := logbook.Entry{Action: ActionAnswer, Outcome: logbook.Done, Actor: officer.String(), Object: t.id + " " + key.String(), Reason: "CLEARED"}
		if next == importplan.Classified {
			e.Reason = "CONFIRMED"
		}
		if err := s.c.Audit(e); err != nil {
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
				answers[key.String()] = q.cleared(answers[key.String()], ingest.NewAnswer(nil, officer, reason, time.Now()))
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

// Page implements [nodepb.ImportsServer].
func (s Server) Page(ctx context.Context, req *nodepb.ImportPageRequest) (*nodepb.FilePageReply, error) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	q, err := openQuestion(plan, req.GetItem())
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
