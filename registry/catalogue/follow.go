package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/registry/registrypb"
)

// batchSize is how many records are read and written at once.
const batchSize = 512

// CatchUp reads the records that the catalogue does not have yet, and returns the watermark it has reached. It begins
// anew if the source is not the one that filled the file: a state that was restored to an earlier moment, or another
// network's.
func (c *Catalogue) CatchUp(ctx context.Context, src Source) (uint64, error) {
	return c.catchUp(ctx, src, func() bool { return false })
}

// catchUp is CatchUp until enough says so, which is asked before each batch.
func (c *Catalogue) catchUp(ctx context.Context, src Source, enough func() bool) (uint64, error) {
	w, err := c.advance(ctx, src, enough)
	if errors.Is(err, errEmptied) {
		return c.advance(ctx, src, enough)
	}
	return w, err
}

func (c *Catalogue) advance(ctx context.Context, src Source, enough func() bool) (uint64, error) {
	w, err := c.Watermark(ctx)
	if err != nil {
		return 0, err
	}
	if same, err := c.follows(ctx, src, w); err != nil {
		return w, err
	} else if !same {
		if err := c.reset(); err != nil {
			return w, fmt.Errorf("empty the catalogue: %w", err)
		}
		w = 0
	}
	if assignments, ok := src.(assignmentSource); ok {
		if err := c.followAssignments(ctx, assignments); err != nil {
			return w, fmt.Errorf("follow assignments: %w", err)
		}
	}
	for w < src.Size() && !enough() {
		if err := ctx.Err(); err != nil {
			return w, fmt.Errorf("catch up with the registry at %d: %w", w, err)
		}
		next := src.Size() // positions below it that bring no record are notices and policies
		records, err := src.Records(w, batchSize)
		if err != nil {
			return w, fmt.Errorf("catch up with the registry at %d: %w", w, err)
		}
		if n := len(records); n == batchSize || n > 0 && records[n-1].GetSeq() >= next {
			next = records[n-1].GetSeq() + 1
		}
		ended, err := src.Ended(w, batchSize)
		if err != nil {
			return w, fmt.Errorf("catch up with the registry at %d: %w", w, err)
		}
		if n := len(ended); n == batchSize {
			next = min(next, ended[n-1].GetEnded().GetSeq()+1)
		}
		if durable, ok := src.(interface{ Sync() error }); ok {
			if err := durable.Sync(); err != nil {
				return w, fmt.Errorf("catch up with the registry at %d: %w", w, err)
			}
		}
		if err := c.add(ctx, w, next, records, ended); err != nil {
			return w, fmt.Errorf("catch up with the registry at %d: %w", w, err)
		}
		w = next
	}
	return w, nil
}

// Rest returns how long a job that keeps the catalogue up with the registry rests after it has worked: four times as long, from 100
// milliseconds, which nobody notices, to a second. So it takes a fifth of a processor at most, and gathers what comes one by one, for
// which a transaction each would cost more than registering it. What comes after a rest is taken up at once.
func Rest(worked time.Duration) time.Duration {
	return min(max(4*worked, 100*time.Millisecond), time.Second)
}

// Follow keeps the catalogue up with src until ctx ends, and returns an error matching ctx.Err() then. Any other error
// ends it too: the caller calls it again with the source as it is then.
//
// In a rush that it cannot keep up with between its rests it takes one batch a second, and leaves the processors to registering: the newest
// records would be missing anyway. What is left when that is over, and a catalogue that is filled anew, it does without resting.
func (c *Catalogue) Follow(ctx context.Context, src Source) error {
	for {
		changed, began := src.Changed(), time.Now()
		p := pace{src: src, since: began, size: src.Size()}
		_, err := c.catchUp(ctx, src, func() bool {
			p.giveWay(ctx)
			return len(c.anew) > 0
		})
		if ctx.Err() != nil { // a transaction that was cut off says something else
			return fmt.Errorf("follow the registry: %w", ctx.Err())
		}
		if err != nil {
			return err
		}
		rested := time.After(Rest(time.Since(began)))
		var more <-chan struct{} // nobody looks at it before
		for again := false; !again; {
			select {
			case <-ctx.Done():
				return fmt.Errorf("follow the registry: %w", ctx.Err())
			case <-rested:
				more = changed
			case <-more:
				again = true
			case <-c.emptied:
				again = true
			case <-c.anew:
				if err := c.reset(); err != nil {
					c.Refill()
					return fmt.Errorf("empty the catalogue: %w", err)
				}
				again = true
			}
		}
	}
}

