package checkpoint

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/witness"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// witnessEvery is how often witnesses are asked. Each checkpoint vouches for all before it.
const witnessEvery = 10 * time.Second

// openWitnesses makes this centre the witness that its configuration wants, and gets ready to ask others.
func (s *Service) openWitnesses() (err error) {
	if len(s.cfg.WitnessFor) > 0 {
		name := func(key ed25519.PublicKey) string { return tlog.CosignerName(s.network.GetOrigin(), s.cfg.Centre, key) }
		if s.Witness, err = witness.Open(datadir.Witness.Path(s.cfg), name, s.cfg.WitnessFor); err != nil {
			return fmt.Errorf("%w: witness_for: %w", config.ErrInvalid, err)
		}
	}
	w := &Witnesses{path: datadir.Witnessed.Path(s.cfg), state: s.ledger.State, alarm: s.incidents.For(alarm.Diverged), log: s.log}
	for _, c := range s.cfg.Witnesses {
		a, err := witness.NewAsker(c.VKey, c.URL, s.cfg.ProxyURL())
		if err != nil {
			return fmt.Errorf("%w: witnesses: %w", config.ErrInvalid, err)
		}
		w.askers = append(w.askers, a)
	}
	if w.stored, err = os.ReadFile(w.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("witnessed checkpoint: %w", err)
	}
	s.Witnesses = w
	return nil
}

// keptSizes is for how many checkpoints further cosignatures are kept: they may come before the checkpoint is published.
const keptSizes = 8

// Witnesses has what this network publishes countersigned outside it, and keeps all cosignatures that a published checkpoint does not carry:
// those of witnesses, and of voters that answered the leader late.
type Witnesses struct {
	askers []*witness.Asker
	path   string
	state  func() *registry.State
	alarm  func(what *message.Message, err error)
	log    *slog.Logger

	mu      sync.Mutex          // guards what follows
	further map[uint64][]string // signature lines by size of the log
	stored  []byte              // the last one that witnesses have countersigned, as it was when the node started
}

// Add keeps signature lines, which were verified, over the checkpoint of that size.
func (w *Witnesses) Add(size uint64, lines []string) {
	if len(lines) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.further == nil {
		w.further = map[uint64][]string{}
	}
	for _, line := range lines {
		if !slices.Contains(w.further[size], line) {
			w.further[size] = append(w.further[size], line)
		}
	}
	if len(w.further) > keptSizes {
		delete(w.further, slices.Min(slices.Collect(maps.Keys(w.further))))
	}
}

// Newest returns the newest published checkpoint with cosignatures that it does not carry by itself, and those; nil if there is none.
func (w *Witnesses) Newest() ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, size := range slices.Backward(slices.Sorted(maps.Keys(w.further))) {
		cp, err := w.state().CheckpointCovering(size - 1)
		if errors.Is(err, registry.ErrNotFound) || err == nil && cp.GetSize() != size {
			continue // not published, or not yet
		}
		if err != nil {
			return nil, err
		}
		return witness.Join(cp.GetNote(), w.further[size]), nil
	}
	return w.stored, nil
}

// job has the newest checkpoint countersigned by the configured witnesses.
func (w *Witnesses) job() job.Job {
	if len(w.askers) == 0 {
		return job.Job{}
	}
	var done uint64
	said := make([]string, len(w.askers)) // what was last wrong with each
	return job.Job{Name: "witnesses", Every: witnessEvery, Failure: job.Warn("checkpoint is not witnessed"), Run: job.Plain(func(ctx context.Context) error {
		size, err := w.Ask(ctx, done, said)
		if err == nil {
			done = size
		}
		return err
	})}
}

// Ask has the latest checkpoint countersigned, unless it was the one of size done, and returns its size once every witness has answered.
func (w *Witnesses) Ask(ctx context.Context, done uint64, said []string) (uint64, error) {
	state := w.state()
	cp, err := state.LatestCheckpoint()
	if errors.Is(err, registry.ErrNotFound) || err == nil && cp.GetSize() == done {
		return done, nil
	}
	if err != nil {
		return 0, err
	}
	lines, problems := make([]string, len(w.askers)), make([]error, len(w.askers))
	var asking sync.WaitGroup
	for i, a := range w.askers {
		asking.Go(func() {
			lines[i], problems[i] = a.Ask(ctx, cp.GetNote(), func(old uint64) ([]tlog.Hash, error) { return state.ProveTree(cp.GetSize(), old) })
		})
	}
	asking.Wait()
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	size := cp.GetSize()
	for i, err := range problems {
		text := ""
		if err != nil && !errors.Is(err, witness.ErrAhead) {
			text, size = err.Error(), done // ask again
		}
		if text != "" && text != said[i] {
			if errors.Is(err, witness.ErrOtherLog) {
				w.alarm(message.New("log.two_histories"), err)
			} else {
				w.log.Warn("a witness does not countersign", "err", err)
			}
		}
		said[i] = text
	}
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	if len(lines) == 0 {
		return size, nil
	}
	w.Add(cp.GetSize(), lines)
	return size, datadir.WriteFile(w.path, witness.Join(cp.GetNote(), lines))
}
