package importer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/clip"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
)

// changeReader opens the changes in the problems of a plan.
type changeReader struct {
	*Service
	seeds map[string]importplan.RecordSeed // by record
}

func (s *Service) newChangeReader() changeReader {
	return changeReader{s, map[string]importplan.RecordSeed{}}
}

// open returns nil if a problem has no change, or its record is purged.
func (r changeReader) open(p *nodepb.ImportProblem) *nodepb.ImportChange {
	if len(p.GetSealedChange()) == 0 {
		return nil
	}
	return r.seedOf(p.GetRecord()).Open(p)
}

func (r changeReader) seedOf(number string) importplan.RecordSeed {
	if _, known := r.seeds[number]; !known {
		if rec, err := r.c.Ledger.State().RecordByNumber(number); err == nil {
			r.seeds[number] = r.index.hiddenOf(rec).Seed
		}
	}
	return r.seeds[number]
}

func changedProblems() *nodepb.ListImportProblemsRequest {
	return &nodepb.ListImportProblemsRequest{Kind: importplan.KindChanged}
}

// countChanges counts all changes of a plan, and those that [withoutEarlier] leaves. Both are nil for a plan without changed items. The
// digest has no values: the plan's own digest covers the new ones, and the number of an item's corrections stands for the old ones.
func (s *Service) countChanges(plan *importplan.Plan) (all, onlyNew *nodepb.ImportChangeCounts, _ error) {
	all, onlyNew = &nodepb.ImportChangeCounts{}, &nodepb.ImportChangeCounts{}
	sum, reader, found := sha256.New(), s.newChangeReader(), false
	err := eachProblem(plan, changedProblems(), func(p *nodepb.ImportProblem) {
		c := reader.open(p)
		found = true
		countChange(all, c)
		countChange(onlyNew, withoutEarlier(c))

		fmt.Fprintln(sum, p.GetItem(), c.GetItem(), c.GetCorrections(), c.GetLastScan(), c.GetFiles(), c.GetEarlierFiles(), c.GetLeft())
		if !isLeft(c) {
			for _, f := range c.GetFields() {
				fmt.Fprintf(sum, "%q\n", f.GetName())
			}
		}
	})
	if err != nil || !found {
		return nil, nil, err
	}

	all.Digest = fmt.Sprintf("%x", sum.Sum(nil)[:16])
	onlyNew.Digest = all.GetDigest()
	return all, onlyNew, nil
}

func countChange(n *nodepb.ImportChangeCounts, c *nodepb.ImportChange) {
	count := func(total *uint64, is bool) {
		if is {
			*total++
		}
	}

	count(&n.StaffWork, len(c.GetKept()) > 0 || c.GetScannedByStaff())
	if isLeft(c) {
		n.Left++
		return
	}
	count(&n.Earlier, c.GetEarlierFiles() || slices.ContainsFunc(c.GetFields(), (*nodepb.ImportFieldChange).GetEarlier))
	count(&n.ShortenedTerms, c.GetShortensTerm())
	count(&n.NewFiles, c.GetFiles())
	count(&n.ReplacedScans, replacesScan(c))

	for _, f := range c.GetFields() {
		n.Fields++
		count(&n.Emptied, f.GetTo() == "")
		count(&n.Corrected, f.GetCorrected())
	}
}

// isLeft reports a change of which nothing is taken over.
func isLeft(c *nodepb.ImportChange) bool {
	return c.GetLeft() != "" || importplan.HasConflict(c.GetKept())
}

// withoutEarlier returns a change without the values and files that its item has had before.
func withoutEarlier(c *nodepb.ImportChange) *nodepb.ImportChange {
	if c == nil {
		return nil
	}

	c = proto.CloneOf(c)
	c.Fields = slices.DeleteFunc(c.Fields, (*nodepb.ImportFieldChange).GetEarlier)
	c.Files, c.EarlierFiles = c.GetFiles() && !c.GetEarlierFiles(), false
	if c.OnlyNewShortensTerm != nil { // an earlier release has not worked that out
		c.ShortensTerm = c.GetOnlyNewShortensTerm()
	}
	return c
}

func keepsScan(c *nodepb.ImportChange) bool { return c.GetFiles() && c.GetScannedByStaff() }

func replacesScan(c *nodepb.ImportChange) bool {
	return c.GetFiles() && c.GetLastScan() != "" && !c.GetScannedByStaff()
}

// changedItem returns the item of a change as it is now, or nil if it is gone, blocked or withheld.
func (v *standings) changedItem(c *nodepb.ImportChange) (*visibility.Item, error) {
	if c == nil {
		return nil, nil
	}
	id, err := item.ParseID(c.GetItem())
	if err != nil {
		return nil, err
	}
	rec, err := v.c.Ledger.State().RecordByNumber(id.Record)
	if err != nil {
		return nil, err
	}

	list, err := v.List(id.Record)
	if err != nil || list.VersionsAt(id.Ordinal) == nil {
		return nil, err
	}
	if withheld, err := v.isWithheld(rec, id.Ordinal); err != nil || withheld {
		return nil, err
	}
	it := visibility.Of(rec, id.Ordinal, list.VersionsAt(id.Ordinal).Now)
	it.TradeSecret = it.TradeSecret || c.GetTradeSecret()
	return &it, nil
}

