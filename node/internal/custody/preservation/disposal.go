package preservation

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// DisposalsServer leads records from the end of their retention term to a new one, or to their destruction (鉴定、销毁).
type DisposalsServer struct {
	nodepb.UnimplementedDisposalsServer
	*Service
}

// What is sealed with an appraisal or an order beside the fields of a notice.
const (
	hiddenReport    = "report"    // 鉴定报告, as JSON
	hiddenWitnesses = "witnesses" // their names, one a line
)

// termOf returns when the retention term of a record ends, which is with that of its last item: zero if it never does, and known is false if
// nobody has said which it has.
func (s *Service) termOf(ctx context.Context, rec *registrypb.Record) (until time.Time, known bool, err error) {
	if until, known, err = s.recordTermOf(ctx, rec); err != nil || known && until.IsZero() {
		return until, known, err
	}
	switch last, err := s.lastItemEnd(ctx, rec); {
	case err != nil:
		return time.Time{}, false, err
	case last == never:
		return time.Time{}, true, nil
	case last == unknownEnd:
		return time.Time{}, false, nil
	case known && !last.before(until):
		return time.UnixMilli(last.millis()), true, nil
	}
	return until, known, nil
}

// recordTermOf is [Service.termOf] by what was registered, or given to the record as a whole.
func (s *Service) recordTermOf(ctx context.Context, rec *registrypb.Record) (until time.Time, known bool, err error) {
	if until := rec.GetKeepUntilMillis(); until == registry.KeptForEver {
		return time.Time{}, true, nil
	} else if until != 0 {
		return time.UnixMilli(until), true, nil
	}
	switch t, err := s.TermsOf(ctx, rec); {
	case err != nil:
		return time.Time{}, false, err
	case t.Retention < 0:
		return time.Time{}, true, nil
	case t.Retention == 0 || t.Formed == 0:
		return time.Time{}, false, nil
	default:
		return s.units.Deadlines().Retention(t.Formed, t.Retention), true, nil
	}
}

// Limits of a list of records that are due.
const (
	mostDueRecords = 500
	dueScanned     = 5000 // records that are looked at for one answer
)

// Due lists the records whose term has ended, or soon will, older versions and cancelled ones too: their content is still there.
func (s DisposalsServer) Due(ctx context.Context, req *nodepb.DueRecordsRequest) (*nodepb.DueRecordsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.records.AwaitCatalogue(ctx, s.ledger.State().Size()); err != nil { // else the newest records would be missing
		return nil, err
	}
	listed, err := s.doomed()
	if err != nil {
		return nil, err
	}
	horizon, limit := time.Now().AddDate(0, 0, int(req.GetDays())), int(min(cmp.Or(req.GetLimit(), mostDueRecords), mostDueRecords))
	reply := &nodepb.DueRecordsReply{NextBeforeSeq: req.GetBeforeSeq()}
	items := &dueItemsPage{service: s.Service, reply: reply, horizon: horizon, room: itemsPerDueRecord * limit, after: req.GetAfterItem()}
	items.once = req.GetEachItemOnce()
	if items.listed, err = s.listedItems(); err != nil {
		return nil, err
	}
	for scanned := 0; scanned < dueScanned && len(reply.GetRecords())+items.records < limit; {
		rows, _, err := s.catalogue.List(ctx, catalogue.Filter{Authorities: s.ledger.State().Kept(s.cfg.Centre), Registrant: req.GetRegistrant(),
			BeforeSeq: reply.GetNextBeforeSeq(), Limit: call.MaxPageSize})
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			if len(reply.GetRecords())+items.records == limit {
				return reply, nil
			}
			reply.NextBeforeSeq = row.Seq
			scanned++
			x, err := s.dueRecord(ctx, row.Seq, horizon, req.GetWithoutTerm())
			if errors.Is(err, errTermUnread) {
				reply.Unread++
			} else if err != nil {
				return nil, err
			}
			isOpen := x != nil && !listed[row.Seq]
			if isOpen && req.GetWithItems() && !req.GetWithoutTerm() && s.isDueByItem(ctx, row.Seq, horizon) {
				x, isOpen = nil, false
			}
			if isOpen && !(items.once && s.hasOnlyEarlierVersions(ctx, row.Seq)) {
				reply.Records = append(reply.Records, x)
			}
			if x == nil && req.GetWithItems() && !req.GetWithoutTerm() {
				if full, err := items.add(ctx, row.Seq); err != nil {
					return nil, err
				} else if full {
					return reply, nil
				}
			}
			items.after = 0
		}
		if len(rows) < call.MaxPageSize || reply.GetNextBeforeSeq() == 0 {
			reply.NextBeforeSeq = 0
			break
		}
	}
	return reply, nil
}

