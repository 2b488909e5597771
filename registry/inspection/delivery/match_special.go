package delivery

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// joined makes a key of parts; "" if one is empty.
func joined(parts ...string) string {
	if slices.Contains(parts, "") {
		return ""
	}
	return strings.Join(parts, "-")
}

// keyOf returns the key that some elements of a row make.
func keyOf(elements ...string) func(*row) string {
	return func(r *row) string {
		parts := make([]string, len(elements))
		for i, element := range elements {
			parts[i] = r.Value(element)
		}
		return joined(parts...)
	}
}

// looseKey is equal for keys that differ only in signs and leading zeros.
func looseKey(s string) string { return strings.Join(wordsOf(s).loose, "-") }

func (r *row) number() string {
	n := cmp.Or(r.Value(table.ItemNumber), r.Value(table.Sequence))
	if n == "" && r.Section != nil { // one column numbers the classes and what is in them
		return r.Value("类号")
	}
	return n
}

// class returns the class of a row in a personnel file, from its columns or from the line above it.
func (r *row) class() table.Section {
	if r.Section != nil {
		return *r.Section
	}
	return table.Section{Number: cmp.Or(r.Value("类号"), r.Value("类别")), Name: r.Value("类别")}
}

func (r *row) classNumber() string {
	number := r.class().Number
	if n, ok := typed.ParseOrdinal(number); ok {
		return strconv.Itoa(n)
	}
	return number
}

func withoutFiles(rows []*row) []*row {
	return slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return len(r.files) > 0 })
}

