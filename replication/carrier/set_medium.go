package carrier

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	nodedurable "dengbei/node/durable"
	"dengbei/replication/internal/durable"
)

const (
	mediumFormat = "dengbei-carrier/v2"
	contentsFile = "contents.json"
)

// Names in the payload of a medium. The lists have paths in the directory into which all payloads of a set were copied.
const (
	Records      = "records/"
	Passwords    = "passwords/"
	System       = "system/"
	Certificates = "certificates/" // only in that directory: the decrypted proofs

	ExpectedList = System + "expected.txt"
	DeletedList  = System + "deleted.txt"
)

// MediumWriter writes a medium into an empty directory. Its memory does not grow with the payload.
type MediumWriter struct {
	w       Writer
	list    *os.File
	sum     hash.Hash
	pending []pendingFile
}

type pendingFile struct {
	name string
	sum  digest.Digest
	size int64
}

// NewMediumWriter is [NewWriter] for a carrier with a kind.
func NewMediumWriter(dir string, c Carrier) (_ *MediumWriter, err error) {
	c.Format, c.Written = mediumFormat, c.Written.UTC().Truncate(time.Second)
	if err := c.checkNames(); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Join(dir, "data"), 0o755); err != nil {
		return nil, err
	}
	m := &MediumWriter{w: Writer{dir: dir, c: c}, sum: sha256.New()}
	m.list, err = os.Create(filepath.Join(dir, listing))
	return m, err
}

// Close ends the use of the writer.
func (m *MediumWriter) Close() error { return m.list.Close() }

// Add writes a file, and returns its size and SHA-256. It belongs to the medium after [MediumWriter.Commit].
func (m *MediumWriter) Add(name string, write func(io.Writer) error) (int64, digest.Digest, error) {
	if !fs.ValidPath(name) || strings.ContainsAny(name, "\\\r\n") {
		return 0, digest.Digest{}, fmt.Errorf("%w: file name %.80q", ErrInvalid, name)
	}
	target := filepath.Join(m.w.dir, name)
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		return 0, digest.Digest{}, err
	}
	f, err := os.OpenFile(target, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return 0, digest.Digest{}, err
	}
	sum := sha256.New()
	out := bufio.NewWriter(io.MultiWriter(f, sum))
	err = write(out)
	err = cmp.Or(out.Flush(), err) // a full medium is no fault of the source
	size, unknown := f.Seek(0, io.SeekCurrent)
	d := digest.FromHash(digest.SHA256, sum)
	m.pending = append(m.pending, pendingFile{name, d, size})
	return size, d, errors.Join(cmp.Or(err, unknown), f.Close())
}

// Commit lists the files that were added.
func (m *MediumWriter) Commit() error {
	var lines []byte
	for _, f := range m.pending {
		if line := f.sum.Hex() + "  " + f.name + "\n"; strings.HasPrefix(f.name, "data/") {
			lines, m.w.c.Files, m.w.c.SizeBytes = append(lines, line...), m.w.c.Files+1, m.w.c.SizeBytes+f.size
		} else {
			m.w.tagLines = append(m.w.tagLines, line)
		}
	}
	m.pending = m.pending[:0]
	_, err := io.MultiWriter(m.list, m.sum).Write(lines)
	return err
}

// Discard removes a folder that has all files which were added since the last commit.
func (m *MediumWriter) Discard(folder string) error {
	m.pending = m.pending[:0]
	return os.RemoveAll(filepath.Join(m.w.dir, folder))
}

