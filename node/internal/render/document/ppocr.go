package document

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"io"
	"os/exec"
	"path/filepath"
	"time"
)

// PPOCRProgram is the program that reads with the PP-OCR models. See docs/formats/ocr.md.
const PPOCRProgram = "dengbei-ocr"

// PPOCREngine is [Scan.Engine] for what it has read.
const PPOCREngine = "PP-OCRv4"

// EngineOf returns [Scan.Engine] for an OCR program. Any other than [PPOCRProgram] is a Tesseract.
func EngineOf(program string) string {
	if filepath.Base(program) == PPOCRProgram {
		return PPOCREngine
	}
	return ""
}

// How much of a page it is to read.
const (
	scopePage = "page"
	scopeHead = "head"
)

// ppocr is that program while it runs. It ends when its input closes.
type ppocr struct {
	cmd     *exec.Cmd
	kill    context.CancelFunc
	pages   io.Writer
	answers *json.Decoder
}

func (e *Engine) startPPOCR() (_ *ppocr, err error) {
	ctx, kill := context.WithCancel(context.Background())
	defer func() {
		if err != nil {
			kill()
			err = fmt.Errorf("%w: %w", err, errSetup)
		}
	}()
	program, err := exec.LookPath(e.cfg.OCR)
	if err != nil {
		return nil, err
	}

	p := &ppocr{cmd: e.command(ctx, program), kill: kill}
	if p.pages, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { out.Close() }) // a wrapper's child may hold the other end
	p.answers = json.NewDecoder(out)
	return p, e.cfg.Start(p.cmd, program, e.cfg.TempDir)
}

// readWithPPOCR reads a page or its head. A program that hangs or crashes is replaced for the next one.
func (e *Engine) readWithPPOCR(page *image.RGBA, scope string) (r reading, err error) {
	e.cfg.Step((programPages + 1) * e.cfg.Timeout)
	defer e.cfg.Step(e.cfg.Timeout)
	if e.ppocr == nil {
		started, err := e.startPPOCR()
		if err != nil {
			return r, err
		}
		e.ppocr = started
	}

	p := e.ppocr
	timer := time.AfterFunc(programPages*e.cfg.Timeout, p.kill)
	r, err = p.read(page, scope)
	late := !timer.Stop()
	if err == nil && !late {
		return r, nil
	}

	e.ppocr = nil
	return reading{}, programError(p.cmd, e.cfg.OCR, cmp.Or(p.wait(), err, io.ErrUnexpectedEOF), late)
}

func (p *ppocr) read(page *image.RGBA, scope string) (reading, error) {
	if _, err := fmt.Fprintln(p.pages, scope, page.Rect.Dx(), page.Rect.Dy()); err != nil {
		return reading{}, err
	}
	if _, err := p.pages.Write(page.Pix); err != nil {
		return reading{}, err
	}

	var answer struct {
		Lines, Variants []string
		Legible         bool
	}
	err := p.answers.Decode(&answer)
	return reading{answer.Lines, answer.Variants, answer.Legible}, err
}

// wait gives a program that has failed a moment to end by itself, and so to say why.
func (p *ppocr) wait() error {
	defer p.kill()
	defer time.AfterFunc(5*time.Second, p.kill).Stop()
	return p.cmd.Wait()
}
