//go:build cgo && linux

package main

import (
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestFusedModelsGiveTheSameResults(t *testing.T) {
	if _, err := os.Stat(os.Getenv("DENGBEI_OCR")); err != nil {
		t.Skip("needs in DENGBEI_OCR the program that deploy/packages/ocr makes")
	}
	dir := filepath.Dir(os.Getenv("DENGBEI_OCR"))
	if _, err := loadReader(dir); err != nil {
		t.Fatal(err)
	}

	const width = 192
	for _, tt := range []struct {
		file   pinnedFile
		output string
		height int
	}{{detectionFile, detectionOutput, 96}, {recognitionFile, recognitionOutput, 48}} {
		content, errRead := tt.file.read(dir)
		original, errOriginal := newModel(content, tt.output)
		fused, err := loadModel(dir, tt.file, tt.output)
		if err := errors.Join(errRead, errOriginal, err); err != nil {
			t.Fatal(err)
		}

		planes := strokes(width, tt.height)
		want, errOriginal := original(planes, width, tt.height)
		got, err := fused(planes, width, tt.height)
		if err := errors.Join(errOriginal, err); err != nil || slices.Max(want) < 0.5 {
			t.Fatalf("%s finds nothing: %v", tt.file.name, err)
		}
		if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 0.002 }) {
			t.Errorf("%s gives other results when it is fused", tt.file.name)
		}
	}
}

// strokes returns three planes with a line of something like characters.
func strokes(width, height int) []float32 {
	r, plane := rand.New(rand.NewPCG(1, 2)), slices.Repeat([]float32{1}, width*height)
	for range 60 {
		x, y, down := 10+r.IntN(width-32), height/2-12+r.IntN(14), r.IntN(2)
		for i := range 12 {
			at := (y+i*down)*width + x + i*(1-down)
			plane[at], plane[at+width+1] = -1, -1
		}
	}
	return slices.Repeat(plane, 3)
}
