package opening

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// closedYears is the term of article 27 of the Archives Law.
const closedYears = 25

// held is a record in the archive's custody.
type held struct {
	*registrypb.TransferredRecord
	transfer *registrypb.Transfer
}

// heldAlone returns a record that the archive holds without a transfer of its own.
func heldAlone(rec *registrypb.Record, opinion string) held {
	r := &registrypb.TransferredRecord{Seq: rec.GetSeq(), Number: rec.GetNumber(), Opening: opinion}
	id := rec.GetSubmission()
	if rec.GetOrdinal() > 0 {
		id = fmt.Append(slices.Clip(id), rec.GetOrdinal())
	}
	return held{r, &registrypb.Transfer{Id: id, Records: []*registrypb.TransferredRecord{r}}}
}

// assignedWith returns the earlier versions with left-out items that came to the archive with a record of a dissolved unit.
func (s *Service) assignedWith(h held) (earlier []held, _ error) {
	state := s.c.Ledger.State()
	rec, err := state.RecordBySeq(h.GetSeq())
	if err != nil {
		return nil, err
	}

	amended, err := state.Amended(rec)
	for _, r := range amended {
		if registry.MayHaveItemsInForce(r) && r.GetTransferredAtMillis() == 0 && registry.CurrentUnit(r) == h.transfer.GetAuthority() {
			earlier = append(earlier, heldAlone(r, ""))
		}
	}
	return earlier, err
}

// holdings returns the records of all completed transfers and the imported ones, oldest first. Each of the latter counts as a transfer
// without an opinion.
func (s *Service) holdings(ctx context.Context) (all []held, err error) {
	state := s.c.Ledger.State()
	for _, centre := range state.Kept(s.c.Node.Centre) {
		err = errors.Join(err, state.Transfers(centre, nil, false, func(x *registrypb.Transfer) bool {
			if registry.LastTransferStep(x, nil).GetState() == registry.TransferComplete {
				for _, r := range x.GetRecords() {
					all = append(all, held{r, x})
				}
			}
			return true
		}), state.Imported(centre, 0, func(rec *registrypb.Record) bool {
			all = append(all, heldAlone(rec, ""))
			return true
		}))
	}

	for _, h := range all {
		if h.transfer.GetWithoutUnit() {
			earlier, failed := s.assignedWith(h)
			all, err = append(all, earlier...), errors.Join(err, failed)
		}
		if len(h.transfer.GetSteps()) > 0 { // that of an imported record is among the imported ones
			later, failed := s.remaindersOf(h)
			all, err = append(all, later...), errors.Join(err, failed)
		}
	}
	conversions, failed := s.survivingConversions(ctx, all)
	all, err = append(all, conversions...), errors.Join(err, failed)

	slices.SortStableFunc(all, func(a, b held) int { return cmp.Compare(a.GetSeq(), b.GetSeq()) })
	return slices.CompactFunc(all, func(a, b held) bool { return a.GetSeq() == b.GetSeq() }), err
}

// entry is an item that can be reviewed.
type entry struct {
	held
	id            item.ID
	it            *item.Item
	due           time.Time
	state, reason string
	restricted    bool
	rendition     bool // of another item
	imported      bool // it or its item came without a unit that could have given an opinion

	record     *registrypb.Record
	rescanned  bool   // a new scan has replaced its registered files
	scanEnded  bool   // one of its new scans was cancelled or purged
	scansEnded uint64 // position of the newest such notice for any item of its record
	unread     string // of an item that is being decided on: see [decision.Unread]

	corrections uint64     // position of its record's newest ones
	versions    uint64     // see [Service.versionsSeen]
	public      *item.Item // of an opened item: the description that was reviewed; nil if that is lost
}

func (e entry) isHidden() bool { return e.state == stateWithheld || e.state == stateReplaced }

// wasClosed reports a decision not to open it, here or at the archive that it was imported from.
func (e entry) wasClosed() bool {
	return e.state == stateClosed || e.state != stateOpened && wasClosedElsewhere(e.it)
}

// wasClosedElsewhere also reads what corrections have replaced, since one officer can make those.
func wasClosedElsewhere(it *item.Item) bool {
	saysClosed := func(m item.Element) bool {
		return m.Name == itemlist.ReviewElement && m.Value != itemlist.ReviewOpened
	}
	for _, r := range it.Revisions() {
		for _, c := range r.Changes {
			if c.From != "" && saysClosed(item.Element{Name: c.Name, Value: c.From}) {
				return true
			}
		}
	}
	return slices.ContainsFunc(it.Metadata, saysClosed)
}

