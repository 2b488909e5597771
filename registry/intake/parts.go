package intake

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"dengbei/chunkstore/digest"
)

// Announce takes in the description of sub, whose files follow in any number of parts; see [Quarantine.Continue]. After nil the submission is
// in phase [Announced] and survives power loss. It fails as [Quarantine.Receive] does. What is here of the same submission because its
// delivery broke off need not come again.
func (q *Quarantine) Announce(ctx context.Context, sub *Submission, signature []byte, at time.Time) error {
	in, err := q.receive(sub, signature, at, true)
	if err != nil {
		return err
	}
	in.mu.Lock()
	in.phase, in.state.Phase = incomingCommitting, Announced
	in.active++
	in.mu.Unlock()
	err = in.conclude(ctx, func(ctx context.Context) error {
		if err := in.describe(ctx); err != nil {
			return err
		}
		q.setLack(in.id, q.readLack(in.partName(), &in.state.Summary))
		return in.publish()
	})
	if err != nil {
		q.mu.Lock()
		delete(q.lacks, in.id)
		q.mu.Unlock()
	}
	return err
}

// Continue begins a part of an announced submission: any of its files may be put, in any order. It waits until another part has ended. A
// submission in another phase gives [ErrState].
//
// Whatever ends the part, what arrived stays, a power cut costs what [Quarantine.Resume] says, and [Incoming.Commit] makes the submission a
// received one once nothing is lacking.
func (q *Quarantine) Continue(ctx context.Context, id digest.Digest, at time.Time) (*Incoming, error) {
	if err := q.reserveInTurn(ctx, id); err != nil {
		return nil, err
	}
	in, err := q.announced(ctx, id)
	if err != nil {
		q.release(id)
		return nil, err
	}
	in.at = at.UTC()
	return in, nil
}

