package importplan

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/nodepb"
)

// holdings is a source with its settings, and a registry in memory.
type holdings struct {
	*testing.T
	cfg      *config.Config
	settings *nodepb.ImportSettings
	file     string
	known    map[Key]Known
}

// newHoldings writes a catalogue and files, each of which holds one byte.
func newHoldings(t *testing.T, catalogue string, files ...string) *holdings {
	dir := t.TempDir()
	folder := filepath.Join(dir, "nas", "scans")
	h := &holdings{T: t, file: filepath.Join(dir, "plan.db"), known: map[Key]Known{},
		cfg:      &config.Config{DataDir: filepath.Join(dir, "data"), Import: config.Import{Folders: []string{filepath.Dir(folder)}}},
		settings: &nodepb.ImportSettings{Folder: folder, Catalogues: []string{filepath.Join(folder, "目录.csv")}}}
	h.write("目录.csv", catalogue)
	for _, f := range files {
		h.write(f, "x")
	}
	return h
}

func (h *holdings) path(name string) string { return filepath.Join(h.settings.Folder, name) }

func (h *holdings) must(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *holdings) write(name, content string) {
	h.Helper()
	h.must(os.MkdirAll(filepath.Dir(h.path(name)), 0o755))
	h.must(os.WriteFile(h.path(name), []byte(content), 0o644))
}

func (h *holdings) Lookup(key Key, _ string) (Known, error) { return h.known[key], nil }

func (h *holdings) All(visit func(Key, string) error) error {
	for key, k := range h.known {
		if k.Standing == Imported {
			if err := visit(key, k.Record); err != nil {
				return err
			}
		}
	}
	return nil
}

func (h *holdings) build(progress func(*nodepb.ImportCount)) error {
	source, err := OpenSource(h.Context(), h.cfg, h.settings.Folder)
	if err != nil {
		return err
	}
	defer source.Close()
	return Build(h.Context(), h.file, source, h.settings, h, progress)
}

func (h *holdings) plan() *Plan {
	h.Helper()
	h.must(h.build(nil))
	p, err := Open(h.file)
	h.must(err)
	h.Cleanup(func() { p.Close() })
	h.checkSums(p)
	return p
}

// checkSums tests that the parts add up to the total, and the counts of problems to their list.
func (h *holdings) checkSums(p *Plan) {
	h.Helper()
	s, parts, counted := p.Summary(), &nodepb.ImportCount{}, 0
	for _, part := range []*nodepb.ImportCount{s.Sums.Registered, s.Sums.Waiting, s.Sums.SetAside, s.Sums.Missing} {
		add(parts, part, 1)
	}
	for _, c := range s.Problems {
		counted += int(c.Count)
	}
	if listed := len(h.problems(p)); !proto.Equal(parts, s.Sums.Total) || counted != listed {
		h.Errorf("sums %v, %d problems counted and %d listed; want them to agree", s.Sums, counted, listed)
	}
}

// problems returns "kind row path" of each, read two at a time.
func (h *holdings) problems(p *Plan) (all []string) {
	h.Helper()
	for request := (&nodepb.ListImportProblemsRequest{PageSize: 2}); ; {
		reply, err := p.Problems(request)
		h.must(err)
		for _, problem := range reply.Problems {
			all = append(all, strings.TrimSpace(fmt.Sprint(problem.Kind, " ", problem.Row, " ", problem.Path)))
		}
		if request.PageToken = reply.NextPageToken; request.PageToken == "" {
			return all
		}
	}
}

// records returns the waiting items by record, each of which it has described.
func (h *holdings) records(p *Plan) (all [][]*Item) {
	h.Helper()
	for seen := map[Key]bool{}; ; {
		items, err := p.Next(func(k Key) bool { return seen[k] })
		if h.must(err); len(items) == 0 {
			return all
		}
		if d, err := Describe(h.Context(), items); err != nil || len(d.Faulty) > 0 {
			h.Fatalf("Describe(%q, ...) = %+v, %v", items[0].Title, d, err)
		}
		for _, it := range items {
			seen[it.Key] = true
		}
		all = append(all, items)
	}
}

// want compares the waiting items, as "title: file file", and the problems.
func (h *holdings) want(p *Plan, items, problems []string) {
	h.Helper()
	var got []string
	for _, it := range slices.Concat(h.records(p)...) {
		line := it.Title + ":"
		for _, f := range it.Files {
			line += " " + f.Path
		}
		got = append(got, line)
	}
	if !slices.Equal(got, items) {
		h.Errorf("waiting items = %q; want %q", got, items)
	}
	if got := h.problems(p); !slices.Equal(got, problems) {
		h.Errorf("problems = %q; want %q", got, problems)
	}
}

// wantErased tests that the plan's file has none of some texts.
func (h *holdings) wantErased(texts ...string) {
	h.Helper()
	content, err := os.ReadFile(h.file)
	h.must(err)
	for _, text := range texts {
		if strings.Contains(string(content), text) {
			h.Errorf("the plan's file has %q", text)
		}
	}
}
