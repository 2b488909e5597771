package certificate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"

	"dengbei/registry/restored"
	"dengbei/registry/tlog"

	"github.com/emmansun/gmsm/sm3"
)

// Problem says what is wrong with a file. The values are part of the verifier's JSON output: add, never rename.
type Problem string

// The problems that [VerifyFiles] reports.
const (
	ProblemManifestChanged   Problem = "manifest_changed"   // a manifest is not the one that was registered
	ProblemManifestMalformed Problem = "manifest_malformed" // a registered manifest has a line that is none
	ProblemChanged           Problem = "changed"            // content differs from what was registered
	ProblemMissing           Problem = "missing"            // listed, not there
	ProblemExtra             Problem = "extra"              // there, not listed
	ProblemNotRegular        Problem = "not_regular"        // a link, device or pipe
	ProblemListedOnce        Problem = "listed_once"        // listed in one manifest only
	ProblemPayload           Problem = "payload"            // number or size of all files differs from what was registered
	ProblemUnreadable        Problem = "unreadable"         // could not be read to the end
	ProblemMapping           Problem = "mapping"            // the list of safe names is not one that a restore of this record writes
)

// Problems returns every problem.
func Problems() []Problem {
	return []Problem{ProblemManifestChanged, ProblemManifestMalformed, ProblemChanged, ProblemMissing, ProblemExtra,
		ProblemNotRegular, ProblemListedOnce, ProblemPayload, ProblemUnreadable, ProblemMapping}
}

// FileProblem is one file that is not as registered.
type FileProblem struct {
	Path    string  `json:"path"` // relative to the bag, as on disk
	Problem Problem `json:"problem"`
	Detail  string  `json:"detail,omitempty"`
}

// FileReport says how the files of a bag compare with a certificate.
type FileReport struct {
	Files    int64         `json:"files"` // files whose every listed digest was right
	Bytes    int64         `json:"bytes"` // in them
	Problems []FileProblem `json:"problems"`

	Renamed []restored.Rename `json:"renamed,omitempty"` // files that were looked for under safe names
	Absent  int64             `json:"absent,omitempty"`  // registered files that [VerifySomeFiles] did not find

	Destroyed []string `json:"destroyed,omitempty"` // registered files that are gone by a [VerifiedOrder]
	Remnants  []string `json:"remnants,omitempty"`  // absent files that it names among [Order.Remnants]
}

// Holds reports whether every registered file is there, unchanged, and no other; those in Absent, Destroyed and Remnants apart.
func (r FileReport) Holds() bool { return len(r.Problems) == 0 }

// Undecided reports whether the only problem is that files could not be read.
func (r FileReport) Undecided() bool {
	return len(r.Problems) > 0 && !slices.ContainsFunc(r.Problems, func(p FileProblem) bool { return p.Problem != ProblemUnreadable })
}

// entry is what the manifests say of one file.
type entry struct {
	sha256, sm3       [32]byte
	hasSHA256, hasSM3 bool
	seen              bool

	destroyed, remnant bool // by an order
}

// algorithm is one of the two digests of a bag.
type algorithm struct {
	manifest string
	field    tlog.FieldID
	new      func() hash.Hash
	set      func(e *entry, d [32]byte) (first bool)
}

func algorithms() [2]algorithm {
	return [2]algorithm{
		{"manifest-sha256.txt", tlog.FieldManifestSHA256, sha256.New, func(e *entry, d [32]byte) bool {
			first := !e.hasSHA256
			e.sha256, e.hasSHA256 = d, true
			return first
		}},
		{"manifest-sm3.txt", tlog.FieldManifestSM3, sm3.New, func(e *entry, d [32]byte) bool {
			first := !e.hasSM3
			e.sm3, e.hasSM3 = d, true
			return first
		}},
	}
}

// VerifyFiles compares the bag in dir with what was registered: manifest-sha256.txt and manifest-sm3.txt with the
// certificate, every file that they list with both digests, and data/ with the lists. What differs is in the report;
// an error means that nothing can be said: the certificate hides a manifest's digest ([ErrHidden]), dir holds no bag, or
// ctx ended. Links are never followed. Tag files beside the manifests are not certified and not looked at, except that files
// may lie under the safe names in [restored.MappingFile].
func VerifyFiles(ctx context.Context, v *Verified, dir string) (FileReport, error) {
	return verifyFiles(ctx, v, dir, false, excusedLines{})
}

