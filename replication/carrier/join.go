package carrier

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/replication/internal/durable"
	"dengbei/replication/manifest"
)

// Join puts what lies on carriers together, each repository in a directory of its own below a common one. It takes them in any order, any number
// of times, and goes on where another Join stopped. The zero Join is of no use, see [NewJoin]. It is for one goroutine.
type Join struct {
	dir    string
	seen   Inventory          // the carriers that were added
	known  map[string]Carrier // all that they tell of, by number
	escrow [][]byte
}

// NewJoin goes on with the directory dir, or makes it.
func NewJoin(dir string) (*Join, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("join carriers: %w", err)
	}
	return &Join{dir: dir, known: map[string]Carrier{}}, nil
}

// Added is what one carrier has brought.
type Added struct {
	Files  int // that were not there before
	Bytes  int64
	Faults []string // files of the carrier that cannot be used; another one may have them
}

// Add copies what is not there yet, and holds every byte to what its name says. read is called with the bytes of each piece. An error says that the
// directory cannot be written, or that ctx ended; what is wrong with the carrier is in the faults.
func (j *Join) Add(ctx context.Context, o *Opened, read func(bytes int)) (Added, error) {
	var out Added
	files, faults := o.Contents()
	out.Faults = faults
	for _, c := range files {
		if err := ctx.Err(); err != nil {
			return out, err
		}
		target := j.path(o.Carrier.Repository, c.Name)
		if info, err := os.Lstat(target); err == nil && info.Mode().IsRegular() && info.Size() == c.SizeBytes {
			continue // it was held to its name before it got it
		}
		if err := j.add(ctx, o, c, target, read, &out); err != nil {
			return out, err
		}
	}
	if o.Carrier.Kind == "" {
		j.seen.Add(o.Carrier.Written, Report{Carrier: o.Carrier})
	} else if err := j.addMedium(ctx, o, read, &out); err != nil {
		return out, err
	}
	x := o.Extras()
	for _, c := range x.Others {
		j.known[c.Number] = c
	}
	if len(x.Escrow) > 0 && !slices.ContainsFunc(j.escrow, func(b []byte) bool { return string(b) == string(x.Escrow) }) {
		j.escrow = append(j.escrow, x.Escrow)
	}
	return out, nil
}

func (j *Join) add(ctx context.Context, o *Opened, c Content, target string, read func(int), out *Added) error {
	err := j.copy(ctx, o, c, target, read)
	var unwritten *writeError
	switch {
	case errors.As(err, &unwritten) || ctx.Err() != nil:
		return fmt.Errorf("join carrier %s: %w", o.Carrier.Number, errors.Join(err, ctx.Err()))
	case err != nil:
		out.Faults = append(out.Faults, fmt.Sprintf("%s: %v", c.place, err))
	default:
		out.Files++
		out.Bytes += c.SizeBytes
	}
	return nil
}

// Escrow returns the escrow bundles that lay on the carriers.
func (j *Join) Escrow() [][]byte { return j.escrow }

// Path returns where a repository is put together.
func (j *Join) Path(repository string) string { return filepath.Join(j.dir, repository) }

func (j *Join) path(repository, name string) string {
	place, err := Place(repository, name)
	if err != nil { // it was parsed before
		panic("carrier: " + err.Error())
	}
	place = strings.TrimPrefix(place, "data/")
	if strings.HasPrefix(name, documents) {
		place = repository + "." + place // beside the repository, where no other program stumbles over them
	}
	return filepath.Join(j.dir, filepath.FromSlash(place))
}

// writeError is about the directory, not the carrier.
type writeError struct{ error }

func (e *writeError) Unwrap() error { return e.error }

func (j *Join) copy(ctx context.Context, o *Opened, c Content, target string, read func(int)) error {
	in, err := o.Read(c)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
		return &writeError{err}
	}
	var failed error // says by its type whether the carrier or the directory is at fault
	err = durable.Replace(target, func(out io.Writer) error {
		failed = copyChecked(ctx, out, in, c, read)
		return failed
	})
	if err != nil && failed == nil {
		return &writeError{err}
	}
	return failed
}

