package acl

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"

	"dengbei/cmd/dengbei/internal/winservice"
	"dengbei/node/durable"
)

// Well-known SIDs.
const (
	system         = "S-1-5-18"
	administrators = "S-1-5-32-544"
	everyone       = "S-1-1-0"
)

// trusted returns the SIDs that get access. The service has its own SID under any account, so that a run by an administrator, or a change of
// the account, does not lock it out.
func trusted() ([]string, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	return slices.Compact([]string{user.User.Sid.String(), system, administrators, winservice.SID(winservice.Name)}), nil
}

// private returns the access list for a file or directory.
func private(isDir bool) (*windows.SECURITY_DESCRIPTOR, error) {
	sids, err := trusted()
	if err != nil {
		return nil, err
	}
	inherit := ""
	if isDir {
		inherit = "OICI"
	}
	text := "D:P"
	for _, sid := range sids {
		text += fmt.Sprintf("(A;%s;FA;;;%s)", inherit, sid)
	}
	// Without an entry for OWNER RIGHTS, whoever created the folder could grant access again.
	return windows.SecurityDescriptorFromString(text + fmt.Sprintf("(A;%s;RC;;;S-1-3-4)", inherit))
}

func read(path string, what windows.SECURITY_INFORMATION) (*windows.SECURITY_DESCRIPTOR, error) {
	return windows.GetNamedSecurityInfo(durable.LongPath(path), windows.SE_FILE_OBJECT, what)
}

// Protect leaves access to this account, the agent's service, SYSTEM and administrators. What is later created in a directory inherits that.
func Protect(path string) error {
	if err := protect(path); err != nil {
		return &fs.PathError{Op: "set the access list of", Path: path, Err: err}
	}
	return nil
}

func protect(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	security, err := private(info.IsDir())
	if err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(durable.LongPath(path))
	if err != nil {
		return err
	}
	const shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	file, err := windows.CreateFile(name, windows.READ_CONTROL|windows.WRITE_DAC, shareAll, nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		return err
	}
	// SetNamedSecurityInfo would walk a directory again, and under Wine add the parent's entries.
	err = windows.SetKernelObjectSecurity(file, windows.DACL_SECURITY_INFORMATION|windows.PROTECTED_DACL_SECURITY_INFORMATION, security)
	if err = errors.Join(err, windows.CloseHandle(file)); err != nil {
		return err
	}
	if security, err = read(path, windows.DACL_SECURITY_INFORMATION); err != nil {
		return err
	}
	readers, err := grantees(security, windows.FILE_READ_DATA)
	if slices.Contains(readers, everyone) { // the file system keeps no access lists
		return errors.ErrUnsupported
	}
	return err
}

// Protected reports whether a directory has the access list that [Protect] gives it.
func Protected(dir string) bool {
	want, err := private(true)
	if err != nil {
		return false
	}
	got, err := read(dir, windows.DACL_SECURITY_INFORMATION)
	return err == nil && got != nil && strings.Replace(got.String(), "D:PAI", "D:P", 1) == want.String()
}

// ProtectTree is [Protect] for all that is at and below path: on Windows a private directory does not hide its files. It follows no link.
// A directory comes after its content, so one that is [Protected] is complete, also after a crash.
func ProtectTree(path string) error {
	info, err := os.Lstat(path)
	if err != nil || info.Mode().Type()&^fs.ModeDir != 0 {
		return err
	}
	if info.IsDir() {
		entries, failed := os.ReadDir(path)
		for _, e := range entries {
			if err := ProtectTree(filepath.Join(path, e.Name())); failed == nil {
				failed = err
			}
		}
		if failed != nil {
			return failed
		}
	}
	return Protect(path)
}

// OtherWriters names who can change a file, or what is in a directory, besides those of [Protect] and Windows' own installer.
func OtherWriters(path string) (names []string, _ error) {
	const (
		deleteChild = 0x40
		changes     = windows.FILE_WRITE_DATA | windows.FILE_APPEND_DATA | deleteChild | windows.DELETE | windows.WRITE_DAC | windows.WRITE_OWNER |
			windows.GENERIC_WRITE
	)
	known, err := trusted()
	if err != nil {
		return nil, err
	}
	known = append(known, winservice.SID("TrustedInstaller"))
	security, err := read(path, windows.DACL_SECURITY_INFORMATION|windows.OWNER_SECURITY_INFORMATION)
	if err != nil {
		return nil, err
	}
	writers, err := grantees(security, changes)
	if err != nil {
		return nil, err
	}
	if security != nil {
		if owner, _, _ := security.Owner(); owner != nil { // who may change the list
			writers = append(writers, owner.String())
		}
	}
	for _, sid := range writers {
		if !slices.Contains(known, sid) {
			known, names = append(known, sid), append(names, accountName(sid))
		}
	}
	return names, nil
}

// grantees returns the SIDs that are granted any of the rights. It ignores entries that deny.
func grantees(security *windows.SECURITY_DESCRIPTOR, rights windows.ACCESS_MASK) (sids []string, _ error) {
	var list *windows.ACL
	if security != nil {
		list, _, _ = security.DACL()
	}
	if list == nil {
		return []string{everyone}, nil
	}
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(list, i, &entry); err != nil {
			return nil, err
		}
		applies := entry.Header.AceType == windows.ACCESS_ALLOWED_ACE_TYPE && entry.Header.AceFlags&windows.INHERIT_ONLY_ACE == 0
		if applies && entry.Mask&(rights|windows.GENERIC_ALL) != 0 {
			sids = append(sids, (*windows.SID)(unsafe.Pointer(&entry.SidStart)).String())
		}
	}
	return sids, nil
}

func accountName(text string) string {
	if sid, err := windows.StringToSid(text); err == nil {
		if name, _, _, err := sid.LookupAccount(""); err == nil {
			return name
		}
	}
	return text
}
