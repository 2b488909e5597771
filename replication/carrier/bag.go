package carrier

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// Names of the files beside the payload.
const (
	describing = "carrier.json"
	listing    = "manifest-sha256.txt"
	listingSM3 = "manifest-sm3.txt" // for whoever has to check by GB/T 32905
	explaining = "说明.txt"
	tagListing = "tagmanifest-sha256.txt"
)

const declaration = "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"

// Place returns where a file of a repository lies below the directory of a carrier.
func Place(repository, name string) (string, error) {
	d, err := manifest.ParseName(name)
	if err != nil {
		return "", err
	}
	dir, hex := path.Split(name)
	switch dir {
	case "documents/":
		return "data/documents/" + hex, nil
	case "data/":
		return "data/" + repository + "/data/" + d.Hex()[:2] + "/" + hex, nil
	}
	return "data/" + repository + "/" + name, nil
}

// Writer writes a carrier into a directory that is empty. It is for one goroutine.
type Writer struct {
	dir             string
	c               Carrier
	lines, linesSM3 []string
	tagLines        []string

	// Extras go onto the carrier beside its files. Set them before Finish, which adds the carrier itself to the others.
	Extras Extras
}

// NewWriter begins a carrier in an empty directory. Of c, number, centre, medium, set, repository and time of writing have to be there; what
// cannot be gives an error matching [ErrInvalid].
func NewWriter(dir string, c Carrier) (*Writer, error) {
	c.Format, c.Written = format, c.Written.UTC().Truncate(time.Second)
	return &Writer{dir: dir, c: c}, c.checkNames()
}

// Add writes a file of the repository, whose bytes have to be those of f. An error matching [digest.ErrMismatch] says that they are not.
func (w *Writer) Add(f manifest.File, r io.Reader) error {
	place, err := Place(w.c.Repository, f.Name)
	if err != nil {
		return err
	}
	name := filepath.Join(w.dir, filepath.FromSlash(place))
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return fmt.Errorf("carrier %s: %w", w.c.Number, err)
	}
	sum := digest.NewPair()
	size, err := writeSynced(name, io.TeeReader(r, sum))
	if err != nil {
		return fmt.Errorf("carrier %s: %w", w.c.Number, err)
	}
	d, sm3 := sum.Sums()
	if size != f.SizeBytes || d != f.SHA256 {
		return fmt.Errorf("%s: got %d bytes with %s, want %d with %s: %w", f.Name, size, d, f.SizeBytes, f.SHA256, digest.ErrMismatch)
	}
	w.lines = append(w.lines, f.SHA256.Hex()+"  "+place+"\n")
	w.linesSM3 = append(w.linesSM3, sm3.Hex()+"  "+place+"\n")
	w.c.Files++
	w.c.SizeBytes += size
	return nil
}

// Proofs is the folder with certificates: beside the payload of a carrier, and in that of a medium.
const Proofs = "proofs/"

// AddProof writes a file into the folder [Proofs].
func (w *Writer) AddProof(name string, r io.Reader) error {
	if !number.MatchString(name) {
		return fmt.Errorf("%w: file name %.80q", ErrInvalid, name)
	}
	if err := os.MkdirAll(filepath.Join(w.dir, Proofs), 0o755); err != nil {
		return err
	}
	sum := sha256.New()
	_, err := writeSynced(filepath.Join(w.dir, Proofs, name), io.TeeReader(r, sum))
	w.tagLines = append(w.tagLines, fmt.Sprintf("%x  %s\n", sum.Sum(nil), Proofs+name))
	return err
}

// Finish writes what describes the carrier, which has the files of its repository from one mark to another. The bytes of every file are on
// the medium then; the names in the directories are the caller's to sync.
func (w *Writer) Finish(from, to Mark) (Carrier, error) {
	slices.Sort(w.lines)
	list := []byte(strings.Join(w.lines, ""))
	w.c.From, w.c.To, w.c.List = from, to, digest.Of(list)
	return w.describe(map[string][]byte{
		listing:    list,
		listingSM3: []byte(strings.Join(w.linesSM3, "")),
		explaining: []byte(strings.NewReplacer("NUMBER", w.c.Number, "REPOSITORY", w.c.Repository, "CENTRE", w.c.Centre).Replace(explanation)),
	})
}

