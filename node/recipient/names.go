package recipient

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"dengbei/node/durable"
	"dengbei/registry/intake"
	"dengbei/registry/restored"
)

// errRefused is returned for one file that the target cannot hold. The others go on.
var errRefused = errors.New("the target cannot hold it")

// namer decides where files lie in a directory. It asks the file system and assumes no rules, because exFAT, FAT32, NTFS and network
// shares each refuse, alter or fold other names, depending on how they are mounted.
type namer struct {
	root *os.Root
	dirs map[string]string // where each directory lies, by the path that was asked for
	kept map[string]bool   // shapes of names that the file system has kept as they are

	quick renamer
}

// remember notes the directories of a file that an earlier run has placed.
func (n *namer) remember(wanted, actual string) {
	for wanted, actual = path.Dir(wanted), path.Dir(actual); wanted != "."; wanted, actual = path.Dir(wanted), path.Dir(actual) {
		n.dirs[wanted] = actual
	}
}

// move gives the file at from the path wanted, or one with safe names, and returns that path. It never replaces a file.
func (n *namer) move(from, wanted string) (string, error) {
	dir, err := n.dir(path.Dir(wanted))
	if err != nil {
		return "", err
	}

	name := path.Base(wanted)
	if n.isKept(name) && n.quick.rename(n.root, from, dir, name) {
		return path.Join(dir, name), nil
	}
	return n.claim(dir, name, func(to string) error {
		return durable.WhileInUse(func() error { return n.root.Rename(from, to) })
	})
}

// dir makes a directory with its parents, and returns where it lies.
func (n *namer) dir(wanted string) (string, error) {
	if actual, ok := n.dirs[wanted]; ok {
		return actual, nil
	}
	parent, err := n.dir(path.Dir(wanted))
	if err != nil {
		return "", err
	}
	actual, err := n.claim(parent, path.Base(wanted), func(to string) error { return n.root.Mkdir(to, 0o755) })
	if err == nil {
		n.dirs[wanted] = actual
	}
	return actual, err
}

// claim calls create with the first of name and its safe names that is free in dir and that the file system keeps as it is.
func (n *namer) claim(dir, name string, create func(to string) error) (string, error) {
	var err error
	for _, candidate := range append([]string{name}, restored.SafeNames(name)...) {
		to := path.Join(dir, candidate)
		if _, err = n.root.Lstat(to); err == nil { // another name that the target takes for the same
			err = fs.ErrExist
			continue
		}
		if errors.Is(err, fs.ErrNotExist) {
			if err = n.probe(candidate); err == nil {
				err = create(to)
			}
		}
		if err == nil {
			return to, nil
		}
		if !mayBeName(err) {
			return "", err
		}
	}
	return "", fmt.Errorf("%w under any name: %w", errRefused, err)
}

// mayBeName reports whether another name could succeed. File systems refuse names with nearly every error, ENOENT among them, so this
// lists the errors that are about the medium.
func mayBeName(err error) bool {
	for _, medium := range append([]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS, syscall.ENODEV, syscall.ENOTCONN, syscall.ESTALE,
		syscall.EHOSTDOWN, syscall.ETIMEDOUT}, systemMediumErrors...) {
		if errors.Is(err, medium) {
			return false
		}
	}
	return !durable.IsInUse(err)
}

// isKept reports whether an earlier probe shows that the file system keeps a name as it is.
func (n *namer) isKept(name string) bool {
	return n.kept[shapeOf(name)] && intake.PathWarnings(name) == nil
}

// probe makes a file of that name in an empty directory and lists it: FAT drops a final dot without an error, and some shares turn a
// colon into a stream or normalise Unicode.
func (n *namer) probe(name string) error {
	if n.isKept(name) {
		return nil
	}
	file := probeName + "/" + name
	f, err := durable.OpenWhenFree(n.root.OpenFile, file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	listed, err := fs.ReadDir(n.root.FS(), probeName)
	if err != nil {
		return err
	}
	// An earlier probe stays listed while a virus scanner has it open.
	if slices.ContainsFunc(listed, func(e fs.DirEntry) bool { return e.Name() == name }) {
		if len(n.kept) < maxShapes {
			n.kept[shapeOf(name)] = true
		}
		return durable.RemoveIn(n.root, file)
	}
	_ = durable.RemoveIn(n.root, file) // the name that is listed may not lead to it
	if err := errors.Join(durable.RemoveAllIn(n.root, probeName), n.root.Mkdir(probeName, 0o700)); err != nil {
		return err
	}
	return fmt.Errorf("the file system alters the name %q", name)
}

// maxShapes bounds the memory for shapes.
const maxShapes = 4096

// shapeOf is the same for names that a file system alters alike, such as 扫描件001.jpg and 扫描件002.jpg, so that one probe serves for all.
func shapeOf(name string) string {
	return strings.Map(func(r rune) rune {
		for _, class := range [][2]rune{{'0', '9'}, {'a', 'z'}, {'A', 'Z'}, {0x4E00, 0x9FFF}} {
			if class[0] <= r && r <= class[1] {
				return class[0]
			}
		}
		return r
	}, name)
}

// mappings returns the mapping files by their paths: one in each record's bag, or one for the whole directory.
func (r *Recipient) mappings() map[string][]restored.Rename {
	out := map[string][]restored.Rename{}
	for _, x := range r.Renamed {
		dir := ""
		if bag, inside, _ := strings.Cut(x.Registered, "/"); r.layout == Records && isNumber(bag) {
			dir, x.Registered = bag+"/", inside
			_, x.Path, _ = strings.Cut(x.Path, "/")
		}
		out[dir+restored.MappingFile] = append(out[dir+restored.MappingFile], x)
	}
	return out
}
