package importer

import (
	"context"
	"database/sql"
	"slices"
	"strconv"
	"time"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const (
	maxAlike     = 16 // items that are tried for one trait
	maxKeptLists = 16
)

// IsEmpty implements [importplan.History].
func (v *standings) IsEmpty() bool {
	v.index.mu.Lock()
	defer v.index.mu.Unlock()
	return v.index.empty
}

// Alike implements [importplan.History].
func (v *standings) Alike(trait importplan.Trait) (found []importplan.Registration, _ error) {
	all, err := v.index.alike(trait)
	if err != nil {
		return nil, err
	}

	for _, a := range all {
		rec, err := v.record(a.seq)
		if err != nil {
			return nil, err
		}
		if !registry.Blocked(rec) {
			found = append(found, importplan.Registration{
				Key: a.key, Record: rec.GetNumber(), Ordinal: a.ordinal, SameSource: a.source == sourceOf(v.id),
				Destroyed: rec.GetDestroyedAtMillis() != 0 || registry.ItemDestroyedAt(rec, a.ordinal) != 0,
			})
		}
	}
	return found, nil
}

// List implements [importplan.History]. Rows mostly come in the order of their records, so it keeps a few lists.
func (v *standings) List(number string) (*importplan.List, error) {
	if list, ok := v.lists[number]; ok {
		return list, nil
	}
	list, err := v.readList(v.ctx, number)
	if err != nil {
		return nil, err
	}

	if len(v.lists) == maxKeptLists {
		clear(v.lists)
	}
	v.lists[number] = list
	return list, nil
}

// readList returns the items of a record, or none if it is gone or lost.
func (s *Service) readList(ctx context.Context, number string) (*importplan.List, error) {
	rec, err := s.c.Ledger.State().RecordByNumber(number)
	if err != nil || storage.NotDestroyed(rec) != nil || s.c.Losses.Has(number) {
		return &importplan.List{}, err
	}
	items, err := s.c.Lists.Versions(ctx, rec)
	if err != nil {
		return nil, errBehind(rec, err)
	}
	return importplan.NewList(items, s.index.hiddenOf(rec).Seed), nil
}

// alikeItem is a registered item with some trait.
type alikeItem struct {
	seq     uint64
	ordinal int
	key     importplan.Key
	source  string
}

func (x *index) alike(trait importplan.Trait) (all []alikeItem, err error) {
	const query = `SELECT t.seq, ordinal, key, source FROM traits t CROSS JOIN items i ON i.tag = t.tag AND i.seq = t.seq
		CROSS JOIN records r ON r.seq = t.seq WHERE trait = ? AND key IS NOT NULL ORDER BY t.seq DESC LIMIT ?`
	err = x.use(func() (err error) {
		if x.byTrait == nil {
			if x.byTrait, err = x.conn.Writer.Prepare(query); err != nil {
				return err
			}
		}
		rows, err := x.byTrait.Query(int64(trait), maxAlike)
		if err != nil {
			return err
		}
		defer rows.Close()

		for rows.Next() {
			var a alikeItem
			var key []byte
			if err := rows.Scan(&a.seq, &a.ordinal, &key, &a.source); err != nil {
				return err
			}
			copy(a.key[:], key)
			all = append(all, a)
		}
		return rows.Err()
	})
	return all, err
}

// comparison says that the files of an item had the registered content while they had some times.
type comparison struct {
	key   importplan.Key
	at    time.Time // zero for those that are about to be registered
	times importplan.Times
}

func (x *index) putComparisons(all []comparison) error {
	if len(all) == 0 {
		return nil
	}
	return x.commit(func(tx *sql.Tx) error {
		insert, err := tx.Prepare("INSERT OR REPLACE INTO compared VALUES (?, ?, ?)")
		if err != nil {
			return err
		}
		defer insert.Close()

		for _, c := range all {
			if _, err := insert.Exec(int64(exclusion.TagOf(c.key)), max(c.at.UnixMilli(), 0), int64(c.times)); err != nil {
				return err
			}
		}
		return nil
	})
}

// noteTimes keeps those of a batch's files as they were hashed, for file systems that have no time of change.
func (r *run) noteTimes(b *batch) error {
	all := make([]comparison, len(b.items))
	for i, it := range b.items {
		all[i].key = it.Key
		for _, f := range it.Files {
			if h := b.files[f.Path]; h != nil {
				all[i].times.Add(f.Path, h.ModTime.UnixNano())
			}
		}
	}
	return r.index.putComparisons(all)
}

// isOvertaken reports whether another import of an overlapping folder has registered records since the plan was made. Their items may
// be the plan's under other keys, which only a new plan finds out.
func (r *run) isOvertaken() (bool, error) {
	for _, other := range r.all() {
		if sourceOf(other.id) == sourceOf(r.t.id) || !importplan.Overlap(other.current().Settings, r.began.Settings) {
			continue
		}
		records, err := r.index.recordsOf(other.id)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(records, func(rec *registrypb.Record) bool { return rec.GetReceivedAtMillis() > r.began.PlannedAt.UnixMilli() }) {
			return true, nil
		}
	}
	return false, nil
}

// nameRegistered gives the problems of changed, gone and unchecked items the code, the title and the path that the plan must not keep.
func (s *Service) nameRegistered(ctx context.Context, t *task, problems []*nodepb.ImportProblem) error {
	var v *standings
	for _, p := range problems {
		key, err := importplan.ParseKey(p.GetItem())
		if err != nil || p.GetRecord() == "" || !slices.Contains([]string{importplan.KindChanged, importplan.KindGone, importplan.KindUnchecked}, p.GetKind()) {
			continue
		}
		if v == nil {
			if err := s.index.catchUpFor(ctx); err != nil {
				return err
			}
			if v, err = s.standingsOf(ctx, t); err != nil {
				return err
			}
		}

		if it, err := v.shownItem(key); err != nil {
			return err
		} else if it != nil {
			nameItem(p, it)
		}
	}
	return nil
}

// shownItem returns the registered item with a key, or nil if its list is gone or it is withheld.
func (v *standings) shownItem(key importplan.Key) (*item.Item, error) {
	e, err := v.index.find(key)
	if err != nil || e.ordinal == 0 {
		return nil, err
	}
	rec, err := v.record(e.seq)
	if err != nil {
		return nil, err
	}
	if withheld, err := v.isWithheld(rec, e.ordinal); err != nil || withheld {
		return nil, err
	}
	list, err := v.List(rec.GetNumber())
	versions := list.VersionsAt(e.ordinal)
	if versions == nil {
		return nil, err
	}
	shown := *versions.Now
	shown.Files = versions.NewestFiles()
	return &shown, nil
}

func nameItem(p *nodepb.ImportProblem, it *item.Item) {
	if p.Code = it.Code; recordinfo.TitleWithheld(it) {
		return
	}
	p.Title = clip.Bytes(it.Title, 1000)

	for _, part := range p.GetDetailParts() {
		if n, _ := strconv.Atoi(part.GetParams()[importplan.FileParam]); n > 0 && n <= len(it.Files) {
			p.Path = it.Files[n-1].Path
			return
		}
	}
}
