//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// softHSM is a token with dengbei-signer before it.
type softHSM struct {
	t    *testing.T
	dir  string
	kill func()
}

const tokenPIN = "73196428"

func newSoftHSM(t *testing.T) *softHSM {
	needs(t, "softhsm2-util")
	needs(t, "pkcs11-tool")
	dir, err := os.MkdirTemp("", "hsm") // a socket's path must be short
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	h := &softHSM{t: t, dir: dir}
	must(t, errors.Join(os.Mkdir(h.path("tokens"), 0o700), os.WriteFile(h.path("conf"), []byte("directories.tokendir = "+h.path("tokens")+"\n"), 0o600)))
	h.run("go", "build", "-buildvcs=false", "-o", h.path("signer"), "dengbei/cmd/dengbei-signer")
	h.run("softhsm2-util", "--init-token", "--free", "--label", "archive", "--pin", tokenPIN, "--so-pin", "0"+tokenPIN)
	return h
}

func (h *softHSM) path(name string) string { return filepath.Join(h.dir, name) }

func (h *softHSM) command(program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(h.t.Context(), program, args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=1", "SOFTHSM2_CONF="+h.path("conf"))
	return cmd
}

func (h *softHSM) run(program string, args ...string) string {
	out, err := h.command(program, args...).CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s: %v\n%s", program, err, out)
	}
	return string(out)
}

const softHSMModule = "/usr/lib/softhsm/libsofthsm2.so"

func (h *softHSM) start(pin string) {
	must(h.t, os.WriteFile(h.path("pin"), []byte("\uFEFF"+pin+"\r\n"), 0o600))
	h.kill = serveUntilKilled(h.t, "unix", h.path("socket"),
		h.command(h.path("signer"), "--socket", h.path("socket"), "--module", softHSMModule, "--token", "archive", "--pin-file", h.path("pin")))
}

// serveUntilKilled starts a server, and waits until it listens.
func serveUntilKilled(t *testing.T, kind, address string, cmd *exec.Cmd) (kill func()) {
	must(t, cmd.Start())
	kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(kill)
	network.Until(t, 2*time.Minute, cmd.Path+" listens", func(context.Context) error {
		conn, err := net.Dial(kind, address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return kill
}

// holdsAlone waits until a centre's only authority key is one that was made in the token and cannot leave it, among so many keys there.
func (h *softHSM) holdsAlone(c *network.Centre, keys int) {
	network.Until(h.t, 2*time.Minute, "the token alone has the key", func(context.Context) error {
		files, _ := h.command("grep", "-rahoE", `(PRIVATE\+KEY\+[^+]*/authority|DEVICE\+dengbei[^+]*)`, c.Config.DataDir).Output()
		label, named := strings.CutPrefix(string(files), "DEVICE+")
		listed := h.run("pkcs11-tool", "--module", softHSMModule, "--pin", tokenPIN, "--list-objects", "--type", "privkey")
		if !named || !strings.Contains(listed, label) || strings.Count(listed, "always sensitive, never extractable, local") != keys {
			return fmt.Errorf("the data directory has %q, and the token %s", files, listed)
		}
		return nil
	})
}

// TestSigningDevice moves an authority's key into SoftHSM2, and keeps it there through a kill, a wrong PIN, a rotation and a recovery.
func TestSigningDevice(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Timing: "wan", Bare: true},
		{Code: "330102", Name: "上城区", Timing: "wan", Holders: []string{"330100"}},
		{Code: "330200", Name: "宁波市", Voter: true, Timing: "wan", Bare: true},
	})
	c, h := n.Centres[1], newSoftHSM(t)
	var all []*delivery
	submit := func(count int) *load {
		more := pack(t, n.Centres[1:2], fmt.Sprint("第", len(all), "批"), count)
		all = append(all, more...)
		return handIn(t.Context(), more, 4)
	}
	alarm := func(text string, want bool) {
		t.Helper()
		network.Until(t, time.Minute, fmt.Sprintf("alarm %q is %t", text, want), func(ctx context.Context) error {
			s, err := c.Status(ctx)
			if err == nil && strings.Contains(fmt.Sprint(s.GetAlarms()), text) != want {
				err = fmt.Errorf("alarms: %v", s.GetAlarms())
			}
			return err
		})
	}
	submit(1).wait(t)
	registered(t, n, time.Minute)
	h.start(tokenPIN)
	c.Stop(t)
	c.Configure(t, fmt.Sprintf("signer: {socket: %q, algorithms: [ed25519]}\n", h.path("socket")))
	c.Start(t)
	alarm("still a file", true)
	byTwo(t, n, c, "key rotate")
	h.holdsAlone(c, 1)

	busy := submit(30)
	for deadline := time.Now().Add(time.Minute); busy.acknowledged.Load() < 15 && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	h.kill()
	busy.wait(t)
	c.Kill(t)
	c.Start(t)
	submit(1).wait(t)
	alarm("the signer at", true)
	if _, err := c.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: all[len(all)-1].ID}); err == nil {
		t.Error("a record is registered without the device")
	}
	for _, pin := range []string{"wrong", tokenPIN} { // the right one would work, if a restart tried again
		h.start(pin)
		alarm("PIN is wrong", true)
		h.kill()
		alarm("the signer at", true)
	}
	must(t, os.Remove(h.path("pin.refused")))
	h.start(tokenPIN)
	alarm("signing device", false)

	busy = submit(10)
	byTwo(t, n, c, "key rotate")
	busy.wait(t)
	registered(t, n, 2*time.Minute)
	h.holdsAlone(c, 1)
	checkLog(t, n, all)
	awaitOffsite(t, all, 1)
	escrow := splitEscrow(t, n, c)
	c.Destroy(t)
	c.Replace(t, n.Centres[0])
	_, err := escrow.recover(t.Context(), n, c)
	must(t, err)
	c.AutoApprove(t)
	h.holdsAlone(c, 2) // only the lost disk named the other one
	submit(1).wait(t)
	registered(t, n, 2*time.Minute)
	checkLog(t, n, all)
	checkCertificates(t, n, all)
}
