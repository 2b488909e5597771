//go:build cgo && linux

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"

	"dengbei/cmd/dengbei-ocr/internal/ppocr"
)

// maxPixels is more than a worker draws of any page.
const maxPixels = 100_000_000

func main() {
	checkOnly := slices.Equal(os.Args[1:], []string{"--check"})
	if len(os.Args) > 1 && !checkOnly {
		fmt.Fprintln(os.Stderr, "dengbei-ocr: 本程序由节点启动，只有一个选项 --check / the node starts this program, and its only option is --check")
		os.Exit(2)
	}

	if err := run(checkOnly); err != nil {
		fmt.Fprintln(os.Stderr, "dengbei-ocr:", err)
		os.Exit(1)
	}
}

func run(checkOnly bool) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	reader, err := loadReader(filepath.Dir(self))
	if err != nil || checkOnly {
		return err
	}

	debug.SetGCPercent(20) // the heap is a few large pictures, and the worker limits memory
	in, out := bufio.NewReader(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		page, scope, err := readRequest(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		text, err := reader.Read(page, scope)
		if err != nil {
			return err
		}
		if err := out.Encode(text); err != nil {
			return err
		}
	}
}

func readRequest(in *bufio.Reader) (*image.RGBA, ppocr.Scope, error) {
	var scope ppocr.Scope
	var width, height int
	if _, err := fmt.Fscanln(in, &scope, &width, &height); err != nil {
		return nil, "", err
	}

	isKnown := scope == ppocr.WholePage || scope == ppocr.Head
	if !isKnown || width < 1 || height < 1 || width > maxPixels/height {
		return nil, "", fmt.Errorf("a request for %.20q of %d by %d pixels", scope, width, height)
	}

	page := image.NewRGBA(image.Rect(0, 0, width, height))
	_, err := io.ReadFull(in, page.Pix)
	return page, scope, err
}
