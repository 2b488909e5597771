package importer

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// Parameters in the detail of a problem, which keep what its answer needs.
const (
	questionParam  = "question"  // [ingest.ItemFinding.Question]
	unreadParam    = "unread"    // the question is no secrecy mark, so nothing is excluded for it
	exclusionParam = "exclusion" // ID of the exclusion that the problem is about, in hex
)

func paramOf(p *nodepb.ImportProblem, name string) string {
	if parts := p.GetDetailParts(); len(parts) > 0 {
		return parts[0].GetParams()[name]
	}
	return ""
}

// withParam returns a message of one part with a further parameter, which its text does not show.
func withParam(why *message.Message, name, value string) *message.Message {
	part := why.Parts[0]
	part.Params = maps.Clone(part.Params)
	part.Params[name] = value
	return &message.Message{Text: why.Text, Parts: []message.Part{part}}
}

func idOf(x *registrypb.Exclusion) string { return hex.EncodeToString(x.GetId()) }

// problemOf says why an exclusion keeps an item out. byFile is set if it has one of the item's files, and not its code.
func (s *Service) problemOf(x *registrypb.Exclusion, byFile bool) (*nodepb.ImportProblem, error) {
	decision, err := s.c.Exclusions.Decision(x)
	number, date := decision.Record, decision.Date

	var kind string
	var why *message.Message
	switch purged := x.GetReason() == registrypb.Exclusion_PURGED; {
	case exclusion.IsRefusal(x):
		kind, why = importplan.KindQuestion, message.New("imports.refused_file", "date", date)
	case exclusion.IsQuestion(x) && byFile:
		kind, why = importplan.KindQuestion, message.New("imports.asked_file", "date", date)
	case exclusion.IsQuestion(x):
		kind, why = importplan.KindQuestion, message.New("imports.asked", "date", date)
	case decision.Item != "":
		kind, why = importplan.KindAfterDeletion, message.New("imports.named_file", "item", decision.Item, "date", date)
	case decision.Blocked && byFile:
		kind, why = importplan.KindAfterDeletion, message.New("imports.blocked_file", "record", number, "date", date)
	case purged && byFile:
		kind, why = importplan.KindAfterDeletion, message.New("imports.purged_file", "record", number, "date", date)
	case purged:
		kind, why = importplan.KindAfterDeletion, message.New("imports.purged", "record", number, "date", date)
	case byFile:
		kind, why = importplan.KindClassified, message.New("imports.confirmed_file", "date", date)
	default:
		kind, why = importplan.KindClassified, message.New("imports.confirmed", "date", date)
	}

	p := importplan.NewProblem(kind, "", withParam(why, exclusionParam, idOf(x)))
	p.Record = number
	return p, err
}

// questionReason returns the reason for which the item of a question is excluded, or 0 if it is not, or is already.
func questionReason(p *nodepb.ImportProblem) registrypb.Exclusion_Reason {
	switch check := paramOf(p, "item"); {
	case p.GetKind() != importplan.KindQuestion, paramOf(p, exclusionParam) != "", paramOf(p, unreadParam) != "":
		return 0
	case paramOf(p, questionParam) == "":
		return registrypb.Exclusion_ROW_QUESTION
	case check == "X-1" || check == "X-2":
		return registrypb.Exclusion_FILE_QUESTION
	}
	return 0
}

// questioned returns the exclusion of an item for one of its questions, without its files.
func questioned(it *importplan.Item, p *nodepb.ImportProblem) exclusion.Item {
	file := 1 + slices.IndexFunc(it.Files, func(f importplan.File) bool { return f.Path == p.GetPath() })
	return exclusion.Item{Key: it.Key, Reason: questionReason(p), File: uint32(file), Page: p.GetPage()}
}