// addValues gives problems what the caller may know of their sealed changes: apart, or else in their details. Those go into
// the workbook, which changes hands.
func (s *Service) addValues(ctx context.Context, t *task, problems []*nodepb.ImportProblem, apart bool) (err error) {
	reader, caller := s.newChangeReader(), visibility.CallerOf(ctx, s.c.Ledger.State(), visibility.Look)
	var v *standings
	for _, p := range problems {
		c := reader.open(p)
		if c == nil || !rpc.CallerOf(ctx).Limits.None() { // the new values may lie beyond the limits
			continue
		}
		if v == nil {
			if v, err = s.standingsOf(ctx, t); err != nil {
				return err
			}
		}

		switch it, err := v.changedItem(c); {
		case err != nil:
			return err
		case it == nil, !caller.Decide(*it).Allows(visibility.Description):
		case apart:
			p.Change = c
		case visibility.Anybody(visibility.Paper).Decide(*it).Allows(visibility.Description):
			detail := withValues(rpc.MessageOf(p.GetDetail(), p.GetDetailParts()), c)
			p.Detail, p.DetailParts = detail.Text, rpc.PartsOf(detail)
		}
	}
	return nil
}

// maxValueBytes is how much of a value stands in a sentence.
const maxValueBytes = 600

// withValues returns a message, and after it a change in words.
func withValues(first *message.Message, c *nodepb.ImportChange) *message.Message {
	shown := func(value string) string { return certificate.Printable(clip.Bytes(value, maxValueBytes)) }
	both := func(f *nodepb.ImportFieldChange) string {
		return fmt.Sprintf("%s “%s” → “%s”", shown(f.GetName()), shown(f.GetFrom()), shown(f.GetTo()))
	}
	var values, corrected, earlier, kept, conflicts []string
	for _, f := range c.GetKept() {
		if f.GetConflict() {
			conflicts = append(conflicts, both(f))
		} else {
			kept = append(kept, both(f))
		}
	}
	for _, f := range c.GetFields() {
		values = append(values, both(f))
		if f.GetCorrected() {
			corrected = append(corrected, shown(f.GetName()))
		}
		if f.GetEarlier() {
			earlier = append(earlier, shown(f.GetName()))
		}
	}

	var whole error = first
	note := func(is bool, m *message.Message) {
		if is {
			whole = fmt.Errorf("%w; %w", whole, m)
		}
	}
	note(len(values) > 0, message.New("imports.change_values", "value", strings.Join(values, "、")))
	note(len(kept) > 0, message.New("imports.change_kept", "value", strings.Join(kept, "、")))
	note(len(conflicts) > 0, message.New("imports.change_conflict", "value", strings.Join(conflicts, "、")))
	if isLeft(c) {
		note(len(conflicts) == 0 && c.GetLeft() == importplan.LeftConflict, message.New("imports.change_page_conflict"))
		note(len(conflicts) == 0 && c.GetLeft() != importplan.LeftConflict, message.New("imports.change_left"))
		return message.Of(whole)
	}

	note(len(corrected) > 0, message.New("imports.change_corrected", "value", strings.Join(corrected, "、")))
	note(len(earlier) > 0, message.New("imports.change_earlier", "value", strings.Join(earlier, "、")))
	note(c.GetEarlierFiles(), message.New("imports.change_earlier_files"))
	note(c.GetShortensTerm(), message.New("imports.change_term"))
	note(replacesScan(c), message.New("imports.change_scan", "item", c.GetLastScan()))
	note(keepsScan(c), message.New("imports.change_scan_kept"))
	return message.Of(whole)
}

// reviewedItems is how many changes the review of a take-over shows.
const reviewedItems = 5

// DescribeTakeOver returns a waiting request as it would be carried out, and those of its first changes that the caller may know. A
// review shows them without storing them.
func (s *Service) DescribeTakeOver(ctx context.Context, req *nodepb.TakeOverRequest) (_ *nodepb.TakeOverRequest, first []*message.Message) {
	t, plan, err := s.planned(ctx, req.GetId())
	if err != nil || plan.Digest() != req.GetPlan() { // its approval fails
		return req, nil
	}
	if outcome := t.current().Outcome; !goesBack(req) {
		req = proto.CloneOf(req)
		req.Changes, req.WithEarlier = cmp.Or(outcome.NewChanges, outcome.Changes), false
		req.OnlyNew = req.GetOnlyNew() || outcome.Changes.GetEarlier() > 0 || outcome.NewChanges == nil // the review then says so
	}

	page, err := plan.Problems(&nodepb.ListImportProblemsRequest{Kind: importplan.KindChanged, PageSize: reviewedItems})
	if err == nil {
		err = s.addValues(ctx, t, page.GetProblems(), true)
	}
	if err != nil {
		s.c.Log.Warn("the review of a take-over is shown without values", "import", t.id, "err", err)
	}
	for _, p := range page.GetProblems() {
		c := p.GetChange()
		if !goesBack(req) {
			c = withoutEarlier(c)
		}

		if c.GetFiles() {
			first = append(first, withValues(message.New("imports.change_of_files", "item", c.GetItem(), "n", fmt.Sprint(p.GetRow())), c))
		} else if len(c.GetFields())+len(c.GetKept()) > 0 {
			first = append(first, withValues(message.New("imports.change_of", "item", c.GetItem(), "n", fmt.Sprint(p.GetRow())), c))
		}
	}
	return req, first
}
