package render

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// One start of veraPDF costs as much as checking dozens of files, so it gets several at once.
const (
	// MaxValidatedTogether is how many files share one start.
	MaxValidatedTogether = 64
	// maxTogetherBytes bounds their copies, which the render service holds in memory. A larger file is validated alone.
	maxTogetherBytes = 64 << 20
)

// Validation is what came of validating one file.
type Validation struct {
	Version string // of veraPDF, if Err is nil
	Err     error  // nil if the file is PDF/A-2b; else it matches [ErrConverter] or [ErrLimit]
}

// Validate has veraPDF check files for PDF/A-2b, and returns one result for each, in their order. A file that veraPDF cannot finish fails
// alone. An error says nothing about any file. dir is as for [Converter.ToPDFA].
func (c Converter) Validate(ctx context.Context, paths []string, dir string) ([]Validation, error) {
	sizes := make([]int64, len(paths))
	for i, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		sizes[i] = info.Size()
	}

	var all []Validation
	for len(paths) > 0 {
		n := groupLength(sizes)
		some, err := c.validateGroup(ctx, paths[:n], sizes[:n], dir)
		if err != nil {
			return nil, err
		}
		all, paths, sizes = append(all, some...), paths[n:], sizes[n:]
	}
	return all, nil
}

// groupLength returns how many of the first files share a start of veraPDF: at least one.
func groupLength(sizes []int64) int {
	n, totalBytes := 1, sizes[0]
	for n < min(len(sizes), MaxValidatedTogether) && totalBytes+sizes[n] <= maxTogetherBytes {
		totalBytes += sizes[n]
		n++
	}
	return n
}

// validateGroup validates files together, or else one by one.
func (c Converter) validateGroup(ctx context.Context, paths []string, sizes []int64, dir string) (all []Validation, _ error) {
	found, err := c.verdictsOnFiles(ctx, paths, sizes, dir)
	toolFailed := errors.Is(err, ErrConverter) || errors.Is(err, ErrLimit)
	switch {
	case err == nil:
		for _, v := range found {
			all = append(all, v.validation())
		}
		return all, nil
	case !toolFailed:
		return nil, err
	case len(paths) == 1:
		return []Validation{{Err: err}}, nil
	}

	// Nothing of a failed run counts: a file that exhausts Java may have spoilt the verdicts on the others.
	for i := range paths {
		alone, err := c.validateGroup(ctx, paths[i:i+1], sizes[i:i+1], dir)
		if err != nil {
			return nil, err
		}
		all = append(all, alone...)
	}
	return all, nil
}

// verdict is what veraPDF has said about one file.
type verdict struct {
	Version   string
	Compliant bool
	Clauses   string // that the file violates
}

func (v verdict) validation() Validation {
	if !v.Compliant {
		return Validation{Err: &ToolError{CauseNotPDFA, "ISO 19005-2 " + v.Clauses}}
	}
	return Validation{Version: v.Version}
}

// verdictsOnFiles is [Converter.verdicts] for files of the node.
func (c Converter) verdictsOnFiles(ctx context.Context, paths []string, sizes []int64, dir string) ([]verdict, error) {
	defer os.RemoveAll(dir) // the next run begins without what this one has written

	var contents []io.Reader
	for i, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		contents = append(contents, io.LimitReader(f, sizes[i]))
	}
	return c.verdicts(ctx, io.MultiReader(contents...), sizes, dir)
}

// verdicts starts veraPDF once, for the files that follow each other in content. It fails unless each has a verdict.
func (c Converter) verdicts(ctx context.Context, content io.Reader, sizes []int64, dir string) ([]verdict, error) {
	program, err := c.program(VeraPDF)
	if err != nil {
		return nil, err
	}
	if hasService() {
		found, err := toolJob{Converter: c, Tool: VeraPDF, SizesBytes: sizes}.delegate(ctx, content, filepath.Join(dir, "output"))
		if err == nil && len(found) != len(sizes) {
			return nil, &ToolError{Cause: CauseNoVerdict}
		}
		return found, err
	}

	names, err := split(content, sizes, dir)
	if err != nil {
		return nil, err
	}
	options := []string{"--flavour", "2b", "--format", "xml", "--maxfailuresdisplayed", "1", "--loglevel", "0"}
	ended, err := c.run(ctx, dir, program, append(options, names...))
	if err != nil {
		return nil, err
	}

	found, ok := readVerdicts(ended, names)
	if !ok {
		return nil, cmp.Or[error](c.diagnose(ctx, VeraPDF, dir, program, ended), &ToolError{Cause: CauseNoVerdict})
	}
	return found, nil
}

// split writes the parts of content to a new directory, and returns their names.
func split(content io.Reader, sizes []int64, dir string) (names []string, _ error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}

	for i, size := range sizes {
		name, part := strconv.Itoa(i)+".pdf", &io.LimitedReader{R: content, N: size}
		if err := writeNew(filepath.Join(dir, name), part); err != nil {
			return nil, err
		}
		if part.N > 0 {
			return nil, fmt.Errorf("copy a file for the validator: %w", io.ErrUnexpectedEOF)
		}
		names = append(names, name)
	}
	return names, nil
}

// veraReport is the part of veraPDF's XML report that is used.
type veraReport struct {
	Releases []struct {
		Version string `xml:"version,attr"`
	} `xml:"buildInformation>releaseDetails"`
	Jobs []veraJob `xml:"jobs>job"`
}

type veraJob struct {
	Path       string `xml:"item>name"`
	Validation struct {
		Compliant bool `xml:"isCompliant,attr"`
		Failed    []struct {
			Clause string `xml:"clause,attr"`
		} `xml:"details>rule"`
	} `xml:"validationReport"`
}

// readVerdicts returns the verdicts on the named files, or false unless the report is complete and agrees with the exit status.
func readVerdicts(ended outcome, names []string) (found []verdict, ok bool) {
	_, text, begins := strings.Cut(ended.output, "<report>") // Java may say something first
	var report veraReport
	err := xml.Unmarshal([]byte("<report>"+text), &report)
	if !begins || err != nil || len(report.Releases) == 0 || len(report.Jobs) != len(names) {
		return nil, false
	}

	version := fmt.Sprintf("%.20s", report.Releases[len(report.Releases)-1].Version)
	allCompliant := true
	for _, name := range names {
		i := slices.IndexFunc(report.Jobs, func(j veraJob) bool { return filepath.Base(j.Path) == name })
		if i < 0 {
			return nil, false
		}

		clauses := report.Jobs[i].violatedClauses()
		compliant := report.Jobs[i].Validation.Compliant && clauses == ""
		if !compliant && clauses == "" { // veraPDF has given up
			return nil, false
		}
		found = append(found, verdict{Version: version, Compliant: compliant, Clauses: clauses})
		allCompliant = allCompliant && compliant
	}

	crashed := ended.failed && allCompliant // a violation sets the exit status too
	return found, !crashed
}

func (j veraJob) violatedClauses() string {
	var clauses []string
	for _, rule := range j.Validation.Failed {
		clauses = append(clauses, rule.Clause)
	}
	slices.Sort(clauses)
	return fmt.Sprintf("%.200s", strings.Join(slices.Compact(clauses), ", "))
}
