package volumes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/host/stall"
)

// mark is the content of [MarkName].
type mark struct {
	Network string `json:"network"`
	Centre  string `json:"centre"`
	Name    string `json:"name"`
	ID      string `json:"id"`
}

var errNoMark = errors.New(MarkName + " is missing: the volume is not mounted, or was emptied")

// volume is one volume as it was configured and added. Adding it again makes a new one.
type volume struct {
	config.Volume
	id      string          // in its mark; empty for the data directory, and until it is added
	ctx     context.Context // ends when the node stops
	backend Backend         // nil if the configuration does not let it be opened
	broken  error           // why not

	lockDays atomic.Uint32 // as last seen
	changes  atomic.Uint64 // how often it has gone or returned

	reads, writes stall.Guard // apart, so that a volume whose writes hang still serves reads
	sizing        stall.Guard
	suspect       atomic.Bool // a call has failed or is slow, so a trial write is due
	probing       atomic.Bool
	tried         time.Time // of the last trial write; only the probe uses it

	mu       sync.Mutex // guards the rest, held for an instant
	fault    error      // of the last look at the mark
	refusal  error      // of the last trial write
	scanned  bool       // its repositories were compared with the state
	recounts time.Time  // when its usage is counted next
}

func (v *volume) isData() bool { return v.Name == config.DataVolume }

func (v *volume) isBucket() bool { return v.Bucket != "" }

func (v *volume) added() bool { return v.isData() || v.id != "" }

// location returns where a repository lies, as restic's -r takes it.
func (v *volume) location(o chunkstore.Owner) string {
	if v.isBucket() {
		return v.Location() + "/" + Path(o)
	}
	return filepath.Join(v.Path, Path(o))
}

func (v *volume) readMark() (m mark, err error) {
	if v.broken != nil {
		return m, v.broken
	}
	ctx, cancel := context.WithTimeout(v.ctx, probeTimeout)
	defer cancel()
	text, err := v.backend.ReadMark(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		return m, errNoMark
	}
	if err != nil {
		return m, err
	}
	if err := json.Unmarshal(text, &m); err != nil || m.ID == "" {
		return m, fmt.Errorf("%s is damaged: write it anew from the volume's entry in %s", MarkName, stateName)
	}
	return m, nil
}

// verify returns an [ErrUnreachable] unless the volume shows its mark now.
func (v *volume) verify() error {
	if v.isData() {
		return nil
	}
	m, err := v.readMark()
	if err == nil && m.ID != v.id {
		err = fmt.Errorf("volume %s of centre %s is in its place", m.Name, m.Centre)
	}
	if err != nil {
		err = Unreachable(fmt.Sprintf("%s (%s)", v.Name, v.Location()), err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if (v.fault == nil) != (err == nil) {
		v.changes.Add(1)
	}
	v.fault = err
	return err
}

// do runs an operation on the volume. A failure counts only if the volume is still there afterwards, and with confirm so does a
// success: on a bare mount point a listing is empty and a removal succeeds.
func (v *volume) do(confirm bool, op func() error) error {
	before := v.verify
	if v.isBucket() {
		before = v.lastFault // saves a request, and the retries of one that cannot succeed
	}
	if err := before(); err != nil {
		return err
	}
	err := op()
	if errors.Is(err, ErrUnreachable) || errors.Is(err, context.Canceled) || err == nil && !confirm {
		return err
	}
	if gone := v.verify(); gone != nil {
		return gone
	}
	return err
}

func (v *volume) open(o chunkstore.Owner, create bool) (p place, err error) {
	p.volume = v
	err = v.do(create, func() (err error) {
		p.files, err = v.backend.Open(v.ctx, o, create)
		return err
	})
	return p, err
}

func (v *volume) list(ctx context.Context) (all []Found, err error) {
	err = v.do(true, func() (err error) {
		all, err = v.backend.List(ctx)
		return err
	})
	return all, err
}

// place is a repository that is open on a volume.
type place struct {
	*volume
	files Files
}
