package render

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"dengbei/registry/inspection/fournature"
)

var (
	recallPages = flag.Int("recall.pages", 0, "measure OCR on so many generated pages of each kind")
	recallSeed  = flag.Uint64("recall.seed", 1, "of the pages")
	recallStock = flag.Bool("recall.stock", true, "compare with stock Tesseract")
)

// share is how many of all were found.
type share struct{ found, all int }

func (s *share) count(found bool) {
	if s.all++; found {
		s.found++
	}
}

func (s share) String() string { return fmt.Sprintf("%d/%d", s.found, s.all) }

// recall is what a reader has found on known pages, and its processor time.
type recall struct {
	words, names, marks, falseMarks share
	cpu                             time.Duration
}

func (r *recall) add(p *knownPage, text string, cpu time.Duration) {
	r.cpu += cpu
	if mark := fournature.RecognisedMark(text) != ""; p.marked {
		r.marks.count(mark)
	} else {
		r.falseMarks.count(mark)
	}

	text = strings.ReplaceAll(text, " ", "")
	for _, word := range p.words {
		r.words.count(strings.Contains(text, word))
	}
	for _, name := range p.names {
		r.names.count(strings.Contains(text, name))
	}
}

func (r recall) String() string {
	return fmt.Sprintf("words %9v  names %7v  marks %5v  false %5v  %5.1f s", r.words, r.names, r.marks, r.falseMarks, r.cpu.Seconds())
}

// descendantsCPU returns the processor time of the running processes below one.
func descendantsCPU(pid string) (cpu time.Duration) {
	const parent, user, system, tick = 1, 11, 12, 10 * time.Millisecond // fields after the program's name
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		stat, _ := os.ReadFile(path) // it may have ended
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) > system && fields[parent] == pid {
			u, _ := strconv.Atoi(fields[user])
			s, _ := strconv.Atoi(fields[system])
			cpu += time.Duration(u+s)*tick + descendantsCPU(filepath.Base(filepath.Dir(path)))
		}
	}
	return cpu
}

// readByWorker returns all readings of a page, and what they cost the worker and its programs.
func readByWorker(t *testing.T, r *Renderer, page []byte) (text string, cpu time.Duration) {
	self := strconv.Itoa(os.Getpid())
	before := descendantsCPU(self)
	err := r.Recognise(t.Context(), "a.jpg", bytes.NewReader(page), int64(len(page)), nil, Part{}, everyPage(func(s Scan) bool {
		text = strings.Join(slices.Concat(s.Lines, s.Variants), "\n")
		return true
	}))
	if err != nil {
		t.Fatal(err)
	}
	return text, descendantsCPU(self) - before
}

func readByStock(t *testing.T, page []byte) (text string, cpu time.Duration) {
	path := filepath.Join(t.TempDir(), "page.jpg")
	if err := os.WriteFile(path, page, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "tesseract", path, "stdout", "-l", "chi_sim")
	cmd.Env = append(cmd.Environ(), "OMP_THREAD_LIMIT=1")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// TestRecall prints what OCR finds on each kind of page and what that costs, beside stock Tesseract.
func TestRecall(t *testing.T) { withEachEngine(t, measureRecall) }

func measureRecall(t *testing.T, r *Renderer) {
	fonts := chineseFonts(t, "/usr/share/fonts/opentype/noto/Noto*CJK-*.ttc")
	if *recallPages == 0 || len(fonts) == 0 {
		t.Skip("needs -recall.pages and fonts-noto-cjk")
	}
	report := func(kind string, ours, stock recall) {
		if *recallStock {
			t.Logf("%-6s %v = %.2f × stock: %v", kind, ours, ours.cpu.Seconds()/stock.cpu.Seconds(), stock)
		} else {
			t.Logf("%-6s %v", kind, ours)
		}
	}

	var allOurs, allStock recall
	for _, kind := range pageKinds {
		var ours, stock recall
		for n := range *recallPages {
			p := newKnownPage(fonts, *recallSeed, kind, n)
			text, cpu := readByWorker(t, r, p.jpeg)
			ours.add(p, text, cpu)
			allOurs.add(p, text, cpu)
			if *recallStock {
				text, cpu = readByStock(t, p.jpeg)
				stock.add(p, text, cpu)
				allStock.add(p, text, cpu)
			}
		}
		report(kind, ours, stock)
	}
	report("all", allOurs, allStock)

	if allOurs.words.found <= allStock.words.found || allOurs.names.found < allStock.names.found || allOurs.marks.found < allStock.marks.found {
		t.Error("OCR finds no more than stock Tesseract")
	}
	isGood := 100*allOurs.names.found >= 98*allOurs.names.all && allOurs.marks.found == allOurs.marks.all && allOurs.falseMarks.found == 0
	if EngineOf(r.cfg.OCR) == PPOCREngine && !isGood {
		t.Error("want 98% of the names, every mark, and no false one")
	}
}
