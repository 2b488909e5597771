package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"dengbei/chunkstore/repository"
)

// attributes is what an entry has besides name and content.
type attributes struct {
	mode   uint32 // permissions, and the set-ID bits if the owner is restored
	uid    uint32
	gid    uint32
	times  [2]unix.Timespec // of access, of change
	xattrs []repository.Xattr
}

func (r *restorer) attributesOf(n *repository.Node) attributes {
	a := attributes{mode: uint32(n.Mode.Perm()), uid: n.UID, gid: n.GID, xattrs: n.Xattrs}
	if r.options.Xattr != nil {
		a.xattrs = slices.DeleteFunc(slices.Clone(a.xattrs), func(x repository.Xattr) bool { return !r.options.Xattr(x.Name) })
	}
	if r.options.Owner {
		if n.Mode&fs.ModeSetuid != 0 {
			a.mode |= unix.S_ISUID
		}
		if n.Mode&fs.ModeSetgid != 0 {
			a.mode |= unix.S_ISGID
		}
	}
	if n.Mode&fs.ModeSticky != 0 {
		a.mode |= unix.S_ISVTX
	}
	a.times = [2]unix.Timespec{timespec(n.AccessTime), timespec(n.ModTime)}
	return a
}

// timespec never fails on 64 bits: seconds of any year that JSON holds fit.
func timespec(t time.Time) unix.Timespec {
	return unix.Timespec{Sec: t.Unix(), Nsec: int64(t.Nanosecond())}
}

// set gives the open fd its attributes. have is what is known of owner and mode already; nil if nothing is. What is
// replaced loses attributes of users that it should not have.
func (r *restorer) set(fd int, a *attributes, have *unix.Stat_t, replaced bool) error {
	mode := a.mode
	if r.options.Owner && (have == nil || have.Uid != a.uid || have.Gid != a.gid) {
		var err error
		if mode, err = r.lostOwner(mode, unix.Fchown(fd, int(a.uid), int(a.gid))); err != nil {
			return err
		}
		have = nil // set-ID bits may be gone
	}
	// Only root may change the attributes of a read-only file. The mode is set again below.
	change := func(do func() error) error {
		have = nil // an access list changes the mode as well
		err := do()
		if errors.Is(err, unix.EACCES) && unix.Fchmod(fd, 0o700) == nil {
			err = do()
		}
		return err
	}
	if replaced {
		for _, name := range r.extraXattrs(fd, a.xattrs) {
			_ = change(func() error { return unix.Fremovexattr(fd, name) })
		}
	}
	for _, x := range a.xattrs {
		if err := r.lostAttribute(x.Name, change(func() error { return unix.Fsetxattr(fd, x.Name, x.Value, 0) })); err != nil {
			return err
		}
	}
	if have == nil || have.Mode&0o7777 != mode {
		if err := r.unlessUnsupported(unix.Fchmod(fd, mode)); err != nil {
			return fmt.Errorf("set mode: %w", err)
		}
	}
	return r.unlessUnsupported(setTimes(fd, a))
}

// unlessUnsupported counts a mode or time that the file system does not take, as exFAT does not from a user other than the one
// it is mounted for. That is no reason to withhold the content.
func (r *restorer) unlessUnsupported(err error) error {
	if errors.Is(err, unix.EPERM) || errors.Is(err, errors.ErrUnsupported) {
		r.lost.Add(1)
		return nil
	}
	return err
}

// lostOwner decides whether an owner that could not be set is a reason to withhold the entry. A file system without owners, as
// on a memory stick, or a container without that user is none: it is counted. Set-ID bits go then, as they would be those of
// whoever restores.
func (r *restorer) lostOwner(mode uint32, err error) (uint32, error) {
	switch {
	case err == nil:
		return mode, nil
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EINVAL), errors.Is(err, unix.ENOTSUP):
		r.lost.Add(1)
		return mode &^ (unix.S_ISUID | unix.S_ISGID), nil
	}
	return mode, fmt.Errorf("set owner: %w", err)
}

