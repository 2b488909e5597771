//go:build e2e

package compat

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The parts of an input that its unit's restores give.
const (
	restoredWithAll   = "record"
	restoredWithFonds = "record in its unit's fonds"
)

// approvedUse has the unit ask for something, and returns the ID of the approved request.
func (o *observer) approvedUse(what ...string) string {
	var use struct{ ID string }
	check(o.t, o.CLI(o.t.Context(), &use, o.asUnit(append([]string{"use", "request", "--purpose", "恢复"}, what...)...)...))
	o.run(o.centre, nil, "use", "approve", use.ID)

	return use.ID
}

// restoreRecords has the unit restore a selection of its records, and notes the files of each as a part of its input.
func (o *observer) restoreRecords(part string, selection ...string) {
	target := filepath.Join(o.t.TempDir(), "restored")
	check(o.t, o.CLI(o.t.Context(), nil, o.asUnit("restore", "--use", o.approvedUse(selection...), "--target", target)...))

	for _, r := range o.registered {
		dir := filepath.Join(target, r.number)
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			o.noteFiles(r.subject(part), r.input, dir)
		}
	}
}

// restoreItems gets the first item of each record whose input asks for it.
func (o *observer) restoreItems(items []listedItem) {
	for _, item := range items {
		if !item.record.getsItem || !strings.HasSuffix(item.id, "-0001") {
			continue
		}

		s, target := item.record.subject("item get"), filepath.Join(o.t.TempDir(), "item")
		if _, ok := o.try(s, o.asUnit("item", "get", item.id, "--use", o.approvedUse(item.id), "--target", target)...); ok {
			o.noteFiles(s, item.record.input, target)
		}
	}
}

// noteFiles notes the name and the content of each file below a directory.
func (o *observer) noteFiles(s subject, in input, dir string) {
	check(o.t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}

		content, err := os.ReadFile(filepath.Join(dir, path))
		o.note(s, aspect("file "+path), in.digestOf(content))
		return err
	}))
}

// digestOf returns the beginning of the digest of one of the input's files. Other content, such as a certificate, differs in each run.
func (in input) digestOf(content []byte) string {
	if !slices.ContainsFunc(slices.Concat(in.files, in.members), func(f file) bool { return slices.Equal(f.content, content) }) {
		return "not from the input"
	}

	digest := sha256.Sum256(content)
	return fmt.Sprintf("%x", digest[:4])
}
