package integration

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/registry/papers/plan"
)

func example() *plan.Plan {
	day := time.Date(2026, 11, 1, 2, 0, 0, 0, time.UTC)
	return &plan.Plan{
		Network: "zj", Origin: "zj.example/log", CA: strings.Repeat("0a1b2c3d", 8), Centre: "330102", Name: "浙江省杭州市上城区", Server: "330102-4", AsOf: day,
		Contacts: []string{"值班室 0571-00000000", "馆长"}, Shares: []string{"1号份额：馆长", "2号份额：保管部主任"}, Notes: []string{"备用机在2号楼机房"}, Changed: day,
		Escrow: &plan.Escrow{Split: 2, Threshold: 2, Shares: 3, Made: day},
		Peers: []plan.Peer{{Code: "330000", Name: "浙江省", Address: "192.0.2.10:7400", CA: true, Voter: true, Holds: true},
			{Code: "330200", Name: "浙江省宁波市", Address: "192.0.2.30:7400", Holds: true}},
		Copies: []plan.Copy{
			{Repository: "330102-permanent-1", Class: "permanent", Priority: 1, Backups: 9, SizeBytes: 41_000_000_000,
				Holders: []plan.Holder{{Code: "330000", Backups: 9, At: day}, {Code: "330200", Backups: 7, At: day}}},
			{Repository: "330102-standard-1", Class: "standard", Priority: 5, Backups: 3, SizeBytes: 1_000_000},
		},
		Carriers:  []plan.Carrier{{Number: "K-2026-001", Repository: "330102-permanent-1", Set: "sealed", Place: "3号库房5柜"}},
		LastDrill: day,
	}
}

func TestPages(t *testing.T) {
	for name, p := range map[string]*plan.Plan{"plan": example(), "empty": {Centre: "330102", Sealed: true}} {
		for _, lang := range []string{"zh-CN", "en"} {
			var b bytes.Buffer
			if err := plan.Render(&b, p, lang, plan.Sheets()...); err != nil {
				t.Fatal(err)
			}
			golden := filepath.Join("testdata", "plan", name+"-"+lang+".html")
			if *update {
				if err := os.WriteFile(golden, b.Bytes(), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(b.Bytes(), want) {
				t.Errorf("the page differs from %s; go test ./registry/internal/integration -update writes it anew, look at it in a browser", golden)
			}
		}
	}
	if err := plan.Render(&bytes.Buffer{}, example(), "en", "poster"); err == nil {
		t.Error("a sheet that does not exist is rendered")
	}
}

func TestPlanSaysHowLongTheLineTakes(t *testing.T) {
	drilled := time.Date(2026, 11, 1, 2, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		sizeBytes uint64
		recovery  plan.Recovery
		want      string
	}{
		{0, plan.Recovery{}, "A terabyte takes over nine days"},
		{2e12, plan.Recovery{}, "about 19 days at 10 Mbit/s, or 45 hours at 100 Mbit/s. No drill has measured"},
		{3e9, plan.Recovery{Line: &plan.Line{BytesPerSecond: 2_500_000, Measured: drilled}}, "about 20 minutes, at the 20.0 Mbit/s that the drill of"},
		{1, plan.Recovery{}, "held/330102-*"},
	} {
		p := &plan.Plan{Centre: "330102", Copies: []plan.Copy{{SizeBytes: tt.sizeBytes}}, Recovery: tt.recovery}
		if got := strings.Join(p.Steps("en"), "\n"); !strings.Contains(got, tt.want) {
			t.Errorf("%d bytes: the steps lack %q:\n%s", tt.sizeBytes, tt.want, got)
		}
	}

	alone := &plan.Plan{Recovery: plan.Recovery{FromSet: true}}
	if got := strings.Join(alone.Steps("en"), "\n"); strings.Contains(got, "Mbit/s") {
		t.Errorf("a centre without a holder has no line to wait for:\n%s", got)
	}
}
