package agent

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/cmd/dengbei/term"
)

func TestConfigurationNamesLines(t *testing.T) {
	const good = `node: 192.0.2.1:7400
credential: unit
state: state
jobs:
  - name: 公文
    folder: outgoing
  - name: shebao
    daily: "02:30"
    postgres:
      connect: host=/run/postgresql dbname=shebao
`
	c, err := parse([]byte(good))
	if err != nil {
		t.Fatal(err)
	}
	if j := c.Jobs[0]; j.Every != time.Minute || j.Unchanged != 10*time.Minute || c.AlarmAfter != 12*time.Hour {
		t.Errorf("defaults are %+v, alarm after %s", j, c.AlarmAfter)
	}
	for _, tt := range []struct{ name, old, new, want string }{
		{"unknown key", "folder: outgoing", "fodler: outgoing", "line 6: field fodler not found"},
		{"no time of day", `"02:30"`, `"24:30"`, "line 8: daily \"24:30\""},
		{"two sources", "folder: outgoing", "folder: outgoing\n    mysql: {database: x}", "line 5: job \"公文\": give one of"},
		{"password", "dbname=shebao", "dbname=shebao password=x", "line 10: connect holds a password"},
		{"password in a URL", "host=/run/postgresql dbname=shebao", "postgres://u:x@h/db", "line 10: connect holds a password"},
		{"the same name twice", "shebao\n    daily", "公文\n    daily", "line 7: name \"公文\" stands twice"},
		{"a name that leaves the directory", "name: shebao", "name: ../x", "line 7: name \"../x\""},
		{"nothing to say where", "state: state\n", "", "line 1: state is missing"},
		{"both schedules", `daily: "02:30"`, "daily: \"02:30\"\n    every: 1h", "line 7: job \"shebao\": give every or daily"},
	} {
		if _, err := parse([]byte(strings.Replace(good, tt.old, tt.new, 1))); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v; want %q", tt.name, err, tt.want)
		}
	}
}

func TestSchedule(t *testing.T) {
	at := func(s string) time.Time {
		got, err := time.ParseInLocation("2006-01-02 15:04", s, term.ArchiveTime)
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	daily, hourly := Job{Daily: "02:30"}, Job{Every: time.Hour}
	for _, tt := range []struct {
		name            string
		job             Job
		done, now, want string
	}{
		{"not yet", daily, "2026-03-01 02:30", "2026-03-02 02:29", ""},
		{"on time", daily, "2026-03-01 02:30", "2026-03-02 02:30", "2026-03-02 02:30"},
		{"made up after a night without power", daily, "2026-03-01 02:30", "2026-03-02 08:00", "2026-03-02 02:30"},
		{"once for three days", daily, "2026-03-01 02:30", "2026-03-04 08:00", "2026-03-04 02:30"},
		{"every hour", hourly, "2026-03-01 02:10", "2026-03-01 03:10", "2026-03-01 03:10"},
		{"once for several hours", hourly, "2026-03-01 02:10", "2026-03-01 06:00", "2026-03-01 05:10"},
	} {
		want := time.Time{}
		if tt.want != "" {
			want = at(tt.want)
		}
		if got := tt.job.due(at(tt.done), at(tt.now)); !got.Equal(want) {
			t.Errorf("%s: due %s; want %s", tt.name, got, want)
		}
	}
}

// centre is one that loses messages: a call may fail before it did anything, and after.
type centre struct {
	random   *rand.Rand
	have     map[string]string // titles by ID
	calls    int
	decision string
	suspect  string
	slow     bool                // it gives no certificates yet
	nameless bool                // it calls records registered without a number
	lost     bool                // it was recovered, and has no receipts
	refuse   func(*Parcel) error // of what is sent; may be nil
	agents   []string            // named in what was packed
}

var errLost = errors.New("the line broke")

func (c *centre) lose() error {
	c.calls++
	if c.random != nil && c.random.IntN(3) == 0 {
		return errLost
	}
	return nil
}

func (c *centre) Pack(_ context.Context, r Request) (*Parcel, error) {
	c.agents = append(c.agents, r.Agent)
	h := sha256.New()
	err := filepath.WalkDir(r.Folder, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		fmt.Fprintf(h, "%s %q", e.Name(), b)
		return err
	})
	content := hex.EncodeToString(h.Sum(nil))
	title := filepath.Base(r.Folder)
	fmt.Fprintln(h, title, r.Corrects, r.Amends, r.Job.Class)
	id := hex.EncodeToString(h.Sum(nil))
	return &Parcel{ID: id, Folder: r.Folder, Description: []byte(title + " " + r.Corrects + r.Amends), Content: content}, err
}

