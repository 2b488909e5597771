// Command conversion measures what a node adds to the cost of converting PDF files to PDF/A.
//
//	go run ./deploy/bench/conversion [--quick] [--json] [--files N] [--large MB,...] [--verapdf PROGRAM] [--dengbei PROGRAM] [--dir DIRECTORY]
//
// A real node converts files of three pages of text in one run. Its CPU time, with that of its workers, Ghostscript and veraPDF, is compared with
// that of Ghostscript on each file and one call of veraPDF on all results. With --large, it then does the same for one scanned file of each size.
// The program fails unless every result is registered as validated.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/internal/startup"
)

type flags struct {
	report.Flags
	files                 int
	large                 []int // in MB
	veraPDF, dengbei, dir string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.files, "files", 0, "how many small `files`; by default 50, with --quick 5")
	flag.Func("large", "`sizes` of scanned files in MB, such as 10,200", f.addSizes)
	flag.StringVar(&f.veraPDF, "verapdf", cmp.Or(os.Getenv("DENGBEI_VERAPDF"), "verapdf"), "the validator's `program`")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("conversion", startup.InTempDir(&f, &f.dir, run), nil)
}

func (f *flags) addSizes(list string) error {
	for text := range strings.SplitSeq(list, ",") {
		size, err := strconv.Atoi(text)
		if err != nil || size < 1 {
			return fmt.Errorf("%q is no size in MB", text)
		}
		f.large = append(f.large, size)
	}
	return nil
}

// workload is the files of one run.
type workload struct {
	name         string
	files, pages int
	scanned      bool
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	startup.Default(&f.files, f.Quick, 50, 5)
	workloads := []workload{{name: fmt.Sprintf("%d files", f.files), files: f.files, pages: 3}}
	for _, size := range f.large {
		workloads = append(workloads, workload{name: fmt.Sprintf("%d MB", size), files: 1, pages: size, scanned: true})
	}

	veraPDF, err := exec.LookPath(f.veraPDF)
	if err != nil {
		return err
	}
	c, err := openCentre(ctx, f.dengbei, veraPDF, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.network.Stop()) }()

	r := report.New("conversion")
	r.SetQuick(f.Quick)
	for i, w := range workloads {
		folder := filepath.Join(dir, strconv.Itoa(i))
		names, err := w.write(folder)
		if err != nil {
			return err
		}

		ours, err := c.convert(ctx, folder, w.files)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		alone, err := convertAlone(ctx, veraPDF, folder, names)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}

		r.Add(report.Row{
			Name: w.name + ": CPU", Unit: "s", Ours: ours.Seconds(),
			Peer: alone.Seconds(), PeerName: "Ghostscript and veraPDF", Ratio: alone.Seconds() / ours.Seconds(),
		})
	}
	return r.Print(os.Stdout, f.JSON)
}
