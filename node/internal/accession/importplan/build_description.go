package importplan

import (
	"regexp"
	"slices"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// keptPrefix stands before the name of a cell that is kept as it is written, and does not count as its field.
const keptPrefix = "原表"

func named(name string) func(intake.Element) bool {
	return func(e intake.Element) bool { return e.Name == name }
}

// describe gives a draft its description, with all that follows from its volume and its files.
func (b *builder) describe(d *draft) {
	it, faults := d.sheet.Item(int(d.entry))
	if d.own, d.faults = it, faults; d.isVolume && !slices.ContainsFunc(it.Metadata, named(fieldAggregation)) {
		it.Metadata = append(it.Metadata, intake.Element{Name: fieldAggregation, Value: volumeAggregation})
	}
	if at := slices.IndexFunc(it.Metadata, named(fieldAggregation)); at >= 0 && d.isVolume && b.isWithoutFiles(d.row) {
		it.Metadata[at].Name = keptPrefix + fieldAggregation // an item list takes a volume without files for a mere heading
	}
	b.inherit(d.row, &it)
	d.inheritLabel(&it)
	d.setMadeCode(&it)
	d.keepVagueDate(&it)

	d.setDescription(slices.Concat(it.Metadata, b.fileMarks(d), b.pageMarks(d.row)))
	if groupKeyOf(&d.fields).fonds != "" {
		return
	}
	if fonds := b.fondsOfVolume(d.row, d.fields.Year); fonds != "" {
		d.setDescription(append(d.metadata, intake.Element{Name: fieldFonds, Value: fonds}))
	}
}

// setDescription also sets what follows from it.
func (d *draft) setDescription(metadata []intake.Element) {
	d.metadata = metadata
	d.own.Metadata = metadata
	d.fields = d.own.Fields()

	id := identity{fileIdentity: d.identity}
	for _, e := range metadata {
		id.addElement(e.Name, e.Value)
	}
	d.fingerprint, d.ownKey = Fingerprint(id.all), id.key(d.fields.Code)
}

// inherit adds the cells of a row's volume.
func (b *builder) inherit(r *row, it *delivery.Item) {
	volume := &b.rows[r.volume]
	if r.volume == 0 || b.isClassified(volume) {
		return
	}

	of, _ := volume.sheet.Item(int(volume.entry))
	own, shared := it.Fields(), of.Fields()
	inherits := map[string]bool{
		fieldFonds: own.Fonds == "", fieldYear: own.Year == 0 && shared.Year != 0, fieldRetention: own.Retention == 0 && shared.Retention != 0,
	}
	for _, e := range of.Metadata {
		if inherits[e.Name] {
			it.Metadata = append(it.Metadata, e)
		}
		if e.Name != fieldAggregation {
			it.Metadata = append(it.Metadata, intake.Element{Name: volumePrefix + e.Name, Value: e.Value})
		}
	}
}

// fileMarks returns the elements that say that an item shares its files, or has none.
func (b *builder) fileMarks(d *draft) []intake.Element {
	switch {
	case d.sheet.isExported():
		return b.exportedMarks(d.row)
	case d.shares:
		return []intake.Element{b.sharedPages(d.row, int32(d.id))}
	case b.isWithoutFiles(d.row):
		return []intake.Element{{Name: item.DigitisationElement, Value: item.NotDigitised}}
	}
	return nil
}

// setMadeCode puts it in the place of any other code, which is kept under its heading.
func (r *row) setMadeCode(it *delivery.Item) {
	code := r.madeCode()
	if !r.sheet.filingNumbers && (code == "" || code == typed.Code(r.statedCode())) {
		return
	}

	for i := range it.Metadata {
		if e := &it.Metadata[i]; e.Name == fieldCode && r.sheet.filingNumbers {
			e.Name = keptPrefix + filingHeading
		} else if e.Name == fieldCode {
			e.Name = keptPrefix + fieldCode
		}
	}
	if code != "" {
		it.Metadata = slices.Insert(it.Metadata, 0, intake.Element{Name: fieldCode, Value: code})
	}
}

var (
	exactDate  = regexp.MustCompile(`^[-0-9./:年月日]*$`)                                                            // if it is not read, it is mistyped or ambiguous
	openDate   = regexp.MustCompile(`^(?:[0-9]{1,2}月(?:[0-9]{1,2}日)?|[12][0-9]{3}年?[-/](?:1[89]|20)[0-9]{2}年?)$`) // it has no year, or two
	partOfYear = regexp.MustCompile(`^([^年]+)年(?:[0-9一二三四五六七八九十正腊?×Xx*某]{1,2}月份?)?(?:[春夏秋冬季天初中末底上下旬半年间]+|第?[一二三四1-4]季度|[?×Xx*某]+日)?$`)
)

// keepVagueDate keeps a date such as 1958年春 or 无日期 as it is written. It is no fault if the year is known, which is all that a term needs.
func (d *draft) keepVagueDate(it *delivery.Item) {
	d.faults = slices.DeleteFunc(d.faults, func(f delivery.Fault) bool {
		date := typed.Compact(f.Params["value"])
		at := slices.Index(it.Metadata, intake.Element{Name: fieldDate, Value: f.Params["value"]})
		if f.Code != "cell_value" || f.Params["column"] != fieldDate || at < 0 || exactDate.MatchString(date) && !openDate.MatchString(date) {
			return false
		}

		if it.Fields().Year == 0 {
			year, ok := typed.ParseYear(partOfYear.ReplaceAllString(date, "$1"))
			if !ok {
				return false
			}
			it.Metadata = append(it.Metadata, intake.Element{Name: fieldYear, Value: itoa(int32(year))})
		}
		it.Metadata[at].Name = keptPrefix + fieldDate

		// The inspection will take the date from there.
		if start, ok := typed.ParseDate(d.value("起止日期")); ok && !slices.ContainsFunc(it.Metadata, named(fieldDate)) {
			it.Metadata = append(it.Metadata, intake.Element{Name: fieldDate, Value: start.String()})
		}
		return true
	})
}
