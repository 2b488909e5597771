package retrieval

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/identity"
	"dengbei/node/internal/access/dispatch"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Sealed fields of a restore, beside those of an event.
const (
	sealedSelected = "selected" // SHA-256 over what it gives out: one that goes on gives out the same
	sealedLogSize  = "log_size" // what was registered later is no part of it
	sealedResult   = "result"   // in words
	sealedList     = "list"     // SHA-256 of the list of files that the recipient has
)

// grant is what somebody may have restored.
type grant struct {
	use        *asked // nil: two officers do without a request
	selections []*nodepb.Selection
	unit       string // whose records alone; empty for any
	by, note   string
	check      func(records []uint64) error // has the last word, if it is set

	manifests bool // also with a part of a record

	catalogue bool   // the items in force, with a row for each
	before    uint64 // with catalogue: scans from this position of the log on are no part of it
}

// grant is [Service.anyGrant] for a restore of records.
func (s *Service) grant(ctx context.Context, req *nodepb.RestoreRequest) (grant, error) {
	g, err := s.anyGrant(ctx, req)
	if err == nil && g.namesItems() {
		err = errItemsOnly
	}
	g.manifests = req.GetManifests() || g.use != nil && g.use.byUnit() // which knows the names of its own files
	if g.catalogue = req.GetCatalogue(); err == nil && g.catalogue && g.partly() {
		err = message.New("use.catalogue_of_files").Wrap(rpc.ErrInvalid)
	}
	return g, err
}

// anyGrant finds out what a caller may have restored. Without an approved request only a custodian may, after a review, and as far as units have agreed.
func (s *Service) anyGrant(ctx context.Context, req *nodepb.RestoreRequest) (g grant, err error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return g, err
	}
	g.by = call.AskerOf(caller)
	narrower := req.GetSelection()
	if narrower != nil && !use.Empty(narrower) || req.GetUse() == "" {
		if err := use.CheckSelection(narrower); err != nil {
			return g, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		g.selections = append(g.selections, narrower)
	}
	if req.GetUse() == "" {
		if !caller.Has(identity.Custodian) {
			return g, units.ErrNoUse
		}
		g.check = s.units.Permitted
		g.unit, g.note = narrower.GetUnit(), use.Words(narrower)
		if !req.GetDrill() {
			g.note += "; without a request for use"
		}
		if reason := strings.TrimSpace(req.GetReason()); reason != "" {
			g.note += ": " + ledger.ClipNote(reason)
		}
		return g, nil
	}
	if g.use, err = s.find(ctx, req.GetUse()); err != nil {
		return g, err
	}
	if err := registry.MayRestore(g.use.Use, s.ledger.Date().UnixMilli()); err != nil {
		return g, err
	}
	if err := s.notSuspended(g.use.Use); err != nil {
		return g, err
	}
	g.selections, g.unit = append(g.selections, g.use.request.GetSelection()), g.use.unit()
	g.note = use.Words(g.selections[0]) + "; for " + cmp.Or(g.use.request.GetRecipient(), g.use.by) + "; purpose: " + g.use.request.GetPurpose()
	return g, nil
}

// wants reports whether a file of a record is meant.
func (g *grant) wants(path string, sums ...digest.Digest) bool {
	return !slices.ContainsFunc(g.selections, func(s *nodepb.Selection) bool { return !use.Wanted(s, path, sums...) })
}

// partly reports whether only some files of the records are meant.
func (g *grant) partly() bool {
	return slices.ContainsFunc(g.selections, func(s *nodepb.Selection) bool { return len(s.GetFiles()) > 0 })
}

// payload is how much was handed in with a record.
type payload struct{ files, sizeBytes uint64 }

// selection is the records of a restore, by their positions.
type selection struct {
	records []uint64 // in the order of the log
	payload          // of all of them
	each    map[uint64]payload
	partly  bool // some of them also have items of another fonds than the one that is meant
}

// end returns the position behind the last record.
func (s *selection) end() uint64 {
	if len(s.records) == 0 {
		return 0
	}
	return s.records[len(s.records)-1] + 1
}

