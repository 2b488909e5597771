package importplan

import (
	"database/sql"
	"slices"

	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// If a catalogue does not say where a volume ends, its last item takes all that is left, and the volume adds up however its pages are shifted.

// isChecked reports whether the catalogue says that a volume ends where its scans do. items have their ranges, and v.items not yet.
func (m *matcher) isChecked(v *volume, items []volumeItem, end int32) bool {
	last, total := items[len(items)-1], m.statedTotal(v)
	differs := slices.ContainsFunc(items, func(it volumeItem) bool { return m.rows[it.row].miscounted })
	if last.last != end || differs {
		return false
	}

	// A count that is too low by the inserted leaves may also be right, beside as many covers.
	byLastRow := v.items[len(items)-1].last != 0 || last.count == end-last.first+1+v.inserted(last.first, end)
	v.onlyByTotal = !byLastRow && total == end+v.inserted(1, end)
	return byLastRow || v.onlyByTotal
}

// totalsCountLeaves reports whether some volume shows that the catalogue counts covers as pages. A total then agrees with any offset.
func (m *matcher) totalsCountLeaves() bool {
	for i := 1; i < len(m.volumes); i++ {
		v := &m.volumes[i]
		last := v.items[len(v.items)-1]
		if last.last == 0 && last.first > 0 && last.count > 0 {
			last.last = last.first + last.count - 1
		}
		if total := m.statedTotal(v); last.last > 0 && total > last.last && total == v.scanned {
			return true
		}
	}
	return false
}

// mayBeShifted reports a volume whose pages were divided among its items with nothing to compare that with.
func (v *volume) mayBeShifted() bool {
	return v.unfit == nil && len(v.items) > 1 && (v.pagesFit || v.rangesHold) && !v.checked
}

// isUnchecked reports one that staff have not confirmed either.
func (v *volume) isUnchecked() bool { return v.mayBeShifted() && !v.confirmed }

// hasRestrictedItem reports whether pages that go to a neighbour may be seen by somebody who must not.
func (m *matcher) hasRestrictedItem(v *volume) bool {
	controlled := 0
	for _, it := range v.items {
		r := &m.rows[it.row]
		f := r.ownFields()
		if r.marked || f.Restricted {
			return true
		}
		if f.Opening == intake.OpeningControlled {
			controlled++
		}
	}
	return v.keptOut != 0 || 0 < controlled && controlled < len(v.items)
}

// unconfirmed returns why a row waits for staff to confirm the pages of its volume, or nil.
func (b *builder) unconfirmed(d *draft) *message.Message {
	if v := &b.volumes[d.inVolume]; v.isUnchecked() && v.hasRestricted && !d.known.isLost() {
		return message.New("import_plan.volume_unconfirmed", "value", short(b.nameOf(v)))
	}
	return nil
}

// noteUnchecked lists a volume that comes in or is registered unchecked: with its first item, or with each if one is restricted. The line
// stays after the registration, and so must not name the volume.
func (b *builder) noteUnchecked(d *draft) {
	v := &b.volumes[d.inVolume]
	registered, shifted := d.known.Standing == Imported, v.isUnchecked()
	if d.isVolume || d.state == Classified || !d.placed && !registered {
		return
	}

	var why *message.Message
	switch {
	case registered && b.isUnderSecret(d.row) && !d.known.Answered:
		why = message.New("import_plan.volume_unasked")
	case shifted && v.hasRestricted:
		why = message.New("import_plan.volume_shifted_restricted")
	case v.listed:
		return
	case shifted && registered:
		why = message.New("import_plan.volume_shifted")
	case shifted:
		why = message.New("import_plan.volume_unchecked")
	case v.onlyByTotal && v.hasRestricted && !v.confirmed:
		why = message.New("import_plan.volume_by_total")
	case d.shares && v.hasUnknownPages():
		why = message.New("import_plan.volume_undivided")
	default:
		return
	}
	v.listed, d.accepted = true, append(d.accepted, NewProblem(KindUnchecked, "", why))
}

// confirmations returns the statements of staff by which volumes with a restricted item come in.
func (m *matcher) confirmations() (all []string) {
	for i := 1; i < len(m.volumes); i++ {
		if v := &m.volumes[i]; v.mayBeShifted() && v.hasRestricted && v.confirmed {
			all = append(all, short(m.nameOf(v))+"="+v.leaves.String())
		}
	}
	return all
}

// WaitsUnchecked reports a plan of release 0.5 in which items of volumes wait. That release kept no unchecked volume out.
func (p *Plan) WaitsUnchecked() bool { return p.waitsUnchecked }

func (p *Plan) findUnchecked() error {
	if rule := p.summary.GetRule(); rule == nil || rule.GetChecksVolumes() {
		return nil
	}
	const query = "SELECT 1 FROM item i JOIN content c ON c.item = i.id AND NOT c.files WHERE state = 0 AND instr(list, ?) LIMIT 1"
	return each(p.db, query, []any{[]byte(fieldPageNumber)}, func(*sql.Rows) error { p.waitsUnchecked = true; return nil })
}