// errTermUnread says that a record may be due, but that its key or its files are missing.
var errTermUnread = errors.New("the retention term cannot be read")

// dueRecord returns a record whose term ends before the horizon, or with withoutTerm one that has no term; nil if it is none.
func (s *Service) dueRecord(ctx context.Context, seq uint64, horizon time.Time, withoutTerm bool) (*nodepb.DueRecord, error) {
	rec, err := s.ledger.State().RecordBySeq(seq)
	if err != nil || storage.NotDestroyed(rec) != nil || rec.GetScanOf() != nil {
		return nil, err
	}
	until, known, err := s.termOf(ctx, rec)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		if !storage.KnownAbsent(rec, err) {
			s.log.Warn("nobody knows here when the retention term of a record ends", "number", rec.GetNumber(), "err", err)
		}
		return nil, errTermUnread
	}
	if known == withoutTerm || known && (until.IsZero() || !until.Before(horizon)) {
		return nil, nil
	}
	if withoutTerm && s.allItemsGotTerms(ctx, rec) {
		return nil, nil
	}
	hidden, err := s.keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return nil, err
	}
	title, _, _ := hidden.Title()
	t, err := s.TermsOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	return &nodepb.DueRecord{Number: rec.GetNumber(), Registrant: rec.GetRegistrant(), Title: title, Formed: uint32(t.Formed),
		LeftOut: registry.PartlyInForce(rec), RetentionYears: int32(t.Retention), UnverifiedImport: s.unverifiedImport(ctx, rec),
		UntilMillis: call.MillisOf(until), State: recordinfo.PhaseName(registry.StateOf(rec)), Held: s.isHeld(rec)}, nil
}

// doomed returns the positions of records that some appraisal, which nobody has stopped, has on its list.
func (s *Service) doomed() (map[uint64]bool, error) {
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	out := map[uint64]bool{}
	for _, d := range all {
		for _, x := range d.GetAppraisal().GetRecords() {
			if d.GetStopped() == nil && x.GetKeepUntilMillis() == 0 {
				out[x.GetSeq()] = true
			}
		}
	}
	return out, err
}

// Appraise registers a report.
func (s DisposalsServer) Appraise(ctx context.Context, req *nodepb.AppraiseRequest) (*nodepb.Disposal, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	report, text, err := s.withPresentIDs(req.GetReport())
	if err != nil {
		return nil, err
	}
	a := &registrypb.Appraisal{Id: make([]byte, tlog.SeedSize), Authority: s.cfg.Centre, WaitMillis: s.cfg.Current().DisposalWait.Milliseconds()}
	rand.Read(a.Id)
	if a.Items, err = s.appraisedItems(ctx, report); err != nil {
		return nil, err
	}
	for _, v := range report.Records {
		x, err := s.Appraised(ctx, v)
		if err != nil {
			return nil, err
		}
		a.Records = append(a.Records, x)
	}
	if err := s.addVersions(ctx, a); err != nil {
		return nil, err
	}
	if err := s.checkVersions(doomedItems(a)); err != nil {
		return nil, err
	}
	if err := s.checkNotHeld(doomedItems(a)); err != nil {
		return nil, err
	}
	if err := s.addScans(a); err != nil {
		return nil, err
	}
	slices.SortFunc(a.Records, func(x, y *registrypb.Appraised) int { return cmp.Compare(x.GetSeq(), y.GetSeq()) })
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{hiddenReport: text, keyring.HiddenPreparedBy: by}}
	hidden.Fields[keyring.HiddenOfficerName] = s.records.OfficerName(ctx)
	rand.Read(hidden.Seed)
	if a.Report, err = hidden.NoticeDigest(tlog.NoticeReason, text); err != nil {
		return nil, err
	}
	if a.PreparedBy, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if a.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden); err != nil {
		return nil, err
	}
	return s.propose(ctx, a.GetId(), &registrypb.Command{Kind: &registrypb.Command_PutAppraisal{PutAppraisal: a}})
}

