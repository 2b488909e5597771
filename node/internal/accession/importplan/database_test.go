package importplan

import (
	"bytes"
	"database/sql"
	"os"
	"path/filepath"
	"testing"
)

func twoItems(t *testing.T) *holdings {
	return newHoldings(t, "档号,题名\nA1-1,first title\nA1-2,second title\n", "A1-1/1.jpg", "A1-2/1.jpg")
}

var twoWaiting = []string{"first title: A1-1/1.jpg", "second title: A1-2/1.jpg"}

func TestADamagedPlanGivesNoWrongTitle(t *testing.T) {
	h := twoItems(t)
	h.must(h.plan().Close())
	content, err := os.ReadFile(h.file)
	h.must(err)
	content[bytes.Index(content, []byte("second title"))] ^= 1
	h.must(os.WriteFile(h.file, content, 0o600))

	p, err := Open(h.file)
	h.must(err)
	if items, err := p.Next(nil); err == nil || p.Damage() == nil {
		t.Errorf("Next = %d items, %v, with the damage %v; want both errors", len(items), err, p.Damage())
	}
	h.must(p.Close())

	h.want(h.plan(), twoWaiting, nil)
}

func TestAPlanWithoutChecksumsIsUsed(t *testing.T) {
	h := twoItems(t)
	h.must(h.plan().Close())

	// Release 0.4 wrote the same tables into a plain SQLite file.
	released := filepath.Join(t.TempDir(), "plan.db")
	db, err := sql.Open("sqlite", released)
	h.must(err)
	db.SetMaxOpenConns(1)
	_, err = db.Exec(schema+walkIndexes+lastIndexes+"ATTACH ? AS built", h.file)
	h.must(err)
	for _, table := range []string{"summary", "sheet", "batch", "unplaced", "record", "item", "content", "problem"} {
		_, err := db.Exec("INSERT INTO main." + table + " SELECT * FROM built." + table)
		h.must(err)
	}
	h.must(db.Close())
	h.must(os.Rename(released, h.file))

	p, err := Open(h.file)
	h.must(err)
	defer p.Close()
	h.want(p, twoWaiting, nil)

	h.must(p.Settle([]Outcome{{Key: h.records(p)[0][0].Key, State: Done, Record: "R1"}}))
	h.want(p, twoWaiting[1:], nil)
	h.wantErased("first title")
}

func TestAKillDuringAWriteIsNoDamage(t *testing.T) {
	h := twoItems(t)
	p := h.plan()
	killed := filepath.Join(t.TempDir(), "copy")
	h.must(write(p.db, func(w *writer) error {
		// More than the cache holds, so that the file is changed before the commit.
		h.must(w.exec("UPDATE content SET list = zeroblob(2000000)"))
		return os.CopyFS(killed, os.DirFS(filepath.Dir(h.file)))
	}))
	_, err := os.Stat(filepath.Join(killed, "plan.db-journal"))
	h.must(err)

	p, err = Open(filepath.Join(killed, "plan.db"))
	h.must(err)
	defer p.Close()
	h.want(p, twoWaiting, nil)
}
