package datadisk

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"dengbei/node/durable"
)

// serviceCache is the packaged service's cache directory, which commands do not find in their environment.
const serviceCache = "/var/cache/dengbei"

// note says that a centre has run in a directory. Without it only fstab tells, so a cache may hold it.
type note struct {
	Centre     string `json:"centre"`
	Dir        string `json:"dir"`
	MountPoint string `json:"mount_point"`
}

// Remember durably notes that a centre runs in dir, and on which disk.
func Remember(dir, centre string) error {
	cache := cacheDir()
	if contains(resolve(dir), resolve(cache)) {
		return nil // the note would vanish with the directory
	}

	now := note{Centre: centre, Dir: absolute(dir), MountPoint: mountPoint(dir)}
	if known, _ := readNote(dir); known == now {
		return nil
	}
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return err
	}
	return noteFile(cache, dir).Save(now)
}

// FormerCentre returns the code of the centre that last ran in dir, if one is known.
func FormerCentre(dir string) string {
	n, _ := readNote(dir)
	return n.Centre
}

func readNote(dir string) (_ note, path string) {
	for _, cache := range []string{cacheDir(), serviceCache} {
		var n note
		file := noteFile(cache, dir)
		if found, err := file.Load(&n); found && err == nil {
			return n, file.Path
		}
	}
	return note{}, ""
}

func noteFile(cache, dir string) durable.JSONFile[note] {
	name := fmt.Sprintf("centre-%.8x.json", sha256.Sum256([]byte(absolute(dir))))
	return durable.JSONFile[note]{Path: filepath.Join(cache, name), Checksum: true}
}

func cacheDir() string {
	if dirs := filepath.SplitList(os.Getenv("CACHE_DIRECTORY")); len(dirs) > 0 { // set by systemd
		return dirs[0]
	}
	if dir, err := os.UserCacheDir(); err == nil {
		return filepath.Join(dir, "dengbei")
	}
	return serviceCache
}
