package preservation

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// itemsPerDueRecord is how many items a page of the due list may have for each record that it may have.
const itemsPerDueRecord = 5

// termsBasis is what the terms of a record's items depend on beside its files. A note with another basis is out of date.
func (s *Service) termsBasis(rec *registrypb.Record) catalogue.TermsBasis {
	decisions := len(rec.GetItemVerdicts()) + len(rec.GetScans()) + len(rec.GetLaterRecords()) + int(s.records.LastCorrection(rec)) // all only grow
	return catalogue.TermsBasis{Verdicts: decisions, KeepUntilMillis: rec.GetKeepUntilMillis(), LookBackYears: s.cfg.LookBackYears}
}

// firstEnds says when the first items of a record are due. It is noted, so that the item list is read again only from then on.
func (s *Service) firstEnds(rec *registrypb.Record, items keptItems) catalogue.ItemTerms {
	first, alone, last := never, never, termEnd(0)
	files := items.staying(func(*keptItem) bool { return false })
	for i := range items {
		x := &items[i]
		if !x.Accompanying {
			last = max(last, x.end)
		}
		if !x.hasContent() {
			continue
		}
		first = min(first, x.end)
		if x.scanOnly {
			alone = min(alone, x.end)
		}
		for _, file := range x.Files {
			if file.Container == "" {
				alone = min(alone, files[file.Path])
			}
		}
	}
	shortened := slices.ContainsFunc(items, func(x keptItem) bool { return hasShortenedTerm(x.Item) })
	if alone == last && !shortened { // the record's own reminder has it
		alone = never
	}
	return catalogue.ItemTerms{Seq: rec.GetSeq(), First: int64(first), Alone: int64(alone), Basis: s.termsBasis(rec)}
}

// itemsIfDue returns the items of a record if some may be due before the horizon, and others not; else nil.
func (s *Service) itemsIfDue(ctx context.Context, rec *registrypb.Record, horizon time.Time) (keptItems, error) {
	if !s.ledger.State().Keeps(s.cfg.Centre, rec) || storage.NotDestroyed(rec) != nil || rec.GetScanOf() != nil {
		return nil, nil
	}
	if hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed()); err != nil || !mayMixTerms(rec, hidden) {
		return nil, err
	}
	noted, ok, _ := s.catalogue.ItemTermsOf(ctx, rec.GetSeq()) // else the item list tells
	if ok && noted.Basis == s.termsBasis(rec) && !termEnd(noted.First).before(horizon) {
		return nil, nil
	}
	items, err := s.itemsOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	ends := s.firstEnds(rec, items)
	if ends != noted {
		_ = s.catalogue.PutItemTerms(ctx, ends) // an answer needs no free disk
	}
	if !termEnd(ends.First).before(horizon) {
		return nil, nil
	}
	return items, nil
}

// listedItems returns the ordinals of the items that some appraisal, which nobody has stopped, has on its list, by the record's position.
func (s *Service) listedItems() (map[uint64][]uint32, error) {
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	listed := map[uint64][]uint32{}
	for _, d := range all {
		for _, x := range d.GetAppraisal().GetItems() {
			if d.GetStopped() == nil && x.GetKeepUntilMillis() == 0 {
				listed[x.GetSeq()] = append(listed[x.GetSeq()], x.GetOrdinals()...)
			}
		}
	}
	for _, ordinals := range listed {
		slices.Sort(ordinals)
	}
	return listed, err
}

// dueItemsPage adds items to a page of the due list.
type dueItemsPage struct {
	service *Service
	reply   *nodepb.DueRecordsReply
	horizon time.Time
	listed  map[uint64][]uint32
	room    int    // for items
	after   uint32 // the items of the first record up to here were on earlier pages
	records int    // that have something on the page
	once    bool   // an item is listed only in its newest version that has content
}