// excludeQuestions registers the items about which an inspection has just asked, before the plan lists them. What officers have
// cleared of them before is void.
func (r *run) excludeQuestions(ctx context.Context, b *batch, outcomes []importplan.Outcome) error {
	var items []exclusion.Item
	for _, o := range outcomes {
		at := slices.IndexFunc(o.Problems, func(p *nodepb.ImportProblem) bool { return questionReason(p) != 0 })
		if at < 0 {
			continue
		}

		it := b.items[slices.IndexFunc(b.items, func(it *importplan.Item) bool { return it.Key == o.Key })]
		x := questioned(it, o.Problems[at])
		x.Files = b.digestsOf(it)
		items = append(items, x)
	}
	if len(items) == 0 {
		return nil
	}

	if err := r.t.forgetClearances(items); err != nil {
		return err
	}
	return r.c.Exclusions.Exclude(ctx, items...)
}

func (t *task) forgetClearances(items []exclusion.Item) error {
	answers := t.current().Answers
	if !slices.ContainsFunc(items, func(it exclusion.Item) bool { return len(answers[it.Key.String()].Cleared) > 0 }) {
		return nil
	}

	return t.update(func(st *state) {
		st.Answers = maps.Clone(st.Answers)
		for _, it := range items {
			if a, ok := st.Answers[it.Key.String()]; ok {
				a.Cleared = nil
				st.Answers[it.Key.String()] = a
			}
		}
	})
}

// excludeOpen registers what an import keeps out and the registry lacks: the questions of its plan, and what was asked or confirmed
// under an earlier release. It comes before anything deletes the plan or the answers.
func (s *Service) excludeOpen(ctx context.Context, t *task) error {
	now := t.current()
	view, err := s.c.Exclusions.View()
	if err != nil {
		return err
	}

	var confirmed []exclusion.Item
	for _, name := range slices.Sorted(maps.Keys(now.Answers)) {
		key, err := importplan.ParseKey(name)
		if err != nil || !now.Answers[name].Confirmed {
			continue
		}
		if has, err := view.Has(key, registrypb.Exclusion_CONFIRMED); err != nil {
			return err
		} else if !has {
			confirmed = append(confirmed, exclusion.Item{Key: key, Reason: registrypb.Exclusion_CONFIRMED})
		}
	}
	if err := s.c.Exclusions.Exclude(ctx, confirmed...); err != nil || now.plan == nil {
		return err
	}

	open, err := unregisteredQuestions(view, now.plan)
	if err == nil {
		err = s.excludeLevels(ctx, view, now.plan)
	}
	if now.plan.Damage() != nil { // it is made again, and asks again
		return nil
	} else if err != nil {
		return err
	}
	return s.excludeWithFiles(ctx, t, now.plan, open)
}

// excludeLevels registers the [importplan.Plan.LevelKeys] that are new.
func (s *Service) excludeLevels(ctx context.Context, view *exclusion.View, plan *importplan.Plan) error {
	keys, err := plan.LevelKeys()
	if err != nil {
		return err
	}

	var items []exclusion.Item
	for _, key := range keys {
		if has, err := view.Has(key, registrypb.Exclusion_ROW_QUESTION); err != nil {
			return err
		} else if !has {
			items = append(items, exclusion.Item{Key: key, Reason: registrypb.Exclusion_ROW_QUESTION})
		}
	}
	return s.c.Exclusions.Exclude(ctx, items...)
}

func unregisteredQuestions(view *exclusion.View, plan *importplan.Plan) (items []exclusion.Item, _ error) {
	first := map[string]*nodepb.ImportProblem{} // by item
	err := eachProblem(plan, &nodepb.ListImportProblemsRequest{Kind: importplan.KindQuestion}, func(p *nodepb.ImportProblem) {
		if first[p.GetItem()] == nil && questionReason(p) != 0 {
			first[p.GetItem()] = p
		}
	})
	if err != nil {
		return nil, err
	}

	for _, name := range slices.Sorted(maps.Keys(first)) {
		key, err := importplan.ParseKey(name)
		if err != nil {
			return nil, err
		}
		if has, err := view.Has(key, questionReason(first[name])); err != nil {
			return nil, err
		} else if has {
			continue
		}

		it, err := plan.Item(key)
		if err != nil {
			return nil, err
		}
		items = append(items, questioned(it, first[name]))
	}
	return items, nil
}

