package importplan

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// A mixed table has the rows of volumes among those of their items.

var (
	aggregationHeadings = []string{fieldAggregation, "著录层级", "著录级别", "著录层次", "目录级别", "层级", "层次", "级别", "类型", "条目类型", "记录类型"}
	volumeWords         = []string{volumeAggregation, "卷", "案卷级", "卷级"}
)

// looseCode is equal for codes that differ only in their signs and leading zeros.
func looseCode(code string) string {
	return strings.Join(slices.Concat(delivery.Words(code+"/")...), "-")
}

// hasPlace reports a row that says where it lies in a volume. A database has 0 there in the volume's own row.
func (r *row) hasPlace() bool {
	return strings.Trim(r.value(fieldItemNumber)+r.value(fieldPageNumber), "0") != "" || r.sheet.numbersInVolumes && smallNumber(r.value(fieldSequence)) > 0
}

// beginsVolume reports the first item of one.
func (r *row) beginsVolume() bool {
	return r.hasPlace() && smallNumber(cmp.Or(r.value(fieldItemNumber), r.firstPage(), r.value(fieldSequence))) == 1
}

func (r *row) namesVolume() bool { return r.value(fieldVolumeCode)+r.value(fieldVolume) != "" }

// volumeOfParts returns the code of DA/T 13-1994 that a row has in three columns, or "".
func (r *row) volumeOfParts() string {
	parts := []string{r.value(fieldFonds), r.value(fieldList), r.value(fieldVolume)}
	if slices.Contains(parts, "") {
		return ""
	}
	return strings.Join(parts, "-")
}

// codeAsVolume returns what its items would know a row by.
func (r *row) codeAsVolume() string {
	return strings.TrimSuffix(looseCode(cmp.Or(r.statedCode(), r.value(fieldVolumeCode), r.volumeOfParts())), "-0")
}

// standsAbove reports a row without a place, directly above the first item of a volume that nothing shows to be another.
func (m *matcher) standsAbove(n int) bool {
	r := &m.rows[n]
	if n+1 == len(m.rows) || m.rows[n+1].sheet != r.sheet || r.hasPlace() || !m.rows[n+1].beginsVolume() {
		return false
	}
	return m.rows[n+1].mayLieIn(r)
}

// mayLieIn reports whether a row states nothing by which it would lie in another volume.
func (r *row) mayLieIn(volume *row) bool {
	for _, field := range []string{fieldFonds, fieldList, fieldVolume, fieldVolumeCode} {
		if differ(r.value(field), volume.value(field)) {
			return false
		}
	}
	return !differ(r.volumeCode(), volume.codeAsVolume())
}

// differ reports two codes, or parts of codes, that are both stated and are not the same.
func differ(a, b string) bool { return a != "" && b != "" && a != b && looseCode(a) != looseCode(b) }

// findMixedVolumes marks the rows of volumes in tables of items. A code that others continue is not enough: an item may have attachments.
func (m *matcher) findMixedVolumes() {
	if slices.Contains(m.settings.GetVolumeTables(), noVolumeTables) {
		return
	}

	below := map[string]bool{} // the volumes that begin in later rows
	for n := len(m.rows) - 1; n > 0; n-- {
		r := &m.rows[n]
		switch {
		case r.isVolume || !r.sheet.Taken || r.sheet.isExported():
		case slices.ContainsFunc(aggregationHeadings, func(heading string) bool { return slices.Contains(volumeWords, r.value(heading)) }):
			r.isVolume = true
		case r.beginsVolume(), r.hasPlace() && r.statedCode() != "" && r.value(fieldVolumeCode) == "":
			below[looseCode(cmp.Or(r.volumeCode(), r.volumeOfParts()))] = true
			delete(below, "")
		case !r.hasPlace():
			r.isVolume = len(below) > 0 && below[r.codeAsVolume()] || (r.namesVolume() || r.statedCode() != "") && m.standsAbove(n)
		}
	}
}

// findRowsAbove gives the items of a mixed table that have no volume yet the one above them, until their numbers begin anew.
func (m *matcher) findRowsAbove() {
	above := int32(0)
	for n := int32(1); int(n) < len(m.rows); n++ {
		switch r := &m.rows[n]; {
		case r.isVolume:
			above = n
		case m.rows[above].sheet != r.sheet, !r.mayLieIn(&m.rows[above]), n > above+1 && r.beginsVolume():
			above = 0
		case r.volume == 0:
			r.volume, m.rows[above].hasItems = above, true
		}
	}
}

// numbersWithinVolumes reports a column of numbers that begin anew with each volume, and do not run through the whole table.
func (s *sheet) numbersWithinVolumes(field string) bool {
	const rowsLookedAt = 2000
	restarts, runsOn, before, last := 0, 0, "", 0
	for n := 0; s.column(field) >= 0 && n < min(s.Len(), rowsLookedAt); n++ {
		r := row{sheet: s, entry: int32(n)}
		number, _ := typed.ParseCount(r.value(field))
		volume := r.value(fieldVolumeCode) + "\x00" + r.value(fieldVolume)
		if n > 0 && number == 1 {
			restarts++
		} else if n > 0 && volume != before && number == last+1 {
			runsOn++
		}
		before, last = volume, number
	}
	return last > 0 && restarts >= runsOn || restarts > runsOn
}