// Finish describes the medium and syncs it. Each part is in the subdirectory of its number.
func (m *MediumWriter) Finish(contents Contents, parts []Carrier, x Extras, instructions []byte) (Carrier, error) {
	text, err := json.Marshal(contents)
	if err != nil {
		return m.w.c, err
	}
	if err := m.Commit(); err != nil {
		return m.w.c, err
	}
	if err := syncTree(m.w.dir); err != nil {
		return m.w.c, err
	}
	m.w.Extras, m.w.c.List = x, digest.FromHash(digest.SHA256, m.sum)
	m.w.tagLines = append(m.w.tagLines, m.w.c.List.Hex()+"  "+listing+"\n")
	for _, p := range parts {
		description, err := p.Encode()
		if err != nil {
			return m.w.c, err
		}
		m.w.tagLines = append(m.w.tagLines, digest.Of(description).Hex()+"  "+p.Number+"/"+describing+"\n")
	}
	c, err := m.w.describe(map[string][]byte{contentsFile: text, explaining: instructions})
	if err != nil {
		return c, err
	}
	return c, syncTree(m.w.dir)
}

// Announcement returns the description of the medium as far as it is known before [MediumWriter.Finish].
func (m *MediumWriter) Announcement() Carrier {
	c := m.w.c
	c.List = digest.Of(nil)
	return c
}

// IsAnnounced reports a description that is from [MediumWriter.Announcement]. No finished medium has an empty list.
func (c Carrier) IsAnnounced() bool { return c.Kind != "" && c.List == digest.Of(nil) }

// syncTree syncs all files and names below a directory.
func syncTree(dir string) error {
	if err := nodedurable.TrySyncfs(dir); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return durable.SyncEach(dir)
}

// eachListed reads a manifest line by line.
func eachListed(root *os.Root, list string, visit func(name string, sum digest.Digest) error) error {
	f, err := openRegular(root, list)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		hex, name, _ := strings.Cut(lines.Text(), "  ")
		sum, err := digest.Parse(hex)
		if err != nil || !fs.ValidPath(name) {
			return fmt.Errorf("%s: %w", list, digest.ErrMismatch)
		}
		if err := visit(name, sum); err != nil {
			return err
		}
	}
	return lines.Err()
}

// readMedium is [Read] for a medium, with its tag files and its parts.
func readMedium(ctx context.Context, root *os.Root, out Reading, read func(int)) (Reading, error) {
	if out.check(ctx, root, listing, out.Carrier.List, read); len(out.Faults) > 0 {
		return out, ctx.Err()
	}
	described := false
	visit := func(name string, sum digest.Digest) error {
		out.check(ctx, root, name, sum, read)
		described = described || name == describing
		if part, file, _ := strings.Cut(name, "/"); file == describing {
			r, _ := Read(ctx, filepath.Join(root.Name(), part), read) // a damaged description is a fault already
			out.SizeBytes += r.SizeBytes
			for _, fault := range r.Faults {
				out.Faults = append(out.Faults, part+"/"+fault)
			}
		}
		return ctx.Err()
	}
	if err := errors.Join(eachListed(root, listing, visit), eachListed(root, tagListing, visit)); err != nil {
		out.Faults = append(out.Faults, err.Error())
	} else if !described {
		out.Faults = append(out.Faults, tagListing+": incomplete")
	}
	return out.abridged(), ctx.Err()
}

// Held returns what a medium says that it holds.
func (o *Opened) Held() (c Contents, _ error) {
	text, err := readSmall(o.root, contentsFile, maxEscrow)
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	return c, err
}

// WithParts returns the directories of some carriers, and after each medium those of its parts.
func WithParts(dirs ...string) (all []string) {
	for _, dir := range dirs {
		all = append(all, dir)
		if c, err := describedIn(dir); err == nil && c.Kind != "" {
			parts, _ := fs.Glob(os.DirFS(dir), c.Number+".*/"+describing) // a number has no pattern characters
			for _, p := range parts {
				all = append(all, filepath.Join(dir, path.Dir(p)))
			}
		}
	}
	return all
}

// Flush has a file on its disk and out of memory, so that the next reader reads the disk. It returns the file's size.
func Flush(name string) (int64, error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	size, err := f.Seek(0, io.SeekEnd)
	err = errors.Join(err, f.Sync())
	forget(f)
	return size, errors.Join(err, f.Close())
}
