package rescan

import (
	"bytes"
	"cmp"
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
	// neither is a batch with [Scan.Pages].
	FromSource bool
	// Open is called at most once for each file. Without [Scan.Pages], that is in the byte order of the paths.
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
	Replaces bool
	Files    []intake.File // with sizes and both digests
	Follows  string        // with Pages or [Batch.FromSource]: ID of the item's newest scan in force when it was compared, if it had one

	// Pages, if there are any, make it a replacing scan of both the item's present files and Files. They are the SHA-256 digests in
	// reading order. With [Batch.FromSource], Files are all that the source has.
	Pages []string
}

// dependsOnPresent reports whether the batch is only right for the files that its items have now.
func (b Batch) dependsOnPresent() bool {
	return b.FromSource || slices.ContainsFunc(b.Scans, Scan.isComposed)
}

func (scan Scan) isComposed() bool { return len(scan.Pages) > 0 }

// Refusal is an error that is due to an item or its files, and not to the node.
type Refusal struct{ error }

// Unwrap returns the cause.
func (r Refusal) Unwrap() error { return r.error }

func refuse(why *message.Message) error { return Refusal{why.Wrap(rpc.ErrState)} }

var errRequest = Refusal{message.New("scan.request", "n", strconv.Itoa(maxFiles)).Wrap(rpc.ErrInvalid)}

// Submit puts a batch into the quarantine: all of it durably, or nothing. For one that waits there already, it only returns the ID.
func (s *Service) Submit(ctx context.Context, b Batch) (id digest.Digest, _ error) {
	b.Reason = strings.Join(strings.Fields(b.Reason), " ")
	badCount := func(scan Scan) bool {
		n := cmp.Or(len(scan.Pages), len(scan.Files))
		return n == 0 || n > maxFiles
	}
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
	files := newComposer(ctx, s.c.Lists, b)
	defer files.close()
	for i := range items {
		if items[i].files, err = files.compose(b.Scans[i], items[i].Current); err != nil {
			return id, err
		}
	}

	sub, catalogue, err := describe(ctx, b, items)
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
		if path == cataloguePath {
			return io.NopCloser(bytes.NewReader(catalogue)), nil
		}
		return files.open(path)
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
	earlier int           // scans that it has had, also those that have ended
	files   []intake.File // of its new scan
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
		case changesNothing(b.Scans[i], e.Renditions):
			return nil, refuse(message.New("scan.same", "item", id))
		}
		if b.Scans[i].isComposed() {
			if err := s.checkComposable(ctx, e); err != nil {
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
func changesNothing(scan Scan, all itemlist.Renditions) bool {
	if scan.isComposed() {
		return slices.Equal(scan.Pages, digestsOf(all.Pages()))
	}

	parts := all.Present()
	same := func(a intake.File, b item.File) bool { return a.Path == b.Path && a.SHA256.Hex() == b.SHA256 }
	return (!scan.Replaces || len(parts) == 1) && slices.EqualFunc(scan.Files, parts[len(parts)-1].Item.Files, same)
}