func (c *centre) Send(_ context.Context, p *Parcel) ([]byte, error) {
	if err := c.lose(); err != nil {
		return nil, err
	}
	if c.refuse != nil {
		if err := c.refuse(p); err != nil {
			return nil, err
		}
	}
	c.have[p.ID] = string(p.Description)
	if c.lost {
		return nil, nil
	}
	return []byte("{}"), c.lose()
}

func (c *centre) Show(_ context.Context, id string) (Word, error) {
	if _, there := c.have[id]; !there {
		return Word{}, fmt.Errorf("submission %s was never received", id)
	}
	if c.nameless {
		return Word{State: c.decision}, nil
	}
	return Word{State: c.decision, Numbers: []string{"N" + id[:8]}, Suspect: c.suspect, Copied: c.decision == registered}, c.lose()
}

func (c *centre) Certificate(_ context.Context, number string) ([]byte, error) {
	if c.slow {
		return nil, nil
	}
	return []byte(number), c.lose()
}

func newAgent(t *testing.T, c *centre, job Job) *Agent {
	t.Helper()
	a, err := Open(&Config{State: tempDir(t), AlarmAfter: time.Hour, Jobs: []Job{job}}, c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Skip(err) // where nothing can be locked there is no agent
	}
	t.Cleanup(func() { a.Close() })
	return a
}

