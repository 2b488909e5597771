package upload

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"dengbei/cmd/dengbei/packing"
	"dengbei/cmd/dengbei/term"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// Source is what lies under one PATH of a delivery: a folder, or a file such as a ZIP.
type Source struct {
	Path  string
	Root  string // folder that the paths of files start from
	Files []intake.File
	holes map[string]bool // paths of files that lie elsewhere and are to come later

	searched reader.Searched // while it is hashed and by Examine, for the search before it is sent
	unmarked map[string]bool // paths of small files in which no secrecy mark was found while they were hashed
}

// fillHoles describes the files too that a bag only lists, if it is the catalogue of a larger delivery. The list of them is left out then: with
// its files the bag is what it was made from.
func (s *Source) fillHoles(ctx context.Context) error {
	if s.Root != s.Path {
		return nil
	}
	absent, err := reader.Absent(ctx, reader.Tree{Files: s.Files, Open: s.Open})
	if err != nil || len(absent) == 0 {
		return err
	}
	s.searched = reader.Searched{} // it knows files by their places
	s.holes = map[string]bool{}
	for _, f := range absent {
		s.holes[f.Path] = true
	}
	s.Files = slices.DeleteFunc(append(s.Files, absent...), func(f intake.File) bool { return f.Path == "fetch.txt" })
	slices.SortFunc(s.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
	return nil
}

func readSource(ctx context.Context, path string, columns map[string]string, k Sender) (*Source, error) {
	s := &Source{Path: path, Root: path, unmarked: map[string]bool{}}
	var mu sync.Mutex // guards s.unmarked
	opt := intake.FolderOptions{Workers: k.Workers, Progress: k.Progress, Warn: k.Warn}
	opt.Small = func(files []intake.File, file int, content []byte) {
		s.searched.Search(ctx, files, file, content, columns)
		if name := files[file].Path; fournature.Unmarked(ctx, name, content) {
			mu.Lock()
			defer mu.Unlock()
			s.unmarked[name] = true
		}
	}

	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		s.Root = filepath.Dir(path)
		s.Files, err = intake.ReadFile(ctx, path, opt)
		return s, err
	}
	files, err := intake.ReadFolder(ctx, path, opt)
	if err != nil {
		return nil, fmt.Errorf("folder %s: %w", path, err)
	}
	s.Files = files
	return s, nil
}

// Open opens one of its files.
func (s *Source) Open(path string) (io.ReadCloser, error) { return intake.OpenInRoot(s.Root, path) }

// Examine reads the package.
func (s *Source) Examine(ctx context.Context, opt reader.Options) (*reader.Delivery, error) {
	tree := reader.Tree{Files: s.Files, Open: s.Open, Searched: &s.searched}
	opt.AnyCase = true
	found, err := reader.Read(ctx, tree, opt)
	if err == nil && !opt.Skim && !found.Failed() { // who skims has the inspection look for them
		var secrets []reader.Fault
		secrets, err = reader.Classified(ctx, tree, reader.Columns(found.Metadata))
		found.Faults = append(found.Faults, secrets...)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s.Path, err)
	}
	return found, nil
}

// Record describes the package, with elements of metadata that were given beside it.
func (s *Source) Record(found *reader.Delivery, given []intake.Element) (*intake.Record, error) {
	title, err := s.title(found, given)
	if err != nil {
		return nil, err
	}
	r := &intake.Record{Title: title, Form: found.Form, Metadata: slices.Concat(given, found.Metadata), Files: s.Files}
	if r.Form == reader.FormFolder {
		r.Form = ""
	}
	return r, nil
}

// title returns what the package or the metadata given with it call it, or else the name of its folder or file.
func (s *Source) title(found *reader.Delivery, given []intake.Element) (string, error) {
	if found.Title != "" {
		return found.Title, nil
	}
	if i := slices.IndexFunc(given, func(e intake.Element) bool { return e.Name == "题名" && e.Value != "" }); i >= 0 {
		return given[i].Value, nil
	}
	abs, err := filepath.Abs(s.Path)
	if err != nil {
		return "", fmt.Errorf("folder %s: %w", s.Path, err)
	}
	name := filepath.Base(abs)
	if len(s.holes) > 0 { // it is called as the whole package is
		name = strings.TrimSuffix(name, packing.CatalogueSuffix)
	}
	if s.Root != s.Path {
		name = strings.TrimSuffix(name, filepath.Ext(name))
	}
	return name, nil
}

// faultsError lists what is wrong with a package. It matches [intake.ErrRule].
type faultsError struct {
	path  string
	found *reader.Delivery
}

// maxFaultLines keeps a message on one screen.
const maxFaultLines = 20

func (e *faultsError) Error() string {
	var s strings.Builder
	fmt.Fprintf(&s, "%s was read as %s and breaks rules:", e.path, e.found.Form)
	lines, more := 0, 0
	for i := range e.found.Faults {
		if f := &e.found.Faults[i]; f.Fail && lines < maxFaultLines {
			lines++
			s.WriteString("\n  " + faultLine(f))
		} else if f.Fail {
			more++
		}
	}
	if len(e.found.Omitted) > 0 {
		fmt.Fprintf(&s, "\n  and more than %d more", more)
	} else if more > 0 {
		fmt.Fprintf(&s, "\n  and %d more", more)
	}
	secret := slices.ContainsFunc(e.found.Faults, func(f reader.Fault) bool { return f.Rule == string(intake.RuleSecrecy) })
	if e.found.Form != reader.FormFolder && e.found.Form != reader.FormStream && !secret {
		s.WriteString("\n  If it is no such package, hand its files in as they are with --form folder")
	}
	return s.String()
}

func (e *faultsError) Is(target error) bool { return target == intake.ErrRule }

func faultLine(f *reader.Fault) string {
	where := f.Rule
	if f.Clause != "" {
		where += " (" + f.Clause + ")"
	}
	if f.Path != "" {
		where += " " + term.Safe(f.Path)
	}
	return where + ": " + term.Safe(f.Text(reader.LangEn))
}
