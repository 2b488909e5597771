package intake

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"

	"dengbei/chunkstore/digest"
)

// inflow is one file while its bytes arrive.
type inflow struct {
	in           *Incoming
	h            *os.File
	pair         *digest.Pair
	record, file int
	sizeBytes    int64
}

// Write implements [io.Writer].
func (w *inflow) Write(b []byte) (int, error) {
	n, err := w.h.Write(b)
	w.pair.Write(b[:n])
	w.sizeBytes += int64(n)
	if err == nil {
		err = w.in.grown(w, int64(n))
	}
	return n, err
}

// arrival says how far the file has come.
func (w *inflow) arrival() (arrival, error) {
	state, err := w.pair.MarshalBinary()
	return arrival{Record: w.record, File: w.file, SizeBytes: w.sizeBytes, Hashes: state}, err
}

// open makes the file that a Put fills, or goes on with what is here of it.
func (in *Incoming) open(record, i int, name string) (*inflow, error) {
	f := &in.sub.Records[record].Files[i]
	in.mu.Lock()
	sent := in.arrived[record][i]
	here := in.begun[[2]int{record, i}]
	delete(in.begun, [2]int{record, i})
	in.mu.Unlock()
	if sent {
		return nil, &RuleError{Rule: RuleCount, Item: f.Path, What: "was sent before", Way: "send every file once"}
	}
	if err := in.mkdirs(name); err != nil {
		return nil, err
	}
	h, err := in.part.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fullOr(fmt.Errorf("store %q: %w", f.Path, err))
	}
	in.mu.Lock()
	in.dirty[path.Dir(filepath.ToSlash(name))] = struct{}{}
	in.mu.Unlock()
	w := &inflow{in: in, h: h, pair: digest.NewPair(), record: record, file: i, sizeBytes: here.SizeBytes}
	if in.batched(f) {
		w.pair.SkipSM3()
	}
	if here.Hashes != nil {
		err = w.pair.UnmarshalBinary(here.Hashes)
	}
	if err == nil {
		err = h.Truncate(w.sizeBytes) // what came behind it was not written down
	}
	if err == nil {
		_, err = h.Seek(w.sizeBytes, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("go on with %q: %w", f.Path, err), h.Close(), in.part.Remove(name))
	}
	return w, nil
}

// leaveOff remembers a file that broke off; false if that cannot be.
func (in *Incoming) leaveOff(w *inflow) bool {
	here, err := w.arrival()
	if err != nil || w.sizeBytes == 0 {
		return false
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.begun[[2]int{w.record, w.file}] = here
	return true
}

// settleBytes is how much arrives between two times that something is written down. A crash of the node has at most about twice as
// much sent again: some minutes at 1 Mbit/s.
const settleBytes = 8 << 20

// grown counts what arrives, and now and then has it synced and written down in the background, so that neither the sync at the
// end nor what a crash costs grows with the file.
func (in *Incoming) grown(w *inflow, sizeBytes int64) error {
	in.mu.Lock()
	in.unsettled += sizeBytes
	due := in.resumes && in.unsettled >= in.q.settle && !in.settling
	if due {
		in.unsettled, in.settling = 0, true
	}
	in.mu.Unlock()
	if !due {
		return nil
	}
	here, err := w.arrival()
	if err != nil {
		return err
	}
	in.syncs.Add(1)
	go func() {
		defer in.syncs.Done()
		err := in.settle(here)
		in.mu.Lock()
		in.settling = false
		in.mu.Unlock()
		if err != nil {
			in.failLater(err)
		}
	}()
	return nil
}

func (in *Incoming) noteSynced(a arrival) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.resumes {
		in.synced = append(in.synced, a)
	}
}

// settle writes down what has arrived: the files that were synced, and those of which only a beginning is here. It runs once at a
// time.
func (in *Incoming) settle(begun ...arrival) error {
	in.mu.Lock()
	lines, dirty := in.synced, in.dirty
	in.synced, in.dirty = nil, map[string]struct{}{}
	in.mu.Unlock()
	for _, a := range begun {
		h, err := in.part.Open(payloadPath(a.Record, in.sub.Records[a.Record].Files[a.File].Path))
		if errors.Is(err, os.ErrNotExist) { // it was other content than declared
			continue
		}
		if err == nil {
			err = errors.Join(h.Sync(), h.Close())
		}
		if err != nil {
			return fullOr(fmt.Errorf("sync what has arrived: %w", err))
		}
		lines = append(lines, a)
	}
	for dir := range dirty {
		if err := syncDir(in.part, filepath.FromSlash(dir)); err != nil {
			return err
		}
	}
	if len(lines) == 0 {
		return nil
	}
	if in.kept == nil {
		kept, err := createArrivals(in.part, arrivalsHead{Registrant: in.sub.Registrant, SizeBytes: in.sub.DiskBytes()})
		if err == nil {
			in.kept, err = kept, in.q.syncParent()
		}
		if err != nil {
			return err
		}
	}
	return in.kept.write(lines...)
}
