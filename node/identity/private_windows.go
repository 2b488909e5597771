package identity

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"unsafe"

	"golang.org/x/sys/windows"
)

// checkPrivate returns an error matching [ErrFileMode] if the file's access control list lets all users of the computer or domain read it.
func checkPrivate(f *os.File, _ fs.FileInfo) error {
	var list *windows.ACL
	security, err := windows.GetSecurityInfo(windows.Handle(f.Fd()), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err == nil {
		list, _, err = security.DACL()
	}
	if err != nil || list == nil {
		return fmt.Errorf("read %s: %w: its drive has no permissions; move the folder into your user folder", f.Name(), ErrFileMode)
	}
	everybody := []windows.WELL_KNOWN_SID_TYPE{windows.WinWorldSid, windows.WinAuthenticatedUserSid, windows.WinInteractiveSid,
		windows.WinBuiltinUsersSid, windows.WinBuiltinGuestsSid, windows.WinAccountDomainUsersSid}
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(list, i, &entry); err != nil {
			return fmt.Errorf("read the permissions of %s: %w", f.Name(), err)
		}
		if entry.Header.AceType != windows.ACCESS_ALLOWED_ACE_TYPE || entry.Mask&(windows.FILE_READ_DATA|windows.GENERIC_READ|windows.GENERIC_ALL) == 0 {
			continue
		}
		if who := (*windows.SID)(unsafe.Pointer(&entry.SidStart)); slices.ContainsFunc(everybody, who.IsWellKnown) {
			return fmt.Errorf(`read %s: %w: all users can read it; run icacls "%[1]s" /inheritance:r /remove *%[3]s /grant:r "%%USERNAME%%":F`,
				f.Name(), ErrFileMode, who)
		}
	}
	return nil
}
