package conversion

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/render"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Earlier rules of comparison let through results with changed values or without a part of the original. Each result is compared once more under
// the present rules. A difference is registered as an event, so the mark survives a recovery. The progress file only saves work: without it
// all is repeated.

// comparisonRules is the version of [render.Compare] and the readers. Raise it when they find differences that they used to miss.
const comparisonRules = "2"

// rulesClause stands in a note before the original's digest. Notes of releases 0.2 and 0.3 have none.
const rulesClause = "比对规则第 " + comparisonRules + " 版；"

// noteEnd matches the present rules if a note names them, the original's digest, and the validation that release 0.2 left out.
var noteEnd = regexp.MustCompile(`(` + rulesClause + `)?原件 SHA-256 ([0-9a-f]{64})(?:；[^；]*)?$`)

// isCurrent reports whether a note says that its result was compared under the present rules.
func isCurrent(note string) bool {
	m := noteEnd.FindStringSubmatch(note)
	return m != nil && m[1] != ""
}

// recheck is the stored progress. It holds positions and numbers, and no titles.
type recheck struct {
	Rules      string   `json:"rules,omitempty"`
	Next       uint64   `json:"next"` // position in the log
	Running    bool     `json:"running,omitempty"`
	Sealed     *uint64  `json:"sealed,omitempty"` // the first own record that this node had no key for, as before a recovery
	Uncompared []uint64 `json:"uncompared,omitempty"`
	Equal      uint64   `json:"equal"`
	Differing  uint64   `json:"differing"`
	Numbers    []string `json:"numbers,omitempty"` // of the first that differ
}

// verdict is the result of comparing a record with its original.
type verdict int

const (
	exempt verdict = iota // no conversion under earlier rules, or its content is gone
	equal
	differing
)

func (s *Service) recheckJob() job.Job {
	return job.Job{
		Name: "conversion-recheck", Every: time.Hour, Run: job.Plain(s.recheckAll),
		Retry: job.Backoff{First: 5 * time.Second, Max: time.Hour}, Failure: job.Warn("comparing earlier conversions waits"),
	}
}

func (s *Service) recheckView() *nodepb.ConversionRecheck {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.recheck
	return &nodepb.ConversionRecheck{Running: r.Running, Equal: r.Equal, Differing: r.Differing, Uncompared: uint64(len(r.Uncompared)), DifferingRecords: r.Numbers}
}

// saveRecheck is called by the job alone, which may therefore read s.recheck without the lock.
func (s *Service) saveRecheck(r recheck) error {
	if err := datadir.SaveProgress(s.c.Node, datadir.Rechecked, "", r); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.recheck = r
	return nil
}

// recheckAll retries the conversions that could not be compared, and then looks at the records registered since its last run.
func (s *Service) recheckAll(ctx context.Context) error {
	r, size := s.recheck, s.c.Ledger.State().Size()
	if r.Rules != comparisonRules {
		r = recheck{Rules: comparisonRules}
	}
	if r.Sealed != nil {
		if rec, err := s.c.Ledger.State().RecordBySeq(*r.Sealed); err == nil {
			if _, err := s.c.Keys.OpenRecord(rec); err == nil || deleted(rec) {
				r = recheck{Rules: comparisonRules}
			}
		}
	}
	if r.Next >= size && len(r.Uncompared) == 0 && !r.Running {
		return nil
	}
	r.Running = true
	for _, seq := range r.Uncompared {
		if err := s.recheckRecord(ctx, &r, seq); err != nil {
			return err
		}
	}
	for r.Next < size {
		r.Next++
		if err := s.recheckRecord(ctx, &r, r.Next-1); err != nil {
			return err
		}
	}
	r.Running = false
	return s.saveRecheck(r)
}

// recheckRecord counts the record at a position in r, and saves r if that took a comparison.
func (s *Service) recheckRecord(ctx context.Context, r *recheck, seq uint64) error {
	rec, err := s.c.Ledger.State().RecordBySeq(seq)
	if err != nil && !errors.Is(err, registry.ErrNotFound) { // the log has other entries too
		return err
	}
	if i := slices.Index(r.Uncompared, seq); i >= 0 {
		r.Uncompared = slices.Concat(r.Uncompared[:i], r.Uncompared[i+1:])
	}
	if rec.GetAuthority() != s.c.Node.Centre || rec.GetSeries() != "" || deleted(rec) {
		return ctx.Err()
	}
	hidden, err := s.c.Keys.OpenRecord(rec)
	if err != nil && r.Sealed == nil {
		r.Sealed = &seq
	}
	source, err := recordinfo.SourceOf(s.c.Ledger.State(), hidden.Fields[keyring.HiddenBatch])
	if source == nil {
		return errors.Join(err, ctx.Err())
	}
	found := differing
	marked, err := recordinfo.ConversionDiffers(s.c.Ledger.State(), seq)
	if err == nil && !marked {
		found, err = s.compareRecord(ctx, rec, source.Item)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		if !registry.Lost(rec) && !registry.Lost(source.Record) {
			s.c.Log.Warn("a conversion is not compared with its original yet", "record", rec.GetNumber(), "err", blame(err))
		}
		r.Uncompared = append(r.Uncompared, seq)
	case found == exempt:
		return nil
	case found == equal:
		r.Equal++
	default:
		if !marked {
			if err := s.mark(ctx, rec, source.Item); err != nil { // as before the first election: the job retries soon
				return fmt.Errorf("mark record %s: %w", rec.GetNumber(), err)
			}
		}
		if r.Differing++; len(r.Numbers) < maxFailures {
			r.Numbers = append(r.Numbers, rec.GetNumber())
		}
	}
	return s.saveRecheck(*r)
}

