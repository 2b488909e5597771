package datadir

import (
	"bytes"

	"dengbei/node/identity"
	"dengbei/node/status/message"
)

// Findings are what a check of secret files came to.
type Findings struct {
	Repaired []string // paths of files that were written again from memory
	Faults   []error  // each names a file that is still damaged, and the remedy
}

// Add takes over the findings of another check.
func (f *Findings) Add(more Findings) {
	f.Repaired, f.Faults = append(f.Repaired, more.Repaired...), append(f.Faults, more.Faults...)
}

// Restore makes sure that the file at path holds content that is known to be right, and notes what it had to do.
func (f *Findings) Restore(path string, content []byte) {
	if onDisk, err := identity.ReadPrivate(path); err == nil && bytes.Equal(onDisk, content) {
		return
	}
	if err := WriteFile(path, content); err != nil {
		f.Faults = append(f.Faults, message.New("file.not_rewritten", "path", path).Wrap(err))
		return
	}
	f.Repaired = append(f.Repaired, path)
}