// copyChecked copies the content c from in to out, and compares it with its digest.
func copyChecked(ctx context.Context, out io.Writer, in io.Reader, c Content, read func(int)) error {
	sum, buf := sha256.New(), make([]byte, min(1<<20, c.SizeBytes+1))
	content := io.LimitReader(in, c.SizeBytes+1) // whatever the medium says now
	for {
		n, err := content.Read(buf)
		sum.Write(buf[:n])
		read(n)
		if _, err := out.Write(buf[:n]); err != nil {
			return &writeError{err}
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	if got := digest.FromHash(digest.SHA256, sum); got != c.SHA256 {
		return fmt.Errorf("it has %s: %w", got, digest.ErrMismatch)
	}
	return nil
}

// Joined is a repository as far as it was put together.
type Joined struct {
	Repository string
	Backups    int       // of which the carriers tell, from the first one on
	Until      time.Time // when the newest carrier was written: what was backed up later lies on others, of which these cannot know
	Missing    []string  // files that one of these backups names and no carrier had
	Lost       []string  // files that no centre had when the carriers were written; they are not missing
	Carriers   []string  // numbers of carriers that were not added and have something that is missing, as far as the others knew
}

// Whole reports whether all backups are there of which the carriers know.
func (j Joined) Whole() bool { return j.Backups > 0 && len(j.Missing)+len(j.Carriers) == 0 }

// Repositories looks through what was put together, by ID. An error says that the directory cannot be read.
func (j *Join) Repositories() ([]Joined, error) {
	var out []Joined
	for _, e := range j.seen.Entries() {
		i := slices.IndexFunc(out, func(x Joined) bool { return x.Repository == e.Repository })
		if i < 0 {
			i, out = len(out), append(out, Joined{Repository: e.Repository})
		}
		if e.Written.After(out[i].Until) {
			out[i].Until = e.Written
		}
	}
	slices.SortFunc(out, func(a, b Joined) int { return strings.Compare(a.Repository, b.Repository) })
	for i := range out {
		x := &out[i]
		docs, err := j.chain(x.Repository)
		if err != nil {
			return nil, err
		}
		x.Backups = j.length(docs)
		set, err := manifest.Apply(manifest.Set{}, docs...)
		if err != nil {
			return nil, fmt.Errorf("manifests of %s: %w", x.Repository, err)
		}

		lost := j.lostAfter(docs)
		for f := range set.Files() {
			if info, err := os.Lstat(j.path(x.Repository, f.Name)); err == nil && info.Size() == f.SizeBytes {
				continue
			}
			if _, isLost := slices.BinarySearch(lost, f.Name); isLost {
				x.Lost = append(x.Lost, f.Name)
			} else {
				x.Missing = append(x.Missing, f.Name)
			}
		}

		if newest := j.newest(x.Repository); uint64(x.Backups)+1 < newest.Manifest || len(x.Missing) > 0 {
			x.Carriers = j.absent(x.Repository)
		}
	}
	return out, nil
}

// newest returns the mark up to which the carriers that were added go.
func (j *Join) newest(repository string) (to Mark) {
	for _, e := range j.seen.Entries() {
		if e.Repository == repository && e.To.Compare(to) > 0 {
			to = e.To
		}
	}
	return to
}

// absent names the carriers that have something which none of those that were added has, by their marks.
func (j *Join) absent(repository string) []string {
	var one Inventory // as if all sets were one
	for _, e := range j.seen.Entries() {
		c := e.Carrier
		c.Set = ""
		one.Add(c.Written, Report{Carrier: c})
	}
	gaps := one.Gaps(repository, "")
	var out []string
	for _, c := range j.known {
		has := func(g Gap) bool {
			return c.To.Compare(g.From) > 0 && (g.Until == Mark{} || c.From.Compare(g.Until) < 0)
		}
		if c.Repository == repository && j.seen.Find(c.Number) == nil && slices.ContainsFunc(gaps, has) {
			out = append(out, c.Number)
		}
	}
	slices.Sort(out)
	return out
}

// chain returns the manifests of a repository from the first one on, as far as they are there. Of two that follow on the same one the longer way
// counts: which of them is registered the registry alone knows.
func (j *Join) chain(repository string) ([]manifest.Document, error) {
	next := map[digest.Digest][]manifest.Document{}
	root := filepath.Join(j.dir, repository+".documents")
	err := filepath.WalkDir(root, func(name string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		info, err := e.Info()
		if err != nil || info.Size() > manifest.MaxDocumentBytes {
			return err
		}
		b, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if d, err := manifest.Parse(b); err == nil && d.Repository == repository { // else another document
			next[d.Parent] = append(next[d.Parent], d)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("join carriers: %w", err)
	}
	var longest func(after digest.Digest) []manifest.Document
	longest = func(after digest.Digest) (best []manifest.Document) {
		for _, d := range next[after] {
			way := []manifest.Document{d}
			for { // one after the other: a chain may have 100,000
				id, err := way[len(way)-1].Digest()
				if err != nil {
					return nil
				}
				more := next[id]
				if len(more) != 1 {
					way = append(way, longest(id)...)
					break
				}
				way = append(way, more[0])
			}
			if j.length(way) > j.length(best) {
				best = way
			}
		}
		return best
	}
	return longest(digest.Digest{}), nil
}
