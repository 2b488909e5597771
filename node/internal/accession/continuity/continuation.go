package continuity

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Continuation is what the lines of one record continue.
type Continuation struct {
	Lines []*item.Item // as they are stated, in the order of the list
	Pairs []Pair
	// Amended are the items of the record that is amended, but for destroyed ones.
	Amended []*Earlier
	// Uncompared says why the lines of an amendment could not be compared. It then has no pairs.
	Uncompared error

	isAmendment bool
	record      *registrypb.Record // nil before the registration
	label       itemlist.Label     // of the whole record
}

// arrival is a record whose lines are to be linked.
type arrival struct {
	batch, unit string
	amends      *registrypb.Record
	lines       func() ([]*item.Item, error)
	confirmed   bool // see [match]
	whole       bool // it stands for the whole, so it is only compared
}

// HasItems reports whether the lines of a submission's record can continue items. A version of a series and an annual report stand for
// the whole, and renditions have their items.
func HasItems(sub *intake.Submission, record int) bool {
	r := &sub.Records[record]
	return sub.Series == "" && r.Report == 0 && (r.Amends != "" || r.Converts == "" && !recordinfo.IsScan(sub.Batch))
}

// Submitted returns the continuation of a record in the quarantine. Any amendment has one, although not each is linked.
// With confirmed, an officer has said that its unsure pairs are right.
func (s *Service) Submitted(ctx context.Context, id digest.Digest, sub *intake.Submission, record int, confirmed bool) (*Continuation, error) {
	r := &sub.Records[record]
	c := &Continuation{isAmendment: r.Amends != "", label: itemlist.RecordLabel(r.Label())}
	if !HasItems(sub, record) && r.Amends == "" {
		return c, nil
	}

	a := arrival{batch: sub.Batch, unit: sub.Registrant, confirmed: confirmed, whole: !HasItems(sub, record)}
	if r.Amends != "" {
		var err error
		if a.amends, err = s.c.Ledger.State().RecordByNumber(r.Amends); err != nil {
			return nil, err
		}
	}
	a.lines = sync.OnceValues(func() ([]*item.Item, error) { return s.SubmittedLines(ctx, id, sub, record) })
	if recordinfo.IsRemainder(sub.Batch) {
		return c, s.pairRemainder(ctx, a, sub, c)
	}
	return c, s.decide(ctx, a, c)
}

// SubmittedLines returns the items of a record in the quarantine.
func (s *Service) SubmittedLines(ctx context.Context, id digest.Digest, sub *intake.Submission, record int) (lines []*item.Item, _ error) {
	unit, _ := s.c.Ledger.State().Unit(sub.Registrant) // it only supplies a default
	origin := itemlist.Origin{UnitFonds: unit.GetFonds(), Imported: recordinfo.IsImport(sub.Batch)}
	open := func(path string) (io.ReadCloser, error) { return s.c.Quarantine.Open(id, record, path) }
	err := itemlist.Preview(ctx, &sub.Records[record], origin, open, func(it *item.Item) { lines = append(lines, it) })
	return lines, err
}

// decide is the one function that says which items some lines continue. A list that cannot be read holds up no amendment, since that is
// how a damaged record is replaced.
func (s *Service) decide(ctx context.Context, a arrival, c *Continuation) error {
	err := s.pairLines(ctx, a, c)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil && a.amends != nil {
		c.Pairs, c.Amended, c.Uncompared = nil, nil, err
		return nil
	}
	if err != nil {
		return fmt.Errorf("find the earlier versions of its items: %w", err)
	}
	return nil
}

func (s *Service) pairLines(ctx context.Context, a arrival, c *Continuation) error {
	records, err := s.candidates(ctx, a)
	if err != nil || len(records) == 0 {
		return err
	}
	if c.Lines, err = a.lines(); err != nil {
		return err
	}

	lineage := s.c.Ledger.State().Lineage()
	var earlier []*Earlier
	for _, rec := range records {
		items, err := s.itemsOf(ctx, rec)
		if isAmended := rec == a.amends; err != nil && (isAmended || !itemlist.IsGone(err)) {
			return err
		}

		for _, e := range items {
			if a.whole {
				e.work = nil
			}
			isOwn := a.amends != nil || !e.staysInForce() // only an amendment takes an item's place
			if isOwn && len(lineage.Later(e.Version)) == 0 && !lineage.Undone(e.Version) {
				earlier = append(earlier, e)
			}
			if rec == a.amends && e.isAmended() {
				c.Amended = append(c.Amended, e)
			}
		}
	}

	restricts := func(e *Earlier, line *item.Item) bool { return e.restricts(lineage, line) }
	c.Pairs = match(marker{s.c.SourceOf(a.batch)}, c.Lines, earlier, a.confirmed || a.whole, restricts)
	return lineage.Err()
}

