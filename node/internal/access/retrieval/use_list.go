package retrieval

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/width"

	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
)

// Bounds of a search of requests, which are those of a search of items.
const (
	maxSearchWords = 16
	maxSearchChars = 200
)

// List returns requests, oldest first, a page at a time. Without a quorum they are as this node last knew them.
func (s UsesServer) List(ctx context.Context, req *nodepb.ListUsesRequest) (*nodepb.ListUsesReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	filter, err := s.useFilterOf(ctx, req)
	if err != nil {
		return nil, err
	}
	limit, after, err := paged(req.GetLimit(), req.GetAfter(), max(req.GetSinceMillis(), filter.year.firstIDMillis()))
	if err != nil {
		return nil, err
	}
	if req.GetWithCodes() {
		limit = min(limit, call.DefaultPageSize)
	}

	stale, err := s.ledger.TryAwait(ctx, nodepb.ReadLevel_LEADER)
	if err != nil {
		return nil, err
	}
	book, err := s.useBook()
	if err != nil {
		return nil, err
	}

	reply, looked := &nodepb.ListUsesReply{Approvers: s.approvers(call.AskerOf(caller)), NoQuorum: stale != nil}, 0
	err = book.each(after, req.GetWaiting(), func(u knownUse) bool {
		if filter.year.endsBefore(u.GetId()) {
			return false
		}
		if looked++; len(reply.GetUses()) == limit || looked > verification.MostLookedAt || ctx.Err() != nil {
			reply.NextAfter = hex.EncodeToString(after)
			return false
		}
		after = u.GetId()
		if v, ok := s.shownUse(caller, u); ok && (!req.GetWaiting() || v.GetState() == "open") && filter.matches(v) {
			reply.Uses = append(reply.Uses, v)
		}
		return true
	})

	for _, v := range reply.GetUses() {
		s.describeRecords(ctx, v, 1)
	}
	if req.GetWithCodes() {
		s.addCodes(ctx, reply.GetUses())
	}
	if err == nil && filter.year != 0 && req.GetAfter() == "" {
		reply.Totals, err = s.totals(ctx, book, filter.year)
	}
	return reply, errors.Join(err, ctx.Err())
}

// useYear selects requests by when they were made; 0 selects all. They are ordered by the time in their IDs, which may be off by [useClock].
type useYear int

func (y useYear) start() time.Time { return time.Date(int(y), 1, 1, 0, 0, 0, 0, beijing.Zone) }

func (y useYear) firstIDMillis() int64 { return max(0, y.start().Add(-useClock).UnixMilli()) }

func (y useYear) endsBefore(id []byte) bool {
	return y != 0 && bytes.Compare(id, registry.VerificationsSince((y+1).start().Add(useClock).UnixMilli())) > 0
}

func (y useYear) has(v *nodepb.Use) bool { return y == 0 || requestedAt(v).Year() == int(y) }

func requestedAt(v *nodepb.Use) time.Time {
	return time.UnixMilli(v.GetRequestedAtMillis()).In(beijing.Zone)
}

// useFilter is a search of requests.
type useFilter struct {
	year  useYear
	words []string
	items []string // whose archival code the text is

	hadCode func(id string) bool // nil if the text can be no archival code
}

func (s *Service) useFilterOf(ctx context.Context, req *nodepb.ListUsesRequest) (f useFilter, err error) {
	f = useFilter{year: useYear(req.GetYear()), words: strings.Fields(req.GetText())}
	if f.year != 0 && (f.year < 1970 || f.year > 9999) {
		return f, fmt.Errorf("year %d, want one from 1970 to 9999: %w", f.year, rpc.ErrInvalid)
	}
	if len(f.words) > maxSearchWords || utf8.RuneCountInString(req.GetText()) > maxSearchChars {
		return f, fmt.Errorf("search for at most %d words and %d characters: %w", maxSearchWords, maxSearchChars, rpc.ErrInvalid)
	}

	if strings.ContainsAny(folded(req.GetText()), "0123456789") { // a name is found without the index
		f.items, err = s.search.ByCode(ctx, req.GetText())
		former := &formerCodes{service: s, code: req.GetText(), known: map[string]bool{}}
		f.hadCode = func(id string) bool { return former.has(ctx, id) }
	}
	if err == nil {
		f.items, err = s.withEarlierVersions(f.items)
	}
	return f, err
}

// folded is a text whatever case, width and spaces it was typed with.
func folded(text string) string {
	return strings.Join(strings.Fields(strings.ToLower(width.Fold.String(text))), "")
}

func (f useFilter) matches(v *nodepb.Use) bool {
	r := v.GetRequest()
	if !f.year.has(v) {
		return false
	}
	if slices.ContainsFunc(r.GetSelection().GetItems(), func(id string) bool { return slices.Contains(f.items, id) }) {
		return true
	}

	text := folded(strings.Join([]string{readerOf(v), r.GetPurpose(), r.GetBasis(), use.Words(r.GetSelection())}, "\x00"))
	if !slices.ContainsFunc(f.words, func(word string) bool { return !strings.Contains(text, folded(word)) && word != v.GetId() }) {
		return true
	}
	return f.hadCode != nil && slices.ContainsFunc(r.GetSelection().GetItems(), f.hadCode) // last, since it reads item lists
}

// readerOf is the recipient of a request, or the unit that asks for itself.
func readerOf(v *nodepb.Use) string { return cmp.Or(v.GetRequest().GetRecipient(), v.GetBy()) }

// addCodes reads the list of each record once for all requests.
func (s *Service) addCodes(ctx context.Context, uses []*nodepb.Use) {
	var ids []string
	for _, v := range uses {
		ids = append(ids, v.GetRequest().GetSelection().GetItems()...)
	}
	slices.Sort(ids)
	all := &nodepb.Use{Request: &nodepb.UseRequest{Selection: &nodepb.Selection{Items: slices.Compact(ids)}}}
	s.describeItems(ctx, all)

	codes := map[string]string{}
	for _, x := range all.GetItems() {
		codes[x.GetId()] = call.Clip(x.GetCode(), 100)
	}
	for _, v := range uses {
		for _, id := range s.presentItems(v) {
			v.ItemCodes = append(v.ItemCodes, cmp.Or(codes[id], id))
		}
	}
}

// totals counts the granted requests of a year that the caller may know of.
func (s *Service) totals(ctx context.Context, book *useBook, year useYear) (*nodepb.UseTotals, error) {
	type visit struct {
		day    int
		reader string
	}
	totals, visits := &nodepb.UseTotals{}, map[visit]map[string]bool{}

	err := book.each(registry.VerificationsSince(year.firstIDMillis()), false, func(u knownUse) bool {
		if year.endsBefore(u.GetId()) || ctx.Err() != nil {
			return false
		}
		v, visible := s.shownUse(rpc.CallerOf(ctx).Subject, u)
		if granted := u.GetDecision().GetApproved() || u.GetRestores() > 0; !granted || !visible || !year.has(v) {
			return true
		}

		key := visit{requestedAt(v).YearDay(), cmp.Or(folded(readerOf(v)), v.GetId())}
		if visits[key] == nil {
			visits[key] = map[string]bool{}
		}
		items := v.GetRequest().GetSelection().GetItems()
		for _, id := range items {
			visits[key][id] = true
		}
		if len(items) == 0 {
			totals.UncountedRequests++
		}
		return true
	})

	for _, items := range visits {
		totals.Visits++
		totals.Items += uint32(len(items))
	}
	return totals, err
}
