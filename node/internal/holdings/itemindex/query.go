package itemindex

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// ErrQuery is returned for a search that is malformed or too long.
var ErrQuery = errors.New("invalid search")

// Limits of a search.
const (
	maxWords      = 16
	maxQueryChars = 200
)

// Query selects items. Zero fields select all; a pointer to a zero value selects the items that state nothing.
type Query struct {
	Words     string // separated by spaces; each must be a part of the metadata, a file name, the unit's name or the text
	Unit      string
	Fonds     *string
	Year      *int
	Volume    *string
	From, To  string // YYYY, YYYY-MM or YYYY-MM-DD, both included. An item's date must lie wholly between them
	Retention *string
	Opening   string
	Format    string  // file name extension of one of its files
	Record    *uint64 // position of its record, which may then be cancelled or superseded

	// Duplicates keeps to the items that share their archival code with another in the scope. They are ordered by code.
	Duplicates bool

	Order      string // one of [orders]; empty: newest record first
	Descending bool

	After Position // the last hit of the page before
	Limit int
}

// branchesSuffice reports that q selects by nothing but fonds, year and retention term.
func (q Query) branchesSuffice() bool {
	q.Fonds, q.Year, q.Retention = nil, nil, nil
	return q == Query{Order: q.Order, Descending: q.Descending, After: q.After, Limit: q.Limit}
}

// Position is an item's place in the order of hits. The zero value comes before all.
type Position struct {
	Record  uint64 // position of the record in the log
	Ordinal int
}

// NoRecord, as [Query.Record], selects nothing.
const NoRecord uint64 = maxSeq

// String returns p as a token for the next page.
func (p Position) String() string { return fmt.Sprintf("%d.%d", p.Record, p.Ordinal) }

// ParsePosition is the inverse of [Position.String]. The empty token is the zero Position.
func ParsePosition(token string) (p Position, err error) {
	if token == "" {
		return p, nil
	}
	_, err = fmt.Sscanf(token, "%d.%d", &p.Record, &p.Ordinal)
	if err != nil || p.String() != token || p.Record >= maxSeq || p.Ordinal < 1 || p.Ordinal > maxOrdinal {
		return Position{}, fmt.Errorf("after %.40q: want the token that the page before gave: %w", token, ErrQuery)
	}
	return p, nil
}

// word is a word of a search.
type word struct {
	spellings [][]rune // folded; the first is as it was typed
	outdated  []rune   // as outdated items have it
}

// yearWord is a year as people say it. A catalogue's 年度 and dates have only its digits.
var yearWord = regexp.MustCompile(`^([12][0-9]{3})年度?$`)

func (q Query) words() ([]word, error) {
	fields := strings.Fields(q.Words)
	if len(fields) > maxWords || utf8.RuneCountInString(q.Words) > maxQueryChars {
		return nil, fmt.Errorf("at most %d words and %d characters: %w", maxWords, maxQueryChars, ErrQuery)
	}
	var words []word
	for _, field := range fields {
		if chars := folded(field); len(chars) > 0 {
			all := spellings(chars)
			if m := yearWord.FindStringSubmatch(string(chars)); m != nil {
				all = append(all, []rune(m[1]))
			}
			words = append(words, word{all, foldedWith(nil, field)})
		}
	}
	return words, nil
}

// nothing is an expression that matches no row.
const nothing = `"$z"`

func quoted(label string) string { return `"` + label + `"` }

func anyOf(expressions []string) string {
	if len(expressions) == 0 {
		return nothing
	}
	return "(" + strings.Join(expressions, " OR ") + ")"
}

