package cases

import (
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/durable"
	"dengbei/registry/inspection/delivery"
)

// Limits of one batch, so that its inspection takes minutes at most. A larger case goes alone.
const (
	maxBatchCases = 500
	maxBatchBytes = 1 << 30
)

// maxTries is how often a case goes to the centre if that sends it back for no fault of the case.
const maxTries = 3

// Batch is the cases of one submission. It exists until they are all safe, turned down or waiting again.
type Batch struct {
	Serial     int64
	MadeAt     time.Time
	Amends     string // number of the record with the last versions of its cases, or ""
	Submission string // its ID; empty until it is described
}

// Batches returns those that exist, oldest first.
func (s *Store) Batches() (all []Batch, _ error) {
	rows, err := s.db.Query("SELECT serial, made_millis, amends, submission FROM batches ORDER BY serial")
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	for rows.Next() {
		var b Batch
		var madeMillis int64
		if err := rows.Scan(&b.Serial, &madeMillis, &b.Amends, &b.Submission); err != nil {
			return nil, err
		}
		b.MadeAt = time.UnixMilli(madeMillis)
		all = append(all, b)
	}
	return all, rows.Err()
}

// CasesOf returns the cases of a batch in the order of its items.
func (s *Store) CasesOf(b Batch) ([]*Case, error) {
	return s.list("batch = ? ORDER BY folder || ?", b.Serial, delivery.CaseDescriptionSuffix)
}

// Corrects returns the ID of a returned submission that some cases were in, or "".
func Corrects(all []*Case) string {
	if i := slices.IndexFunc(all, func(c *Case) bool { return c.corrects != "" }); i >= 0 {
		return all[i].corrects
	}
	return ""
}

// group is what cases have in common that may share a record.
type group struct {
	terms, party, amends string
	joint                int64 // the serial of a joint case
}

// MakeBatches puts the cases that have waited for a period into batches.
func (s *Store) MakeBatches(now time.Time, period time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	groups, order, err := s.waiting()
	if err != nil {
		return err
	}
	for _, g := range order {
		for waiting := groups[g]; len(waiting) > 0; {
			n := fitting(waiting)
			wasSentBack, isFull := g.party != "", n < len(waiting) || n == maxBatchCases
			hasWaited := now.Sub(waiting[0].ReceivedAt).Abs() >= period // Abs: the clock may have been set back
			if !hasWaited && !isFull && !wasSentBack && g.joint == 0 {
				break
			}

			if err := s.makeBatch(now, g.amends, waiting[:n]); err != nil {
				return err
			}
			waiting = waiting[n:]
		}
	}
	return nil
}

// waiting returns the stored cases whose earlier versions are decided.
func (s *Store) waiting() (groups map[group][]*Case, order []group, _ error) {
	all, err := s.list(`state = ?1 AND NOT EXISTS
		(SELECT 1 FROM cases earlier WHERE earlier.id = cases.id AND earlier.version < cases.version AND earlier.state IN (?1, ?2))
		ORDER BY serial`, Stored, Submitted)
	if err != nil {
		return nil, nil, err
	}

	groups = map[group][]*Case{}
	for _, c := range all {
		g := group{terms: jsonOf(c.Terms), party: c.party}
		if len(c.Terms.Agencies) > 0 {
			g.joint = c.Serial
		}
		if c.Version > 1 {
			earlier, err := s.inForce(c.ID)
			if err != nil {
				return nil, nil, err
			}
			g.amends = earlier.HeldIn
		}

		if groups[g] == nil {
			order = append(order, g)
		}
		groups[g] = append(groups[g], c)
	}
	return groups, order, nil
}

// inForce returns the newest registered version of a case, or an empty one.
func (s *Store) inForce(id string) (*Case, error) {
	c, err := s.one("id = ? AND state = ? ORDER BY version DESC LIMIT 1", id, Registered)
	if errors.Is(err, sql.ErrNoRows) {
		return &Case{}, nil
	}
	return c, err
}

// fitting returns how many of the first cases go into one batch.
func fitting(all []*Case) int {
	sizeBytes := int64(0)
	for n, c := range all {
		if sizeBytes += c.SizeBytes; n == maxBatchCases || n > 0 && sizeBytes > maxBatchBytes {
			return n
		}
	}
	return len(all)
}