// restricts reports whether an item is closed further or kept longer than a line would be by itself, or was destroyed.
func (e *Earlier) restricts(lineage *registry.Lineage, line *item.Item) bool {
	closed, extended, _ := e.compare(line)
	return closed || extended || e.Destroyed() || lineage.KeptUntil(e.Version) != 0 || lineage.Held(e.Version)
}

// compare reports whether an item has a stricter label or a longer term than a line states, and whether the line has a stricter label.
func (e *Earlier) compare(line *item.Item) (closed, extended, tightened bool) {
	for _, w := range e.work {
		closed = closed || w.Label.StricterThan(itemlist.LabelOf(line))
		extended = extended || w.Term != nil && w.Term.LongerThan(itemlist.TermOf(line))
		tightened = itemlist.LabelOf(line).StricterThan(w.Label)
	}
	return closed, extended, tightened
}

// Registered returns the continuation of a registered amendment: by its links, or else as its links would be decided now.
func (s *Service) Registered(ctx context.Context, rec *registrypb.Record) (*Continuation, error) {
	state := s.c.Ledger.State()
	amended, err := state.RecordBySeq(rec.GetContent().GetAmendment().GetSeq())
	if err != nil {
		return nil, err
	}

	hidden, _ := s.c.Keys.OpenRecord(rec) // without its keys, its lines cannot be read either
	c := &Continuation{isAmendment: true, record: rec, label: itemlist.RecordLabel(hidden.Fields[keyring.SealedLabel])}
	lines := func() (all []*item.Item, _ error) {
		err := s.c.Lists.EachArrived(ctx, rec, func(x *itemlist.Current) error {
			all = append(all, x.Registered())
			return nil
		})
		return all, err
	}
	if !rec.GetLinked() {
		return c, s.decide(ctx, arrival{amends: amended, lines: lines, whole: !registry.AwaitsLinks(rec)}, c)
	}

	if c.Lines, c.Uncompared = lines(); c.Uncompared == nil {
		c.Uncompared = s.readLinks(ctx, amended, c)
	}
	return c, ctx.Err()
}

// readLinks turns the links of a continuation's record into pairs.
func (s *Service) readLinks(ctx context.Context, amended *registrypb.Record, c *Continuation) error {
	lineage := s.c.Ledger.State().Lineage()
	lists := map[uint64][]*Earlier{}
	itemsOf := func(rec *registrypb.Record) (items []*Earlier, err error) {
		if items, read := lists[rec.GetSeq()]; read {
			return items, nil
		}
		lists[rec.GetSeq()], err = s.itemsOf(ctx, rec)
		return lists[rec.GetSeq()], err
	}

	items, err := itemsOf(amended)
	if err != nil {
		return err
	}
	c.Amended = slices.DeleteFunc(slices.Clone(items), func(e *Earlier) bool { return !e.isAmended() })

	for i := range c.Lines {
		for n, v := range lineage.Previous(registry.Version{Record: c.record, Ordinal: i + 1}) {
			items, err := itemsOf(v.Record)
			if err != nil {
				return err
			}
			if at, ok := slices.BinarySearchFunc(items, v.Ordinal, func(e *Earlier, ordinal int) int { return e.Ordinal - ordinal }); ok {
				p := Pair{Earlier: items[at], Line: i + 1, Guessed: v.Link.GetGuessed(), Replaces: v.Link.GetReplaces()}
				p.Best = p.Replaces || n == 0 && len(lineage.Later(v)) == 0
				p.Unsure = p.Guessed && p.Replaces
				c.Pairs = append(c.Pairs, p)
			}
		}
	}
	return lineage.Err()
}

// EachLine gives visit the lines that have pairs, each with these and as it is described with the work that they pass on.
func (c *Continuation) EachLine(visit func(stated, described *item.Item, pairs []Pair)) {
	for rest := c.Pairs; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Line == rest[0].Line {
			n++
		}

		var all []itemlist.Work
		for _, p := range rest[:n] {
			for _, w := range p.work {
				if p.Guessed {
					w = w.Restrictions()
				}
				all = append(all, w)
			}
		}
		stated := c.Lines[rest[0].Line-1]
		visit(stated, itemlist.Continue(c.record, c.label, stated, all...), rest[:n])
		rest = rest[n:]
	}
}

// Returns reports whether a line would bring the content of a destroyed item back.
func (p Pair) Returns(line *item.Item) bool { return p.Destroyed() && len(line.Files) > 0 }

// KeptScans returns the new scans that stay with a line's item, and whether the line has changed the same pages.
func (p Pair) KeptScans(line *item.Item) (kept itemlist.Renditions, conflict bool) {
	if p.Guessed || p.Current == nil {
		return nil, false
	}
	kept, outcome := p.Current.Beside(line.Files)
	return kept, outcome != pagemerge.Clean && !itemlist.SameContent(p.Current.SourceFiles(), line.Files)
}