// describe writes these tag files, and those that every carrier has.
func (w *Writer) describe(tags map[string][]byte) (_ Carrier, err error) {
	if tags[describing], err = w.c.Encode(); err != nil {
		return w.c, err
	}
	tags["bagit.txt"] = []byte(declaration)
	tags["bag-info.txt"] = fmt.Appendf(nil, "External-Identifier: %s\nBagging-Date: %s\nPayload-Oxum: %d.%d\n", w.c.Number, w.c.Written.Format("2006-01-02"), w.c.SizeBytes, w.c.Files)
	extras := w.Extras
	extras.Others = append(slices.Clone(extras.Others), w.c)
	more, err := extras.files()
	if err != nil {
		return w.c, err
	}
	maps.Copy(tags, more)
	sums := w.tagLines
	for name, text := range tags {
		sums = append(sums, digest.Of(text).Hex()+"  "+name+"\n")
	}
	slices.Sort(sums)
	tags[tagListing] = []byte(strings.Join(sums, ""))
	for name, text := range tags {
		if _, err := writeSynced(filepath.Join(w.dir, name), bytes.NewReader(text)); err != nil {
			return w.c, fmt.Errorf("carrier %s: %w", w.c.Number, err)
		}
	}
	return w.c, nil
}

// writeSynced makes a file, and has its bytes on the medium and out of memory, so that whoever reads it next reads the medium.
func writeSynced(name string, r io.Reader) (int64, error) {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return 0, err
	}
	n, err := io.Copy(f, r)
	if err == nil {
		err = f.Sync()
	}
	forget(f)
	return n, errors.Join(err, f.Close())
}

// Reading is what was found on a carrier.
type Reading struct {
	Carrier   Carrier
	SizeBytes int64    // read
	Faults    []string // what is missing or damaged, the first of it and how much more; nothing: every byte is as it was written
	Strange   int      // files that do not belong to it, which harm nothing
}

// namedFaults are told one by one: of a carrier that came back empty all files are missing, and a report of them would be too long to be taken.
const namedFaults = 19

// maxList bounds the list of a carrier: about a million files.
const maxList = 160 << 20

// Read reads every byte of the carrier in dir and holds it to its list. read is called with the bytes of each piece. An error says that
// there is no carrier, or that ctx ended; what is wrong with the medium is in the faults.
func Read(ctx context.Context, dir string, read func(bytes int)) (Reading, error) {
	var out Reading
	root, err := os.OpenRoot(dir)
	if err != nil {
		return out, fmt.Errorf("carrier: %w", err)
	}
	defer root.Close()
	b, err := readSmall(root, describing, maxDescription)
	if err != nil {
		return out, fmt.Errorf("%s: %w: %w", dir, ErrInvalid, err)
	}
	if out.Carrier, err = Parse(b); err != nil {
		return out, fmt.Errorf("%s: %w", filepath.Join(dir, describing), err)
	}
	if out.Carrier.Kind != "" {
		return readMedium(ctx, root, out, read)
	}
	list, err := readSmall(root, listing, maxList)
	if err == nil && digest.Of(list) != out.Carrier.List {
		err = fmt.Errorf("%w, so that nothing can be held to it", digest.ErrMismatch)
	}
	if err != nil {
		out.Faults = []string{fmt.Sprintf("%s: %v", listing, err)}
		return out, nil
	}
	want, err := parseList(list)
	if err != nil {
		return out, fmt.Errorf("%s: %w", dir, err) // it was written so, by whatever program
	}
	err = fs.WalkDir(root.FS(), "data", func(name string, e fs.DirEntry, err error) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		sum, listed := want[name]
		switch {
		case err != nil:
			out.Faults = append(out.Faults, fmt.Sprintf("%s: %v", name, err))
			if e != nil && e.IsDir() {
				return fs.SkipDir
			}
			return nil
		case e.IsDir():
			return nil
		case !listed:
			out.Strange++
			return nil
		}
		delete(want, name)
		n, err := hold(ctx, root, name, sum, read)
		out.SizeBytes += n
		if err != nil {
			out.Faults = append(out.Faults, fmt.Sprintf("%s: %v", name, err))
		}
		return ctx.Err()
	})
	if err != nil {
		return out, fmt.Errorf("carrier %s: %w", out.Carrier.Number, err)
	}
	for name := range want {
		out.Faults = append(out.Faults, name+": missing")
	}
	_ = eachListed(root, tagListing, func(name string, sum digest.Digest) error { // the repository needs no tag file
		if strings.HasPrefix(name, Proofs) {
			out.check(ctx, root, name, sum, read)
		}
		return ctx.Err()
	})
	return out.abridged(), ctx.Err()
}