// ownRecord returns a record of this centre.
func (s *Service) ownRecord(number string) (*registrypb.Record, error) {
	rec, err := s.ledger.State().RecordByNumber(number)
	if errors.Is(err, registry.ErrNotFound) || err == nil && !s.ledger.State().Keeps(s.cfg.Centre, rec) {
		return nil, fmt.Errorf("record %s is none of authority %s: %w", number, s.cfg.Centre, registry.ErrUnknownRecord)
	}
	return rec, err
}

// Appraised holds a verdict to the record. Nothing is put on a list before its term has ended, whatever a group says.
func (s *Service) Appraised(ctx context.Context, v appraisal.Verdict) (*registrypb.Appraised, error) {
	rec, err := s.ownRecord(v.Number)
	if err != nil {
		return nil, err
	}
	if err := notScans(rec); err != nil {
		return nil, err
	}
	x := &registrypb.Appraised{Seq: rec.GetSeq()}
	switch v.KeepUntil {
	case appraisal.Permanent:
		x.KeepUntilMillis = registry.KeptForEver
	case appraisal.Destroy:
		err = s.mayGo(ctx, rec)
	default:
		until := registry.EndOfYear(v.KeepUntil)
		x.KeepUntilMillis, err = until.UnixMilli(), s.mayEnd(ctx, rec, until)
	}
	if err != nil {
		return nil, err
	}
	return x, nil
}

