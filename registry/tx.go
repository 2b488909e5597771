package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// tx collects what a batch of entries changes. Every read sees every write before it, in whichever way either is made: replicas group
// entries differently, and one read that missed a write of its batch would fork them. Errors of the database halt.
type tx struct {
	s      *State
	writes []keyValue       // each key once, with its last value
	fresh  map[string]int   // where in writes a key is
	bytes  int              // of all that was set
	seeker *pebble.Iterator // of seek, or nil
	meta   meta
	net    *registrypb.Network // nil before the founding
	clock  int64               // the leader's at this command, if it is noted and earlier than the registry's time; else that

	divisions *divisionState

	roster   bool     // a member or registrant changed
	often    bool     // a key changed that is [often] read
	leaves   [][]byte // registered, not yet in the tree
	treeSize int64    // leaves in the tree
}

// keyValue is a write; a nil value deletes.
type keyValue struct{ key, value []byte }

func byKey(a, b keyValue) int { return bytes.Compare(a.key, b.key) }

func newTx(s *State) *tx {
	if len(s.apply.objects)+len(s.apply.values) > maxCached {
		s.apply.reset()
	}
	t := &tx{s: s, fresh: make(map[string]int, s.apply.written), writes: make([]keyValue, 0, s.apply.written), meta: *s.latest.Load()}
	t.treeSize, t.divisions = int64(t.meta.size), s.divisions.Load()
	t.net, _ = load(t, key(keyNetwork), &registrypb.Network{})
	return t
}

// commit writes everything and the head at once. No sync: see State.Sync.
func (t *tx) commit() {
	if seeker := t.seeker; seeker != nil {
		t.seeker = nil
		if err := seeker.Close(); err != nil {
			halt("read the state", err)
		}
	}
	t.growTree()
	t.set(key(keyMeta), t.meta.encode())
	if damage := t.s.gate.watch.found.Load(); damage != nil {
		halt("write a batch of entries", damage)
	}
	batch := t.batch()
	if err := liveOf(t.s).write(batch, t.often); err != nil {
		halt("write a batch of entries", err)
	}
	if err := batch.Close(); err != nil {
		halt("write a batch of entries", err)
	}
	m := t.meta
	t.s.divisions.Store(t.divisions)
	t.s.latest.Store(&m)
	if t.roster {
		t.s.roster.Add(1)
	}
	t.s.revisions.revise(t.writes)
	t.s.exceptional.follow(t.writes)
	t.s.announce()
}

// batch returns the writes in key order: Pebble finds the place of a key fastest beside the one before. Nothing is read after it.
func (t *tx) batch() *pebble.Batch {
	t.s.apply.written = min(len(t.writes), maxCached)
	const each = 8 // bytes of a write beside its key and value, about
	b := liveOf(t.s).NewBatchWithSize(t.bytes + each*(len(t.writes)+2))
	for _, w := range sorted(t.writes) {
		err := error(nil)
		if w.value == nil {
			err = b.Delete(w.key, nil)
		} else {
			err = b.Set(w.key, w.value, nil)
		}
		if err != nil {
			halt("write a batch of entries", err)
		}
	}
	return b
}

// sorted returns writes in key order. Those of one kind mostly are in order already, which sorting each kind by itself finds out at once.
func sorted(writes []keyValue) []keyValue {
	var ends [256]int
	for _, w := range writes {
		ends[w.key[0]]++
	}
	at := 0
	for kind, n := range ends {
		ends[kind], at = at, at+n
	}
	out := make([]keyValue, len(writes))
	for _, w := range writes {
		out[ends[w.key[0]]] = w
		ends[w.key[0]]++
	}
	at = 0
	for _, end := range ends {
		if end > at+1 {
			slices.SortFunc(out[at:end], byKey)
		}
		at = end
	}
	return out
}

// set is the one way to write. Key and value belong to the batch.
func (t *tx) set(k, v []byte) {
	t.roster = t.roster || k[0] == keyMember || k[0] == keyPlace || k[0] == keyRegistrant
	t.often = t.often || often(k[0])
	t.bytes += len(k) + len(v)
	delete(t.s.apply.objects, string(k))
	delete(t.s.apply.values, string(k))
	if at, ok := t.fresh[string(k)]; ok {
		t.writes[at].value = v
		return
	}
	t.fresh[string(k)] = len(t.writes)
	t.writes = append(t.writes, keyValue{k, v})
}

func (t *tx) remove(k []byte) { t.set(k, nil) }

func (t *tx) get(k []byte) ([]byte, bool) {
	if at, ok := t.fresh[string(k)]; ok {
		return t.writes[at].value, t.writes[at].value != nil
	}
	v, err := read(liveOf(t.s).DB, k)
	if errors.Is(err, ErrNotFound) {
		return nil, false
	}
	if err != nil {
		halt("read the state", err)
	}
	return v, true
}

// seek is get for keys that are mostly not there. Pebble's Get asks no filter in the lowest level, where nearly everything lies, and
// reads a block there each time.
func (t *tx) seek(k []byte) ([]byte, bool) {
	if _, ok := t.fresh[string(k)]; ok {
		return t.get(k)
	}
	if t.seeker == nil {
		i, err := liveOf(t.s).NewIter(&pebble.IterOptions{UseL6Filters: true})
		if err != nil {
			halt("read the state", err)
		}
		t.seeker = i
	}
	if !t.seeker.SeekPrefixGE(k) {
		if err := t.seeker.Error(); err != nil {
			halt("read the state", err)
		}
		return nil, false
	}
	v, err := t.seeker.ValueAndErr()
	if err != nil {
		halt("read the state", err)
	}
	return bytes.Clone(v), true
}

