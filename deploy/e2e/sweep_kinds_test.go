//go:build e2e

package e2e

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
)

// fileKind is one kind of file in a data directory, as docs/reference/data-directory.md lists them.
type fileKind struct {
	name     string
	patterns string // relative to the data directory, separated by spaces

	// tolerated are the faults that may go unreported, provided that every answer is right. The comment of each kind says why.
	tolerated []fault
	// fixed kinds never change, so a repair brings back the same bytes. Others are repaired when they are written anew.
	fixed bool
	// inPlace kinds change without being written anew, so a change proves no repair.
	inPlace bool
	// alias is a word by which a message may name such a file.
	alias string
}

// fileKinds returns all kinds. The first match counts.
func fileKinds() []fileKind {
	lost := []fault{deleted}
	return []fileKind{
		{name: "signing keys", patterns: "keys/authority*.key keys/receipt.key keys/cosigner.key keys/signing-*/*", fixed: true},
		{name: "sealing key", patterns: "keys/sealing*.key", fixed: true},
		{name: "log key", patterns: "keys/log.key"},
		{name: "gossip key", patterns: "keys/gossip.key", tolerated: []fault{flipped}}, // at the CA's holder, any key becomes the network's
		{name: "repository password", patterns: "keys/repository-*.password", fixed: true},
		{name: "list of escrowed keys", patterns: "keys/escrowed.json", alias: "is not in escrow"},
		{name: "CA", patterns: "ca/ca.*", fixed: true},
		{name: "node credential", patterns: "credentials/node.*", fixed: true},
		{name: "officer's credential", patterns: "credentials/*", alias: "account sign-in"},
		{name: "accounts", patterns: "accounts.json"},
		{name: "enrolment", patterns: "network.pb", fixed: true},
		{name: "last signed checkpoint", patterns: "cosigned.json"},
		{name: "own repository", patterns: "repositories/*/config repositories/*/*/* repositories/*/data/*/*", fixed: true},
		{name: "held copy", patterns: "held/*/config held/*/*/* held/*/data/*/*", fixed: true},
		{name: "notes in repositories", patterns: "repositories/*/* held/*/*"},
		{name: "manifests and reports", patterns: "documents/*/*/*", fixed: true},
		{name: "caches", patterns: "sets/* tables/* tables/*/* raft/probe state/probe", tolerated: allFaults()}, // checked when read, and made again when needed
		{name: "lock files", patterns: "quarantine/lock logbooks/*/lock state/*/LOCK", fixed: true},
		{name: "quarantine", patterns: "quarantine/*/* quarantine/*/*/*/*/* quarantine/*/*/*/*/*/*", inPlace: true},
		{name: "outbox", patterns: "events/*", tolerated: lost}, // an event is a note about work that is done
		{name: "audit logs", patterns: "logbooks/*/*.jsonl", inPlace: true},
		{name: "configuration digest", patterns: "logbooks/configuration"},
		{name: "reviews", patterns: "reviews/*.json imports/*/state.json", tolerated: lost},                                                                                             // the officer asks again
		{name: "auto-approval policy", patterns: "policies/*.json", tolerated: lost},                                                                                                    // officers decide
		{name: "progress", patterns: "scrubbed/* audited/* drilled/* listed/* conversion/* purged/* openings/* full-text/* recovered/* drills/* disposal/* history/*", tolerated: lost}, // the job starts again
		{name: "alarms", patterns: "alarms.json", tolerated: lost},                                                                                                                      // they stay in the node's log
		{name: "announced head", patterns: "logbook-head.json"},
		{name: "reserve", patterns: "reserve", tolerated: []fault{flipped, zeroed}}, // only its size matters
		{name: "Raft snapshot", patterns: "raft/snapshots/*/*", fixed: true},
		// The databases have free pages and superseded records, and check each page or block that they read.
		{name: "Raft log", patterns: "raft/raft.*", inPlace: true, tolerated: allFaults(), alias: "/raft"},
		{name: "state", patterns: "state/CURRENT_STATE state/*/*", inPlace: true, tolerated: allFaults(), alias: "/state/"},
		{name: "catalogue", patterns: "catalogue.db*", inPlace: true, tolerated: allFaults()},
		{name: "item index", patterns: "items/* imports/*/*.db*", inPlace: true, tolerated: allFaults()},
		{name: "appointments", patterns: "superior.json", tolerated: lost}, // the checklist asks again, and lower centres report again
	}
}

func kindOf(file string) (fileKind, bool) {
	for _, k := range fileKinds() {
		for pattern := range strings.FieldsSeq(k.patterns) {
			if ok, _ := path.Match(pattern, file); ok {
				return k, true
			}
		}
	}
	return fileKind{}, false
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