// mayGo returns why a record has to stay. It is asked again before the order: a term may have been given, or a conversion made, since the appraisal.
func (s *Service) mayGo(ctx context.Context, rec *registrypb.Record) error {
	if rec.GetScanOf() != nil {
		return s.scansMayGo(rec)
	}
	switch until, known, err := s.termOf(ctx, rec); {
	case err != nil:
		return err
	case !known:
		return fmt.Errorf("record %s has no retention term: give it one first, in an appraisal: %w", rec.GetNumber(), rpc.ErrState)
	case until.IsZero():
		return fmt.Errorf("record %s is kept for ever (永久), and is never destroyed: %w", rec.GetNumber(), rpc.ErrState)
	case until.After(time.Now()):
		return fmt.Errorf("%w: its retention term ends on %s, and nothing is destroyed before: %w",
			message.New("about.record", "record", rec.GetNumber()), registry.FormatTime(until.UnixMilli()), rpc.ErrState)
	case registry.PartlyInForce(rec): // it is no mere older version
		return message.New("amendment.not_disposed", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	return s.records.KeptAsOriginal(rec)
}

// mayEnd returns why a record cannot get a term that ends then: a shorter one would be a way around [Service.mayGo].
func (s *Service) mayEnd(ctx context.Context, rec *registrypb.Record, end time.Time) error {
	if !end.After(time.Now()) {
		return fmt.Errorf("record %s is to be kept until %d, which is over: %w", rec.GetNumber(), end.Year(), rpc.ErrInvalid)
	}
	until, known, err := s.termOf(ctx, rec)
	if err != nil {
		return err
	}
	if !known { // the look-back period is a floor for it too
		t, err := s.TermsOf(ctx, rec)
		if err != nil {
			return err
		}
		until = s.units.Deadlines().Retention(cmp.Or(t.Formed, registry.Year(rec.GetRegisteredAtMillis())), 0)
	}
	switch {
	case until.IsZero():
		return fmt.Errorf("record %s is kept for ever (永久), and gets no other term: %w", rec.GetNumber(), rpc.ErrState)
	case end.Before(until):
		return fmt.Errorf("record %s is kept until %s, and no term is cut short: %w", rec.GetNumber(), registry.FormatTime(until.UnixMilli()), rpc.ErrState)
	}
	return nil
}

// propose proposes a step of an appraisal and returns what there is after it.
func (s *Service) propose(ctx context.Context, id []byte, c *registrypb.Command) (*nodepb.Disposal, error) {
	if _, err := s.ledger.ProposeOne(ctx, c); err != nil {
		return nil, err
	}
	d, err := s.ledger.State().Disposal(s.cfg.Centre, id)
	if err != nil {
		return nil, err
	}
	return s.view(ctx, d)
}

// Find returns an appraisal of this centre by its ID, or by the beginning of one.
func (s *Service) Find(ctx context.Context, id string, whole bool) (*registrypb.Disposal, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(d *registrypb.Disposal) bool {
		name := hex.EncodeToString(d.GetAppraisal().GetId())
		return whole && name != id || !strings.HasPrefix(name, id)
	})
	if len(all) != 1 || id == "" {
		return nil, fmt.Errorf("%d appraisals begin with %.80q, want one: see `dengbei disposal list`: %w", len(all), id, rpc.ErrNotFound)
	}
	return all[0], nil
}

// opened returns what is sealed with an appraisal, held to what its notices will commit to.
func (s *Service) opened(a *registrypb.Appraisal) (keyring.Hidden, error) {
	hidden, err := s.keys.OpenHidden(a.GetSealed())
	if err != nil {
		return hidden, fmt.Errorf("appraisal %x cannot be read here, make it again: %w: %w", a.GetId(), rpc.ErrState, err)
	}
	report, err := hidden.NoticeDigest(tlog.NoticeReason, hidden.Fields[hiddenReport])
	if err != nil || !bytes.Equal(report, a.GetReport()) {
		return hidden, fmt.Errorf("appraisal %x: the registry holds another report than the one sealed with it, make it again: %w", a.GetId(), rpc.ErrState)
	}
	return hidden, nil
}

// Approve takes the decision of another officer.
func (s DisposalsServer) Approve(ctx context.Context, req *nodepb.DecideDisposalRequest) (*nodepb.Disposal, error) {
	d, err := s.Find(ctx, req.GetId(), true)
	if err != nil {
		return nil, err
	}
	a := d.GetAppraisal()
	hidden, err := s.opened(a)
	if err != nil {
		return nil, err
	}
	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	hidden.Fields[keyring.HiddenDecidedBy] = by
	hidden.Fields[hiddenPreparerName] = hidden.Fields[keyring.HiddenOfficerName]
	hidden.Fields[keyring.HiddenOfficerName] = s.records.OfficerName(ctx)
	if err := s.keepForPapers(ctx, a, hidden); err != nil {
		return nil, err
	}
	delete(hidden.Fields, hiddenReport) // it is sealed with the appraisal
	c := &registrypb.DecideAppraisal{Authority: s.cfg.Centre, Id: a.GetId()}
	if c.Officer, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if c.DecidedBy, err = hidden.NoticeDigest(tlog.NoticeDecidedBy, by); err != nil {
		return nil, err
	}
	if c.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden); err != nil {
		return nil, err
	}
	if c.Signature, err = s.keys.SignNow(s.ledger.State(), func(origin string) []byte { return registry.AppraisalStatement(origin, a) }); err != nil {
		return nil, err
	}
	approval := &registrypb.Command{Kind: &registrypb.Command_DecideAppraisal{DecideAppraisal: c}}
	extended, err := s.withLaterRecords(extendedBy(a))
	if err != nil {
		return nil, err
	}
	if err := s.readTermsLater(ctx, extended...); err != nil {
		return nil, err
	}
	defer s.NoteEnds(ctx, extended...)
	return s.propose(ctx, a.GetId(), approval)
}

// Stop ends an appraisal.
func (s DisposalsServer) Stop(ctx context.Context, req *nodepb.DecideDisposalRequest) (*nodepb.Disposal, error) {
	d, err := s.Find(ctx, req.GetId(), true)
	if err != nil {
		return nil, err
	}
	by, why, err := reasoned(ctx, req.GetReason())
	if err != nil {
		return nil, fmt.Errorf("appraisal %.12s: %w", req.GetId(), err)
	}
	return s.stop(ctx, d, by, why)
}

func (s DisposalsServer) stop(ctx context.Context, d *registrypb.Disposal, by, why string) (_ *nodepb.Disposal, err error) {
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{ledger.EventBy: by, ledger.EventNote: why}}
	rand.Read(hidden.Seed)
	c := &registrypb.DecideAppraisal{Authority: s.cfg.Centre, Id: d.GetAppraisal().GetId(), Stop: true}
	if c.Officer, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	c.DecidedBy = c.Officer
	if c.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden); err != nil {
		return nil, err
	}
	return s.propose(ctx, c.GetId(), &registrypb.Command{Kind: &registrypb.Command_DecideAppraisal{DecideAppraisal: c}})
}