// A rush is when rushRecords and more come in a second. Whether there is one is looked at after each rushLook.
const (
	rushRecords = 2500
	rushLook    = time.Second / 5
)

// pace is how fast records come while the catalogue is behind.
type pace struct {
	src   Source
	since time.Time // of the last look
	size  uint64    // of the source then
	rush  bool
}

// giveWay waits while there is a rush, for a second at most.
func (p *pace) giveWay(ctx context.Context) {
	if time.Since(p.since) >= rushLook {
		p.look()
	}
	for waited := time.Duration(0); p.rush && waited < time.Second; waited += rushLook {
		select {
		case <-ctx.Done():
			return
		case <-time.After(rushLook):
		}
		p.look()
	}
}

func (p *pace) look() {
	now, size := time.Now(), p.src.Size()
	p.rush = float64(size-p.size) >= rushRecords*now.Sub(p.since).Seconds()
	p.since, p.size = now, size
}

// Refill has the follower empty the catalogue and fill it again, because more records can be unsealed than when it was
// filled.
func (c *Catalogue) Refill() {
	select {
	case c.anew <- struct{}{}:
	default: // asked for already
	}
}

// follows reports whether the last record of the catalogue is the source's.
func (c *Catalogue) follows(ctx context.Context, src Source, watermark uint64) (bool, error) {
	return view(ctx, c, func(tx *sql.Tx, p progress) (bool, error) {
		same, err := sameLast(ctx, tx, src, watermark)
		return same && uint64(p.goal) <= src.Size(), err
	})
}

func sameLast(ctx context.Context, tx *sql.Tx, src Source, watermark uint64) (bool, error) {
	if watermark == 0 {
		if _, err := src.Records(0, 1); err != nil { // a state that was replaced has to end Follow, also an empty one
			return false, fmt.Errorf("read the registry at 0: %w", err)
		}
		return true, nil
	}
	if watermark > src.Size() {
		return false, nil
	}
	var seq int64
	var number string
	var submission []byte
	err := tx.QueryRowContext(ctx, "SELECT seq, number, submission FROM record ORDER BY seq DESC LIMIT 1").Scan(&seq, &number, &submission)
	if errors.Is(err, sql.ErrNoRows) { // so far the log has other leaves only
		first, err := src.Records(0, 1)
		if err != nil {
			return false, fmt.Errorf("read the registry at 0: %w", err)
		}
		return len(first) == 0 || first[0].GetSeq() >= watermark, nil
	}
	if err != nil {
		return false, fmt.Errorf("read the catalogue at %d: %w", watermark-1, err)
	}
	last, err := src.Records(uint64(seq), 1)
	if err != nil {
		return false, fmt.Errorf("read the registry at %d: %w", seq, err)
	}
	return len(last) == 1 && last[0].GetNumber() == number && string(last[0].GetSubmission()) == string(submission), nil
}

// add writes the records and the notices between two positions, and the second as the watermark, together.
func (c *Catalogue) add(ctx context.Context, from, next uint64, records, ended []*registrypb.Record) error {
	if err := c.update(ctx, func(tx *sql.Tx) error { return c.insert(ctx, tx, from, next, records, ended) }); err != nil {
		return err
	}
	c.announce()
	return nil
}