func (r *Reading) check(ctx context.Context, root *os.Root, name string, sum digest.Digest, read func(int)) {
	n, err := hold(ctx, root, name, sum, read)
	if r.SizeBytes += n; err == nil {
		return
	}
	if folder, inBag := strings.CutPrefix(name, "data/"+Records); inBag { // faults are registered, and must not outlive a purge with a file's name
		folder, _, _ = strings.Cut(folder, "/")
		name, err = "data/"+Records+folder, errors.New("a file is missing or damaged")
	}
	r.Faults = append(r.Faults, fmt.Sprintf("%s: %v", name, err))
}

func (r Reading) abridged() Reading {
	slices.Sort(r.Faults)
	if more := len(r.Faults) - namedFaults; more > 1 {
		r.Faults = append(r.Faults[:namedFaults], fmt.Sprintf("and %d more", more))
	}
	return r
}

var buffers = sync.Pool{New: func() any { return new([1 << 20]byte) }}

// hold reads a file of the medium and compares its digest.
func hold(ctx context.Context, root *os.Root, name string, want digest.Digest, read func(int)) (int64, error) {
	f, err := openRegular(root, name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	forget(f)
	sum := sha256.New()
	buf := buffers.Get().(*[1 << 20]byte)
	defer buffers.Put(buf)
	var total int64
	for {
		n, err := f.Read(buf[:])
		sum.Write(buf[:n])
		total += int64(n)
		read(n)
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return total, err
		}
	}
	if got := digest.FromHash(digest.SHA256, sum); got != want {
		return total, fmt.Errorf("%d bytes with %s, want %s: %w", total, got, want, digest.ErrMismatch)
	}
	return total, nil
}

// openRegular opens a file that is one: a link may lead anywhere, and a pipe never ends.
func openRegular(root *os.Root, name string) (*os.File, error) {
	info, err := root.Lstat(name)
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is no file", info.Mode().Type())
	}
	if err != nil {
		return nil, err
	}
	return root.Open(name)
}

func readSmall(root *os.Root, name string, most int64) ([]byte, error) {
	f, err := openRegular(root, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && int64(len(b)) > most {
		err = fmt.Errorf("longer than %d bytes", most)
	}
	return b, err
}

// parseList reads a manifest as [Writer.Finish] writes it.
func parseList(b []byte) (map[string]digest.Digest, error) {
	out := map[string]digest.Digest{}
	lines := bufio.NewScanner(bytes.NewReader(b))
	for lines.Scan() {
		hex, name, ok := strings.Cut(lines.Text(), "  ")
		d, err := digest.Parse(hex)
		if !ok || err != nil || !strings.HasPrefix(name, "data/") || !fs.ValidPath(name) {
			return nil, fmt.Errorf("%w: line %.100q of %s", ErrInvalid, lines.Text(), listing)
		}
		out[name] = d
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrInvalid, listing, err)
	}
	return out, nil
}
