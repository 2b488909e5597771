package migration

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/alarm"
	"dengbei/registry/catalogue"
)

// The files as the releases wrote them.
const (
	setupOf02   = `{"archive":"馆","officers":[{"account":"a","link":"L","share":"SECRET"},{"account":"b","collected":true}],"escrowed":true}`
	setupOf03   = `{"archive":"馆","officers":[{"account":"a","link":"L"}],"escrowed":true}`
	volumesOf04 = `{"volumes":{"b":{"id":"2"}},"repositories":{"r":{"volume":"b"}},"given_up":["1"]}`
	volumesOf05 = `{"volumes":{},"repositories":{},"given_up":["1"],"abandoned":[{"id":"1","name":"a","at":"2026-01-02T03:04:05Z","repositories":["r"]}]}`

	indexOf04 = `
CREATE TABLE progress AS SELECT 7 commits;
CREATE TABLE record AS SELECT 5 seq, '330000-2026-5' number;
CREATE TABLE scanned AS SELECT ((1 << 38) - 1 - 5) << 24 | 1 id, 0 waiting;
CREATE TABLE scan (id INTEGER, sha256 TEXT, place INTEGER, json BLOB, PRIMARY KEY (id, sha256, place));
INSERT INTO scan SELECT id, 'ab', 0, CAST('{"Index":0,"Lines":["海塘"]}' AS BLOB) FROM scanned;
INSERT INTO scan SELECT id, 'ab', 1, CAST('{"Index":1,"Lines":["水闸"]}' AS BLOB) FROM scanned;
INSERT INTO scan SELECT id, 'cd', 0, CAST('{"Index":0,"Lines":["河道"]}' AS BLOB) FROM scanned;
`
)

type directory struct {
	*testing.T
	cfg    config.Config
	alarms alarm.Board
}

func newDirectory(t *testing.T, files map[string]string) *directory {
	d := &directory{T: t, cfg: config.Config{DataDir: t.TempDir()}}
	for name, content := range files {
		d.write(name, content)
	}
	return d
}

func (d *directory) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *directory) write(name, content string) {
	d.Helper()
	d.must(datadir.WriteFile(d.cfg.Path(name), []byte(content)))
}

// files returns the content of each file.
func (d *directory) files() map[string]string {
	d.Helper()
	all := map[string]string{}
	d.must(datadir.Walk(d.cfg.DataDir, func(name string, _ datadir.Declaration) error {
		content, err := os.ReadFile(d.cfg.Path(name))
		all[name] = string(content)
		return err
	}))
	return all
}

func (d *directory) start() error {
	log := slog.New(slog.DiscardHandler)
	return Run(d.cfg, log, incident.NewReporter(log, &d.alarms))
}

func (d *directory) wantFormat(want uint) {
	d.Helper()
	if got, err := datadir.LoadFormat(d.cfg); got != want || err != nil {
		d.Errorf("format %d, %v; want %d", got, err, want)
	}
}

// inIndex runs f on the item index, which open makes or finds.
func (d *directory) inIndex(open func(string) (*catalogue.CheckedFile, error), f func(*sql.DB) error) {
	d.Helper()
	d.must(os.MkdirAll(datadir.ItemIndex.Path(d.cfg), 0o700))
	file, err := open(datadir.ItemIndex.Path(d.cfg, "index.db"))
	d.must(err)
	defer file.Close()
	db, err := file.Connect("journal_mode(WAL)")
	d.must(err)
	d.must(errors.Join(f(db), db.Close()))
}

func (d *directory) writeIndex(statements string) {
	d.Helper()
	d.inIndex(catalogue.CreateChecked, func(db *sql.DB) error {
		_, err := db.Exec(statements)
		return err
	})
}

func (d *directory) wantPagesMoved() {
	d.Helper()
	var lines []string
	for _, file := range []string{"ab", "cd"} {
		for _, page := range scantext.NewStore(datadir.RecognisedText.Path(d.cfg)).Pages("330000-2026-5", file) {
			lines = append(lines, fmt.Sprint(file, page.Lines))
		}
	}
	if want := []string{"ab[海塘]", "ab[水闸]", "cd[河道]"}; !slices.Equal(lines, want) {
		d.Errorf("the store has %q; want %q", lines, want)
	}

	for name, content := range d.files() {
		if strings.HasPrefix(name, "items/") && strings.Contains(content, "海塘") {
			d.Errorf("%s still has the text", name)
		}
	}

	var read, unsaved int
	d.inIndex(catalogue.OpenChecked, func(db *sql.DB) error {
		return db.QueryRow("SELECT (SELECT count(*) FROM read_file), (SELECT count(*) FROM unsaved)").Scan(&read, &unsaved)
	})
	if read != 2 || unsaved != 1 {
		d.Errorf("%d files count as read, and %d items wait for a backup; want 2 and 1", read, unsaved)
	}
}

