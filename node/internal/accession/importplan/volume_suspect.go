package importplan

import (
	"database/sql"
	"slices"
	"strconv"

	"dengbei/node/status/message"
)

// A secrecy mark stands on the first page of its document. If the volume is shifted, the following pages are among the files of other
// items. So the items of an unchecked volume are inspected in one record, and come in together or not at all.

// needsItsVolume reports a new item whose pages may be shifted. One that is registered, or was lost, is past the inspection.
func (b *builder) needsItsVolume(d *draft) bool {
	return b.volumes[d.inVolume].isUnchecked() && d.known.Standing != Imported && !d.known.isLost()
}

// holdUnchecked sets the items of an unchecked volume aside if the files of one will not be inspected.
func (b *builder) holdUnchecked(drafts []*draft) {
	obstacle := slices.IndexFunc(drafts, func(d *draft) bool { return b.needsItsVolume(d) && d.state != Waiting && d.files > 0 })
	for _, d := range drafts {
		if obstacle >= 0 && d.state == Waiting && b.needsItsVolume(d) {
			d.state, d.placed = SetAside, false
			d.note(KindUnchecked, heldBy(drafts[obstacle].line()))
		}
	}
}

func heldBy(line int) *message.Message {
	return message.New("import_plan.volume_suspect", "n", strconv.Itoa(line))
}

// storeUnchecked notes the volume of such an item.
func (b *builder) storeUnchecked(d *draft) error {
	if !b.needsItsVolume(d) {
		return nil
	}
	return b.exec("INSERT INTO unchecked VALUES (?, ?)", d.id, d.inVolume)
}

// hasVolumeTables is false for a plan of an earlier release, which lacks the tables unchecked and level.
func (s summary) hasVolumeTables() bool { return s.GetRule().GetChecksVolumes() }

// readUnchecked gives an item its unchecked volume, if it has one.
func (p *Plan) readUnchecked(q querier, it *Item) error {
	if !p.current().hasVolumeTables() {
		return nil
	}
	return each(q, "SELECT volume FROM unchecked WHERE item = ?", []any{it.id}, func(rows *sql.Rows) error { return rows.Scan(&it.unchecked) })
}
