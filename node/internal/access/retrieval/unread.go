package retrieval

import (
	"context"
	"encoding/hex"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Unread pages are released by the approval or the opening whose officers were told of them, and otherwise by a [pageRelease]. An officer
// is told the item and not the pages, so she looks through all of it, and her release holds however many turn out to be unread.

// sealedReleased is the field of an approval that has the names of what it releases, separated by blanks.
const sealedReleased = "released"

// maxUnread is how many names a request lists at once. So many fit into an approval.
const maxUnread = use.MaxItems

// pageRelease is the value of an event by which an officer releases unread pages after the approval.
type pageRelease struct {
	Items []int  `json:"items,omitempty"` // ordinals; for every reader
	Use   string `json:"use,omitempty"`   // ID of the one request for which the whole record is released
}

// unreadPages are those of an item or of a record.
type unreadPages struct {
	name     string // the item's ID, or the record's number
	record   *registrypb.Record
	ordinals []int // of the items that have them; 0 stands for items that are not known
}

func unreadItem(v registry.Version) unreadPages {
	return unreadPages{idOf(v), v.Record, []int{v.Ordinal}}
}

func unreadRecord(rec *registrypb.Record, ordinals ...int) unreadPages {
	return unreadPages{rec.GetNumber(), rec, ordinals}
}

// unlistedRecord stands for a record whose item list is missing, without which nothing of it can be searched.
func unlistedRecord(rec *registrypb.Record) unreadPages { return unreadRecord(rec, 0) }

func namesOf(unread []unreadPages) (names []string) {
	for _, u := range unread {
		names = append(names, u.name)
	}
	return names
}

// unreleased returns those of some unread pages that hold a request up.
func (s *Service) unreleased(ctx context.Context, a *asked, unread []unreadPages) (left []unreadPages, _ error) {
	approved := strings.Fields(a.decision.Fields[sealedReleased])
	approved = append(approved, recordinfo.PresentIDs(s.ledger.State(), approved...)...) // an item may have left a blocked record
	settled := map[uint64]map[int]bool{}

	for _, u := range unread {
		if slices.Contains(approved, u.name) || slices.Contains(approved, u.record.GetNumber()) {
			continue
		}

		seq := u.record.GetSeq()
		if settled[seq] == nil {
			var err error
			if settled[seq], err = s.settledItems(ctx, a, seq); err != nil {
				return nil, err
			}
		}
		waits := func(ordinal int) bool { return !settled[seq][0] && !settled[seq][ordinal] }
		if slices.ContainsFunc(u.ordinals, waits) {
			left = append(left, u)
		}
	}
	return left, nil
}

// settledItems returns the ordinals of a record's items that wait for no release: they have one, or no reader gets them anyway.
// 0 stands for all.
func (s *Service) settledItems(ctx context.Context, a *asked, seq uint64) (map[int]bool, error) {
	rec, err := s.ledger.State().RecordBySeq(seq) // with its block
	if err != nil || storage.NotDestroyed(rec) != nil {
		return map[int]bool{0: true}, err
	}

	settled, _ := s.released(ctx, rec) // an opening that cannot be read releases nothing
	if settled == nil {
		settled = map[int]bool{}
	}
	withheld, errWithheld := s.search.Withheld(ctx, rec)
	maps.Copy(settled, withheld)

	err = s.releases.Each(seq, func(_ *registrypb.Event, r *pageRelease, _ error) { // one that cannot be opened is empty
		for _, ordinal := range r.Items {
			settled[ordinal] = true
		}
		if r.Use == hex.EncodeToString(a.GetId()) {
			settled[0] = true
		}
	})
	return settled, errors.Join(errWithheld, err)
}

// awaitingRelease returns the first unread pages that hold a request up, as far as that is known without reading any. What is left out
// holds it up all the same when its reader asks for it.
func (s *Service) awaitingRelease(ctx context.Context, a *asked) []unreadPages {
	isOpen := a.GetDecision() == nil && !s.hasWaitedTooLong(a)
	if !isForReader(ctx, a) || !isOpen && !s.isApproved(a) {
		return nil
	}

	unread := s.heldUp.of(a.GetId())
	if isOpen || s.usable(a.Use) { // otherwise only a restore that has begun can go on
		unread = append(unread, s.indexedUnread(ctx, a)...)
	}
	unread, _ = s.unreleased(ctx, a, unread)

	slices.SortFunc(unread, func(x, y unreadPages) int { return strings.Compare(x.name, y.name) })
	unread = slices.CompactFunc(unread, func(x, y unreadPages) bool { return x.name == y.name })
	return unread[:min(len(unread), maxUnread)]
}

func (s *Service) isApproved(a *asked) bool {
	return registry.MayRestore(a.Use, s.ledger.Date().UnixMilli()) == nil
}

// indexedUnread returns what the index knows of the unread pages in the items, their scans and the records of a request.
func (s *Service) indexedUnread(ctx context.Context, a *asked) (unread []unreadPages) {
	ids := a.request.GetSelection().GetItems()
	if len(ids) == 0 && !a.isExport() {
		for _, rec := range s.firstCovered(ctx, a.grant()) {
			ordinals, _ := s.search.UnreadItems(ctx, rec.GetSeq(), 0)
			if len(ordinals) > 0 {
				unread = append(unread, unreadRecord(rec, ordinals...))
			}
		}
	}

	byRecord := map[string][]string{}
	for _, text := range ids {
		id, _ := item.ParseID(text)
		byRecord[id.Record] = append(byRecord[id.Record], text)
	}
	for _, some := range byRecord {
		found, _ := s.entries(ctx, some...)
		for _, c := range found {
			parts, _ := s.partsToRelease(ctx, a, c)
			for _, part := range parts {
				if ordinals, _ := s.search.UnreadItems(ctx, part.Record.GetSeq(), part.ID.Ordinal); len(ordinals) > 0 {
					unread = append(unread, unreadItem(part.Version()))
				}
			}
		}
	}
	return unread
}

// partsToRelease returns the renditions of an item that go out under a request, or that would if it were approved now.
func (s *Service) partsToRelease(ctx context.Context, a *asked, c *itemlist.Current) ([]*itemlist.Entry, error) {
	if a.GetDecision() == nil {
		return c.Renditions.Present(), nil
	}
	return s.partsUnder(ctx, a, c)
}

// toRelease returns the unread pages that an officer has named. A name counts only while the request lists it, so nothing is released
// before she can have been told of it.
func (s *Service) toRelease(ctx context.Context, a *asked, names []string) []unreadPages {
	if len(names) == 0 {
		return nil
	}
	return slices.DeleteFunc(s.awaitingRelease(ctx, a), func(u unreadPages) bool { return !slices.Contains(names, u.name) })
}

// releaseLater registers an officer's release under a request that is approved already.
func (s *Service) releaseLater(ctx context.Context, a *asked, req *nodepb.DecideUseRequest) error {
	if err := registry.MayRestore(a.Use, s.ledger.Date().UnixMilli()); err != nil {
		return err
	}

	byRecord := map[uint64]pageRelease{}
	for _, u := range s.toRelease(ctx, a, req.GetRelease()) {
		r := byRecord[u.record.GetSeq()]
		if u.name == u.record.GetNumber() {
			r.Use = hex.EncodeToString(a.GetId())
		} else {
			r.Items = append(r.Items, u.ordinals...)
		}
		byRecord[u.record.GetSeq()] = r
	}

	for seq, r := range byRecord {
		note := message.New("note.items_released", "n", strconv.Itoa(len(r.Items))).Text
		if r.Use != "" {
			note = message.New("note.record_released").Text
		}
		if reason := strings.TrimSpace(req.GetReason()); reason != "" {
			note += ": " + ledger.ClipNote(reason)
		}

		command, err := s.releases.New(seq, r, call.AccountOf(rpc.CallerOf(ctx).Subject), note)
		if err != nil {
			return err
		}
		if _, err := s.ledger.ProposeOne(ctx, command); err != nil {
			return err
		}
	}
	return nil
}

// describeUnread names in a request that was just approved or served what its reader still waits for, and makes that a task.
func (s *Service) describeUnread(ctx context.Context, v *nodepb.Use) {
	id, _ := useID(v.GetId()) // an ID of nothing is not found
	a, err := s.knownRequest(id)
	if err != nil {
		return
	}

	unread := s.awaitingRelease(ctx, a)
	if v.Unread = namesOf(unread); s.isApproved(a) {
		s.heldUp.add(id, unread)
	}
}

// knownRequest is [Service.knownUse], opened.
func (s *Service) knownRequest(id []byte) (*asked, error) {
	u, err := s.knownUse(id)
	if err != nil {
		return nil, err
	}
	return s.openUse(u.Use)
}

// DueUnread are the approved requests whose readers wait for a release.
func (s *Service) DueUnread(ctx context.Context) (items []*nodepb.DueItem, failed error) {
	for _, id := range s.heldUp.requests() {
		a, err := s.knownRequest(id)
		if err != nil || !s.isApproved(a) {
			s.heldUp.forget(id)
			continue
		}

		unread, err := s.unreleased(ctx, a, s.heldUp.of(id))
		if failed = errors.Join(failed, err); len(unread) == 0 {
			continue
		}
		due := &nodepb.DueItem{Kind: "unread", Subject: hex.EncodeToString(id), Title: a.request.GetPurpose(), Count: uint32(len(unread))}
		due.SinceMillis = a.GetDecision().GetDecidedAtMillis()
		items = append(items, call.Remind(due, message.New("due.use_unread")))
	}
	return items, failed
}

// heldRequests has the unread pages that approved requests have met. Only these requests are tasks, so that old approvals which nobody
// uses ask for nothing. It is not stored: a reader's next attempt finds the pages again.
type heldRequests struct {
	mu     sync.Mutex                        // guards unread
	unread map[string]map[string]unreadPages // by the ID of the request, and by name
}

func (h *heldRequests) add(id []byte, unread []unreadPages) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.unread == nil {
		h.unread = map[string]map[string]unreadPages{}
	}
	for _, u := range unread {
		if h.unread[string(id)] == nil {
			h.unread[string(id)] = map[string]unreadPages{}
		}
		h.unread[string(id)][u.name] = u
	}
}

func (h *heldRequests) of(id []byte) []unreadPages {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Values(h.unread[string(id)]))
}

func (h *heldRequests) forget(id []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.unread, string(id))
}

// requests returns their IDs, oldest first.
func (h *heldRequests) requests() (ids [][]byte) {
	h.mu.Lock()
	defer h.mu.Unlock()

	for _, id := range slices.Sorted(maps.Keys(h.unread)) {
		ids = append(ids, []byte(id))
	}
	return ids
}