// reserveInTurn is reserve for somebody who waits.
func (q *Quarantine) reserveInTurn(ctx context.Context, id digest.Digest) error {
	for {
		q.mu.Lock()
		other := q.receiving[id]
		if other == nil {
			q.receiving[id] = make(chan struct{})
		}
		q.mu.Unlock()
		if other == nil {
			return nil
		}
		select {
		case <-other:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// announced opens an announced submission with what is here of it. Its folder stays as it is.
func (q *Quarantine) announced(ctx context.Context, id digest.Digest) (*Incoming, error) {
	unlock := q.row(id) // a change of its phase that has begun comes first
	s, err := q.Load(id)
	unlock()
	if err != nil {
		return nil, err
	}
	if s.Phase != Announced {
		return nil, fmt.Errorf("submission %s: %w: it is %s and lacks no files", id.Hex(), ErrState, s.Phase)
	}
	end, err := q.turn(ctx, id)
	if err != nil {
		return nil, err
	}
	defer end()
	sub, _, err := q.Submission(id)
	if err != nil {
		return nil, err
	}
	in := q.incoming(id, sub, true)
	in.continues = true
	if in.part, err = q.root.OpenRoot(id.Hex()); err != nil {
		in.cancel(nil)
		return nil, fmt.Errorf("open submission %s: %w", id.Hex(), err)
	}
	if kept, all, err := openArrivals(in.part); err == nil { // else nothing arrived, or nobody knows what did, and it is sent again
		in.kept = kept
		in.recall(all)
	}
	return in, nil
}

// Gap is a file that an announced submission lacks, or of which it has only the beginning.
type Gap struct {
	Record    int
	File      int // in path order
	HereBytes int64
	Declared  *File
}

// Lacking returns what has not arrived, in the order of the records, and of the paths in each. Put takes the bytes after HereBytes.
func (in *Incoming) Lacking() (gaps []Gap) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for record := range in.arrived {
		for file, whole := range in.arrived[record] {
			if !whole {
				gaps = append(gaps, Gap{record, file, in.begun[[2]int{record, file}].SizeBytes, &in.sub.Records[record].Files[file]})
			}
		}
	}
	return gaps
}

// Lacking returns what has not arrived of an announced submission, as far as it is written down.
func (q *Quarantine) Lacking(ctx context.Context, id digest.Digest) (gaps []Gap, err error) {
	err = q.Recall(ctx, id, func(sub *Submission) error {
		in := q.incoming(id, sub, true)
		defer in.cancel(nil)
		if in.part, err = q.root.OpenRoot(id.Hex()); err != nil {
			return fmt.Errorf("open submission %s: %w", id.Hex(), err)
		}
		defer in.part.Close()
		in.recall(q.writtenDown(id.Hex()))
		gaps = in.Lacking()
		return nil
	})
	return gaps, err
}

// writtenDown returns what stands in a folder about the files that are here.
func (q *Quarantine) writtenDown(folder string) []arrival {
	f, err := q.root.Open(filepath.Join(folder, arrivalsName))
	if err != nil {
		return nil // nothing has arrived, or nobody knows what has
	}
	defer f.Close()
	all, _ := readArrivals(f)
	return all
}

// Lack is how much an announced submission lacks.
type Lack struct {
	Files     int
	SizeBytes int64     // less than in Files if the beginning of one is here
	At        time.Time // when something of it last came, to about the length of a part, or it was announced

	describedBytes int64 // length of the description
}

// Lack returns what an announced submission lacks; nothing for others.
func (q *Quarantine) Lack(id digest.Digest) Lack {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.lacks[id]
}

// WaitingBytes returns the room on disk that a registrant's announced submissions take with their descriptions, each file counted as
// [BlockBytes] beside its content, whether it is here or not.
func (q *Quarantine) WaitingBytes(registrant string) (n int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for id, l := range q.lacks {
		if s, _ := q.index.get(id); s.Registrant == registrant {
			n += s.SizeBytes - l.SizeBytes + int64(s.Files)*BlockBytes + l.describedBytes
		}
	}
	return n
}

func (q *Quarantine) setLack(id digest.Digest, l Lack) {
	q.mu.Lock()
	q.lacks[id] = l
	q.mu.Unlock()
}

// noteArrived says that a file of an announced submission is whole, and how many bytes of it came.
func (q *Quarantine) noteArrived(id digest.Digest, sizeBytes int64, at time.Time) {
	q.mu.Lock()
	l := q.lacks[id]
	l.Files, l.SizeBytes, l.At = l.Files-1, l.SizeBytes-sizeBytes, at
	q.lacks[id] = l
	q.mu.Unlock()
}

// readLack returns what an announced submission lacks by what is written down in its folder, without the description.
func (q *Quarantine) readLack(folder string, s *Summary) Lack {
	l := Lack{Files: s.Files, SizeBytes: s.SizeBytes, At: s.ReceivedAt}
	if info, err := q.root.Lstat(filepath.Join(folder, submissionName)); err == nil {
		l.describedBytes = info.Size()
	}
	for _, a := range standing(q.writtenDown(folder)) {
		if l.SizeBytes -= a.SizeBytes; a.Hashes == nil {
			l.Files--
		}
	}
	if info, err := q.root.Lstat(filepath.Join(folder, arrivalsName)); err == nil {
		l.At = info.ModTime().UTC()
	}
	return l
}

// hereOf returns how many bytes are here of a file that has not arrived whole.
func (in *Incoming) hereOf(record, file int) int64 {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.begun[[2]int{record, file}].SizeBytes
}

// complete makes an announced submission a received one. Its files were read back.
func (in *Incoming) complete() error {
	defer in.q.row(in.id)()
	s, err := in.q.Load(in.id)
	if err != nil {
		return err
	}
	s.Phase, s.ReceivedAt, s.ChangedAt = Received, in.at, in.at
	if err := in.q.putState(&s); err != nil {
		return err
	}
	in.closePart()
	_ = in.q.root.Remove(filepath.Join(in.id.Hex(), arrivalsName)) // nobody reads it any more
	return nil
}