// selected returns the records before a position of the log that a grant is about.
func (s *Service) selected(ctx context.Context, g grant, before uint64) (*selection, error) {
	in, err := s.candidates(ctx, g, before)
	if err != nil {
		return nil, err
	}
	partly, err := s.keepFonds(ctx, in, &g)
	if err != nil {
		return nil, err
	}
	if !rpc.CallerOf(ctx).Limits.None() {
		within := s.records.RecordsWithin(ctx)
		for seq := range in {
			if rec, err := s.ledger.State().RecordBySeq(seq); err != nil {
				return nil, err
			} else if !within(rec) {
				delete(in, seq)
			}
		}
	}
	if asked := use.Numbers(g.selections[0]); len(in) < len(asked) {
		return nil, fmt.Errorf("only %d of these %d records are among what was approved and this account may see, leave the others out: %w", len(in), len(asked),
			rpc.ErrDenied)
	}
	if g.catalogue {
		if err := s.keepInForce(in, before); err != nil {
			return nil, err
		}
	}
	out := &selection{records: slices.Sorted(maps.Keys(in)), each: in, partly: partly}
	if err := s.noneBlocked(out.records); err != nil {
		return nil, err
	}
	for _, p := range in {
		out.files, out.sizeBytes = out.files+p.files, out.sizeBytes+p.sizeBytes
	}
	if g.check != nil {
		return out, g.check(out.records)
	}
	return out, nil
}

// candidates is [Service.selected] without reading item lists, so it may have records of other fonds too.
func (s *Service) candidates(ctx context.Context, g grant, before uint64) (map[uint64]payload, error) {
	var in map[uint64]payload
	for i, sel := range g.selections {
		found, err := s.selectedBy(ctx, sel, g.unit, before)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			maps.DeleteFunc(found, func(seq uint64, _ payload) bool { _, ok := in[seq]; return !ok })
		}
		in = found
	}
	return in, nil
}

// noneBlocked refuses a restore that names a blocked record before it is registered: the report of a purge lists who has copies. A purged
// one can never be given out again, and is named as missing like any that was destroyed.
func (s *Service) noneBlocked(selected []uint64) error {
	purges, err := s.ledger.State().Purges()
	for _, p := range purges {
		if _, named := slices.BinarySearch(selected, p.GetBlock().GetSeq()); named && p.GetUnblocking() == nil && p.GetPurgedAtMillis() == 0 {
			rec, err := s.ledger.State().RecordBySeq(p.GetBlock().GetSeq())
			if err != nil {
				return err
			}
			return storage.NotDestroyed(rec)
		}
	}
	return err
}

func (s *Service) selectedBy(ctx context.Context, sel *nodepb.Selection, unit string, before uint64) (map[uint64]payload, error) {
	out := map[uint64]payload{}
	if numbers := use.Numbers(sel); len(numbers) > 0 {
		for _, number := range numbers {
			rec, err := s.ledger.State().RecordByNumber(number)
			if err == nil && (unit != "" && registry.CurrentUnit(rec) != unit || rec.GetSeq() >= before) {
				err = message.New("about.record", "record", number).Wrap(rpc.ErrNotFound)
			}
			if err != nil {
				return nil, err
			}
			if !s.ledger.State().Keeps(s.cfg.Centre, rec) {
				return nil, fmt.Errorf("record %s lies at centre %s, restore it there: %w", number, s.ledger.State().CentreOf(rec.GetAuthority()), rpc.ErrElsewhere)
			}
			var p payload
			if hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed()); err == nil && storage.NotDestroyed(rec) == nil {
				p.files, p.sizeBytes = hidden.Payload()
			}
			out[rec.GetSeq()] = p
		}
		return out, nil
	}
	keeper, mayHaveFonds := cmp.Or(sel.GetUnit(), unit), func(*registrypb.Record) bool { return true }
	if sel.GetFonds() != "" {
		mayHaveFonds = s.records.MayHaveFonds(ctx, sel.GetFonds())
	}
	if err := s.records.AwaitCatalogue(ctx, before); err != nil {
		return nil, err
	}
	if err := s.records.AssignmentsCurrent(ctx); err != nil {
		return nil, err
	}
	if seen, err := s.catalogue.Watermark(ctx); err != nil {
		return nil, err
	} else if seen < before { // what it does not know yet would be left out
		return nil, fmt.Errorf("the catalogue knows %d of %d entries of the registry yet, try again in a while, or name records by their numbers: %w",
			seen, before, rpc.ErrState)
	}
	f := catalogue.Filter{Authorities: s.ledger.State().Kept(s.cfg.Centre), Registrant: keeper, Case: sel.GetCase(), ToSeq: &before, Limit: call.MaxPageSize}
	for {
		rows, _, err := s.catalogue.List(ctx, f)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			rec, err := s.ledger.State().RecordBySeq(row.Seq)
			if err != nil {
				return nil, err
			}
			meant := (keeper == "" || registry.CurrentUnit(rec) == keeper) && mayHaveFonds(rec)
			if meant && storage.NotDestroyed(rec) == nil { // what was destroyed by order is not missing
				out[row.Seq] = payload{row.Files, row.Bytes}
			}
			f.BeforeSeq = row.Seq
		}
		if len(rows) < call.MaxPageSize || f.BeforeSeq == 0 {
			break
		}
	}
	return out, nil
}

