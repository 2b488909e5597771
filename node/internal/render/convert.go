package render

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/render/document"
	"dengbei/registry/certificatepdf"
)

var (
	// ErrNotInstalled is returned for a [Tool] that this machine lacks.
	ErrNotInstalled = errors.New("the converter is not installed")
	// ErrConverter is returned when a converter ends without a result. See [ToolError] for known causes.
	ErrConverter = errors.New("the converter failed")
)

// Tool is a converter to PDF/A, or the validator.
type Tool string

// The parts of LibreOffice, Ghostscript and veraPDF.
const (
	Writer      Tool = "writer"
	Calc        Tool = "calc"
	Impress     Tool = "impress"
	Ghostscript Tool = "ghostscript"
	VeraPDF     Tool = "verapdf"
)

func (t Tool) isOffice() bool { return t != Ghostscript && t != VeraPDF }

// Package returns the package that installs a tool.
func (t Tool) Package() string {
	if !t.isOffice() {
		return string(t)
	}
	return "libreoffice-" + string(t)
}

// Converter runs the tools. Each is confined to its working directory and has no network.
type Converter struct {
	LibreOffice, Ghostscript string        // the programs
	VeraPDF                  string        // the program
	Original                 Measure       // of the file that is converted
	Timeout                  time.Duration // for one file
	MemoryBytes              int64         // of each process
	FallbackFont             string        // TrueType file for the Chinese fonts that a file does not embed and the tool does not know; may be empty
}

// program returns the executable of a tool.
func (c Converter) program(t Tool) (string, error) {
	name := c.LibreOffice
	switch t {
	case Ghostscript:
		name = c.Ghostscript
	case VeraPDF:
		name = c.VeraPDF
	}
	path, err := exec.LookPath(name)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err == nil && t.isOffice() {
		// LibreOffice is packaged in parts, each with a starter beside soffice.bin.
		if _, wrapper := os.Stat(filepath.Join(filepath.Dir(path), "soffice.bin")); wrapper == nil {
			_, err = os.Stat(filepath.Join(filepath.Dir(path), "s"+string(t)))
		}
	}
	if err != nil {
		return "", fmt.Errorf("%w: install %s", ErrNotInstalled, t.Package())
	}
	return path, nil
}

// Installed reports whether this machine has a tool.
func (c Converter) Installed(t Tool) bool {
	_, err := c.program(t)
	return err == nil
}

// ToPDFA converts content to PDF/A-2b and returns the path of the result. It works in dir, an absolute path that must not exist, and that
// the caller removes. The converter never learns the file's name.
func (c Converter) ToPDFA(ctx context.Context, t Tool, content io.Reader, dir string) (string, error) {
	program, err := c.program(t)
	if err != nil {
		return "", err
	}
	result := filepath.Join(dir, "document.pdf")
	if hasService() {
		_, err := toolJob{Converter: c, Tool: t}.delegate(ctx, content, result)
		return result, err
	}

	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	// LibreOffice tells the exact format from the content.
	source := filepath.Join(dir, map[Tool]string{Writer: "document.doc", Calc: "document.xls", Impress: "document.ppt", Ghostscript: "source.pdf"}[t])
	if err := writeNew(source, content); err != nil {
		return "", err
	}
	args, err := c.arguments(t, source, result)
	if err != nil {
		return "", err
	}
	ended, err := c.run(ctx, dir, program, args)
	if err != nil {
		return "", err
	}
	// LibreOffice also exits with 0 if it cannot load the file. A link would be read with the node's rights.
	if info, err := os.Lstat(result); ended.failed || err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return "", cmp.Or(c.diagnose(ctx, t, dir, program, ended), ErrConverter)
	}
	if t == Ghostscript {
		return result, finishGhostscript(result, ended.output)
	}
	if len(c.Original.Extras.Remarks()) > 0 {
		return result, annotate(result, c.Original)
	}
	return result, nil
}

// arguments prepares the directory of source for a converter.
func (c Converter) arguments(t Tool, source, result string) (_ []string, err error) {
	dir, font := filepath.Dir(source), ""
	if c.FallbackFont != "" {
		if font, err = provideFont(c.FallbackFont, dir); err != nil {
			return nil, fmt.Errorf("copy the font for the converter: %w", err)
		}
	}
	if t == Ghostscript {
		if c.Original.Garbled { // the result would fix the wrong letters for good, and compare as equal
			return nil, &ToolError{Cause: CauseUnembedded}
		}
		if err := requireGlyphs(c.FallbackFont, c.Original.Unembedded); err != nil {
			return nil, err
		}
		return ghostscriptArguments(source, result, font, c.Original.Comments)
	}
	return document.OfficeArguments(dir, source, len(c.Original.Extras.Comments) > 0)
}

// provideFont returns where a confined converter can read a font. One outside the system's directories is copied to where fontconfig
// looks in home.
func provideFont(path, home string) (string, error) {
	if slices.ContainsFunc(certificatepdf.FontDirs(), func(dir string) bool { return strings.HasPrefix(path, dir+"/") }) {
		return path, nil
	}
	font, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer font.Close()
	path = filepath.Join(home, ".local", "share", "fonts", "fallback"+filepath.Ext(path))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", err
	}
	return path, writeNew(path, font)
}

func writeNew(path string, content io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}

// Measure is what a conversion has to preserve of a file.
type Measure = document.Measure

// Measure reads the pages and the text of a PDF or an Office file.
func (r *Renderer) Measure(ctx context.Context, name string, content io.ReaderAt, size int64) (Measure, error) {
	kind, err := document.Detect(name, content, size)
	if err != nil {
		return Measure{}, err
	}
	switch kind {
	case document.PDF, document.Zipped, document.Flat, document.Compound, document.RTF, document.Workbook:
		res, err := r.texts.do(ctx, request{Name: name, Kind: kind, SizeBytes: size, Measure: true}, content)
		return res.Measure, err
	}
	return Measure{}, ErrUnsupported
}
