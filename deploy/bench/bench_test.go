package bench

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// envRun, set to 1, has the programs built and run.
const envRun = "DENGBEI_BENCH"

// output is what a program prints with --json.
type output struct {
	Program string
	Quick   bool
	Notes   []string
	Rows    []struct {
		Name     string
		OursName string `json:"ours_name"`
		Ours     *float64
		Peer     *float64
		PeerName string `json:"peer_name"`
		Unit     string
		Ratio    *float64
	}
}

// absent names a program that is not there.
const absent = "/nonexistent/program"

// runs returns what is run: every program at least once, on less than --quick has. Names of rows are those that stand there
// whatever peers are installed.
func runs(dengbei string) []run {
	return []run{
		{
			name: "backup of every corpus, with no peer there", program: "backup",
			args:  []string{"--size", "1", "--dengbei", dengbei, "--restic", absent, "--borg", absent, "--kopia", absent},
			rows:  slices.Concat(backupRows("small files"), backupRows("scans"), backupRows("SQL dump"), editedRows),
			peers: []string{"restic", "borg", "kopia"}, alone: true,
		},
		{
			name: "backup beside the peers that are installed", program: "backup",
			args:  []string{"--size", "1", "--dengbei", dengbei, "--corpus", "scans"},
			rows:  backupRows("scans"),
			peers: []string{"restic", "borg", "kopia"},
		},
		{
			// With so many blobs there is a table on disk.
			name: "index with its table", program: "index", args: []string{"--blobs", "300000", "--lookups", "20000"},
			rows: indexRows, peers: []string{"restic"},
		},
		{
			name: "index with no peer there", program: "index", args: []string{"--blobs", "20000", "--lookups", "20000", "--restic", absent},
			rows: indexRows, peers: []string{"restic"}, alone: true,
		},
		{
			name: "restore", program: "restore", args: []string{"--files", "1500", "--size", "64"}, rows: restoreRows, peers: []string{"restic"},
		},
		{
			name: "restore with no peer there", program: "restore", args: []string{"--files", "1500", "--size", "64", "--restic", absent},
			rows: restoreRows, peers: []string{"restic"}, alone: true,
		},
		{
			name: "registry", program: "registry", rows: registryRows, peers: []string{"etcd"},
		},
		{
			name: "registry with no peer there", program: "registry", args: []string{"--only", "registrations, 64 at", "--etcd", absent},
			rows: registryRows[4:8], peers: []string{"etcd"}, alone: true,
		},
		{
			name: "registry against another build", program: "registry", args: []string{"--only", "registrations, 64 at", "--rounds", "2", "--against", dengbei},
			rows: registryRows[4:8],
		},
		{
			name: "members", program: "members", args: []string{"--members", "4", "--voters", "3", "--kills", "1", "--seconds", "1"}, rows: memberRows,
		},
		{
			name: "line", program: "line", rows: []string{"sent over the line", "copy at 330200", "copy at 330300", "registration elsewhere, median"},
			rootTools: []string{"tc", "vde_switch", "wirefilter"},
		},
		{
			name: "ageing", program: "ageing", rows: []string{"state after year 1", "quiet year: state", "peak memory"},
		},
		{
			name: "records", program: "records", args: []string{"--records", "2000", "--questions", "20"}, rows: recordRows,
		},
		{
			name: "growth", program: "growth", args: []string{"--sizes", "8", "--times", "1", "--sets", "--dengbei", dengbei},
			rows: []string{"8 earlier: one more, owner: CPU", "8 earlier: one more, holder: read", "8 earlier: restart and one more, holder: peak memory",
				"encrypted set: peak memory of the owner", "readable set: peak memory of the owner"},
		},
		{
			name: "growth of other centres", program: "growth", args: []string{"--sizes", "8", "--others", "100", "--dengbei", dengbei},
			rows: []string{"offline set, less the registry", "page of offline sets", "whole drill: times as long", "recovery, dengbei recover"},
		},
		{
			name: "start", program: "start", args: []string{"--files", "50", "--rounds", "1", "--seconds", "1", "--dengbei", dengbei},
			rows: []string{"until a local read answers", "until the disk is compared", "peak memory"},
		},
		{
			name: "holdings", program: "holdings", args: []string{"--rows", "100", "--items", "30", "--dengbei", dengbei},
			rows: []string{"30 items: registered, for each", "30 items: peak memory of the node", "100 rows: plan"},
		},
		{
			name: "features", program: "features", args: []string{"--only", "item", "--dengbei", dengbei},
			rows: []string{"dengbei item show ITEM", "page /items/{id}", "submit a large record, until it is found"},
		},
		{
			name: "rehearsal", program: "rehearsal", args: []string{"--items", "20", "--dengbei", dengbei},
			rows: []string{"20 items: import, time", "20 items: purge, CPU", "20 items: first item, time", "20 items: recover, peak memory of the owner"},
		},
		{
			name: "items", program: "items", args: []string{"--items", "2000", "--searches", "20"},
			rows: []string{"build: processor time", "on disk for each item", "an archival code: p95", "a common word: p95", "browsing: p95", "peak memory"},
		},
		{
			name: "first page", program: "items", args: []string{"--record", "10", "--dengbei", dengbei},
			rows: []string{"large record: peak memory of the node", "first page after a restart", "first page of another item: read and written"},
		},
		{
			name: "fulltext", program: "fulltext", args: []string{"--dengbei", dengbei},
			rows: []string{"until searchable, for each page", "once OCR has begun, for each page", "a search during OCR: median", "a page during OCR: median"},
		},
		{
			name: "conversion", program: "conversion", args: []string{"--files", "2", "--large", "3", "--dengbei", dengbei},
			rows: []string{"2 files: CPU", "3 MB: CPU"}, tools: []string{"gs", cmp.Or(os.Getenv("DENGBEI_VERAPDF"), "verapdf")},
		},
		{
			name: "replication", program: "replication", args: []string{"--size", "4", "--files", "1000"}, rows: replicationRows(1000),
			peers: []string{"rsync", "rclone", "restic"},
		},
		{
			name: "console", program: "console", args: []string{"--records", "200", "--submissions", "1", "--times", "1", "--dengbei", dengbei},
			rows: []string{"/", "/records", "/settings"},
		},
		{
			name: "path", program: "path", args: []string{"--scans", "1", "--small", "1", "--dump", "2", "--dengbei", dengbei, "--restic", absent},
			rows: pathRows("scans", "small", "dump, first", "dump, 100 runs", "dump, scattered"), peers: []string{"restic"}, alone: true,
		},
		{
			name: "path beside the stock tools", program: "path", args: []string{"--workloads", "scans", "--scans", "1", "--dengbei", dengbei},
			rows: pathRows("scans"), peers: []string{"restic"},
		},
		{
			name: "path of other workloads", program: "path", args: []string{"--workloads", "pages,many,large,download", "--scans", "1", "--dengbei", dengbei},
			rows: pathRows("pages", "many", "large", "download"), peers: []string{"restic"},
		},
		{
			name: "recovery", program: "path", args: []string{"--workloads", "recovery", "--scans", "1", "--dengbei", dengbei},
			rows: pathRows("recovery"), peers: []string{"restic"},
		},
		{
			name: "inspect", program: "inspect", args: []string{"--files", "60", "--size", "2", "--dengbei", dengbei}, rows: inspectRows,
		},
	}
}