func put(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// Whatever answer is lost, every folder is handed in, and none twice: not even if the configuration changes meanwhile.
func TestNothingLostNothingTwice(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := &centre{random: rand.New(rand.NewPCG(seed, 0)), have: map[string]string{}, decision: registered}
	folder := t.TempDir()
	a := newAgent(t, c, Job{Name: "j", Folder: folder, Every: time.Minute})
	for i := range 20 {
		put(t, filepath.Join(folder, fmt.Sprintf("record %d", i), "a.txt"), fmt.Sprint(i))
	}
	put(t, filepath.Join(folder, "Thumbs.db"), "which Windows leaves there")
	for i := 0; ; i++ {
		a.config.Jobs[0].Class = fmt.Sprint(i)
		if err := a.Once(t.Context()); err == nil {
			break
		} else if !errors.Is(err, errLost) || i > 1000 {
			t.Fatal(err)
		}
		if s, err := a.config.Statuses(time.Now()); err != nil || s[0].OK {
			t.Fatalf("after a run that is not done the status is %+v, %v", s, err)
		}
	}
	titles := map[string]int{}
	for _, title := range c.have {
		titles[strings.TrimSpace(title)]++
	}
	for i := range 20 {
		if n := titles[fmt.Sprintf("record %d", i)]; n != 1 {
			t.Errorf("record %d was handed in %d times", i, n)
		}
	}
	s, err := a.config.Statuses(time.Now())
	if err != nil || !s[0].OK || s[0].Certified != 20 || s[0].Received != 20 {
		t.Errorf("the status is %+v, %v; want 20 with certificates", s, err)
	}
	if s, err := a.config.Statuses(time.Now().Add(2 * time.Hour)); err != nil || !s[0].Missed {
		t.Errorf("two hours later, without a run, the status is %+v, %v; want a missed run", s, err)
	}
	calls := c.calls
	if err := a.Once(t.Context()); err != nil || c.calls != calls {
		t.Errorf("with nothing new the agent calls the centre %d times, %v", c.calls-calls, err)
	}
}

func TestWhenAFolderIsHandedIn(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: "received"}
	folder := t.TempDir()
	a := newAgent(t, c, Job{Name: "j", Folder: folder, Every: time.Minute, Unchanged: time.Hour})
	now := time.Now()
	a.now = func() time.Time { return now }
	file := filepath.Join(folder, "请示", "a.txt")
	sent := func(step string, want ...string) {
		t.Helper()
		err := a.Once(t.Context())
		var got []string
		for _, d := range c.have {
			got = append(got, d)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("%s: the centre has %q (%v); want %q", step, got, err, want)
		}
	}
	put(t, file, "one")
	if err := os.Chtimes(file, time.Time{}, now.AddDate(10, 0, 0)); err != nil { // the scanner's clock is wrong
		t.Fatal(err)
	}
	sent("while it is being filled")
	now = now.Add(2 * time.Hour)
	sent("once it rests", "请示 ")
	first := ""
	for id := range c.have {
		first = id
	}
	put(t, file, "two, longer")
	now = now.Add(2 * time.Hour)
	sent("a change before the decision", "请示 ")
	c.decision = returned
	now = now.Add(2 * time.Hour)
	sent("and after the centre returned it", "请示 ") // the word comes with this run
	if s, err := a.config.Statuses(now); err != nil || s[0].OK || len(s[0].Returned) != 1 {
		t.Errorf("with a returned delivery the status is %+v, %v", s, err)
	}
	sent("the next run corrects it", "请示 ", "请示 "+first)

	marked := &Job{Marker: "完成"}
	if l, err := lookAt(t.Context(), filepath.Dir(file), marked.Marker); err != nil || marked.complete(l, now) {
		t.Errorf("a folder without its marker is complete (%v)", err)
	}
	put(t, filepath.Join(filepath.Dir(file), "完成"), "")
	if l, err := lookAt(t.Context(), filepath.Dir(file), marked.Marker); err != nil || !marked.complete(l, now) {
		t.Errorf("a folder with its marker is not complete (%v)", err)
	}
}

func TestWhatTakesThePlaceOfARegisteredRecord(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: registered}
	folder := t.TempDir()
	a := newAgent(t, c, Job{Name: "j", Folder: folder, Every: time.Minute})
	file := filepath.Join(folder, "请示", "a.txt")
	known := map[string]bool{}
	sent := func(step, want string) (id string) {
		t.Helper()
		if err := a.Once(t.Context()); err != nil {
			t.Fatalf("%s: %v", step, err)
		}
		got := ""
		for x, d := range c.have {
			if !known[x] {
				id, got, known[x] = x, got+d, true
			}
		}
		if got != want {
			t.Errorf("%s: the centre gets %q; want %q", step, got, want)
		}
		return id
	}
	put(t, file, "one")
	number := "N" + sent("a new folder", "请示 ")[:8]
	if err := errors.Join(os.Chtimes(file, time.Time{}, time.Unix(1e9, 0)), os.Chmod(file, 0o600)); err != nil {
		t.Fatal(err)
	}
	sent("the same files with other times and rights, as after a restore", "")
	put(t, filepath.Join(filepath.Dir(file), "Thumbs.db"), "pictures")
	sent("somebody has looked into the folder", "")
	c.decision = returned
	put(t, file, "two")
	second := sent("a new version", "请示 "+number)
	c.decision = registered
	put(t, file, "three")
	sent("what corrects a version that was returned", "请示 "+second+number)
}