// expectsOpinion reports whether the lack of an opinion is worth a warning. On every imported item it would hide the other warnings, so
// there it is only if the catalogue says something about opening that was not read as the item's opinion, such as its volume's.
func (e entry) expectsOpinion() bool {
	return !e.imported || slices.ContainsFunc(e.it.Metadata, func(m item.Element) bool {
		aboutOpening := strings.Contains(m.Name, "开放") || strings.Contains(m.Name, "控制")
		return aboutOpening && m.Name != itemlist.ReviewElement
	})
}

// isOfYear reports whether an item is filed under a year, or states none and has a date in it. Every item is of year 0.
func (e entry) isOfYear(year int) bool {
	return year == 0 || e.it.Year == year || e.it.Year == 0 && strings.HasPrefix(e.it.Date, fmt.Sprintf("%04d", year))
}

// DueAt returns when an item is due for its review.
// It counts from the end of the day, month or year that an item states; without any, from its registration.
func DueAt(it *item.Item, rec *registrypb.Record) time.Time {
	for layout, span := range map[string][3]int{time.DateOnly: {0, 0, 1}, "2006-01": {0, 1, 0}, "2006": {1, 0, 0}} {
		if t, err := time.ParseInLocation(layout, cmp.Or(it.Date, strconv.Itoa(it.Year)), beijing.Zone); err == nil {
			return t.AddDate(span[0], span[1], span[2]).AddDate(closedYears, 0, 0)
		}
	}
	return call.TimeOf(rec.GetRegisteredAtMillis()).AddDate(closedYears, 0, 0)
}

// errUnavailable is returned for a record whose items may be listed again later.
var errUnavailable = errors.New("its items cannot be read now")

// each visits the items of a record that are in a state, or in any. They count only if the error is nil.
func (s *Service) each(ctx context.Context, h held, state string, visit func(entry)) error {
	rec, err := s.c.Ledger.State().RecordBySeq(h.GetSeq())
	if registry.Blocked(rec) && rec.GetPurgedAtMillis() == 0 {
		return fmt.Errorf("%w: %w", errUnavailable, registry.ErrBlocked)
	}
	if err != nil || !registry.MayHaveItemsInForce(rec) {
		return err
	}
	decided, err := s.decisionsInForce(ctx, rec)
	if err != nil || len(decided) == 0 && (state == stateOpened || state == stateClosed) {
		return cmp.Or(asUnavailable(err), ctx.Err())
	}
	ended, err := recordinfo.EndedScans(s.c.Ledger.State(), rec)
	if err != nil {
		return err
	}
	scansEnded, versions := newestOf(ended), s.versionsSeen(rec)

	hidden, err := s.c.Keys.OpenRecord(rec)
	label := cmp.Or(hidden.Fields[keyring.SealedLabel], intake.SecrecyPublic)
	var withheld search.Withheld
	if err == nil {
		withheld, err = s.c.Search.Withheld(ctx, rec)
	}
	if err == nil && visibility.Exportable(visibility.In(rec).Labelled(label)) {
		err = s.c.Lists.EachCurrent(ctx, rec, func(c *itemlist.Current) error {
			id, it := c.ID, c.Description
			if !c.InForce() || !visibility.Exportable(visibility.Of(rec, id.Ordinal, it)) {
				return nil
			}

			e := entry{held: h, id: id, it: it, due: DueAt(it, rec), state: stateEarly, restricted: it.Restricted || label != intake.SecrecyPublic}
			e.corrections, e.versions, e.rendition = rec.GetCorrections(), versions, isRendition(c)
			e.record, e.rescanned = rec, c.Renditions[0].Replaced
			e.scanEnded, e.scansEnded = ended[id.Ordinal] != nil, scansEnded
			e.imported = rec.GetImport() != nil || c.Of != nil && c.Of.Record.GetImport() != nil
			if d := decided[id.Ordinal]; d != nil {
				e.state, e.reason, e.public = d.State, d.Reason, d.reviewedDescription(it)
			} else if !e.due.After(time.Now()) {
				e.state = stateDue
			}
			if withheld.Has(id.Ordinal) {
				e.state = stateWithheld
			} else if isOutdated(c) {
				e.state = stateReplaced
			}

			if e.isListedUnder(state) {
				visit(e)
			}
			return nil
		})
	}
	return asUnavailable(err)
}

// asUnavailable marks an error that may pass with [errUnavailable].
func asUnavailable(err error) error {
	if errors.Is(err, rpc.ErrLost) || errors.Is(err, rpc.ErrNotPublished) || errors.Is(err, identity.ErrSealed) || errors.Is(err, registry.ErrBlocked) {
		return fmt.Errorf("%w: %w", errUnavailable, err)
	}
	return err
}

