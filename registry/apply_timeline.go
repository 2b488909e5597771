package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// MaxTokenBytes is the longest time-stamp token that the registry takes; with the certificates of its authority one has 2 to 7 KB.
const MaxTokenBytes = 16 << 10

// timeline is a Merkle tree whose leaves are published checkpoints and time-stamp tokens, in order. A token covers the leaves before it
// and is the next one, so that it renews every earlier token and what that covers. What is appended stays in memory.
type timeline struct {
	logSize uint64 // of the newest checkpoint in it
	size    uint64 // leaves
	read    func(k []byte) ([]byte, error)
	stored  int64       // hashes that read gives
	fresh   []tlog.Hash // those behind them
}

func openTimeline(read func(k []byte) ([]byte, error)) (*timeline, error) {
	l := &timeline{read: read}
	v, err := read(key(keyTimeline))
	if errors.Is(err, ErrNotFound) {
		return l, nil
	}
	if err == nil && len(v) != 16 {
		err = ErrCorrupt
	}
	if err != nil {
		return nil, fmt.Errorf("timeline: %w", err)
	}
	l.logSize, l.size = binary.BigEndian.Uint64(v), binary.BigEndian.Uint64(v[8:])
	l.stored = xtlog.StoredHashCount(int64(l.size))
	return l, nil
}

func (l *timeline) head() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, l.logSize), l.size)
}

// ReadHashes implements [xtlog.HashReader].
func (l *timeline) ReadHashes(indexes []int64) ([]xtlog.Hash, error) {
	out := make([]xtlog.Hash, len(indexes))
	for i, at := range indexes {
		if at >= l.stored {
			out[i] = l.fresh[at-l.stored]
			continue
		}
		v, err := l.read(key(keyTimelineHash, uint64(at)))
		if err == nil && len(v) != len(out[i]) {
			err = ErrCorrupt
		}
		if err != nil {
			return nil, fmt.Errorf("timeline, hash %d: %w", at, err)
		}
		copy(out[i][:], v)
	}
	return out, nil
}

func (l *timeline) add(leaf []byte) error {
	hashes, err := xtlog.StoredHashes(int64(l.size), leaf, l)
	if err != nil {
		return fmt.Errorf("timeline of %d leaves: %w", l.size, err)
	}
	l.fresh = append(l.fresh, hashes...)
	l.size++
	return nil
}

func (l *timeline) root() (tlog.Hash, error) { return xtlog.TreeHash(int64(l.size), l) }

// cover appends the checkpoints up to a size of the log to the timeline, and returns the positions they got there.
func (t *tx) cover(l *timeline, logSize uint64) (places [][2]uint64) {
	err := t.scan([]byte{keyCheckpoint}, key(keyCheckpoint, l.logSize+1), func(_, v []byte) (bool, error) {
		cp, err := decode("checkpoint", v, &registrypb.Checkpoint{})
		if err != nil || cp.GetSize() > logSize {
			return false, err
		}
		places = append(places, [2]uint64{cp.GetSize(), l.size})
		l.logSize = cp.GetSize()
		return true, l.add(cp.GetNote())
	})
	if err != nil {
		halt("append to the timeline", err)
	}
	return places
}

func (t *tx) putTimestamp(c *registrypb.Timestamp) Result {
	if len(c.GetRoot()) != sha256.Size || len(c.GetToken()) == 0 || len(c.GetToken()) > MaxTokenBytes || c.GetSize() == 0 || c.GetLogSize() == 0 ||
		!validMillis(c.GetRenewAtMillis()) || !validMillis(c.GetValidUntilMillis()) || c.GetRenewAtMillis() > c.GetValidUntilMillis() ||
		c.GetRegisteredAtMillis() != 0 {
		return refuse(RejectMalformed, "time-stamp by %q", c.GetAuthority())
	}
	place := key(keyTimestamp, c.GetSize())
	if known, ok := load(t, place, &registrypb.Timestamp{}); ok && bytes.Equal(known.GetToken(), c.GetToken()) { // a retry after a lost reply
		return Result{Existing: true}
	}
	m, ok := t.member(c.GetAuthority())
	if !ok || !m.GetVoter() { // who answers for the checkpoints answers for their time
		return refuse(RejectNotMember, "time-stamp by %q, as a voter", c.GetAuthority())
	}
	if m.GetAuthorityVkey() != c.GetVkey() {
		return refuse(RejectUnknownKey, "time-stamp by %s with %q", c.GetAuthority(), c.GetVkey())
	}
	if !t.signed(c.GetAuthority(), c.GetLogSize()-1, tlog.TokenStatement(t.net.GetOrigin(), c.GetToken()), c.GetSignature()) {
		return refuse(RejectSignature, "time-stamp by %s", c.GetAuthority())
	}
	l, err := openTimeline(func(k []byte) ([]byte, error) {
		v, ok := t.get(k)
		if !ok {
			return nil, ErrNotFound
		}
		return v, nil
	})
	if err != nil {
		halt("read the timeline", err)
	}
	places := t.cover(l, c.GetLogSize())
	if l.logSize != c.GetLogSize() || l.size != c.GetSize() {
		return refuse(RejectTimeline, "time-stamp by %s over %d leaves, there are %d", c.GetAuthority(), c.GetSize(), l.size)
	}
	root, err := l.root()
	if err != nil {
		halt("compute the timeline's root", err)
	}
	if !bytes.Equal(root[:], c.GetRoot()) {
		return refuse(RejectTimeline, "time-stamp by %s over root %x, own %x", c.GetAuthority(), c.GetRoot(), root[:])
	}
	if err := l.add(c.GetToken()); err != nil {
		halt("append to the timeline", err)
	}
	for _, p := range places {
		t.set(key(keyStamped, p[0]), binary.BigEndian.AppendUint64(nil, p[1]))
	}
	for i, h := range l.fresh {
		t.set(key(keyTimelineHash, uint64(l.stored)+uint64(i)), h[:])
	}
	t.set(key(keyTimeline), l.head())
	c = proto.CloneOf(c)
	c.RegisteredAtMillis = t.meta.now
	t.store(place, c)
	t.set(key(keyTimestampEnd, c.GetSize()), binary.BigEndian.AppendUint64(nil, uint64(c.GetValidUntilMillis())))
	if t.net.GetLevel() >= renewalLevel {
		t.set(key(keyRenewal, uint64(c.GetValidUntilMillis()), c.GetSize()), []byte{})
	}
	return Result{}
}
