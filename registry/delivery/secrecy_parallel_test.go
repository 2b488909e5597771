package delivery

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/intake"
)

func TestAParallelSearchFindsEveryMarkInOrder(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(maxSearchers))
	const files, marked = maxSearchers * minParallelFiles, "题名,密级\n通知,机密\n"
	contents := map[string]string{}
	tree := Tree{Plain: map[string]bool{}, Open: func(path string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(contents[path])), nil
	}}
	var want, got []string
	for i := range files {
		path := fmt.Sprintf("%04d.csv", i)
		if contents[path] = "题名,页数\n通知,2\n"; slices.Contains([]int{1, 5, 700, files - 1}, i) {
			contents[path], want = marked, append(want, path)
		}
		tree.Files = append(tree.Files, intake.File{Path: path, SizeBytes: int64(len(contents[path]))})
	}
	clean := newReading(t.Context(), tree, Options{}).cleanFiles(true)
	if !clean[0] || clean[1] || !clean[files-2] {
		t.Errorf("clean: the first %t, a marked one %t, the last but one %t", clean[0], clean[1], clean[files-2])
	}
	faults, err := Secrecy(t.Context(), tree, nil)
	for _, f := range faults {
		got = append(got, f.Path)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("found %q, %v; want %q", got, err, want)
	}
}
