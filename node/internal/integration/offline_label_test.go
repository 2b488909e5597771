package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
)

func TestLabelOfADiscHasTheSizeOfItsImage(t *testing.T) {
	if _, err := exec.LookPath("xorriso"); err != nil {
		t.Skipf("NOT CHECKED: %v", err)
	}
	t.Parallel()
	v := newVault(t)
	v.RegisteredRecords(t, "one")
	v.ListItems(t)
	v.Certify(t)
	req := v.request("a")
	req.Medium, req.Place = "bd25", "三号库房"
	run := v.await(v.Write(v.ctx, req))
	if len(run.GetMedia()) != 1 {
		t.Fatal(run)
	}
	image := filepath.Join(v.dir, run.GetMedia()[0]+".iso")
	info, err := os.Stat(image)
	fixture.Must(t, err)
	fixture.Must(t, os.Remove(image)) // as after burning
	labels, err := v.Print(v.ctx, &nodepb.PrintSetRequest{Set: "a"})
	if want := fmt.Sprintf(" · %.1f MB · ", float64(info.Size())/1e6); err != nil || !strings.Contains(string(labels.GetData()), want) {
		t.Errorf("%v; want %q on the label:\n%s", err, want, labels.GetData())
	}
	v.Catalogued(t)
	safety, err := v.Offsite.Safety(v.ctx)
	if sets := safety.GetSets(); err != nil || len(sets) != 1 || sets[0].GetSite() != "三号库房" || sets[0].GetObstacle() != "unsound" {
		t.Errorf("sets %v, %v; want one that does not count before it is read back", sets, err)
	}
	v.fill("b", 0)
	if safety, err = v.Offsite.Safety(v.ctx); err != nil || safety.GetSets()[1].GetObstacle() != "" || safety.GetSets()[1].GetCheckedAtMillis() == 0 {
		t.Errorf("sets %v, %v; want a drive that was read back to count", safety.GetSets(), err)
	}
}
