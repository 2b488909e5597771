package recipient

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// errSent is returned for a file that has to be taken back after a part of it has gone out.
var errSent = errors.New("a part of it stands in the archive already, which ends here: restore again")

// NewTar returns a recipient that writes a tar archive in the PAX format to w. Nobody takes one for whole that Finish did not end.
// Files of up to 8 MiB are compared in batches before they are written and counted, so an error may be about an earlier file.
func NewTar(w io.Writer, layout Layout, alone string) *Recipient {
	return newRecipient(&archive{w: tarFormat{tar.NewWriter(w)}, alone: alone != "" && layout == Records}, layout, alone)
}

// format writes the entries of an archive.
type format interface {
	io.WriteCloser
	// create begins an entry, and returns the name that it has in the archive.
	create(name string, it *Item) (string, error)
}

type tarFormat struct{ *tar.Writer }

func (t tarFormat) create(name string, it *Item) (string, error) {
	return name, t.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Size: it.SizeBytes, Mode: int64(it.Mode&0o755 | 0o600),
		ModTime: it.ModifiedAt, Format: tar.FormatPAX})
}

type archive struct {
	w     format
	entry string // name of the one that began last
	alone bool   // one record's own bag, which has its lists
	begun bool
	list  *os.File
	named bool // list still has its name: Windows removes no open file

	held    heldFiles
	holding bool   // the file that began last is one of those
	hashes  hashes // of any other
	onlySM3 bool
	broken  error // why files that were taken are not in the archive
}

// SkipSHA256 is for an archive that is written in the process of the node, which has compared each file with its SHA-256. The SM3 is still
// compared here. It does nothing for a directory.
func (r *Recipient) SkipSHA256() {
	if a, ok := r.to.(*archive); ok {
		a.onlySM3 = true
	}
}

func (a *archive) begin(f *file) (err error) {
	if a.begun { // the line broke, and it goes on
		return nil
	}
	if a.begun, a.holding = true, a.holds(f.SizeBytes); a.holding {
		a.held.begin(f.SizeBytes)
		return nil
	}

	if a.onlySM3 {
		a.hashes.reset(digest.SM3)
	} else {
		a.hashes.reset(digest.SHA256, digest.SM3)
	}
	a.entry, err = a.w.create(f.name, &f.Item)
	return err
}

func (a *archive) write(b []byte) error {
	if a.holding {
		a.held.begun = append(a.held.begun, b...)
		return nil
	}
	_, _ = a.hashes.Write(b) // hashing does not fail
	_, err := a.w.Write(b)
	return err
}

func (a *archive) commit(f *file) ([]entry, error) {
	if a.holding {
		if a.begun = false; a.held.commit(f) {
			return a.flush()
		}
		return nil, nil
	}

	if err := f.compare(cmp.Or(a.hashes.sum(digest.SHA256), f.SHA256), a.hashes.sum(digest.SM3)); err != nil {
		return nil, errors.Join(err, errSent)
	}
	a.begun = false
	return []entry{f.placed(a.entry, f.SHA256, f.SM3)}, nil
}

func (a *archive) drop() error {
	if !a.holding {
		return errSent
	}
	a.begun = false
	return nil
}

func (a *archive) holds(sizeBytes int64) bool { return sizeBytes <= maxHeldFileBytes }

func (a *archive) newest() *file {
	if n := len(a.held.files); n > 0 {
		return a.held.files[n-1].file
	}
	return nil
}

func (a *archive) flush() (entries []entry, _ error) {
	if a.broken != nil {
		a.held = heldFiles{}
	}
	if a.newest() == nil {
		return nil, a.broken
	}

	a.broken = a.held.release(a.onlySM3, func(f heldFile) error {
		name, err := a.w.create(f.name, &f.Item)
		if err == nil {
			_, err = a.w.Write(f.content)
		}
		if err == nil {
			entries = append(entries, f.placed(name, f.SHA256, f.SM3))
		}
		return err
	})
	return entries, a.broken
}

func (a *archive) note(e entry) (err error) {
	if a.alone || e.Gap != nil || !strings.HasPrefix(e.Path, payload) {
		return nil
	}
	if a.list == nil { // it may have a million lines, and stands at the end
		if a.list, err = os.CreateTemp("", "dengbei-restored-"); err != nil {
			return err
		}
		a.named = os.Remove(a.list.Name()) != nil
	}
	_, err = io.WriteString(a.list, e.line())
	return err
}

func (a *archive) finish(tags []intake.TagFile) error {
	bag := slices.ContainsFunc(tags, func(t intake.TagFile) bool { return t.Name == "bagit.txt" })
	for _, t := range tags {
		if err := a.add(t.Name, int64(len(t.Content)), bytes.NewReader(t.Content)); err != nil {
			return err
		}
	}
	if a.list != nil && !bag {
		size, err := a.list.Seek(0, io.SeekEnd)
		if err == nil {
			_, err = a.list.Seek(0, io.SeekStart)
		}
		if err == nil {
			err = a.add(listName, size, a.list)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(a.w.Close(), a.close())
}

func (a *archive) add(name string, size int64, content io.Reader) error {
	_, err := a.w.create(name, &Item{SizeBytes: size, Mode: 0o644})
	if err == nil {
		_, err = io.Copy(a.w, content)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func (a *archive) close() error {
	if a.list == nil {
		return nil
	}
	err := a.list.Close()
	if a.named {
		err = errors.Join(err, os.Remove(a.list.Name()))
	}
	return err
}
