package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"dengbei/deploy/bench/process"
)

// outputIntent declares sRGB, without which no result is PDF/A.
const outputIntent = `[/_objdef {icc} /type /stream /OBJ pdfmark
[{icc} << /N 3 >> /PUT pdfmark
[{icc} currentuserparams /ICCProfilesDir get (srgb.icc) concatstrings (r) file /PUT pdfmark
[{Catalog} << /OutputIntents [<< /Type /OutputIntent /S /GTS_PDFA1 /DestOutputProfile {icc} /OutputConditionIdentifier (sRGB) >>] >> /PUT pdfmark`

// convertAlone returns the CPU time of Ghostscript on each file and of one call of veraPDF, with the node's options as far as they matter.
func convertAlone(ctx context.Context, veraPDF, folder string, names []string) (cpu time.Duration, _ error) {
	var commands []*exec.Cmd
	validation := []string{"--flavour", "2b", "--format", "xml"}
	for _, name := range names {
		result := "pdfa-" + name
		validation = append(validation, result)
		commands = append(commands, exec.CommandContext(ctx, "gs",
			"-dNEWPDF=false", "-q", "-dSAFER", "-dBATCH", "-dNOPAUSE", "-sDEVICE=pdfwrite", "-dPDFA=2", "-dPDFACompatibilityPolicy=1",
			"-sColorConversionStrategy=RGB", "-dAutoRotatePages=/None", "-dAutoFilterColorImages=false", "-dAutoFilterGrayImages=false",
			"-dColorImageFilter=/FlateEncode", "-dGrayImageFilter=/FlateEncode", "-sOutputFile="+result,
			"-c", "/concatstrings {exch dup length 2 index length add string dup dup 4 2 roll copy length 4 -1 roll putinterval} def", outputIntent,
			"-f", name))
	}

	validator := exec.CommandContext(ctx, veraPDF, validation...) // it fails unless all are PDF/A
	validator.Env = append(os.Environ(),
		"PATH="+filepath.Dir(veraPDF)+":"+os.Getenv("PATH"), // for a Java that is installed with it
		"JAVA_OPTS=-Xmx1g -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Duser.home=.")

	for _, cmd := range append(commands, validator) {
		cmd.Dir = folder
		cost, err := process.Measure(cmd)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", filepath.Base(cmd.Path), err)
		}
		cpu += cost.CPU
	}
	return cpu, nil
}
