//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/doctor"
	"dengbei/node/config"
	"dengbei/node/nodepb"
)

const (
	noStore       = "NOT TRIED: SeaweedFS is not installed, so no centre lies in an object store"
	storeCapacity = 1 << 40
)

// volumeCLI runs `dengbei backup volume` at a centre.
func volumeCLI(t *testing.T, n *network.Network, c *network.Centre, args ...string) {
	t.Helper()
	must(t, n.CLI(t.Context(), nil, slices.Concat([]string{"backup", "volume"}, args, []string{"--config", c.File})...))
}

// writeVolumes puts volumes into a centre's configuration file, in the place of those that it has.
func writeVolumes(t *testing.T, c *network.Centre, volumes ...config.Volume) {
	t.Helper()
	old, err := os.ReadFile(c.File)
	must(t, err)
	text, _, _ := strings.Cut(string(old), "volumes:\n")
	text += "volumes:\n"
	for _, v := range volumes {
		text += fmt.Sprintf("  - {name: %s, path: %q, endpoint: %q, bucket: %q, prefix: %q, capacity_bytes: %d, credentials_file: %q}\n",
			v.Name, v.Path, v.Endpoint, v.Bucket, v.Prefix, v.CapacityBytes, v.CredentialsFile)
	}
	must(t, os.WriteFile(c.File, []byte(text), 0o600))
}

// useVolumes gives volumes to a running centre, and has it leave its data directory.
func useVolumes(t *testing.T, n *network.Network, c *network.Centre, volumes ...config.Volume) {
	t.Helper()
	writeVolumes(t, c, volumes...)
	for _, v := range volumes {
		volumeCLI(t, n, c, "add", v.Name)
	}
	volumeCLI(t, n, c, "drain", config.DataVolume)
}

// threeDisks makes empty volumes for a centre. Each path is a link, so that a test can put a bare mount point in its place.
func threeDisks(t *testing.T, n *network.Network, c *network.Centre) (all []config.Volume) {
	t.Helper()
	for _, name := range []string{"disk1", "disk2", "disk3"} {
		path := n.Path("disks", c.Code, name)
		must(t, os.MkdirAll(path+".disk", 0o700), os.Symlink(path+".disk", path))
		all = append(all, config.Volume{Name: name, Path: path})
	}
	return all
}

// unmount leaves an empty directory where a volume was. mount fails the test if anything was written into it.
func unmount(t *testing.T, path string) (mount func()) {
	t.Helper()
	point := func(to string) { must(t, os.Symlink(to, path+".new"), os.Rename(path+".new", path)) }
	must(t, os.Mkdir(path+".bare", 0o700))
	point(path + ".bare")
	return func() {
		point(path + ".disk")
		must(t, os.Remove(path+".bare"))
	}
}

// settled waits until nothing is left to move or refill at a centre, and returns its repository of an owner.
func settled(t *testing.T, c *network.Centre, owner string) (found *nodepb.StoredRepository) {
	t.Helper()
	network.Until(t, 2*time.Minute, c.Code+" has moved and refilled everything", func(ctx context.Context) error {
		r, err := c.Operator.Volumes.List(ctx, &nodepb.ListVolumesRequest{})
		busy := slices.ContainsFunc(r.GetVolumes(), func(v *nodepb.Volume) bool { return v.GetState() == "draining" })
		for _, x := range r.GetRepositories() {
			if busy = busy || x.GetMovingTo() != "" || x.GetRefilling(); strings.HasPrefix(x.GetId(), owner) {
				found = x
			}
		}
		if err != nil || busy || found == nil {
			return fmt.Errorf("%v, %v", r, err)
		}
		return nil
	})
	return found
}

// spread puts the owner into an object store, and the province on three volumes.
func (f *faults) spread(t *testing.T) {
	useVolumes(t, f.Network, f.other, threeDisks(t, f.Network, f.other)...)
	if f.store == nil {
		t.Log(noStore)
		return
	}
	f.store.Await(t)
	useVolumes(t, f.Network, f.owner, f.store.Volume("s3", f.owner.Code, storeCapacity))
}

func (f *faults) needStore(t *testing.T) {
	if f.store == nil {
		t.Skip(noStore)
	}
}

// storeKilled kills the store in the middle of an upload. The record is acknowledged all the same, and waits for it.
func (f *faults) storeKilled(t *testing.T) {
	f.needStore(t)
	f.store.Link.Slow(50_000)
	f.handIn(t, 1<<20).wait(t)
	time.Sleep(500 * time.Millisecond) // any moment has to do
	f.store.Kill()
	f.store.Link.Slow(0)
	f.store.Link.Break()
	alarmed(t, f.owner, "volume s3", "does not answer")
	f.store.Start(t)
	f.store.Await(t)
}

// storeSlow has 4 Mbit/s to the store, and the connections break once.
func (f *faults) storeSlow(t *testing.T) {
	f.needStore(t)
	f.store.Link.Slow(500_000)
	defer f.store.Link.Slow(0)
	f.handIn(t, 300<<10).wait(t)
	time.Sleep(300 * time.Millisecond) // any moment has to do
	f.store.Link.Break()
	awaitOffsite(t, f.newest(), 2)
}

