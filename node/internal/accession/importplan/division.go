package importplan

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"dengbei/node/internal/host/clip"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// division puts items into records of bounded size, by fonds, year and retention term.
type division struct {
	most    *nodepb.ImportCount
	groups  map[groupKey]*group
	batches []*batch // the ID of each is its place from 1
}

type groupKey struct {
	fonds, retention string
	year             int
}

type group struct {
	*nodepb.ImportGroup
	open       *batch            // takes the next item
	registered map[string]*batch // by record
}

// batch is a record, planned or registered.
type batch struct {
	id             int
	group          *group
	count          nodepb.ImportCount
	catalogueBytes int
	waits, exists  bool
}

func newGroupKey(fonds, code string, year int, retention string) groupKey {
	printable := func(s string) string {
		return strings.Join(strings.FieldsFunc(clip.Bytes(s, 100), unicode.IsControl), "")
	}
	key := groupKey{printable(fonds), printable(retention), year}
	if key.fonds == "" {
		key.fonds = item.FondsInCode(code, year)
	}
	return key
}

func groupKeyOf(f *delivery.Fields) groupKey {
	return newGroupKey(f.Fonds, f.Code, f.Year, cmp.Or(f.EventTerm, f.Retention.String()))
}

func (d *division) group(f *delivery.Fields) *group {
	key := groupKeyOf(f)
	g := d.groups[key]
	if g == nil {
		g = &group{registered: map[string]*batch{}}
		g.ImportGroup = &nodepb.ImportGroup{Fonds: key.fonds, Year: uint32(key.year), Retention: key.retention, Count: &nodepb.ImportCount{}}
		d.groups[key] = g
	}
	return g
}

// place returns the record of an item: the registered one with a number, that of the items which it comes in with, or else one that has room.
func (d *division) place(it *draft, record string, count, room *nodepb.ImportCount, catalogueBytes int) *batch {
	g := d.group(&it.fields)
	b := g.registered[record]
	if it.beside != nil {
		b = it.beside.in
	}
	if b == nil && record == "" && g.open != nil && g.open.count.Items+room.Items <= d.most.Items && g.open.count.Files+room.Files <= d.most.Files &&
		g.open.count.SizeBytes+room.SizeBytes <= d.most.SizeBytes && g.open.catalogueBytes+catalogueBytes <= maxCatalogueBytes {
		b = g.open
	}
	if b == nil {
		b = &batch{id: len(d.batches) + 1, group: g, exists: record != ""}
		if d.batches = append(d.batches, b); b.exists {
			g.registered[record] = b
		} else {
			g.open = b
		}
	}
	if b.exists {
		g.RegisteredItems++
	}
	add(&b.count, count, 1)
	add(g.Count, count, 1)
	b.catalogueBytes += catalogueBytes
	return b
}

// save stores the records, and adds them to a summary. Planned ones are numbered on from the registered ones of their group.
func (d *division) save(w *writer, s summary) error {
	for _, g := range d.groups {
		g.Records, s.Groups = uint64(len(g.registered)), append(s.Groups, g.ImportGroup)
		for record := range g.registered {
			if err := w.addRecord(s, record); err != nil {
				return err
			}
		}
	}
	slices.SortFunc(s.Groups, compareGroups)
	s.Groups = s.Groups[:min(len(s.Groups), maxGroups)]
	for _, b := range d.batches {
		if !b.exists {
			b.group.Records++
			s.WorkingBytes = max(s.WorkingBytes, b.count.SizeBytes+int64(b.catalogueBytes)+int64(b.count.Files+b.count.Items)*intake.BlockBytes)
		}
		if b.waits {
			s.WaitingRecords++
		}
		if err := w.exec("INSERT INTO batch VALUES (?, ?, ?, ?, ?)", b.id, b.group.Fonds, b.group.Year, b.group.Retention, b.group.Records); err != nil {
			return err
		}
	}
	return nil
}