// of says what a selection is in one digest, which does not tell what it is.
func (s *selection) of(g *grant) string {
	h := sha256.New()
	for _, seq := range s.records {
		_ = binary.Write(h, binary.BigEndian, seq) // a hash takes everything
	}
	for _, x := range g.selections {
		fmt.Fprintf(h, "%q", x.GetFiles())
	}
	if s.partly {
		fmt.Fprintf(h, "%q", g.fonds())
	}
	if g.catalogue {
		fmt.Fprint(h, "catalogue")
	}
	return hex.EncodeToString(h.Sum(nil))
}

// begin registers that a restore begins, before its first byte is given out. Without a request that waits on this node's disk while there is no
// quorum.
func (s *Service) begin(ctx context.Context, req *nodepb.RestoreRequest, g *grant, found *selection, size uint64) (*registrypb.Restore, error) {
	if err := s.keysAreBack(ctx, found); err != nil {
		return nil, err
	}
	r := &registrypb.Restore{Id: ledger.NewDatedID(time.Now()), Centre: s.cfg.Centre, Drill: req.GetDrill(), BeganAtMillis: time.Now().UnixMilli()}
	var err error
	if len(found.records) <= registry.MaxRestoredRecords {
		if r.Records, err = s.withoutDestroyed(found.records); err != nil {
			return nil, err
		}
	}
	r.Order, err = s.keys.SealHidden(s.ledger.State(), keyring.Hidden{Fields: map[string]string{
		ledger.EventBy: g.by, ledger.EventNote: g.note, sealedSelected: found.of(g), sealedLogSize: strconv.FormatUint(size, 10),
	}})
	if err != nil {
		return nil, err
	}
	if g.use == nil {
		return r, s.outbox.Restore(r)
	}
	r.Use = g.use.GetId()
	if g.use.isDeferred() {
		return r, s.keepRestore(r)
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRestore{PutRestore: r}})
	return r, err
}

// withoutDestroyed leaves out the records of which a restore can give out nothing: a certificate of destruction counts the restores
// of each. If none is left, it returns the reason.
func (s *Service) withoutDestroyed(selected []uint64) (kept []uint64, reason error) {
	for _, seq := range selected {
		rec, err := s.ledger.State().RecordBySeq(seq)
		if err != nil {
			return nil, err
		}

		if err := storage.NotDestroyed(rec); err != nil {
			reason = cmp.Or(reason, err)
		} else {
			kept = append(kept, seq)
		}
	}

	if len(kept) == 0 {
		return nil, reason
	}
	return kept, nil
}

