// Package importfolder says which folders an import may read: those that the operator has allowed, without the node's own.
package importfolder

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/config"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Below returns the path that leads from dir to path, and false if path is neither dir nor in it.
func Below(dir, path string) (string, bool) {
	rel, err := filepath.Rel(dir, path)
	return filepath.ToSlash(rel), err == nil && filepath.IsLocal(rel)
}

// Within reports whether path is dir, or lies in it.
func Within(dir, path string) bool {
	_, ok := Below(dir, path)
	return ok
}

// Absolute returns a path as it is if the working directory is not known.
func Absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// Resolved returns a path without links, or as it is if it does not exist.
func Resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	return Absolute(path)
}

// Allowed returns the allowed folder that a path lies in, and the way from there.
func Allowed(cfg *config.Config, path string) (allowed, rel string, _ error) {
	if len(cfg.Import.Folders) == 0 {
		return "", "", message.New("import_plan.none_allowed").Wrap(rpc.ErrInvalid)
	}
	for _, folder := range cfg.Import.Folders {
		// The innermost, since the operator may have allowed a link in another allowed folder.
		if way, ok := Below(Absolute(folder), path); ok && len(Absolute(folder)) > len(allowed) {
			allowed, rel = Absolute(folder), way
		}
	}
	if allowed == "" || !filepath.IsAbs(path) {
		return "", "", message.New("import_plan.outside", "path", path).Wrap(rpc.ErrInvalid)
	}
	return allowed, rel, nil
}

// Protected returns every path, without links, under which the node's data, volumes and keys can be reached.
func Protected(cfg *config.Config) (paths []string) {
	own := []string{cfg.DataDir, cfg.Viewer.CacheDir}
	secrets := []string{cfg.WebKey, cfg.Logbook.Syslog.KeyFile, cfg.OIDC.SecretFile, cfg.Notifications.SMTP.PasswordFile, cfg.Signer.Socket}
	for _, v := range cfg.Volumes {
		own, secrets = append(own, v.Path), append(secrets, v.CredentialsFile)
	}
	for _, rule := range cfg.Notifications.Rules {
		secrets = append(secrets, rule.SecretFile)
	}
	for _, file := range secrets {
		// The operator may keep a key above an allowed folder, from where it cannot be reached.
		dir := filepath.Dir(Absolute(file))
		if file != "" && !slices.ContainsFunc(cfg.Import.Folders, func(f string) bool { return Within(dir, Absolute(f)) }) {
			own = append(own, dir)
		}
		own = append(own, file)
	}
	for _, path := range own {
		if path != "" {
			paths = append(paths, Resolved(path))
		}
	}
	table, _ := os.ReadFile("/proc/self/mountinfo") // other systems have no bind mounts
	return WithBindMounts(paths, string(table))
}

// mount says that the folder root of a device is seen at point.
type mount struct{ device, root, point string }

var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// WithBindMounts adds the other places at which paths, or parts of them, are mounted. table is as in proc_pid_mountinfo(5).
func WithBindMounts(paths []string, table string) []string {
	var mounts []mount
	for line := range strings.Lines(table) {
		if f := strings.Fields(line); len(f) > 4 {
			mounts = append(mounts, mount{f[2], mountEscapes.Replace(f[3]), mountEscapes.Replace(f[4])})
		}
	}
	var own []mount // where the content of paths lies on its devices
	for _, path := range paths {
		var holder mount
		for _, m := range mounts {
			if Within(m.point, path) && len(m.point) >= len(holder.point) {
				holder = m
			} else if Within(path, m.point) {
				own = append(own, m)
			}
		}
		rel, _ := Below(holder.point, path)
		own = append(own, mount{holder.device, filepath.Join(holder.root, rel), path})
	}
	for _, o := range own {
		for _, m := range mounts {
			if rel, ok := Below(m.root, o.root); m.device == o.device && ok {
				paths = append(paths, filepath.Join(m.point, rel))
			} else if m.device == o.device && Within(o.root, m.root) {
				paths = append(paths, m.point)
			}
		}
	}
	return paths
}