// run is one run of a program.
type run struct {
	name, program string
	args          []string
	rows          []string // that it prints, perhaps beside others
	peers         []string // that it compares with, if they are there
	alone         bool     // none of them is there
	tools         []string // that it cannot do without
	rootTools     []string // that it runs as root
}

// skipWithoutTools skips a run that this machine or user cannot do.
func (r run) skipWithoutTools(t *testing.T) {
	for _, tool := range r.tools {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("it needs %s", tool)
		}
	}
	for _, tool := range r.rootTools {
		if _, err := exec.LookPath(tool); err != nil || os.Getuid() != 0 {
			t.Skipf("it needs root and %s", tool)
		}
	}
}

func backupRows(corpus string) []string {
	var all []string
	for _, step := range []string{"backup", "unchanged backup", "restore", "check all data"} {
		for _, what := range []string{"rate", "CPU", "peak memory"} {
			all = append(all, corpus+": "+step+", "+what)
		}
	}
	return append(all, corpus+": restore until it is on disk, rate", corpus+": backup, added")
}

var editedRows = []string{
	"SQL dump: edited backup, rate", "SQL dump: edited backup, CPU", "SQL dump: edited backup, peak memory", "SQL dump: edited backup, added",
}

var indexRows = []string{
	"build the table: time", "build the table: peak memory", "open: time", "open: resident memory", "open: peak memory",
	"after 20000 look-ups: resident memory", "after 20000 look-ups: peak memory",
	"look-up of a blob that is there: median", "look-up of a blob that is there: p99",
	"look-up of a blob that is not there: median", "look-up of a blob that is not there: p99",
	"place of a blob: median", "place of a blob: p99",
}

