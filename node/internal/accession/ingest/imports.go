package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// ImportRecord is one record of an import (存量导入) under an approved plan.
type ImportRecord struct {
	Import     string             // ID of the import, without a slash
	Mark       *registrypb.Import // the plan's digest and the group, as the registry keeps them
	Name       string             // of the import, for the decision
	ApprovedBy []string           // names of the officers, likewise
	Class      string             // protection class; empty = the default

	Record intake.Record // of form table, with the size and both digests of each file and of the catalogue
	Items  []ImportItem  // all that the catalogue lists, in its order
	// Open opens a file of the record, or its catalogue, perhaps several times and concurrently. Its errors, and those of reading, are
	// returned wrapped.
	Open  func(path string) (io.ReadCloser, error)
	Scans Scans // from an earlier result with some of the same files; may be nil

	Screened uint64 // the [exclusion.Service.Revision] with which its files were compared
}

// ImportItem is one item of an [ImportRecord].
type ImportItem struct {
	Files   []string // paths in the record
	Answers []Answer // that officers have given about it
	Asked   bool     // an earlier question is open: it is inspected, which may ask more exactly, and is not accepted
}

// ImportResult is what became of an [ImportRecord]. Exactly one of Accepted, Faults and Split is set, and only with Accepted is anything
// of the record left in the quarantine.
type ImportResult struct {
	Accepted digest.Digest // the submission, which is registered next; see [Service.AwaitImport]
	Faults   []ItemFault   // by item. The other items are to be imported again, which may find more
	Split    bool          // something was found that names no item: each half is to be imported by itself. Never with one item
	Scans    Scans         // for those next rounds
}

// ErrImportAgain is returned for an accepted submission of an import that will not be registered. Nothing is left of it.
var ErrImportAgain = errors.New("its items have to be imported again")

// MayImport refuses while the centre cannot register imported records. It does not ask whether the archive's unit is entered.
func (s *Service) MayImport() error {
	if err := s.MaySubmitOwn(); err != nil {
		return err
	}
	return s.ledger.State().MayHandIn(registry.ArchiveUnit(s.cfg.Centre), time.Now().UnixMilli())
}

// SubmissionOf returns the submission that [Service.Import] makes of a record.
func (s *Service) SubmissionOf(r *ImportRecord) *intake.Submission {
	return &intake.Submission{Registrant: registry.ArchiveUnit(s.cfg.Centre), Authority: s.cfg.Centre, Class: r.Class,
		Batch: recordinfo.ImportBatch(r.Import, r.Mark), Records: []intake.Record{r.Record}}
}

// Delivering reports whether a unit's delivery arrives quickly, or is due to be inspected or registered.
func (s *Service) Delivering() bool { return s.uploads.Busy() || s.pipeline.Busy() }

// Import copies a record into the quarantine and inspects it in the caller's goroutine, behind the units' submissions. It then accepts the
// record under the plan, or erases it. An error is no fault of an item, so the same record is to be tried again later; it matches
// [intake.ErrFull] if there is no room. Different records may be imported concurrently.
func (s *Service) Import(ctx context.Context, r *ImportRecord) (result ImportResult, err error) {
	d, sub := s.pipeline, s.SubmissionOf(r)
	if err := s.admitImport(ctx, sub, len(r.Items)); err != nil {
		return result, err
	}
	id, err := intake.ID(sub)
	if err != nil {
		return r.refused(ctx, err)
	}
	if err := s.NotBlocked(id); err != nil {
		return result, err
	}
	if !d.hold(id) {
		return result, fmt.Errorf("submission %s: %w", id.Hex(), intake.ErrBusy)
	}
	defer d.release(id)
	if accepted, err := s.acceptedBefore(id); err != nil {
		return result, err
	} else if accepted {
		return ImportResult{Accepted: id}, nil
	}
	if err := s.receiveOwn(ctx, sub, r.Open); err != nil {
		return r.refused(ctx, err)
	}
	result, err = d.decideImport(ctx, id, sub, r)
	accepted, errErase := d.eraseUnaccepted(id)
	if accepted {
		return ImportResult{Accepted: id}, nil
	}
	if err == nil && len(result.Faults) == 0 && !result.Split {
		err = fmt.Errorf("submission %s: %w: %w", id.Hex(), errChanged, rpc.ErrState)
	}
	return result, errors.Join(err, errErase)
}

