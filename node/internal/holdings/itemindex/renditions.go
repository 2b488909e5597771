package itemindex

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"dengbei/registry/item"
)

// A rendition is a hit only in a search of its own record. It has a row because text is extracted, withheld and purged by record. Its
// item is found by the joined text and file names of its current renditions.

// renditionSchema is added to an index of any schema. A row of rendition outlives that of its item, since it has no content, and tells
// what to read again when a block ends.
const renditionSchema = `
CREATE TABLE IF NOT EXISTS rendition (id INTEGER PRIMARY KEY, item INTEGER NOT NULL, scan INTEGER NOT NULL);
CREATE INDEX IF NOT EXISTS rendition_item ON rendition (item);
CREATE TABLE IF NOT EXISTS joined_text (id INTEGER PRIMARY KEY, content TEXT NOT NULL);
`

// Row is an item or a rendition as it is now, with the files that it was registered with.
type Row struct {
	item.Item
	Standing
}

// Standing is what the index has to know of a [Row] beside its description.
type Standing struct {
	Of        *Position `json:"of,omitempty"` // the item that it was scanned or converted from
	Scan      bool      `json:"scan,omitempty"`
	Rendition bool      `json:"rendition,omitempty"`
	Replaced  bool      `json:"replaced,omitempty"` // its own files are, or may be
	Destroyed bool      `json:"destroyed,omitempty"`

	// ReplacedFiles has the full paths of those that are, if others are not. Their text is not indexed.
	ReplacedFiles []string `json:"replaced_files,omitempty"`
}

// joined is what an item has from its renditions. The text is in joined_text.
type joined struct {
	Files   []item.File `json:"files,omitempty"`
	HasText bool        `json:"has_text,omitempty"`
}

// storedRow is the JSON of a row. It points into an entry.
type storedRow struct {
	*item.Item
	*Standing
	Joined **joined `json:"joined,omitempty"`
}

func (e *entry) row() *storedRow { return &storedRow{&e.item, &e.Standing, &e.joined} }

func (e *entry) marshal() ([]byte, error) {
	row := e.row()
	if e.joined == nil {
		row.Joined = nil
	}
	return json.Marshal(row)
}

// files returns those that an entry is found by.
func (e *entry) files() []item.File {
	if e.joined != nil {
		return e.joined.Files
	}
	return e.item.Files
}

// searchedText returns the text that an entry is found by.
func searchedText(tx *sql.Tx, e *entry) (text string, err error) {
	switch {
	case e.joined == nil && e.hasText:
		return textOf(tx, e.key)
	case e.joined != nil && e.joined.HasText:
		err = tx.QueryRow("SELECT content FROM joined_text WHERE id = ?", e.key).Scan(&text)
	}
	return text, err
}

// textTerms returns an entry's row of text_terms, or nothing.
func (w *writer) textTerms(e *entry) string {
	var text string
	if w.err == nil {
		text, w.err = searchedText(w.tx, e)
	}
	if text == "" {
		return ""
	}
	return e.terms(text)
}

// touch has the item that depends on an entry joined anew before the transaction ends.
func (w *writer) touch(e *entry) {
	if e.Of != nil {
		w.unjoined[keyOf(e.Of.Record, e.Of.Ordinal)] = true
	}
	if e.Replaced || len(e.ReplacedFiles) > 0 || e.joined != nil {
		w.unjoined[e.key] = true
	}
}

func (w *writer) link(e *entry) {
	if e.Of != nil {
		w.exec("INSERT OR REPLACE INTO rendition VALUES (?, ?, ?)", e.key, keyOf(e.Of.Record, e.Of.Ordinal), e.Scan)
	}
	w.touch(e)
}

// touchItems is [writer.touch] for a range of keys, whether they are those of items or of renditions.
func (w *writer) touchItems(first, last key) error {
	items, err := column[key](context.Background(), w.tx, "SELECT item FROM rendition WHERE id BETWEEN ?1 AND ?2 OR item BETWEEN ?1 AND ?2", first, last)
	for _, k := range items {
		w.unjoined[k] = true
	}
	return err
}

func (w *writer) joinAll() error {
	for _, k := range slices.Sorted(maps.Keys(w.unjoined)) {
		var e entry
		err := w.tx.QueryRow(selectEntry+"i.id = ? AND r.seq NOT IN purging", k).Scan(e.fields()...)
		if err == nil {
			err = w.join(&e)
		}
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
	}
	return nil
}

// join makes an item be found by its current renditions.
func (w *writer) join(old *entry) error {
	parts, err := w.currentParts(old)
	if err != nil {
		return err
	}

	e, text := *old, ""
	e.joined = nil
	if len(parts) != 1 || parts[0].key != e.key || len(e.ReplacedFiles) > 0 {
		e.joined, text = w.joinParts(parts)
	}
	if e.joined == nil && old.joined == nil {
		return nil
	}

	terms := w.textTerms(old)
	w.exec("DELETE FROM joined_text WHERE id = ?", e.key)
	if text != "" {
		w.exec("INSERT INTO joined_text VALUES (?, ?)", e.key, text)
	}
	return w.replaceRow(old, &e, terms)
}

// currentParts returns an item, unless its files are replaced, and its current renditions, oldest first.
func (w *writer) currentParts(e *entry) ([]entry, error) {
	if e.Rendition || e.Destroyed {
		return []entry{*e}, nil
	}

	parts, err := collect(context.Background(), w.tx, (*entry).fields, selectEntry+"i.id IN (SELECT id FROM rendition WHERE item = ?) ORDER BY i.id DESC", e.key)
	parts = slices.DeleteFunc(parts, func(p entry) bool {
		// A conversion repeats the item's pages, and helps only where those could not be read.
		helps := p.Scan || p.hasText && (!e.hasText || e.partial) && secrecyOf(&p.item) <= secrecyOf(&e.item)
		return !p.Rendition || !p.counted || p.Replaced || p.Destroyed || !helps
	})
	if !e.Replaced {
		parts = slices.Insert(parts, 0, *e)
	}
	return parts, err
}

func (w *writer) joinParts(parts []entry) (*joined, string) {
	j := &joined{}
	var texts []string
	for _, p := range parts {
		if p.Scan || !p.Rendition {
			isReplaced := func(f item.File) bool { return slices.Contains(p.ReplacedFiles, f.FullPath()) }
			j.Files = append(j.Files, slices.DeleteFunc(slices.Clone(p.item.Files), isReplaced)...)
		}
		if p.hasText {
			j.HasText, texts = true, append(texts, w.text(&p))
		}
	}
	return j, strings.Join(texts, "\n")
}
