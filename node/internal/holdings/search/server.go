package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"
	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

const (
	forwardTimeout = 15 * time.Second
	shownFiles     = 10 // of each hit
)

// List returns a page of the items that a request selects and the caller may see.
func (s Server) List(ctx context.Context, req *nodepb.ListItemsRequest) (*nodepb.ListItemsReply, error) {
	centre := s.cfg.Ledger.State().CentreOf(cmp.Or(req.GetCentre(), s.cfg.Centre))
	if err := maySearch(s.cfg.Ledger.State().Divisions(), rpc.CallerOf(ctx).Subject, s.cfg.Centre, centre); err != nil {
		return nil, err
	}
	if centre != s.cfg.Centre {
		req = proto.CloneOf(req)
		req.Limits = forwardedLimits(ctx, req.GetLimits())
		reply, err := forward(ctx, s.Service, centre, func(ctx context.Context, c nodepb.ItemSearchClient) (*nodepb.ListItemsReply, error) {
			return c.List(ctx, req)
		})
		if err == nil && req.GetDuplicates() && !reply.GetDuplicates() {
			return nil, message.New("usage.duplicates").Wrap(rpc.ErrInvalid)
		}
		return reply, err
	}
	scope := s.scope(ctx, req.GetLimits())
	q, err := s.query(req)
	if err != nil {
		return nil, err
	}
	if err := s.await(ctx, scope, q.Words != ""); err != nil {
		return nil, err
	}
	result, err := s.cfg.Index.Search(ctx, scope, q)
	if err != nil {
		return nil, invalidIfQuery(err)
	}
	reply, err := s.page(ctx, s.caller(ctx, req.GetLimits()), scope, q, result)
	if err == nil && req.GetTree() {
		reply.Tree, err = s.tree(ctx, scope, q, itemindex.Branch{Terms: true, Limit: call.MaxPageSize})
	}
	return reply, err
}

func (s *Service) page(ctx context.Context, caller visibility.Caller, scope itemindex.Scope, q itemindex.Query,
	result itemindex.Result) (*nodepb.ListItemsReply, error) {
	reply := &nodepb.ListItemsReply{Count: uint32(result.Count), CountCapped: result.Capped, Sorted: result.Sorted, Duplicates: q.Duplicates}
	reply.Coverage = coverage(scope, result.Status)
	sizeBytes := 0
	for i, hit := range result.Hits {
		rec, err := s.cfg.Ledger.State().RecordBySeq(hit.Position.Record)
		if err != nil {
			return nil, err
		}
		// The index may not have seen a notice or an assignment yet. The answer then says that it is incomplete.
		d := caller.Decide(visibility.Of(rec, hit.ID.Ordinal, hit.Item))
		mayQuote := result.Status.Behind && scope.Text == itemindex.AllText
		kept := d.Allows(visibility.Content) || d.Allows(visibility.Description) && !mayQuote
		listed := !registry.ItemEnded(rec, hit.ID.Ordinal) && rec.GetDestroyedAtMillis() == 0
		if rec.GetScanOf() != nil {
			kept = kept && s.listsScan(ctx, rec, hit.ID.Ordinal)
		}
		if kept && (listed && !registry.Blocked(rec) || q.Record != nil && storage.NotDestroyed(rec) == nil) {
			view := hitView(hit)
			view.Item.UnitName = unitName(s.cfg.Ledger, hit.Unit)
			view.Item.State = recordinfo.StateName(rec, s.cfg.Ledger.State().Published(rec.GetSeq()))
			markDestroyed(view, rec, hit.ID.Ordinal)
			itemlist.MarkLeftOut(view.Item, rec, hit.ID.Ordinal)
			view.Item.Lost = s.cfg.Losses.Of(rec)
			if view.Item.ConversionDiffers, err = recordinfo.ConversionDiffers(s.cfg.Ledger.State(), rec.GetSeq()); err != nil {
				return nil, err
			}
			reply.Hits, sizeBytes = append(reply.Hits, view), sizeBytes+proto.Size(view)
		}
		if last := i == len(result.Hits)-1; last && result.More || !last && sizeBytes > call.MaxPageBytes {
			reply.Next = hit.Position.String()
			break
		}
	}
	return reply, nil
}

