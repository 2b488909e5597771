package recipient

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"dengbei/registry/intake"
)

// errSent is returned for a file that has to be taken back after a part of it has gone out.
var errSent = errors.New("a part of it stands in the archive already, which ends here: restore again")

// NewTar returns a recipient that writes a tar archive in the PAX format to w. Nobody takes one for whole that Finish did not end.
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
}

func (a *archive) begin(name string, it *Item) (err error) {
	if a.begun { // the line broke, and it goes on
		return nil
	}
	a.begun = true
	a.entry, err = a.w.create(name, it)
	return err
}

func (a *archive) write(b []byte) error {
	_, err := a.w.Write(b)
	return err
}

func (a *archive) commit(string, *Item) (string, error) {
	a.begun = false
	return a.entry, nil
}

func (a *archive) drop() error { return errSent }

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
