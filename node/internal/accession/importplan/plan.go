package importplan

import (
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// State is where an item stands in a plan.
type State int

// The states. They are stored.
const (
	Waiting    State = iota
	Done             // it is registered
	SetAside         // its problems say why
	Missing          // its files are not there
	Classified       // it counts as set aside
)

// Item is a row with its files.
type Item struct {
	Key         Key
	Fingerprint Fingerprint
	State       State
	Record      string // number of the record that has it

	// Its record in the plan; zero if the plan has given it none.
	Fonds, Retention string
	Year, Part       int

	// These are empty once it is registered or classified.
	Code, Title string
	Metadata    []intake.Element
	Files       []File // in the order of their paths

	former    []intake.Element // of an item of a lost record; see [AsRelease05]
	order     map[string]int   // of its files by their paths, if these do not give it
	id, batch int64
	line      int
	unchecked int // its volume, if the pages of that may be shifted
	count     *nodepb.ImportCount
}

// File is a file of an item as the plan has found it.
type File struct {
	Path      string
	SizeBytes int64
}

// Plan is an open plan. It is safe for concurrent use.
type Plan struct {
	mu sync.Mutex // guards db, held for an operation
	db *database

	summaryMu sync.Mutex // guards summary, which is replaced and never changed
	summary   summary

	waitsUnchecked bool
}

// Open opens the plan that [Build] has written. The error matches [os.ErrNotExist] if there is none; with any other, build it again.
func Open(file string) (*Plan, error) {
	if _, err := os.Stat(file); err != nil {
		return nil, err
	}
	// The journal has what was erased, and is gone after each commit.
	db, err := openDatabase(file, "journal_mode(DELETE)", "synchronous(EXTRA)", "busy_timeout(10000)")
	if err != nil {
		return nil, err
	}
	p := &Plan{db: db, summary: summary{&nodepb.ImportStatus{}}}
	var status []byte
	if err = db.QueryRow("SELECT status FROM summary WHERE version = ?", schemaVersion).Scan(&status); err == nil {
		err = proto.Unmarshal(status, p.summary.ImportStatus)
	}
	if err == nil {
		err = p.findUnchecked()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open the plan %s: %w", file, db.explain(err)), db.Close())
	}
	return p, nil
}

// Close closes the file.
func (p *Plan) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.db.Close()
}

func (p *Plan) current() summary {
	p.summaryMu.Lock()
	defer p.summaryMu.Unlock()
	return p.summary
}

// Digest returns, in hex, a digest of the settings, the catalogues, and the paths and sizes of the files. What is registered does not count.
func (p *Plan) Digest() string { return p.current().Plan }

// Summary returns a new status with Plan, Sums, Groups, Problems, Records and WaitingRecords. NeededBytes is the size of what waits, and
// WorkingBytes what the largest record takes on a disk.
func (p *Plan) Summary() *nodepb.ImportStatus {
	s := proto.CloneOf(p.current().ImportStatus)
	s.NeededBytes = s.GetSums().GetWaiting().GetSizeBytes()
	slices.SortFunc(s.Problems, func(a, b *nodepb.ImportProblemCount) int {
		return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind)
	})
	return s
}

// items returns those that a condition selects, without their content.
func items(q querier, condition string, args ...any) (all []*Item, _ error) {
	const columns = `SELECT i.id, key, fingerprint, state, batch, row_count, file_count, bytes, record, line,
		ifnull(fonds, ''), ifnull(year, 0), ifnull(retention, ''), ifnull(part, 0) FROM item i LEFT JOIN batch b ON b.id = batch WHERE `
	err := each(q, columns+condition, args, func(rows *sql.Rows) error {
		var key, fingerprint []byte
		it := &Item{count: &nodepb.ImportCount{}}
		err := rows.Scan(&it.id, &key, &fingerprint, &it.State, &it.batch, &it.count.Rows, &it.count.Files, &it.count.SizeBytes, &it.Record, &it.line,
			&it.Fonds, &it.Year, &it.Retention, &it.Part)
		copy(it.Key[:], key)
		copy(it.Fingerprint[:], fingerprint)
		it.count.Items, all = min(it.count.Rows, 1), append(all, it)
		return err
	})
	return all, err
}

// withKey selects the first of the rows that have a key, or the one that waits for a comparison.
const withKey = "key = ? ORDER BY newer DESC, i.id LIMIT 1"

// Item returns the item with a key, or [ErrNoItem].
func (p *Plan) Item(key Key) (*Item, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	found, err := items(p.db, withKey, key[:])
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	} else if len(found) == 0 {
		return nil, ErrNoItem
	}

	it := found[0]
	return it, errors.Join(p.readUnchecked(p.db, it), readContent(p.db, it.id, it))
}

