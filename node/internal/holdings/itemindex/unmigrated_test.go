package itemindex

import (
	"bytes"
	"os"
	"testing"

	"dengbei/registry/item"
)

func TestAnIndexWithPagesOfRelease04IsDeleted(t *testing.T) {
	const text = "no purge would find this"
	a := newArchive(t)
	seq := a.register(finance, item.Item{Files: a.file("a.tif", "海塘")})
	a.fill()
	a.must(a.update(t.Context(), func(w *writer) error {
		w.exec("CREATE TABLE scan (id INTEGER, sha256 TEXT, place INTEGER, json BLOB)")
		w.exec("INSERT INTO scan VALUES (?, 'ab', 0, ?)", keyOf(seq, 1), []byte(text))
		return nil
	}))
	a.must(a.Close())

	a.open()
	content, err := os.ReadFile(a.path())
	if a.must(err); bytes.Contains(content, []byte(text)) {
		t.Error("the index is in use with the pages")
	}
}
