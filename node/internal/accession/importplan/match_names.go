package importplan

import (
	"hash/maphash"
	"iter"
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
)

// names serves rows that name their files. It has a place for each ending of such a name, by hash, since there may be ten million.
type names struct {
	seed    maphash.Seed
	places  map[uint64]place
	folders map[uint64]bool // the names of the folders in rows' paths, and whether the source has such a one
}

// place is what the rows want, and the source has, under one ending of a path.
type place struct {
	wantedBy uint32 // hash of the first name
	several  bool   // different names end so

	last   uint32 // hash of the latest file, document or folder that ends so
	count  uint8  // of those
	single bool   // only one of them can be meant
	whole  bool   // it is the whole path of one
	before keyed  // the folders before that ending in any of them

	rows [2]int32 // that have it as an ending, and as a whole path
}

// keyed says whether folders have a number or a term in their names, as 1998 and 永久 have. Such a folder is part of what identifies a file.
type keyed struct{ nearest, any bool }

var keyedName = regexp.MustCompile(`[0-9]|永久|长期|短期|定期`)

// keyedBefore looks at the folders of a path that stand before an ending.
func keyedBefore(whole, ending string) keyed {
	folders := strings.Split(whole, "/")
	folders = folders[:len(folders)-strings.Count(ending, "/")-1]
	if len(folders) == 0 {
		return keyed{}
	}
	return keyed{keyedName.MatchString(folders[len(folders)-1]), slices.ContainsFunc(folders, keyedName.MatchString)}
}

// maxFormats is how many documents or folders one name may stand for, as TIF/Z1-7 and PDF/Z1-7.pdf.
const maxFormats = 8

func newNames() *names { return &names{maphash.MakeSeed(), map[uint64]place{}, map[uint64]bool{}} }

func (x *names) hash(s string) uint64 { return maphash.String(x.seed, s) }