func (s *Service) admitImport(ctx context.Context, sub *intake.Submission, items int) error {
	if items == 0 || !recordinfo.IsImport(sub.Batch) || sub.Class != "" && !registry.ValidClass(sub.Class) {
		return fmt.Errorf("import %q of %d items in class %q: %w", sub.Batch, items, sub.Class, rpc.ErrInvalid)
	}
	if err := s.MayImport(); err != nil {
		return err
	}
	if _, err := s.ledger.State().Submitter(sub.Registrant); err != nil {
		return err
	}
	return s.pipeline.files.AwaitCodes(ctx)
}

// acceptedBefore reports whether the same submission is on its way or registered. Otherwise its bytes are needed.
func (s *Service) acceptedBefore(id digest.Digest) (bool, error) {
	if state, err := s.quarantine.Load(id); err == nil && state.Phase == intake.Registered && state.Freed {
		gone, err := s.forgotten(id)
		return !gone && !s.losses.Has(state.Numbers...), err
	}
	return s.pipeline.eraseUnaccepted(id)
}

// hold keeps the inspectors from a submission until it is released. It reports false if somebody works at it.
func (d *Pipeline) hold(id digest.Digest) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, busy := d.busy[id]
	if !busy {
		d.busy[id] = ""
	}
	return !busy
}

// eraseUnaccepted erases the submission of an import unless it was accepted. The caller holds it.
func (d *Pipeline) eraseUnaccepted(id digest.Digest) (accepted bool, _ error) {
	s, here := d.quarantine.Summary(id)
	if !here || wasAccepted(s.Phase) {
		return here, nil
	}
	if err := d.quarantine.Erase(id); err != nil {
		return false, err
	}
	d.mu.Lock()
	delete(d.inherited, id)
	delete(d.retries, id)
	d.mu.Unlock()
	d.announce()
	return false, nil
}

// decideImport inspects a received record, and accepts it unless the result says why not.
func (d *Pipeline) decideImport(ctx context.Context, id digest.Digest, sub *intake.Submission, r *ImportRecord) (ImportResult, error) {
	if err := d.recallScans(id, &r.Record, r.Scans); err != nil {
		return ImportResult{}, err
	}
	report, err := d.inspectLast(ctx, id, sub)
	if err != nil {
		return ImportResult{}, err
	}
	scheme, _, err := inspection.OfUnit(d.cfg.Current().Inspection, sub.Registrant)
	if err != nil {
		return ImportResult{}, err
	}
	obstacles := []fournature.Question{tooSlow}
	if report != nil {
		if err := r.acceptDamage(ctx, report, scheme); err != nil {
			return ImportResult{}, err
		}
		obstacles = report.Obstacles(scheme)
	} else if s, _ := d.quarantine.Summary(id); wasAccepted(s.Phase) { // it was registered and lost
		return ImportResult{}, nil
	}
	if len(obstacles) > 0 {
		result, answers, err := r.judge(ctx, obstacles)
		if err != nil || answers == nil || !report.Clear(scheme, answers) {
			result.Scans = d.rememberScans(id, &r.Record)
			return result, err
		}
	}
	if faults := r.asked(); len(faults) > 0 {
		return ImportResult{Faults: faults, Scans: d.rememberScans(id, &r.Record)}, nil
	}
	if err := d.stillScreened(ctx, id, sub, r.Screened); err != nil {
		return ImportResult{}, err
	}
	return ImportResult{}, d.acceptImport(id, sub, r, report)
}

