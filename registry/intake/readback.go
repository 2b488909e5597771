package intake

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
)

// maxBatchedBytes is the size of the largest file whose digests are computed as it is read back, in lanes with others. A larger one is
// hashed as it arrives, so that little is left to do after its last byte.
const maxBatchedBytes = 128 << 20

// One reception reads back with so many goroutines, each of which takes at most so many files at a time.
const readers, maxReadBatch = 4, 1024

// errLost is matched when files were removed and have to come again.
var errLost = errors.New("files have to come again")

// batched reports whether a file's digests are left to the read-back. One that is much of its submission would be hashed alone, and the
// read-back of an announced submission may come weeks later.
func (in *Incoming) batched(f *File) bool {
	return !in.continues && f.SizeBytes <= min(maxBatchedBytes, in.state.SizeBytes/4)
}

// check is what this process knows of a file's bytes.
type check struct {
	sum      digest.Checksum // of what arrived; zero if that was before a break
	compared bool            // what arrived has both described digests
	readBack bool            // and the disk has returned it
	early    *earlyRead      // may be nil
}

// readBackEarly reads synced files back while later ones arrive, as many as fill the lanes.
func (in *Incoming) readBackEarly() {
	in.mu.Lock()
	full := len(in.unread) - len(in.unread)%digest.Lanes
	files := in.unread[:full]
	in.unread = slices.Clone(in.unread[full:])
	in.mu.Unlock()
	_ = in.readBack(in.ctx, files, func([2]int, error) error { return nil }) // Commit reads those again that failed, and names the cause
}

// readBackRest reads back every file that was not read early. No sync is running.
func (in *Incoming) readBackRest(ctx context.Context) error {
	if err := in.takeLost(); err != nil {
		return err
	}
	var files [][2]int
	for record := range in.checks {
		for file, c := range in.checks[record] {
			if !c.readBack {
				files = append(files, [2]int{record, file})
			}
		}
	}
	err := in.readBack(ctx, files, func(at [2]int, err error) error {
		isDamage := func(kind error) bool { return errors.Is(err, kind) }
		if !in.continues || !slices.ContainsFunc([]error{digest.ErrMismatch, os.ErrNotExist, syscall.EIO, syscall.EBADMSG}, isDamage) {
			return err
		}
		in.lose(at, err)
		return nil
	})
	if err != nil {
		return err
	}
	return in.takeLost()
}

// readBack reads synced files from the disk. One that was sent wrong is lost; failed decides on any other error of a file.
func (in *Incoming) readBack(ctx context.Context, files [][2]int, failed func(at [2]int, err error) error) error {
	algorithms := []digest.Algorithm{digest.SHA256, digest.SM3}
	var groups [3][][2]int // by how many of the algorithms they need
	var begun [][2]int
	for _, at := range files {
		switch c := in.checks[at[0]][at[1]]; {
		case c.early != nil && c.early.sizeBytes > 0:
			begun = append(begun, at)
		case c.compared && !c.sum.IsZero():
			groups[0] = append(groups[0], at)
		case in.fileAt(at).SizeBytes > maxBatchedBytes: // its SM3 was compared on the way in
			groups[1] = append(groups[1], at)
		default:
			groups[2] = append(groups[2], at)
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(readers)
	for _, at := range begun {
		g.Go(func() error {
			if err := in.judge(at, in.readRest(ctx, at)); err != nil {
				return failed(at, err)
			}
			return nil
		})
	}
	for n, group := range groups {
		for batch := range slices.Chunk(group, min(max(len(group)/readers/digest.Lanes, 1)*digest.Lanes, maxReadBatch)) {
			g.Go(func() error {
				if err := in.slot(ctx); err != nil {
					return err
				}
				defer func() { <-in.q.slots }()
				open := func(i int) (io.ReadCloser, error) { return in.openUncached(ctx, batch[i]) }
				for i, got := range digest.ReadEach(len(batch), open, algorithms[:n]...) {
					if err := in.judge(batch[i], got); errors.Is(err, ErrRule) {
						in.lose(batch[i], err)
					} else if err != nil {
						if err := failed(batch[i], err); err != nil {
							return err
						}
					}
				}
				return nil
			})
		}
	}
	return g.Wait()
}

func (in *Incoming) openUncached(ctx context.Context, at [2]int) (io.ReadCloser, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	h, err := in.openFile(in.nameOf(at), os.O_RDONLY, 0)
	if err != nil {
		return nil, err
	}
	dropCache(h)
	return untilDone{ctx, h}, nil
}

// untilDone reads until its context ends.
type untilDone struct {
	ctx context.Context
	io.ReadCloser
}

func (u untilDone) Read(b []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.ReadCloser.Read(b)
}

// judge notes that a file was read back as described, or says who is to blame: the sender with a [*RuleError].
func (in *Incoming) judge(at [2]int, got digest.Sums) error {
	f, c := in.fileAt(at), &in.checks[at[0]][at[1]]
	switch known := !c.sum.IsZero(); {
	case got.Err != nil:
		return fmt.Errorf("read back %q: %w", f.Path, got.Err)
	case !known && got.SHA256 != f.SHA256 && in.batched(f):
		return fmt.Errorf("read back %q: the disk has changed it, or it was sent wrong before a break: %w", f.Path, digest.ErrMismatch)
	case !known && got.SHA256 != f.SHA256, known && got.Checksum != c.sum:
		return fmt.Errorf("read back %q: the disk returned other bytes than were written, check it: %w", f.Path, digest.ErrMismatch)
	}
	if err := f.compare(got.SHA256, got.SM3); err != nil {
		return err
	}
	*c = check{sum: got.Checksum, compared: true, readBack: true}
	return nil
}

// lose removes a file that has to come again. The others stay.
func (in *Incoming) lose(at [2]int, cause error) {
	_ = in.part.Remove(in.nameOf(at)) // else it is written over
	in.mu.Lock()
	defer in.mu.Unlock()
	in.forget(at)
	if in.lost++; in.lost == 1 {
		in.lostCause = cause
	}
}

// forget makes a file a lacking one. in.mu is held, or nobody else has the reception.
func (in *Incoming) forget(at [2]int) {
	if in.arrived[at[0]][at[1]] {
		in.missing++
	}
	in.arrived[at[0]][at[1]], in.checks[at[0]][at[1]] = false, check{}
	delete(in.begun, at)
	in.synced = append(in.synced, arrival{Record: at[0], File: at[1], SizeBytes: lostBytes})
}

// takeLost returns an error if files were lost since the last call.
func (in *Incoming) takeLost() error {
	in.mu.Lock()
	defer in.mu.Unlock()
	lost := in.lost
	if in.lost = 0; lost == 0 {
		return nil
	}
	return fmt.Errorf("%d %w: %w", lost, errLost, in.lostCause)
}
