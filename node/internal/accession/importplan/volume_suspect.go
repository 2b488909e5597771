package importplan

import (
	"database/sql"
	"fmt"
	"strconv"

	"dengbei/node/message"
	"dengbei/node/nodepb"
)

// A secrecy mark stands on the first page of its document. If the volume is shifted, the following pages are among the files of other
// items. So a mark that only the inspection finds holds back the rest of an unchecked volume, as a level in the catalogue does.

// storeUnchecked notes the volume of an item whose pages may be shifted.
func (b *builder) storeUnchecked(d *draft) error {
	if !b.volumes[d.inVolume].isUnchecked() {
		return nil
	}
	return b.exec("INSERT INTO unchecked VALUES (?, ?, ?)", d.id, d.inVolume, d.state == Classified)
}

// roomFor returns the room that an item needs in a record. The first of an unchecked volume asks for all, so that they are inspected together.
func (b *builder) roomFor(d *draft, own *nodepb.ImportCount) *nodepb.ImportCount {
	v := &b.volumes[d.inVolume]
	if !v.isUnchecked() || v.hasRoom || d.state != Waiting {
		return &nodepb.ImportCount{Items: uint64(max(d.together, 1)), Files: own.Files, SizeBytes: own.SizeBytes}
	}

	v.hasRoom = true
	room := &nodepb.ImportCount{Items: uint64(len(v.items))}
	for _, it := range v.items {
		r := &b.rows[it.row]
		room.Files += uint64(r.files - r.borrowedFiles)
		room.SizeBytes += r.sizeBytes - r.borrowedBytes
	}
	return room
}

// hasVolumeTables is false for a plan of an earlier release, which lacks the tables unchecked and level.
func (s summary) hasVolumeTables() bool { return s.GetRule().GetChecksVolumes() }

// HeldBack returns the outcomes of those items whose unchecked volume has a suspect one.
func (p *Plan) HeldBack(items []*Item) (outcomes []Outcome, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.current().hasVolumeTables() {
		return nil, nil
	}

	const query = `SELECT line FROM unchecked own JOIN unchecked other ON other.volume = own.volume AND other.suspect
		JOIN item i ON i.id = other.item WHERE own.item = ? LIMIT 1`
	err := write(p.db, func(w *writer) error {
		for _, it := range items {
			err := each(w, query, []any{it.id}, func(rows *sql.Rows) error {
				var line int
				err := rows.Scan(&line)
				why := NewProblem(KindUnchecked, "", message.New("import_plan.volume_suspect", "n", strconv.Itoa(line)))
				outcomes = append(outcomes, Outcome{Key: it.Key, State: SetAside, Problems: []*nodepb.ImportProblem{why}})
				return err
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	return outcomes, nil
}
