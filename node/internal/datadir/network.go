package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/nodepb"
)

// The file that enrolment leaves: what the node must know of the network before it has a state of its own.
func NetworkPath(cfg config.Config) string { return cfg.Path("network.pb") }

// LoadNetwork reads what enrolment or founding left. [ErrNotEnrolled] if there is none.
func LoadNetwork(cfg config.Config) (*nodepb.EnrolReply, error) {
	b, err := os.ReadFile(NetworkPath(cfg))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", cfg.DataDir, ErrNotEnrolled)
	}
	if err != nil {
		return nil, fmt.Errorf("read network file: %w", err)
	}
	var n nodepb.EnrolReply
	if err := proto.Unmarshal(b, &n); err != nil {
		return nil, fmt.Errorf("network file %s is damaged: enrol again with a new token: %w", NetworkPath(cfg), err)
	}
	return &n, nil
}

// SaveNetwork durably replaces what [LoadNetwork] reads.
func SaveNetwork(cfg config.Config, n *nodepb.EnrolReply) error {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(n)
	if err != nil {
		return fmt.Errorf("write network file: %w", err)
	}
	return WriteFile(NetworkPath(cfg), b)
}

// Errors of founding, enrolling and starting.
var (
	// ErrNotEnrolled is returned when the data directory belongs to no network yet.
	ErrNotEnrolled = errors.New("not part of a network: run `dengbei network init` or `dengbei node enrol` first")
	// ErrEnrolled is returned when the data directory belongs to a network already.
	ErrEnrolled = errors.New("already part of a network: use an empty data_dir, or start the node")
)
