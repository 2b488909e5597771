package document

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"image"
	"io"
	"os"
	"os/exec"
	"strings"
	"time"
)

// Tesseract's page segmentation modes.
const (
	segmentPage    = "3"
	segmentRawLine = "13"
)

// tesseract is a running Tesseract that takes the names of images on its standard input, since loading it costs more than reading a line.
// It ends when that input closes.
type tesseract struct {
	cmd    *exec.Cmd
	kill   context.CancelFunc
	names  io.Writer
	rows   *bufio.Scanner
	images []*os.File // its descriptors 3 and 4: the image to read, and a blank one
}

func (e *Engine) startTesseract(mode string) (_ *tesseract, err error) {
	ctx, kill := context.WithCancel(context.Background())
	t := &tesseract{kill: kill}
	context.AfterFunc(ctx, func() {
		for _, f := range t.images {
			f.Close()
		}
	})
	defer func() {
		if err != nil {
			kill()
			err = fmt.Errorf("%w: %w", err, errSetup)
		}
	}()
	for range 2 {
		f, err := e.cfg.MemoryFile()
		if err != nil {
			return nil, err
		}
		t.images = append(t.images, f)
	}
	if err := writePGM(t.images[1], image.NewGray(image.Rect(0, 0, 1, 48))); err != nil {
		return nil, err
	}
	program, err := exec.LookPath(e.cfg.OCR)
	if err != nil {
		return nil, err
	}
	args := []string{program, "stdin", "stdout", "-l", "chi_sim", "--psm", mode, "-c", "tessedit_create_tsv=1", "-c", "stream_filelist=1"}
	if mode == segmentRawLine { // it would read each doubtful line again as white on black
		args = append(args, "-c", "tessedit_do_invert=0")
	}
	if stdbuf, err := exec.LookPath("stdbuf"); err == nil { // Tesseract 4 does not flush its output after an image
		args = append([]string{stdbuf, "-oL"}, args...)
	}
	t.cmd = e.command(ctx, args...)
	t.cmd.ExtraFiles = t.images
	if t.names, err = t.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := t.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { out.Close() }) // a wrapper's child may hold the other end
	t.rows = bufio.NewScanner(out)
	return t, e.cfg.Start(t.cmd, program, e.cfg.TempDir)
}

// ocr reads an image. A Tesseract that hangs or crashes is replaced for the next one.
func (e *Engine) ocr(mode string, img *image.Gray) (_ []ocrLine, err error) {
	e.cfg.Step((programPages + 1) * e.cfg.Timeout)
	defer e.cfg.Step(e.cfg.Timeout)
	t := e.tesseracts[mode]
	if t == nil {
		if t, err = e.startTesseract(mode); err != nil {
			return nil, err
		}
		e.tesseracts[mode] = t
	}
	if err := writePGM(t.images[0], img); err != nil {
		return nil, fmt.Errorf("%w: %w", err, errSetup)
	}
	timer := time.AfterFunc(programPages*e.cfg.Timeout, t.kill)
	defer timer.Stop()
	if tsv, ok := t.read(); ok && timer.Stop() {
		return parseTSV(tsv), nil
	}
	delete(e.tesseracts, mode)
	defer t.kill()
	err = cmp.Or(t.cmd.Wait(), io.ErrUnexpectedEOF)
	return nil, programError(t.cmd, e.cfg.OCR, err, !timer.Stop())
}

// read returns the table of the image. Nothing marks its end, so the blank image follows, whose table begins with a row for its page.
func (t *tesseract) read() (tsv string, ok bool) {
	_, err := io.WriteString(t.names, "/dev/fd/3\n/dev/fd/4\n")
	var table strings.Builder
	for pages := 0; err == nil && t.rows.Scan(); {
		if strings.HasPrefix(t.rows.Text(), "1\t") {
			pages++
		}
		switch pages {
		case 1:
			table.WriteString(t.rows.Text() + "\n")
		case 2:
			return table.String(), true
		}
	}
	return "", false
}

func writePGM(f *os.File, img *image.Gray) error {
	header := fmt.Appendf(nil, "P5 %d %d 255\n", img.Rect.Dx(), img.Rect.Dy())
	_, err := f.WriteAt(append(header, img.Pix...), 0) // what is left of a larger image is ignored
	return err
}
