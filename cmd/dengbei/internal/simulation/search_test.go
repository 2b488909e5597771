//go:build e2e && linux

package simulation

import (
	"bytes"
	"crypto/sha256"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

var markPattern = regexp.MustCompile(markPrefix + `\d+x`)

// filesBelow yields paths and sizes. It skips what a node removes meanwhile.
func filesBelow(dir string) iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.Type().IsRegular() {
				return nil
			}
			if info, err := e.Info(); err == nil && !yield(path, info.Size()) {
				return fs.SkipAll
			}
			return nil
		})
	}
}

// marksAt is [world.marksIn] for a centre's data directory, volumes and temporary folder, with each store decoded.
func (w *world) marksAt(c *centre) map[string][]string {
	for _, other := range w.centres {
		must(w.decoder.AddKeys(other.Centre))
	}
	return w.search(w.decodedMarks, c.Config.DataDir, w.volumesOf(c), w.temporaryFolder(c.Code))
}

func (w *world) temporaryFolder(code string) string { return filepath.Join(w.dir, "tmp", code) }

func (w *world) decodedMarks(path string) (marks []string) {
	err := w.decoder.File(path, func(content []byte) { marks = append(marks, marksOf(content)...) })
	if _, gone := os.Stat(path); gone == nil { // a node may have removed it
		expect(err == nil, "each store can be decoded", "%s: %v", path, err)
	}
	return slices.Compact(slices.Sorted(slices.Values(marks)))
}

func plainMarks(path string) []string {
	content, _ := os.ReadFile(path) // a node may have removed it
	return marksOf(content)
}

// storesOf returns the directories that have a centre's repositories.
func (w *world) storesOf(c *centre) []string {
	return []string{c.Config.Path("repositories"), c.Config.Path("held"), w.volumesOf(c)}
}

// packsAt returns the packs that have each mark.
func (w *world) packsAt(c *centre) map[string][]string {
	found := map[string][]string{}
	for _, dir := range w.storesOf(c) {
		for path := range filesBelow(dir) {
			if !isPack(path) {
				continue
			}
			for _, mark := range w.marksInPack(path) {
				found[mark] = append(found[mark], path)
			}
		}
	}
	return found
}

func isPack(path string) bool {
	name := filepath.Base(path)
	return len(name) == 2*sha256.Size && strings.HasSuffix(path, "/data/"+name[:2]+"/"+name)
}

// marksIn returns the files that have each mark: as plain bytes, or in a pack, whether or not an index names that.
func (w *world) marksIn(dirs ...string) map[string][]string { return w.search(plainMarks, dirs...) }

func (w *world) search(marksInFile func(path string) []string, dirs ...string) map[string][]string {
	found := map[string][]string{}
	for _, dir := range dirs {
		for path := range filesBelow(dir) {
			marks, known := w.packs[filepath.Base(path)]
			switch {
			case known, filepath.Base(path) == "reserve":
			case isPack(path):
				marks = w.marksInPack(path)
			default:
				marks = marksInFile(path)
			}
			for _, mark := range marks {
				found[mark] = append(found[mark], path)
			}
		}
	}
	return found
}

func marksOf(content []byte) (marks []string) {
	if !bytes.Contains(content, []byte(markPrefix)) {
		return nil
	}
	for _, mark := range markPattern.FindAll(content, -1) {
		if !slices.Contains(marks, string(mark)) {
			marks = append(marks, string(mark))
		}
	}
	return marks
}

func (w *world) openRepository(dir string) *repository.Repository {
	files, err := chunkstore.Open(dir)
	must(err)
	id := filepath.Base(dir)
	if key, known := w.keys[id]; known {
		repo, err := repository.OpenWithKey(w.ctx, files, key, repository.Options{})
		must(err)
		return repo
	}

	passwords, _ := filepath.Glob(w.net.Path("centres", "*", "keys", "repository-"+id+".password"))
	expect(len(passwords) > 0, "every repository has a password at some centre", "%s", dir)
	repo, err := repository.Open(w.ctx, files, strings.TrimSpace(readFile(passwords[0])), repository.Options{})
	must(err)
	w.keys[id] = repo.MasterKey()
	return repo
}

func (w *world) marksInPack(path string) []string {
	if marks, known := w.packs[filepath.Base(path)]; known {
		return marks
	}

	dir := filepath.Join(path, "../../..")
	repo := w.openRepository(dir)
	for e, err := range repo.Files().List(w.ctx, chunkstore.Pack) {
		must(err)
		id := e.Name.ID.Hex()
		if _, known := w.packs[id]; known {
			continue
		}
		blobs, err := repo.PackHeader(w.ctx, e.Name, e.SizeBytes)
		must(err)
		var plain []byte
		content := []byte(readFile(filepath.Join(dir, "data", id[:2], id)))
		for _, b := range blobs {
			one, err := repo.DecodeBlob(nil, content[b.Offset:b.Offset+b.Length], b)
			must(err)
			plain = append(plain, one...)
		}
		w.packs[id] = marksOf(plain)
	}
	return w.packs[filepath.Base(path)]
}
