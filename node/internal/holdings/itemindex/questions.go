package itemindex

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"strings"
)

// questionSchema is added to an index of any schema. An item with a question is in no hit and in no count.
const questionSchema = `
CREATE TABLE IF NOT EXISTS question (id INTEGER PRIMARY KEY, confirmed INTEGER, registered INTEGER, json BLOB);
`

// Place is a scanned page of an item.
type Place struct {
	File  int `json:"file"` // of the item, from 0
	Index int `json:"scan"` // among the file's scanned pages
	Page  int `json:"page"`

	// Of names a mark in another item of the volume, whose document may go on here. Index is then -1.
	Of string `json:"of,omitempty"`
}

// Mark is a possible secrecy mark.
type Mark struct {
	Place
	Path   string `json:"path,omitempty"`
	Member string `json:"member,omitempty"`
	Text   string `json:"text,omitempty"`
}

// Question is an item that is withheld for marks which no officer has cleared.
type Question struct {
	Record      uint64
	Ordinal     int
	Marks       []Mark
	SinceMillis int64
	Confirmed   bool // an officer has found it classified
	Registered  bool // the registry withholds it too

	// WithVolume is set for an item without marks that may have pages of a marked one. It is hidden, and nobody is asked about it.
	WithVolume bool `json:",omitempty"`
}

// Withholds reports whether the item is hidden.
func (q Question) Withholds() bool { return len(q.Marks) > 0 || q.WithVolume }

// QuestionsOf returns those of a record.
func (x *Index) QuestionsOf(ctx context.Context, seq uint64) ([]Question, error) {
	return x.questions(ctx, "id BETWEEN ? AND ?", keyOf(seq, 0), keyOf(seq, maxOrdinal))
}

// Questions returns the first that are confirmed, or the first that are not, oldest record first.
func (x *Index) Questions(ctx context.Context, confirmed bool, limit int) ([]Question, error) {
	return x.questions(ctx, "confirmed = ? ORDER BY id DESC LIMIT ?", confirmed, limit)
}

// AllQuestions returns all, in the order of their records.
func (x *Index) AllQuestions(ctx context.Context) ([]Question, error) {
	return x.questions(ctx, "TRUE ORDER BY id")
}

// Unregistered returns some questions that only the index knows of. They are durable here by then.
func (x *Index) Unregistered(ctx context.Context, limit int) ([]Question, error) {
	found, err := x.questions(ctx, "NOT registered LIMIT ?", limit)
	if len(found) > 0 {
		err = x.truncateWAL()
	}
	return found, err
}

func (x *Index) questions(ctx context.Context, where string, args ...any) ([]Question, error) {
	return view(ctx, x, func(tx *sql.Tx) ([]Question, error) {
		return collect(ctx, tx, func(q *Question) []any { return []any{inJSON[Question]{q}} }, "SELECT json FROM question WHERE "+where, args...)
	})
}

// PutQuestion hides an item, also one that is not indexed yet. A question that withholds nothing shows it again.
func (x *Index) PutQuestion(ctx context.Context, q Question) error {
	stored, err := json.Marshal(q)
	if err != nil {
		return err
	}
	k := keyOf(q.Record, q.Ordinal)
	return x.update(ctx, func(w *writer) error {
		if err := w.countItem(k, -1); err != nil {
			return err
		}
		w.exec("DELETE FROM question WHERE id = ?", k)
		if len(q.Marks) > 0 {
			w.exec("INSERT INTO question SELECT ?, ?, ?, ? FROM record WHERE seq = ? AND NOT destroyed", k, q.Confirmed, q.Registered, stored, q.Record)
		} else if q.WithVolume { // NULL keeps it out of the lists of questions
			w.exec("INSERT INTO question SELECT ?, NULL, NULL, ? FROM record WHERE seq = ? AND NOT destroyed", k, stored, q.Record)
		}
		return w.countItem(k, 1)
	})
}

func (w *writer) countItem(k key, sign int) error {
	var e entry
	err := w.tx.QueryRow(selectEntry+"i.id = ?", k).Scan(e.fields()...)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	w.count(&e, sign)
	w.touch(&e)
	return err
}

// RecordsOfVolume returns the records with an item, also a withheld one, that states a volume, which may be "", and has each of some
// texts in its metadata or paths.
func (x *Index) RecordsOfVolume(ctx context.Context, volume string, texts ...string) ([]uint64, error) {
	expression := quoted(labelVolume.of(volume))
	for _, text := range texts {
		for _, field := range strings.Fields(text) {
			if word := folded(field); len(word) > 0 {
				expression += " AND " + phrase(word)
			}
		}
	}
	return view(ctx, x, func(tx *sql.Tx) ([]uint64, error) {
		return column[uint64](ctx, tx, "SELECT DISTINCT ? - (rowid >> ?) FROM metadata_terms WHERE metadata_terms MATCH ?", int64(maxSeq), ordinalBits, expression)
	})
}