var restoreRows = []string{
	"1,500 files: peak memory", "1,500 files: time", "1,500 files: processor time",
	"sparse file of 64 MiB: peak memory", "sparse file of 64 MiB: time", "sparse file of 64 MiB: processor time",
}

var memberRows = []string{
	"all but the last: enrolled and started", "the last one: from its invitation until it knows all", "idle leader: processor",
	"idle leader: read and written", "idle leader: resident memory", "idle member: processor", "idle member: resident memory",
	"batch: median time to commit", "busy leader: resident memory", "busy member: resident memory", "elections while idle or busy",
	"leader killed: median time until another answers", "leader killed: longest time until another answers",
}

var recordRows = []string{
	"registered", "in the catalogue after", "registered: peak memory", "on disk for each record: state", "on disk for each record: catalogue.db",
	"ready after kill -9: state", "ready after kill -9: catalogue", "record by its number: median", "record by its number: p99",
	"words of titles, 100 records: median", "words of titles, 100 records: p99", "after the questions: resident memory",
	"snapshot: time", "snapshot: size for each record", "installed on a new member: time", "installed on a new member: peak memory",
}

var inspectRows = []string{
	"folder: files", "folder: size", "pack: time", "pack: rate", "pack: processor time", "pack: peak memory",
	"inspect: time", "inspect: rate", "inspect: processor time", "inspect: read from disk", "inspect: peak memory", "inspect again: rate",
	"catalogue of 60 rows: time", "ten times the rows: time",
}

func pathRows(steps ...string) (all []string) {
	for _, step := range steps {
		workload, _, _ := strings.Cut(step, ",")
		for _, what := range []string{"wall time", "CPU", "read", "written", "peak memory"} {
			all = append(all, step+": "+what, workload+", restore: "+what)
		}
		all = append(all, step+": sent", step+": stored")
	}
	return all
}

func replicationRows(files int) []string {
	rows := []string{
		"one holder, hashed on the way", "one holder, synced and read back", "three holders at once, synced and read back, together",
		"restore from three holders behind lines of 20 MB/s",
	}
	for _, what := range []string{"time until it is whole", "processor time", "peak memory", "traffic"} {
		rows = append(rows, fmt.Sprintf("copy of %d files that lacks 100: %s", files, what))
	}
	return rows
}

var registryRows = func() (all []string) {
	for _, load := range []string{
		"registrations, 1 at a time", "registrations, 64 at a time", "registrations in batches of 64, 16 at a time",
		"linearizable reads, 64 at a time", "local reads, 256 at a time",
	} {
		for _, what := range []string{"rate", "p50", "p99", "CPU of the nodes for each"} {
			all = append(all, load+", "+what)
		}
	}
	return all
}()

func TestPrograms(t *testing.T) {
	if os.Getenv(envRun) != "1" {
		t.Skipf("builds and runs every program below deploy/bench: set %s=1 to run it", envRun)
	}
	dir := t.TempDir()
	programs := build(t, dir)
	all := runs(filepath.Join(dir, "dengbei"))
	for _, p := range programs {
		if !slices.ContainsFunc(all, func(r run) bool { return r.program == p }) {
			t.Errorf("no run of deploy/bench/%s: add one to runs", p)
		}
	}
	try := func(r run) {
		t.Run(r.name, func(t *testing.T) {
			r.skipWithoutTools(t)
			work := t.TempDir()
			cmd := exec.CommandContext(t.Context(), filepath.Join(dir, r.program), slices.Concat([]string{"--quick", "--json", "--dir", work}, r.args)...)
			var stderr strings.Builder
			cmd.Stderr = &stderr
			b, err := cmd.Output()
			if err != nil {
				t.Fatalf("%s: %v\n%s", cmd, err, stderr.String())
			}
			var out output
			if err := json.Unmarshal(b, &out); err != nil {
				t.Fatalf("%s prints no JSON: %v\n%s", cmd, err, b)
			}
			for _, breach := range check(r, out) {
				t.Error(breach)
			}
			if left, err := os.ReadDir(work); err != nil || len(left) != 0 {
				t.Errorf("%s leaves %v, %v", r.program, left, err)
			}
		})
	}
	// Those with nodes mostly wait for time to pass, and the others work meanwhile.
	var lanes sync.WaitGroup
	for _, nodes := range []bool{true, false} {
		lanes.Go(func() {
			for _, r := range all {
				if slices.Contains([]string{"registry", "members", "console", "line"}, r.program) == nodes {
					try(r)
				}
			}
		})
	}
	lanes.Wait()
}