// lostAttribute decides whether an extended attribute that could not be set is a reason to withhold the entry. A file
// system without them, or ones that only root may set, is none: it is counted.
func (r *restorer) lostAttribute(name string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.EPERM) {
		r.lost.Add(1)
		return nil
	}
	return fmt.Errorf("set attribute %q: %w", name, err)
}

// extraXattrs returns the selected attributes of users that are not among keep. Others belong to the system.
func (r *restorer) extraXattrs(fd int, keep []repository.Xattr) (extra []string) {
	var list [64 << 10]byte
	n, err := unix.Flistxattr(fd, list[:])
	if err != nil {
		return nil
	}
next:
	for name := range strings.SplitSeq(string(list[:n]), "\x00") {
		if !strings.HasPrefix(name, "user.") || r.options.Xattr != nil && !r.options.Xattr(name) {
			continue
		}
		for _, x := range keep {
			if x.Name == name {
				continue next
			}
		}
		extra = append(extra, name)
	}
	return extra
}

func setTimes(fd int, a *attributes) error {
	err := unix.UtimesNanoAt(fd, "", a.times[:], unix.AT_EMPTY_PATH)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) { // a kernel before 5.8
		err = unix.UtimesNanoAt(unix.AT_FDCWD, "/proc/self/fd/"+strconv.Itoa(fd), a.times[:], 0)
	}
	if err != nil {
		return fmt.Errorf("set times: %w", err)
	}
	return nil
}

// setAt gives the entry name of a directory its attributes: for what cannot be opened, such as a symlink or a device.
func (r *restorer) setAt(dir int, name string, a *attributes, link bool) error {
	mode := a.mode
	if r.options.Owner {
		var err error
		if mode, err = r.lostOwner(mode, unix.Fchownat(dir, name, int(a.uid), int(a.gid), unix.AT_SYMLINK_NOFOLLOW)); err != nil {
			return err
		}
	}
	for _, x := range a.xattrs {
		at := "/proc/self/fd/" + strconv.Itoa(dir) + "/" + name
		if err := r.lostAttribute(x.Name, unix.Lsetxattr(at, x.Name, x.Value, 0)); err != nil {
			return err
		}
	}
	if !link {
		if err := chmodAt(dir, name, mode, unix.S_IFIFO, unix.S_IFBLK, unix.S_IFCHR); err != nil {
			return fmt.Errorf("set mode: %w", err)
		}
	}
	if err := unix.UtimesNanoAt(dir, name, a.times[:], unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return fmt.Errorf("set times: %w", err)
	}
	return nil
}

// chmodAt sets the mode of an entry of one of the kinds, and of nothing that somebody put in its place since.
func chmodAt(dir int, name string, mode uint32, kinds ...uint32) error {
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	if slices.Contains(kinds, kind(&st)) {
		return unix.Chmod("/proc/self/fd/"+strconv.Itoa(fd), mode)
	}
	return ErrInTheWay
}

// process is what of this process decides how new files come into being.
type process struct {
	uid, gid uint32
	umask    uint32
}

// thisProcess reads the umask without changing it. If it cannot be read, every mode is set again.
func thisProcess() process {
	p := process{uid: uint32(os.Geteuid()), gid: uint32(os.Getegid()), umask: 0o777}
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return p
	}
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(line, "Umask:"); ok {
			if m, err := strconv.ParseUint(strings.TrimSpace(v), 8, 32); err == nil {
				p.umask = uint32(m)
			}
		}
	}
	return p
}

// The values of dir.plain.
const (
	plainUnknown = iota
	plainYes
	plainNo
)

// isPlain reports whether new files of a directory belong to this process and have the mode they are made with: no access
// list, no set-group-ID bit and no option of the file system changes that. It is found out with the first file.
func (r *restorer) isPlain(known *atomic.Int32, fd int, mode uint32) bool {
	switch known.Load() {
	case plainYes:
		return true
	case plainNo:
		return false
	}
	var st unix.Stat_t
	if unix.Fstat(fd, &st) == nil && st.Uid == r.process.uid && st.Gid == r.process.gid && st.Mode&0o7777 == mode&^r.process.umask {
		known.Store(plainYes)
		return true
	}
	known.Store(plainNo)
	return false
}