func hitView(hit itemindex.Hit) *nodepb.ItemHit {
	it := *hit.Item
	it.Files = it.Files[:min(len(it.Files), shownFiles)]
	view := &nodepb.ItemHit{Item: itemlist.View(hit.ID, &it), Files: uint32(len(hit.Item.Files)), Exact: hit.Exact}
	view.Item.Unit = hit.Unit
	for _, h := range hit.Highlights {
		x := &nodepb.ItemHighlight{Field: string(h.Field), Name: h.Name, Text: h.Text}
		for _, r := range h.Ranges {
			x.Ranges = append(x.Ranges, &nodepb.TextRange{Start: uint32(r.Start), End: uint32(r.End)})
		}
		view.Highlights = append(view.Highlights, x)
	}
	return view
}

func coverage(scope itemindex.Scope, status itemindex.Status) *nodepb.ItemCoverage {
	c := &nodepb.ItemCoverage{
		Incomplete: !status.Complete(), FullText: scope.Text != itemindex.NoText,
		PendingText: uint64(status.PendingText), WithoutText: uint64(status.WithoutText), PartialText: uint64(status.PartialText),
	}
	if !scope.PublicOnly && scope.Fonds == nil { // whether a record is public, and of which fonds, is not known before it is indexed
		c.UnindexedRecords = uint32(status.Unindexed)
	}
	return c
}

func invalidIfQuery(err error) error {
	if errors.Is(err, itemindex.ErrQuery) {
		return fmt.Errorf("%w: %w", err, rpc.ErrInvalid)
	}
	return err
}

func pageSize(limit uint32) (int, error) {
	if limit > call.MaxPageSize {
		return 0, fmt.Errorf("at most %d in one answer, ask for the next page: %w", call.MaxPageSize, rpc.ErrInvalid)
	}
	return int(cmp.Or(limit, call.DefaultPageSize)), nil
}

// typed returns a filter's value without the full-width forms and spaces that Chinese input methods produce.
func typed(value string) string { return strings.TrimSpace(width.Fold.String(value)) }

func yearOf(year *uint32) *int {
	if year == nil {
		return nil
	}
	return new(int(*year))
}

func (s *Service) query(req *nodepb.ListItemsRequest) (q itemindex.Query, err error) {
	q = itemindex.Query{
		Words: req.GetText(), Unit: typed(req.GetUnit()), Fonds: req.Fonds, Year: yearOf(req.Year), Volume: req.Volume,
		From: typed(req.GetDateFrom()), To: typed(req.GetDateTo()), Opening: strings.ToUpper(typed(req.GetOpening())), Format: typed(req.GetFormat()),
		Order: req.GetOrder(), Descending: req.GetDescending(), Duplicates: req.GetDuplicates(),
	}
	if q.Unit != "" && !strings.Contains(q.Unit, "/") {
		q.Unit = s.cfg.Centre + "/" + q.Unit
	}
	if q.Opening != "" && q.Opening != "OPEN" && q.Opening != "CONTROLLED" {
		return q, fmt.Errorf("opening %.40q: want OPEN or CONTROLLED: %w", req.GetOpening(), rpc.ErrInvalid)
	}
	if q.Retention, err = retention(req.GetRetention()); err != nil {
		return q, err
	}
	if q.Limit, err = pageSize(req.GetLimit()); err != nil {
		return q, err
	}
	if q.After, err = itemindex.ParsePosition(req.GetAfter()); err != nil {
		return q, invalidIfQuery(err)
	}
	if number := typed(req.GetRecord()); number != "" {
		// A record that does not exist has no items, like one that the caller may not see.
		q.Record = new(itemindex.NoRecord)
		if rec, err := s.cfg.Ledger.State().RecordByNumber(number); err == nil {
			*q.Record = rec.GetSeq()
		} else if !errors.Is(err, registry.ErrNotFound) {
			return q, err
		}
	}
	return q, nil
}

