package importer

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// deferred is an item that has an excluded file. It waits until the end of the run, since later items may show that file to be common.
type deferred struct {
	item    *importplan.Item
	matches []exclusion.Match
	paths   map[digest.Digest]string // of the matches
}

func (b *batch) digestsOf(it *importplan.Item) (sums []digest.Digest) {
	for _, f := range it.Files {
		if h := b.files[f.Path]; h != nil {
			sums = append(sums, h.SHA256)
		}
	}
	return sums
}

func (r *run) exclusionsFor(ctx context.Context, b *batch) (_ *exclusion.View, err error) {
	if b.screened, err = r.c.Exclusions.Revision(ctx); err != nil {
		return nil, err
	}
	return r.c.Exclusions.View()
}

// matchesOf returns the excluded ones among an item's files and their members.
func (r *run) matchesOf(ctx context.Context, view *exclusion.View, b *batch, it *importplan.Item) ([]exclusion.Match, error) {
	var sums []digest.Digest
	for _, f := range it.Files {
		h := b.files[f.Path]
		if h == nil {
			continue
		}
		contents, err := view.Contents(h.SHA256, h.members)
		if err != nil {
			return nil, err
		}
		for _, c := range contents {
			sums = append(sums, c.Sum)
		}
	}
	return r.files.Add(ctx, view, sharerOf(it), sums)
}

// screen compares the hashed items of a batch with the exclusions. It defers those with an excluded file, and notes in the batch which
// have an earlier question.
func (r *run) screen(ctx context.Context, b *batch) error {
	v, err := r.standingsOf(ctx, r.t)
	if err != nil {
		return err
	}

	beside, err := v.questionsOfSharers(b.items)
	if err != nil {
		return err
	}

	b.asked = map[importplan.Key][]*nodepb.ImportProblem{}
	found := map[importplan.Key][]exclusion.Match{}
	for _, it := range b.items {
		own, err := v.exclusions.OfItem(it.Key, it.Code)
		if err != nil {
			return err
		}
		if b.asked[it.Key], err = v.earlierQuestions(it, own); err != nil {
			return err
		}

		matches, err := r.matchesOf(ctx, v.exclusions, b, it)
		if err != nil {
			return err
		}
		if found[it.Key], err = v.unanswered(it, matches, slices.Concat(own, beside[it.Key])); err != nil {
			return err
		}
	}

	for key, d := range r.deferred {
		if len(r.files.Holding(d.matches)) == 0 {
			delete(r.deferred, key)
			delete(r.taken, key)
		}
	}

	// Items that need others do not wait: they could come back only together.
	for _, it := range b.items {
		if d, held := r.held(b, it, found[it.Key]); held && it.NeedsOthers() {
			o, err := r.outcomeOf(d)
			if err != nil {
				return err
			}
			b.faulty = append(b.faulty, o)
		} else if held {
			r.deferred[it.Key], r.taken[it.Key] = d, true
		}
	}
	b.items = slices.DeleteFunc(b.items, func(it *importplan.Item) bool { return r.deferred[it.Key].item != nil })
	return nil
}

// questionsOfSharers returns for each item that shares files the earlier questions about the items that come in only together with it.
// Such a question holds them all until it is answered, so the others are not asked about the same file again.
func (v *standings) questionsOfSharers(items []*importplan.Item) (map[importplan.Key][]*registrypb.Exclusion, error) {
	beside := map[importplan.Key][]*registrypb.Exclusion{}
	sharing := slices.DeleteFunc(slices.Clone(items), func(it *importplan.Item) bool { return !it.Shares() })
	for _, bundle := range importplan.Bundles(sharing) {
		var questions []*registrypb.Exclusion
		for _, it := range bundle {
			own, err := v.exclusions.OfItem(it.Key, it.Code)
			if err != nil {
				return nil, err
			}
			for _, x := range own {
				if exclusion.IsQuestion(x) {
					questions = append(questions, x)
				}
			}
		}

		for _, it := range bundle {
			beside[it.Key] = questions
		}
	}
	return beside, nil
}

// sharerOf names an item for the count of those that have a file. The items of one volume's document count as one.
func sharerOf(it *importplan.Item) string {
	if it.Shares() {
		return "shared"
	}
	return it.Key.String()
}

