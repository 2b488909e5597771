package item

import (
	"errors"
	"os"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
)

func TestEachServedItemHasAFolderAndAProof(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	w := &folder{ctx: t.Context(), root: root, several: true}
	for _, id := range []string{"330102-2026-000007-5-0001", "330102-2026-000007-5-0002"} {
		err := errors.Join(w.Item(&nodepb.ItemStart{Item: &nodepb.Item{Id: id}, Proof: []byte(id)}),
			w.File("a.txt", &nodepb.ItemFile{Sha256: digest.Of([]byte(id)).Hex()}, strings.NewReader(id)))
		for _, name := range []string{id + ".item-proof", id + "/a.txt"} {
			if got, unread := root.ReadFile(name); err != nil || string(got) != id {
				t.Errorf("%s = %q, %v, %v; want %s", name, got, err, unread, id)
			}
		}
	}
}