// inspectLast inspects a submission in turns, each when no unit's waits. The report is nil if that has settled it otherwise.
func (d *Pipeline) inspectLast(ctx context.Context, id digest.Digest, sub *intake.Submission) (*fournature.Report, error) {
	for ctx.Err() == nil {
		if len(d.Due(intake.Filter{Phases: []intake.Phase{intake.Received}, Except: recordinfo.Importing})) > 0 {
			job.Sleep(ctx, 200*time.Millisecond)
			continue
		}
		if err := d.files.AwaitCodes(ctx); err != nil {
			return nil, err
		}
		if report, err := d.inspectReceived(ctx, id, sub); !errors.Is(err, errTurnOver) {
			return report, err
		}
	}
	return nil, ctx.Err()
}

// acceptImport has the approved plan decide as a policy, on a report in which nothing is left for an officer.
func (d *Pipeline) acceptImport(id digest.Digest, sub *intake.Submission, r *ImportRecord, report *fournature.Report) error {
	d.confirming.Lock()
	defer d.confirming.Unlock()
	text, err := report.Encode()
	if err != nil {
		return err
	}
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	if digest.Of(text) != state.Report { // it has got answers
		if state.Report, err = d.quarantine.PutReport(id, text); err != nil {
			return err
		}
		state.Inspection = string(report.Overall)
		err = d.SetState(id, func(s *intake.State) error {
			s.Report, s.Inspection, s.OfficerOnly = state.Report, state.Inspection, false
			return nil
		})
		if err != nil {
			return err
		}
	}
	return d.acceptUnder(&approval.Policy{
		Name: fmt.Sprintf("存量导入 %s（%s）", r.Name, strings.Join(r.ApprovedBy, "、")), Authority: sub.Authority, Registrant: sub.Registrant,
		Results: []string{string(fournature.Pass), string(fournature.Warn)}, ValidUntil: time.Now().Add(time.Hour),
	}, id, sub, state)
}

// PendingImports returns the submissions of all imports that are not registered yet, and that no call of [Service.Import] works at. After
// a restart each has to be awaited before the registry is asked what is left to import.
func (s *Service) PendingImports() (ids []digest.Digest) {
	all := s.quarantine.List(intake.Filter{Phases: append(recordinfo.WaitingPhases(), intake.Returned, intake.Refused),
		Except: func(s *intake.Summary) bool { return !recordinfo.Importing(s) }})
	s.pipeline.mu.Lock()
	defer s.pipeline.mu.Unlock()
	for _, sub := range all {
		if _, busy := s.pipeline.busy[sub.ID]; !busy || wasAccepted(sub.Phase) {
			ids = append(ids, sub.ID)
		}
	}
	return ids
}

// AwaitImport returns the record of an import's submission once this replica has it. The error matches [ErrImportAgain] if it never will.
// Any other error says why the registration waits: the submission stays, and is to be awaited again.
func (s *Service) AwaitImport(ctx context.Context, id digest.Digest) (*registrypb.Record, error) {
	d := s.pipeline
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		moved, applied := d.Changed(), s.ledger.State().Changed()
		records, err := s.ledger.State().RecordsBySubmission(s.cfg.Centre, id.Bytes())
		if err == nil && !(s.losses.Has(records[0].GetNumber()) && slices.Contains(s.PendingImports(), id)) { // else it is being stored again
			return records[0], nil
		}
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if err := d.stillAccepted(id); err != nil {
			return nil, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-moved:
		case <-applied:
		case <-tick.C:
			if why := d.lastError(id); why.Text != "" {
				return nil, why
			}
		}
	}
}

// stillAccepted erases the submission of an import that has lost its acceptance, and says why.
func (d *Pipeline) stillAccepted(id digest.Digest) error {
	if s, here := d.quarantine.Summary(id); here && wasAccepted(s.Phase) || !d.hold(id) {
		return nil
	}
	defer d.release(id)
	state, _ := d.quarantine.Load(id) // for its reasons alone
	if accepted, err := d.eraseUnaccepted(id); accepted || err != nil {
		return err
	}
	reason := "–"
	if len(state.Reasons) > 0 {
		reason = state.Reasons[0].Item // the rest may name a file
	}
	return message.New("submission.import_returned", "reason", reason).Wrap(ErrImportAgain)
}

func wasAccepted(p intake.Phase) bool {
	return p == intake.Accepted || p == intake.Snapshotted || p == intake.Registered
}
