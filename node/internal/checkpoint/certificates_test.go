package checkpoint

import (
	"testing"

	"dengbei/registry/registrypb"
)

func TestTitleWithoutKeysIsTheOpenOne(t *testing.T) {
	if title, files, size := TitleOf(nil, &registrypb.Record{Content: &registrypb.NewRecord{Title: "open", Sealed: []byte("sealed")}}); title != "open" || files != 0 || size != 0 {
		t.Errorf("titleOf without keys = %q, %d, %d; want the open title alone", title, files, size)
	}
}
