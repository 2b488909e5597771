package datadisk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const fstab = "/etc/fstab"

// unmountedIn returns a mount point of an fstab that has dir below it and nothing mounted on it, if there is one.
func unmountedIn(table, dir string) string {
	unescape := strings.NewReplacer(`\040`, " ", `\011`, "\t", `\134`, `\`)
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 3 || strings.HasPrefix(fields[0], "#") || !filepath.IsAbs(fields[1]) {
			continue
		}
		if len(fields) > 3 && slices.ContainsFunc(strings.Split(fields[3], ","), isBind) {
			continue // it may have the device of its parent
		}

		// Other mount points are not looked at, since a share may hang.
		if point := filepath.Clean(unescape.Replace(fields[1])); contains(point, dir) && isUnmounted(point) {
			return point
		}
	}
	return ""
}

func isBind(option string) bool { return option == "bind" || option == "rbind" }

// isUnmounted compares devices. The list of mounts would not do: systemd binds a service's directory onto itself.
func isUnmounted(point string) bool {
	own, err := os.Stat(point)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	parent, err := os.Stat(filepath.Dir(point))
	return err == nil && point != filepath.Dir(point) && sameDevice(own, parent)
}

// mountPoint returns where the file system of dir begins.
func mountPoint(dir string) string {
	dir = resolve(dir)
	for dir != filepath.Dir(dir) && isUnmounted(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

func contains(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// resolve follows symbolic links, also those whose target is missing with its disk.
func resolve(path string) string {
	linksLeft := 40

	var follow func(string) string
	follow = func(path string) string {
		if path == filepath.Dir(path) {
			return path
		}
		path = filepath.Join(follow(filepath.Dir(path)), filepath.Base(path))
		target, err := os.Readlink(path)
		if err != nil || linksLeft == 0 {
			return path
		}

		linksLeft--
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(path), target)
		}
		return follow(filepath.Clean(target))
	}
	return follow(absolute(path))
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
