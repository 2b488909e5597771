package catalogue

import (
	"database/sql"
	"math/rand/v2"
	"testing"
)

// Pairs and labels make searching quicker, and find nothing else than single characters do.
func TestPairsFindTheSame(t *testing.T) {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	r, signs := rand.New(rand.NewPCG(1, 2)), []rune("杭杭州州市〇，1a")
	text := func(n int) (s string) {
		for range n {
			s += string(signs[r.IntN(len(signs))])
		}
		return s
	}
	_, err = db.Exec("CREATE VIRTUAL TABLE w USING fts5 (single, paired)")
	for i := 0; i < 300 && err == nil; i++ {
		title := text(8)
		_, err = db.Exec("INSERT INTO w VALUES (?, ?)", segment(title), indexed(title, "a", "1"))
	}
	for i := 0; i < 300 && err == nil; i++ {
		var want, got int
		word := "州" + text(i%4)
		err = db.QueryRow("SELECT (SELECT count(*) FROM w WHERE single MATCH ?), (SELECT count(*) FROM w WHERE paired MATCH ?)",
			`"`+segment(word)+`"`, query(word)+Filter{Registrant: "a"}.labels()).Scan(&want, &got)
		if got != want {
			t.Errorf("%s is found in %d titles, and stands in %d", word, got, want)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}
