package importplan

import (
	"cmp"
	"slices"
	"strconv"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// volumePrefix stands before the name of each element that an item has from the row of its volume.
const volumePrefix = "案卷级"

const insertItem = "INSERT INTO item VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"

// draft is an item before it is stored.
type draft struct {
	*row
	id          int64
	own         delivery.Item    // as its sheet has read it
	ownKey      Key              // of its description
	keyTaken    *message.Message // another item is registered under that
	metadata    []intake.Element
	faults      []delivery.Fault
	fields      delivery.Fields
	key         []byte // nil if it has none, or must not be known by it
	fingerprint Fingerprint
	known       Known

	state    State
	placed   bool // it has a record in the plan
	problems []*nodepb.ImportProblem
	accepted []*nodepb.ImportProblem

	toCompare bool // see [Plan.Newer]

	// Of items that must be in one record:
	together *nodepb.ImportCount // in the first: the room for all
	beside   *draft              // in the others: the first
	in       *batch
}

func (d *draft) note(kind string, detail *message.Message) {
	if detail == nil {
		d.problems = append(d.problems, NewProblem(kind, "", nil))
	} else {
		d.problems = append(d.problems, NewProblem(kind, "", detail))
	}
}

func (d *draft) number(field string) (int64, bool) {
	at := slices.IndexFunc(d.metadata, func(e intake.Element) bool { return e.Name == field })
	if at < 0 {
		return 0, false
	}
	n, err := strconv.ParseInt(d.metadata[at].Value, 10, 64)
	return n, err == nil && n > 0
}

// isPartOfItems reports a volume that has no files of its own, and is registered as a part of its items' metadata.
func (b *builder) isPartOfItems(r *row) bool { return r.hasItems && r.files == 0 && !b.isClassified(r) }

func (b *builder) addItem(n int64) error {
	r := &b.rows[n]
	if b.isPartOfItems(r) || r.added {
		return nil
	}
	if r.shares && r.sheet.isExported() {
		return b.addTogether(b.sharingWith(int32(n)), int32(n))
	}
	if v := &b.volumes[r.inVolume]; r.shares || v.isUnchecked() {
		return b.addTogether(v, int32(n))
	}

	d, err := b.judged(n)
	if err != nil {
		return err
	}
	return b.addJudged(d)
}

func (b *builder) judged(n int64) (*draft, error) {
	d, err := b.draft(n)
	if err != nil {
		return nil, err
	}
	if err := b.recognise(d); err != nil {
		return nil, err
	}
	if err := b.keepRegisteredCode(d); err != nil {
		return nil, err
	}
	if d.known.Standing == Imported { // the item keeps what the table has no column for
		d.faults = slices.DeleteFunc(d.faults, func(f delivery.Fault) bool { return f.Params["column"] == fieldTitle && !d.hasColumn(fieldTitle) })
	}
	if err := b.judge(d); err != nil {
		return nil, err
	}
	return d, b.noteChange(d)
}

func (b *builder) addJudged(d *draft) error {
	count := &nodepb.ImportCount{Rows: d.lines(), Items: 1, Files: uint64(d.files - d.borrowedFiles), SizeBytes: d.sizeBytes - d.borrowedBytes}
	if volume := &b.rows[d.volume]; d.volume != 0 && b.isPartOfItems(volume) && !volume.counted {
		count.Rows, volume.counted = count.Rows+volume.lines(), true
	}
	if d.placed && d.state != Done && isDue(&d.fields) {
		b.summary.Readings.DueItems++
	}
	b.noteUnchecked(d)
	if err := b.storeUnchecked(d); err != nil {
		return err
	}

	b.summary.Sums.Total.Items++
	add(b.summary.of(d.state), count, 1)
	return b.store(d, count)
}

// unfit returns why a row's volume keeps it out, or nil.
func (b *builder) unfit(r *row) *message.Message {
	if r.lacksVolume {
		return message.New("import_plan.volume_no_row")
	}
	return b.volumes[r.inVolume].unfit
}

// isWithoutFiles reports a row that is to be registered as not digitised. One that names a file has lost it, and a file of
// its volume that no row has may be its own.
func (b *builder) isWithoutFiles(r *row) bool {
	if r.sheet.isExported() {
		return len(r.sheet.Files[r.entry]) == 0 && r.rival == 0
	}
	if v := &b.volumes[r.inVolume]; v.hasUnknownFiles && v.isStated() {
		return false
	}
	return b.settings.GetWithoutFiles() && r.files == 0 && !r.blocked && r.rival == 0 && r.value(fieldFileName) == "" && b.unfit(r) == nil
}

// draft reads a row, and looks it up.
func (b *builder) draft(n int64) (*draft, error) {
	d := &draft{row: &b.rows[n], id: n}
	b.describe(d)
	return d, b.lookUp(d)
}

// judge gives an item its state and its problems.
func (b *builder) judge(d *draft) error {
	d.state = SetAside
	switch standing := d.known.Standing; {
	case !b.isClassified(d.row) && len(d.known.Problems) > 0:
		if d.problems = d.known.Problems; standing == Confirmed {
			d.state, d.fingerprint = Classified, Fingerprint{}
		}
	case b.isClassified(d.row) || standing == Confirmed:
		d.state, d.key, d.fingerprint = Classified, nil, Fingerprint{}
		d.problems = b.classifiedProblems(d)
	case standing == Ended:
		d.note(KindAfterDeletion, nil)
	case d.keyTaken != nil:
		d.note(KindAlreadyRegistered, d.keyTaken)
	case standing != Imported:
		return b.judgeNew(d)
	case d.repeated && int64(d.rival) < d.id:
		b.noteRival(d)
	case b.unfit(d.row) != nil:
		d.note(KindChanged, b.unfit(d.row))
	case len(b.misread(d.row)) > 0:
		d.note(KindChanged, b.misread(d.row)[0])
	case d.files == 0 && !b.isWithoutFiles(d.row) && d.fingerprint != d.known.Fingerprint:
		d.state = Missing
		d.note(KindGone, nil)
	default:
		if err := b.stateLackingLabel(d); err != nil {
			return err
		}
		return b.judgeRegistered(d)
	}
	return nil
}

func (b *builder) noteRival(d *draft) {
	rival := &b.rows[d.rival]
	if line := strconv.Itoa(rival.line()); d.repeated && differ(b.part(d.row, fieldFonds), b.part(rival, fieldFonds)) {
		d.note(KindRepeatedCode, message.New("import_plan.same_code_other_fonds", "n", line, "value", rival.sheet.place()))
	} else if d.repeated {
		d.note(KindRepeatedCode, message.New("import_plan.same_code", "n", line, "value", rival.sheet.place()))
	} else {
		d.note(KindSharedFile, message.New("import_plan.same_file", "n", line, "value", rival.sheet.place()))
	}
}

// maxNamesListed is how many of the names in one cell that lead to no file are listed.
const maxNamesListed = 20

func (b *builder) judgeNew(d *draft) error {
	var misread []*message.Message
	if !d.known.isLost() { // that comes back only as it was registered
		misread = b.misread(d.row)
	}
	for _, why := range slices.Concat(misread, b.badValues(d)) {
		d.note(KindBadValue, why)
	}
	if b.setsCodes() && d.itemCode() == "" && !d.hasItems && !d.sheet.isExported() {
		d.note(KindBadValue, message.New("import_plan.code_part", "value", b.settings.GetCodeFrom()))
	}
	if why := b.unconfirmed(d); why != nil {
		d.note(KindUnchecked, why)
		return nil
	}
	if why := b.unfit(d.row); why != nil {
		d.note(KindVolume, why)
		return nil
	}

	missing := b.missingExported(d.row)
	if b.hasNames(d.row) {
		missing = b.names.missing(d.row)
	}
	for _, name := range missing[:min(len(missing), maxNamesListed)] {
		d.note(KindNoFiles, message.New("import_plan.not_found", "value", short(name)))
	}
	stated, hasSize := d.number(fieldFileSize)
	switch {
	case d.rival != 0:
		b.noteRival(d)
	case b.isWithoutFiles(d.row):
	case d.files == 0 && !d.blocked:
		if d.state = Missing; len(missing) == 0 {
			d.note(KindNoFiles, b.whyNoFiles(d.row))
		}
	case d.files > maxItemFiles || d.pathBytes >= maxCatalogueBytes:
		d.note(KindBadFile, message.New("import_plan.many_files", "n", strconv.Itoa(min(int(d.files)-1, maxItemFiles))))
	case d.blocked || len(missing) > 0, d.sheet.isExported():
	case hasSize && d.files == 1 && d.value(fieldFileName) != "" && stated != d.sizeBytes:
		d.note(KindBadValue, message.New("import_plan.size", "want", strconv.FormatInt(stated, 10), "n", strconv.FormatInt(d.sizeBytes, 10)))
	default:
		if err := b.checkPages(d); err != nil {
			return err
		}
	}
	if d.blocked || len(d.problems) > 0 { // an officer is asked once it is repaired
		return nil
	}

	hadLevel, err := b.hadLevel(d)
	if err != nil {
		return err
	}
	d.placed = true
	switch cleared := d.known.Standing == Cleared && (d.known.Fingerprint == d.fingerprint || d.known.Fingerprint == Fingerprint{}); {
	case !cleared && d.marked:
		_, mark := d.sheet.Secrecy(int(d.entry))
		d.note(KindQuestion, message.New("import_plan.mark", "value", mark))
	case !cleared && b.isUnderSecret(d.row):
		d.note(KindQuestion, message.New("import_plan.volume_classified"))
	case !cleared && hadLevel:
		d.note(KindQuestion, message.New("import_plan.earlier_level"))
	default:
		d.state = Waiting
	}
	return nil
}

func faultMessage(f *delivery.Fault) *message.Message {
	return message.Worded(f.Text(delivery.LangEn), "import_plan.fault", "text", f.Text(delivery.LangZh))
}

func (b *builder) whyNoFiles(r *row) *message.Message {
	key := r.code()
	if b.match == matchPattern {
		key = b.fill(r)
	} else if b.match == matchPath {
		key = r.value(fieldFileName)
	}
	if key == "" {
		return message.New("import_plan.no_key", "value", b.keyField())
	}
	return message.New("import_plan.not_found", "value", short(key))
}

func (b *builder) checkPages(d *draft) error {
	var differs *message.Message
	stated, ok := d.number(fieldPages)
	if !ok && d.isVolume {
		stated, ok = d.number(d.sheet.totalColumn)
	}

	if d.missingPage > 0 {
		differs = message.New("import_plan.page_missing", "n", strconv.Itoa(int(d.missingPage)))
	} else if v := &b.volumes[d.inVolume]; v.pagesFit || d.shares { // the check of its volume has counted them
		if d.miscounted {
			differs = message.New("import_plan.pages_in_volume")
		}
	} else if ok && !d.hasItems && stated < 1<<30 {
		pages, err := b.differingPages(d, int32(stated))
		if err != nil || pages == 0 {
			return err
		}
		differs = message.New("import_plan.pages", "want", strconv.FormatInt(stated, 10), "n", strconv.Itoa(int(pages)))
	}
	if differs != nil && b.settings.GetAcceptPageDifferences() {
		d.accepted = append(d.accepted, NewProblem(KindPageCount, "", differs))
	} else if differs != nil {
		d.note(KindPageCount, differs)
	}
	return nil
}

// store writes an item. Of one that is classified, or is or was registered, it erases what the walk has stored.
func (b *builder) store(d *draft, count *nodepb.ImportCount) (err error) {
	var content []byte
	if d.state != Classified && (d.known.Standing == New || d.known.Standing == Cleared) {
		content = pack(make([]byte, 0, 512), d.fields.Code, d.fields.Title)
		for _, e := range d.metadata {
			content = pack(content, e.Name, e.Value)
		}
		for _, path := range b.exportedOrder(d.row) {
			content = pack(content, orderName, path)
		}
		if d.known.isLost() {
			for _, e := range b.formerDescription(d) {
				content = pack(content, formerPrefix+e.Name, b.withNUL(d.row, e))
			}
		}
		err = b.exec("INSERT INTO content VALUES (?, 0, ?)", d.id, content)
	} else if d.stored {
		if err = b.exec(eraseContent, d.id); err == nil {
			err = b.eraseProblems(b.summary, d.id, true)
		}
	}
	if err != nil {
		return err
	}
	for i, p := range slices.Concat(d.problems, d.accepted) {
		if err := b.addProblem(b.summary, d.id, p, i >= len(d.problems)); err != nil {
			return err
		}
	}
	id, record := 0, d.known.Record
	if content != nil {
		record = ""
	}
	if d.placed {
		d.in = b.division.place(d, record, count, cmp.Or(d.together, count), len(content)+int(d.pathBytes))
		id, d.in.waits = d.in.id, d.in.waits || d.state == Waiting
	}
	if key := groupKeyOf(&d.fields); (!d.placed || d.shares || d.beside != nil) && d.state != Classified { // its record may be of another group
		if err := b.exec("INSERT INTO unplaced VALUES (?, ?, ?, ?)", d.id, key.fonds, key.year, key.retention); err != nil {
			return err
		}
	}
	return b.exec(insertItem, d.id, d.key, d.fingerprint[:], int(d.state), id, d.sheet.id, d.line(), int64(count.Rows), int64(count.Files), count.SizeBytes, record, d.toCompare)
}
