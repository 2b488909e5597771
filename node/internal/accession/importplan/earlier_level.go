package importplan

import (
	"cmp"
	"database/sql"
	"fmt"
	"strings"
)

// A row with a secrecy level is not registered, so a later table without that column would let it in. The registry therefore notes its
// code, under a key of its own: a catalogue that corrects the level must not be held.

// levelKey returns that key. Bare numbers have none, since every series has them.
func levelKey(code string) (_ Key, ok bool) {
	return Key(hashOf("l", looseCode(code), "")), strings.Contains(looseCode(code), "-")
}

// addLevels stores the keys of classified rows, and of volumes with any level.
func (b *builder) addLevels() error {
	for n := 1; n < len(b.rows); n++ {
		r := &b.rows[n]
		if !r.classified && (!r.isVolume || b.levelsOf(r) == 0) {
			continue
		}

		code := r.itemCode()
		if r.isVolume {
			code = cmp.Or(code, r.codeAsVolume())
		}
		if key, ok := levelKey(code); ok {
			if err := b.exec("INSERT OR IGNORE INTO level VALUES (?)", key[:]); err != nil {
				return err
			}
		}
	}
	return nil
}

// hadLevel reports whether an earlier catalogue gave a level to a new row or its volume, about which these catalogues say nothing.
func (b *builder) hadLevel(d *draft) (bool, error) {
	if d.known.Standing == Imported || d.sheet.isExported() {
		return false, nil
	}

	var codes []string
	if !d.sheet.has(fieldLevel) {
		codes = append(codes, d.itemCode())
	}
	if d.inherited == 0 && !d.isVolume && (d.volume == 0 || !b.rows[d.volume].sheet.has(fieldLevel)) {
		codes = append(codes, d.volumeCode())
	}

	for _, code := range codes {
		key, ok := levelKey(code)
		if !ok || key == b.withoutLevel {
			continue
		}
		if known, err := b.registered.Lookup(key, ""); err != nil || known.Mentioned {
			return known.Mentioned, err
		}
		if code != d.itemCode() {
			b.withoutLevel = key
		}
	}
	return false, nil
}

// LevelKeys returns the keys by which later plans know the rows that have a level in this one.
func (p *Plan) LevelKeys() (keys []Key, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.current().hasVolumeTables() {
		return nil, nil
	}

	err := each(p.db, "SELECT key FROM level", nil, func(rows *sql.Rows) error {
		var stored []byte
		var key Key
		err := rows.Scan(&stored)
		copy(key[:], stored)
		keys = append(keys, key)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}
	return keys, nil
}
