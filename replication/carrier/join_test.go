package carrier

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// shelf writes two backups to three carriers, each of which knows those before it.
func shelf(t *testing.T) (dirs []string, set manifest.Set) {
	t.Helper()
	content := map[string]string{}
	file := func(dir, text string) manifest.File {
		f := fileOf(dir, text)
		root, _, err := manifest.LeafRoot(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		f.LeafRoot, content[f.Name] = root, text
		return f
	}
	everywhere := []manifest.File{file("config", "c"), file("keys", "k")}
	backup := func(files ...manifest.File) manifest.File {
		d, next, err := manifest.Next(set, repository, "", files, nil)
		if err != nil {
			t.Fatal(err)
		}
		text, err := d.Encode()
		if err != nil {
			t.Fatal(err)
		}
		set = next
		return file("documents", string(text))
	}
	one, two, three := file("data", "p1"), file("data", "p2"), file("data", "p3")
	first := backup(append(slices.Clone(everywhere), one, two)...)
	second := backup(three)
	var known []Carrier
	for i, c := range []struct {
		files    []manifest.File
		from, to Mark
	}{
		{[]manifest.File{first, one}, Start, Mark{1, 2}},
		{[]manifest.File{two}, Mark{1, 2}, Mark{Manifest: 2}},
		{[]manifest.File{second, three}, Mark{Manifest: 2}, Mark{Manifest: 3}},
	} {
		dir := t.TempDir()
		w, err := NewWriter(dir, described(fmt.Sprintf("K-%d", i+1), Mark{}, Mark{}))
		if err != nil {
			t.Fatal(err)
		}
		w.Extras = Extras{Others: known, Escrow: []byte("bundle")}
		for _, f := range append(slices.Clone(everywhere), c.files...) {
			if err := w.Add(f, strings.NewReader(content[f.Name])); err != nil {
				t.Fatal(err)
			}
		}
		written, err := w.Finish(c.from, c.to)
		if err != nil {
			t.Fatal(err)
		}
		known, dirs = append(known, written), append(dirs, dir)
	}
	return dirs, set
}

func TestJoin(t *testing.T) {
	dirs, set := shelf(t)
	j, err := NewJoin(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	add := func(dir string) Added {
		t.Helper()
		o, err := Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		a, err := j.Add(t.Context(), o, func(int) {})
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	lacks := func(want string) {
		t.Helper()
		all, err := j.Repositories()
		if err != nil || len(all) != 1 || !all[0].Until.Equal(written) {
			t.Fatal(all, err)
		}
		got := ""
		if m := all[0]; !m.Whole() {
			got = fmt.Sprintf("%d backups, %d files, %v", m.Backups, len(m.Missing), m.Carriers)
		}
		if got != want {
			t.Errorf("missing are %q; want %q", got, want)
		}
	}
	add(dirs[2])
	lacks("0 backups, 0 files, [K-1 K-2]") // without the first manifest nobody knows how much there is
	if a := add(dirs[0]); a.Files != 2 || len(a.Faults) > 0 {
		t.Errorf("K-1 has brought %+v; want its pack and its manifest", a)
	}
	lacks("2 backups, 1 files, [K-2]")

	// A file that is damaged on one carrier may lie on another one.
	pack := filepath.Join(dirs[1], "data", repository, "data", digest.Of([]byte("p2")).Hex()[:2], digest.Of([]byte("p2")).Hex())
	if err := os.WriteFile(pack, []byte("P2"), 0o644); err != nil {
		t.Fatal(err)
	}
	if a := add(dirs[1]); a.Files != 0 || len(a.Faults) != 1 {
		t.Errorf("damaged, K-2 has brought %+v; want a fault", a)
	}
	lacks("2 backups, 1 files, []")
	if err := os.WriteFile(pack, []byte("p2"), 0o644); err != nil {
		t.Fatal(err)
	}
	if a := add(dirs[1]); a.Files != 1 || len(a.Faults) > 0 {
		t.Errorf("mended, K-2 has brought %+v", a)
	}
	lacks("")
	if a := add(dirs[1]); a.Files != 0 {
		t.Errorf("K-2 again has brought %+v; want nothing", a)
	}
	if len(j.Escrow()) != 1 {
		t.Errorf("%d escrow bundles; want one, which is the same on all", len(j.Escrow()))
	}
	for f := range set.Files() {
		place, err := Place(repository, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(j.Path(repository), strings.TrimPrefix(place, "data/"+repository))); err != nil {
			t.Error(err)
		}
	}
}

// What a carrier calls its files leads nowhere else.
func FuzzContents(f *testing.F) {
	f.Add("data/"+repository+"/data/aa/"+strings.Repeat("a", 64), []byte("{}"))
	f.Add("data/"+repository+"/../../x", []byte(`[{"number":"K-1"}]`))
	f.Add("data/documents/"+strings.Repeat("0", 64), []byte("[]"))
	f.Fuzz(func(t *testing.T, place string, list []byte) {
		o := &Opened{Carrier: described("K-1", Start, Mark{Manifest: 2})}
		name, d, ok := o.name(place)
		if ok {
			if back, err := Place(repository, name); err != nil || back != place || d.IsZero() {
				t.Errorf("%q is taken for %q, which lies at %q, %v", place, name, back, err)
			}
		}
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, others), list, 0o600); err != nil {
			t.Fatal(err)
		}
		var err error
		if o.root, err = os.OpenRoot(dir); err != nil {
			t.Fatal(err)
		}
		defer o.Close()
		for _, c := range o.Extras().Others {
			if err := c.Check(); err != nil {
				t.Error(err)
			}
		}
	})
}

// joinedDir returns a Join whose directory has these files.
func joinedDir(t *testing.T, files map[string]string) *Join {
	t.Helper()
	j, err := NewJoin(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	tree := fstest.MapFS{}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(j.dir, tree); err != nil {
		t.Fatal(err)
	}
	return j
}

func TestSettleRemovesNothingAfterAFailure(t *testing.T) {
	const record = Records + "1"
	j := joinedDir(t, map[string]string{mediaDir + "/set/unreadable": "", DeletedList: record + "\n", ExpectedList: "", record: "content"})
	if out, err := j.Settle(); err == nil || out.Deleted != 0 {
		t.Errorf("Settle = %+v, %v; want an error and no deletion", out, err)
	}
	if _, err := os.Stat(filepath.Join(j.dir, record)); err != nil {
		t.Error(err)
	}
}

func TestSettleComparesWithoutTheListOfDeletions(t *testing.T) {
	const record = Records + "1"
	j := joinedDir(t, map[string]string{mediaDir + "/set": "1 ", mediaDir + "/system": "1", ExpectedList: record + "\n"})
	if out, err := j.Settle(); err != nil || !out.NoLists || !slices.Equal(out.Missing, []string{record}) {
		t.Errorf("Settle = %+v, %v; want NoLists and %s missing", out, err, record)
	}
}

// rewritten returns the files of a joined directory in which an order has released the pack old, after a rewrite has added the pack next.
// Another pack is in no directory. lost, if not empty, is the content of a pack that is declared lost after the order.
func rewritten(t *testing.T, another bool, lost string) (files map[string]string, old, next string) {
	t.Helper()
	files = map[string]string{}
	file := func(dir, text string) manifest.File {
		f := fileOf(dir, text)
		f.LeafRoot, _, _ = manifest.LeafRoot(strings.NewReader(text))
		return f
	}
	place := func(dir, text string) string {
		name := (&Join{}).path(repository, file(dir, text).Name)
		files[name] = text
		return name
	}
	var set manifest.Set
	register := func(snapshot string, released []string, added ...manifest.File) {
		d, after, err := manifest.Next(set, repository, snapshot, added, released)
		if err != nil {
			t.Fatal(err)
		}
		text, err := d.Encode()
		if err != nil {
			t.Fatal(err)
		}
		set = after
		place("documents", string(text))
	}

	register(digest.Of(nil).Hex(), nil, file("data", "old"))
	if another {
		register(digest.Of(nil).Hex(), nil, file("data", "another"))
	}
	register("", nil, file("data", "new"))
	register("", []string{file("data", "old").Name})
	if lost != "" {
		note := string(manifest.LossNote{After: set.Tip(), Lost: []string{file("data", lost).Name}}.Encode())
		register("", nil, file("documents", note))
		place("documents", note)
	}
	return files, place("data", "old"), place("data", "new")
}

func TestSettleDeletesOnlyWhatIsReplaced(t *testing.T) {
	for _, tt := range []struct {
		name, replacement string
		lists, manifests  bool
		another           bool // a pack that no carrier has
		lost              string
		deleted           bool
	}{
		{name: "the replacement is sound", replacement: "new", manifests: true, deleted: true},
		{name: "it is missing", manifests: true},
		{name: "another pack is missing", replacement: "new", manifests: true, another: true},
		{name: "another pack was declared lost", replacement: "new", manifests: true, another: true, lost: "another", deleted: true},
		{name: "the replacement was declared lost", manifests: true, lost: "new"},
		{name: "it has rotted since it was joined", replacement: "nEw", manifests: true},
		{name: "it has rotted, and a set lists the deletion", replacement: "nEw", manifests: true, lists: true},
		{name: "only a set lists the deletion", replacement: "new", lists: true, deleted: true},
		{name: "only a set lists the deletion, and the replacement is missing", lists: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files, old, next := rewritten(t, tt.another, tt.lost)
			if files[next] = tt.replacement; tt.replacement == "" {
				delete(files, next)
			}
			if !tt.manifests {
				maps.DeleteFunc(files, func(name, _ string) bool { return strings.Contains(name, ".documents") })
			}
			if tt.lists {
				maps.Copy(files, map[string]string{mediaDir + "/set": "1 ", mediaDir + "/system": "1", DeletedList: old + "\n", ExpectedList: next + "\n"})
			}

			j := joinedDir(t, files)
			out, err := j.Settle()
			_, gone := os.Stat(filepath.Join(j.dir, old))
			if err != nil || (gone != nil) != tt.deleted || out.Deleted+out.Kept != 1 || (out.Deleted == 1) != tt.deleted {
				t.Errorf("Settle = %+v, %v, and the old pack: %v; want it deleted: %t", out, err, gone, tt.deleted)
			}
		})
	}
}
