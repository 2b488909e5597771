package replication

import (
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
)

// LostFile says for which manifests a receipt does not need a file of the set, because no centre had it.
type LostFile struct {
	From  uint64 // sequence of the manifest with which it was declared lost
	Until uint64 // of the one with which it was back; 0 if it is not
}

func (f LostFile) lostAt(sequence uint64) bool {
	return f.From != 0 && f.From <= sequence && (f.Until == 0 || sequence < f.Until)
}

// allLost reports whether a receipt for a sequence can do without all of these files.
func (h Holding) allLost(names map[string]bool, sequence uint64) bool {
	for name := range names {
		if !h.Lost[name].lostAt(sequence) {
			return false
		}
	}
	return true
}

// chain returns the manifests that lead to the newest, oldest first. After a loss one continues an earlier manifest than the last.
func (h Holding) chain() ([]ManifestRef, error) {
	var chain []ManifestRef
	var parent digest.Digest
	for i, m := range slices.Backward(h.Manifests) {
		if m.Sequence != uint64(i)+1 {
			return nil, fmt.Errorf("%w: manifest %d in the list has sequence %d", ErrInconsistent, i+1, m.Sequence)
		}
		if len(chain) == 0 || m.Digest == parent {
			chain, parent = append(chain, m), m.Parent
		} else if len(h.Lost) == 0 {
			return nil, fmt.Errorf("%w: manifest %d has parent %s, want %s", ErrInconsistent, i+2, parent, m.Digest)
		}
	}
	if !parent.IsZero() {
		return nil, fmt.Errorf("%w: parent %s is no manifest", ErrInconsistent, parent)
	}

	slices.Reverse(chain)
	return chain, nil
}

// upTo returns how many manifests of a chain have at most a sequence.
func upTo(chain []ManifestRef, sequence uint64) int {
	n, _ := slices.BinarySearchFunc(chain, sequence, func(m ManifestRef, sequence uint64) int {
		if m.Sequence <= sequence {
			return -1
		}
		return 1
	})
	return n
}
