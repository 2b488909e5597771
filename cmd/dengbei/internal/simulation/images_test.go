//go:build e2e && linux

package simulation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/config"
)

// image is a snapshot of a machine's disks.
type image struct {
	of            *centre
	data, volumes string
	passwords     map[*person]string // one may expire later
}

// takeImage copies the disks of a running node at one instant, as a hosting provider does.
func (w *world) takeImage(c *centre) image {
	m := image{of: c, data: w.path("image"), volumes: filepath.Join(w.bucket.dir, w.name("image")), passwords: map[*person]string{}}
	for _, p := range c.officers() {
		m.passwords[p] = p.password
	}
	must(os.MkdirAll(w.volumesOf(c), 0o700))

	c.whileFrozen(func() {
		w.copyDir(c.Config.DataDir, m.data)
		w.copyDir(w.volumesOf(c), m.volumes)
	})
	return m
}

func (c *centre) whileFrozen(f func()) {
	must(unix.Kill(c.PID(), unix.SIGSTOP))
	must(unix.Waitid(unix.P_PID, c.PID(), &unix.Siginfo{}, unix.WSTOPPED, nil))
	f()
	must(unix.Kill(c.PID(), unix.SIGCONT))
}

// putBack starts a machine from its image, which is used up.
func (w *world) putBack(m image) {
	c := m.of
	must(c.End())
	must(errors.Join(os.RemoveAll(c.Config.DataDir), os.RemoveAll(w.volumesOf(c))))
	must(errors.Join(os.Rename(m.data, c.Config.DataDir), os.Rename(m.volumes, w.volumesOf(c))))

	for p, password := range m.passwords {
		p.password = password
	}
	c.endSessions()
	c.PutBack = true
	w.restart(c)
	c.PutBack = false
	w.touched.all = true
}

// withClone runs an image at other addresses beside its original while f runs, and then deletes it.
func (w *world) withClone(m image, f func(clone *centre)) {
	c, clone := m.of, w.configureClone(m)
	launcher := launch.New()
	defer launcher.Close() // which ends the clone after a violation

	var err error
	clone.cloned, err = launcher.Node(w.net.Programs.Dengbei, clone.File, w.net.Path("logs", c.Code+"-clone.log"), c.Env...)
	expect(err == nil, "a node starts", "the clone of %s: %v", c.Code, err)
	f(clone)

	w.disconnect()
	must(errors.Join(clone.cloned.Kill(), os.RemoveAll(m.data), os.RemoveAll(m.volumes)))
}

func (w *world) configureClone(m image) *centre {
	c := m.of
	ports, err := launch.FreePorts(3)
	must(err)
	changes := []string{c.Config.DataDir, m.data, filepath.Base(w.volumesOf(c)), filepath.Base(m.volumes)}
	for i, old := range []config.Endpoint{c.Config.Peer, c.Config.Gossip, c.Config.Web} {
		changes = append(changes, old.Listen, fmt.Sprint(c.Host, ":", ports[i]))
	}

	clone := &centre{Centre: &network.Centre{Spec: c.Spec, File: w.path("clone") + ".yaml"}}
	writeFile(clone.File, strings.NewReplacer(changes...).Replace(readFile(c.File)))
	clone.Config, err = config.Load(clone.File)
	must(err)

	// Sessions are kept beside the credentials, so the clone's officers use the image's.
	officer := func(p *person) *person {
		target := p.target
		target.CredentialDir = clone.Config.Path("credentials")
		return &person{w: w, centre: clone, target: target, password: m.passwords[p]}
	}
	clone.operator, clone.registrar = officer(c.operator), officer(c.registrar)
	return clone
}
