package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
)

// diskAlone returns the MiB/s at which the disk takes files as large as packs, syncs them and gives them back, past the system's cache where
// it can. Nothing is fetched, sent or hashed: no copy that is synced and read back is faster.
func (b *bench) diskAlone() (rate float64, err error) {
	const pieceBytes, fileMiB, atOnce = 1 << 20, 16, 8
	dir, err := os.MkdirTemp(b.dir, "disk")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	pieces, err := unix.Mmap(-1, 0, atOnce*pieceBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE) // aligned
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, unix.Munmap(pieces)) }()
	rand.NewChaCha8([32]byte{}).Read(pieces)
	one := func(name string, piece []byte) error {
		f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_DIRECT, 0o600)
		if errors.Is(err, unix.EINVAL) {
			f, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
		}
		if err != nil {
			return err
		}
		defer f.Close()
		for _, do := range []func([]byte, int64) (int, error){f.WriteAt, f.ReadAt} {
			for i := range int64(fileMiB) {
				if _, err := do(piece, i*pieceBytes); err != nil {
					return err
				}
			}
			if err := f.Sync(); err != nil {
				return err
			}
		}
		return nil
	}
	files := (b.mib + fileMiB - 1) / fileMiB
	var g errgroup.Group
	began := time.Now()
	for worker := range atOnce {
		g.Go(func() error {
			for i := worker; i < files; i += atOnce {
				if err := one(filepath.Join(dir, fmt.Sprint(i)), pieces[worker*pieceBytes:][:pieceBytes]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err = g.Wait()
	return float64(files*fileMiB) / time.Since(began).Seconds(), err
}