func (s *Store) makeBatch(now time.Time, amends string, all []*Case) error {
	return s.change(func(tx *sql.Tx) error {
		var serial int64
		err := tx.QueryRow("INSERT INTO batches (made_millis, amends) VALUES (?, ?) RETURNING serial", now.UnixMilli(), amends).Scan(&serial)
		for i := 0; err == nil && i < len(all); i++ {
			_, err = tx.Exec("UPDATE cases SET state = ?, batch = ? WHERE serial = ?", Submitted, serial, all[i].Serial)
		}
		return err
	})
}

// Describe notes the ID of a batch's submission, before a byte of it leaves.
func (s *Store) Describe(b Batch, submission string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.change(func(tx *sql.Tx) error {
		_, err := tx.Exec("UPDATE batches SET submission = ? WHERE serial = ?", submission, b.Serial)
		return err
	})
}

// Folder returns where [Store.LayOut] puts a batch.
func (s *Store) Folder(b Batch) string {
	return filepath.Join(s.dir, sendingName, strconv.FormatInt(b.Serial, 10))
}

// LayOut makes the folder of a batch anew. A case whose files are gone is missing in it.
func (s *Store) LayOut(b Batch, all []*Case) error {
	folder := s.Folder(b)
	if err := errors.Join(durable.RemoveAll(folder), os.Mkdir(folder, 0o700)); err != nil {
		return err
	}

	for _, c := range all {
		from := s.filesOf(c)
		err := fs.WalkDir(os.DirFS(from), ".", func(path string, e fs.DirEntry, err error) error {
			switch {
			case err != nil || path == ".":
				return err
			case e.IsDir():
				return os.Mkdir(filepath.Join(folder, path), 0o700)
			}
			return os.Link(filepath.Join(from, path), filepath.Join(folder, path))
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("case %q: %w", c.ID, err)
		}
	}
	return nil
}

// Register stores the proofs of a batch's cases, or that they are safe now, which ends the batch.
func (s *Store) Register(b Batch, all []*Case, safe bool) error {
	return s.settle(b, all, safe, func(tx *sql.Tx, c *Case) error {
		_, err := tx.Exec(`UPDATE cases SET state = ?, number = ?, held_in = ?, item = ?, proof = ?, safe = ?, revision = revision + 1,
			next_call_millis = 0 WHERE serial = ?`, Registered, c.Number, c.HeldIn, c.Item, c.Proof, safe, c.Serial)
		return err
	})
}

// Verdict is what becomes of a case whose batch is not registered.
type Verdict struct {
	State   State // Returned or Refused; Stored sends it again
	Reasons []string
	Party   string // with Stored: which of the batch's cases go together
	Counts  bool   // with Stored: the same may happen again, so the case is returned after some tries
	Damaged bool   // with Returned: the same again is a new version, as when its files are lost
}

// Dissolve ends a batch that is not registered. returned is the ID of its submission, if the centre has returned that.
func (s *Store) Dissolve(b Batch, all []*Case, returned string, verdictOn func(*Case) Verdict) error {
	return s.settle(b, all, true, func(tx *sql.Tx, c *Case) error {
		v := verdictOn(c)
		if v.Counts {
			if c.tries++; c.tries >= maxTries {
				v.State, v.Damaged = Returned, true
			}
		}
		if v.Damaged {
			c.Content = ""
		}

		hadOutcome := c.State == Registered // and the centre has lost it since
		if v.State == Stored {
			v.Reasons = nil
		}
		if v.State != Stored || hadOutcome {
			c.revision++
		}
		party := strings.Join([]string{strconv.FormatInt(b.Serial, 10), v.Party}, " ")
		_, err := tx.Exec(`UPDATE cases SET state = ?, reasons = ?, party = ?, corrects = ?, tries = ?, content = ?, revision = ?, batch = NULL,
			number = '', item = '', proof = '' WHERE serial = ?`, v.State, jsonOf(v.Reasons), party, returned, c.tries, c.Content, c.revision, c.Serial)
		return err
	})
}

func (s *Store) settle(b Batch, all []*Case, ends bool, each func(*sql.Tx, *Case) error) error {
	if err := durable.RemoveAll(s.Folder(b)); err != nil {
		return err
	}

	s.mu.Lock()
	err := s.change(func(tx *sql.Tx) error {
		for _, c := range all {
			if err := each(tx, c); err != nil {
				return err
			}
		}
		_, err := tx.Exec("DELETE FROM batches WHERE serial = ? AND ?", b.Serial, ends)
		return err
	})
	s.mu.Unlock()
	if err != nil {
		return err
	}
	return s.RemoveSpareFiles()
}