// What the centre does not take is told with its reason, tried again after a while, and never in the way of what takes its place.
func TestRefusedFolder(t *testing.T) {
	sends, first := 0, ""
	c := &centre{have: map[string]string{}, decision: registered, lost: true}
	c.refuse = func(p *Parcel) error {
		if sends++; first == "" {
			first = p.ID
		}
		if p.ID == first {
			return fmt.Errorf("%w: the record is cancelled", ErrRefused)
		}
		return nil
	}
	folder := t.TempDir()
	a := newAgent(t, c, Job{Name: "j", Folder: folder, Every: time.Minute})
	now := time.Now()
	a.now = func() time.Time { return now }
	turn := func(after time.Duration, wantSends int, wantTrouble string) {
		t.Helper()
		now = now.Add(after)
		_ = a.turn(t.Context(), 0, false)
		s, err := a.config.Statuses(now)
		if err != nil || sends != wantSends || !strings.Contains(s[0].Trouble, wantTrouble) || s[0].OK != (wantTrouble == "") {
			t.Errorf("after %d sendings the status is %+v, %v; want %d, trouble %q", sends, s, err, wantSends, wantTrouble)
		}
	}
	turn(0, 0, "")
	file := filepath.Join(folder, "请示", "a.txt")
	put(t, file, "one")
	turn(time.Minute, 1, "the record is cancelled")
	turn(pause, 1, "the record is cancelled")
	put(t, file, "two")
	turn(retryAfter, 2, "")
	if receipts, err := filepath.Glob(filepath.Join(a.config.State, "j", deliveriesName, "*", receiptFile)); err != nil || len(receipts) > 0 {
		t.Errorf("of a centre that has no receipt the agent keeps %q, %v", receipts, err)
	}
}

// The centre may have turned down the only copy of a database as it was then.
func TestRefusedDumpStays(t *testing.T) {
	c := &centre{have: map[string]string{}}
	a := newAgent(t, c, Job{Name: "j", MySQL: &MySQL{Database: "x"}, Every: time.Hour})
	now := time.Now()
	a.now = func() time.Time { return now }
	var dumps []string
	for _, step := range []struct {
		decision string
		nameless bool
		left     int
	}{{refused, false, 1}, {returned, false, 2}, {registered, true, 3}, {registered, false, 0}} {
		if c.decision, c.nameless = step.decision, step.nameless; step.left > 0 {
			now = now.Add(time.Second)
			dumps = append(dumps, filepath.Join(a.config.State, "j", spoolName, "j "+now.In(term.ArchiveTime).Format("2006-01-02 150405")))
			put(t, filepath.Join(dumps[len(dumps)-1], "database.sql"), fmt.Sprint(now))
		}
		if err := a.Once(t.Context()); (err != nil) != step.nameless {
			t.Errorf("%+v: %v", step, err)
		}
		left := slices.DeleteFunc(slices.Clone(dumps), func(dump string) bool { _, err := os.Stat(dump); return gone(err) })
		if len(left) != step.left {
			t.Errorf("%+v: %q are left", step, left)
		}
	}
}

// A dump is removed once another centre has it, and the agent may be killed while it does that.
func TestHalfRemovedDumpIsNotHandedIn(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: registered, slow: true}
	a := newAgent(t, c, Job{Name: "j", MySQL: &MySQL{Database: "x"}, Every: time.Hour})
	now := time.Now()
	a.now = func() time.Time { return now }
	dump := filepath.Join(a.config.State, "j", spoolName, "j "+now.In(term.ArchiveTime).Format("2006-01-02 150405"))
	put(t, filepath.Join(dump, "database.sql"), "all rows")
	put(t, filepath.Join(dump, DescriptorName), "{}")
	if err := a.Once(t.Context()); err != nil || len(c.have) != 1 {
		t.Fatalf("the centre has %q, %v; want the dump", c.have, err)
	}
	if err := os.Remove(filepath.Join(dump, "database.sql")); err != nil {
		t.Fatal(err)
	}
	if err := a.Once(t.Context()); err != nil || len(c.have) != 1 {
		t.Errorf("the centre has %q, %v; want nothing of what is left of the dump", c.have, err)
	}
	c.slow = false
	if err := a.Once(t.Context()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(dump); !gone(err) {
		t.Errorf("the dump is still there after its certificate came (%v)", err)
	}
}

