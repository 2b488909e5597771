package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

func lock(f *os.File) error {
	err := windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, new(windows.Overlapped))
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

// setMode gives a file that only its owner may open an access control list for this user, the system and the administrators. Other files
// inherit that of their folder.
func setMode(f *os.File, mode fs.FileMode) error {
	if mode&0o077 != 0 {
		return nil
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return err
	}
	security, err := windows.SecurityDescriptorFromString("D:P(A;;FA;;;" + user.User.Sid.String() + ")(A;;FA;;;SY)(A;;FA;;;BA)")
	if err != nil {
		return err
	}
	list, _, err := security.DACL()
	if err != nil {
		return err
	}
	const what = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
	if err = windows.SetNamedSecurityInfo(LongPath(f.Name()), windows.SE_FILE_OBJECT, what, nil, nil, list, nil); lacksCall(err) {
		return errors.ErrUnsupported
	}
	return err
}

// lacksCall reports whether a file system or a share does not offer what was asked of it.
func lacksCall(err error) bool {
	return errors.Is(err, windows.ERROR_INVALID_FUNCTION) || errors.Is(err, windows.ERROR_INVALID_PARAMETER) || errors.Is(err, errors.ErrUnsupported)
}

const (
	inUseWait = time.Minute
	// deniedWait is shorter: access is denied to a file that is being replaced or deleted, but also for want of rights.
	deniedWait = 5 * time.Second
)

func isInUse(err error) bool {
	return errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_LOCK_VIOLATION)
}

func whileInUse(try func() error) error { return retry(deniedWait, try) }

func retry(whileDenied time.Duration, try func() error) error {
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		switch err := try(); {
		case isInUse(err) && time.Since(began) < inUseWait:
		case errors.Is(err, windows.ERROR_ACCESS_DENIED) && time.Since(began) < whileDenied:
		default:
			return err
		}
	}
}

func rename(from, to string) error {
	whileDenied := deniedWait
	if info, err := os.Lstat(from); err == nil && info.IsDir() { // denied while any file in it is open
		whileDenied = inUseWait
	}
	return retry(whileDenied, func() error { return os.Rename(from, to) })
}

// LongPath returns path in a form that Windows takes at any length. Package os does that itself, and direct system calls need this.
func LongPath(path string) string {
	const safeBytes = 248 // MAX_PATH less the room that a directory must leave for a file
	abs, err := filepath.Abs(path)
	switch {
	case err != nil, len(abs) < safeBytes, strings.HasPrefix(abs, `\\?\`), strings.HasPrefix(abs, `\\.\`):
		return path
	case strings.HasPrefix(abs, `\\`):
		return `\\?\UNC` + abs[1:]
	}
	return `\\?\` + abs
}

// renameNew gives the file at from the name to, unless that is taken.
func renameNew(from, to string) error {
	source, errFrom := windows.UTF16PtrFromString(LongPath(from))
	target, errTo := windows.UTF16PtrFromString(LongPath(to))
	if err := errors.Join(errFrom, errTo); err != nil {
		return err
	}
	return whileInUse(func() error { return windows.MoveFileEx(source, target, windows.MOVEFILE_WRITE_THROUGH) })
}

// flushDir needs the right to write to dir. Without it, and on shares, there is no call, and names are left to the file system's journal.
func flushDir(dir string) error {
	d, err := os.OpenFile(dir, os.O_WRONLY|windows.O_FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err == nil {
		err = errors.Join(d.Sync(), d.Close())
	}
	if lacksCall(err) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EISDIR) || errors.Is(err, windows.ERROR_SHARING_VIOLATION) {
		return nil
	}
	return err
}

func lacksDeleteCall(err error) bool { return errors.Is(err, windows.ERROR_INVALID_FUNCTION) }
