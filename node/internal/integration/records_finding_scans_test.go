package integration

import (
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
)

func TestTheScanOfARepeatedImportIsFoundInForce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 1, nil)
	h.awaitLists()
	h.scanNewest(true, "sharp")
	h.repeatImport()

	_, err := h.FileLists.Some(t.Context(), time.Now())
	must(t, err)
	r, err := h.RecordsServer().Find(h.ctx, &nodepb.FindRecordsRequest{Digest: digest.Of([]byte("sharp")).String()})
	if err != nil || len(r.GetFound()) != 1 {
		t.Fatalf("Find = %v, %v; want one record", r, err)
	}
	wantEqual(t, "the standing of the scan", r.GetFound()[0].GetStanding().GetKind(), "in_force")
}
