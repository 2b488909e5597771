package delivery

import (
	"cmp"
	"context"
	"math"
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/unpack"
)

// Classified returns a fault for each place where t declares a present classified level for its own files: a package's description, item
// metadata, or a row of a catalogue that leads to a file. It reads them in any form, in whatever folder they lie, and in archives, up to
// three deep: the form is the sender's to name, and one package can lie in another. columns are as in [Options].
func Classified(ctx context.Context, t Tree, columns map[string]string) ([]Fault, error) {
	faults, err := searchTree(ctx, t, columns, false)
	return slices.DeleteFunc(faults, func(f Fault) bool { return !f.Fail }), err
}

func searchTree(ctx context.Context, t Tree, columns map[string]string, everyFile bool) ([]Fault, error) {
	r, at := newReading(ctx, t, Options{Columns: columns}), nesting{everyFile: everyFile, found: newReading(ctx, t, Options{})}
	searched := cmp.Or(t.Searched, new(Searched))
	searched.begin(len(t.Files), columns)

	for i, f := range t.Files {
		if searched.isClean(i) || !everyFile && !MayDescribe(f) {
			continue
		}
		faults, entered := len(at.found.out.Faults), r.entered
		if err := r.searchFile(i, at); err != nil {
			return at.found.out.Faults, err
		}
		// Inside a container, Secrecy opens more than Classified does.
		searched.clean[i] = len(at.found.out.Faults) == faults && r.entered == entered
	}
	return at.found.out.Faults, nil
}

// MayDescribe reports by its name alone whether [Classified] opens a file.
func MayDescribe(f intake.File) bool {
	name := strings.ToLower(path.Base(f.Path))
	if ext := path.Ext(name); ext == ".xml" || ext == ".eep" || unpack.KindByName(name) != "" {
		return true
	}
	return mayBeTable(name)
}

// maxNesting is how many containers around a file are opened.
const maxNesting = 3

// nesting is where a search is.
type nesting struct {
	depth int    // containers around it
	room  *int64 // bytes that may still be unpacked of those within the outermost, so that ratios do not multiply

	outermost, within string // the path of that container, and the path from there to the innermost

	everyFile bool      // is looked at for a table, whatever its name
	found     *reading  // takes the faults
	single    *Searched // set by [Searched.Search], which sees no other file
}

// refuse notes a declaration; params are names and values by turns.
func (n nesting) refuse(file string, params ...string) {
	n.found.fail("item_classified", path.Join(n.outermost, n.within, file), params...)
}

// ask notes a question for an officer, under the file that was delivered.
func (n nesting) ask(code, file string, params ...string) {
	if n.depth == 0 {
		n.found.warn(code, file, params...)
		return
	}
	n.found.warn(code, n.outermost, append(params, "member", "")...)
	faults := n.found.out.Faults
	faults[len(faults)-1].Params["member"] = path.Join(n.within, file) // not shortened, so that it can be opened
}

// affords reports whether a file may be read, and counts it.
func (n nesting) affords(f intake.File) bool {
	if n.depth < 2 {
		return true
	}
	if f.SizeBytes > *n.room {
		return false
	}
	*n.room -= f.SizeBytes
	return true
}

// search notes declarations and questions. What else is wrong with the files is noted in r, and for the reader of a form to say.
func (r *reading) search(at nesting) error {
	for i := range r.files {
		if err := r.searchFile(i, at); err != nil {
			return err
		}
	}
	return nil
}

func (r *reading) searchFile(i int, at nesting) error {
	f := r.files[i]
	if !MayDescribe(f) && !at.everyFile {
		return nil
	}
	if !at.affords(f) {
		at.ask("secrecy_archive_unread", f.Path)
		return nil
	}
	if err := r.ctx.Err(); err != nil {
		return err
	}
	if kind := r.archiveKind(i); kind != "" {
		r.entered++
		if at.single != nil {
			return nil
		}
		if err := r.searchWithin(i, string(kind), at); err != nil || unpack.KindByName(f.Path) != "" { // any other may be a workbook too
			return err
		}
	}
	before := len(at.found.out.Faults)
	read, err := r.searchDescription(i, at)
	if err == nil && !read && len(at.found.out.Faults) == before {
		err = r.searchTable(i, at)
	}
	return err
}

// searchWithin is search in a file that is a container.
func (r *reading) searchWithin(i int, kind string, at nesting) error {
	switch at.depth {
	case maxNesting:
		at.ask("secrecy_archive_unread", r.files[i].Path)
		return nil
	case 0:
		at.room = new(maxRatio * min(r.files[i].SizeBytes, math.MaxInt64/maxRatio))
	}
	inner, end, err := r.openArchive(i, kind)
	if err != nil {
		return err
	}
	defer end.Close()
	if inner.container == "" || inner.out.Failed() {
		at.ask("secrecy_archive_unread", r.files[i].Path)
	}
	if inner.container == "" {
		return nil
	}
	if at.depth++; at.depth == 1 {
		at.outermost = r.files[i].Path
	} else {
		at.within = path.Join(at.within, r.files[i].Path)
	}
	return inner.search(at)
}
