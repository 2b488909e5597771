package fournature

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/unpack"
)

// maxForeseenBytes is the size of a file, such as a database dump, above which a sender reads it for marks only if it holds documents.
const maxForeseenBytes = 256 << 20

// textlessEndings are those of pictures, sound and video, in which only the centre's OCR can find a mark.
var textlessEndings = strings.Fields(".jpg .jpeg .jp2 .tif .tiff .png .gif .bmp .wav .mp3 .flac .mp4 .mov .avi .mpg .mxf .mkv")

func worthForeseeing(name string, sizeBytes int64) bool {
	ending := strings.ToLower(path.Ext(name))
	holdsDocuments := ending == ".pdf" || ending == ".ofd" || unpack.KindByName(name) != ""
	return !slices.Contains(textlessEndings, ending) && (sizeBytes <= maxForeseenBytes || holdsDocuments)
}

// emptyFile stands in for a file of which only the name is searched.
type emptyFile struct{ *bytes.Reader }

// Close implements [io.Closer].
func (emptyFile) Close() error { return nil }

// Foresee returns the secrecy questions that an inspection of p will raise, as far as a sender can tell quickly: it recognises no formats,
// decodes no pictures, and leaves out what cannot be searched.
func Foresee(ctx context.Context, p Package) ([]Question, error) {
	open, inside := p.Open, p.Inside
	skipped, whole := map[fileOf]bool{}, inspection{p: p}
	for n := range p.Submission.Records {
		files := p.Submission.Records[n].Files
		for i := range files {
			if f := &files[i]; !worthForeseeing(f.Path, f.SizeBytes) || whole.isPackage(&examined{record: n, file: f}) {
				skipped[fileOf{n, f.Path}] = true
			}
		}
	}
	nothing := func() (io.ReadCloser, error) { return emptyFile{bytes.NewReader(nil)}, nil }
	p.Open = func(record int, name string) (io.ReadCloser, error) {
		if skipped[fileOf{record, name}] {
			return nil, fs.ErrNotExist
		}
		return open(record, name)
	}
	if inside != nil {
		p.Inside = func(ctx context.Context, record int, visit func(Inner) error) error {
			return inside(ctx, record, func(f Inner) error {
				if !worthForeseeing(f.Path, f.SizeBytes) {
					f.Open = nothing
				}
				return visit(f)
			})
		}
	}
	p.Readings = slices.Clone(p.Readings) // no digest is compared, so none is computed
	for i := range p.Readings {
		p.Readings[i].Digests = DeclaredDigests{}
	}
	scheme := Scheme{Link: Transfer, Version: "1", Blocking: []string{"X-1", "X-2"}}
	report, err := Inspect(ctx, p, scheme, Options{Formats: &Formats{disabled: true}, noDigests: true})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(report.Questions(), func(q Question) bool { return !q.Suspects() }), nil
}

// Unmarked reports that [Foresee] would find no mark in the content of a small file, so that the file can be withheld from it as a missing
// one. Its name is still searched then.
func Unmarked(ctx context.Context, name string, content []byte) bool {
	if !worthForeseeing(name, int64(len(content))) {
		return true
	}
	if len(content) > edgeBytes || unpack.KindByName(name) != "" { // an archive may be a package
		return false
	}

	one := &intake.Submission{Records: make([]intake.Record, 1)}
	in := inspection{p: Package{Submission: one}, opt: Options{Formats: &Formats{disabled: true}}, looking: ctx}
	e := examined{file: &intake.File{Path: name}, size: int64(len(content)), format: new(FileFormat)}
	in.look(&e, &reader{capture: &capture{head: content, size: e.size}}, bytes.NewReader(content), false)
	return ctx.Err() == nil && !slices.ContainsFunc(e.problems, func(p problem) bool { return p.item == "X-1" || p.item == "X-2" })
}