// held reports whether an item's matches keep it out so far.
func (r *run) held(b *batch, it *importplan.Item, matches []exclusion.Match) (deferred, bool) {
	faulty := slices.ContainsFunc(b.faulty, func(o importplan.Outcome) bool { return o.Key == it.Key })
	if faulty || len(r.files.Holding(matches)) == 0 {
		return deferred{}, false
	}

	d := deferred{item: it, matches: matches, paths: map[digest.Digest]string{}}
	for _, f := range it.Files {
		d.paths[b.files[f.Path].SHA256] = f.Path
		for _, m := range b.files[f.Path].members {
			d.paths[m.Sum] = f.Path
		}
	}
	return d, true
}

// earlierQuestions returns a problem for each of an item's own exclusions that nobody has cleared in this import.
func (v *standings) earlierQuestions(it *importplan.Item, own []*registrypb.Exclusion) (problems []*nodepb.ImportProblem, _ error) {
	for _, x := range own {
		if !exclusion.IsQuestion(x) || v.answers[it.Key.String()].clearsOwn(x, it.Fingerprint) {
			continue
		}

		p, err := v.problemOf(x, false)
		if err != nil {
			return nil, err
		}
		if n := int(x.GetFile()); n > 0 && n <= len(it.Files) {
			p.Path, p.Page = it.Files[n-1].Path, x.GetPage()
		} else if len(it.Files) > 0 {
			p.Path = it.Files[0].Path
		}
		problems = append(problems, p)
	}
	return problems, nil
}

// unanswered returns the matches without the item's own exclusions, and without those that officers have overruled for it.
func (v *standings) unanswered(it *importplan.Item, matches []exclusion.Match, own []*registrypb.Exclusion) (left []exclusion.Match, _ error) {
	for _, m := range matches {
		open, err := v.inForce(it.Key, m.Exclusions)
		if err != nil {
			return nil, err
		}

		m.Exclusions = slices.DeleteFunc(open, func(x *registrypb.Exclusion) bool {
			return slices.ContainsFunc(own, func(y *registrypb.Exclusion) bool { return idOf(x) == idOf(y) })
		})
		if len(m.Exclusions) > 0 {
			left = append(left, m)
		}
	}
	return left, nil
}

// settleDeferred sets aside the items whose excluded files have not turned out to be common.
func (r *run) settleDeferred() error {
	var outcomes []importplan.Outcome
	for _, d := range r.deferred {
		o, err := r.outcomeOf(d)
		if err != nil {
			return err
		}
		outcomes = append(outcomes, o)
	}

	_, err := r.settle(nil, outcomes)
	return err
}

func (r *run) outcomeOf(d deferred) (importplan.Outcome, error) {
	var all []*registrypb.Exclusion
	paths := map[string]string{} // by exclusion
	for _, m := range r.files.Holding(d.matches) {
		all = append(all, m.Exclusions...)
		for _, x := range m.Exclusions {
			paths[idOf(x)] = d.paths[m.File]
		}
	}
	return r.keptOutcome(d.item.Key, all, paths)
}

// keptOutcome returns what some exclusions make of an item: only those with the gravest reason count, and the others after its answer.
// paths has the file that each exclusion shares with it, and is nil if they have its code.
func (s *Service) keptOutcome(key importplan.Key, all []*registrypb.Exclusion, paths map[string]string) (importplan.Outcome, error) {
	all = exclusion.Distinct(all)
	o := importplan.Outcome{Key: key, State: importplan.SetAside}
	if all[0].GetReason() == registrypb.Exclusion_CONFIRMED {
		o.State = importplan.Classified
	}

	for _, x := range all {
		p, err := s.problemOf(x, paths != nil)
		if err != nil {
			return o, err
		}

		named := p.GetRecord() != "" && slices.ContainsFunc(o.Problems, func(q *nodepb.ImportProblem) bool { return q.GetRecord() == p.GetRecord() })
		if named || len(o.Problems) > 0 && p.GetKind() != o.Problems[0].GetKind() {
			continue
		}
		if exclusion.IsQuestion(x) {
			p.Path = paths[idOf(x)]
		}
		o.Problems, o.Record = append(o.Problems, p), p.GetRecord()
	}
	return o, nil
}
