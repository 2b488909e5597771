package certificate

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/emmansun/gmsm/sm3"

	"dengbei/registry/item"
	"dengbei/registry/restored"
)

// foundFile is a file in the folder that is compared with an item.
type foundFile struct {
	path        string
	size        int64
	sha256, sm3 string
}

// VerifyItemFiles compares the files in dir with those of an item. A file that has the name of one of them must have its content. Others are
// matched by content, since browsers and file systems change names. Proofs of items may lie beside them; any other file is a problem.
func VerifyItemFiles(ctx context.Context, v *VerifiedItem, dir string) (FileReport, error) {
	report := FileReport{Problems: []FileProblem{}}
	found, err := hashFolder(ctx, dir, &report)
	if err != nil {
		return report, err
	}
	left := map[string][]item.File{} // by base name
	for _, f := range v.Item.Files {
		left[path.Base(f.Path)] = append(left[path.Base(f.Path)], f)
	}
	take := func(name string, is func(item.File) bool) (item.File, bool) {
		at := slices.IndexFunc(left[name], is)
		if at < 0 {
			return item.File{}, false
		}
		f := left[name][at]
		left[name] = slices.Delete(left[name], at, at+1)
		return f, true
	}
	var unnamed []foundFile
	for _, have := range found {
		named := func(f item.File) bool { return strings.HasSuffix("/"+f.FullPath(), "/"+have.path) }
		want, ok := take(path.Base(have.path), func(f item.File) bool { return named(f) && have.is(f) })
		if !ok {
			want, ok = take(path.Base(have.path), named)
		}
		switch {
		case !ok:
			unnamed = append(unnamed, have)
		case have.is(want):
			report.Files, report.Bytes = report.Files+1, report.Bytes+have.size
		default:
			report.add(have.path, ProblemChanged, "SHA-256 is "+have.sha256+", registered "+want.SHA256)
		}
	}
	names := map[string][]string{} // base names of what is left, by SHA-256
	for _, f := range v.Item.Files {
		names[f.SHA256] = append(names[f.SHA256], path.Base(f.Path))
	}
	for _, have := range unnamed {
		matched := slices.ContainsFunc(names[have.sha256], func(name string) bool {
			want, ok := take(name, have.is)
			if ok {
				report.Files, report.Bytes = report.Files+1, report.Bytes+have.size
				report.Renamed = append(report.Renamed, restored.Rename{Path: have.path, Registered: want.FullPath()})
			}
			return ok
		})
		if !matched {
			report.add(have.path, ProblemExtra, "")
		}
	}
	if report.Undecided() { // what could not be read may be what is left
		return report, nil
	}
	for _, f := range v.Item.Files {
		if slices.Contains(left[path.Base(f.Path)], f) {
			report.add(f.FullPath(), ProblemMissing, "")
		}
	}
	return report, nil
}

func (f foundFile) is(want item.File) bool {
	return f.size == want.SizeBytes && f.sha256 == want.SHA256 && f.sm3 == want.SM3
}

// hashFolder hashes the regular files in dir, apart from proofs of items, and reports what is none or cannot be read.
func hashFolder(ctx context.Context, dir string, report *FileReport) (found []foundFile, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	err = fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			report.add(name, ProblemUnreadable, err.Error())
		case d.IsDir():
		case !d.Type().IsRegular():
			report.add(name, ProblemNotRegular, d.Type().String())
		default:
			if f, isProof, err := hashFile(root, name); err != nil {
				report.add(name, ProblemUnreadable, err.Error())
			} else if !isProof || !strings.HasSuffix(name, ItemProofExtension) {
				found = append(found, f)
			}
		}
		return ctx.Err()
	})
	return found, err
}

// ItemProofExtension ends the name of a proof that is saved beside its item's files.
const ItemProofExtension = ".item-proof"

func hashFile(root *os.Root, name string) (_ foundFile, isProof bool, _ error) {
	f, err := root.Open(name)
	if err != nil {
		return foundFile{}, false, err
	}
	defer f.Close()
	h256, h3 := sha256.New(), sm3.New()
	size, err := io.Copy(io.MultiWriter(h256, h3), f)
	if err != nil {
		return foundFile{}, false, err
	}
	head := make([]byte, len(itemProofFormat)+1)
	n, _ := f.ReadAt(head, 0) // a shorter file is no proof
	return foundFile{name, size, hex.EncodeToString(h256.Sum(nil)), hex.EncodeToString(h3.Sum(nil))}, IsItemProof(head[:n]), nil
}
