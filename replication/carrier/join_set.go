package carrier

import (
	"bufio"
	"context"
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

// mediaDir remembers which media were joined, so that they can go through one drive.
const mediaDir = ".media"

// addMedium copies the payload of a medium. Of the system backups the newest stays, and so does its policy.
func (j *Join) addMedium(ctx context.Context, o *Opened, read func(int), out *Added) error {
	held, err := o.Held()
	if err != nil {
		out.Faults = append(out.Faults, fmt.Sprintf("%s: %v", contentsFile, err))
	}
	newest, _ := os.ReadFile(filepath.Join(j.dir, mediaDir, "system")) // there may be none yet
	age := o.Carrier.Written.Format(time.RFC3339) + o.Carrier.Number
	isNewest := held.System > 0 && age >= string(newest)
	var failed error
	err = eachListed(o.root, listing, func(place string, sum digest.Digest) error {
		name, ok := strings.CutPrefix(place, "data/")
		if !ok || !filepath.IsLocal(name) {
			return fmt.Errorf("%s: %w", listing, ErrInvalid)
		}
		target := filepath.Join(j.dir, name)
		if _, err := os.Lstat(target); !isNewest && (err == nil || strings.HasPrefix(name, System)) {
			return nil
		}
		c := Content{manifest.File{SHA256: sum}, place}
		if info, err := o.root.Lstat(place); err == nil {
			c.SizeBytes = info.Size()
		}
		failed = j.add(ctx, o, c, target, read, out)
		return failed
	})
	if failed != nil {
		return failed
	}
	if err == nil {
		_, err = hold(ctx, o.root, listing, o.Carrier.List, read)
	}
	if err != nil {
		out.Faults = append(out.Faults, fmt.Sprintf("%s: %v", listing, err))
	}
	if isNewest {
		failed = j.note("system", age)
	}
	if len(out.Faults) == 0 {
		failed = errors.Join(failed, j.note(o.Carrier.Number+".joined", ""))
	}
	var siblings []string
	for _, c := range o.Extras().Others {
		if c.Kind != "" && c.Set == o.Carrier.Set {
			siblings = append(siblings, c.Number)
		}
	}
	if before, _ := os.ReadFile(filepath.Join(j.dir, mediaDir, "set")); age > string(before) {
		failed = errors.Join(failed, j.note("set", age+" "+strings.Join(siblings, " ")))
	}
	return failed
}

func (j *Join) note(name, text string) error {
	if err := os.MkdirAll(filepath.Join(j.dir, mediaDir), 0o700); err != nil {
		return err
	}
	return durable.Replace(filepath.Join(j.dir, mediaDir, name), func(w io.Writer) error {
		_, err := io.WriteString(w, text)
		return err
	})
}

// Settled is what [Join.Settle] has done and found.
type Settled struct {
	Deleted int      // files and folders that deletion orders name
	Kept    int      // files that they name too, and that stay because what replaces them is missing or damaged
	Missing []string // paths that the set should have
	Media   []string // numbers of the media that the newest one names, and that were not joined without a fault
	NoLists bool     // the medium with the system backup is missing, so that orders and missing records are not all known
}

// Settle applies the deletion orders that the carriers know of to the joined directory, and compares it with the lists of a complete set.
func (j *Join) Settle() (out Settled, _ error) {
	root, err := os.OpenRoot(j.dir)
	if err != nil {
		return out, err
	}
	defer root.Close()
	kept := map[string]bool{}
	remove := func(name string, replaced bool) error {
		if _, err := root.Lstat(name); err != nil || kept[name] {
			return nil
		}
		if !replaced {
			kept[name] = true
			out.Kept++
			return nil
		}
		out.Deleted++
		return root.RemoveAll(name)
	}
	if err := j.eachReleased(remove); err != nil {
		return out, err
	}
	set, err := root.ReadFile(mediaDir + "/set")
	if errors.Is(err, fs.ErrNotExist) { // only plain carriers
		return out, nil
	}
	if err != nil {
		return out, err
	}
	newest, numbers, _ := strings.Cut(string(set), " ")
	system, _ := root.ReadFile(mediaDir + "/system")
	out.NoLists = newest != string(system)
	for number := range strings.FieldsSeq(numbers) {
		if _, err := root.Lstat(mediaDir + "/" + number + ".joined"); err != nil {
			out.Media = append(out.Media, number)
		}
	}

	lacking := map[string]bool{} // top folders
	err = eachLine(root, ExpectedList, func(name string) error {
		if _, err := root.Lstat(name); err != nil {
			top, _, _ := strings.Cut(name, "/")
			out.Missing, lacking[top] = append(out.Missing, name), true
		}
		return nil
	})
	unlisted := errors.Is(err, fs.ErrNotExist)
	if err != nil && !unlisted {
		return out, err
	}
	err = eachLine(root, DeletedList, func(name string) error {
		top, _, _ := strings.Cut(name, "/")
		return remove(name, isOfRecord(name) || !unlisted && !lacking[top])
	})
	if errors.Is(err, fs.ErrNotExist) {
		unlisted, err = true, nil
	}
	out.NoLists = out.NoLists || unlisted
	return out, err
}

// eachReleased visits what the joined manifests have released, and says whether all that was kept of it is here in other files.
func (j *Join) eachReleased(visit func(name string, replaced bool) error) error {
	dirs, _ := fs.Glob(os.DirFS(j.dir), "*.documents") // the pattern is valid
	for _, dir := range dirs {
		repository := strings.TrimSuffix(dir, ".documents")
		docs, err := j.chain(repository)
		if err != nil {
			return err
		}
		set, err := manifest.Apply(manifest.Set{}, docs...)
		if err != nil {
			return fmt.Errorf("manifests of %s: %w", repository, err)
		}

		var replaced *manifest.Set // by the newest order whose set is whole here; it has all that earlier orders kept
		for i, d := range slices.Backward(docs) {
			names := slices.DeleteFunc(slices.Clone(d.Released), func(name string) bool {
				_, needed := set.File(name)
				_, err := os.Lstat(j.path(repository, name))
				return needed || err != nil
			})
			if replaced == nil && len(d.Released) > 0 {
				replaced = j.wholeAfter(repository, docs[:i+1], j.lostAfter(docs))
			}
			for _, name := range names {
				inside, err := filepath.Rel(j.dir, j.path(repository, name))
				if err == nil {
					err = visit(filepath.ToSlash(inside), strings.HasPrefix(name, documents) || replaced != nil && !inSet(*replaced, name))
				}
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// isOfRecord reports whether a path is a record's own, and no file of a repository.
func isOfRecord(name string) bool {
	return strings.HasPrefix(name, Records) || strings.HasPrefix(name, Certificates)
}

func inSet(set manifest.Set, name string) bool {
	_, ok := set.File(name)
	return ok
}

// wholeAfter returns the set after some manifests if it passes [manifest.Set.CheckReplaced] here, else nil. A file that is lost by now
// may be missing, unless it is a replacement that was lost after them.
func (j *Join) wholeAfter(repository string, docs []manifest.Document, lost []string) *manifest.Set {
	stat := func(f manifest.File) error {
		info, err := os.Lstat(j.path(repository, f.Name))
		if _, isLost := slices.BinarySearch(lost, f.Name); isLost {
			return nil
		}
		if err == nil && info.Size() != f.SizeBytes {
			return digest.ErrMismatch
		}
		return err
	}
	read := func(f manifest.File) error { // an earlier run may have copied it
		in, err := os.Open(j.path(repository, f.Name))
		if err != nil {
			return err
		}
		defer in.Close()
		return copyChecked(context.Background(), io.Discard, in, Content{File: f}, func(int) {})
	}

	set, err := manifest.Apply(manifest.Set{}, docs...)
	expected := set.Without(j.lostAfter(docs))
	if err != nil || expected.CheckReplaced(nil, stat, read) != nil || expected.CheckReplaced(docs, stat, read) != nil { // the cheap one first
		return nil
	}
	return &set
}

func eachLine(root *os.Root, list string, visit func(string) error) error {
	f, err := root.Open(list)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		if err := visit(lines.Text()); err != nil {
			return err
		}
	}
	return lines.Err()
}
