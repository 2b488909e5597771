package importplan

import (
	"database/sql"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

// schemaVersion changes with the tables, or with what is put into them.
const schemaVersion = 1

// Codes, titles and paths are only in content.list and problem.body. Those tables are only appended to, and a value is erased by overwriting it
// with as many zeros: SQLite leaves copies of rows behind when it moves them between pages.
const schema = `
CREATE TABLE summary (version INTEGER, status BLOB);
CREATE TABLE sheet (id INTEGER PRIMARY KEY, catalogue TEXT, name TEXT, sha256 BLOB);
CREATE TABLE batch (id INTEGER PRIMARY KEY, fonds TEXT, year INTEGER, retention TEXT, part INTEGER);
CREATE TABLE unplaced (item INTEGER PRIMARY KEY, fonds TEXT, year INTEGER, retention TEXT);
CREATE TABLE unchecked (item INTEGER PRIMARY KEY, volume INTEGER);
CREATE TABLE level (key BLOB PRIMARY KEY) WITHOUT ROWID;
CREATE TABLE record (number TEXT PRIMARY KEY) WITHOUT ROWID;
CREATE TABLE item (
	id INTEGER PRIMARY KEY, key BLOB, fingerprint BLOB, state INTEGER, batch INTEGER, sheet INTEGER, line INTEGER,
	row_count INTEGER, file_count INTEGER, bytes INTEGER, record TEXT, newer INTEGER
);
CREATE TABLE content (item INTEGER, files INTEGER, list BLOB);
CREATE TABLE problem (id INTEGER PRIMARY KEY, kind INTEGER, item INTEGER, accepted INTEGER, body BLOB);
`

// Indexes are made when their tables are full, or nearly so.
const (
	walkIndexes = `
CREATE INDEX content_item ON content (item, files);
CREATE INDEX problem_item ON problem (item) WHERE item > 0;`
	lastIndexes = `
CREATE INDEX problem_kind ON problem (kind);
CREATE INDEX item_key ON item (key);
CREATE INDEX item_waiting ON item (batch) WHERE state = 0;
CREATE INDEX item_newer ON item (id) WHERE newer;`
)

const (
	insertProblem = "INSERT INTO problem (kind, item, accepted, body) VALUES (?, ?, ?, ?)"
	eraseContent  = "UPDATE content SET list = zeroblob(length(list)) WHERE item = ?"
	// An erased problem has a negative kind. With the second argument, accepted ones are erased too.
	eraseProblems = `UPDATE problem SET kind = -kind, body = zeroblob(length(body))
		WHERE item = ? AND item > 0 AND +kind > 0 AND (? OR NOT accepted) RETURNING -kind`
)

// writer is a transaction that prepares each statement once.
type writer struct {
	tx       *sql.Tx
	prepared map[string]*sql.Stmt
}

func (w *writer) statement(query string) (s *sql.Stmt, err error) {
	if s = w.prepared[query]; s == nil {
		if s, err = w.tx.Prepare(query); err == nil {
			w.prepared[query] = s
		}
	}
	return s, err
}

func (w *writer) exec(query string, args ...any) error {
	s, err := w.statement(query)
	if err == nil {
		_, err = s.Exec(args...)
	}
	return err
}

// Query is [sql.Tx.Query].
func (w *writer) Query(query string, args ...any) (*sql.Rows, error) {
	s, err := w.statement(query)
	if err != nil {
		return nil, err
	}
	return s.Query(args...)
}

// write commits what do writes, unless it fails.
func write(db *database, do func(*writer) error) (err error) {
	defer func() { err = db.explain(err) }()
	tx, err := db.Begin()
	if err != nil {
		return err
	}
	if err := do(&writer{tx, map[string]*sql.Stmt{}}); err != nil {
		_ = tx.Rollback() // SQLite has done so itself after some errors
		return err
	}
	return tx.Commit()
}

// querier is a database or a writer.
type querier interface {
	Query(query string, args ...any) (*sql.Rows, error)
}

func each(q querier, query string, args []any, visit func(*sql.Rows) error) error {
	rows, err := q.Query(query, args...)
	if err != nil {
		return err
	}
	for err == nil && rows.Next() {
		err = visit(rows)
	}
	return errors.Join(err, rows.Err(), rows.Close())
}

// addProblem stores a problem of an item, or of none, and counts it. An accepted one does not keep the item from being registered.
func (w *writer) addProblem(s summary, item int64, p *nodepb.ImportProblem, accepted bool) error {
	kind, err := kindNumber(p.GetKind())
	if err != nil {
		return err
	}
	body, err := proto.Marshal(p)
	if err != nil {
		return err
	}
	s.countProblem(p.GetKind(), 1)
	return w.exec(insertProblem, kind, item, accepted, body)
}

// eraseProblems removes those of an item.
func (w *writer) eraseProblems(s summary, item int64, acceptedToo bool) error {
	return each(w, eraseProblems, []any{item, acceptedToo}, func(rows *sql.Rows) error {
		var kind int
		if err := rows.Scan(&kind); err != nil {
			return err
		}
		s.countProblem(kinds[kind-firstKind], -1)
		return nil
	})
}

func (w *writer) saveSummary(s summary) error {
	status, err := proto.Marshal(s.ImportStatus)
	if err != nil {
		return err
	}
	return w.exec("REPLACE INTO summary (rowid, version, status) VALUES (1, ?, ?)", schemaVersion, status)
}

// pack appends texts to a list. A list begins with a byte that is not zero, unless it was erased.
func pack(list []byte, texts ...string) []byte {
	if len(list) == 0 {
		list = append(list, 1)
	}
	for _, text := range texts {
		list = append(binary.AppendUvarint(list, uint64(len(text))), text...)
	}
	return list
}

func unpack(list []byte) (texts []string) {
	for at := 1; at < len(list) && list[0] != 0; {
		length, n := binary.Uvarint(list[at:])
		if n <= 0 || length > uint64(len(list)-at-n) {
			return nil
		}
		at += n + int(length)
		texts = append(texts, string(list[at-int(length):at]))
	}
	return texts
}

// readContent gives an item its code, title, metadata and files, unless they were erased.
func readContent(q querier, id int64, it *Item) error {
	err := each(q, "SELECT files, list FROM content WHERE item = ?", []any{id}, func(rows *sql.Rows) error {
		var files bool
		var list []byte
		err := rows.Scan(&files, &list)
		for texts, first := unpack(list), true; len(texts) >= 2; texts, first = texts[2:], false {
			switch {
			case files:
				size, _ := strconv.ParseInt(texts[1], 10, 64)
				it.Files = append(it.Files, File{texts[0], size})
			case first:
				it.Code, it.Title = texts[0], texts[1]
			case texts[0] == orderName:
				if it.order == nil {
					it.order = map[string]int{}
				}
				it.order[texts[1]] = len(it.order)
			case strings.HasPrefix(texts[0], formerPrefix):
				it.former = append(it.former, intake.Element{Name: texts[0][len(formerPrefix):], Value: texts[1]})
			default:
				it.Metadata = append(it.Metadata, intake.Element{Name: texts[0], Value: texts[1]})
			}
		}
		return err
	})
	slices.SortFunc(it.Files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	return err
}
