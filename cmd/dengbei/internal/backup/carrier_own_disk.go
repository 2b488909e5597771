package backup

import (
	"slices"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/replication/carrier"
)

const ownDiskUsage = "take a folder on this machine's own disk for a medium"

// onOwnDisk reports whether dir shares a file system with the system or with the data of the node on this machine, as the mount point
// of an absent drive does.
func onOwnDisk(a *cli.App, dir string) (bool, error) {
	own, err := a.Target.NodeDirs(a.Env)
	return slices.ContainsFunc(append(own, "/"), func(path string) bool { return carrier.SameFileSystem(dir, path) }), err
}
