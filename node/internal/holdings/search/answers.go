package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const (
	shownQuestions = 100
	marksAtOnce    = 200 // an answer to so many fits into an event
)

func markID(m itemindex.Mark) string {
	if m.Of != "" {
		return m.Of
	}
	return fmt.Sprintf("%d.%d.%d", m.File, m.Index, m.Page)
}

// answers reports whether a caller of this centre is one who answers for marks.
func answers(caller identity.Peer) bool {
	return caller.Limits.None() && access.Allowed(nodepb.FullText_Answer_FullMethodName, caller.Subject.Roles)
}

// questionAbout returns that about an item, which has no marks if the item is not withheld.
func (s *Service) questionAbout(ctx context.Context, text string) (q itemindex.Question, rec *registrypb.Record, _ error) {
	id, err := item.ParseID(text)
	if err != nil {
		return q, nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	id = recordinfo.PresentID(s.cfg.Ledger.State(), id)
	if rec, err = s.cfg.Ledger.State().RecordByNumber(id.Record); err != nil {
		return q, nil, err
	}
	if storage.NotDestroyed(rec) != nil || !s.cfg.Ledger.State().Keeps(s.cfg.Centre, rec) {
		return q, rec, nil
	}
	all, err := s.settle(ctx, rec.GetSeq())
	return all[id.Ordinal], rec, err
}

// listWithheld returns the withheld items, or one of them with all its marks.
func (s *Service) listWithheld(ctx context.Context, only string) (views []*nodepb.WithheldItem, _ error) {
	all, err := s.firstQuestions(ctx)
	shown := 1
	if only != "" {
		all, shown = make([]itemindex.Question, 1), marksAtOnce
		all[0], _, err = s.questionAbout(ctx, only)
	}
	for i := 0; i < min(len(all), shownQuestions) && err == nil && len(all[i].Marks) > 0; i++ {
		q := all[i]
		v := &nodepb.WithheldItem{Confirmed: q.Confirmed, SinceMillis: q.SinceMillis}
		for _, m := range q.Marks[:min(len(q.Marks), shown)] {
			v.Marks = append(v.Marks, &nodepb.FoundMark{Id: markID(m), Path: m.Path, Member: m.Member, Page: uint32(m.Page), Text: m.Text})
		}
		known, unindexed := s.cfg.Index.Item(ctx, q.Record, q.Ordinal)
		if unindexed == nil && known.ID.Record == "" {
			known = s.accompanying(ctx, q)
		}
		v.Id, v.Title = known.ID.String(), call.Clip(known.Item.Title, 150)
		if err = unindexed; known.ID.Record != "" {
			views = append(views, v)
		}
	}
	return views, err
}

// accompanying returns the file that a question is about, if that belongs to no item. The index has no such files, but a restore for a
// reader searches them.
func (s *Service) accompanying(ctx context.Context, q itemindex.Question) itemindex.Known {
	rec, err := s.cfg.Ledger.State().RecordBySeq(q.Record)
	if err != nil || storage.NotDestroyed(rec) != nil {
		return itemindex.Known{}
	}

	found, _ := s.cfg.Lists.FindCurrent(ctx, rec, q.Ordinal) // a missing list is a task of its own
	if len(found) == 0 || !found[0].Item.Accompanying {
		return itemindex.Known{}
	}
	return itemindex.Known{ID: found[0].ID, Item: *found[0].Item}
}

func (s *Service) firstQuestions(ctx context.Context) ([]itemindex.Question, error) {
	open, errOpen := s.cfg.Index.Questions(ctx, false, shownQuestions)
	confirmed, err := s.cfg.Index.Questions(ctx, true, shownQuestions)
	return append(open, confirmed...), errors.Join(errOpen, err)
}

// Answer implements [nodepb.FullTextServer].
func (s FullTextServer) Answer(ctx context.Context, req *nodepb.AnswerMarksRequest) (*nodepb.FullTextStatus, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	reason := strings.TrimSpace(req.GetReason())
	if req.GetAnswer() != stateCleared && req.GetAnswer() != stateConfirmed || reason == "" || len(reason) > 900 {
		return nil, message.New("mark.answer").Wrap(rpc.ErrInvalid)
	}
	q, rec, err := s.questionAbout(ctx, req.GetItem())
	if err != nil {
		return nil, err
	}
	v := markEvent{State: req.GetAnswer(), Item: q.Ordinal}
	for _, m := range q.Marks[:min(len(q.Marks), marksAtOnce)] {
		if slices.Contains(req.GetMarks(), markID(m)) {
			v.Marks = append(v.Marks, m)
		}
	}
	if len(v.Marks) == 0 {
		return nil, message.New("mark.not_open", "item", req.GetItem()).Wrap(rpc.ErrState)
	}
	note := message.New("note.mark_cleared", "n", strconv.Itoa(q.Ordinal))
	if v.State == stateConfirmed {
		note, v.Marks = message.New("note.mark_confirmed", "n", strconv.Itoa(q.Ordinal)), v.Marks[:1]
	} else {
		for i, m := range v.Marks {
			v.Marks[i] = itemindex.Mark{Place: m.Place}
		}
	}

	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	if err := s.register(ctx, rec.GetSeq(), v, by, note.Text+": "+reason); err != nil {
		return nil, err
	}
	if v.State == stateCleared {
		if err := s.clearSplitVolume(ctx, q, v.Marks, by, reason); err != nil {
			s.cfg.Log.Warn("other items of the volume still wait for an answer", "item", req.GetItem(), "err", err)
		}
	}
	return s.Show(ctx, &nodepb.ShowFullTextRequest{})
}

// MayLook returns nil if the caller answers for marks, and a page is of a withheld item's file that has one. Of a trade secret and
// of a shared file it takes the marked page itself.
func (s *Service) MayLook(ctx context.Context, req *nodepb.RecordPageRequest) error {
	refusal := message.New("mark.not_open", "item", call.Clip(req.GetWithheldItem(), 60)).Wrap(rpc.ErrDenied)
	if !answers(rpc.CallerOf(ctx)) {
		return refusal
	}
	q, rec, err := s.questionAbout(ctx, req.GetWithheldItem())
	if err != nil {
		return err
	}
	known, err := s.cfg.Index.Item(ctx, q.Record, q.Ordinal)
	if err != nil || rec.GetNumber() != req.GetNumber() || known.ID.Record == "" {
		return errors.Join(err, refusal)
	}
	ifCleared := s.caller(ctx, nil).Decide(visibility.Of(rec, q.Ordinal, &known.Item))
	for _, m := range q.Marks {
		isFile := req.GetPath() == m.Path || req.GetPath() == m.Path+"/"+m.Member
		if isFile && (int(max(req.GetPage(), 1)) == m.Page || ifCleared.Allows(visibility.Content) && !s.isShared(ctx, rec, m.Path)) {
			return nil
		}
	}
	return refusal
}

// Due reminds of the items that wait for an answer, and of those that were confirmed until their records are blocked.
func (s *Service) Due(ctx context.Context) (items []*nodepb.DueItem, _ error) {
	if !answers(rpc.CallerOf(ctx)) {
		return nil, nil
	}
	all, err := s.listWithheld(ctx, "")
	for _, v := range all {
		due := &nodepb.DueItem{Kind: "mark", Subject: v.GetId(), Title: v.GetTitle(), SinceMillis: v.GetSinceMillis()}
		text := message.New("due.mark")
		if v.GetConfirmed() {
			due.Kind, text = "classified", message.New("due.classified")
		}
		items = append(items, call.Remind(due, text))
	}
	return items, err
}
