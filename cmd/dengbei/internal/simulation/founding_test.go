//go:build e2e && linux

package simulation

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"dengbei/deploy/e2e/network"
)

type position struct{ longitude, latitude float64 }

var positions = map[string]position{
	province: {120.153, 30.267}, hangzhou: {120.209, 30.246}, shaoxing: {120.582, 29.997}, ningbo: {121.622, 29.860},
	county: {121.266, 30.170}, district: {121.555, 29.887}, wenzhou: {120.699, 27.994},
}

// ownLoopback returns an address that only this process uses. On a shared one, another history could take the port of a node that is off.
func ownLoopback() string {
	pid := os.Getpid()
	return netip.AddrFrom4([4]byte{127, 1 + byte(pid>>16), byte(pid >> 8), byte(pid)}).String()
}

// spec describes the centre with an index in model.centres.
func (w *world) spec(index int, code string) network.Spec {
	must(os.MkdirAll(w.temporaryFolder(code), 0o700))
	return network.Spec{
		Code: code, Voter: index < w.layout.voters, Majority: true, Bare: true, Host: ownLoopback(),
		Longitude: positions[code].longitude, Latitude: positions[code].latitude,
		Env: []string{fmt.Sprint(envSlot, "=", index+1), "GOMAXPROCS=1", "GOGC=300", "TMPDIR=" + w.temporaryFolder(code)},
		More: "accounts: {idle: 2h, session: 24h, password_age: 8760h}\n" +
			fmt.Sprintf("proxy: %q\n", w.router.proxyFor(code)) +
			fmt.Sprintf("carriers: {folders: [%q]}\n", filepath.Join(w.dir, "media")) +
			fmt.Sprintf("import: {folders: [%q]}\n", filepath.Join(w.dir, "nas")),
	}
}

// found starts the network, on the same day in every replay.
func (w *world) found() {
	clock.step(time.Date(2031, time.March, 3, 9, 0, 0, 0, beijing).Sub(today()))
	w.startNodes()

	for range 2 {
		key := w.path("officer-key")
		_, err := w.command("", "escrow", "officer-key", "-o", key)
		must(err)
		w.shareKeys = append(w.shareKeys, key)
	}
	for _, c := range w.net.Centres {
		w.addCentre(c)
	}
	w.ca = w.centres[0]
	w.splitCA()

	w.newUnit(w.centre(county))
	for _, owner := range w.owners() {
		for _, code := range foundingCodes {
			if holder := w.centre(code); holder != nil && holder != owner && len(owner.partners) < wantedHolders {
				w.agree(owner, holder)
			}
		}
		w.newUnit(owner)
	}
	w.fetchPolicy()
}

func (w *world) startNodes() {
	self, err := os.Executable()
	must(err)
	w.dir, err = os.MkdirTemp("", "dengbei-years-")
	must(err)
	for _, name := range []string{"office", "nas"} {
		must(os.Mkdir(filepath.Join(w.dir, name), 0o700))
	}
	w.bucket, w.packs = newBucketServer(filepath.Join(w.dir, "volumes")), map[string][]string{}
	w.decoder = network.NewDecoder(w.ctx, filepath.Join(w.dir, "office"))

	var specs []network.Spec
	for i, code := range w.layout.codes {
		specs = append(specs, w.spec(i, code))
	}
	w.net, err = network.Open(w.ctx, network.Programs{Dengbei: self}, specs, w.dir)
	must(err)
	w.liftGuards(w.net.Centres...)
}

func (w *world) fetchPolicy() {
	w.awaitQuiet()
	w.policy = w.path("policy")
	w.ca.registrar.do("policy get", "-o", w.policy)
}