func TestDirectoriesOfEachRelease(t *testing.T) {
	for _, tt := range []struct {
		release string
		files   map[string]string
		index   string
		changed []string
	}{
		{release: "none"},
		{release: "0.1", files: map[string]string{"accounts.json": "[]"}},
		{"0.2", map[string]string{"setup.json": setupOf02, "volumes.json": volumesOf04}, "", []string{"setup.json", "volumes.json"}},
		{"0.3", map[string]string{"setup.json": setupOf03, "shares.json": `{"centre":{"holders":[{"share":"S"}]}}`}, "CREATE TABLE item (id)", nil},
		{"0.4", map[string]string{"volumes.json": volumesOf04}, indexOf04, []string{"items/index.db", "volumes.json"}},
		{"0.5", map[string]string{"volumes.json": volumesOf05}, "CREATE TABLE item (id)", nil},
		{"0.6", map[string]string{"orders/guard-wanted": "?", "orders/guard.json": "{}"}, "", []string{"orders/guard-wanted"}},
	} {
		t.Run(tt.release, func(t *testing.T) {
			d := newDirectory(t, tt.files)
			if tt.index != "" {
				d.writeIndex(tt.index)
			}
			before := d.files()
			d.must(d.start())
			d.wantFormat(datadir.NewestFormat)

			after := d.files()
			for name, content := range before {
				if changed := after[name] != content; changed != slices.Contains(tt.changed, name) {
					t.Errorf("%s has changed: %t", name, changed)
				}
			}

			d.must(os.Remove(datadir.Format.Path(d.cfg))) // the power failed before it was written
			d.must(d.start())
			if !maps.Equal(d.files(), after) || len(d.alarms.Incidents()) > 0 {
				t.Errorf("repeating the steps has changed a file, or raised %v", d.alarms.Incidents())
			}
		})
	}
}

func TestASetupOfRelease02LosesOnlyItsShares(t *testing.T) {
	d := newDirectory(t, map[string]string{"setup.json": setupOf02})
	d.must(d.start())
	got := d.files()["setup.json"]
	if want := `{"archive":"馆","officers":[{"account":"a","link":"L"},{"account":"b"}],` + "\n"; !strings.HasPrefix(got, want) {
		t.Errorf("setup.json is %s; want %s", got, want)
	}
}

func TestOnlyUndatedVolumesAreDated(t *testing.T) {
	d := newDirectory(t, map[string]string{"volumes.json": strings.Replace(volumesOf05, `["1"]`, `["1","2"]`, 1)})
	began := time.Now()
	d.must(d.start())

	type volume struct {
		ID, Name     string
		At           time.Time
		Repositories []string
		Unknown      bool
	}
	var got struct{ Abandoned []volume }
	_, err := durable.JSONFile[struct{ Abandoned []volume }]{Path: datadir.Volumes.Path(d.cfg), Checksum: true}.Load(&got)
	if err != nil || len(got.Abandoned) != 2 {
		t.Fatalf("%+v, %v; want two volumes", got, err)
	}
	if v := got.Abandoned[0]; v.Name != "a" || v.At.Year() != 2026 || v.Unknown || len(v.Repositories) != 1 {
		t.Errorf("the dated volume has become %+v", v)
	}
	if v := got.Abandoned[1]; v.ID != "2" || v.Name != "2" || v.At.Before(began) || !v.Unknown {
		t.Errorf("the other is %+v; want it given up now, with any repository", v)
	}
}

func TestAFailedStepLosesNothing(t *testing.T) {
	d := newDirectory(t, map[string]string{"text/330000-2026-5/cd/in the way": ""}) // of the second file
	d.writeIndex(indexOf04)
	if said := fmt.Sprint(d.start()); !strings.Contains(said, "无法升级") || !strings.Contains(said, "cannot be brought to data format 3") {
		t.Errorf("the start says %s; want a refusal in both languages", said)
	}
	d.wantFormat(0)

	d.must(os.RemoveAll(d.cfg.Path("text/330000-2026-5/cd")))
	d.must(d.start())
	d.wantPagesMoved()
}

func TestAStepStaysDueForADamagedFile(t *testing.T) {
	d := newDirectory(t, map[string]string{"volumes.json": "{"})
	d.writeIndex(indexOf04)
	d.must(d.start())
	d.wantFormat(1)
	d.wantPagesMoved()

	d.write("volumes.json", volumesOf04) // from a copy
	d.must(d.start())
	d.wantFormat(datadir.NewestFormat)
	if !strings.Contains(d.files()["volumes.json"], "abandoned") {
		t.Error("the file that was put back was not migrated")
	}
}

func TestADamagedIndexStopsNoStart(t *testing.T) {
	d := newDirectory(t, nil)
	d.writeIndex(indexOf04)
	d.write("items/index.db", strings.Replace(d.files()["items/index.db"], "水闸", "水库", 1))
	d.must(d.start())
	if _, err := os.Stat(datadir.RecognisedText.Path(d.cfg)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("text was copied from a damaged page: %v", err)
	}
}

func TestStepsRunOnce(t *testing.T) {
	d := newDirectory(t, nil)
	d.must(d.start())
	d.write("volumes.json", volumesOf04)
	d.must(d.start())
	if got := d.files()["volumes.json"]; got != volumesOf04 {
		t.Errorf("a second start has rewritten the file: %s", got)
	}
}

func TestADamagedNumberIsWrittenAgain(t *testing.T) {
	d := newDirectory(t, map[string]string{"volumes.json": volumesOf04})
	d.must(datadir.SaveFormat(d.cfg, datadir.NewestFormat))
	sound := d.files()["format.json"]
	flipped := []byte(sound)
	flipped[bytes.IndexByte(flipped, ':')+1] ^= 1 // another digit
	d.write("format.json", string(flipped))

	d.must(datadir.CheckFormat(d.cfg))
	d.must(d.start())
	alarms := d.alarms.Incidents()
	if files := d.files(); files["format.json"] != sound || files["volumes.json"] == volumesOf04 {
		t.Errorf("the files are %q; want the steps taken and the number back", files)
	}
	if len(alarms) != 1 || alarms[0].Kind != alarm.Healed || !strings.Contains(alarms[0].Text, filepath.Base(datadir.Format.Path(d.cfg))) {
		t.Errorf("alarms %v; want one that names the file", alarms)
	}
}