func (c *Catalogue) insert(ctx context.Context, tx *sql.Tx, from, next uint64, records, ended []*registrypb.Record) error {
	// The driver starts a goroutine for every statement that could be called off; a batch takes milliseconds.
	ctx = context.WithoutCancel(ctx)
	var watermark uint64
	if err := tx.QueryRowContext(ctx, "SELECT value FROM meta WHERE key = 'watermark'").Scan(&watermark); err != nil {
		return err
	}
	if watermark != from {
		return errEmptied
	}
	insert, err := tx.PrepareContext(ctx, "INSERT INTO record VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0)")
	if err != nil {
		return err
	}
	defer insert.Close()
	index, err := tx.PrepareContext(ctx, "INSERT INTO words (rowid, segments) VALUES (?, ?)")
	if err != nil {
		return err
	}
	defer index.Close()
	unlisted, err := tx.PrepareContext(ctx, "INSERT INTO unlisted VALUES (?, 0)")
	if err != nil {
		return err
	}
	defer unlisted.Close()
	looked, err := tx.PrepareContext(ctx, putLook)
	if err != nil {
		return err
	}
	defer looked.Close()
	var titles [][]any
	counted := counts{map[tallyKey]Tally{}, map[string]firstRecord{}, map[formedKey]int64{}}
	for _, r := range records {
		if r.GetSeq() < from {
			return fmt.Errorf("registry gave record %d between %d and %d", r.GetSeq(), from, next)
		}
		if r.GetSeq() >= next { // a later turn's
			break
		}
		from = r.GetSeq() + 1
		d := c.details(r)
		counted.add(r, d)
		if _, err := insert.ExecContext(ctx, int64(r.GetSeq()), r.GetNumber(), r.GetAuthority(), r.GetRegistrant(), d.Title, r.GetClass(),
			r.GetRegisteredAtMillis(), int64(d.Files), int64(d.Bytes), r.GetSubmission()); err != nil {
			return err
		}
		if err := errors.Join(c.group(ctx, tx, r, d), assign(tx, r)); err != nil {
			return err
		}
		if c.opts.Listed != nil && c.opts.Listed(r) {
			if _, err := unlisted.ExecContext(ctx, int64(r.GetSeq())); err != nil {
				return err
			}
		}
		if d.UnreadTerms {
			if _, err := tx.ExecContext(ctx, "INSERT OR IGNORE INTO unread_terms VALUES (?, 0)", int64(r.GetSeq())); err != nil {
				return err
			}
		}
		if c.opts.Looked != nil {
			if look, ok := c.opts.Looked(r); ok {
				if _, err := looked.ExecContext(ctx, int64(look.Seq), look.At, look.Failed); err != nil {
					return err
				}
			}
		}
		if d.Title != "" {
			titles = append(titles, []any{wordsRow(int64(r.GetSeq())), indexed(d.Title, r.GetRegistrant(), r.GetAuthority())})
		}
	}
	for _, row := range slices.Backward(titles) { // FTS5 begins a segment at each row that is below the one before
		if _, err := index.ExecContext(ctx, row...); err != nil {
			return err
		}
	}
	for _, r := range ended {
		n := r.GetEnded()
		if n.GetSeq() >= next {
			break
		}
		if _, err := tx.ExecContext(ctx, "UPDATE record SET ended = ? WHERE seq = ?", n.GetKind(), int64(r.GetSeq())); err != nil {
			return err
		}
		d := c.details(r)
		words := indexed(d.Title, r.GetRegistrant(), r.GetAuthority())
		if _, err := tx.ExecContext(ctx, "INSERT INTO ended_words (rowid, segments) VALUES (?, ?)", wordsRow(int64(r.GetSeq())), words); err != nil {
			return err
		}
		counted.end(r, d)
	}
	if err := counted.write(ctx, tx); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, "UPDATE meta SET value = ? WHERE key = 'watermark'", int64(next))
	return err
}

// Kinds of groups: a name in the table begins with one.
const (
	groupCase     = "case "
	groupBatch    = "batch "
	groupForm     = "form "
	groupFormat   = "format "
	groupConverts = "converts "

	groupAssignedFrom = "assigned-from "
	groupAssignedTo   = "assigned-to "
)

// group notes the case and the batch that a record belongs to, its form, and what it was converted from.
func (c *Catalogue) group(ctx context.Context, tx *sql.Tx, r *registrypb.Record, d Details) error {
	id := ""
	if c.opts.Case != nil && len(r.GetSealedCase()) > 0 {
		id = c.opts.Case(r)
	}
	for _, g := range []struct{ kind, name string }{{groupCase, id}, {groupBatch, d.Batch}, {groupForm, d.Form}, {groupConverts, d.Converts}} {
		if g.name == "" {
			continue
		}
		if _, err := tx.ExecContext(ctx, "INSERT INTO grouped VALUES (?, ?)", g.kind+g.name, int64(r.GetSeq())); err != nil {
			return err
		}
	}
	return nil
}

func (c *Catalogue) details(r *registrypb.Record) Details {
	if c.opts.Unseal != nil {
		if d, ok := c.opts.Unseal(r); ok {
			return d
		}
	}
	return Details{Title: r.GetContent().GetTitle()}
}