// add adds the due items of a record that is not due as a whole. If the page is full before the last of them, it says where the next one begins.
func (p *dueItemsPage) add(ctx context.Context, seq uint64) (full bool, err error) {
	s, after := p.service, p.after
	rec, err := s.ledger.State().RecordBySeq(seq)
	if err != nil {
		return false, err
	}
	items, err := s.itemsIfDue(ctx, rec, p.horizon)
	if err != nil && ctx.Err() == nil && !registry.Lost(rec) {
		s.log.Warn("nobody knows here when the retention terms of a record's items end", "number", rec.GetNumber(), "err", err)
	}
	if len(items) == 0 {
		return false, ctx.Err()
	}
	hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return false, err
	}
	title, _, _ := hidden.Title()
	isHeld := s.heldTest(rec)
	of := &nodepb.DueRecord{Number: rec.GetNumber(), Registrant: rec.GetRegistrant(), Title: clip(title), State: recordinfo.PhaseName(registry.StateOf(rec)),
		Held: isHeld(), UnverifiedImport: s.unverifiedImport(ctx, rec)}
	free := proto.CloneOf(of) // for the neighbours of a held item
	free.Held = false
	ofItem := map[bool]*nodepb.DueRecord{true: of, false: free}
	isListed, isOriginal := among(p.listed[seq]), s.keptAsOriginals(ctx, rec)
	isDue := func(x *keptItem) bool {
		return x.hasContent() && x.end.before(p.horizon) && !isListed(x) && !isOriginal(x)
	}
	staying := items.staying(isDue)
	lineage := s.ledger.State().Lineage()
	container, containerEnd, before := &nodepb.KeptContainer{Record: of}, termEnd(0), len(p.reply.GetItems())
	for i := range items {
		x := &items[i]
		if !isDue(x) {
			continue
		}
		if p.once && isEarlierVersion(lineage, registry.Version{Record: rec, Ordinal: x.id.Ordinal}) {
			continue
		}
		switch shared := staying.count(x); {
		case shared == len(x.Files) && !x.scanOnly:
			if container.Items++; container.GetPath() == "" {
				container.Path = storedFile(x.Files[0])
			}
			containerEnd = max(containerEnd, staying[storedFile(x.Files[0])])
		case x.id.Ordinal <= int(after) || full:
		case p.room == 0:
			full, p.reply.NextBeforeSeq, p.reply.NextAfterItem = true, seq+1, uint32(x.id.Ordinal-1)
		default:
			p.room--
			p.reply.Items = append(p.reply.Items, &nodepb.DueRecordItem{Id: x.id.String(), Record: ofItem[of.GetHeld() && isHeld(uint32(x.id.Ordinal))],
				Title: clip(x.Title), Code: clip(x.Code),
				Formed: uint32(x.Year), RetentionYears: int32(yearsOf(x.Item)), UntilMillis: x.end.millis(), SharedFiles: uint32(shared)})
		}
	}
	withContainer := container.GetItems() > 0 && !full // on the page with the record's last item
	if withContainer {
		container.UntilMillis = containerEnd.millis()
		p.reply.Containers = append(p.reply.Containers, container)
	}
	if withContainer || len(p.reply.GetItems()) > before {
		p.records++
	}
	return full, lineage.Err()
}

// maxListedBytes bounds a title or code in a list of items, so that the longest list fits into one answer.
const maxListedBytes = 300

func clip(text string) string { return call.Clip(text, maxListedBytes) }

// DueItems reminds of the records that have items which can be destroyed before the horizon, while the rest of the record stays.
func (s *Service) DueItems(ctx context.Context, horizon time.Time) ([]*nodepb.DueItem, error) {
	reminder := call.Remind(&nodepb.DueItem{Kind: "retention", Subject: s.cfg.Centre},
		message.New("due.item_retention"))
	noted, err := s.catalogue.ItemsDueAlone(ctx, horizon)
	if err != nil {
		return nil, err
	}
	for _, ends := range noted {
		rec, err := s.ledger.State().RecordBySeq(ends.Seq)
		if err != nil {
			return nil, err
		}
		if storage.NotDestroyed(rec) != nil {
			continue
		}
		if ends.Basis != s.termsBasis(rec) {
			items, err := s.itemsOf(ctx, rec)
			if err != nil {
				return nil, err
			}
			ends = s.firstEnds(rec, items)
			_ = s.catalogue.PutItemTerms(ctx, ends) // as in itemsIfDue
		}
		if !termEnd(ends.Alone).before(horizon) || s.holdsAllThatIsDue(ctx, rec, horizon) {
			continue
		}
		if reminder.Count++; reminder.GetCount() == 1 || ends.Alone < reminder.GetUntilMillis() {
			reminder.UntilMillis = ends.Alone
		}
	}
	if reminder.GetCount() == 0 {
		return nil, nil
	}
	return []*nodepb.DueItem{reminder}, nil
}
