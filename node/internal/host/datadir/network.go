package datadir

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadisk"
	"dengbei/node/nodepb"
)

// The file that enrolment leaves: what the node must know of the network before it has a state of its own.
func NetworkPath(cfg config.Config) string { return Enrolment.Path(cfg) }

// CheckPresent refuses an empty data directory. It proposes a network, with [ErrNotEnrolled], only if nothing tells of an earlier centre.
func CheckPresent(cfg config.Config) error {
	err := cfg.CheckDataDir()
	if _, unknown := errors.AsType[datadisk.EmptyError](err); unknown {
		return fmt.Errorf("%w; only if the centre is new: %s: %w", err, cfg.DataDir, ErrNotEnrolled)
	}
	return err
}

// LoadNetwork reads what enrolment or founding left. [ErrNotEnrolled] if there is none.
func LoadNetwork(cfg config.Config) (*nodepb.EnrolReply, error) {
	if err := CheckPresent(cfg); err != nil {
		return nil, err
	}
	if err := CheckFormat(cfg); err != nil {
		return nil, err
	}

	b, err := os.ReadFile(NetworkPath(cfg))
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(State.Path(cfg)); err == nil {
			return nil, fmt.Errorf("%s is missing; if this centre was a member, put it back from a copy, else it is %w", NetworkPath(cfg), ErrNotEnrolled)
		}
		return nil, cmp.Or(datadisk.CheckMounted(cfg.DataDir), fmt.Errorf("%s: %w", cfg.DataDir, ErrNotEnrolled))
	}
	if err != nil {
		return nil, fmt.Errorf("read network file: %w", err)
	}
	var n nodepb.EnrolReply
	if rest, ok := bytes.CutPrefix(b, []byte(checksumTag)); ok && !bytes.Equal(b, withChecksum(rest[min(len(rest), sha256.Size):])) {
		err = errors.New("it does not match its checksum")
	} else if err = (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(b, &n); err == nil && n.GetMember() == nil {
		err = errors.New("it names no member")
	}
	if err != nil {
		err = fmt.Errorf("network file %s is damaged: put it back from a copy, or enrol again with a new token: %w", NetworkPath(cfg), err)
		return nil, WarnOfBreakIn(err)
	}
	return &n, nil
}

// SaveNetwork durably replaces what [LoadNetwork] reads.
func SaveNetwork(cfg config.Config, n *nodepb.EnrolReply) error {
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(n)
	if err != nil {
		return fmt.Errorf("write network file: %w", err)
	}
	return WriteFile(NetworkPath(cfg), withChecksum(b))
}

// checksumTag begins field 2047 of 32 bytes, with the SHA-256 of the rest of the file. It counts only at the start: earlier releases write
// none, and move it to the end when they change the file.
const checksumTag = "\xfa\x7f\x20"

func withChecksum(message []byte) []byte {
	sum := sha256.Sum256(message)
	return slices.Concat([]byte(checksumTag), sum[:], message)
}

// Errors of founding, enrolling and starting.
var (
	// ErrNotEnrolled is returned when the data directory belongs to no network yet.
	ErrNotEnrolled = errors.New("not part of a network: run `dengbei network init` or `dengbei node enrol` first")
	// ErrEnrolled is returned when the data directory belongs to a network already.
	ErrEnrolled = errors.New("already part of a network: use an empty data_dir, or start the node")
)
