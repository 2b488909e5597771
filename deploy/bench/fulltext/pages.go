package main

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"

	"dengbei/registry/certificatepdf"
)

// commonWord begins every line, so a search finds every page.
const commonWord = "退休"

// writePages writes JPEG files of A4 at 200 dpi into a new folder, and returns their paths. No two seeds give the same page.
func writePages(folder string, pages int, seed uint64) (paths []string, _ error) {
	face, err := chineseFace()
	if err := errors.Join(err, os.Mkdir(folder, 0o700)); err != nil {
		return nil, err
	}

	r := rand.New(rand.NewPCG(seed, 1))
	for i := range pages {
		var file bytes.Buffer
		if err := jpeg.Encode(&file, drawPage(r, face), nil); err != nil {
			return nil, err
		}
		paths = append(paths, filepath.Join(folder, fmt.Sprintf("%04d.jpg", i)))
		if err := os.WriteFile(paths[i], file.Bytes(), 0o600); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

func drawPage(r *rand.Rand, face font.Face) image.Image {
	const lines, wordsPerLine = 20, 14
	words := strings.Fields("职工 养老 保险 待遇 审核 同意 办理 手续 土地 权属 登记 面积 申请 批复 单位 年度 标准 执行 调整 发放 材料 证明 规定 意见")
	page := image.NewGray(image.Rect(0, 0, 1654, 2339))
	draw.Draw(page, page.Rect, image.NewUniform(color.Gray{240}), image.Point{}, draw.Src)

	for line := range lines {
		pen := font.Drawer{Dst: page, Src: image.Black, Face: face, Dot: fixed.P(200, 330+85*line)}
		pen.DrawString(commonWord)
		for range wordsPerLine - 1 {
			pen.DrawString(words[r.IntN(len(words))])
		}
	}
	return page
}

func chineseFace() (font.Face, error) {
	path, err := certificatepdf.FontPath(certificatepdf.FontDirs())
	if err != nil {
		return nil, err
	}
	file, err := os.Open(path) // the face reads it until the program ends
	if err != nil {
		return nil, err
	}
	first, err := opentype.ParseReaderAt(certificatepdf.FontFaces(file)[0])
	if err != nil {
		return nil, err
	}
	return opentype.NewFace(first, &opentype.FaceOptions{Size: 16, DPI: 200})
}