// VerifySomeFiles is [VerifyFiles] for a bag of which only some files were restored. Those that are not there are counted in Absent and
// are no problem, unless no file is there at all.
func VerifySomeFiles(ctx context.Context, v *Verified, dir string) (FileReport, error) {
	return verifyFiles(ctx, v, dir, true, excusedLines{})
}

func verifyFiles(ctx context.Context, v *Verified, dir string, partial bool, excused excusedLines) (FileReport, error) {
	report := FileReport{Problems: []FileProblem{}}
	for _, a := range algorithms() {
		if _, ok := v.Value(a.field); !ok {
			return report, fmt.Errorf("compare files: field %s: %w; ask for a certificate that shows it", a.field, ErrHidden)
		}
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return report, fmt.Errorf("compare files: %w", err)
	}
	defer root.Close()

	entries := map[string]*entry{}
	usable := 0
	for _, a := range algorithms() {
		list, problem, err := readManifest(ctx, root, a, v)
		if err != nil {
			return report, fmt.Errorf("compare files of %s: %w", dir, err)
		}
		if problem != nil {
			report.Problems = append(report.Problems, *problem)
			continue
		}
		usable++
		for n, l := range list {
			e := entries[l.path]
			if e == nil {
				e = &entry{}
				entries[l.path] = e
			}
			if a.field == tlog.FieldManifestSHA256 {
				e.destroyed, e.remnant = hasLine(excused.destroyed, n+1), hasLine(excused.remnants, n+1)
			}
			if !a.set(e, l.digest) {
				report.add(l.path, ProblemManifestMalformed, "listed twice in "+a.manifest)
			}
		}
	}
	if usable == 0 {
		return report, nil // no list to compare with
	}
	err = applyMapping(ctx, root, entries, &report)
	if err == nil {
		err = compare(ctx, root, entries, usable, &report)
	}
	if err != nil {
		return report, fmt.Errorf("compare files of %s: %w", dir, err)
	}
	if partial && report.Files > 0 {
		all := len(report.Problems)
		report.Problems = slices.DeleteFunc(report.Problems, func(p FileProblem) bool { return p.Problem == ProblemMissing && entries[p.Path] != nil })
		report.Absent = int64(all - len(report.Problems))
	}
	isWhole := report.Holds() && report.Absent == 0 && len(report.Destroyed)+len(report.Remnants) == 0
	if v.PayloadFiles >= 0 && isWhole && (report.Files != v.PayloadFiles || report.Bytes != v.PayloadBytes) {
		report.add("data", ProblemPayload, fmt.Sprintf("%d files of %d bytes; registered %d of %d", report.Files, report.Bytes, v.PayloadFiles, v.PayloadBytes))
	}
	slices.Sort(report.Destroyed)
	slices.Sort(report.Remnants)
	slices.SortFunc(report.Problems, func(a, b FileProblem) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Problem, b.Problem))
	})
	return report, nil
}

func (r *FileReport) add(path string, p Problem, detail string) {
	r.Problems = append(r.Problems, FileProblem{Path: path, Problem: p, Detail: detail})
}

// excuse lists an absent file if an order names it, and reports whether one does.
func (r *FileReport) excuse(path string, e *entry) bool {
	if e.destroyed {
		r.Destroyed = append(r.Destroyed, path)
	} else if e.remnant {
		r.Remnants = append(r.Remnants, path)
	}
	return e.destroyed || e.remnant
}

