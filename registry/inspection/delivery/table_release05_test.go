package delivery

import (
	"io"
	"strings"
	"testing"

	"dengbei/registry/intake"
)

// The description is part of a submission's ID, and only the same ID brings a lost record back.
func TestACommonTermCodeIsDescribedAsRelease05Did(t *testing.T) {
	files := map[string]string{"J1-1990-1.txt": "甲", "目录.csv": "档号,题名,保管期限\nJ1-1990-1,通知,15\n"}
	tree := Tree{Open: func(path string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(files[path])), nil }}
	for _, path := range []string{"J1-1990-1.txt", "目录.csv"} {
		tree.Files = append(tree.Files, intake.File{Path: path, SizeBytes: int64(len(files[path]))})
	}

	former, err := ReadAsRelease05(t.Context(), tree, Options{Form: FormTable, Skim: true})
	if err != nil {
		t.Fatal(err)
	}
	if got := value(former.Metadata, "保管期限"); got != "15年" {
		t.Errorf("the term is %q, with the faults %v; want 15年", got, former.Faults)
	}
}
