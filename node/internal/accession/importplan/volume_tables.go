package importplan

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

// namedBy reports whether a name in the settings means a sheet: the path or the name of its catalogue, perhaps with a blank and its own.
func (s *sheet) namedBy(name string) bool {
	return slices.Contains([]string{s.catalogue, filepath.Base(s.catalogue), s.place(), s.catalogue + " " + s.Name}, name)
}

func (s *sheet) has(field string) bool {
	return s.column(field) >= 0 || s.Len() > 0 && s.Entry(0).Stated[field] != ""
}

// noVolumeTables is the name in the settings that says that no table has volumes.
const noVolumeTables = "-"

// findVolumeTables settles which sheets describe volumes: those that the settings name, or else those to which the rows of others refer.
// A name such as 案卷文件目录 does not decide for a sheet with page numbers.
func (c *catalogues) findVolumeTables() error {
	named := c.settings.GetVolumeTables()
	for _, name := range named {
		if name != noVolumeTables && !slices.ContainsFunc(c.sheets, func(s *sheet) bool { return s.namedBy(name) }) {
			return invalid(message.New("import_plan.no_table", "value", short(name)))
		}
	}

	volumes := make([]bool, len(c.sheets))
	for i, s := range c.sheets {
		if len(named) > 0 {
			volumes[i] = slices.ContainsFunc(named, s.namedBy)
		} else {
			volumes[i] = s.Taken && !s.isExported() && (s.Volumes && s.column(fieldPageNumber) < 0 || c.isReferredTo(s))
		}
	}
	for i, s := range c.sheets {
		s.SetVolumes(volumes[i])
	}
	return nil
}

// isReferredTo reports whether the rows of a sheet are the volumes in which the first rows of another lie.
func (c *catalogues) isReferredTo(s *sheet) bool {
	const rowsLookedAt = 200
	if c.referred == nil {
		c.referred = map[string][]*sheet{}
		for _, other := range c.sheets {
			for n := 0; other.Taken && n < min(other.Len(), rowsLookedAt) && len(c.sheets) > 1; n++ {
				r := row{sheet: other, entry: int32(n)}
				key := other.Volume(n)
				if r.value(fieldCode) == "" && !other.numbersItems() { // its 案卷档号 is its own code
					continue
				}
				for _, key := range []string{cmp.Or(key, r.volumeNumbers(nil)), looseCode(r.volumeOfParts())} {
					if key != "" && !slices.Contains(c.referred[key], other) && looseCode(key) != looseCode(r.statedCode()) {
						c.referred[key] = append(c.referred[key], other)
					}
				}
			}
		}
	}

	for n := 0; n < s.Len() && len(c.referred) > 0; n++ {
		r := row{sheet: s, entry: int32(n)}
		key := typed.CodeKey(r.statedCode())
		if key == "" && !s.numbersItems() {
			key = cmp.Or(typed.CodeKey(r.value(fieldVolumeCode)), r.volumeNumbers(nil))
		}
		referring := c.referred[key]
		if len(referring) == 0 && !s.numbersItems() {
			referring = c.referred[looseCode(key)]
		}
		if slices.ContainsFunc(referring, func(other *sheet) bool { return other != s }) {
			return true
		}
	}
	return false
}

// numbersItems reports a column that only a list of items has.
func (s *sheet) numbersItems() bool {
	return s.column(fieldPageNumber) >= 0 || s.column(fieldItemNumber) >= 0 || s.column(fieldNumber) >= 0
}

// volumeNumbers returns the 案卷号 of a row with some further fields, or "" if it has none.
func (r *row) volumeNumbers(fields []string) string {
	plain := func(field string) string { return strings.TrimLeft(typed.CodeKey(r.value(field)), "0") }
	key := plain(fieldVolume)
	for _, field := range fields {
		if key != "" {
			key += "\x00" + plain(field)
		}
	}
	return key
}

// findVolumeRows gives each item the row of its volume, by code or else by the numbers that all sheets have.
func (m *matcher) findVolumeRows() {
	fields := slices.DeleteFunc([]string{fieldFonds, fieldList, fieldYear, fieldRetention}, func(field string) bool {
		return slices.ContainsFunc(m.sheets, func(s *sheet) bool { return s.Taken && s.has(fieldVolume) && !s.has(field) })
	})

	byCode, byNumbers := map[string][]int32{}, map[string][]int32{}
	for n := int32(1); int(n) < len(m.rows); n++ {
		r := &m.rows[n]
		if !r.isVolume {
			continue
		}
		if code := r.codeAsVolume(); code != "" && len(byCode[code]) < maxAlikeVolumes {
			byCode[code] = append(byCode[code], n)
		}
		if key := r.volumeNumbers(fields); key != "" {
			byNumbers[key] = append(byNumbers[key], n)
		}
	}

	for n := 1; n < len(m.rows) && len(byCode)+len(byNumbers) > 0; n++ {
		r := &m.rows[n]
		if r.isVolume {
			continue
		}
		r.volume = m.volumeWithCode(r, r.volumeCode(), byCode)
		if same := byNumbers[r.volumeNumbers(fields)]; r.volume == 0 && len(same) == 1 && r.value(fieldVolumeCode) == "" {
			r.volume = same[0]
		} else if r.volume == 0 && r.value(fieldVolumeCode) == "" {
			r.volume = m.volumeWithCode(r, r.volumeOfParts(), byCode)
		}
		m.rows[r.volume].hasItems = true
		r.sheet.hasVolumeRows = r.sheet.hasVolumeRows || r.volume != 0
	}
	m.findRowsAbove()

	// Without its volume's row, nobody knows the level and the term that hold for an item.
	hasTable := len(byCode)+len(byNumbers) > 0 && slices.ContainsFunc(m.rows[1:], func(r row) bool { return r.sheet.Volumes })
	for n := 1; n < len(m.rows) && hasTable; n++ {
		r := &m.rows[n]
		r.lacksVolume = !r.isVolume && r.volume == 0 && (r.namesVolume() || r.sheet.hasVolumeRows && r.value(fieldPageNumber) != "")
	}
}

// maxAlikeVolumes is more than an archive has fonds, each of which may have a volume with the same code.
const maxAlikeVolumes = 1000

// volumeWithCode returns the row that states a code, or the only one that has it in another spelling; else 0. Of several, the fonds decides.
func (m *matcher) volumeWithCode(r *row, code string, byCode map[string][]int32) int32 {
	var alike []int32
	all := byCode[looseCode(code)]
	for _, n := range all {
		switch v := &m.rows[n]; {
		case differ(r.fondsNumber(), v.fondsNumber()), len(all) > 1 && differ(r.value(fieldFonds), v.value(fieldFonds)):
		case typed.CodeKey(v.code()) == code: // a second is linked as a repeated code
			return n
		default:
			alike = append(alike, n)
		}
	}

	if len(alike) != 1 {
		return 0
	}
	return alike[0]
}
