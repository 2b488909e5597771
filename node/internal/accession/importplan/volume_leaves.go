package importplan

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// A cover, a list of contents and an end sheet are scanned, but have no page numbers. Only staff say how many of them a volume has: a
// surplus of scans does not show at which end it stands.

// maxNamedVolumes keeps the settings small enough for the sealed profile.
const maxNamedVolumes = 1000

func checkLeaves(s *nodepb.ImportSettings) error {
	named := map[string]bool{}
	for _, l := range s.GetLeaves() {
		name := typed.CodeKey(l.GetVolume())
		if named[name] || len(named) > maxNamedVolumes || l.GetVolume() != short(l.GetVolume()) || max(l.GetBefore(), l.GetAfter()) > typed.MaxLeaves {
			return invalid(message.New("import_plan.leaves", "n", strconv.Itoa(maxNamedVolumes), "want", strconv.Itoa(typed.MaxLeaves)))
		}
		named[name] = true
	}
	return nil
}

// statedLeaves are those of the settings, by the name of a volume. "" stands for all others.
type statedLeaves map[string]typed.Leaves

func newStatedLeaves(s *nodepb.ImportSettings) statedLeaves {
	all := statedLeaves{}
	for _, l := range s.GetLeaves() {
		all[typed.CodeKey(l.GetVolume())] = typed.Leaves{Before: int(l.GetBefore()), After: int(l.GetAfter())}
	}
	return all
}

// of returns the leaves of a volume with some names, and the name under which they are stated.
func (all statedLeaves) of(names ...string) (_ typed.Leaves, name string) {
	for _, name := range names {
		if l, ok := all[typed.CodeKey(name)]; ok && name != "" {
			return l, typed.CodeKey(name)
		}
	}
	return all[""], ""
}

// nameOf returns what the files of a volume are found by, which no other volume has.
func (m *matcher) nameOf(v *volume) string {
	return path.Join(strings.Split(m.volumeKey(&m.rows[v.items[0].row]), "\x00")...)
}

// setLeaves gives each volume its leaves. It returns an error if a name in the settings is that of no volume, or of several.
func (m *matcher) setLeaves() error {
	if len(m.leaves) == 0 {
		return nil
	}

	found := map[string]int{}
	for i := 1; i < len(m.volumes); i++ {
		v := &m.volumes[i]
		leaves, name := m.leaves.of(m.nameOf(v), m.rows[v.items[0].row].volumeCode())
		v.leaves, v.confirmed = leaves, name != ""
		found[name]++
	}
	for n := 1; n < len(m.rows); n++ {
		if r := &m.rows[n]; r.isVolume && !r.hasItems {
			_, name := m.leaves.of(r.code())
			found[name]++
		}
	}

	for _, l := range m.settings.GetLeaves() {
		if name := typed.CodeKey(l.GetVolume()); name != "" && found[name] != 1 {
			return invalid(message.New("import_plan.leaves_volume", "value", l.GetVolume(), "n", strconv.Itoa(found[name])))
		}
	}
	return nil
}

// pageScans are the numbers of the scans that are the first and the last page of a volume.
type pageScans struct{ first, last int32 }

func (p pageScans) page(scan int32) int32 { return scan - p.first + 1 }
func (p pageScans) has(scan int32) bool   { return p.first <= scan && scan <= p.last }

// pages returns the pages that some scans show.
func (p pageScans) pages(scans *numbers) *numbers {
	var all numbers
	for scan := p.first; scan <= p.last; scan++ {
		if scans.has(scan) {
			all.add(p.page(scan))
		}
	}
	return &all
}

// pageScansOf takes the leaves from the numbered scans. A leaf with a name, such as 封面.jpg, has no number among them.
func (v *volume) pageScansOf(scans *numbers) pageScans {
	before := max(int32(v.leaves.Before)-slices.Max(v.namedBefore[:sidecar]), 0)
	after := max(int32(v.leaves.After)-slices.Max(v.namedAfter[:sidecar]), 0)
	return pageScans{before + 1, scans.highest() - after}
}

// isLeafFile reports a file that is named as a cover, a list of contents or an end sheet.
func isLeafFile(file string) bool {
	names := delivery.Words(file)
	if len(names) == 0 {
		return false
	}
	name := names[len(names)-1]
	inFolder := len(names) > 1 && len(names[len(names)-2]) == 1 && isOwnName(names[len(names)-2][0])
	return inFolder || slices.ContainsFunc(name[max(len(name)-2, 0):], isOwnName) || name[0] == "0" || name[len(name)-1] == "0"
}

// differingPages returns the pages of a row's files if they are known and not as stated, and else 0. A count may leave out the leaves.
func (b *builder) differingPages(d *draft, stated int32) (int32, error) {
	files := func() ([]File, error) {
		var it Item
		err := readContent(b.writer, d.id, &it)
		return it.Files, err
	}
	pages, err := countPages(b.ctx, b.source, d.formats, stated, files)
	if err != nil || pages == 0 {
		return 0, err
	}

	unnumbered := int32(slices.Max(d.leafFiles[:]))
	if l, _ := b.leaves.of(d.code()); d.isVolume {
		unnumbered = cmp.Or(int32(l.Before+l.After), unnumbered)
	}
	if unnumbered == 0 {
		return pages, nil
	}
	if differing, err := countPages(b.ctx, b.source, d.formats, stated+unnumbered, files); err != nil || differing == 0 {
		return 0, err
	}
	return pages, nil
}
