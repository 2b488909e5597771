package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"image"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/image/tiff"
)

// workload is what a unit submits, in steps that are measured one by one. What the last step has submitted is restored.
type workload struct {
	name, about string
	flags       []string // of dengbei submit
	steps       []step
	back        *wayBack // nil: a restore to a folder
}

// wayBack is how what was submitted is brought back.
type wayBack struct {
	ours  func(c *centres, ctx context.Context, numbers []string, target string) (result, error)
	stock func(s *stockChain, ctx context.Context, folders []string, target string) (stockRestore, error)
}

// step writes folders below a directory. Each is one submission.
type step struct {
	name  string
	write func(dir string) (folders []string, err error)
}

const megabyte = 1_000_000

func scans(name string, megabytes int) workload {
	files := max(megabytes/5, 1)
	write := func(dir string) ([]string, error) {
		folder := filepath.Join(dir, name)
		return []string{folder}, writeScans(folder, files, megabytes*megabyte/files)
	}
	return workload{name: name, about: fmt.Sprintf("one submission of %d MB in %d TIFF files", megabytes, files), steps: []step{{name, write}}}
}

func many(files int) workload {
	write := func(dir string) ([]string, error) {
		folder, noise, content := filepath.Join(dir, "many"), rand.NewChaCha8([32]byte{}), make([]byte, 3000)
		for i := range files {
			_, _ = noise.Read(content) // it never fails
			lines := slices.Collect(slices.Chunk(base64.StdEncoding.AppendEncode(nil, content), 76))
			if err := writeFile(filepath.Join(folder, fmt.Sprintf("%03d/%05d.txt", i/200, i)), bytes.Join(lines, []byte("\n"))); err != nil {
				return nil, err
			}
		}
		return []string{folder}, nil
	}
	return workload{name: "many", about: fmt.Sprintf("one submission of %d text files of 4 KB", files), steps: []step{{"many", write}}}
}

func writeFile(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o600)
}

func large(megabytes int) workload {
	write := func(dir string) ([]string, error) {
		folder := filepath.Join(dir, "large")
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return nil, err
		}
		f, err := os.Create(filepath.Join(folder, "disk.img"))
		if err != nil {
			return nil, err
		}
		_, err = io.CopyN(f, rand.NewChaCha8([32]byte{}), int64(megabytes)*megabyte)
		return []string{folder}, errors.Join(err, f.Close())
	}
	return workload{name: "large", about: fmt.Sprintf("one file of %d MB of noise", megabytes), steps: []step{{"large", write}}}
}

func small(submissions int) workload {
	write := func(dir string) (folders []string, err error) {
		for i := 0; i < submissions && err == nil; i++ {
			folders = append(folders, filepath.Join(dir, fmt.Sprintf("small-%06d", i)))
			err = writeScans(folders[i], 3, 50_000)
		}
		return folders, err
	}
	about := fmt.Sprintf("%d submissions of three TIFF files of 50 KB, each waited for; the figures are for all of them", submissions)
	return workload{name: "small", about: about, steps: []step{{"small", write}}}
}

// writeScans writes images of noise, which shrink as little as compressed pages do. They follow from the folder's name.
func writeScans(folder string, files, sizeBytes int) error {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	width := int(math.Sqrt(float64(sizeBytes)))
	scan := image.NewGray(image.Rect(0, 0, width, sizeBytes/width))
	noise := rand.NewChaCha8(sha256.Sum256([]byte(filepath.Base(folder))))
	var content bytes.Buffer
	for i := range files {
		_, _ = noise.Read(scan.Pix) // it never fails
		content.Reset()
		if err := tiff.Encode(&content, scan, nil); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("p%05d.tif", i)), content.Bytes(), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// rowBytes is the average length of a row of the dump.
const rowBytes = 123

// dump is three nights of a table. Each of the later two changes 1% of the rows of the night before.
func dump(megabytes int) workload {
	rows := megabytes * megabyte / rowBytes
	inRuns := func(row int) bool { return row%(rows/100) < rows/10_000 }
	scattered := func(row int) bool { return row%100 == 50 }
	night := func(name string, changes ...func(row int) bool) step {
		return step{name, func(dir string) ([]string, error) {
			folder := filepath.Join(dir, "dump")
			return []string{folder}, writeDump(folder, rows, changes)
		}}
	}
	return workload{
		name: "dump", flags: []string{"--series", "nightly"},
		about: fmt.Sprintf("%d MB of SQL as a series; then 1%% of its rows change in 100 runs; then every hundredth row changes", megabytes),
		steps: []step{night("dump, first"), night("dump, 100 runs", inRuns), night("dump, scattered", inRuns, scattered)},
	}
}

var words = strings.Fields("不动产 登记 抵押 变更 注销 转移 住宅 商业 工业 杭州 宁波 温州 绍兴 嘉兴 金华 台州")

// writeDump writes a table as SQL. A row follows from its number and from the last of the changes that selects it.
func writeDump(folder string, rows int, changes []func(row int) bool) error {
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(folder, "database.sql"))
	if err != nil {
		return err
	}
	w, source := bufio.NewWriterSize(f, 1<<20), rand.NewPCG(0, 0)
	r := rand.New(source)
	for row := range rows {
		version := 0
		for i, selects := range changes {
			if selects(row) {
				version = i + 1
			}
		}
		source.Seed(uint64(version), uint64(row))
		fmt.Fprintf(w, "INSERT INTO record VALUES (%d,'330102-20%02d-%06d','%s%s','%x',%d.%02d,'20%02d-%02d-%02d %02d:%02d:%02d');\n",
			row, r.IntN(26), r.IntN(1e6), words[r.IntN(len(words))], words[r.IntN(len(words))], r.Uint64(), r.IntN(1e6), r.IntN(100),
			r.IntN(26), 1+r.IntN(12), 1+r.IntN(28), r.IntN(24), r.IntN(60), r.IntN(60))
	}
	return errors.Join(w.Flush(), f.Close())
}
