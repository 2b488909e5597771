package storage

import (
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/chunkstore/check"
	"dengbei/chunkstore/repository"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// LacksOnlyDestroyed reports whether a finding is of a snapshot that has turned up, and lacks only what was destroyed meanwhile.
func (k *Repositories) LacksOnlyDestroyed(id string, f check.Finding) bool {
	kept := func(a check.Affected) bool {
		destroyed, err := k.wasDestroyed(id, a.Path)
		return err != nil || !destroyed
	}
	allListed := len(f.Affects) > 0 && f.More == 0 && !f.AtLeast
	return errors.Is(f.Err, repository.ErrNoBlob) && allListed && !slices.ContainsFunc(f.Affects, kept)
}

// LacksOnlyLost reports whether a finding is of a snapshot that lacks only what a registered loss explains. An index that was rebuilt
// cannot name the blobs of a lost pack, so a check blames their snapshots and not that pack.
func (k *Repositories) LacksOnlyLost(id string, f check.Finding) bool {
	var lostPack, lostIndex bool
	for name := range k.lostFiles(id) {
		lostPack = lostPack || strings.HasPrefix(name, "data/")
		lostIndex = lostIndex || strings.HasPrefix(name, "index/")
	}

	inSoundRecord := func(a check.Affected) bool {
		names := strings.Split(strings.Trim(a.Path, "/"), "/")
		if len(names) < 3 || names[0] != "records" {
			return false
		}
		rec, err := k.recordAt(names[0], names[1:3])
		if err != nil {
			return !errors.Is(err, registry.ErrNotFound)
		}
		return rec.GetRepository() == id && !registry.Lost(rec) && NotDestroyed(rec) == nil
	}
	return lostPack && lostIndex && errors.Is(f.Err, repository.ErrNoBlob) && !slices.ContainsFunc(f.Affects, inSoundRecord)
}

// wasDestroyed reports whether a path in a snapshot of a repository leads to content that an order has destroyed. A snapshot that was lost
// at the time still has such paths when it turns up.
func (k *Repositories) wasDestroyed(id, path string) (bool, error) {
	top, rest, _ := strings.Cut(strings.Trim(path, "/"), "/")
	rec, err := k.recordAt(top, strings.Split(strings.TrimSuffix(rest, ".jsonl"), "/"))
	if errors.Is(err, registry.ErrNotFound) {
		return false, nil
	} else if err != nil {
		return false, err
	}

	if rec.GetPurgedAtMillis() != 0 {
		return true, nil
	}
	if top == "items" || top == "corrections" { // descriptions outlive a disposal
		return false, nil
	}
	storedElsewhere := rec.GetRepository() != id
	return rec.GetDestroyedAtMillis() != 0 || storedElsewhere && len(registry.DestroyedItems(rec)) > 0, nil
}

// recordAt returns the record whose bag, item list, text or corrections a path names. See docs/formats/repository.md.
func (k *Repositories) recordAt(top string, names []string) (*registrypb.Record, error) {
	state := k.ledger.State()
	switch {
	case (top == "text" || top == "corrections") && len(names) == 1:
		if _, err := registry.ParseNumber(names[0]); err == nil {
			return state.RecordByNumber(names[0])
		}
	case (top == "records" || top == "items") && len(names) == 2:
		submission, errID := hex.DecodeString(names[0])
		ordinal, errOrdinal := strconv.Atoi(names[1])
		if errID == nil && errOrdinal == nil {
			return k.submittedRecord(submission, ordinal)
		}
	}
	return nil, registry.ErrNotFound
}

func (k *Repositories) submittedRecord(submission []byte, ordinal int) (*registrypb.Record, error) {
	state := k.ledger.State()
	for _, authority := range state.Kept(k.cfg.Centre) {
		records, err := state.RecordsBySubmission(authority, submission)
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if 0 <= ordinal && ordinal < len(records) {
			return records[ordinal], nil
		}
	}
	return nil, registry.ErrNotFound
}
