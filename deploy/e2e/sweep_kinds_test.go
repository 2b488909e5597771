//go:build e2e

package e2e

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"dengbei/deploy/e2e/network"
)

// The stores that trials treat in a way of their own.
const (
	credentialsStore  = "credentials/"
	quarantineStore   = "quarantine/"
	auditLogsStore    = "logbooks/"
	snapshotsStore    = "raft/snapshots/"
	stateStore        = "state/"
	repositoriesStore = "repositories/"
	heldStore         = "held/"
)

// tolerated returns the faults of a store that may go unreported, provided that every answer is right.
func tolerated(s network.Store) []fault {
	return map[string][]fault{"deletion": {deleted}, "flipped bit": {flipped}, "content": {flipped, zeroed}, "any": allFaults()}[s.Unreported]
}

// fault is what a disk does to a file.
type fault string

const (
	flipped   fault = "flipped bit"
	zeroed    fault = "zeroed block"
	truncated fault = "truncation"
	deleted   fault = "deletion"
)

func allFaults() []fault { return []fault{flipped, zeroed, truncated, deleted} }

// apply damages a file at a byte that is not zero, so as to miss most unused space. It returns the new content and the place.
func (f fault) apply(file string, content []byte, random *rand.Rand) (damaged []byte, at int, err error) {
	if f == deleted {
		return nil, 0, os.Remove(file)
	}
	var used []int
	for i, b := range content {
		if b != 0 {
			used = append(used, i)
		}
	}
	if len(used) == 0 {
		return nil, 0, fmt.Errorf("%s has nothing to damage", file)
	}
	const block = 4096
	damaged, at = slices.Clone(content), used[random.IntN(len(used))]
	switch f {
	case flipped:
		damaged[at] ^= 1 << random.IntN(8)
	case zeroed:
		at -= at % block
		clear(damaged[at:min(at+block, len(damaged))])
	case truncated:
		damaged = damaged[:at]
	}
	return damaged, at, os.WriteFile(file, damaged, 0o600)
}

// sameMeaning reports whether damage has hit only what no reader uses: a comment, white space, padding, or the name of a checksum.
func sameMeaning(sound, damaged []byte) bool {
	if i := bytes.LastIndex(sound, []byte(",\n\"sha256\":")); i >= 0 {
		return bytes.HasPrefix(damaged, sound[:i])
	}
	return meaning(sound) == meaning(damaged)
}

func meaning(b []byte) string {
	var parts []string
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
			block.Bytes, _ = x509.MarshalPKCS8PrivateKey(key) // the public half is computed anew
		}
		parts = append(parts, string(block.Bytes))
	}
	if parts == nil {
		for line := range strings.Lines(string(b)) {
			if !strings.HasPrefix(line, "#") {
				parts = append(parts, strings.TrimSpace(line))
			}
		}
	}
	return strings.Join(parts, "")
}
