package delivery

import (
	"bufio"
	"context"
	"errors"
	"io"
	"math"
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/internal/unpack"
	"dengbei/registry/transfer"
	"dengbei/registry/typed"
)

// Classified returns a fault for each file in t that says of something that it is classified. It reads what describes in any form, in whatever
// folder it lies, and in archives, up to three deep: the form is the sender's to name, and one package can lie in another. columns are as in [Options].
func Classified(ctx context.Context, t Tree, columns map[string]string) ([]Fault, error) {
	faults, err := searchTree(ctx, t, columns, false)
	return slices.DeleteFunc(faults, func(f Fault) bool { return !f.Fail }), err
}

func searchTree(ctx context.Context, t Tree, columns map[string]string, everyFile bool) ([]Fault, error) {
	found := newReading(ctx, t, Options{})
	err := newReading(ctx, t, Options{Columns: columns}).search(nesting{everyFile: everyFile, doubt: found.warn}, func(path string) { found.fail("item_classified", path) })
	return found.out.Faults, err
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

	everyFile bool                                      // is looked at for a table, whatever its name
	doubt     func(code, path string, params ...string) // is told what a person has to look at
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

// search tells found of the files that [Classified] is about. What else is wrong with them is noted in r, and for the reader of a form to say.
func (r *reading) search(at nesting, found func(path string)) error {
	for i, f := range r.files {
		if !MayDescribe(f) && !at.everyFile {
			continue
		}
		if !at.affords(f) {
			at.doubt("secrecy_archive_unread", f.Path)
			continue
		}
		if err := r.ctx.Err(); err != nil {
			return err
		}
		if kind := r.archiveKind(i); kind != "" {
			if err := r.searchWithin(i, string(kind), at, func(path string) { found(f.Path + "/" + path) }); err != nil {
				return err
			}
			if unpack.KindByName(f.Path) != "" { // any other may be a workbook too
				continue
			}
		}
		secret := false
		read, err := r.levels(i, func(name, value string) { secret = secret || isClassified(intake.Element{Name: name, Value: value}) })
		if err == nil && !read && !secret {
			secret, err = r.tableSecrecy(i, at.doubt)
		}
		if err != nil {
			return err
		}
		if secret {
			found(f.Path)
		}
	}
	return nil
}

// searchWithin is search in a file that is a container.
func (r *reading) searchWithin(i int, kind string, at nesting, found func(path string)) error {
	switch at.depth {
	case maxNesting:
		at.doubt("secrecy_archive_unread", r.files[i].Path)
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
		at.doubt("secrecy_archive_unread", r.files[i].Path)
	}
	if inner.container == "" {
		return nil
	}
	at.depth++
	doubt := at.doubt
	at.doubt = func(code, path string, params ...string) { doubt(code, r.files[i].Path+"/"+path, params...) }
	return inner.search(at, found)
}

// levels tells see the elements of a file that may be secrecy levels, as far as it can be read. With true the file is known to be no table.
func (r *reading) levels(i int, see func(name, value string)) (bool, error) {
	name := strings.ToLower(path.Base(r.files[i].Path))
	v := visitor{leaf: func(_ []string, name, value string) { see(name, value) }, lenient: true}
	describes := path.Ext(name) == ".xml" &&
		slices.ContainsFunc([]string{"目录", "元数据", "办件", "公文"}, func(word string) bool { return strings.Contains(name, word) })
	if size := r.files[i].SizeBytes; path.Ext(name) == ".xml" && size < maxPlainBytes { // most are, and are opened once
		b, ok, err := r.whole(i, maxPlainBytes)
		if err != nil {
			return false, err
		}
		if ok && int64(len(b)) == size && !r.beginsAsEEP(i, b[:min(len(b), eepHeadBytes)]) {
			if describes {
				_, err = r.xmlIn(r.files[i].Path, b, v)
			}
			return !table.MayBeSpreadsheet(b), err
		}
	}
	switch {
	case name == bagInfo || name == bagInfoBefore || strings.EqualFold(name, transfer.ExplanationFile):
		b, _, err := r.whole(i, maxExplanationBytes)
		text, _ := Text(b)
		for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == '\r' || c == '\n' }) {
			if name, value, ok := typed.CutLabel(line); ok {
				see(name, value)
			}
		}
		return false, err
	case r.isEEP(i):
		text := &eepText{open: func() (io.ReadCloser, error) { return r.open(i) }}
		defer text.close()
		err := text.seek(0)
		if err == nil {
			_, err = r.walkXML(r.files[i].Path, &contentFilter{in: bufio.NewReaderSize(text, 64<<10)}, v)
		}
		if err == nil || errors.Is(err, errMetadata) {
			return true, nil
		}
		return true, r.unreadable(i, err)
	case describes:
		_, err := r.xml(i, maxCatalogueBytes, v)
		return false, err
	}
	return false, nil
}
