package intake

import (
	"cmp"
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
	pair         *digest.Pair        // nil if the digests are left to the read-back
	sum          *digest.Checksummer // nil if the beginning came earlier and was not read again
	early        *earlyRead          // nil unless it is read back while it arrives
	record, file int
	sizeBytes    int64
}

// Write implements [io.Writer].
func (w *inflow) Write(b []byte) (int, error) {
	n, err := w.h.Write(b)
	if w.pair != nil {
		w.pair.Write(b[:n])
	}
	if w.sum != nil {
		w.sum.Write(b[:n])
	}
	w.sizeBytes += int64(n)
	if err != nil {
		return n, err
	}
	w.in.mu.Lock()
	defer w.in.mu.Unlock()
	if !w.in.due(int64(n)) {
		return n, nil
	}
	here, err := w.arrival()
	if err == nil {
		w.in.settleLaterAnd(func() { w.early.advance(w.in, here) }, here)
	}
	return n, err
}

// arrival says how far the file has come.
func (w *inflow) arrival() (arrival, error) {
	state, err := cmp.Or(w.pair, digest.NewPair()).MarshalBinary()
	return arrival{Record: w.record, File: w.file, SizeBytes: w.sizeBytes, Hashes: state}, err
}

// check says what is known of a file that has arrived whole.
func (w *inflow) check() check {
	if w.sum == nil {
		return check{compared: true}
	}
	return check{sum: w.sum.Sum(), compared: w.pair != nil, early: w.early}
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
	flag := os.O_RDWR | os.O_CREATE
	if here.SizeBytes == 0 {
		flag |= os.O_TRUNC
	}
	h, err := in.openFile(name, flag, 0o600)
	if err != nil {
		return nil, fullOr(fmt.Errorf("store %q: %w", f.Path, err))
	}
	in.mu.Lock()
	in.dirty[path.Dir(filepath.ToSlash(name))] = struct{}{}
	in.mu.Unlock()
	w := &inflow{in: in, h: h, sum: new(digest.Checksummer), record: record, file: i, sizeBytes: here.SizeBytes}
	if !in.batched(f) || here.SizeBytes > 0 {
		w.pair = digest.NewPair()
	}
	if here.SizeBytes > 0 {
		if err := w.resume(f, here); err != nil {
			return nil, errors.Join(fmt.Errorf("go on with %q: %w", f.Path, err), h.Close(), in.part.Remove(name))
		}
	}
	if w.pair != nil && w.sum != nil && f.SizeBytes > earlyReadBytes {
		w.early = new(earlyRead)
	}
	return w, nil
}

// resume takes in the beginning of a file. That of one which may have been batched was not hashed, and is read again.
func (w *inflow) resume(f *File, here arrival) error {
	if err := w.h.Truncate(here.SizeBytes); err != nil { // what came behind it was not written down
		return err
	}
	if f.SizeBytes <= maxBatchedBytes {
		_, err := io.CopyN(io.MultiWriter(w.pair, w.sum), w.h, here.SizeBytes)
		return err
	}
	if _, err := w.h.Seek(here.SizeBytes, io.SeekStart); err != nil {
		return err
	}
	w.sum = nil
	return w.pair.UnmarshalBinary(here.Hashes)
}

func (in *Incoming) fileAt(at [2]int) *File  { return &in.sub.Records[at[0]].Files[at[1]] }
func (in *Incoming) nameOf(at [2]int) string { return payloadPath(at[0], in.fileAt(at).Path) }

func (in *Incoming) openFile(name string, flag int, perm os.FileMode) (*os.File, error) {
	return openFileInRoot(in.q.dir, filepath.Join(in.partName(), name), flag, perm)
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
