package delivery

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

var levelCode = regexp.MustCompile(`^[-.0-9A-Za-z]{1,4}$`)

// hasUnknownLevel reports an element for the secrecy level whose value is not understood. Under names such as 密级变更情况, which also
// take remarks, only a code counts.
func hasUnknownLevel(e intake.Element) bool {
	if level, named := typed.LevelOf(e.Name, e.Value); !named || level != typed.UnknownLevel {
		return false
	}
	return e.Name == table.Level || codedElement(table.Column{Heading: e.Name}) == table.Level && levelCode.MatchString(typed.Compact(e.Value))
}

// maxLevelQuestions is how many unknown levels of one package are quoted. A column with more holds no codes.
const maxLevelQuestions = 20

// askAboutLevels raises a question for each unknown level of an item that no earlier item had. place says where in its file it stands.
// Its code ends in _unread, so that it stops no sender: nothing classified was found.
func (r *reading) askAboutLevels(it *Item, file string, place func(intake.Element) []string) {
	if it.imported {
		return
	}

	for _, e := range it.Metadata {
		if len(r.unknownLevels) > maxLevelQuestions || slices.Contains(r.unknownLevels, e) || !hasUnknownLevel(e) {
			continue
		}
		r.unknownLevels = append(r.unknownLevels, e)
		if len(r.unknownLevels) > maxLevelQuestions {
			r.warn("secrecy_more_codes_unread", file)
		} else {
			r.warn("secrecy_code_unread", file, append(place(e), "mark", secrecy.Quote(e.Name, e.Value))...)
		}
	}
}

// levelCell returns the parameters that name the cell of a row's element; none if a line above the headings states it.
func (r *row) levelCell(e intake.Element) []string {
	for column, cell := range r.Cells[:min(len(r.Cells), len(r.Columns))] {
		if r.Columns[column].Element == e.Name && strings.TrimSpace(cell) == e.Value {
			return cellParams(r.sheet.name, table.ColumnName(column)+strconv.Itoa(r.Row+1), r.Row+1)
		}
	}
	return nil
}

// captions returns the lines that say something of all entries of a sheet.
func captions(s *Sheet, l *table.Layout) (lines [][]string) {
	for _, skipped := range l.Skipped {
		if skipped.Reason == table.Caption {
			lines = append(lines, table.RowAt(s, skipped.Row))
		}
	}
	return lines
}