// reasoned returns who calls and why.
func reasoned(ctx context.Context, given string) (by, why string, err error) {
	why = strings.TrimSpace(given)
	if why == "" {
		return "", "", message.New("decision.no_reason").Wrap(rpc.ErrInvalid)
	}
	if len(why) > records.MaxCancellationReason {
		return "", "", fmt.Errorf("reason of %d bytes, at most %d: %w", len(why), records.MaxCancellationReason, rpc.ErrInvalid)
	}
	return call.AccountOf(rpc.CallerOf(ctx).Subject), why, nil
}

// Release destroys what is on the list and not held.
func (s DisposalsServer) Release(ctx context.Context, req *nodepb.ReleaseDisposalRequest) (*nodepb.Disposal, error) {
	d, err := s.Find(ctx, req.GetId(), true)
	if err != nil {
		return nil, err
	}
	switch until := s.ledger.State().ReleasableBy(d, time.Now().UnixMilli()); {
	case d.GetApproval() == nil || d.GetStopped() != nil:
		return nil, fmt.Errorf("appraisal %.12s: %w", req.GetId(), registry.ErrNotAppraised)
	case time.Now().UnixMilli() < until:
		return nil, fmt.Errorf("appraisal %.12s, until %s: %w", req.GetId(), registry.FormatTime(until), registry.ErrDisposalWaits)
	}
	if err := s.checkScans(d.GetAppraisal()); err != nil {
		return nil, err
	}
	x := &Destruction{Service: s.Service, ID: d.GetAppraisal().GetId()}
	if x.Order, err = s.Witnessed(ctx, req.GetWitnesses()); err != nil {
		return nil, err
	}
	var held int
	if x.Items, held, err = s.itemsToRelease(d.GetAppraisal()); err != nil {
		return nil, err
	}
	for _, v := range d.GetAppraisal().GetRecords() {
		rec, err := s.ledger.State().RecordBySeq(v.GetSeq())
		if err != nil {
			return nil, err
		}
		switch {
		case v.GetKeepUntilMillis() != 0 || storage.NotDestroyed(rec) != nil:
		case s.isHeldIn(d.GetAppraisal(), rec):
			held++
		default:
			if err := s.mayGo(ctx, rec); err != nil {
				return nil, fmt.Errorf("appraisal %.12s does not hold any more; stop it, and appraise the other records again: %w", req.GetId(), err)
			}
			x.Records = append(x.Records, rec)
		}
	}
	if len(x.Records)+len(x.Items) == 0 && held > 0 {
		return nil, fmt.Errorf("%d records of appraisal %.12s: %w", held, req.GetId(), registry.ErrHeld)
	}
	if err := s.checkVersions(x.doomed()); err != nil {
		return nil, err
	}
	if err := s.checkScannedGo(x.doomed()); err != nil {
		return nil, err
	}
	var waits []string
	if len(x.Records)+len(x.Items) > 0 {
		if waits, err = x.run(ctx); err != nil {
			return nil, err
		}
	}
	if len(waits) == 0 {
		s.forgetDestroyed(ctx, x.Records)
	}
	if d, err = s.ledger.State().Disposal(s.cfg.Centre, x.ID); err != nil {
		return nil, err
	}
	s.RegisterWhereabouts(ctx, d.GetReleases())
	s.searchRemains(ctx, d)
	v, err := s.view(ctx, d)
	if err == nil {
		v.WaitsFor = waits
	}
	return v, err
}

// Witnessed begins an order with its witnesses.
func (s *Service) Witnessed(ctx context.Context, names []string) (*registrypb.ReleaseRecords, error) {
	clean, err := call.Witnesses(names)
	if err != nil {
		return nil, err
	}
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{ledger.EventBy: call.AccountOf(rpc.CallerOf(ctx).Subject),
		hiddenWitnesses: strings.Join(clean, "\n"), keyring.HiddenOfficerName: s.records.OfficerName(ctx)}}
	rand.Read(hidden.Seed)
	c := &registrypb.ReleaseRecords{}
	for _, w := range clean {
		sum, err := hidden.NoticeDigest(tlog.NoticeDecidedBy, w)
		if err != nil {
			return nil, err
		}
		c.Witnesses = append(c.Witnesses, sum)
	}
	c.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden)
	return c, err
}

