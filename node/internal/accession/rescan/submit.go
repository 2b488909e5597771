package rescan

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const (
	maxFiles       = 5000 // of one scan
	maxReasonRunes = 300
)

// Batch is new scans for some items of one record. It becomes one record.
type Batch struct {
	Record string // number
	Scans  []Scan // by ascending ordinal
	Reason string
	By     identity.Subject
	// FromSource says that it takes over changes in an import's source. It is not registered if an item gets another scan first, and
	// neither is a batch with [Scan.Page].
	FromSource bool
	// Open is called at most once for each file, in the byte order of the paths.
	Open func(path string) (io.ReadCloser, error)
}

func (b Batch) ordinals() (ordinals []int) {
	for _, scan := range b.Scans {
		ordinals = append(ordinals, scan.Ordinal)
	}
	return ordinals
}

// Scan is the new files of one item.
type Scan struct {
	Ordinal  int
	Replaces bool          // all files. A scan with [Batch.FromSource] that does not is merged with staff's changes
	Files    []intake.File // with sizes and both digests
	Follows  string        // with Page or [Batch.FromSource]: ID of the item's newest scan in force when it was compared, if it had one

	Page *PageChange // if it changes only one
}

// dependsOnPresent reports whether the batch is only right for the files that its items have now.
func (b Batch) dependsOnPresent() bool {
	return b.FromSource || slices.ContainsFunc(b.Scans, func(scan Scan) bool { return scan.Page != nil })
}

// Refusal is an error that is due to an item or its files, and not to the node.
type Refusal struct{ error }

// Unwrap returns the cause.
func (r Refusal) Unwrap() error { return r.error }

func refuse(why *message.Message) error { return Refusal{why.Wrap(rpc.ErrState)} }

var errRequest = Refusal{message.New("scan.request", "n", strconv.Itoa(maxFiles)).Wrap(rpc.ErrInvalid)}

// Submit puts a batch into the quarantine: all of it durably, or nothing. For one that waits there already, it only returns the ID.
func (s *Service) Submit(ctx context.Context, b Batch) (id digest.Digest, _ error) {
	b.Reason = strings.Join(strings.Fields(b.Reason), " ")
	badCount := func(scan Scan) bool { return len(scan.Files) == 0 && !scan.removesPage() || len(scan.Files) > maxFiles }
	if b.Reason == "" || utf8.RuneCountInString(b.Reason) > maxReasonRunes || slices.ContainsFunc(b.Scans, badCount) {
		return id, errRequest
	}
	if err := s.c.Ingest.MaySubmitOwn(); err != nil {
		return id, err
	}

	items, err := s.itemsOf(ctx, b)
	if err != nil {
		return id, err
	}

	sub, written, err := describe(ctx, b, items)
	if err != nil {
		return id, err
	}
	if b.dependsOnPresent() {
		if err := recordinfo.MarkFollowing(s.c.Ledger.State(), sub, items[0].Record, b.ordinals()); err != nil {
			return id, err
		}
	}
	if sub.Authority != s.c.Node.Centre { // the units of a closed centre get no more records
		sub.Authority, sub.Registrant = s.c.Node.Centre, registry.ArchiveUnit(s.c.Node.Centre)
		if err := s.c.Units.EnterArchive(ctx); err != nil {
			return id, err
		}
	}

	id, err = s.c.Ingest.SubmitDerived(ctx, sub, func(path string) (io.ReadCloser, error) {
		if content, isOwn := written[path]; isOwn {
			return io.NopCloser(bytes.NewReader(content)), nil
		}
		return b.Open(path)
	})
	if _, waits := errors.AsType[*intake.ExistsError](err); waits {
		return id, nil
	} else if errors.Is(err, intake.ErrRule) {
		return id, Refusal{err}
	}
	return id, err
}

// scannedItem is an item that may get a scan.
type scannedItem struct {
	*itemlist.Current
	earlier int // scans that it has had, also those that have ended
}

