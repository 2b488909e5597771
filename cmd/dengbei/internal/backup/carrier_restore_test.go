package backup

import (
	"errors"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
)

func TestOnlyTheBagDeclarationIsWrittenWithoutItsBlob(t *testing.T) {
	const declaration = "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"
	repo, _ := chunktest.NewRepository(t, repository.Options{})
	for text, want := range map[string]error{declaration: nil, "正文": repository.ErrNoBlob} {
		n := &repository.Node{Type: repository.TypeFile, SizeBytes: uint64(len(text)), Content: []repository.ID{repository.IDOf(digest.Of([]byte(text)))}}
		var got strings.Builder
		if err := dumpBagFile(t.Context(), repo, n, &got); !errors.Is(err, want) || err == nil && got.String() != text {
			t.Errorf("dumpBagFile(%q) writes %q, %v; want the error %v", text, got.String(), err, want)
		}
	}
}
