package catalogue

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// statement is a query in the making.
type statement struct {
	text string
	args []any
}

func (s *statement) add(text string, args ...any) {
	s.text += text
	s.args = append(s.args, args...)
}

// and adds a condition.
func (s *statement) and(term string, args ...any) {
	if s.text != "" {
		s.text += " AND "
	}
	s.add(term, args...)
}

const columns = "seq, number, authority, registrant, title, class, registered_at, files, bytes, submission"

// query returns the statement for f, empty if nothing can match. Each form reads records in the order of the list, through an
// index, and stops at the limit: a page costs what it shows, however many records there are.
func (f Filter) query(ctx context.Context, tx *sql.Tx, watermark int64) (q statement, err error) {
	var where statement
	assigned, err := inAssignment(tx, f.Registrant)
	switch {
	case err != nil:
		return statement{}, err
	case assigned && f.Formerly:
		where.and("seq IN (SELECT seq FROM record WHERE registrant = ? UNION ALL SELECT seq FROM grouped WHERE name = ?)", f.Registrant, groupAssignedFrom+f.Registrant)
	case f.Registrant != "":
		where.and("registrant = ?", f.Registrant)
	}
	if assigned { // titles are indexed with the label of an earlier keeper
		f.Registrant = ""
	}
	if f.Class != "" {
		where.and("class = ?", f.Class)
	}
	for _, g := range []struct{ kind, name string }{{groupCase, f.Case}, {groupBatch, f.Batch}, {groupForm, f.Form}, {groupFormat, f.FileFormat}, {groupConverts, f.Converts}} {
		if g.name != "" {
			where.and("seq IN (SELECT seq FROM grouped WHERE name = ?)", g.kind+g.name)
		}
	}
	switch {
	case f.Ended == InForce:
		where.and("ended = 0")
	case f.Ended > 0: // written out, for the index is a partial one
		where.and(fmt.Sprintf("ended = %d AND ended > 0", f.Ended))
	}
	from, before, err := f.span(ctx, tx, watermark)
	if err != nil || from >= before {
		return statement{}, err
	}
	limit := f.Limit
	if limit <= 0 {
		limit = defaultLimit
	}
	limit = min(limit, maxLimit)
	order := " ORDER BY seq DESC LIMIT ?"
	if f.AfterSeq != nil {
		order = " ORDER BY seq LIMIT ?"
	}
	switch match := query(f.Text); {
	case strings.TrimSpace(f.Text) != "" && match == "":
		return statement{}, nil
	case match != "":
		if len(f.Authorities) > 0 {
			where.and("authority IN (?"+strings.Repeat(", ?", len(f.Authorities)-1)+")", anys(f.Authorities)...)
		}
		table := "words"
		if f.Ended > 0 { // few have
			table = "ended_words"
		}
		q.add("SELECT "+columns+" FROM "+table+"(?) AS words CROSS JOIN record ON seq = ? - words.rowid WHERE words.rowid <= ? AND words.rowid > ?",
			match+f.labels(), wordsRow(0), wordsRow(from), wordsRow(before))
		if where.text != "" {
			q.add(" AND "+where.text, where.args...)
		}
		if q.add(" ORDER BY words.rowid"); f.AfterSeq != nil {
			q.add(" DESC")
		}
		q.add(" LIMIT ?", limit)
		return q, nil
	}
	where.and("seq >= ? AND seq < ?", from, before)
	if len(f.Authorities) == 0 {
		q.add("SELECT "+columns+" FROM record WHERE "+where.text+order, append(where.args, limit)...)
		return q, nil
	}
	// The page is among the first of each authority.
	q.add("SELECT " + columns + " FROM record WHERE seq IN (")
	for i, code := range f.Authorities {
		if i > 0 {
			q.add(" UNION ALL ")
		}
		q.add("SELECT * FROM (SELECT seq FROM record WHERE authority = ? AND "+where.text+order+")", code)
		q.add("", where.args...)
		q.add("", limit)
	}
	q.add(")"+order, limit)
	return q, nil
}

func anys(s []string) []any {
	out := make([]any, len(s))
	for i := range s {
		out[i] = s[i]
	}
	return out
}

// span returns the positions that f is about, from the first to before the last.
func (f Filter) span(ctx context.Context, tx *sql.Tx, watermark int64) (from, before int64, err error) {
	from, before = int64(min(f.FromSeq, 1<<62)), watermark
	if f.ToSeq != nil {
		before = min(before, int64(min(*f.ToSeq, 1<<62)))
	}
	if f.BeforeSeq != 0 {
		before = min(before, int64(min(f.BeforeSeq, 1<<62)))
	}
	if f.AfterSeq != nil {
		from = max(from, int64(min(*f.AfterSeq, 1<<62))+1)
	}
	if f.Since != 0 {
		at, err := firstSince(ctx, tx, watermark, f.Since)
		if err != nil {
			return 0, 0, err
		}
		from = max(from, at)
	}
	if f.Until != 0 {
		at, err := firstSince(ctx, tx, watermark, f.Until)
		if err != nil {
			return 0, 0, err
		}
		before = min(before, at)
	}
	return from, before, nil
}

// firstSince returns a position before which every record was registered before an instant, and from which on none was. The registry's
// time never runs back, so positions are in the order of time, and no index is needed.
func firstSince(ctx context.Context, tx *sql.Tx, watermark, millis int64) (int64, error) {
	low, high := int64(0), watermark
	for low < high {
		middle := (low + high) / 2
		var seq, at int64 // of the next record: a position may hold a notice
		err := tx.QueryRowContext(ctx, "SELECT seq, registered_at FROM record WHERE seq >= ? ORDER BY seq LIMIT 1", middle).Scan(&seq, &at)
		switch {
		case errors.Is(err, sql.ErrNoRows):
			high = middle
		case err != nil:
			return 0, err
		case at < millis:
			low = seq + 1
		default:
			high = middle
		}
	}
	return low, nil
}

// labels narrows a search in the index. It only saves time, and does not for an area as large as the province.
func (f Filter) labels() string {
	const mostAuthorities = 30
	ids := slices.Clone(f.Authorities)
	if f.Registrant != "" {
		ids = []string{f.Registrant}
	}
	if len(ids) == 0 || len(ids) > mostAuthorities {
		return ""
	}
	for i, id := range ids {
		ids[i] = `"` + label(id) + `"`
	}
	return " AND (" + strings.Join(ids, " OR ") + ")"
}
