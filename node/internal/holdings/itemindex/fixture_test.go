package itemindex

import (
	"fmt"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const (
	centre  = "330102"
	finance = centre + "/czj"
	water   = centre + "/slj"
)

// unread ends the text of a file that can be read only in part.
const unread = "<unread>"

// memoryLog is a log in memory.
type memoryLog struct {
	size     uint64
	records  []*registrypb.Record
	roots    []*registrypb.ItemRoot
	ended    []*registrypb.Record
	assigned []*registrypb.Record
}

func from[T any](list []T, seq uint64, limit int, at func(T) uint64) ([]T, error) {
	list = list[sort.Search(len(list), func(i int) bool { return at(list[i]) >= seq }):]
	return list[:min(limit, len(list))], nil
}

func (l *memoryLog) Size() uint64 { return l.size }

func (l *memoryLog) Records(seq uint64, limit int) ([]*registrypb.Record, error) {
	return from(l.records, seq, limit, (*registrypb.Record).GetSeq)
}

func (l *memoryLog) Sync() error { return nil }

func (l *memoryLog) Assigned(after uint64, _ int) ([]*registrypb.Record, uint64, error) {
	return l.assigned[after:], uint64(len(l.assigned)), nil
}

func (*memoryLog) Corrections(uint64, int) ([]*registrypb.Corrections, error) { return nil, nil }

func (l *memoryLog) ItemRoots(seq uint64, limit int) ([]*registrypb.ItemRoot, error) {
	return from(l.roots, seq, limit, (*registrypb.ItemRoot).GetSeq)
}

func (l *memoryLog) Ended(seq uint64, limit int) ([]*registrypb.Record, error) {
	return from(l.ended, seq, limit, endedAt)
}

func (l *memoryLog) next() uint64 { l.size++; return l.size - 1 }

func (l *memoryLog) record(unit string) uint64 {
	seq := l.next()
	l.records = append(l.records, &registrypb.Record{Seq: seq, Number: fmt.Sprintf("R%d", seq), Authority: unit[:6], Registrant: unit})
	return seq
}

func (l *memoryLog) root(record uint64) {
	seq := l.next()
	l.roots = append(l.roots, &registrypb.ItemRoot{Record: record, Seq: seq, Root: fmt.Appendf(nil, "root %d", seq)})
}

func (l *memoryLog) end(record uint64, kind tlog.LeafKind) {
	r := l.records[slices.IndexFunc(l.records, func(r *registrypb.Record) bool { return r.GetSeq() == record })]
	r.Ended = &registrypb.Notice{Seq: l.next(), Kind: uint32(kind)}
	l.ended = append(l.ended, r)
}

// archive is an index with what it is filled from.
type archive struct {
	*Index
	t       testing.TB
	dir     string
	log     memoryLog
	lists   map[uint64][]item.Item
	texts   map[string]string // by file name
	names   map[string]string // of units
	damages int
}

func newArchive(t testing.TB) *archive {
	a := &archive{
		t: t, dir: filepath.Join(t.TempDir(), "items"), lists: map[uint64][]item.Item{}, texts: map[string]string{},
		names: map[string]string{finance: "上城区财政局", water: "上城区水利局"},
	}
	a.open()
	t.Cleanup(func() { a.must(a.Close()) })
	return a
}

func (a *archive) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *archive) open() {
	a.t.Helper()
	a.Index = Open(a.dir, Options{
		Centre: centre, Log: func() Log { return &a.log }, UnitName: func(unit string) string { return a.names[unit] },
		Damaged: func(error) { a.damages++ },
	})
}

// register adds a record with its list to the log, and returns its position.
func (a *archive) register(unit string, items ...item.Item) uint64 {
	seq := a.log.record(unit)
	a.log.root(seq)
	a.lists[seq] = items
	return seq
}

// addLists does what the node's job for metadata does.
func (a *archive) addLists() {
	a.t.Helper()
	ctx := a.t.Context()
	a.must(a.Follow(ctx))
	for more := true; more; {
		var err error
		more, err = a.Purge(ctx)
		a.must(err)
	}
	lists, err := a.Waiting(ctx, time.Now(), 10000)
	a.must(err)
	for _, list := range lists {
		a.must(a.Add(ctx, list, func(add func(item.ID, Row) error) error {
			for i := range a.lists[list.Record] {
				if err := add(item.ID{Ordinal: i + 1}, Row{Item: a.lists[list.Record][i]}); err != nil {
					return err
				}
			}
			return nil
		}))
	}
}

// fill indexes metadata and text.
func (a *archive) fill() {
	a.t.Helper()
	a.addLists()
	for {
		pending, err := a.Pending(a.t.Context(), time.Now(), 256)
		if a.must(err); len(pending) == 0 {
			return
		}
		for i, p := range pending {
			pending[i].Text, pending[i].Partial = strings.CutSuffix(a.texts[p.Files[0].Path], unread)
		}
		a.must(a.PutText(a.t.Context(), pending))
	}
}

func (a *archive) search(scope Scope, q Query) Result {
	a.t.Helper()
	if q.Limit == 0 {
		q.Limit = 20
	}
	r, err := a.Search(a.t.Context(), scope, q)
	a.must(err)
	return r
}

// file returns the files of an item that has one, with this text.
func (a *archive) file(name, text string) []item.File {
	a.texts[name] = text
	return []item.File{{Path: name}}
}