// underway returns a restore of the caller that nobody has confirmed yet, with its order.
func (s *Service) underway(ctx context.Context, text string) (*registrypb.Restore, map[string]string, error) {
	id, err := useID(text)
	if err != nil {
		return nil, nil, err
	}
	r, err := s.outbox.Half(id, ledger.RestoreEnded)
	if errors.Is(err, fs.ErrNotExist) {
		r, err = s.ledger.State().Restore(s.cfg.Centre, id)
	}
	if errors.Is(err, registry.ErrNotFound) {
		if r, err = s.outbox.Half(id, ledger.RestoreBegan); errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("restore %s at centre %s: %w", text, s.cfg.Centre, rpc.ErrNotFound)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	order, err := s.keys.OpenHidden(r.GetOrder())
	if err == nil && order.Fields[ledger.EventBy] != call.AskerOf(rpc.CallerOf(ctx).Subject) {
		err = fmt.Errorf("restore %s is somebody else's: %w", text, rpc.ErrDenied)
	}
	if err == nil && r.GetEndedAtMillis() != 0 {
		err = fmt.Errorf("restore %s has ended, begin another: %w", text, rpc.ErrState)
	}
	return r, order.Fields, err
}

// reviewedRestore is how long a restore without a request for use can be taken up again under the review with which it began.
const reviewedRestore = 14 * 24 * time.Hour

// goOn returns a restore that has begun, if it is the one that is asked for, and what it gives out.
func (s *Service) goOn(ctx context.Context, req *nodepb.RestoreRequest, g *grant) (*registrypb.Restore, *selection, error) {
	r, order, err := s.underway(ctx, req.GetRestore())
	if err != nil {
		return nil, nil, err
	}
	if g.use == nil && time.Since(time.UnixMilli(r.GetBeganAtMillis())) > reviewedRestore {
		return nil, nil, fmt.Errorf("restore %s was approved too long ago, begin another: %w", req.GetRestore(), rpc.ErrState)
	}
	size, err := strconv.ParseUint(order[sealedLogSize], 10, 64)
	if err != nil {
		return nil, nil, fmt.Errorf("restore %s: %w", req.GetRestore(), err)
	}
	found, err := s.selected(ctx, *g, size)
	if err == nil && (order[sealedSelected] != found.of(g) || string(r.GetUse()) != string(g.use.id()) || r.GetDrill() != req.GetDrill()) {
		err = fmt.Errorf("restore %s gives out something else, begin another: %w", req.GetRestore(), rpc.ErrState)
	}
	if err == nil {
		r, err = s.countAgain(ctx, r, g)
	}
	return r, found, err
}

func (a *asked) id() []byte {
	if a == nil {
		return nil
	}
	return a.GetId()
}

// maxBatchesAhead bounds the memory of a restore: each batch of files that is compared ahead takes up to 24 MiB.
const maxBatchesAhead = 4

// Restore streams files of this centre's records. Nothing is sent that does not equal its certificate, unless the caller is [rpc.Discarding];
// what is damaged here is healed from carriers and holders on the way and named at the end.
func (s UsesServer) Restore(req *nodepb.RestoreRequest, stream nodepb.Uses_RestoreServer) error {
	g, err := s.grant(stream.Context(), req)
	if err != nil {
		return err
	}
	if err := s.searchRestored(stream.Context(), &g, req.GetDrill()); err != nil {
		return err
	}

	var r *registrypb.Restore
	var found *selection
	if req.GetRestore() != "" {
		r, found, err = s.goOn(stream.Context(), req, &g)
	} else {
		size := s.ledger.State().Size()
		if found, err = s.selected(stream.Context(), g, size); err == nil && len(found.records) == 0 {
			err = fmt.Errorf("centre %s has no such records (%s): %w", s.cfg.Centre, g.note, rpc.ErrNotFound)
		}
		if err == nil {
			r, err = s.begin(stream.Context(), req, &g, found, size)
		}
	}
	if err != nil {
		return err
	}
	start := &nodepb.RestoreStart{Restore: hex.EncodeToString(r.GetId()), Records: uint64(len(found.records)), Catalogue: g.catalogue}
	if !g.partly() && !found.partly {
		start.Files, start.SizeBytes = found.files, found.sizeBytes
	}
	for number, title := range s.titles(found.records, 1) {
		start.FirstNumber, start.FirstTitle = number, title
	}
	if start.DifferingConversions, err = s.records.DifferingConversions(found.records); err != nil {
		return err
	}
	if err := stream.Send(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_Start{Start: start}}); err != nil {
		return err
	}
	defer s.repos.Urgent.Begin()()
	ctx, healed := storage.CollectHealed(stream.Context())
	from := req.GetBehind()
	records := found.records
	if from.GetNumber() != "" {
		rec, err := s.ledger.State().RecordByNumber(from.GetNumber())
		if err != nil {
			return err
		}
		at, ok := slices.BinarySearch(records, rec.GetSeq())
		if !ok {
			return fmt.Errorf("%w: %w: %w", message.New("about.record", "record", from.GetNumber()), rpc.ErrState, dispatch.ErrPlace)
		}
		records = records[at:]
	}
	g.before = found.end()
	out := &outlet{service: s.Service, stream: stream, whole: !g.partly() && !found.partly && !g.catalogue && from == nil, present: g.catalogue}
	options := dispatch.Options{Ahead: min((runtime.GOMAXPROCS(0)+1)/2, maxBatchesAhead), SkipSM3: rpc.CallerChecksSM3(ctx),
		Stream: rpc.CallerDiscards(ctx)}
	tally, err := options.Send(ctx, s.outgoing(ctx, records, &g, req.GetPayload()), dispatch.Place{Number: from.GetNumber(), Path: from.GetPath(),
		Offset: int64(min(from.GetOffset(), intake.MaxFileBytes))}, out)
	if err == nil && g.catalogue {
		err = s.sendRows(ctx, found.records, &g, out)
	}
	out.settle("")
	if errors.Is(err, dispatch.ErrBroken) || err == nil && (out.failed || out.payload+out.rows == 0 && req.GetRestore() == "") {
		s.refund(ctx, r)
	}
	switch {
	case errors.Is(err, dispatch.ErrBroken):
		return fmt.Errorf("%w: %w", rpc.ErrOutcomeUnknown, err)
	case errors.Is(err, dispatch.ErrPlace):
		return fmt.Errorf("%w: %w", rpc.ErrState, err)
	case err != nil:
		return err
	case out.payload+out.rows == 0 && tally.Missing > 0 && from == nil: // nothing came of it
		if errors.Is(tally.First, rpc.ErrLost) {
			return fmt.Errorf("%w; %w", tally.First, ledger.LostRemedy())
		}
		return tally.First
	case out.rows == 0 && g.catalogue && from == nil:
		return message.New("use.none_in_force").Wrap(rpc.ErrNotFound)
	case out.payload == 0 && g.partly() && from == nil:
		return fmt.Errorf("none of these files belongs to these records (%s): %w", g.note, rpc.ErrNotFound)
	}
	end := &nodepb.RestoreEnd{}
	for _, h := range healed.All() {
		end.Healed = append(end.Healed, &nodepb.Healed{File: h.Repository + "/" + h.File, Source: h.Source})
	}
	return stream.Send(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_End{End: end}})
}

