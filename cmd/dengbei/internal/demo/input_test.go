package demo

import (
	"testing"

	"go.uber.org/goleak"
)

func TestCutRunsKeepsEveryFileOnce(t *testing.T) {
	defer goleak.VerifyNone(t)
	for _, tt := range []struct {
		name  string
		sizes []int64
		n     int
	}{
		{"as many runs as files", []int64{1, 1, 1}, 3},
		{"one large file first", []int64{1 << 40, 1, 1, 1, 1}, 3},
		{"one large file last", []int64{1, 1, 1, 1, 1 << 40}, 3},
		{"even", make([]int64, 1000), 20},
		{"one run", []int64{5, 6}, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var files []inputFile
			for _, s := range tt.sizes {
				files = append(files, inputFile{size: s})
			}
			runs := cutRuns(files, tt.n)
			total := 0
			for _, r := range runs {
				if len(r) == 0 {
					t.Error("an empty run")
				}
				total += len(r)
			}
			if len(runs) != tt.n || total != len(files) {
				t.Errorf("cutRuns gives %d runs with %d files; want %d with %d", len(runs), total, tt.n, len(files))
			}
			if tt.name == "even" && len(runs[0]) != 50 {
				t.Errorf("first run has %d files; want 50", len(runs[0]))
			}
		})
	}
}

func TestBagsAreNotCut(t *testing.T) {
	files := []inputFile{{path: "a"}, {path: "b/bagit.txt"}, {path: "b/data/1"}, {path: "b/data/2"}, {path: "c"}}
	runs := keepBagsWhole([][]inputFile{files[:2], files[2:3], files[3:]}, files)
	if len(runs) != 2 || len(runs[0]) != 4 || runs[1][0].path != "c" {
		t.Errorf("runs = %v", runs)
	}
}