func isNumber(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// endings yields a path and each shorter ending of it. A number at its end has no leading zeros, which a number cell loses.
func endings(p string) iter.Seq[string] {
	if dir, name := path.Split(p); strings.HasPrefix(name, "0") && isNumber(name) {
		p = dir + strings.TrimLeft(name[:len(name)-1], "0") + name[len(name)-1:]
	}
	return func(yield func(string) bool) {
		for rest, more := p, true; more && yield(rest); {
			_, rest, more = strings.Cut(rest, "/")
		}
	}
}

// target is one of the things that a file can be named by, with an ending of it that a row wants.
type target struct {
	at           uint64
	place        place
	path, ending string
	whole        bool // the ending is all of the path
	isFile       bool // it is no folder
	single       bool // it has the extension, or is a number
}

// targets visits all that a file can be named by: itself, its name without the extension, and its folders.
func (x *names) targets(file string, visit func(target)) {
	if len(x.places) == 0 {
		return
	}
	key, _ := delivery.NameKey(file)
	stem := strings.TrimSuffix(key, path.Ext(key))
	for name := key; name != "." && name != "/"; {
		whole := true
		for ending := range endings(name) {
			at := x.hash(ending)
			if p, ok := x.places[at]; ok {
				visit(target{at, p, name, ending, whole, len(name) >= len(stem), name == key || isNumber(ending)})
			}
			whole = false
		}
		if name == key && stem != key {
			name = stem
		} else {
			name = path.Dir(name)
		}
	}
}

// listed finds the end of a name that another follows in the same cell.
var listed = regexp.MustCompile(`[;|]|\.[a-z0-9]+[,、]`)

// readings yields the endings that a name may stand for, the best first, and whether one must be a whole path. Other names may end in a short
// one by chance, so it counts only if none does. id is equal for names that say the same.
func (x *names) readings(r *row, name string) (id uint32, _ iter.Seq2[string, reading]) {
	key, elsewhere := delivery.NameKey(name)
	beside := key
	if !elsewhere {
		beside = path.Join(r.sheet.dir, key)
	}
	elsewhere = elsewhere || strings.HasPrefix(key, "../")
	return uint32(x.hash(beside)), func(yield func(string, reading) bool) {
		for ending := range endings(beside) {
			if beside != key && !yield(ending, reading{sure: true}) {
				return
			}
			break
		}
		first, isList := true, strings.ContainsAny(name, "\r\n") || strings.ContainsAny(key, ";|,、") && listed.MatchString(key)
		for ending := range endings(key) {
			as := reading{sure: first || strings.Contains(ending, "/"), partial: first || elsewhere, dropped: keyedBefore(key, ending)}
			if names := strings.Split(key, "/"); !first {
				as.parent = names[len(names)-strings.Count(ending, "/")-2]
			}
			if !yield(ending, as) || isList {
				return
			}
			first = false
		}
	}
}

// reading is how an ending of a name counts.
type reading struct {
	sure    bool // as a whole path, even if other names end so
	partial bool // as the end of a longer path too

	parent  string // the folder before the ending in the name; empty if the ending is all of it
	dropped keyed  // the folders before the ending in the name
}

// contradicted reports whether what has an ending lies in another folder than the name says, as 1999/0002.pdf does for D:\1998\0002.pdf.
func (x *names) contradicted(ending string, as reading, p place) bool {
	switch {
	case as.parent == "":
		return false
	case x.folders[x.hash(as.parent)]: // the file would be in it
		return true
	case p.whole:
		return false
	}
	return as.dropped.nearest && p.before.nearest || as.dropped.any && p.before.any && !keyedName.MatchString(path.Dir(ending))
}

// want enters the names of a row.
func (x *names) want(r *row) {
	delivery.SplitNames(r.value(fieldFileName), func(name string) bool {
		id, readings := x.readings(r, name)
		for ending, as := range readings {
			if as.parent != "" {
				x.folders[x.hash(as.parent)] = false
			}
			p, ok := x.places[x.hash(ending)]
			p.several, p.wantedBy = p.several || ok && p.wantedBy != id, id
			x.places[x.hash(ending)] = p
		}
		return false
	})
}

// see notes a file of the source.
func (x *names) see(file string) {
	x.targets(file, func(t target) {
		p := t.place
		if id := uint32(x.hash(t.path)); p.count == 0 || p.last != id {
			before := keyedBefore(t.path, t.ending)
			p.last, p.count, p.single, p.whole = id, min(p.count, maxFormats)+1, p.single || t.single, p.whole || t.whole
			p.before = keyed{p.before.nearest || before.nearest, p.before.any || before.any}
			x.places[t.at] = p
		}
	})

	key, _ := delivery.NameKey(file)
	for folder := range strings.SplitSeq(path.Dir(key), "/") {
		if _, wanted := x.folders[x.hash(folder)]; wanted {
			x.folders[x.hash(folder)] = true
		}
	}
}

// resolve returns the place that a name stands for, and the index in its rows. A row with a secrecy level gets all that it may mean.
func (x *names) resolve(r *row, name string) (at uint64, slot int, ok bool) {
	_, readings := x.readings(r, name)
	for ending, as := range readings {
		at = x.hash(ending)
		switch p := x.places[at]; {
		case p.count > 0 && !r.classified && x.contradicted(ending, as, p):
			return 0, 0, false
		case p.whole && (as.sure || !p.several):
			return at, 1, true
		case p.count > 0 && as.partial:
			return at, 0, !p.several && (p.count == 1 || p.count <= maxFormats && !p.single || r.classified && as.sure)
		}
	}
	return 0, 0, false
}

// claim gives row n what it names, and tells shares of each row that has it already.
func (x *names) claim(r *row, n int32, shares func(other int32)) {
	delivery.SplitNames(r.value(fieldFileName), func(name string) bool {
		at, slot, ok := x.resolve(r, name)
		if p := x.places[at]; ok && p.rows[slot] == 0 {
			p.rows[slot] = n
			x.places[at] = p
		} else if ok {
			shares(p.rows[slot])
		}
		return ok
	})
}

// missing returns the names of a row that lead to no file, or to several.
func (x *names) missing(r *row) []string {
	return delivery.SplitNames(r.value(fieldFileName), func(name string) bool {
		_, _, ok := x.resolve(r, name)
		return ok
	})
}

// claimants visits the rows that name a file, or else a folder of it.
func (x *names) claimants(file string, visit func(row int32, isFile bool)) {
	x.targets(file, func(t target) {
		if visit(t.place.rows[0], t.isFile); t.whole {
			visit(t.place.rows[1], t.isFile)
		}
	})
}