// find returns up to one more entry than a page takes.
func (s *Service) find(ctx context.Context, req *nodepb.ListOpeningsRequest) (found []entry, _ error) {
	after, err := item.ParseID(req.GetAfter())
	if err != nil && req.GetAfter() != "" || len(req.GetIds()) > batchSize || !slices.Contains([]string{"", stateDue, stateEarly, stateOpened, stateClosed}, req.GetState()) {
		return nil, fmt.Errorf("want a state of due, early, opened or closed, and at most %d IDs of items: %w", batchSize, rpc.ErrInvalid)
	}
	all, err := s.reviewable(ctx)
	all = all[max(0, slices.IndexFunc(all, func(h held) bool { return h.GetNumber() == after.Record })):]
	ids := recordinfo.PresentIDs(s.c.Ledger.State(), req.GetIds()...)
	named := func(matches func(string) bool) bool { return len(ids) == 0 || slices.ContainsFunc(ids, matches) }
	for _, h := range all {
		if len(found) > batchSize || !named(func(id string) bool { return strings.HasPrefix(id, h.GetNumber()) }) || req.GetState() == stateDue && s.isQuiet(h) {
			continue
		}
		before := len(found)
		err := s.each(ctx, h, req.GetState(), func(e entry) {
			own := e.id.String()
			if !e.isHidden() && e.isOfYear(int(req.GetYear())) && len(found) <= batchSize &&
				(e.id.Record != after.Record || e.id.Ordinal > after.Ordinal) && named(func(id string) bool { return id == e.id.Record || id == own }) {
				found = append(found, e)
			}
		})
		if errors.Is(err, errUnavailable) {
			found = found[:before]
		} else if err != nil {
			return nil, err
		}
	}
	return found, err
}

func hasPersonal(text string) bool {
	_, found := fournature.MaskPersonal(text)
	return found
}

// describesPerson reports a personal number in a field that can be published, or in the metadata, where an element's name is its label.
func describesPerson(it *item.Item) bool {
	return slices.ContainsFunc([]string{it.Title, it.Code, it.Author, it.DocumentNumber, it.Fonds, it.Retention}, hasPersonal) ||
		slices.ContainsFunc(it.Metadata, func(m item.Element) bool { return hasPersonal(m.Name + "：" + m.Value) })
}

func (s *Service) view(ctx context.Context, e entry) *nodepb.OpeningItem {
	reason, declared := s.c.Transfers.Stated(e.transfer)
	declared = declared.For(e.it)
	v := &nodepb.OpeningItem{
		Item: &nodepb.ReviewedItem{Id: e.id.String(), Title: call.Clip(e.it.Title, 150)}, Code: e.it.Code, Date: e.it.Date, State: e.state, Reason: e.reason,
		DueMillis: e.due.UnixMilli(), Opinion: transfer.OpeningOf(e.it, e.GetOpening()), OpinionReason: reason, Disclosure: declared[0], Reclassification: declared[1],
	}
	if v.GetOpinion() != intake.OpeningControlled { // the reason is about the transfer's controlled records
		v.OpinionReason = ""
	}
	known, _ := s.c.Index.Item(ctx, e.GetSeq(), e.id.Ordinal) // the officers are told that it was not read
	text := known.Text
	unread := known.Partial || strings.TrimSpace(text) == "" && len(e.it.Files) > 0
	unchecked := !e.rescanned && s.c.Lists.InUncheckedVolume(ctx, e.record, e.id.Ordinal)

	v.Item.UnreadPages = uint64(known.UnreadPages)
	v.Item.Revisions = uint32(len(e.it.Revisions()))
	for warning, applies := range map[string]bool{
		"early": e.due.After(time.Now()), "controlled": v.GetOpinion() == intake.OpeningControlled, "no_opinion": v.GetOpinion() == "" && e.expectsOpinion(), "restricted": e.restricted,
		"personal_catalogue": describesPerson(e.it),
		"personal_text":      hasPersonal(text), "text_unread": unread, "closed_before": e.wasClosed(),
		"not_digitised": e.it.IsNotDigitised(), "corrected": e.hasUnreviewedText(), "pages_unchecked": unchecked, "scan_ended": e.scanEnded,
	} {
		if applies {
			v.Item.Warnings = append(v.Item.Warnings, warning)
		}
	}
	slices.Sort(v.Item.Warnings)
	return v
}

// List implements [nodepb.OpeningsServer].
func (s Server) List(ctx context.Context, req *nodepb.ListOpeningsRequest) (*nodepb.ListOpeningsReply, error) {
	if _, err := s.admitLocally(ctx); err != nil {
		return nil, err
	}
	found, err := s.find(ctx, req)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.ListOpeningsReply{}
	if len(found) > batchSize {
		found, reply.NextAfter = found[:batchSize], found[batchSize-1].id.String()
	}
	for _, e := range found {
		reply.Items = append(reply.Items, s.view(ctx, e))
	}
	return reply, nil
}