func deleted(rec *registrypb.Record) bool {
	return rec.GetDestroyedAtMillis() != 0 || rec.GetPurgedAtMillis() != 0
}

// mark registers that a conversion differs from its original.
func (s *Service) mark(ctx context.Context, rec *registrypb.Record, original item.ID) error {
	// Without the number, so that all of them share one alarm.
	s.c.Incidents.Raise(alarm.Conversion, message.New("conversion.differs"), message.New("about.centre", "centre", s.c.Node.Centre))
	event := ledger.AboutRecord(rec)
	note := message.New("note.conversion_differs", "item", original.String()).Text
	if err := s.c.Outbox.Fill(event, life.ConversionDiffers, map[string]string{ledger.EventNote: note}); err != nil {
		return err
	}
	_, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: event}})
	return err
}

// compareRecord compares each file of a conversion with the original that its note names.
func (s *Service) compareRecord(ctx context.Context, rec *registrypb.Record, original item.ID) (verdict, error) {
	bag, err := s.c.Repositories.OpenReadableBag(ctx, rec)
	if err != nil {
		return exempt, err
	}
	contents, err := bag.Contents(ctx, func(node *repository.Node) io.Reader { return restore.OpenNode(ctx, bag.Check.Repo, node) })
	if err != nil {
		return exempt, err
	}
	notes := slices.DeleteFunc(contents.Record.Metadata, func(e intake.Element) bool { return e.Name != itemlist.ConversionElement || isCurrent(e.Value) })
	if len(notes) == 0 {
		return exempt, nil
	}
	from, err := s.c.Ledger.State().RecordByNumber(original.Record)
	if err != nil {
		return exempt, err
	}
	entries, err := s.c.Lists.FindCurrent(ctx, from, original.Ordinal)
	if err != nil {
		return exempt, err
	}
	var unread error // a difference in another file still counts
	for _, f := range contents.Record.Files {
		result := item.File{Path: f.Path, SizeBytes: f.SizeBytes, SHA256: f.SHA256.Hex(), SM3: f.SM3.Hex()}
		source, ok := sourceOf(result, entries[0].Item.Files, notes)
		if !ok {
			unread = errors.New("no note names the original of one of its files")
			continue
		}
		before, err := s.measureStored(ctx, from, source)
		if err != nil {
			unread = err
			continue
		}
		after, err := s.measureStored(ctx, rec, result)
		if err != nil {
			unread = err
			continue
		}
		before.NoGlyph = nil // the fonts installed now say nothing about an earlier result
		switch d := render.Compare(knownTools()[extension(source.Path)], before, after); d.What {
		case "":
		case reasonLimit, "formula": // neither shows a difference
			unread = &failure{Reason: d.What}
		default:
			return differing, nil
		}
	}
	return equal, unread
}

// sourceOf returns the file that the notes name as the original of a result.
func sourceOf(result item.File, originals []item.File, notes []intake.Element) (item.File, bool) {
	for _, note := range notes {
		if m := noteEnd.FindStringSubmatch(note.Value); m != nil && strings.Contains(note.Value, " → "+result.Path+"：") {
			if i := slices.IndexFunc(originals, func(f item.File) bool { return f.SHA256 == m[2] }); i >= 0 {
				return originals[i], true
			}
		}
	}
	return item.File{}, false
}

func (s *Service) measureStored(ctx context.Context, rec *registrypb.Record, f item.File) (m render.Measure, _ error) {
	payload, err := s.c.Lists.OpenPayload(ctx, rec)
	if err != nil {
		return m, err
	}
	defer payload.Close()
	content, err := openVerified(payload, f)
	if err != nil {
		return m, err
	}
	defer content.Close()
	return s.c.Renderer.Measure(ctx, "file."+extension(f.Path), content, content.Size())
}