func retention(text string) (*string, error) {
	switch term := strings.ToLower(typed(text)); term {
	case "":
		return nil, nil
	case "-":
		return new(""), nil
	case item.Permanent, "永久":
		return new(item.Permanent), nil
	default:
		if years, err := strconv.ParseUint(strings.TrimSuffix(term, "年"), 10, 16); err == nil {
			return new(strconv.FormatUint(years, 10)), nil
		}
	}
	if !strings.ContainsFunc(text, func(r rune) bool { return unicode.Is(unicode.Han, r) }) {
		return nil, fmt.Errorf("retention %.40q: want permanent or a number of years: %w", typed(text), rpc.ErrInvalid)
	}
	return new(strings.TrimSpace(text)), nil
}

// Browse counts the items that the caller may see by fonds, year, volume or record.
func (s Server) Browse(ctx context.Context, req *nodepb.BrowseItemsRequest) (*nodepb.BrowseItemsReply, error) {
	centre := s.cfg.Ledger.State().CentreOf(cmp.Or(req.GetCentre(), s.cfg.Centre))
	if err := maySearch(s.cfg.Ledger.State().Divisions(), rpc.CallerOf(ctx).Subject, s.cfg.Centre, centre); err != nil {
		return nil, err
	}
	if centre != s.cfg.Centre {
		req = proto.CloneOf(req)
		req.Limits = forwardedLimits(ctx, req.GetLimits())
		return forward(ctx, s.Service, centre, func(ctx context.Context, c nodepb.ItemSearchClient) (*nodepb.BrowseItemsReply, error) {
			return c.Browse(ctx, req)
		})
	}
	scope := s.scope(ctx, req.GetLimits())
	if len(req.GetRecords()) > 0 {
		return s.countByRecord(ctx, scope, req.GetRecords())
	}
	limit, err := pageSize(req.GetLimit())
	if err != nil {
		return nil, err
	}
	if err := s.await(ctx, scope, false); err != nil {
		return nil, err
	}
	page, err := s.cfg.Index.Browse(ctx, scope, itemindex.Branch{Fonds: req.Fonds, Year: yearOf(req.Year), Offset: int(req.GetOffset()), Limit: limit})
	if err != nil {
		return nil, invalidIfQuery(err)
	}
	reply := &nodepb.BrowseItemsReply{Coverage: coverage(scope, page.Status)}
	for _, g := range page.Groups {
		reply.Groups = append(reply.Groups, &nodepb.ItemGroup{Name: g.Name, Items: uint64(g.Items)})
	}
	if page.More {
		reply.NextOffset = req.GetOffset() + uint32(limit)
	}
	if req.Fonds == nil {
		err = s.nameFonds(ctx, scope, reply.GetGroups())
	}
	return reply, err
}

// A search waits for indexing only if that can end soon. Behind a long backlog it would wait in vain, every time.
const (
	maxWait       = 5 * time.Second
	awaitedLists  = 100
	awaitedTexts  = 10000
	awaitedTextIn = 30 * time.Second // after a list was indexed
)

// await waits a moment for records that are being listed or indexed.
func (s *Service) await(ctx context.Context, scope itemindex.Scope, text bool) error {
	for timeout := time.After(maxWait); ; {
		changed := s.cfg.Index.Changed()
		status, err := s.cfg.Index.Status(ctx, scope)
		if err != nil {
			return err
		}
		lists := status.Due <= awaitedLists && (status.Due > 0 || status.Behind)
		texts := text && status.PendingText > 0 && status.PendingText <= awaitedTexts && time.Since(time.UnixMilli(s.lastAdded.Load())) < awaitedTextIn
		if texts { // OCR is too slow to wait for
			due, err := s.cfg.Index.Pending(ctx, time.Now().Add(maxWait), 1)
			if err != nil {
				return err
			}
			texts = len(due) > 0
		}
		if !lists && !texts {
			return nil
		}
		s.lastAwaited.Store(time.Now().UnixMilli())
		select {
		case <-changed:
		case <-timeout:
			return nil // the answer says what is missing
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