// build puts every program below this directory and dengbei into dir. It returns the names of the former.
func build(t *testing.T, dir string) []string {
	t.Helper()
	list, err := exec.CommandContext(t.Context(), "go", "list", "-f", `{{if eq .Name "main"}}{{.ImportPath}}{{end}}`, "./...").Output()
	if err != nil {
		t.Fatal(errors.Join(errors.New("list the programs"), err))
	}
	packages := strings.Fields(string(list))
	if len(packages) == 0 {
		t.Fatal("there are no programs")
	}
	args := slices.Concat([]string{"build", "-o", dir + string(filepath.Separator), "dengbei/cmd/dengbei"}, packages)
	if out, err := exec.CommandContext(t.Context(), "go", args...).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	for i, p := range packages {
		packages[i] = path.Base(p)
	}
	return packages
}

// check returns a sentence for each thing that is wrong with what a run printed.
func check(r run, out output) []string {
	var wrong []string
	bad := func(words ...string) { wrong = append(wrong, strings.Join(words, " ")) }
	if out.Program != r.program || !out.Quick {
		bad("the output is that of", out.Program, "or of no quick run")
	}
	names := map[string]bool{}
	once := map[[3]string]bool{}
	compared := map[string]bool{}
	for _, row := range out.Rows {
		names[row.Name] = true
		switch key := [3]string{row.Name, row.OursName, row.PeerName}; {
		case once[key]:
			bad("there are two rows", strings.Join(key[:], ", "))
		default:
			once[key] = true
		}
		if row.Name == "" || row.Unit == "" || row.Ours == nil {
			bad("row", row.Name, "has no name, unit or figure")
		}
		if (row.PeerName == "") != (row.Peer == nil) || row.PeerName == "" && row.Ratio != nil {
			bad("row", row.Name, "has a peer without a name, a name without a peer, or a ratio to nothing")
		}
		for _, p := range r.peers {
			if version, ok := strings.CutPrefix(row.PeerName, p+" "); ok && version != "" {
				compared[p] = true
			}
		}
	}
	for _, want := range r.rows {
		if !names[want] {
			bad("there is no row", want)
		}
	}
	for _, p := range r.peers {
		noted := slices.ContainsFunc(out.Notes, func(n string) bool { return strings.HasPrefix(n, p+" was not compared: ") })
		if compared[p] == noted || r.alone && compared[p] {
			bad(p, "is neither compared nor noted as absent, or both")
		}
	}
	return wrong
}

func TestCheck(t *testing.T) {
	const good = `{"program": "x", "quick": true, "notes": ["borg was not compared: no such file"], "rows": [
		{"name": "a: time", "ours": 0, "unit": "s", "peer": 2, "peer_name": "restic 0.19.1", "ratio": 2}, {"name": "b: time", "ours": 1, "unit": "s"}]}`
	r := run{program: "x", rows: []string{"a: time", "b: time"}, peers: []string{"restic", "borg"}}
	for _, tt := range []struct {
		name, from, to string
		want           int // breaches
	}{
		{"as it should be", "", "", 0},
		{"the figures of another program", `"x"`, `"y"`, 1},
		{"a full run", "true", "false", 1},
		{"a row is missing", "b: time", "c: time", 1},
		{"a row twice", `"a: time", "ours": 0, "unit": "s", "peer": 2, "peer_name": "restic 0.19.1", "ratio": 2`, `"b: time", "ours": 0, "unit": "s"`, 3},
		{"a row without our figure", `"ours": 1,`, "", 1},
		{"a row without a unit", `"ours": 1, "unit": "s"`, `"ours": 1`, 1},
		{"a peer's figure without its name", `"ours": 1,`, `"ours": 1, "peer": 3,`, 1},
		{"a ratio to nothing", `"ours": 1,`, `"ours": 1, "ratio": 3,`, 1},
		{"a peer without a version", "restic 0.19.1", "restic ", 1},
		{"a peer that is absent in silence", "borg was not compared", "quiet", 1},
		{"a peer that is both compared and not", "borg was not", "restic was not", 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out output
			if err := json.Unmarshal([]byte(strings.Replace(good, tt.from, tt.to, 1)), &out); err != nil {
				t.Fatal(err)
			}
			if got := check(r, out); len(got) != tt.want {
				t.Errorf("check = %q; want %d breaches", got, tt.want)
			}
		})
	}
}
