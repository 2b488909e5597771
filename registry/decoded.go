package registry

import (
	"slices"
	"sync"

	"dengbei/registry/registrypb"
)

// maxDecodedBytes is of how many bytes of entries the commands are kept.
const maxDecodedBytes = 4 << 20

// decoded keeps the commands of entries from when a follower has looked at them until it applies them, a moment later. An entry is known by where its bytes
// lie, which nobody changes; one that is not found is decoded again, to the same commands. The zero value is ready; it may be used concurrently.
type decoded struct {
	mu      sync.Mutex
	entries []decodedEntry // the oldest first
	bytes   int
}

type decodedEntry struct {
	data     []byte
	commands []*registrypb.Command
}

// keep gives up commands, which the caller must not use any more.
func (d *decoded) keep(data []byte, commands []*registrypb.Command) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(commands) == 0 {
		return
	}
	d.entries, d.bytes = append(d.entries, decodedEntry{data, commands}), d.bytes+len(data)
	for d.bytes > maxDecodedBytes {
		d.drop(1)
	}
}

// take is [DecodeEntry]. Entries are applied in the order in which they came, so those before this one never will be, and are dropped.
func (d *decoded) take(data []byte) ([]*registrypb.Command, error) {
	d.mu.Lock()
	i := slices.IndexFunc(d.entries, func(e decodedEntry) bool { return len(e.data) == len(data) && &e.data[0] == &data[0] })
	if i < 0 {
		d.mu.Unlock()
		return DecodeEntry(data)
	}
	defer d.mu.Unlock()
	commands := d.entries[i].commands
	d.drop(i + 1)
	return commands, nil
}

// drop forgets the oldest entries. d.mu is held.
func (d *decoded) drop(n int) {
	for _, e := range d.entries[:n] {
		d.bytes -= len(e.data)
	}
	clear(d.entries[:n])
	d.entries = d.entries[n:]
}
