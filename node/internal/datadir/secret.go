package datadir

import (
	"bytes"
	"fmt"

	"dengbei/node/identity"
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
		f.Faults = append(f.Faults, fmt.Errorf("%s is damaged or missing and cannot be written again; do not stop the node before it is: %w", path, err))
		return
	}
	f.Repaired = append(f.Repaired, path)
}