// byIdentifier serves the rows of special catalogues by the numbers of their kind, the most exact first. It returns the rows that have no such
// number that files are named by: a shorter key must not give a row whose file is missing another one.
func (m *matcher) byIdentifier(folder string, rows []*row) []*row {
	special := slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return r.sheet.special == table.NotSpecial })
	keys := []func(*row) string{
		keyOf("组号", "照片号"), keyOf(elementVolume, "照片号"), keyOf("照片号"), keyOf("底片号"),
		keyOf("图别", "图号"), keyOf("图号", "版本"), keyOf("图号"), keyOf("编号"), keyOf("凭证号"),
		func(r *row) string { return joined(r.Value("载体编号"), r.number()) }, keyOf("载体编号"),
		func(r *row) string { return joined(r.classNumber(), r.class().Name, r.number()) },
		func(r *row) string { return joined(r.class().Number, r.class().Name, r.number()) },
		func(r *row) string { return joined(r.class().Name, r.number()) },
		func(r *row) string { return joined(r.classNumber(), r.number()) },
		func(r *row) string { return joined(r.class().Number, r.number()) },
		keyOf("类号"), keyOf(table.Sequence),
	}
	var ofPersons []func(*row) string
	for _, key := range append(slices.Clip(keys), keyOf(table.Title), (*row).number) {
		ofPersons = append(ofPersons, func(r *row) string {
			if len(r.catalogue.sheets) > 1 { // a sheet for each person
				return joined(cmp.Or(r.Value("姓名"), r.sheet.name), key(r))
			}
			return joined(r.Value("姓名"), key(r))
		})
	}
	m.identifiers = true
	defer func() { m.identifiers = false }()
	keyed := map[*row]bool{}
	for _, key := range slices.Concat(ofPersons, keys) {
		// A key that several rows have, or a bare number beside another, does not say which row a file belongs to.
		count := map[string]int{}
		for _, r := range special {
			count[key(r)]++
		}
		open := slices.DeleteFunc(withoutFiles(special), func(r *row) bool {
			k := key(r)
			return k == "" || count[k] > 1 || strings.Trim(k, "0123456789") == "" && (keyed[r] || k != cmp.Or(r.Value("照片号"), r.Value("图号"), r.Value("编号"), r.Value("凭证号")))
		})
		if m.byKey(folder, open, key, false) {
			for _, r := range open {
				keyed[r], r.identified = true, len(r.files) > 0
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(rows), func(r *row) bool { return keyed[r] })
}

// byTitle serves the rows of special catalogues that are left, if files have their titles behind a number or alone.
func (m *matcher) byTitle(folder string, rows []*row) {
	rows = slices.DeleteFunc(withoutFiles(rows), func(r *row) bool { return r.sheet.special == table.NotSpecial })
	m.byKey(folder, rows, func(r *row) string { return joined(r.number(), r.Value(table.Title)) }, false)
	m.byKey(folder, withoutFiles(rows), keyOf(table.Title), false)
}

// volumeForms are the parts that the folder of a volume is named by, the most exact first.
var volumeForms = [][]string{
	{table.Code}, {table.Fonds, "目录号", elementVolume}, {table.Fonds, table.Year, table.Retention, elementVolume}, {table.Fonds, table.Year, elementVolume},
	{table.Year, "类别", elementVolume}, {table.Year, table.Retention, elementVolume}, {"目录号", elementVolume}, {"类别", elementVolume},
	{table.Year, elementVolume}, {table.Fonds, elementVolume}, {elementVolume},
}

// nameVolumes finds for the rows that have a 案卷号 but no code how paths name their volume. The 案卷目录 supplies the parts that they lack.
func (m *matcher) nameVolumes(all []*row) {
	var rows []*row
	described := map[string]*row{} // nil if several volumes have the number
	for _, r := range all {
		number := looseKey(r.Value(elementVolume))
		if number != "" && r.Value(table.Code)+r.Value(table.VolumeCode)+r.Value(table.FileName) == "" {
			rows = append(rows, r)
		}
		if _, again := described[number]; r.sheet.volumes && again {
			described[number] = nil
		} else if r.sheet.volumes {
			described[number] = r
		}
	}
	var keys []func(*row) string
	for _, form := range volumeForms {
		keys = append(keys, func(r *row) string {
			own := keyOf(form...)(r)
			if v := described[looseKey(r.Value(elementVolume))]; own == "" && v != nil {
				return keyOf(form...)(v)
			}
			return own
		})
	}
	for _, around := range [][2]string{{"第", "卷"}, {"第", "册"}, {"卷"}, {"案卷"}} {
		keys = slices.Insert(keys, len(keys)-1, func(r *row) string { return around[0] + r.Value(elementVolume) + around[1] })
	}
	for _, key := range keys {
		if len(m.filesOf(rows, key)) > 0 {
			for _, r := range rows {
				r.volume = key(r)
			}
			return
		}
	}
}

// filesOf returns the files without a row that the keys of rows lead to, by [looseKey]. It gives them to no row.
func (m *matcher) filesOf(rows []*row, key func(*row) string) map[string][]int {
	var probes []*row
	seen, files := map[string]bool{"": true}, map[string][]int{}
	for _, r := range rows {
		if k := looseKey(key(r)); !seen[k] {
			seen[k], probes = true, append(probes, &row{catalogue: r.catalogue, volume: k})
		}
	}
	m.byCode(probes, volumeKey)
	for _, p := range probes {
		for _, i := range p.files {
			m.listed[i], files[p.volume] = false, p.files
		}
	}
	return files
}

func volumeKey(r *row) string { return r.volume }

// byVolume serves the rows that nameVolumes has named: by their number in the volume, or with the whole volume if it has no other row or is
// one document.
func (m *matcher) byVolume() {
	var items, whole []*row
	count := map[string]int{}
	for _, r := range m.rows {
		count[r.volume]++
	}
	shared := slices.ContainsFunc(m.rows, func(r *row) bool { return r.volume != "" && count[r.volume] > 1 })
	for _, r := range withoutFiles(m.rows) {
		switch {
		case r.volume == "" || r.paged:
		case r.sheet.volumes && count[r.volume] == 1, r.sheet.special != table.NotSpecial && !shared:
			whole = append(whole, r)
		case r.Value("照片号") == "":
			items = append(items, r)
		}
	}
	m.byCode(whole, volumeKey)
	files := m.filesOf(items, volumeKey)
	m.byKey("", items, func(r *row) string { return joined(r.volume, r.number()) }, false)
	for _, r := range items {
		key := looseKey(r.volume)
		isPart := func(i int) bool { return looseKey(withoutExtension(path.Base(m.files[i].Path))) != key }
		if strings.Contains(key, "-") && len(files[key]) <= maxFormats && !slices.ContainsFunc(files[key], isPart) {
			for _, i := range files[key] {
				m.take(r, i)
			}
		}
	}
}
