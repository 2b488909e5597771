// Package snapshot writes, checks and loads exports of the registry.
package snapshot

import (
	"errors"

	"dengbei/node/consensus"
)

// A registry snapshot is a directory, and a BagIt bag: docs/formats/registry-snapshot.md.
const (
	snapshotFormat = "dengbei/registry-snapshot/v1"

	ManifestFile    = "manifest-sha256.txt"
	DescriptionFile = "data/snapshot.json"
	StateFile       = "data/registry"
	PolicyFile      = "data/policy.txt"
	CheckpointFile  = "data/checkpoint.txt"
)

// Files are the payload, in the manifest's order.
func Files() []string {
	return []string{CheckpointFile, PolicyFile, StateFile, DescriptionFile}
}

// ErrRefused is returned for a directory that is no whole registry snapshot, or none of this network. The text says what is wrong.
var ErrRefused = errors.New("registry snapshot refused")

// Description describes a snapshot.
type Description struct {
	Format             string   `json:"format"`
	Network            string   `json:"network"`
	Origin             string   `json:"origin"`
	TakenAt            string   `json:"taken_at"`
	Index              uint64   `json:"index"` // place in Raft's log, with the membership that was in force there
	Term               uint64   `json:"term"`
	ConfigurationIndex uint64   `json:"configuration_index"`
	Voters             []string `json:"voters"`
	Nonvoters          []string `json:"nonvoters"`
	AppliedIndex       uint64   `json:"applied_index"` // last entry that the registry was handed
	Registrations      uint64   `json:"registrations"`
	LogSize            uint64   `json:"log_size"`
	LogRoot            string   `json:"log_root"`

	// Digest is the SHA-256 of the manifest, and with it of everything.
	Digest string `json:"-"`
}

func (d *Description) point() consensus.Point {
	p := consensus.Point{Index: d.Index, Term: d.Term, ConfigurationIndex: d.ConfigurationIndex}
	for _, id := range d.Voters {
		p.Servers = append(p.Servers, consensus.Server{ID: id, Voter: true})
	}
	for _, id := range d.Nonvoters {
		p.Servers = append(p.Servers, consensus.Server{ID: id})
	}
	return p
}
