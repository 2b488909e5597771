package render

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// veraReport is the part of veraPDF's XML report that is used.
type veraReport struct {
	Releases []struct {
		Version string `xml:"version,attr"`
	} `xml:"buildInformation>releaseDetails"`
	Validation struct {
		Compliant bool `xml:"isCompliant,attr"`
		Failed    []struct {
			Clause string `xml:"clause,attr"`
		} `xml:"details>rule"`
	} `xml:"jobs>job>validationReport"`
}

// Validate returns veraPDF's version if it finds that content is PDF/A-2b. dir is as for [Converter.ToPDFA].
func (c Converter) Validate(ctx context.Context, content io.Reader, dir string) (version string, _ error) {
	const name = "document.pdf"
	program, err := c.program(VeraPDF)
	if err != nil {
		return "", err
	}
	if hasService() {
		return toolJob{c, VeraPDF}.delegate(ctx, content, filepath.Join(dir, name))
	}

	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	if err := writeNew(filepath.Join(dir, name), content); err != nil {
		return "", err
	}
	ended, err := c.run(ctx, dir, program, []string{"--flavour", "2b", "--format", "xml", "--maxfailuresdisplayed", "1", "--loglevel", "0", name})
	if err != nil {
		return "", err
	}
	var report veraReport
	_, text, _ := strings.Cut(ended.output, "<report>") // Java may say something first
	err = xml.Unmarshal([]byte("<report>"+text), &report)
	var clauses []string
	for _, rule := range report.Validation.Failed {
		clauses = append(clauses, rule.Clause)
	}
	switch slices.Sort(clauses); {
	case len(clauses) > 0:
		return "", &ToolError{CauseNotPDFA, fmt.Sprintf("ISO 19005-2 %.200s", strings.Join(slices.Compact(clauses), ", "))}
	case err != nil || ended.failed || !report.Validation.Compliant || len(report.Releases) == 0:
		return "", cmp.Or[error](c.diagnose(ctx, VeraPDF, dir, program, ended), &ToolError{Cause: CauseNoVerdict})
	}
	return fmt.Sprintf("%.20s", report.Releases[len(report.Releases)-1].Version), nil
}
