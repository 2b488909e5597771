package registry

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// putLogbookHead takes note of how far a node's logbook got. Only the newest head is kept, with a hash over all before it: a centre that
// changes what it has written cannot give that hash any more. One head a day also goes into the public log.
func (t *tx) putLogbookHead(c *registrypb.LogbookHead) Result {
	if len(c.GetChain()) != sha256.Size || c.GetEntries() == 0 || c.GetHeads() != 0 || len(c.GetSum()) != 0 || c.GetAtMillis() != 0 {
		return refuse(RejectMalformed, "head of the logbook of %.80q", ServerID(c.GetCode(), c.GetSerial()))
	}
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	last, begun := load(t, logbookKey(m.GetCode(), m.GetSerial()), &registrypb.LogbookHead{})
	switch {
	case c.GetEntries() == last.GetEntries() && string(c.GetChain()) == string(last.GetChain()):
		return Result{Existing: true}
	case c.GetEntries() <= last.GetEntries():
		return refuse(RejectLogbookHead, "logbook of %s with %d entries, %d are registered", MemberID(m), c.GetEntries(), last.GetEntries())
	}
	var before [sha256.Size]byte
	copy(before[:], last.GetSum())
	sum := tlog.LogbookSum(before, c.GetEntries(), [sha256.Size]byte(c.GetChain()))
	h := proto.CloneOf(c)
	h.Heads, h.Sum, h.AtMillis = last.GetHeads()+1, sum[:], t.meta.now
	t.store(logbookKey(m.GetCode(), m.GetSerial()), h)
	if t.net.GetLevel() >= passesLevel {
		t.publishHeadsDaily()
	} else if begun && dayOf(last.GetAtMillis()) != dayOf(h.GetAtMillis()) {
		t.publishHead(h)
	}
	return Result{}
}

// publishHeadsDaily publishes the new heads of all logbooks with the network's first head of a day. Each at its own time would need its
// own checkpoint and time-stamp, which are many times larger.
func (t *tx) publishHeadsDaily() {
	round, begun := t.value(key(keyLogbookRound))
	if begun && startOfDay(int64(decodeCount(round))) == startOfDay(t.meta.now) {
		return
	}
	t.setValue(key(keyLogbookRound), binary.BigEndian.AppendUint64(nil, uint64(t.meta.now)))
	if !begun {
		return
	}
	for _, m := range t.members() { // a scan of the heads would step over all their old values
		h, _ := load(t, logbookKey(m.GetCode(), m.GetSerial()), &registrypb.LogbookHead{})
		k := key(keyLogbookPublished, m.GetCode(), m.GetSerial())
		if published, _ := t.value(k); decodeCount(published) < h.GetHeads() {
			t.setValue(k, binary.BigEndian.AppendUint64(nil, h.GetHeads()))
			t.publishHead(h)
		}
	}
}

func (t *tx) publishHead(h *registrypb.LogbookHead) {
	seq := t.meta.size
	t.set(key(keyLogbookDay, h.GetCode(), h.GetSerial(), seq), marshal(h))
	t.set(seqKey(keyLogbookLeaf, seq), key(keyLogbookDay, h.GetCode(), h.GetSerial(), seq))
	t.addLeaf(logbookLeaf(t.net.GetOrigin(), h))
}

func logbookKey(code string, serial uint64) []byte { return key(keyLogbook, code, serial) }

func logbookLeaf(origin string, h *registrypb.LogbookHead) []byte {
	return tlog.LogbookLeaf(origin, ServerID(h.GetCode(), h.GetSerial()), h.GetEntries(), h.GetHeads(), [sha256.Size]byte(h.GetSum()))
}

// LogbookHead returns the newest registered head of a node's logbook, or an error matching [ErrNotFound].
func (r *Reader) LogbookHead(serverID string) (*registrypb.LogbookHead, error) {
	code, serial, err := ParseServerID(serverID)
	if err != nil {
		return nil, err
	}
	return one(r, "logbook of "+serverID, logbookKey(code, serial), &registrypb.LogbookHead{})
}

// PublishedLogbookHeads returns the heads of a node's logbook that are in the public log, oldest first.
func (r *Reader) PublishedLogbookHeads(serverID string) ([]*registrypb.LogbookHead, error) {
	code, serial, err := ParseServerID(serverID)
	if err != nil {
		return nil, err
	}
	return list(r, "logbook of "+serverID, key(keyLogbookDay, code, serial), func() *registrypb.LogbookHead { return &registrypb.LogbookHead{} },
		func(*registrypb.LogbookHead) bool { return true })
}

// LogbookLeaf returns the leaf that the head of a logbook at a position gives, or an error matching [ErrNotFound] if none stands there.
func (r *Reader) LogbookLeaf(seq uint64) (leaf []byte, err error) {
	err = r.at(func(db keyReader) error {
		place, err := read(db, seqKey(keyLogbookLeaf, seq))
		if err != nil {
			return err
		}
		v, err := read(db, place)
		if err != nil {
			return err
		}
		h, err := decode("head of a logbook", v, &registrypb.LogbookHead{})
		if err != nil {
			return err
		}
		if len(h.GetSum()) != sha256.Size || binary.BigEndian.Uint64(place[len(place)-8:]) != seq {
			return ErrCorrupt
		}
		b, err := read(db, key(keyNetwork))
		if err != nil {
			return err
		}
		n, err := decode("network", b, &registrypb.Network{})
		leaf = logbookLeaf(n.GetOrigin(), h)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("head of a logbook at %d: %w", seq, err)
	}
	return leaf, nil
}