func TestDumpSaysWhenItWasMade(t *testing.T) {
	programs := t.TempDir()
	for _, name := range []string{"pg_dump", "pg_restore"} {
		if err := os.WriteFile(filepath.Join(programs, name), []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", programs)
	c := &centre{have: map[string]string{}, decision: "received"}
	a := newAgent(t, c, Job{Name: "j", Postgres: &Postgres{Connect: "dbname=x"}, Daily: "02:30"})
	now := time.Date(2026, 3, 1, 8, 0, 0, 0, term.ArchiveTime)
	a.now = func() time.Time { return now }
	for range 2 {
		if err := a.turn(t.Context(), 0, false); err != nil {
			t.Fatal(err)
		}
		now = now.AddDate(0, 0, 1)
	}
	d, err := ReadDatabase(filepath.Join(a.config.State, "j", spoolName, "j 2026-03-02 023000"))
	if want := now.AddDate(0, 0, -1); err != nil || !d.DumpedAt.Equal(want) {
		t.Errorf("the dump that was due at 02:30 and made at 08:00 says %+v, %v; want %s", d, err, want)
	}
}

func TestClockThatWasAhead(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: registered}
	folder := t.TempDir()
	a := newAgent(t, c, Job{Name: "j", Folder: folder, Every: time.Minute})
	now := time.Now().AddDate(1, 0, 0)
	a.now = func() time.Time { return now }
	turn := func() {
		t.Helper()
		if err := a.turn(t.Context(), 0, false); err != nil {
			t.Fatal(err)
		}
	}
	turn()
	put(t, filepath.Join(folder, "请示", "a.txt"), "one")
	now = now.AddDate(-1, 0, 0)
	turn()
	now = now.Add(2 * time.Minute)
	if turn(); len(c.have) != 1 {
		t.Error("after its clock was set right the agent hands nothing in")
	}
}

func TestFullDiskIsNamed(t *testing.T) {
	full := errors.New("the disk is full")
	err := piped(t.Context(), &command{name: "sh", args: []string{"-c", "while echo row; do :; done"}}, func(io.Reader) error { return full })
	if !errors.Is(err, full) {
		t.Errorf("a dump that finds no room ends with %v; want %v", err, full)
	}
}

func TestTablesOfADump(t *testing.T) {
	const head = "--\nSET statement_timeout = 0;\nSELECT pg_catalog.set_config('search_path', '', false);\n\n"
	text := head + "COPY public.empty (a) FROM stdin;\n\\.\n\n\nCOPY public.t (a, b) FROM stdin;\n1\tone\n2\t" + strings.Repeat("long", lineStart) + "\n\\.\n\nSELECT pg_catalog.setval('public.s', 2, true);\n"
	got, err := postgresTables(strings.NewReader(text))
	if err != nil || len(got) != 3 || got[0].Rows != 1 || got[0].Name != postgresRest || got[1].Rows != 0 || got[2].Name != "public.t (a, b)" || got[2].Rows != 2 {
		t.Fatalf("tables are %+v, %v", got, err)
	}
	other, err := postgresTables(strings.NewReader(head + "COPY public.t (a, b) FROM stdin;\n2\t" + strings.Repeat("long", lineStart) + "\n1\tone\n\\.\n"))
	if err != nil || other[0] != got[2] {
		t.Errorf("in another order the table is %+v, %v; want %+v", other, err, got[2])
	}
	if other, err = postgresTables(strings.NewReader("COPY public.t (a, b) FROM stdin;\n2\tlong\n1\tonE\n\\.\n")); err != nil || other[0].Digest == got[2].Digest {
		t.Errorf("other rows have the same digest (%v)", err)
	}
	sql := "CREATE TABLE `e` (\n  `a` int\n);\nCREATE TABLE `a``b` (\n);\nINSERT INTO `a``b` VALUES (1,'x\\ny');\nINSERT INTO `a``b` VALUES (2,'`');\n"
	if got, err = mysqlTables(strings.NewReader(sql)); err != nil || len(got) != 2 || got[0].Name != "a``b" || got[0].Rows != 2 || got[1].Rows != 0 {
		t.Errorf("tables are %+v, %v", got, err)
	}
}

func FuzzTables(f *testing.F) {
	f.Add([]byte("COPY public.t (a) FROM stdin;\n1\n\\.\n"))
	f.Add([]byte("INSERT INTO `a``b` VALUES (1);\nCREATE TABLE `"))
	f.Fuzz(func(t *testing.T, b []byte) {
		lines := int64(strings.Count(string(b), "\n") + 1)
		for _, tables := range []func() ([]Table, error){
			func() ([]Table, error) { return postgresTables(strings.NewReader(string(b))) },
			func() ([]Table, error) { return mysqlTables(strings.NewReader(string(b))) },
		} {
			all, err := tables()
			if err != nil {
				t.Fatal(err)
			}
			rows := int64(0)
			for _, table := range all {
				rows += table.Rows
			}
			if rows > lines {
				t.Errorf("%d rows in %d lines", rows, lines)
			}
		}
	})
}

func FuzzConfiguration(f *testing.F) {
	f.Add([]byte("node: h:1\njobs:\n  - name: x\n    folder: y\n"))
	f.Add([]byte("jobs: [{name: x, postgres: {connect: a}}, 1]"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := parse(b); err == nil && (len(c.Jobs) == 0 || c.State == "") {
			t.Errorf("accepted: %+v", c)
		}
	})
}

func TestStatusShowsASuspectVersionUntilItIsConfirmed(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: registered}
	a := newAgent(t, c, Job{Name: "j", MySQL: &MySQL{Database: "x"}, Every: time.Hour})
	now := time.Now()
	a.now = func() time.Time { return now }
	put(t, filepath.Join(a.config.State, "j", spoolName, "j "+now.In(term.ArchiveTime).Format("2006-01-02 150405"), "database.sql"), "error")
	for _, c.suspect = range []string{"collapsed", "collapsed", ""} {
		if err := a.Once(t.Context()); err != nil {
			t.Fatal(err)
		}
		if s, err := a.config.Statuses(now); err != nil || s[0].Suspect != c.suspect || s[0].OK != (c.suspect == "") {
			t.Errorf("status %+v, %v; want suspect %q", s, err, c.suspect)
		}
	}
}

