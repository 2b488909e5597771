package snapshot

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/durable"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Export sends a state as it is at one moment. point gives an entry's place in Raft's log.
func Export(state *registry.State, point func(applied uint64) (consensus.Point, error), send func(*nodepb.ExportReply) error) (err error) {
	view, err := state.View()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, view.Close()) }()
	first, err := describeRegistry(view, point)
	if err != nil {
		return err
	}
	if err := send(first); err != nil {
		return err
	}
	sum := sha256.New()
	out := bufio.NewWriterSize(writerFunc(func(b []byte) error { return send(&nodepb.ExportReply{Data: b}) }), 1<<20)
	if err := view.Export(io.MultiWriter(out, sum)); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	return send(&nodepb.ExportReply{Sha256: sum.Sum(nil)})
}

type writerFunc func([]byte) error

func (f writerFunc) Write(b []byte) (int, error) { return len(b), f(b) }

func describeRegistry(view *registry.View, point func(uint64) (consensus.Point, error)) (*nodepb.ExportReply, error) {
	network, err := view.Network()
	if err != nil {
		return nil, err
	}
	at, err := point(view.Applied())
	if err != nil {
		return nil, err
	}
	root, err := view.Root(view.Size())
	if err != nil {
		return nil, err
	}
	d := Description{
		Format: snapshotFormat, Network: network.GetName(), Origin: network.GetOrigin(), TakenAt: registry.FormatTime(time.Now().UnixMilli()),
		Index: at.Index, Term: at.Term, ConfigurationIndex: at.ConfigurationIndex, Voters: []string{}, Nonvoters: []string{},
		AppliedIndex: view.Applied(), LogSize: view.Size(), LogRoot: hex.EncodeToString(root[:]),
	}
	for _, s := range at.Servers {
		if s.Voter {
			d.Voters = append(d.Voters, s.ID)
		} else {
			d.Nonvoters = append(d.Nonvoters, s.ID)
		}
	}
	if d.Registrations, err = view.Registrations(); err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return nil, err
	}
	reply := &nodepb.ExportReply{Description: append(text, '\n')}
	policy, err := view.Policy()
	if err != nil {
		return nil, err
	}
	cp, err := view.LatestCheckpoint()
	if err == nil {
		if its, other := view.PolicyOf(cp); other == nil { // else it is from before the log had a policy
			policy, reply.Checkpoint = its, cp.GetNote()
		}
	} else if !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	reply.Policy = policy.Format()
	return reply, nil
}

const snapshotReadme = `This directory holds the whole registry of a registration-and-backup network (登记备份), as it was at one moment:
every registration, member, agreement and checkpoint. The records themselves are in the centres' backups.

Is it whole?       sha256sum -c manifest-sha256.txt
What is it?        data/snapshot.json
Put it to use:     dengbei network snapshot --help
Without dengbei:   data/registry is a plain list of keys and values. Their meaning is described in the program's
                   source under docs/formats, registry-snapshot.md and registry.md.
`

// Write writes a registry snapshot into dir, which is empty, as export gives it. On nil all files are synced; the name of dir is
// the caller's business.
func Write(dir string, export func(put func(*nodepb.ExportReply) error) error) (_ *Description, err error) {
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o755); err != nil {
		return nil, err
	}
	small := map[string][]byte{}
	var digest []byte
	err = durable.ExportStream(filepath.Join(dir, StateFile), 0o644, false, func(w io.Writer) error {
		sum := sha256.New()
		out := bufio.NewWriterSize(io.MultiWriter(w, sum), 1<<20)
		err := export(func(r *nodepb.ExportReply) error {
			if len(r.GetDescription()) > 0 {
				small[DescriptionFile], small[PolicyFile], small[CheckpointFile] = r.GetDescription(), r.GetPolicy(), r.GetCheckpoint()
			}
			digest = r.GetSha256()
			_, err := out.Write(r.GetData())
			return err
		})
		if err := errors.Join(err, out.Flush()); err != nil {
			return err
		}
		if !bytes.Equal(digest, sum.Sum(nil)) {
			return fmt.Errorf("what came is not what was sent, or not all of it: %w", rpc.ErrInvalid)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var manifest strings.Builder
	for _, name := range Files() {
		if name != StateFile {
			sum := sha256.Sum256(small[name])
			if err := durable.ExportFile(filepath.Join(dir, name), small[name], 0o644, false); err != nil {
				return nil, err
			}
			fmt.Fprintf(&manifest, "%x  %s\n", sum, name)
			continue
		}
		fmt.Fprintf(&manifest, "%x  %s\n", digest, name)
	}
	for name, text := range map[string]string{
		"bagit.txt": "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n", "README.txt": snapshotReadme, ManifestFile: manifest.String(),
	} {
		if err := durable.ExportFile(filepath.Join(dir, name), []byte(text), 0o644, false); err != nil {
			return nil, err
		}
	}
	return Read(dir)
}