// storeFull lets a record be acknowledged and then takes its room away. The next one is refused.
func (f *faults) storeFull(t *testing.T) {
	f.needStore(t)
	f.store.Link.Cut()
	f.handIn(t, 100<<10).wait(t)
	f.owner.Kill(t)
	writeVolumes(t, f.owner, f.store.Volume("s3", f.owner.Code, 1))
	f.store.Link.Break()
	f.store.Link.Mend()
	f.owner.Start(t)
	alarmed(t, f.owner, "all volumes are full")
	network.Until(t, time.Minute, "the backup finds the store full", func(context.Context) error {
		log, err := os.ReadFile(f.owner.LogFile())
		if err == nil && !strings.Contains(string(log), "capacity_bytes allows 1") {
			err = fmt.Errorf("not in %s", f.owner.LogFile())
		}
		return err
	})
	p, err := f.owner.Registrant.Pack("存不下的案卷", map[string][]byte{"扫描件.bin": content("full", 100<<10)})
	must(t, err)
	if _, err := f.owner.Registrant.Submit(t.Context(), p); !strings.Contains(fmt.Sprint(err), "there is room for") {
		t.Errorf("a submission to a full centre: %v; want a refusal", err)
	}
	useVolumes(t, f.Network, f.owner, f.store.Volume("s3", f.owner.Code, storeCapacity))
}

// storeLost has stock restic read the bucket, loses the store for good, and gets every record back from the holders.
func (f *faults) storeLost(t *testing.T) {
	f.needStore(t)
	if restic, err := exec.LookPath("restic"); err != nil {
		t.Log("NOT CHECKED: stock restic is not installed, so it did not read the bucket")
	} else {
		r := repositories(t, f.Network, f.owner, f.owner.Code)[0]
		cmd := exec.CommandContext(t.Context(), restic, "-r", r.Path, "--password-file", r.Password, "--no-lock", "--no-cache", "check", "--read-data")
		cmd.Env = append(os.Environ(), f.store.Env()...)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.HasPrefix(r.Path, "s3:") {
			t.Errorf("restic check --read-data of %s: %v\n%s", r.Path, err, out)
		}
	}
	atClass(t, f.owner, time.Minute)
	f.store.Kill()
	volumeCLI(t, f.Network, f.owner, "drain", config.DataVolume, "--undo")
	volumeCLI(t, f.Network, f.owner, "give-up", "s3")
	if x := settled(t, f.owner, f.owner.Code); x.GetVolume() != config.DataVolume {
		t.Errorf("the repository is on %s", x.GetVolume())
	}
	must(t, f.CLI(t.Context(), nil, "backup", "check", "--read-data", "--config", f.owner.File))
	f.handIn(t, 100<<10).wait(t)
}

func (f *faults) diskOfCopy(t *testing.T) (name, path string) {
	name = settled(t, f.other, f.owner.Code).GetVolume()
	return name, f.Path("disks", f.other.Code, name)
}

func (f *faults) volumeUnmounted(t *testing.T) {
	name, path := f.diskOfCopy(t)
	defer unmount(t, path)()
	f.handIn(t, 100<<10).wait(t)
	awaitOffsite(t, f.newest(), 1)
	alarmed(t, f.other, "volume "+name, "not mounted")
	var got struct{ Findings []doctor.Finding }
	err := f.CLI(t.Context(), &got, "node", "doctor", "--config", f.other.File)
	if err == nil || !slices.ContainsFunc(got.Findings, func(x doctor.Finding) bool { return x.Text == name+" is unreachable" }) {
		t.Errorf("the doctor finds %+v, %v; want %s unreachable", got, err, name)
	}
	type listed struct {
		Owner, Path, Unreachable string
		Bytes                    uint64
	}
	var list struct{ Repositories []listed }
	err = f.CLI(t.Context(), &list, "backup", "list", "--config", f.other.File)
	if err != nil || !slices.ContainsFunc(list.Repositories, func(r listed) bool {
		return r.Owner == f.owner.Code && strings.HasPrefix(r.Path, path) && r.Unreachable != "" && r.Bytes > 0
	}) {
		t.Errorf("backup list: %+v, %v; want the copy on %s marked as unreachable", list, err, path)
	}
	if now, _ := f.diskOfCopy(t); now != name {
		t.Errorf("the copy is made anew on %s", now)
	}
}

func (f *faults) volumeDrained(t *testing.T) {
	name, path := f.diskOfCopy(t)
	volumeCLI(t, f.Network, f.other, "drain", name)
	f.handIn(t, 100<<10).wait(t)
	now, _ := f.diskOfCopy(t)
	if left, err := os.ReadDir(path + "/held"); now == name || len(left) > 0 || err != nil {
		t.Errorf("the copy is on %s, and %s has %v, %v", now, name, left, err)
	}
}

func (f *faults) volumeLost(t *testing.T) {
	name, path := f.diskOfCopy(t)
	unmount(t, path)
	volumeCLI(t, f.Network, f.other, "give-up", name)
	if now, _ := f.diskOfCopy(t); now == name {
		t.Errorf("the copy is still on %s", name)
	}
	f.handIn(t, 100<<10).wait(t)
}
