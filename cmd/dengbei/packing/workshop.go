package packing

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/durable"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
)

// workshop is the folder in which one package is made. Who holds its lock works there; what else has our names was left by somebody who was cut off.
type workshop struct {
	dir  string
	lock *os.File
	root *os.Root // the package
}

const (
	lockName      = "dengbei-pack.lock" // tells the folder from those of people
	packageName   = "package"
	catalogueName = "catalogue"
	discsName     = "discs"
)

// made are the names of what a run makes in its workshop.
func made() []string { return []string{packageName, packageName + zipSuffix, catalogueName, discsName} }

func openWorkshop(dir string) (*workshop, error) {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrExist) {
		err = isWorkshop(dir)
	}
	if err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	w := &workshop{dir: dir, lock: lock}
	if err := w.open(); err != nil {
		lock.Close()
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return w, nil
}

// isWorkshop refuses a folder that no run has made. One that was cut off at once has left it empty.
func isWorkshop(dir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 && !slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == lockName }) {
		err = fmt.Errorf("%s: %w", dir, ErrTaken)
	}
	return err
}

// open takes the lock and clears up.
func (w *workshop) open() error {
	err := durable.Lock(w.lock)
	if errors.Is(err, durable.ErrLocked) {
		return ErrBusy
	}
	if err != nil {
		return err
	}
	// Whoever had the lock before may have taken the folder away in between.
	mine, err := w.lock.Stat()
	if err != nil {
		return err
	}
	if now, err := os.Stat(w.lock.Name()); err != nil || !os.SameFile(mine, now) {
		return ErrBusy
	}
	for _, left := range made() {
		if err := durable.RemoveAll(filepath.Join(w.dir, left)); err != nil {
			return err
		}
	}
	if err := os.Mkdir(filepath.Join(w.dir, packageName), 0o700); err != nil { // whoever shall read the records is let in by their owner
		return err
	}
	w.root, err = os.OpenRoot(filepath.Join(w.dir, packageName))
	return err
}

// create makes a file of the package, which gets a time when it is closed. It may be called concurrently.
func (w *workshop) create(name string, at time.Time) (io.WriteCloser, error) {
	if dir := path.Dir(name); dir != "." {
		if err := w.root.MkdirAll(dir, 0o755); err != nil {
			return nil, err
		}
	}
	f, err := w.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, err
	}
	return &created{f, w.root, name, at}, nil
}

type created struct {
	*os.File
	root *os.Root
	name string
	at   time.Time
}

func (c *created) Close() error {
	err := syncFile(c.File)
	if err = errors.Join(err, c.File.Close()); err != nil || c.at.IsZero() {
		return err
	}
	return intake.SetModTime(c.root, c.name, c.at)
}

func (w *workshop) write(d intake.TagFile) error {
	f, err := w.create(d.Name, time.Time{})
	if err != nil {
		return err
	}
	_, err = f.Write(d.Content)
	return errors.Join(err, f.Close())
}

// catalogue makes the folder that goes ahead of the package.
func (w *workshop) catalogue(documents []intake.TagFile) error {
	dir := filepath.Join(w.dir, catalogueName)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for _, d := range documents {
		if err := durable.ExportFile(filepath.Join(dir, d.Name), d.Content, 0o644, false); err != nil {
			return err
		}
	}
	return nil
}

// list returns the files of the package.
func (w *workshop) list() (all []string, err error) {
	err = fs.WalkDir(w.root.FS(), ".", func(p string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all = append(all, p)
		}
		return err
	})
	return all, err
}

// finish gives the package its name, once it and the page with its forms are on the disk.
func (w *workshop) finish(o *Order, r *Result) error {
	made, catalogue := filepath.Join(w.dir, packageName), r.Catalogue
	if o.ZIP {
		made += zipSuffix
	}
	if o.DiscBytes > 0 {
		made = filepath.Join(w.dir, discsName)
		catalogue = filepath.Join(made, filepath.Base(catalogue))
	}
	if err := syncAll(w.lock); err != nil {
		return fmt.Errorf("sync %s: %w", w.dir, err)
	}
	all, forms := r.Handover.Forms()
	if o.AllForms {
		forms = all
	}
	// A page without its package is what a run has left that was cut off here.
	err := durable.ExportStream(r.Forms, 0o600, true, func(out io.Writer) error { return form.Render(out, r.Handover, o.Lang, forms...) })
	if err != nil {
		return err
	}
	if err := w.root.Close(); err != nil { // Windows moves no folder that is open
		return err
	}
	if err := isFree(o.Target); err != nil {
		return err
	}
	if catalogue != "" { // first: without its package it is of use to nobody, and the next run says so
		if err := isFree(catalogue); err != nil {
			return err
		}
		if err := durable.Rename(filepath.Join(w.dir, catalogueName), catalogue); err != nil {
			return err
		}
	}
	if err := durable.Rename(made, o.Target); err != nil {
		return err
	}
	return durable.SyncExportDir(filepath.Dir(o.Target))
}

// remove takes away what a run makes, and the folder unless somebody else has put something there.
func (w *workshop) remove() error {
	err := w.root.Close()
	for _, left := range made() {
		err = errors.Join(err, durable.RemoveAll(filepath.Join(w.dir, left)))
	}
	err = errors.Join(err, w.lock.Close(), os.Remove(w.lock.Name())) // Windows removes no file that is open
	_ = os.Remove(w.dir)                                             // only if it is empty
	return err
}
