package importplan

import (
	"strconv"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
)

// lines returns how many rows of its catalogue an entry has: more than one if there is a row for each file.
func (r *row) lines() uint64 { return uint64(1 + len(r.sheet.Entry(int(r.entry)).Later)) }

// misread returns why the values of a row, or those that it has from its volume, may not be what the catalogue says.
func (b *builder) misread(r *row) (causes []*message.Message) {
	faults := r.sheet.Misread(int(r.entry))
	for i := range faults {
		causes = append(causes, faultMessage(&faults[i]))
	}

	if v := &b.rows[r.volume]; r.volume != 0 && len(v.sheet.Misread(int(v.entry))) > 0 {
		causes = append(causes, message.New("import_plan.volume_misread", "n", strconv.Itoa(v.line()), "value", v.sheet.place()))
	}
	return causes
}

// addMemos lists the memo files among the catalogues, so that the report has their digests.
func (b *builder) addMemos() error {
	for i, memo := range b.memos {
		if err := b.exec("INSERT INTO sheet VALUES (?, ?, '', ?)", len(b.sheets)+1+i, memo.path, memo.sum[:]); err != nil {
			return err
		}
	}
	return nil
}

// countRows counts all rows of the catalogues. Those that are no item are set aside, and listed.
func (b *builder) countRows() error {
	judged := make([]uint64, len(b.sheets)+1) // by sheet
	for n := 1; n < len(b.rows); n++ {
		judged[b.rows[n].sheet.id] += b.rows[n].lines()
		b.summary.Sums.Total.Rows += b.rows[n].lines()
	}

	for _, s := range b.sheets {
		if err := b.addSkipped(s, judged[s.id]); err != nil {
			return err
		}
	}
	for _, s := range b.skipped {
		b.setRowsAside(uint64(s.Rows))
		if err := b.listSkipped(s.catalogue, s.Name, 0, message.New("import_plan.skipped_sheet", "n", strconv.Itoa(s.Rows))); err != nil {
			return err
		}
	}
	return nil
}

func (b *builder) addSkipped(s *sheet, judged uint64) error {
	var lines uint64
	for n := range s.Len() {
		lines += uint64(1 + len(s.Entry(n).Later))
	}
	b.setRowsAside(lines - judged) // of a sheet that is not read, which has its own problem

	for _, rows := range s.Skipped {
		b.setRowsAside(uint64(rows.Last - rows.First + 1))
		if err := b.listSkipped(s.catalogue, s.Name, rows.First, whySkipped(rows)); err != nil {
			return err
		}
	}
	columns := s.UnreadColumns()
	for i := range columns {
		if err := b.listSkipped(s.catalogue, s.Name, 0, faultMessage(&columns[i])); err != nil {
			return err
		}
	}
	return nil
}

func (b *builder) setRowsAside(n uint64) {
	add(b.summary.Sums.Total, &nodepb.ImportCount{Rows: n}, 1)
	add(b.summary.Sums.SetAside, &nodepb.ImportCount{Rows: n}, 1)
}

func (b *builder) listSkipped(catalogue, sheet string, line int, why *message.Message) error {
	p := NewProblem(KindSkipped, "", why)
	p.Catalogue, p.Sheet, p.Row = catalogue, sheet, uint32(line)
	return b.addProblem(b.summary, 0, p, false)
}

func whySkipped(rows delivery.SkippedRows) *message.Message {
	which := strconv.Itoa(rows.First)
	if rows.Last > rows.First {
		which += "-" + strconv.Itoa(rows.Last)
	}

	switch rows.Reason {
	case "deleted":
		return message.New("import_plan.skipped_deleted", "value", which)
	case "uncounted":
		return message.New("import_plan.skipped_uncounted", "value", which)
	case "unreadable":
		return message.New("import_plan.skipped_unreadable", "value", which)
	case "unused":
		return message.New("import_plan.skipped_unused", "value", which)
	case "repeated":
		return message.New("import_plan.skipped_repeated", "value", which)
	}
	return message.New("import_plan.skipped_remark", "value", which)
}