func TestStatusSaysThatAVersionHasNoVerdictYet(t *testing.T) {
	c := &centre{have: map[string]string{}}
	a := newAgent(t, c, Job{Name: "j", MySQL: &MySQL{Database: "x"}, Every: time.Hour})
	now := time.Now()
	a.now = func() time.Time { return now }
	put(t, filepath.Join(a.config.State, "j", spoolName, "j "+now.In(term.ArchiveTime).Format("2006-01-02 150405"), "database.sql"), "rows")

	for _, c.decision = range []string{"received", registered} {
		if err := a.Once(t.Context()); err != nil {
			t.Fatal(err)
		}
		if s, err := a.config.Statuses(now); err != nil || s[0].Unjudged != (c.decision != registered) {
			t.Errorf("status of a version that is %s: %+v, %v", c.decision, s, err)
		}
	}
}

func TestTwoAgentsWithOneJobNameDiffer(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: registered}
	for range 2 {
		folder := t.TempDir()
		put(t, filepath.Join(folder, "Monday", "a.txt"), "a")
		put(t, filepath.Join(folder, "Tuesday", "a.txt"), "b")
		if err := newAgent(t, c, Job{Name: "j", Folder: folder, Series: "db", Every: time.Minute}).Once(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if got := c.agents; len(got) != 4 || got[0] != got[1] || got[2] != got[3] || got[0] == got[2] {
		t.Errorf("the versions name the agents %q; want one name for each agent", got)
	}
}
