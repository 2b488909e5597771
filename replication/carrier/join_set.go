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
	remove := func(name string) error {
		if _, err := root.Lstat(name); err != nil {
			return nil
		}
		out.Deleted++
		return root.RemoveAll(name)
	}
	if err := j.eachReleased(root, remove); err != nil {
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
	if err := eachLine(root, DeletedList, remove); errors.Is(err, fs.ErrNotExist) {
		out.NoLists = true
	} else if err != nil {
		return out, err
	}
	err = eachLine(root, ExpectedList, func(name string) error {
		if _, err := root.Lstat(name); err != nil {
			out.Missing = append(out.Missing, name)
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		out.NoLists, err = true, nil
	}
	return out, err
}

// eachReleased visits what the joined manifests have released. It skips a repository that lacks the new files of an order, which hold what was kept.
func (j *Join) eachReleased(root *os.Root, visit func(name string) error) error {
	dirs, _ := fs.Glob(root.FS(), "*.documents") // the pattern is valid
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
		lacks := func(f manifest.File) bool {
			_, needed := set.File(f.Name)
			_, err := os.Lstat(j.path(repository, f.Name))
			return needed && err != nil
		}
		docs = slices.DeleteFunc(docs, func(d manifest.Document) bool { return len(d.Released) == 0 })
		if slices.ContainsFunc(docs, func(d manifest.Document) bool { return slices.ContainsFunc(d.Added, lacks) }) {
			continue
		}
		for _, d := range docs {
			for _, name := range d.Released {
				if _, needed := set.File(name); needed {
					continue
				}
				inside, err := filepath.Rel(j.dir, j.path(repository, name))
				if err != nil {
					return err
				}
				if err := visit(inside); err != nil {
					return err
				}
			}
		}
	}
	return nil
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
