package search

import (
	"cmp"
	"context"
	"errors"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/registrypb"
)

// A secrecy mark that OCR finds after registration withholds its item until an officer has cleared it. The index takes the question at
// once, which needs no quorum. Then it becomes an event of the record, as each answer is, so that it outlives the index and the node.

// markEvent is the value of such an event.
type markEvent struct {
	State string           `json:"state"`
	Item  int              `json:"item"` // ordinal
	Marks []itemindex.Mark `json:"marks"`
}

// States of a markEvent. They are stored: add, never rename.
const (
	stateOpen      = "open"
	stateCleared   = "cleared"
	stateConfirmed = "confirmed"
)

// questions returns by ordinal what the registry and some known questions say of a record's items. Those that are cleared have no marks.
func (s *Service) questions(seq uint64, known []itemindex.Question) (map[int]itemindex.Question, error) {
	all, cleared := map[int]itemindex.Question{}, map[int]map[itemindex.Place]bool{}
	merge := func(ordinal int, marks []itemindex.Mark, atMillis int64) itemindex.Question {
		q := all[ordinal]
		q.Record, q.Ordinal, q.SinceMillis = seq, ordinal, cmp.Or(q.SinceMillis, atMillis)
		for _, m := range marks {
			if !slices.ContainsFunc(q.Marks, func(other itemindex.Mark) bool { return other.Place == m.Place }) {
				q.Marks = append(q.Marks, m)
			}
		}
		q.Marks = slices.DeleteFunc(q.Marks, func(m itemindex.Mark) bool { return cleared[ordinal][m.Place] })
		return q
	}
	var failed error
	err := s.events.Each(seq, func(e *registrypb.Event, v *markEvent, unopened error) {
		if unopened != nil { // it may withhold any item
			if !s.ofConfirmedBreakIn(e) {
				failed = unopened
			}
			return
		}
		if cleared[v.Item] == nil {
			cleared[v.Item] = map[itemindex.Place]bool{}
		}
		for _, m := range v.Marks {
			if v.State != stateOpen { // an answer can overtake its question
				cleared[v.Item][m.Place] = v.State == stateCleared
			}
		}
		q := merge(v.Item, v.Marks, e.GetAtMillis())
		q.Registered = len(q.Marks) > 0
		q.Confirmed = q.Registered && (q.Confirmed || v.State == stateConfirmed)
		all[v.Item] = q
	})
	for _, q := range known {
		all[q.Ordinal] = merge(q.Ordinal, q.Marks, q.SinceMillis)
	}
	return all, errors.Join(err, failed)
}

// ofConfirmedBreakIn reports whether officers have had an event on the list of a break-in. If it is sealed to the thief's key, it then counts
// for nothing: an item that it has cleared stays withheld, and OCR asks its question again.
func (s *Service) ofConfirmedBreakIn(e *registrypb.Event) bool {
	all, _ := s.cfg.Ledger.State().BreakIns(s.cfg.Centre) // without them the event withholds
	return slices.ContainsFunc(all, func(b *registrypb.BreakIn) bool { return b.GetConfirmedAtMillis() != 0 && registry.EventDuring(b, e) })
}

// settle brings the index's questions about a record up to date with the registry and with marks that were just found, and returns them.
func (s *Service) settle(ctx context.Context, seq uint64, found ...itemindex.Question) (map[int]itemindex.Question, error) {
	s.settling.Lock()
	defer s.settling.Unlock()
	indexed, err := s.cfg.Index.QuestionsOf(ctx, seq)
	if err != nil {
		return nil, err
	}
	all, err := s.questions(seq, slices.Concat(indexed, found))
	if err == nil && s.addVolumes(ctx, seq, all) != nil { // the marked items must not wait for the list
		keepVolumes(all, indexed)
		s.volumesSettled.Store(false)
	}

	for _, q := range all {
		i := slices.IndexFunc(indexed, func(old itemindex.Question) bool { return old.Ordinal == q.Ordinal })
		switch {
		case err != nil:
		case (i >= 0) != q.Withholds():
			err = s.putQuestion(ctx, q, all)
		case i >= 0 && !reflect.DeepEqual(indexed[i], q):
			err = s.cfg.Index.PutQuestion(ctx, q)
		}
	}
	return all, err
}

// register makes an event, and has the index follow it.
func (s *Service) register(ctx context.Context, seq uint64, v markEvent, by, note string) error {
	command, err := s.events.New(seq, v, by, note)
	if err == nil {
		_, err = s.cfg.Ledger.ProposeOne(ctx, command)
	}
	if err == nil {
		_, err = s.settle(ctx, seq)
	}
	return err
}

// RegisterQuestions registers some that only the index knows of, and returns how many. One mark of each is enough to withhold its item.
func (s *Service) RegisterQuestions(ctx context.Context) (int, error) {
	unsettled := s.settleVolumes(ctx)
	waiting, err := s.cfg.Index.Unregistered(ctx, listsAtOnce)
	if err != nil {
		return 0, err
	}
	for _, q := range waiting {
		now, err := s.settle(ctx, q.Record)
		if q := now[q.Ordinal]; err == nil && !q.Registered && len(q.Marks) > 0 {
			note := message.New("note.mark_open", "n", strconv.Itoa(q.Ordinal))
			err = s.register(ctx, q.Record, markEvent{stateOpen, q.Ordinal, q.Marks[:1]}, ledger.SystemActor, note.Text)
		}
		if err != nil {
			return 0, err
		}
	}
	return len(waiting), unsettled
}

// Withheld has the ordinals of a record's items that are withheld for a secrecy mark. 0 stands for all.
type Withheld map[int]bool

