package replica

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/status/message"
)

// Verdict is what the voters have said of this node's state. Its file lies with the Raft log and snapshots, because a state that is rebuilt
// from those may be wrong again; [Remedy] takes it away with them. The zero Verdict has no objection. It is safe for concurrent use.
type Verdict struct {
	saving  sync.Mutex // guards file, held while it is written
	file    durable.JSONFile[finding]
	current atomic.Pointer[finding]
}

type finding struct {
	Against     []string `json:"contradicted_by,omitempty"` // a majority of the voters
	Unconfirmed bool     `json:"unconfirmed,omitempty"`     // the state came in a snapshot, and the voters have not confirmed it since
}

// Load reads the verdict of earlier runs.
func (v *Verdict) Load(cfg config.Config) error {
	v.file = durable.JSONFile[finding]{Path: datadir.Verdict.Path(cfg), Newline: true, Checksum: true}
	var f finding
	if _, err := v.file.Load(&f); err != nil {
		return fmt.Errorf("%s: %w; it may have said that this centre's registry is wrong: %s", v.file.Path, err, Remedy)
	}
	v.current.Store(&f)
	return nil
}

func (v *Verdict) finding() finding {
	if f := v.current.Load(); f != nil {
		return *f
	}
	return finding{}
}

// change takes effect even if the file cannot be written. Without an objection there is no file.
func (v *Verdict) change(edit func(*finding)) error {
	v.saving.Lock()
	defer v.saving.Unlock()
	f := v.finding()
	edit(&f)
	v.current.Store(&f)
	if len(f.Against) == 0 && !f.Unconfirmed {
		return os.RemoveAll(v.file.Path) // if a crash brings it back, the next comparison removes it
	}
	return v.file.Save(f)
}

// Diverged reports whether a majority of the voters contradicts the state.
func (v *Verdict) Diverged() bool { return len(v.finding().Against) > 0 }

// Err says who contradicts the state and what to do; nil unless it has diverged.
func (v *Verdict) Err() error {
	against := v.finding().Against
	if len(against) == 0 {
		return nil
	}
	return message.New("registry.differs").Wrap(fmt.Errorf("the voters %v, a majority, agree on another, so this one is wrong. "+
		"This centre does not lead or pass its registry on until it is rebuilt: %s", against, Remedy))
}