// itemsOf returns the items of a batch, in its order.
func (s *Service) itemsOf(ctx context.Context, b Batch) (items []scannedItem, _ error) {
	rec, err := s.c.Ledger.State().RecordByNumber(b.Record)
	if err != nil {
		return nil, err
	}
	ordinals := b.ordinals()
	if err := s.checkRecord(rec, item.ID{Record: b.Record, Ordinal: ordinals[0]}.String()); err != nil {
		return nil, err
	}

	if rec.GetAwaitsWork() { // nobody sees its earlier scans before it is linked
		return nil, refuse(message.New("scan.awaits_earlier", "record", b.Record))
	}
	found, err := s.c.Lists.FindCurrent(ctx, rec, ordinals...)
	if err != nil {
		return nil, err
	}
	earlier, inQuestion, err := s.pastOf(ctx, rec)
	if err != nil {
		return nil, err
	}

	ofClosedUnit := rec.GetAuthority() != s.c.Node.Centre && rec.GetImport() == nil
	for i, e := range found {
		switch id, n := e.ID.String(), e.ID.Ordinal; {
		case e.Unlisted() != nil:
			return nil, e.Unread
		case !e.InForce():
			return nil, refuse(message.New("scan.not_held", "item", id))
		case inQuestion.Has(n):
			return nil, refuse(message.New("scan.in_question", "item", id))
		case e.Item.TradeSecret && ofClosedUnit: // the archive's own unit could read the scan
			return nil, refuse(message.New("scan.inherited_secret", "item", id))
		case b.dependsOnPresent() && b.Scans[i].Follows != lastScanOf(e):
			return nil, Refusal{recordinfo.ErrOvertaken}
		case e.Merge == pagemerge.Clean && b.changesNothing(b.Scans[i], e.Renditions): // otherwise it confirms the pages
			return nil, refuse(message.New("scan.same", "item", id))
		}
		if change := b.Scans[i].Page; change != nil {
			if err := s.checkPageChange(ctx, e, change); err != nil {
				return nil, err
			}
		}
		items = append(items, scannedItem{Current: e, earlier: earlier[e.ID.Ordinal]})
	}
	return items, nil
}

func lastScanOf(e *itemlist.Current) string {
	if scans := e.Renditions.Scans(); len(scans) > 0 {
		return scans[len(scans)-1].ID.String()
	}
	return ""
}

// checkRecord refuses a record whose items get no scans. id is one of them.
func (s *Service) checkRecord(rec *registrypb.Record, id string) error {
	_, unit, isUnit := strings.Cut(registry.CurrentUnit(rec), "/")
	inCustody := rec.GetTransferredAtMillis() != 0 || !isUnit || unit == recordinfo.ArchiveUnit
	if !inCustody || !s.c.Ledger.State().Keeps(s.c.Node.Centre, rec) || rec.GetSeries() != "" || registry.Blocked(rec) || !registry.MayHaveItemsInForce(rec) {
		return refuse(message.New("scan.not_held", "item", id))
	}

	hidden, err := s.c.Keys.OpenRecord(rec)
	if recordinfo.IsConversion(hidden.Fields[keyring.HiddenBatch]) || rec.GetScanOf() != nil {
		return refuse(message.New("scan.derived", "item", id))
	}
	return err
}

// pastOf counts the scans of a record's items, and returns the items that are withheld, or have a scan that is withheld or blocked.
// No exclusion keeps those files out yet.
func (s *Service) pastOf(ctx context.Context, rec *registrypb.Record) (earlier map[int]int, inQuestion search.Withheld, _ error) {
	inQuestion, err := s.c.Search.Withheld(ctx, rec)
	if err != nil {
		return nil, nil, err
	}

	lineage := s.c.Ledger.State().Lineage()
	earlier = map[int]int{}
	for _, scans := range lineage.Scans(rec) {
		withheld, err := s.c.Search.Withheld(ctx, scans.Record)
		if err != nil {
			return nil, nil, err
		}
		for i, ordinal := range scans.Items {
			isBlocked := registry.Blocked(scans.Record) && scans.Record.GetPurgedAtMillis() == 0
			if earlier[ordinal]++; ordinal != 0 && (withheld.Has(i+1) || isBlocked) {
				inQuestion[ordinal] = true
			}
		}
	}
	return earlier, inQuestion, lineage.Err()
}

// changesNothing reports a scan with the files that its item consists of, or ends with, as when a command is repeated.
func (b Batch) changesNothing(scan Scan, all itemlist.Renditions) bool {
	switch {
	case scan.Page != nil:
		isSame := func(p itemlist.Page) bool {
			return p.Position == scan.Page.Position && p.SHA256 == scan.Files[0].SHA256.Hex()
		}
		return scan.Page.Mode == itemlist.ScanReplacesPage && slices.ContainsFunc(all.Pages(), isSame)
	case b.FromSource && !scan.Replaces: // its import has compared it with the source's last word
		return false
	}

	parts := all.Present()
	same := func(a intake.File, b item.File) bool { return a.Path == b.Path && a.SHA256.Hex() == b.SHA256 }
	return (!scan.Replaces || len(parts) == 1) && slices.EqualFunc(scan.Files, parts[len(parts)-1].Item.Files, same)
}
