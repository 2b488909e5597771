package delivery

import (
	"context"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
)

// claim is a digest that the package states of one of its files.
type claim struct {
	file      int    // in reading.files
	algorithm string // key of algorithms
	sum       string // the bytes, not in hex
	code      string // of the fault if it does not hold
	source    string // file that states it
}

// algorithms are those whose digests can be checked, by their names in BagIt.
func algorithms(name string) func() hash.Hash {
	switch name {
	case "md5":
		return md5.New
	case "sha1":
		return sha1.New
	case "sha224":
		return sha256.New224
	case "sha256":
		return digest.SHA256.New
	case "sha384":
		return sha512.New384
	case "sha512":
		return sha512.New
	case "sm3":
		return digest.SM3.New
	}
	return nil
}

// isWeak reports an algorithm for which somebody could make another file with the same digest.
func isWeak(algorithm string) bool { return algorithm == "md5" || algorithm == "sha1" }

// verify compares every claim with the file it is about. Files whose SHA-256 or SM3 is known are read only for other algorithms; those in a
// ZIP or TAR file are all read, to see that they can be.
func (r *reading) verify() error {
	if r.opt.Skim {
		return nil
	}
	if r.opt.Claim != nil && r.container == "" {
		for i := range r.claims {
			r.opt.Claim(r.first+r.claims[i].file, r.claims[i].algorithm, []byte(r.claims[i].sum))
		}
		return nil
	}
	slices.SortStableFunc(r.claims, func(a, b claim) int { return a.file - b.file })
	var (
		mu     sync.Mutex // guards broken
		broken = map[int]error{}
	)
	g, ctx := errgroup.WithContext(r.ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	found := make([][]byte, len(r.claims)) // digests that differ; faults come later, in the order of the package
	next := 0
	for i := range r.files {
		if ctx.Err() != nil {
			break
		}
		first := next
		for next < len(r.claims) && r.claims[next].file == i {
			next++
		}
		claims, found := r.claims[first:next], found[first:next]
		if r.container == "" && r.known(claims, found) {
			continue
		}
		g.Go(func() error {
			err := r.hash(ctx, i, claims, found)
			if isDamage(err) {
				mu.Lock()
				defer mu.Unlock()
				broken[i], err = err, nil
			}
			return err
		})
	}
	if err := errors.Join(g.Wait(), r.ctx.Err()); err != nil {
		return err
	}
	next = 0
	for i := range r.files {
		if err := broken[i]; err != nil {
			r.fail("file_damaged", r.files[i].Path, "problem", err.Error())
		}
		if r.container != "" {
			r.look("3-7", 1, r.files[i].SizeBytes)
		}
		if next < len(r.claims) && r.claims[next].file == i {
			r.look("1-1a", 1, r.files[i].SizeBytes)
		}
		for ; next < len(r.claims) && r.claims[next].file == i; next++ {
			if c := &r.claims[next]; found[next] != nil && broken[i] == nil {
				r.fail(c.code, r.files[i].Path, "algorithm", c.algorithm, "source", c.source, "declared", hex.EncodeToString([]byte(c.sum)), "actual", hex.EncodeToString(found[next]))
			}
		}
	}
	return nil
}

// known compares claims about one file with the digests that the tree came with, and reports whether that was enough.
func (r *reading) known(claims []claim, found [][]byte) bool {
	for i := range claims {
		f := &r.files[claims[i].file]
		var d digest.Digest
		switch claims[i].algorithm {
		case "sha256":
			d = f.SHA256
		case "sm3":
			d = f.SM3
		}
		if d.IsZero() {
			return false
		}
		if sum := d.Bytes(); string(sum) != claims[i].sum {
			found[i] = sum
		}
	}
	return true
}

// hash reads a file once for all claims about it.
func (r *reading) hash(ctx context.Context, file int, claims []claim, found [][]byte) error {
	f, err := r.open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	sums := map[string]hash.Hash{}
	var all []io.Writer
	for i := range claims {
		if sums[claims[i].algorithm] == nil {
			h := algorithms(claims[i].algorithm)()
			sums[claims[i].algorithm] = h
			all = append(all, h)
		}
	}
	if err := r.copy(ctx, io.MultiWriter(all...), f); err != nil {
		return err
	}
	for i := range claims {
		found[i] = nil
		if sum := sums[claims[i].algorithm].Sum(nil); string(sum) != claims[i].sum {
			found[i] = sum
		}
	}
	return nil
}

// buffers are reused: a package of a million small files must not allocate a million.
var buffers = sync.Pool{New: func() any { b := make([]byte, 256<<10); return &b }}

// copy reads f to its end.
func (r *reading) copy(ctx context.Context, w io.Writer, f io.Reader) error {
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := f.Read(*buf)
		if n > 0 {
			if _, err := w.Write((*buf)[:n]); err != nil {
				return err
			}
			if r.opt.Progress != nil {
				r.opt.Progress(int64(n))
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