// expression returns the FTS5 expression for what q selects of the visible units.
func (x *Index) expression(ctx context.Context, tx *sql.Tx, v visible, q Query, words []word) (string, error) {
	outdated, err := renewing(tx)
	if err != nil {
		return "", err
	}
	all := q.labels()
	if len(words) == 0 && strings.TrimSpace(q.Words) != "" { // punctuation alone
		all = append(all, nothing)
	}
	units := slices.Concat(v.units, v.origins)
	if q.Unit != "" {
		units = slices.DeleteFunc(units, func(unit string) bool { return unit != q.Unit })
	}
	labels, names := make([]string, len(units)), make([]string, len(units))
	for i, unit := range units {
		if labels[i] = quoted(labelUnit.of(unit)); len(words) > 0 {
			names[i] = string(folded(x.opts.UnitName(unit)))
		}
	}
	if v.Unit != nil || q.Unit != "" {
		all = append(all, anyOf(labels))
	}
	if v.Fonds != nil {
		all = append(all, v.partLabels())
	}
	named := false
	for _, word := range words {
		var phrases []string
		for _, spelling := range word.spellings {
			phrases = append(phrases, phrase(spelling))
		}
		if outdated && len(word.outdated) > 0 && !slices.Equal(word.outdated, word.spellings[0]) {
			phrases = append(phrases, phrase(word.outdated))
		}
		either := []string{anyOf(phrases)}
		for i, name := range names {
			if strings.Contains(name, string(word.spellings[0])) {
				either = append(either, labels[i])
			}
		}
		if named = named || len(either) > 1; len(either) <= len(units) { // else every unit's name has the word
			all = append(all, anyOf(either))
		}
	}
	if q.From != "" || q.To != "" {
		years, err := column[int](ctx, tx, "SELECT year FROM date_year")
		if err != nil {
			return "", err
		}
		dates, err := dateLabels(q.From, q.To, years)
		if err != nil {
			return "", err
		}
		all = append(all, anyOf(dates))
	}
	listed, unlisted := quoted(labelAll.of("")), " NOT "+quoted(labelRendition.of(""))
	if q.Record != nil {
		listed, unlisted = anyOf([]string{listed, quoted(labelRendition.of(""))}), ""
	}
	if len(words) == 0 || named { // there may be no other term
		all, unlisted = append(all, listed), ""
	}
	if len(all) == 0 {
		return nothing, nil
	}
	return "(" + strings.Join(all, " AND ") + ")" + unlisted, nil
}

func (q Query) labels() (all []string) {
	add := func(kind labelKind, value string) { all = append(all, quoted(kind.of(value))) }
	if q.Volume != nil {
		add(labelVolume, *q.Volume)
	}
	if q.Fonds != nil {
		add(labelFonds, *q.Fonds)
	}
	if q.Year != nil {
		add(labelYear, strconv.Itoa(*q.Year))
	}
	if q.Retention != nil {
		add(labelRetention, *q.Retention)
	}
	if q.Opening != "" {
		add(labelOpening, q.Opening)
	}
	if q.Format != "" {
		add(labelFormat, format(q.Format))
	}
	return all
}

// upTo narrows an expression to the items of at most a secrecy.
func upTo(expression string, s secrecy) string {
	switch s {
	case public:
		return expression + " NOT " + quoted(labelRestricted.of(""))
	case restricted:
		return expression + " NOT " + quoted(labelTradeSecret.of(""))
	}
	return expression
}

const (
	yearLayout  = "2006"
	monthLayout = "2006-01"
	dayLayout   = time.DateOnly
)

// period is a year, a month or a day, from its first day up to the day after its last.
type period struct {
	layout     string
	start, end time.Time
}

func periodAt(layout string, start time.Time) period {
	switch layout {
	case yearLayout:
		return period{layout, start, start.AddDate(1, 0, 0)}
	case monthLayout:
		return period{layout, start, start.AddDate(0, 1, 0)}
	}
	return period{layout, start, start.AddDate(0, 0, 1)}
}

func parsePeriod(text, ifEmpty string) (period, error) {
	if text == "" {
		text = ifEmpty
	}
	for _, layout := range []string{yearLayout, monthLayout, dayLayout} {
		if start, err := time.Parse(layout, text); err == nil {
			return periodAt(layout, start), nil
		}
	}
	return period{}, fmt.Errorf("date %.40q: want YYYY-MM-DD, YYYY-MM or YYYY: %w", text, ErrQuery)
}

// dateLabels covers a range of dates, as far as it lies in years, with the fewest labels.
func dateLabels(from, to string, years []int) (labels []string, err error) {
	first, errFrom := parsePeriod(from, "0001")
	last, errTo := parsePeriod(to, "9999")
	if err := errors.Join(errFrom, errTo); err != nil {
		return nil, err
	}
	if !first.start.Before(last.end) {
		return nil, fmt.Errorf("the dates end (%s) before they begin (%s): %w", to, from, ErrQuery)
	}
	var cover func(p period, finer ...string)
	cover = func(p period, finer ...string) {
		switch {
		case !p.end.After(first.start) || !p.start.Before(last.end):
		case !p.start.Before(first.start) && !p.end.After(last.end):
			labels = append(labels, quoted(labelDate.of(p.start.Format(p.layout))))
		default:
			for part := periodAt(finer[0], p.start); part.start.Before(p.end); part = periodAt(finer[0], part.end) {
				cover(part, finer[1:]...)
			}
		}
	}
	for _, year := range years {
		cover(periodAt(yearLayout, time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)), monthLayout, dayLayout)
	}
	return labels, nil
}
