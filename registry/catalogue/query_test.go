package catalogue

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/registry/registrypb"
)

// A page is read in order through an index: no list may look at, or sort, all records.
func TestListsReadInOrder(t *testing.T) {
	src := newRecords("一", "二", "三")
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	catchUp(t, c, src, 3)
	var tx *sql.Tx
	err := c.db.Use(func(conn *CheckedConn) (err error) {
		tx, err = conn.Writer.Begin()
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer tx.Rollback() //nolint:errcheck // nothing was written
	for _, tt := range []struct {
		give  Filter
		index string
	}{
		{Filter{}, "INTEGER PRIMARY KEY"}, {Filter{BeforeSeq: 2, Since: 1}, "INTEGER PRIMARY KEY"},
		{Filter{Text: "一"}, "VIRTUAL TABLE INDEX"}, {Filter{Text: "一", Authorities: []string{"330102", "330105"}}, "VIRTUAL TABLE INDEX"},
		{Filter{Authorities: []string{"330102"}}, "record_authority"}, {Filter{Authorities: []string{"330102", "330105"}}, "record_authority"},
		{Filter{Registrant: "330102/rsj"}, "record_registrant"}, {Filter{Class: "STANDARD"}, "record_class"}, {Filter{Ended: Cancelled}, "record_ended"},
	} {
		f := tt.give
		q, err := f.query(t.Context(), tx, 3)
		if err != nil {
			t.Fatal(err)
		}
		rows, err := tx.Query("EXPLAIN QUERY PLAN "+q.text, q.args...)
		if err != nil {
			t.Fatal(err)
		}
		var plan []string
		for rows.Next() {
			var id, parent, unused int
			var detail string
			if err := rows.Scan(&id, &parent, &unused, &detail); err != nil {
				t.Fatal(err)
			}
			plan = append(plan, detail)
		}
		if err := rows.Close(); err != nil {
			t.Fatal(err)
		}
		if all := strings.Join(plan, "\n"); strings.Contains(all, "TEMP B-TREE") || strings.Contains(all, "SCAN record") || !strings.Contains(all, tt.index) {
			t.Errorf("%+v is not read in order through %s:\n%s", f, tt.index, all)
		}
	}
}

func TestGroups(t *testing.T) {
	src := newRecords("一", "二", "三", "四")
	for i, r := range src.all {
		r.SealedCase = [][]byte{[]byte("办件-1"), nil, []byte("办件-1"), []byte("办件-2")}[i]
	}
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{
		Unseal: func(r *registrypb.Record) (Details, bool) {
			return Details{Batch: []string{"甲", "甲", "", "乙"}[r.GetSeq()], Form: []string{"case", "folder", "case", "case"}[r.GetSeq()]}, r.GetSeq() != 3 // another centre's
		},
		Case: func(r *registrypb.Record) string { return string(r.GetSealedCase()) },
	})
	catchUp(t, c, src, 4)
	for _, again := range []bool{false, true} {
		if again {
			if err := c.reset(); err != nil {
				t.Fatal(err)
			}
			catchUp(t, c, src, 4)
		}
		for _, tt := range []struct {
			give Filter
			want string
		}{
			{Filter{Case: "办件-1"}, "[2 0]"}, {Filter{Case: "办件-2"}, "[3]"}, {Filter{Case: "甲"}, "[]"}, {Filter{Batch: "甲"}, "[1 0]"}, {Filter{Batch: "乙"}, "[]"},
			{Filter{Case: "办件-1", Batch: "甲"}, "[0]"}, {Filter{Case: "办件-1", Authorities: []string{"330102"}, BeforeSeq: 2}, "[0]"}, {Filter{Batch: "甲", Limit: 1}, "[1]"}, {Filter{Form: "case"}, "[2 0]"},
		} {
			if got := seqs(t, c, tt.give); got != tt.want {
				t.Errorf("List(%+v) = %s; want %s", tt.give, got, tt.want)
			}
		}
	}
}