// Confirm registers what the recipient of a restore has.
func (s UsesServer) Confirm(ctx context.Context, req *nodepb.ConfirmRestoreRequest) (*nodepb.Restored, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	list, err := digest.Parse(req.GetList())
	if err != nil {
		return nil, err
	}
	r, order, err := s.underway(ctx, req.GetRestore())
	if err != nil {
		return nil, err
	}
	result := fmt.Sprintf("%d files, %d bytes", req.GetFiles(), req.GetSizeBytes())
	if req.GetMissing() > 0 {
		result += fmt.Sprintf(", %d missing", req.GetMissing())
	}
	if req.GetVerified() {
		result += ", compared with the certificates"
	}
	r.EndedAtMillis = time.Now().UnixMilli()
	r.Outcome, err = s.keys.SealHidden(s.ledger.State(), keyring.Hidden{Fields: map[string]string{
		ledger.EventBy: order[ledger.EventBy], ledger.EventNote: result + ": " + order[ledger.EventNote], sealedResult: result, sealedList: list.Hex(),
	}})
	if err != nil {
		return nil, err
	}
	return s.restoredOf(r), s.outbox.Restore(r) // it arrived whether there is a quorum or not
}

// outlet is the way to the recipient of a restore. It notes which records are lost here.
type outlet struct {
	service *Service
	stream  nodepb.Uses_RestoreServer
	whole   bool // everything of the records is given out
	payload uint64
	number  string // of the record under way
	begun   string // its payload file that began last
	lost    bool   // something of it is
	gap     bool   // something of it is not given out, lost or not
	ask     []string
	failed  bool // the centre could not deliver something of any record

	present  bool          // only the present files of items are given out
	replaced *replacements // in the record under way; nil until its first payload file

	rows       uint64   // of the catalogue
	passedOver []string // numbers of the records that are named as missing
}

// settle notes how the record before went.
func (o *outlet) settle(next string) {
	if o.number == next {
		return
	}
	if o.number != "" && (o.lost || o.whole && !o.gap) {
		if rec, err := o.service.ledger.State().RecordByNumber(o.number); err == nil {
			o.service.losses.Mark(rec, o.lost)
		}
	}
	o.number, o.begun, o.lost, o.gap, o.ask = next, "", false, false, nil
	o.replaced = nil
}

// File implements [dispatch.Recipient].
func (o *outlet) File(number string, f *dispatch.File, offset int64) error {
	o.settle(number)
	out := &nodepb.RestoredFile{Number: number, Path: f.Path, SizeBytes: uint64(f.SizeBytes), Offset: uint64(offset), Mode: f.Mode,
		ModifiedAtMillis: f.ModifiedAt}
	if strings.HasPrefix(f.Path, BagPayload) {
		o.payload, o.begun = o.payload+1, f.Path
		out.Sha256, out.Sm3 = f.SHA256.Bytes(), f.SM3.Bytes()
		out.Replaced = o.replacementsOf(f.Path)
	}
	return o.stream.Send(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_File{File: out}})
}