// Next returns the waiting items of the next record, or none. It leaves out those for which skip, if set, is true; skip must not call p.
func (p *Plan) Next(skip func(Key) bool) (next []*Item, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := write(p.db, func(w *writer) error {
		for after := int64(0); len(next) == 0; {
			waiting, err := items(w, "state = 0 AND batch = (SELECT min(batch) FROM item WHERE state = 0 AND batch > ?) ORDER BY i.id", after)
			if err != nil || len(waiting) == 0 {
				return err
			}
			after = waiting[0].batch
			next = slices.DeleteFunc(waiting, func(it *Item) bool { return skip != nil && skip(it.Key) })
		}
		for _, it := range next {
			if err := errors.Join(p.readUnchecked(w, it), readContent(w, it.id, it)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	return next, nil
}

// Newer returns registered items whose files may have been replaced, as their times show. Each stays until it is settled as
// [Plan.Compared] says.
func (p *Plan) Newer(limit int) ([]*Item, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return items(p.db, "newer ORDER BY i.id LIMIT ?", limit)
}

// Catalogues visits the path and the SHA-256 of each catalogue, as the plan has read it.
func (p *Plan) Catalogues(visit func(path string, sha256 []byte)) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return each(p.db, "SELECT catalogue, sha256 FROM sheet GROUP BY catalogue ORDER BY min(id)", nil, func(rows *sql.Rows) error {
		var path string
		var sum []byte
		err := rows.Scan(&path, &sum)
		visit(path, sum)
		return err
	})
}

// Records returns the numbers of the records that have registered items of the plan.
func (p *Plan) Records() (numbers []string, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := each(p.db, "SELECT number FROM record", nil, func(rows *sql.Rows) error {
		numbers = append(numbers, "")
		return rows.Scan(&numbers[len(numbers)-1])
	})
	return numbers, err
}

// RegisteredItems counts, by record, the items that are registered as the source has them. It reads all items.
func (p *Plan) RegisteredItems() (map[string]int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	counts := map[string]int{}
	return counts, each(p.db, "SELECT record, count(DISTINCT key) FROM item WHERE state = ? GROUP BY record", []any{int(Done)}, func(rows *sql.Rows) error {
		var record string
		var n int
		err := rows.Scan(&record, &n)
		counts[record] = n
		return err
	})
}

// KeysIn returns the items that the plan has seen registered in a record. It reads all items.
func (p *Plan) KeysIn(record string) (keys []Key, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	found, err := items(p.db, "record = ? AND state = ?", record, int(Done))
	for _, it := range found {
		keys = append(keys, it.Key)
	}
	return keys, err
}

// Outcome is what has become of an item.
type Outcome struct {
	Key    Key
	State  State
	Record string // with Done
	// Problems replace the item's earlier ones, but for an accepted page count. Their item, place, code and title are filled in.
	Problems []*nodepb.ImportProblem
}

// Settle stores outcomes in one transaction, which is durable when it returns. It may be repeated. It ignores unknown keys, anything for a
// classified item, and [Waiting] for one that is registered or that [Build] has set aside for more than a question.
func (p *Plan) Settle(outcomes []Outcome) error { return p.settleRows(outcomes, withKey) }

// settleRows gives each outcome to the rows that a condition on its key selects.
func (p *Plan) settleRows(outcomes []Outcome, condition string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := summary{proto.CloneOf(p.current().ImportStatus)}
	err := write(p.db, func(w *writer) error {
		for _, o := range outcomes {
			found, err := items(w, condition, o.Key[:])
			for i := 0; i < len(found) && err == nil; i++ {
				err = w.settle(s, found[i], o)
			}
			if err != nil {
				return err
			}
		}
		return w.saveSummary(s)
	})
	if err != nil {
		return fmt.Errorf("write the plan: %w", err)
	}
	p.summaryMu.Lock()
	defer p.summaryMu.Unlock()
	p.summary = s
	return nil
}

func (w *writer) settle(s summary, it *Item, o Outcome) error {
	if it.State == Classified || o.State == Waiting && (it.batch == 0 || it.Record != "") {
		return nil
	}
	if o.State == Classified && len(o.Problems) == 0 {
		o.Problems = []*nodepb.ImportProblem{{Kind: KindClassified}}
	}
	if o.Record == "" {
		o.Record = it.Record
	}
	if err := w.eraseProblems(s, it.id, o.State == Classified); err != nil {
		return err
	}
	for _, problem := range o.Problems {
		if problem = proto.CloneOf(problem); o.Record != "" {
			problem.Path = ""
		}
		if err := w.addProblem(s, it.id, problem, false); err != nil {
			return err
		}
	}
	if o.Record != "" || o.State == Classified {
		if err := w.exec(eraseContent, it.id); err != nil {
			return err
		}
	}
	if err := w.exec("UPDATE item SET state = ?, record = ?, newer = 0 WHERE id = ?", int(o.State), o.Record, it.id); err != nil {
		return err
	}
	return w.recount(s, it, o)
}

// recount moves an item from the sums of its former state to those of its outcome.
func (w *writer) recount(s summary, it *Item, o Outcome) error {
	add(s.of(it.State), it.count, -1)
	add(s.of(o.State), it.count, 1)
	change := func(state State) uint64 {
		switch {
		case it.State != state && o.State == state:
			return 1
		case it.State == state && o.State != state:
			return ^uint64(0)
		}
		return 0
	}
	group := &nodepb.ImportGroup{Fonds: it.Fonds, Year: uint32(it.Year), Retention: it.Retention}
	err := each(w, "SELECT fonds, year, retention FROM unplaced WHERE item = ?", []any{it.id}, func(rows *sql.Rows) error {
		return rows.Scan(&group.Fonds, &group.Year, &group.Retention) // its record may be that of another group
	})
	if err != nil {
		return err
	}
	if at, ok := slices.BinarySearchFunc(s.Groups, group, compareGroups); ok && it.batch != 0 {
		s.Groups[at].RegisteredItems += change(Done)
	}
	if change(Waiting) != 0 {
		others := false
		const query = "SELECT 1 FROM item WHERE state = 0 AND batch = ? AND id != ? LIMIT 1"
		if err := each(w, query, []any{it.batch, it.id}, func(*sql.Rows) error { others = true; return nil }); err != nil {
			return err
		}
		if !others {
			s.WaitingRecords += change(Waiting)
		}
	}
	if o.State != Done {
		return nil
	}
	return w.addRecord(s, o.Record)
}

// addRecord counts a registered record, once.
func (w *writer) addRecord(s summary, number string) error {
	return each(w, "INSERT OR IGNORE INTO record VALUES (?) RETURNING 1", []any{number}, func(*sql.Rows) error { s.Records++; return nil })
}
