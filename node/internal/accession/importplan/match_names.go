package importplan

import (
	"hash/maphash"
	"iter"
	"path"
	"regexp"
	"strings"

	"dengbei/registry/delivery"
)

// names serves rows that name their files. It has a place for each ending of such a name, by hash, since there may be ten million.
type names struct {
	seed   maphash.Seed
	places map[uint64]place
}

// place is what the rows want, and the source has, under one ending of a path.
type place struct {
	wantedBy uint32 // hash of the first name
	several  bool   // different names end so

	last   uint32 // hash of the latest file, document or folder that ends so
	count  uint8  // of those
	single bool   // only one of them can be meant
	whole  bool   // it is the whole path of one

	rows [2]int32 // that have it as an ending, and as a whole path
}

// maxFormats is how many documents or folders one name may stand for, as TIF/Z1-7 and PDF/Z1-7.pdf.
const maxFormats = 8

func newNames() *names { return &names{maphash.MakeSeed(), map[uint64]place{}} }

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

// targets yields the places of all that a file can be named by: itself, its name without the extension, and its folders.
func (x *names) targets(file string, visit func(at uint64, p place, target string, whole, isFile bool)) {
	if len(x.places) == 0 {
		return
	}
	key, _ := delivery.NameKey(file)
	for target, isFile := key, true; target != "." && target != "/"; isFile = false {
		whole := true
		for ending := range endings(target) {
			at := x.hash(ending)
			if p, ok := x.places[at]; ok {
				visit(at, p, target, whole, isFile || isNumber(ending))
			}
			whole = false
		}
		if ext := path.Ext(target); isFile && ext != "" {
			target = strings.TrimSuffix(target, ext)
		} else {
			target = path.Dir(target)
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
			if !yield(ending, reading{sure: first || strings.Contains(ending, "/"), partial: first || elsewhere}) || isList {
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
}

// want enters the names of a row.
func (x *names) want(r *row) {
	delivery.SplitNames(r.value(fieldFileName), func(name string) bool {
		id, readings := x.readings(r, name)
		for ending := range readings {
			p, ok := x.places[x.hash(ending)]
			p.several, p.wantedBy = p.several || ok && p.wantedBy != id, id
			x.places[x.hash(ending)] = p
		}
		return false
	})
}

// see notes a file of the source.
func (x *names) see(file string) {
	x.targets(file, func(at uint64, p place, target string, whole, single bool) {
		if id := uint32(x.hash(target)); p.count == 0 || p.last != id {
			p.last, p.count, p.single, p.whole = id, min(p.count, maxFormats)+1, p.single || single, p.whole || whole
			x.places[at] = p
		}
	})
}

// resolve returns the place that a name stands for, and the index in its rows. A row with a secrecy level gets all that it may mean.
func (x *names) resolve(r *row, name string) (at uint64, slot int, ok bool) {
	_, readings := x.readings(r, name)
	for ending, as := range readings {
		at = x.hash(ending)
		switch p := x.places[at]; {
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

// claimants visits the rows that name a file.
func (x *names) claimants(file string, visit func(row int32)) {
	x.targets(file, func(_ uint64, p place, _ string, whole, _ bool) {
		if visit(p.rows[0]); whole {
			visit(p.rows[1])
		}
	})
}
