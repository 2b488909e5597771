//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestWindowsClient does an office's work with the Windows build, under Wine and against a real node.
func TestWindowsClient(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" || runtime.GOARCH != "amd64" {
		t.Skipf("starts a node and Wine: set %s=1 on amd64 to run it", network.EnvRun)
	}
	needs(t, "wine")
	w := startWine(t)
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246}})
	c, work := n.Centres[0], t.TempDir()
	credential := n.Path("registrants", c.Code)
	unit := func(args ...string) []string {
		return append(args, "--node", c.Config.Peer.Listen, "--credential", w.path(credential), "--json")
	}
	files := map[string]string{"正文.txt": "予以登记\r\n", "附件 一/身份证明（复印件）.txt": "已核对\n", "附件 一/𠮷祥/扫描件.bin": string(content("scan", 3<<20))}
	folder := lay(t, files)
	c.AddOfficer(t, "archivist", identity.Custodian, n.Path("archivist"))
	restore := func(t *testing.T, number string) (bag string) {
		target := filepath.Join(t.TempDir(), "恢复")
		var use struct{ ID string }
		out, _ := w.run(t, 0, unit("use", "request", number, "--purpose", "补办证明")...)
		must(t, json.Unmarshal([]byte(out), &use))
		must(t, n.CLI(t.Context(), nil, "use", "approve", use.ID, "--node", c.Config.Peer.Listen, "--credential", n.Path("archivist")))
		w.run(t, 0, unit("restore", "--use", use.ID, "--target", w.path(target), "--policy", w.path(work, "policy.txt"))...)
		return filepath.Join(target, number)
	}
	w.run(t, 0, unit("policy", "get", "-o", w.path(work, "policy.txt"))...)

	t.Run("SubmitRestoreVerify", func(t *testing.T) {
		var submitted submitOutput
		out, _ := w.run(t, 0, unit("submit", w.path(folder), "--wait", "published")...)
		must(t, json.Unmarshal([]byte(out), &submitted))
		target := restore(t, submitted.number(t))
		if got := filesBelow(t, target, "data"); !maps.Equal(got, files) {
			t.Errorf("restored %q; want the same files as %q", slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(files)))
		}
		w.run(t, 0, unit("certificate", "get", submitted.number(t), "-o", w.path(work, "证书.txt"))...)
		verify := []string{"certificate", "verify", w.path(work, "证书.txt"), "--policy", w.path(work, "policy.txt"), "--files", w.path(target)}
		w.run(t, 0, verify...)
		must(t, os.WriteFile(filepath.Join(target, "data", "正文.txt"), []byte("不予登记\r\n"), 0o644))
		w.run(t, 1, verify...)
	})
	t.Run("NamesThatWindowsRefuses", func(t *testing.T) {
		odd := map[string]string{"问?.txt": "1", "时间 10:30.txt": "2", "A.txt": "3", "a.txt": "4", "NUL": "5", "末尾.": "6"}
		var submitted submitOutput
		must(t, n.CLI(t.Context(), &submitted, "submit", lay(t, odd), "--wait", "published", "--node", c.Config.Peer.Listen, "--credential", credential))
		target := restore(t, submitted.number(t))
		if got := filesBelow(t, target, "data"); !slices.Equal(slices.Sorted(maps.Values(got)), slices.Sorted(maps.Values(odd))) {
			t.Errorf("restored %q; want every file of %q under some name", got, odd)
		}
	})
	t.Run("PackAndAgent", func(t *testing.T) {
		outgoing := filepath.Join(work, "待移交")
		must(t, os.Mkdir(outgoing, 0o755))
		w.run(t, 0, "pack", w.path(lay(t, map[string]string{"通知.txt": "关于登记备份的通知"})), "--unit", "市民政局", "-o", w.path(outgoing, "移交包"))
		must(t, os.Remove(filepath.Join(outgoing, "移交包-表格.html"))) // the forms for printing
		config := fmt.Sprintf("\ufeffnode: %s\r\ncredential: %s\r\nstate: 状态\r\njobs:\r\n  - name: 收文\r\n    folder: %s\r\n    marker: bagit.txt\r\n",
			c.Config.Peer.Listen, w.path(credential), w.path(outgoing))
		must(t, os.WriteFile(filepath.Join(work, "agent.yaml"), []byte(config), 0o644))
		w.run(t, 0, "agent", "run", "--once", "--config", w.path(work, "agent.yaml"))
		if receipts, err := filepath.Glob(filepath.Join(work, "状态", "收文", "deliveries", "*", "receipt.json")); len(receipts) != 1 {
			t.Errorf("the agent has the receipts %q, %v; want one", receipts, err)
		}
	})
	t.Run("Service", func(t *testing.T) { w.agentService(t, c.Config.Peer.Listen, credential) })
	for _, pkg := range []string{"./cmd/dengbei/agent", "./cmd/dengbei/internal/acl", "./node/recipient"} {
		t.Run(filepath.Base(pkg), func(t *testing.T) { w.packageTests(t, pkg) })
	}
	t.Run("Refusals", func(t *testing.T) {
		for _, args := range [][]string{{"node", "run", "--config", "node.yaml"}, {"start"}} {
			if _, said := w.run(t, 1, args...); !strings.Contains(said, "runs on Linux only") {
				t.Errorf("%s says %q", args, said)
			}
		}
		if help, _ := w.run(t, 0, "--help"); !strings.Contains(help, "submit") {
			t.Errorf("the help is %q", help)
		}
		must(t, os.Chmod(filepath.Join(credential, "client.key"), 0o644)) // which Wine shows as a right of Everyone
		if _, said := w.run(t, 3, unit("submission", "list")...); !strings.Contains(said, "icacls") {
			t.Errorf("with a key that all can read, the client says %q", said)
		}
	})
}

// submitOutput is what dengbei submit prints.
type submitOutput struct {
	Submissions []struct{ Submission struct{ Numbers []string } }
}

func (o submitOutput) number(t *testing.T) string {
	if len(o.Submissions) != 1 || len(o.Submissions[0].Submission.Numbers) != 1 {
		t.Fatalf("submit printed %+v; want one number", o)
	}
	return o.Submissions[0].Submission.Numbers[0]
}

// filesBelow returns the content of all files by their paths.
func filesBelow(t *testing.T, dir ...string) map[string]string {
	all, root := map[string]string{}, filepath.Join(dir...)
	must(t, fs.WalkDir(os.DirFS(root), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all[path] = textOf(t, filepath.Join(root, path))
		}
		return err
	}))
	return all
}
