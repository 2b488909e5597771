package importplan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// A plan keeps no text of a registered item in the clear. A problem says what has changed by the names of fields, and by the places of
// files in the item; see [RecordSeed] for the values.

// FileParam is the parameter of a problem's detail that has the place of a file in its registered item, from 1.
const FileParam = "file"

// judgeRegistered gives its state to a row whose item is in force.
func (b *builder) judgeRegistered(d *draft) error {
	list, err := b.listToCompare(d)
	if err != nil {
		return err
	}
	v := list.VersionsAt(d.known.Ordinal)
	change, causes, err := b.differences(d, v)
	if err != nil {
		return err
	}

	changed := len(causes) > 0 || v == nil && d.fingerprint != d.known.Fingerprint
	if changed && (v == nil || d.marked) { // the values of such a row may be classified
		d.note(KindChanged, joined(causes))
		return nil
	}
	if v != nil && !changed { // it counts under its own fonds, year and term, which the table may lack
		whole, _ := d.sheet.Item(int(d.entry))
		whole.Metadata = d.merged(v)
		d.fields = whole.Fields()
	}

	d.toCompare = d.files > 0 && !change.GetFiles() && (d.mayBeReplaced() || v != nil && slices.ContainsFunc(v.Files[:len(v.Files)-1], d.hasFiles))
	if changed {
		d.note(KindChanged, joined(causes))
		return list.seed.seal(d.problems[len(d.problems)-1], change)
	}

	if d.state, d.placed = Done, true; b.settings.GetAcceptPageDifferences() {
		return b.checkPages(d)
	}
	return nil
}

func joined(all []*message.Message) *message.Message {
	if len(all) == 0 {
		return nil
	}
	var whole error = all[0]
	for _, m := range all[1:] {
		whole = fmt.Errorf("%w; %w", whole, m)
	}
	return message.Of(whole)
}

// listToCompare returns the list that has a row's item, or nil if the row is as it was registered and the item is so too.
func (b *builder) listToCompare(d *draft) (*List, error) {
	record := d.known.Record
	revised, read := b.revised[record]
	if b.history == nil || d.fingerprint == d.known.Fingerprint && (!d.known.Revised || read && !revised[d.known.Ordinal]) {
		return nil, nil
	}

	list, err := b.history.List(record)
	if err == nil && !read {
		b.revised[record] = map[int]bool{}
		for i, v := range list.All() {
			if v.IsRevised() {
				b.revised[record][i+1] = true
			}
		}
	}
	return list, err
}

// differences compares a row and its files with the item as it is now. Without v it returns only what is in doubt about the row.
func (b *builder) differences(d *draft, v *itemlist.Versions) (change *nodepb.ImportChange, causes []*message.Message, _ error) {
	var fields []string
	for _, f := range d.faults { // release 0.4 may have guessed at the value
		fields = append(fields, f.Params["column"])
	}
	causes = b.doubts(d)
	if d.marked && d.known.Unasked {
		causes = append(causes, message.New("import_plan.now_marked"))
	}

	if v != nil {
		files, err := b.differingFiles(d, v)
		if err != nil {
			return nil, nil, err
		}
		change = changeOf(item.ID{Record: d.known.Record, Ordinal: d.known.Ordinal}, v, d.merged(v))
		for _, f := range slices.Concat(change.GetFields(), change.GetKept()) {
			fields = append(fields, f.GetName())
		}
		change.Fields = slices.DeleteFunc(change.Fields, followsFiles)
		change.Files, causes = len(files) > 0, append(causes, files...)
	}

	if fields = slices.Compact(slices.Sorted(slices.Values(fields))); len(fields) > 0 {
		causes = slices.Insert(causes, 0, message.New("import_plan.fields_differ", "value", short(strings.Join(fields, "、"))))
	}
	return change, causes, nil
}

// followsFiles reports the field that a scan changes, and no correction.
func followsFiles(f *nodepb.ImportFieldChange) bool { return f.GetName() == item.DigitisationElement }

