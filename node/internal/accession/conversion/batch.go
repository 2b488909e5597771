package conversion

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/programs"
	"dengbei/node/internal/render"
	"dengbei/registry/item"
)

// A batch ends at the first of its limits. They bound the disk that it takes, the work that a crash throws away, and how long a purge
// waits for its files.
const (
	maxBatchItems = render.MaxValidatedTogether
	maxBatchBytes = 256 << 20
	maxBatchTime  = 2 * time.Minute
)

// batch is the items whose results are validated together. The run knows nothing of them yet: its position moves in the order of the items,
// as their results reach the quarantine.
type batch struct {
	entries  []entry
	maxItems int
	began    time.Time
}

// entry is what came of one item so far. With none of the last three fields, the item has a conversion already.
type entry struct {
	seq uint64
	id  item.ID // the ordinal may be wholeRecord

	draft      *draft
	submission digest.Digest // of a result that is in the quarantine
	failure    *failure
}

func (b *batch) drafts() (all []*draft) {
	for _, e := range b.entries {
		if e.draft != nil {
			all = append(all, e.draft)
		}
	}
	return all
}

func (b *batch) isFull() bool {
	var totalBytes int64
	for _, d := range b.drafts() {
		_, sizeBytes := d.submission.Totals()
		totalBytes += sizeBytes
	}
	return len(b.entries) >= b.maxItems || totalBytes >= maxBatchBytes || time.Since(b.began) >= maxBatchTime
}

// step converts one item into a batch.
func (s *Service) step(ctx context.Context, b *batch, seq uint64, c *candidate) error {
	if len(b.entries) == 0 {
		if err := s.begin(ctx, b); err != nil {
			return err
		}
	}

	e := entry{seq: seq, id: c.id}
	dir := filepath.Join(s.workDir, strconv.Itoa(len(b.entries)))
	err := s.unlessStopped(ctx, func(ctx context.Context) error { return s.prepare(ctx, &e, c, dir) })
	if e.failure, err = failureOf(ctx, err); err != nil {
		return err
	}
	return s.add(ctx, b, e)
}

// begin makes the working directory of a batch.
func (s *Service) begin(ctx context.Context, b *batch) error {
	if len(s.current().Pending) >= maxPending {
		if err := s.settle(ctx); err != nil {
			return err
		}
	}

	if err := os.MkdirAll(s.workDir, 0o700); err != nil {
		return err
	}
	// A purge or a disposal waits for the working files that are older than its order. A result may be newer and still have the content, so
	// this file stands for all of them.
	b.began = time.Now()
	return os.WriteFile(filepath.Join(s.workDir, "began"), nil, 0o600)
}

// failureOf tells an item's failure from an error of the node.
func failureOf(ctx context.Context, err error) (*failure, error) {
	if f, failed := errors.AsType[*failure](blame(err)); failed && ctx.Err() == nil {
		return f, nil
	}
	return nil, err
}

// add puts an entry into a batch, and finishes the batch unless waiting saves a start of the validator.
func (s *Service) add(ctx context.Context, b *batch, e entry) error {
	b.entries = append(b.entries, e)

	needsValidator := len(b.drafts()) > 0 && s.converter.Installed(render.VeraPDF)
	if needsValidator && !b.isFull() {
		return nil
	}
	return s.finish(ctx, b)
}

// finish validates and submits the results of a batch, and notes what came of each item. It leaves the batch empty. After an error, the
// next attempt begins behind the last item that was noted.
func (s *Service) finish(ctx context.Context, b *batch) error {
	defer os.RemoveAll(s.workDir) // else with the next attempt

	entries, drafts := b.entries, b.drafts()
	*b = batch{maxItems: maxBatchItems}
	if err := s.validate(ctx, drafts); err != nil {
		return err
	}

	for _, e := range entries {
		if e.draft != nil {
			var err error
			e.submission, err = s.submit(ctx, e)
			if e.failure, err = failureOf(ctx, err); err != nil {
				return err
			}
		}
		if err := s.note(e); err != nil {
			return err
		}
	}
	return nil
}

// validate says in the note of each result whether it was validated, or else in its draft why it fails.
func (s *Service) validate(ctx context.Context, drafts []*draft) error {
	if !s.converter.Installed(render.VeraPDF) {
		named := s.c.Node.Conversion.VeraPDF
		for _, d := range drafts {
			if named != "" && named != programs.Off { // a validator that the configuration names must be there
				d.invalid = &failure{Reason: reasonNotInstalled, Detail: render.VeraPDF.Package()}
			}
			for _, r := range d.results {
				d.addNote(r, "PDF/A 未经验证（not validated）")
			}
		}
		return nil
	}

	var paths []string
	for _, d := range drafts {
		for _, r := range d.results {
			paths = append(paths, r.path)
		}
	}
	found, err := s.converter.Validate(ctx, paths, filepath.Join(s.workDir, "validator"))
	if err != nil {
		return err
	}

	for _, d := range drafts {
		for i, r := range d.results {
			if found[i].Err != nil {
				d.invalid = found[i].Err
				break
			}
			d.addNote(r, "经 veraPDF "+found[i].Version+" 验证符合 PDF/A-2b（validated）")
		}
		found = found[len(d.results):]
	}
	return nil
}