func (o *outlet) replacementsOf(path string) []*nodepb.ReplacedFile {
	if o.present {
		return nil
	}
	if o.replaced == nil {
		o.replaced = o.service.replacementsIn(o.stream.Context(), o.number)
	}
	return o.replaced.of(path)
}

// Data implements [dispatch.Recipient].
func (o *outlet) Data(b []byte) error {
	for piece := range slices.Chunk(b, storage.RestorePiece) {
		if err := o.stream.Send(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_Data{Data: piece}}); err != nil {
			return err
		}
	}
	return nil
}

// Missing implements [dispatch.Recipient].
func (o *outlet) Missing(number, path string, why error) error {
	o.settle(number)
	if path != "" && path == o.begun { // it broke off
		o.payload--
	}
	if path == "" {
		o.passedOver = append(o.passedOver, number)
	}
	o.failed = o.failed || isFailure(why)
	lost := errors.Is(why, rpc.ErrLost) || errors.Is(why, digest.ErrMismatch)
	missing := &nodepb.MissingFile{Number: number, Path: path, Why: why.Error(), Reason: rpc.ReasonOf(why)}
	if !errors.Is(why, registry.ErrItemDestroyed) { // which is no gap, and nobody has it
		if lost && !o.lost || !o.gap { // the same for all files of a record
			o.ask = o.service.whoMayHave(number, lost)
		}
		o.lost, o.gap, missing.Ask = o.lost || lost, true, o.ask
	}
	return o.stream.Send(&nodepb.RestoreReply{Part: &nodepb.RestoreReply_Missing{Missing: missing}})
}

// BagPayload is the prefix of payload files in a bag.
const BagPayload = "data/"

// errEnough ends a walk whose caller wants no more.
var errEnough = errors.New("enough")

// outgoing gives out records at these positions. What their repositories lack is fetched ahead, for some records at a time.
func (s *Service) outgoing(ctx context.Context, records []uint64, g *grant, payload bool) iter.Seq2[*dispatch.Record, error] {
	return func(yield func(*dispatch.Record, error) bool) {
		supply := s.newPrefetcher()
		for some := range slices.Chunk(records, suppliedAtOnce) {
			var next []*registrypb.Record
			for _, seq := range some {
				rec, err := s.ledger.State().RecordBySeq(seq)
				if err != nil {
					yield(nil, err)
					return
				}
				next = append(next, rec)
			}
			supply.bring(ctx, next)
			for _, rec := range next {
				files, members := s.outgoingFiles(ctx, rec, g, payload), &memberReader{lists: s.lists, record: rec}
				if g.catalogue {
					files = s.leavingFiles(ctx, members, g)
				}
				more := yield(&dispatch.Record{Number: rec.GetNumber(), Files: files, Load: s.loader(rec)}, nil)
				if members.close(); !more {
					return
				}
			}
		}
	}
}

// loader returns the [dispatch.Record.Load] of a record.
func (s *Service) loader(rec *registrypb.Record) func(context.Context, []byte, []digest.Digest) [][]byte {
	return func(ctx context.Context, room []byte, blobs []digest.Digest) [][]byte {
		own, err := s.repos.Readable(ctx, rec.GetRepository())
		if err != nil { // reading each file says why
			return make([][]byte, len(blobs))
		}
		ids := make([]repository.ID, len(blobs))
		for i, sum := range blobs {
			ids[i] = repository.IDOf(sum)
		}
		return own.Repo.LoadBlobs(ctx, room, ids)
	}
}