// excludeWithFiles registers items of a plan with the digests of their files. While the source is away, only their codes are known.
func (s *Service) excludeWithFiles(ctx context.Context, t *task, plan *importplan.Plan, items []exclusion.Item) error {
	const itemsAtOnce = 500
	if len(items) == 0 {
		return nil
	}
	source, errSource := s.openSource(ctx, t.current().Settings)
	if errSource == nil {
		defer source.Close()
	}

	for some := range slices.Chunk(items, itemsAtOnce) {
		for i := 0; i < len(some) && errSource == nil; i++ {
			it, err := plan.Item(some[i].Key)
			if err == nil {
				some[i].Files, err = readDigests(ctx, source, it.Files)
			}
			if err != nil {
				return err
			}
		}
		if err := s.c.Exclusions.Exclude(ctx, some...); err != nil {
			return err
		}
	}
	return nil
}

// readDigests leaves out the files that cannot be read.
func readDigests(ctx context.Context, source *importplan.Source, files []importplan.File) (sums []digest.Digest, _ error) {
	for _, planned := range files {
		if sum, err := source.Digest(ctx, planned.Path); err == nil {
			sums = append(sums, sum)
		} else if !isFileError(blame(ctx, planned.Path, err)) {
			return nil, err
		}
	}
	return sums, nil
}

// excludeAll is [Service.excludeOpen] for the imports that were not looked at since the start of the node, or since the upgrade.
func (s *Service) excludeAll(ctx context.Context) error {
	for _, t := range s.all() {
		if t.current().excluded {
			continue
		}
		if err := s.excludeOpen(ctx, t); err != nil {
			return err
		}
		t.note(func(p *progress) { p.excluded = true })
	}
	return nil
}

// mayDiscard registers the answers, questions and holds that would be forgotten.
func (s *Service) mayDiscard(ctx context.Context, t *task) error {
	if numbers := s.toPurge(t.current()); len(numbers) > 0 { // their task would go with it
		return message.New("imports.discard_classified", "record", numbers[0]).Wrap(rpc.ErrState)
	}
	if err := s.holdAllMissed(ctx, t); err != nil {
		return err
	}
	return s.excludeOpen(ctx, t)
}

// missingKeys counts the keys of exclusions that the centre lacks.
func (s *Service) missingKeys() (int, error) {
	view, err := s.c.Exclusions.View()
	return view.MissingKeys, err
}

// mayRun returns why an approval does not cover a run now: less would be checked than the officers have relied on.
func (s *Service) mayRun(a approval) error {
	if a.OCR != nil && *a.OCR && s.c.Node.Viewer.Tesseract == "" {
		return message.New("imports.ocr_missing").Wrap(rpc.ErrState)
	}

	missing, err := s.missingKeys()
	if missing > a.MissingKeys {
		return errKeysMissing
	}
	return err
}

var errKeysMissing = message.New("imports.keys_missing").Wrap(rpc.ErrState)

// ImportedItems is for [exclusion.Config]. The index knows all items of a record that it has read before the purge. A plan knows those
// that it has seen registered.
func (s *Service) ImportedItems(ctx context.Context, rec *registrypb.Record) (tags []exclusion.Tag, all bool, _ error) {
	if err := s.index.catchUp(ctx); err != nil {
		return nil, false, err
	}
	if tags, err := s.index.tagsOf(rec.GetSeq()); err != nil || len(tags) > 0 {
		return tags, true, err
	}

	for _, t := range s.all() {
		plan := t.current().plan
		if plan == nil {
			continue
		}
		keys, err := plan.KeysIn(rec.GetNumber())
		if err != nil && plan.Damage() == nil {
			return nil, false, fmt.Errorf("import %s: %w", t.id, err)
		}
		for _, key := range keys {
			tags = append(tags, exclusion.TagOf(key))
		}
	}
	return tags, false, nil
}
