package itemlist

import (
	"bytes"
	"testing"

	"dengbei/registry/item"
)

func TestALineWithItsContainerIsProvedAsItIsAndWarns(t *testing.T) {
	it := &item.Item{Title: "甲", Files: []item.File{{Path: "甲.txt", Container: "1.zip"}}}
	var list bytes.Buffer
	if err := item.Write(&list, it); err != nil {
		t.Fatal(err)
	}
	e := &Entry{Item: it, line: bytes.TrimSpace(list.Bytes())}
	if !bytes.Equal(item.Proved(e.line), e.line) || !e.ProofNamesContainer() {
		t.Errorf("%s is proved as %s, with a warning: %t", e.line, item.Proved(e.line), e.ProofNamesContainer())
	}
}