// Has reports whether an item is withheld.
func (w Withheld) Has(ordinal int) bool { return w[ordinal] || w[0] }

// Withheld returns those of a record of this centre. A conversion or a new scan is withheld with its original.
func (s *Service) Withheld(ctx context.Context, rec *registrypb.Record) (Withheld, error) {
	if storage.NotDestroyed(rec) != nil {
		return nil, nil
	}
	indexed, _ := s.cfg.Index.QuestionsOf(ctx, rec.GetSeq()) // an index that cannot be made, as on a full disk, must not stop restores
	all, err := s.questions(rec.GetSeq(), indexed)
	if err := errors.Join(err, ctx.Err()); err != nil {
		return nil, err
	}

	withheld := Withheld{}
	if s.addVolumes(ctx, rec.GetSeq(), all) != nil { // any item may be in the volume
		withheld[0] = true
	}
	for ordinal, q := range all {
		if q.Withholds() {
			withheld[ordinal] = true
		}
	}
	o, err := s.cfg.Lists.Original(rec)
	switch {
	case err != nil || o.Record == nil:
		return withheld, err
	case o.Scans:
		return withheld, s.withholdScans(ctx, rec, withheld)
	}
	return withheld, s.withholdConversions(ctx, o, withheld)
}

// withholdConversions withholds a whole conversion with the item or scan that it was made from. A unit's may be of any item.
func (s *Service) withholdConversions(ctx context.Context, o recordinfo.Original, withheld Withheld) error {
	source, err := s.cfg.Ledger.State().RecordBySeq(o.Files)
	if err != nil {
		return err
	}

	its, err := s.Withheld(ctx, source)
	if its.Has(o.Converted) || o.ByUnit && len(its) > 0 {
		withheld[0] = true
	}
	return err
}

// withholdScans adds the scans whose items are withheld or blocked.
func (s *Service) withholdScans(ctx context.Context, scans *registrypb.Record, withheld Withheld) error {
	lineage, known := s.cfg.Ledger.State().Lineage(), map[uint64]Withheld{}
	for i, v := range lineage.Scanned(registry.Version{Record: scans}) {
		its, read := known[v.Record.GetSeq()]
		if !read {
			var err error
			if its, err = s.Withheld(ctx, v.Record); err != nil {
				return err
			}
			known[v.Record.GetSeq()] = its
		}
		if its.Has(v.Ordinal) || registry.Blocked(v.Record) {
			withheld[i+1] = true
		}
	}
	return lineage.Err()
}

// listsScan reports whether the item of a new scan is known to be in force and not withheld. The index knows that only of the item itself.
func (s *Service) listsScan(ctx context.Context, scans *registrypb.Record, ordinal int) bool {
	withheld := Withheld{}
	if s.withholdScans(ctx, scans, withheld) != nil || withheld.Has(ordinal) {
		return false
	}
	return slices.ContainsFunc(s.cfg.Ledger.State().Lineage().Scanned(registry.Version{Record: scans, Ordinal: ordinal}), registry.Version.InForce)
}

// ask withholds an item for the marks on some pages of its file, unless an officer has cleared them.
func (r *recordFiles) ask(ctx context.Context, e *itemindex.Extraction, file int, scans ...render.Scan) error {
	q := itemindex.Question{Record: e.Record, Ordinal: e.Ordinal, SinceMillis: time.Now().UnixMilli()}
	for _, scan := range scans {
		m := itemindex.Mark{
			Place: itemindex.Place{File: file, Index: scan.Index, Page: scan.Page}, Path: e.Files[file].FullPath(), Member: scan.Member,
			Text: fournature.RecognisedMark(strings.Join(slices.Concat(scan.Lines, scan.Variants), "\n")),
		}
		if m.Text != "" && !slices.ContainsFunc(r.cleared(), func(f fournature.Finding) bool { return isAbout(f, m) }) {
			m.Member, m.Text = call.Clip(m.Member, 600), call.Clip(m.Text, 90) // an event is small
			q.Marks = append(q.Marks, m)
		}
	}
	if len(q.Marks) == 0 {
		return nil
	}
	all, err := r.settle(ctx, e.Record, q)
	if err == nil && r.askSplitVolume(ctx, all[e.Ordinal]) != nil {
		r.volumesSettled.Store(false)
	}
	return err
}

// clearedBefore returns the marks of a record that an officer cleared before its acceptance. Without its report they are asked again.
func (s *Service) clearedBefore(ctx context.Context, rec *registrypb.Record) (cleared []fournature.Finding) {
	text, err := s.cfg.Repositories.InspectionReport(ctx, rec)
	report, damaged := fournature.ParseReport(text)
	if err != nil || damaged != nil {
		return nil
	}
	for _, q := range report.Questions() {
		if q.Record == int(rec.GetOrdinal()) && q.Params["mark"] != "" && q.Answer != nil && q.Answer.Result == fournature.Pass {
			cleared = append(cleared, q.Finding)
		}
	}
	return cleared
}

// isAbout reports whether a finding of the inspection is about a mark's page. A mark that runs on from page to page has one finding:
// in a text for all pages, and in a scan for the two that are read.
func isAbout(f fournature.Finding, m itemindex.Mark) bool {
	page, inText := f.Params["page"], f.Code == "secrecy_mark_text"
	runsOn := f.Params["mark"] == m.Text && (inText || page == "1" && m.Page == 2)
	return path.Join(f.Path, f.Params["member"], f.Params["attachment"]) == path.Join(m.Path, m.Member) &&
		(page == strconv.Itoa(m.Page) || runsOn || !inText && page == "" && m.Page == 1)
}
