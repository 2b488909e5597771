package importplan

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// A row that gets a code now had another key before: in releases up to 0.5, or under other settings. Registrations, exclusions and answers
// are sealed under that key, so it is looked up too.

// lookUp gives a described row its key and its standing.
func (b *builder) lookUp(d *draft) error {
	if !b.hasKey(d) {
		return nil
	}
	if !d.isNew {
		if err := b.lookUpOwn(d); err != nil {
			return err
		}
	}
	if !d.known.isMentioned() {
		if err := b.lookUpFormer(d); err != nil {
			return err
		}
	}
	if d.keyTaken != nil {
		return nil
	}

	key := cmp.Or(d.known.Key, d.ownKey)
	if d.key = key[:]; d.known.Standing != New {
		b.seen[key] = true
	}
	return nil
}

func (b *builder) hasKey(d *draft) bool {
	return d.fields.Code != "" || d.files > 0 || b.isWithoutFiles(d.row)
}

// lookUpOwn asks for the key of a draft's description, and does not take another item for it.
func (b *builder) lookUpOwn(d *draft) (err error) {
	if d.known, err = b.registered.Lookup(d.ownKey, d.fields.Code); err != nil || d.known.Fingerprint == d.fingerprint {
		return err
	}
	v, err := b.versionsOf(d)
	if v == nil {
		return err
	}

	other, err := b.isOther(d, v)
	if other {
		id := item.ID{Record: d.known.Record, Ordinal: d.known.Ordinal}
		d.known, d.keyTaken = Known{}, message.New("import_plan.key_taken", "item", id.String())
	}
	return err
}

// versionsOf returns those of a row's registered item, or nil.
func (b *builder) versionsOf(d *draft) (*itemlist.Versions, error) {
	if b.history == nil || d.known.Standing != Imported {
		return nil, nil
	}
	list, err := b.history.List(d.known.Record)
	return list.VersionsAt(d.known.Ordinal), err
}

// isOther reports whether the item under a row's key is not the row's.
func (b *builder) isOther(d *draft, v *itemlist.Versions) (bool, error) {
	sameFiles := d.files > 0 && d.hasFilesOf(v)
	if d.isOfOtherFonds(v) && item.FondsInCode(d.fields.Code, d.fields.Year) != groupKeyOf(&d.fields).fonds {
		if !sameFiles || len(v.First.Files) == 0 {
			return true, nil
		}
		alike, err := b.history.Alike(File{v.First.Files[0].Path, v.First.Files[0].SizeBytes}.trait())
		corrected := func(c Registration) bool {
			return c.SameSource && c.Record == d.known.Record && c.Ordinal == d.known.Ordinal
		}
		return !slices.ContainsFunc(alike, corrected), err
	}

	// Another series may have the same numbers or paths, which the catalogue has never called a code.
	sameTitle := d.fields.Title == v.First.Title || d.fields.Title == v.Now.Title
	switch {
	case sameFiles:
		return false, nil
	case d.fields.Code == d.itemCode():
		return b.proposesCode(d.row) && !sameTitle && d.files > 0 && len(v.First.Files) > 0, nil
	}
	return (!sameTitle || d.fields.Code != "") && slices.ContainsFunc(v.First.Metadata, func(e item.Element) bool {
		isPart := slices.Contains([]string{fieldList, fieldYear, fieldVolume, fieldVolumeCode, fieldItemNumber}, e.Name)
		at := slices.IndexFunc(d.metadata, named(e.Name))
		return isPart && at >= 0 && differ(e.Value, d.metadata[at].Value)
	}), nil
}

// isOfOtherFonds reports whether a row states a fonds, and the item has always had another.
func (d *draft) isOfOtherFonds(v *itemlist.Versions) bool {
	first, _, _ := GroupOf(v.First)
	now, _, _ := GroupOf(v.Now)
	own := groupKeyOf(&d.fields).fonds
	return differ(own, first) && differ(own, now)
}

// hasOwnFilesIn reports whether the very files of a row are registered, as they are after its fonds was corrected in the catalogue.
func (d *draft) hasOwnFilesIn(c Registration, list *List) bool {
	return c.SameSource && d.files > 0 && d.hasFilesOf(list.VersionsAt(c.Ordinal))
}

func (b *builder) proposesCode(r *row) bool {
	return !b.setsCodes() && (r.madeCode() != "" || r.sheet.filingNumbers)
}

func (b *builder) lookUpFormer(d *draft) error {
	if d.madeCode() == "" && d.statedCode() != "" || d.sheet.isExported() {
		return nil
	}
	former := &draft{row: d.row, id: d.id, own: d.own}
	if former.setDescription(b.formerDescription(d)); former.ownKey == d.ownKey || !b.hasKey(former) {
		return nil
	}
	if err := b.lookUpOwn(former); err != nil || !former.known.isMentioned() {
		return err
	}

	switch known := former.known; {
	case known.Standing != New && known.Standing != Cleared:
		d.ownKey = former.ownKey
	case known.isLost(), former.fields.Restricted == d.fields.Restricted && former.fields.TradeSecret == d.fields.TradeSecret:
		d.setDescription(former.metadata) // it comes in under the key that has its answers and corrections
	default:
		return nil
	}
	d.known, d.keyTaken = former.known, nil
	return nil
}

// formerDescription returns that of a row without a made code, and with its headings and its volume as release 0.5 read them.
func (b *builder) formerDescription(d *draft) []intake.Element {
	it, faults := d.sheet.Item(int(d.entry))
	e := d.sheet.Entry(int(d.entry))
	for column, c := range e.Columns[:min(len(e.Columns), len(e.Cells))] {
		if c.Element != fieldPageNumber && c.Element != fieldOpening || laterHeadings[typed.Heading(c.Heading)] == "" || isMapped(b.settings, c.Heading) {
			continue
		}
		if at := slices.IndexFunc(it.Metadata, named(c.Element)); at >= 0 {
			it.Metadata[at] = intake.Element{Name: c.Heading, Value: strings.TrimSpace(e.Cells[column])}
		}
	}

	if d.volume != 0 && b.rows[d.volume].sheet.Volumes {
		b.inherit(d.row, &it)
	}
	(&draft{row: d.row, faults: faults}).keepVagueDate(&it)
	return slices.Concat(it.Metadata, b.fileMarks(d), b.pageMarks(d.row))
}

// keepRegisteredCode gives the row of a registered item that item's code, or none. A code that is only proposed changes no item.
func (b *builder) keepRegisteredCode(d *draft) error {
	if !b.proposesCode(d.row) || d.known.Standing != Imported || d.fingerprint == d.known.Fingerprint {
		return nil
	}
	v, err := b.versionsOf(d)
	if err != nil {
		return err
	}

	metadata := slices.DeleteFunc(d.metadata, named(fieldCode))
	if v != nil && v.Now.Code != "" {
		isCode := func(e intake.Element) bool { return e.Name == keptPrefix+filingHeading && e.Value == v.Now.Code }
		metadata = append(slices.DeleteFunc(metadata, isCode), intake.Element{Name: fieldCode, Value: v.Now.Code})
	}
	d.setDescription(metadata)
	return nil
}