// forgetDestroyed ends what this node does about records that have content.
func (s *Service) forgetDestroyed(ctx context.Context, records []*registrypb.Record) {
	for _, rec := range records {
		s.losses.Mark(rec, false)
		if err := s.catalogue.DropLook(context.WithoutCancel(ctx), rec.GetSeq()); err != nil {
			s.log.Warn("a destroyed record is taken off the list of inspections later", "number", rec.GetNumber(), "err", err)
		}
	}
}

// List shows the appraisals of this centre.
func (s DisposalsServer) List(ctx context.Context, req *nodepb.ListDisposalsRequest) (*nodepb.ListDisposalsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b *registrypb.Disposal) int {
		return cmp.Compare(b.GetAppraisal().GetPreparedAtMillis(), a.GetAppraisal().GetPreparedAtMillis())
	})
	reply := &nodepb.ListDisposalsReply{}
	for _, d := range all {
		v, err := s.disposalOf(d)
		if err != nil {
			return nil, err
		}
		isOpen := v.GetState() == disposalPrepared || v.GetState() == DisposalApproved || slices.ContainsFunc(d.GetReleases(), s.awaitsAgain)
		if v.Report = ""; !req.GetOpen() || isOpen {
			reply.Disposals = append(reply.Disposals, v)
		}
	}
	return reply, nil
}

// Show tells everything about one appraisal.
func (s DisposalsServer) Show(ctx context.Context, req *nodepb.ShowDisposalRequest) (*nodepb.Disposal, error) {
	d, err := s.Find(ctx, strings.ToLower(req.GetId()), false)
	if err != nil {
		return nil, err
	}
	return s.view(ctx, d)
}

// States of an appraisal in answers. They are public: add, never rename.
const (
	disposalPrepared = "prepared" // it waits for another officer
	DisposalApproved = "approved" // something is still to be destroyed
	DisposalStopped  = "stopped"
	DisposalDone     = "done"
)

// disposalOf shows an appraisal without its records and orders.
func (s *Service) disposalOf(d *registrypb.Disposal) (*nodepb.Disposal, error) {
	a := d.GetAppraisal()
	v := &nodepb.Disposal{
		Id: hex.EncodeToString(a.GetId()), Authority: a.GetAuthority(), State: disposalPrepared, PreparedAtMillis: a.GetPreparedAtMillis(),
		ApprovedAtMillis: d.GetApprovedAtMillis(), StoppedAtMillis: d.GetStoppedAtMillis(),
	}
	for _, x := range a.GetRecords() {
		if x.GetKeepUntilMillis() == 0 {
			v.Destroy++
		}
	}
	for _, r := range d.GetReleases() {
		v.Destroyed += uint32(len(r.GetRecords()))
	}
	left, err := s.countItems(d, v)
	if err != nil {
		return nil, err
	}
	if hidden, err := s.opened(a); err == nil { // else they are not for this centre, or its key was lost
		v.Report, v.PreparedBy = hidden.Fields[hiddenReport], hidden.Fields[keyring.HiddenPreparedBy]
		v.PreparedByName = hidden.Fields[keyring.HiddenOfficerName]
	}
	if d.GetApproval() != nil {
		v.State, v.ReleasableAtMillis = DisposalApproved, s.ledger.State().ReleasableBy(d, time.Now().UnixMilli())
		if !left && v.GetDestroyed() != v.GetDestroy() {
			if left, err = s.leftToDestroy(a); err != nil {
				return nil, err
			}
		}
		if !left {
			v.State = DisposalDone
		}
		if hidden, err := s.keys.OpenHidden(d.GetApproval().GetSealed()); err == nil {
			v.ApprovedBy, v.ApprovedByName = hidden.Fields[keyring.HiddenDecidedBy], hidden.Fields[keyring.HiddenOfficerName]
		}
	}
	if d.GetStopped() != nil {
		v.State = DisposalStopped
		if hidden, err := s.keys.OpenHidden(d.GetStopped().GetSealed()); err == nil {
			v.StoppedBy, v.StoppedWhy = hidden.Fields[ledger.EventBy], hidden.Fields[ledger.EventNote]
		}
	}
	return v, nil
}