// scan is [scan] over the state as the batch has changed it.
func (t *tx) scan(prefix, from []byte, f func(k, v []byte) (more bool, err error)) error {
	var changed []keyValue
	for _, w := range t.writes {
		if bytes.HasPrefix(w.key, prefix) && bytes.Compare(w.key, from) >= 0 {
			changed = append(changed, w)
		}
	}
	slices.SortFunc(changed, byKey)
	more := true
	upTo := func(k []byte) (err error) { // nil: all that are left
		for ; more && err == nil && len(changed) > 0 && (k == nil || bytes.Compare(changed[0].key, k) <= 0); changed = changed[1:] {
			if w := changed[0]; w.value != nil {
				more, err = f(w.key, w.value)
			}
		}
		return err
	}
	err := scan(liveOf(t.s).DB, prefix, from, func(k, v []byte) (bool, error) {
		err := upTo(k)
		if _, replaced := t.fresh[string(k)]; more && err == nil && !replaced {
			more, err = f(k, v)
		}
		return more, err
	})
	if err != nil {
		return err
	}
	return upTo(nil)
}

func (t *tx) has(k []byte) bool {
	_, ok := t.get(k)
	return ok
}

// value is get with a cache, for small values that are asked for often.
func (t *tx) value(k []byte) ([]byte, bool) { return t.cached(k, t.get) }

func (t *tx) cached(k []byte, get func([]byte) ([]byte, bool)) ([]byte, bool) {
	if v, ok := t.s.apply.values[string(k)]; ok {
		return v, true
	}
	v, ok := get(k)
	if ok {
		t.s.apply.values[string(k)] = v
	}
	return v, ok
}

func (t *tx) setValue(k, v []byte) {
	t.set(k, v)
	t.s.apply.values[string(k)] = v
}

// count raises the counter at k by n and returns what it was.
func (t *tx) count(k []byte, n uint64) uint64 {
	v, _ := t.value(k)
	before := decodeCount(v)
	t.setValue(k, binary.BigEndian.AppendUint64(nil, before+n))
	return before
}

// load returns the message at k. It is shared: change a clone.
func load[T proto.Message](t *tx, k []byte, into T) (T, bool) {
	if m, ok := t.s.apply.objects[string(k)]; ok {
		return m.(T), true
	}
	var none T
	v, ok := t.get(k)
	if !ok {
		return none, false
	}
	if err := proto.Unmarshal(v, into); err != nil {
		halt("read the state", err)
	}
	t.s.apply.objects[string(k)] = into
	return into, true
}

// store writes a message, which now belongs to the state.
func (t *tx) store(k []byte, m proto.Message) {
	t.set(k, marshal(m))
	t.s.apply.objects[string(k)] = m
}

func marshal(m proto.Message) []byte {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		halt("encode a value", err)
	}
	return b
}

// growTree puts the waiting leaves into the tree.
func (t *tx) growTree() {
	if len(t.leaves) == 0 {
		return
	}
	up, size, err := tlog.Append(applyStore{t}, t.treeSize, t.leaves)
	if err != nil {
		halt("append to the log", err)
	}
	for _, tile := range up.Tiles {
		t.set(tileKey(tile.Level, tile.N), tile.Data)
	}
	for _, e := range up.Edges {
		slot := edge{e.Index, e.Hash}
		t.set(edgeKey(e.Level, e.Index), slot.encode())
		t.s.apply.edges[e.Level][e.Index%tlog.TileWidth] = slot
	}
	t.treeSize, t.leaves = size, t.leaves[:0]
}

// applyStore is the tree as the batch has grown it.
type applyStore struct{ t *tx }

// Tile implements [tlog.Store].
func (s applyStore) Tile(level int, n int64) ([]byte, error) {
	if v, ok := s.t.get(tileKey(level, n)); ok {
		return v, nil
	}
	return nil, tlog.ErrNotStored
}

// Edge implements [tlog.Store].
func (s applyStore) Edge(level int, index int64) (tlog.Hash, error) {
	if e := s.t.s.apply.edges[level][index%tlog.TileWidth]; e.index == index {
		return e.hash, nil
	}
	return tlog.Hash{}, tlog.ErrNotStored
}

// link extends the chain by the outcome of one command: its entry and place, whether it was refused, and what time,
// size of the log and serial it left behind.
func (t *tx) link(index uint64, place int, r Result) {
	b := append(make([]byte, 0, 32+8+4+2+1+3*8), t.meta.chain[:]...)
	b = binary.BigEndian.AppendUint64(b, index)
	b = binary.BigEndian.AppendUint32(b, uint32(place))
	b = binary.BigEndian.AppendUint16(b, uint16(r.Reject))
	existing := byte(0)
	if r.Existing {
		existing = 1
	}
	b = append(b, existing)
	b = binary.BigEndian.AppendUint64(b, uint64(t.meta.now))
	b = binary.BigEndian.AppendUint64(b, t.meta.size)
	b = binary.BigEndian.AppendUint64(b, t.meta.serial)
	t.meta.chain = sha256.Sum256(b)
}