// outgoingFiles gives the files of a record as its snapshot has them, with the digests that its leaf commits to.
func (s *Service) outgoingFiles(ctx context.Context, rec *registrypb.Record, g *grant, payload bool) iter.Seq2[*dispatch.File, error] {
	return func(yield func(*dispatch.File, error) bool) {
		bag, sums, err := s.certified(ctx, rec)
		if err == nil {
			all := visibility.In(rec).Labelled(bag.Hidden.Fields[keyring.SealedLabel])
			err = s.records.Caller(ctx, visibility.Restore).Decide(all).Require(visibility.Content)
		}
		if err == nil {
			err = s.records.WhollyWithin(ctx, rec)
		}
		if g.unit != "" && g.unit != registry.CurrentUnit(rec) { // it was assigned during the restore
			err = rpc.ErrDenied
		}
		var withheld map[string]error
		if err == nil {
			withheld, err = s.withheld(ctx, rec)
		}
		var remnants itemlist.Remnants
		if err == nil {
			remnants, err = s.lists.Remnants(ctx, rec)
		}
		var part fondsPart
		if err == nil {
			part = s.partOf(ctx, rec, g)
			err = part.unknown
		}
		if err != nil {
			yield(nil, message.New("about.record", "record", rec.GetNumber()).Wrap(err))
			return
		}

		// The files that make a bag name all files of the record, and a name is often a title or a person.
		isPart := g.partly() || !part.whole
		onlyPayload := payload || isPart && !g.manifests

		absent := fmt.Errorf("is not in the snapshot: %w", rpc.ErrLost)
		err = restore.Walk(ctx, bag.Check.Repo, bag.Root, func(path string, node *repository.Node, err error) error {
			name := strings.TrimPrefix(path, "/")
			listed, isPayload := sums[name], strings.HasPrefix(name, BagPayload)
			if err != nil { // a folder that cannot be read, whose files are named below
				absent = filestore.Unreadable(err)
				return nil
			}
			if node.Type != repository.TypeFile || onlyPayload && !isPayload {
				return nil
			}
			f := &dispatch.File{Path: name, SizeBytes: int64(node.SizeBytes), Mode: uint32(node.Mode.Perm()), ModifiedAt: node.ModTime.UnixMilli()}
			switch {
			case name == intake.BagManifestSHA256:
				f.SHA256 = bag.Want.ManifestSHA256
			case name == intake.BagManifestSM3:
				f.SM3 = bag.Want.ManifestSM3
			case !isPayload:
			case listed == nil:
				f.Err = fmt.Errorf("is not in the lists that the certificate commits to: %w", digest.ErrMismatch)
			case remnants.Files[name]: // it is named below
				return nil
			default:
				listed.seen = true
				f.SHA256, f.SM3 = listed.sha256, listed.sm3
				if !part.wants(name) || !g.wants(strings.TrimPrefix(name, BagPayload), f.SHA256, f.SM3) {
					return nil
				}
				if f.Err = withheld[name]; f.Err == nil {
					f.Err = part.refusal(name)
				}
			}
			for _, id := range node.Content {
				f.Blobs = append(f.Blobs, id.Digest())
			}
			f.Read = func(ctx context.Context, from int64, write func([]byte) error) error {
				return readFrom(ctx, bag.Check.Repo, node, from, write)
			}
			if !yield(f, nil) {
				return errEnough
			}
			return nil
		})
		if errors.Is(err, errEnough) {
			return
		}
		if err != nil {
			yield(nil, message.New("about.record", "record", rec.GetNumber()).Wrap(filestore.Unreadable(err)))
			return
		}
		destroyed, _ := bag.Destroyed(ctx) // without a readable note they count as lost, and so does the note
		for _, name := range slices.Sorted(maps.Keys(sums)) {
			why := absent
			if len(remnants.Members[name]) > 0 { // that is a gap
				why = message.New("restore.remnant_container", "record", rec.GetNumber()).Wrap(rpc.ErrDenied)
			} else if destroyed[name] || remnants.Files[name] {
				why = registry.ErrItemDestroyed
			}
			if x := sums[name]; !x.seen && part.wants(name) && g.wants(strings.TrimPrefix(name, BagPayload), x.sha256, x.sm3) &&
				!yield(&dispatch.File{Path: name, Err: why}, nil) {
				return
			}
		}
	}
}

// certifiedSums are the digests of one file that a certificate commits to.
type certifiedSums struct {
	sha256, sm3 digest.Digest
	seen        bool
}

// certified opens a record's bag with the lists that its leaf commits to, by path in the bag.
func (s *Service) certified(ctx context.Context, rec *registrypb.Record) (*storedbag.RegisteredBag, map[string]*certifiedSums, error) {
	if _, err := s.repos.Readable(ctx, rec.GetRepository()); errors.Is(err, rpc.ErrRecovering) {
		return nil, nil, err // its keys come back too
	}
	if err := storage.NotDestroyed(rec); err != nil {
		return nil, nil, err
	}
	if _, err := s.keys.OpenRecord(rec); err != nil {
		return nil, nil, fmt.Errorf("%w; its files can be had with restic and the repository's password, and compared with the certificate that the registrant has: %w: %w", keyring.ErrSealed, rpc.ErrState, err)
	}
	bag, err := s.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return nil, nil, err
	}
	sums := map[string]*certifiedSums{}
	for _, alg := range []digest.Algorithm{digest.SHA256, digest.SM3} {
		err := bag.Each(ctx, alg, func(_ []byte, sum digest.Digest, path string) {
			x := sums[path]
			if x == nil {
				x = &certifiedSums{}
				sums[path] = x
			}
			if alg == digest.SM3 {
				x.sm3 = sum
			} else {
				x.sha256 = sum
			}
		})
		if err != nil {
			return nil, nil, filestore.Unreadable(err)
		}
	}
	for path, x := range sums {
		if x.sha256.IsZero() || x.sm3.IsZero() {
			return nil, nil, fmt.Errorf("%s is in one of the two lists only: %w", path, digest.ErrMismatch)
		}
	}
	return bag, sums, nil
}