// leftToDestroy reports whether a record of an appraisal still needs an order. A purge or another appraisal may have taken it.
func (s *Service) leftToDestroy(a *registrypb.Appraisal) (bool, error) {
	for _, x := range a.GetRecords() {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil || x.GetKeepUntilMillis() == 0 && rec.GetDestroyedAtMillis() == 0 && rec.GetPurgedAtMillis() == 0 {
			return true, err
		}
	}
	return false, nil
}

func (s *Service) view(ctx context.Context, d *registrypb.Disposal) (*nodepb.Disposal, error) {
	v, err := s.disposalOf(d)
	if err != nil {
		return nil, err
	}
	for _, x := range d.GetAppraisal().GetRecords() {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return nil, err
		}
		r := &nodepb.DisposedRecord{Number: rec.GetNumber(), Registrant: rec.GetRegistrant(), KeepUntilMillis: x.GetKeepUntilMillis(),
			Held: s.isHeld(rec), UnverifiedImport: s.unverifiedImport(ctx, rec)}
		if bytes.Equal(rec.GetDisposal(), d.GetAppraisal().GetId()) {
			r.DestroyedAtMillis = rec.GetDestroyedAtMillis()
		} else if x.GetKeepUntilMillis() == 0 {
			r.MovedTo = movedTo(s.ledger.State().Lineage(), registry.Version{Record: rec})
		}
		r.Title, r.Files, r.SizeBytes = recordinfo.TitleOf(s.records.Opener(rpc.CallerOf(ctx).Subject, rec), rec)
		if registry.Blocked(rec) {
			r.Files = s.records.KeptFigures(rec.GetSeq()).Files
		}
		v.Records = append(v.Records, r)
	}
	if v.Items, err = s.itemViews(ctx, d); err != nil {
		return nil, err
	}
	if err := s.markVersions(d.GetAppraisal(), v); err != nil {
		return nil, err
	}
	for _, x := range d.GetReleases() {
		if err := s.addRelease(ctx, v, x); err != nil {
			return nil, err
		}
	}
	return v, s.addForPapers(ctx, d, v)
}

// countAppraised returns how many records and items an appraisal is about.
func countAppraised(a *registrypb.Appraisal) uint32 {
	n := len(a.GetRecords())
	for _, x := range a.GetItems() {
		n += len(x.GetOrdinals())
	}
	return uint32(n)
}

// DueDisposals are appraisals that wait for another officer, records that can be destroyed, and carriers that only people can destroy.
func (s *Service) DueDisposals(now, _ time.Time) ([]*nodepb.DueItem, error) {
	all, err := s.ledger.State().Disposals(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	carriers, err := s.offsite.AllCarriers()
	if err != nil {
		return nil, err
	}
	var items []*nodepb.DueItem
	for _, d := range all {
		v, err := s.disposalOf(d)
		if err != nil {
			return nil, err
		}
		short := v.GetId()[:12]
		switch {
		case v.GetState() == disposalPrepared:
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "appraisal", Subject: short, Count: countAppraised(d.GetAppraisal()),
				SinceMillis: v.GetPreparedAtMillis()},
				message.New("due.appraisal", "name", v.GetPreparedBy())))
		case v.GetState() == DisposalApproved && v.GetReleasableAtMillis() <= now.UnixMilli() && !s.holdsAllOf(d.GetAppraisal()):
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "disposal", Subject: short,
				Count:       v.GetDestroy() - v.GetDestroyed() + v.GetDestroyItems() - v.GetDestroyedItems(),
				SinceMillis: v.GetReleasableAtMillis()},
				message.New("due.disposal")))
		}
		for _, x := range d.GetReleases() {
			facts, err := s.whereabouts.Of(context.Background(), x)
			if err != nil {
				return nil, err
			}
			if c := s.whereabouts.Carriers(facts, carriers); len(c.Left) > 0 {
				items = append(items, call.Remind(&nodepb.DueItem{Kind: "disposal", Subject: x.GetRepository(), Count: uint32(len(c.Left)),
					SinceMillis: x.GetReleasedAtMillis()},
					whereabouts.Reminder(c.Left, c.Notes)))
			}
		}
	}
	return items, nil
}
