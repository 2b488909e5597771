package search

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/host/job"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Each backup costs a manifest, some files and a receipt from every holder. So text waits until OCR has nothing more to read.
const (
	backupPause   = time.Minute   // between two backups, at least
	backupLatest  = 6 * time.Hour // for which text waits, at most
	backupItems   = registry.MaxTextRecords
	backupPages   = 20_000 // about 50 MB
	ineligibleFor = time.Hour
)

// backupSchedule is the state of the job that backs up recognised text.
type backupSchedule struct {
	lastRun   time.Time
	lastSaved time.Time
	lastEmpty time.Time // when no text waited; zero after a start, so that what waits then is due
}

func (s *Service) backupJob() job.Job {
	var schedule backupSchedule
	return job.Job{
		Name: "item-scans-backup", Every: 5 * time.Second, Retry: job.Backoff{First: 5 * time.Second, Max: 10 * time.Minute},
		Run:     func(ctx context.Context) (time.Duration, error) { return s.backUpIfDue(ctx, &schedule) },
		Failure: job.Warn("recognised text is not backed up yet"),
	}
}

func (s *Service) backUpIfDue(ctx context.Context, schedule *backupSchedule) (time.Duration, error) {
	now := time.Now()
	waiting, err := s.cfg.Index.Unsaved(ctx, now, 1)
	if err != nil {
		return 0, err
	}
	if len(waiting) == 0 {
		schedule.lastEmpty = now
	}
	if !schedule.isDue(now, len(waiting) > 0, s.reading.Load() || s.cfg.Busy()) {
		return 0, nil
	}

	schedule.lastRun = now
	more, err := s.BackUpScans(ctx)
	switch {
	case err != nil || len(waiting) == 0:
		return 0, err
	case more:
		return job.Now, nil
	}
	schedule.lastSaved, schedule.lastEmpty = now, now
	return 0, nil
}

func (b *backupSchedule) isDue(now time.Time, waiting, busy bool) bool {
	if !waiting { // a run also looks for losses
		return now.Sub(b.lastRun) >= backupPause
	}
	return now.Sub(b.lastSaved) >= backupPause && (!busy || now.Sub(b.lastEmpty) >= backupLatest)
}

// BackUpScans takes the recognised text of some items into their records' repositories, and reports whether more may wait.
func (s *Service) BackUpScans(ctx context.Context) (more bool, _ error) {
	if ready, err := s.cfg.Backups.Ready(); err != nil || !ready {
		return false, err
	}
	if err := s.noteLosses(ctx); err != nil {
		return false, err
	}
	items, err := s.cfg.Index.Unsaved(ctx, time.Now(), backupItems)
	if err != nil || len(items) == 0 {
		return false, err
	}
	more = len(items) == backupItems

	var failed error
	var pages int
	byRepository, eligible := map[string][]unsavedItem{}, s.newEligibility()
	for i := range items {
		if pages >= backupPages {
			items, more = items[:i], true
			break
		}
		x, err := s.unsavedOf(ctx, &items[i], eligible)
		if err != nil && s.knownAbsent(items[i].Record, err) {
			items[i].RetryAt = time.Now().Add(backupLatest)
			continue
		}
		if err != nil {
			items[i].RetryAt, failed = time.Now(), err // behind the others
			continue
		}
		if len(x.files) > 0 {
			id := x.files[0].Record.GetRepository()
			byRepository[id] = append(byRepository[id], x)
		}
		for _, f := range x.files {
			pages += len(f.Pages)
		}
	}

	for _, id := range slices.Sorted(maps.Keys(byRepository)) {
		failed = errors.Join(failed, s.save(ctx, id, byRepository[id]))
	}
	return more, errors.Join(failed, s.cfg.Index.NoteSaved(ctx, items))
}

// noteLosses has all text compared with its backups again after a loss, which may have taken some.
func (s *Service) noteLosses(ctx context.Context) error {
	state := s.cfg.Ledger.State()
	repositories, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}

	files := 0
	for _, r := range repositories {
		history, err := state.LossHistory(r.GetId())
		if err != nil {
			return err
		}
		files += len(history)
	}
	return s.cfg.Index.NoteLosses(ctx, files)
}

// unsavedItem is an item with the pages that its backups lack.
type unsavedItem struct {
	*itemindex.Extraction
	files []scantext.File
}

func (s *Service) unsavedOf(ctx context.Context, e *itemindex.Extraction, eligible eligibility) (unsavedItem, error) {
	x := unsavedItem{Extraction: e}
	rec, err := eligible.recordOf(ctx, e)
	if err != nil || rec == nil {
		return x, err
	}

	for _, f := range e.Files {
		pages := s.cfg.Pages.Pages(rec.GetNumber(), f.SHA256)
		if len(pages) == 0 {
			continue
		}
		if waits, err := eligible.sharesWithWithheld(ctx, rec, f); err != nil {
			return x, err
		} else if waits { // all its pages go with that item's, once it is cleared
			continue
		}

		saved, err := s.cfg.Backups.Pages(ctx, rec, f.SHA256)
		if err != nil {
			return x, err
		}
		if pages = scantext.Missing(saved, pages); len(pages) > 0 {
			x.files = append(x.files, scantext.File{Record: rec, SHA256: f.SHA256, Pages: pages})
		}
	}
	return x, nil
}

// save makes one backup. The items that it leaves out get a RetryAt.
func (s *Service) save(ctx context.Context, repository string, items []unsavedItem) error {
	err := s.cfg.Backups.Save(ctx, repository, func() (files []scantext.File, _ error) {
		eligible := s.newEligibility() // an order or a question may have come meanwhile
		for _, x := range items {
			rec, err := eligible.recordOf(ctx, x.Extraction)
			if err != nil {
				return nil, err
			}
			if rec != nil {
				files = append(files, x.files...)
			}
		}
		return files, nil
	})
	if err == nil {
		return nil
	}

	for _, x := range items {
		x.RetryAt = time.Now() // behind those of other repositories
	}
	return message.New("about.repository", "repository", repository).Wrap(err)
}

// eligibility decides whose text may leave the centre. It looks at each record once.
type eligibility struct {
	service *Service
	records map[uint64]eligibleRecord
}

type eligibleRecord struct {
	record   *registrypb.Record
	withheld Withheld
}

func (s *Service) newEligibility() eligibility { return eligibility{s, map[uint64]eligibleRecord{}} }

// recordOf returns an item's record. It postpones the item and returns nil if that is withheld, blocked, destroyed or lost.
func (g eligibility) recordOf(ctx context.Context, e *itemindex.Extraction) (_ *registrypb.Record, err error) {
	r, known := g.records[e.Record]
	if !known {
		if r.record, err = g.service.cfg.Ledger.State().RecordBySeq(e.Record); err != nil {
			return nil, err
		}
		if r.withheld, err = g.service.Withheld(ctx, r.record); err != nil {
			return nil, err
		}
		g.records[e.Record] = r
	}

	if !hasContent(r.record, e.Ordinal) || registry.Lost(r.record) || r.withheld.Has(e.Ordinal) {
		e.RetryAt = time.Now().Add(ineligibleFor)
		return nil, nil
	}
	return r.record, nil
}