// readFrom gives write the content of a file from an offset on. Blobs before it are not read.
func readFrom(ctx context.Context, repo *repository.Repository, node *repository.Node, from int64, write func([]byte) error) error {
	rest := *node
	for len(rest.Content) > 0 && from > 0 {
		at := repo.Locate(repository.DataBlob, rest.Content[0])
		if len(at) == 0 || at[0].Blob.PlainBytes() > from {
			break
		}
		size := at[0].Blob.PlainBytes()
		rest.Content, rest.SizeBytes, from = rest.Content[1:], rest.SizeBytes-uint64(size), from-size
	}
	return storedbag.BagCheck{Repo: repo}.Dump(ctx, &rest, writeFunc(func(b []byte) (int, error) {
		skip := min(from, int64(len(b)))
		from -= skip
		if skip == int64(len(b)) {
			return len(b), nil
		}
		return len(b), write(b[skip:])
	}))
}

type writeFunc func([]byte) (int, error)

func (f writeFunc) Write(b []byte) (int, error) { return f(b) }

// measured is how long a plan reads to find out how fast that goes.
const measured = 300 * time.Millisecond

// Plan says what a restore would give out, from where, and how long that takes. It registers nothing.
func (s UsesServer) Plan(ctx context.Context, req *nodepb.RestoreRequest) (*nodepb.RestorePlan, error) {
	g, err := s.grant(ctx, req)
	if err != nil {
		return nil, err
	}
	found, err := s.selected(ctx, g, s.ledger.State().Size())
	if err != nil {
		return nil, err
	}
	plan := &nodepb.RestorePlan{Records: uint64(len(found.records)), Files: found.files, SizeBytes: found.sizeBytes}
	if plan.Titles = s.titles(found.records, plannedTitles); len(found.records) == 0 {
		return plan, nil
	}
	g.before = found.end()
	if err := s.deductDestroyed(ctx, plan, found, &g); err != nil {
		return nil, err
	}
	if g.partly() || g.catalogue {
		if plan.Files, plan.SizeBytes, err = s.count(ctx, found.records, &g); err != nil {
			return nil, err
		}
	}
	if err := s.newPrefetcher().plan(ctx, found.records, plan); err != nil {
		return nil, err
	}
	began, read := time.Now(), int64(0)
	enough := func() bool { return time.Since(began) > measured }
	for rec, err := range s.outgoing(ctx, found.records[:min(len(found.records), suppliedAtOnce)], &g, true) {
		if err != nil {
			return nil, err
		}
		for f, err := range rec.Files {
			if err != nil || f.Err != nil {
				continue // the restore names it
			}
			err = f.Read(ctx, 0, func(b []byte) error {
				if read += int64(len(b)); enough() {
					return errEnough
				}
				return nil
			})
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			if err != nil || enough() {
				break
			}
		}
		if enough() {
			break
		}
	}
	if read > 0 {
		plan.Seconds = time.Since(began).Seconds() * float64(plan.GetSizeBytes()) / float64(read)
	}
	return plan, nil
}

// count returns how many files of records are meant, and their bytes.
func (s *Service) count(ctx context.Context, records []uint64, g *grant) (files, sizeBytes uint64, err error) {
	for rec, err := range s.outgoing(ctx, records, g, true) {
		if err != nil {
			return 0, 0, err
		}
		for f, err := range rec.Files {
			if (err != nil && g.catalogue) || errors.Is(err, registry.ErrDestroyed) { // the restore names the record, and goes on
				break
			} else if err != nil {
				return 0, 0, err
			}
			if !errors.Is(f.Err, registry.ErrItemDestroyed) {
				files, sizeBytes = files+1, sizeBytes+uint64(f.SizeBytes)
			}
		}
	}
	return files, sizeBytes, nil
}