// applyMapping moves entries to the paths that the bag's mapping file gives them. A mapping with a fault moves none.
func applyMapping(ctx context.Context, root *os.Root, entries map[string]*entry, report *FileReport) error {
	switch info, err := root.Lstat(restored.MappingFile); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		report.add(restored.MappingFile, ProblemNotRegular, info.Mode().Type().String())
		return nil
	}
	f, err := root.Open(restored.MappingFile)
	if err != nil {
		return err
	}
	defer f.Close()
	list, err := restored.ParseMapping(untilDone{ctx, f}, len(entries))
	if errors.Is(err, restored.ErrMapping) {
		report.add(restored.MappingFile, ProblemMapping, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	moved, left := map[string]*entry{}, map[string]bool{}
	for _, r := range list {
		if entries[r.Registered] == nil || left[r.Registered] || moved[r.Path] != nil {
			report.add(restored.MappingFile, ProblemMapping, r.Registered+" is not registered, or is listed twice")
			return nil
		}
		moved[r.Path], left[r.Registered] = entries[r.Registered], true
	}
	for _, r := range list {
		if entries[r.Path] != nil && !left[r.Path] {
			report.add(restored.MappingFile, ProblemMapping, r.Path+" is the name of another registered file")
			return nil
		}
	}
	for path := range left {
		delete(entries, path)
	}
	maps.Copy(entries, moved)
	report.Renamed = list
	return nil
}

// compare walks data/ and hashes every listed file on all processors.
func compare(ctx context.Context, root *os.Root, entries map[string]*entry, usable int, report *FileReport) error {
	switch info, err := root.Lstat("data"); {
	case errors.Is(err, fs.ErrNotExist):
		for path, e := range entries {
			report.excuse(path, e)
		}
		if len(report.Destroyed)+len(report.Remnants) < max(len(entries), 1) {
			report.add("data", ProblemMissing, "")
		}
		return nil
	case err != nil:
		return err
	case !info.IsDir():
		report.add("data", ProblemNotRegular, info.Mode().Type().String())
		return nil
	}
	var mu sync.Mutex // guards report and the entries' seen while workers run; held for an append
	paths := make(chan string)
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			buf := make([]byte, 256<<10)
			for path := range paths {
				size, problem, detail := compareFile(ctx, root, path, entries[path], buf)
				mu.Lock()
				if problem != "" {
					report.add(path, problem, detail)
				} else {
					report.Files++
					report.Bytes += size
				}
				mu.Unlock()
			}
		})
	}
	var unread []string // folders that could not be listed: what is in them is unknown, not missing
	walkErr := fs.WalkDir(root.FS(), "data", func(path string, d fs.DirEntry, err error) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		mu.Lock()
		e := entries[path]
		if e != nil && err == nil && !d.IsDir() {
			e.seen = true
		}
		switch {
		case err != nil:
			report.add(path, ProblemUnreadable, err.Error())
			unread = append(unread, path+"/")
		case d.IsDir():
		case !d.Type().IsRegular():
			report.add(path, ProblemNotRegular, d.Type().String())
		case e == nil:
			report.add(path, ProblemExtra, "")
		case usable == 2 && !(e.hasSHA256 && e.hasSM3):
			report.add(path, ProblemListedOnce, "")
		default:
			mu.Unlock()
			select {
			case paths <- path:
			case <-ctx.Done():
			}
			return ctx.Err()
		}
		mu.Unlock()
		return nil
	})
	close(paths)
	workers.Wait()
	if err := cmp.Or(walkErr, ctx.Err()); err != nil {
		return err
	}
	for path, e := range entries {
		switch {
		case e.seen, slices.ContainsFunc(unread, func(folder string) bool { return strings.HasPrefix(path, folder) }):
		case !report.excuse(path, e):
			report.add(path, ProblemMissing, "")
		}
	}
	return nil
}

// compareFile hashes one file with the algorithms that its entry has. An empty problem means that it is as registered.
func compareFile(ctx context.Context, root *os.Root, path string, e *entry, buf []byte) (int64, Problem, string) {
	f, err := root.Open(path)
	if err != nil {
		return 0, ProblemUnreadable, err.Error()
	}
	defer f.Close()
	h256, h3 := sha256.New(), sm3.New()
	var size int64
	for {
		n, err := f.Read(buf)
		size += int64(n)
		if e.hasSHA256 {
			h256.Write(buf[:n])
		}
		if e.hasSM3 {
			h3.Write(buf[:n])
		}
		if err == io.EOF {
			break
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return 0, ProblemUnreadable, err.Error()
		}
	}
	for _, c := range []struct {
		listed bool
		name   string
		want   [32]byte
		h      hash.Hash
	}{{e.hasSHA256, "SHA-256", e.sha256, h256}, {e.hasSM3, "SM3", e.sm3, h3}} {
		if got := [32]byte(c.h.Sum(nil)); c.listed && got != c.want {
			return 0, ProblemChanged, fmt.Sprintf("%s is %s, registered %s", c.name, hex.EncodeToString(got[:]), hex.EncodeToString(c.want[:]))
		}
	}
	return size, "", ""
}