// differingFields returns the names of those in which a row differs from an item of a list, as far as they tell items apart.
func differingFields(d *draft, was *item.Item, list *List) (fields []string) {
	now, then := valuesByName(d.metadata), valuesByName(elementsOf(was))
	for name := range then {
		if now[name] != then[name] {
			fields = append(fields, name)
		}
	}
	for name := range now {
		if _, had := then[name]; !had && (list.columns[name] || changesItem(name, d, was)) {
			fields = append(fields, name)
		}
	}
	return fields
}

// valuesByName has the elements that count for a fingerprint.
func valuesByName(metadata []intake.Element) map[string]sum {
	values := map[string]sum{}
	for _, e := range metadata {
		id := identity{fileIdentity: fileIdentity{all: values[e.Name]}}
		if id.addElement(e.Name, e.Value); id.all != (sum{}) {
			values[e.Name] = id.all
		}
	}
	return values
}

// changesItem reports whether a column that the item's record lacks would have it found, kept or shown otherwise.
func changesItem(column string, d *draft, was *item.Item) bool {
	fonds, year, retention := GroupOf(was)
	switch now := groupKeyOf(&d.fields); column {
	case fieldFonds:
		return now.fonds != fonds
	case fieldYear:
		return now.year != year
	case fieldRetention:
		return now.retention != retention
	case "日期": // release 0.4 read some types of columns as empty
		return d.known.Unverified
	case "开放利用意见":
		return d.fields.Opening != was.Opening
	case "密级", "商业秘密":
		return d.fields.Restricted != was.Restricted
	}
	return column == fieldCode || column == fieldTitle || column == item.SharedPagesElement || column == item.DigitisationElement
}

// fileCount counts some files of a registered item, and has the place of the first.
type fileCount struct{ n, first int }

func (c *fileCount) add(index int) {
	if c.n++; c.n == 1 {
		c.first = index + 1
	}
}

// differingFiles looks for the files of a registered item in the source. The plan has only the sums of the row's files.
func (b *builder) differingFiles(d *draft, v *itemlist.Versions) (changes []*message.Message, _ error) {
	if d.keepsFiles(v) {
		return nil, nil
	}

	newest := v.NewestFiles()
	var absent, elsewhere, resized fileCount
	for i, old := range newest {
		f, err := b.source.Open(b.ctx, old.Path)
		if b.endsBuild(err) {
			return nil, err
		} else if err != nil {
			absent.add(i)
			continue
		}

		if !slices.Contains(b.find(old.Path).rows, int32(d.id)) {
			elsewhere.add(i)
		} else if f.Size() != old.SizeBytes {
			resized.add(i)
		}
		f.Close()
	}

	added := int(d.files) - (len(newest) - absent.n - elsewhere.n)
	if absent.n == len(newest) && added == absent.n && sizeOf(newest) == d.sizeBytes {
		return []*message.Message{message.New("import_plan.files_moved")}, nil
	}
	if c := resized; c.n > 0 {
		changes = append(changes, message.New("import_plan.files_resized", "n", strconv.Itoa(c.n), "file", strconv.Itoa(c.first)))
	}
	if c := elsewhere; c.n > 0 {
		changes = append(changes, message.New("import_plan.files_elsewhere", "n", strconv.Itoa(c.n), "file", strconv.Itoa(c.first)))
	}
	if c := absent; c.n > 0 {
		changes = append(changes, message.New("import_plan.files_absent", "n", strconv.Itoa(c.n), "file", strconv.Itoa(c.first)))
	}
	if added > 0 {
		changes = append(changes, message.New("import_plan.files_added", "n", strconv.Itoa(added)))
	}
	return changes, nil
}

// mayBeReplaced reports whether the times of a registered item's files call for a comparison of their content.
func (d *draft) mayBeReplaced() bool {
	return d.modNanos > d.known.At.UnixNano() || d.known.Times != 0 && d.known.Times != d.identity.times
}
