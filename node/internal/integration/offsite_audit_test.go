package integration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// An audit stands in the history of the records that the copy has, and of no other.
func TestAuditSpeaksOfWhatTheCopyHas(t *testing.T) {
	t.Parallel()
	o, h, _ := servicetest.NewScrubbed(t, "one")
	o.Receipt(t, h)
	o.Backup(t, []byte("two")) // which nobody else has yet
	if _, err := o.Docs.PutBytes(fixture.Owned, o.Chain[1]); err != nil {
		t.Fatal(err)
	}
	o.WithoutManifest(t, h)
	if err := o.Offsite.AuditRound(t.Context(), time.Now(), []byte("seed")); !errors.Is(err, rpc.ErrLost) { // which keeps no other from being audited
		t.Errorf("auditRound = %v; want to hear of the repository without a manifest", err)
	}
	noted, err := filepath.Glob(filepath.Join(o.Config.Path("events"), "*"))
	if err != nil || len(noted) != 1 {
		t.Fatalf("events %v, %v; want one", noted, err)
	}
	b, err := os.ReadFile(noted[0])
	if err != nil {
		t.Fatal(err)
	}
	var e registrypb.Event
	if err := proto.Unmarshal(b, &e); err != nil {
		t.Fatal(err)
	}
	if e.GetKind() != string(life.Audited) || e.GetManifestSequence() != 1 {
		t.Errorf("event %s up to backup %d; want %s up to 1, which the holder has", e.GetKind(), e.GetManifestSequence(), life.Audited)
	}
}
