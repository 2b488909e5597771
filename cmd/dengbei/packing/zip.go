package packing

import (
	"archive/zip"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/klauspost/compress/flate"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

// unsafeInZIP stops a package with names that could lead out of its folder. They get no safe names here: those would be registered, and the
// unit's catalogue would not have them. The inspection warns of names that are only awkward on Windows.
func (p *plan) unsafeInZIP() (advice []Advice) {
	names := intake.ZipNames{KeepAwkward: true}
	for _, f := range p.files {
		if names.File(f.Path) != f.Path {
			advice = append(advice, Advice{Stops: true, Path: cmp.Or(p.origin[f.Path], f.Path), Text: both("zip_name")})
		}
	}
	return advice
}

// compress puts the inspected package into one ZIP file, in a folder with the package's name, and reads that file back.
func (o *Order) compress(ctx context.Context, w *workshop, p *plan) (form.Package, error) {
	file := filepath.Join(w.dir, packageName+zipSuffix)
	written := digest.NewPair()
	if err := o.writeZIP(ctx, w, p, file, written); err != nil {
		return form.Package{}, err
	}
	sha, sm := written.Sums()
	f, err := os.Open(file)
	if err != nil {
		return form.Package{}, err
	}
	defer f.Close()
	read := digest.SHA256.New()
	n, err := io.Copy(read, &interruptible{ctx, f})
	if err != nil {
		return form.Package{}, err
	}
	if digest.FromHash(digest.SHA256, read) != sha {
		return form.Package{}, fmt.Errorf("%s: the disk gives back other bytes than were written: use another disk", file)
	}
	return form.Package{Number: "1", Content: filepath.Base(o.Target), Bytes: n, Digests: []digest.Digest{sha, sm}}, nil
}

func (o *Order) writeZIP(ctx context.Context, w *workshop, p *plan, file string, sums io.Writer) (err error) {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	out := zip.NewWriter(io.MultiWriter(f, sums))
	out.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.BestSpeed) }) // most records are compressed already
	done := Progress{Step: Compressing, FilesTotal: len(p.files)}
	for i := range p.files {
		done.BytesTotal += p.files[i].SizeBytes
	}
	folder := (&intake.ZipNames{KeepAwkward: true}).Folder(o.name()) + "/"
	for i := range p.files {
		if err := store(ctx, w, out, folder, &p.files[i]); err != nil {
			return fmt.Errorf("%s: %w", p.files[i].Path, err)
		}
		done.Files++
		done.Bytes += p.files[i].SizeBytes
		o.report(done)
	}
	if err := out.Close(); err != nil {
		return err
	}
	return syncFile(f)
}

// store adds one file, whose content must be what was inspected.
func store(ctx context.Context, w *workshop, out *zip.Writer, folder string, f *intake.File) error {
	h, err := w.root.Open(f.Path)
	if err != nil {
		return err
	}
	defer h.Close()
	entry, err := out.CreateHeader(&zip.FileHeader{Name: folder + f.Path, Method: zip.Deflate, Modified: f.ModTime})
	if err != nil {
		return err
	}
	same := digest.SHA256.New()
	if _, err := io.Copy(io.MultiWriter(entry, same), &interruptible{ctx, h}); err != nil {
		return err
	}
	if digest.FromHash(digest.SHA256, same) != f.SHA256 {
		return errors.New("changed since it was inspected: let nobody work in the folder of an unfinished package")
	}
	return nil
}

// interruptible is a reader that ends with its context.
type interruptible struct {
	ctx context.Context
	r   io.Reader
}

func (i *interruptible) Read(b []byte) (int, error) {
	if err := i.ctx.Err(); err != nil {
		return 0, err
	}
	return i.r.Read(b)
}
