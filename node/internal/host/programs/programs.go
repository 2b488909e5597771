// Package programs finds the installed programs that the configuration does not name.
package programs

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
)

// Off is the value that turns a program off.
const Off = "off"

// The OCR programs, by their usual names.
const (
	PPOCR     = "dengbei-ocr"
	Tesseract = "Tesseract"
)

// Find returns a configuration with the programs that its file leaves open. One that has no file stays as it is.
func Find(ctx context.Context, c config.Config) config.Config {
	settings := c.Settings()
	open := func(key string) bool {
		return c.File() != "" && slices.ContainsFunc(settings, func(s config.Setting) bool { return s.Key == key && s.Line == 0 && s.Value == s.Default })
	}
	// Earlier manuals told operators to write this value. It asks for OCR, and names no installation of it.
	wantsAnyOCR := open("viewer.tesseract") || c.File() != "" && c.Viewer.Tesseract == "tesseract"
	if better, err := exec.LookPath(PPOCR); wantsAnyOCR && err == nil {
		c.Viewer.Tesseract = better
	} else if open("viewer.tesseract") {
		c.Viewer.Tesseract = tesseract(ctx)
	}
	if office := libreOffice(); office != "" {
		if open("viewer.libreoffice") {
			c.Viewer.LibreOffice = office
		}
		if open("conversion.libreoffice") {
			c.Conversion.LibreOffice = office
		}
	}
	for _, program := range []*string{&c.Viewer.Tesseract, &c.Viewer.LibreOffice} {
		if *program == Off {
			*program = ""
		}
	}
	return c
}

// tesseract returns the program unless it is absent or lacks Chinese. One that fails now stays on: its errors are then reported, and the
// search index is not refilled without the text of scans.
func tesseract(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "tesseract", "--list-langs")
	if out, err := cmd.CombinedOutput(); cmd.Err != nil || err == nil && !slices.Contains(strings.Fields(string(out)), "chi_sim") {
		return ""
	}
	return cmd.Path
}

// libreOffice also looks where its makers' packages put it.
func libreOffice() string {
	opt, _ := filepath.Glob("/opt/libreoffice*/program/soffice") // the pattern is valid
	for _, name := range append([]string{"soffice", "libreoffice"}, opt...) {
		if _, err := exec.LookPath(name); err == nil {
			return name
		}
	}
	return ""
}

// InUse returns the programs that a node has with a configuration from [Find], by their usual names.
func InUse(c config.Config) (names []string) {
	add := func(name string, commands ...string) {
		if slices.ContainsFunc(commands, installed) {
			names = append(names, name)
		}
	}
	if filepath.Base(c.Viewer.Tesseract) == PPOCR {
		add(PPOCR, c.Viewer.Tesseract)
	} else {
		add(Tesseract, c.Viewer.Tesseract)
	}
	add("LibreOffice", c.Viewer.LibreOffice, c.Conversion.LibreOffice)
	add("Ghostscript", cmp.Or(c.Conversion.Ghostscript, "gs"))
	add("veraPDF", cmp.Or(c.Conversion.VeraPDF, "verapdf"))
	add("xorriso", "xorriso")

	if c.Inspection.Clamd != "" { // if it does not answer, deliveries are held up
		names = append(names, "ClamAV")
	}
	return names
}

// Needed returns the programs, fonts and language data of the viewer and the conversion that this process can see.
func Needed(c config.Config) (paths []string) {
	for _, command := range []string{
		c.Viewer.Tesseract, c.Viewer.LibreOffice, c.Conversion.LibreOffice, cmp.Or(c.Conversion.Ghostscript, "gs"), cmp.Or(c.Conversion.VeraPDF, "verapdf"),
	} {
		if path, err := exec.LookPath(command); err == nil && !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}

	for _, dir := range []string{c.Viewer.FontDir, os.Getenv("TESSDATA_PREFIX")} {
		if _, err := os.Stat(dir); err == nil {
			paths = append(paths, dir)
		}
	}
	return paths
}

func installed(command string) bool {
	_, err := exec.LookPath(command)
	return command != Off && err == nil
}
