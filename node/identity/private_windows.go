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
			user, err := windows.GetCurrentProcessToken().GetTokenUser()
			if err != nil {
				return err
			}
			// SIDs mean the same in every shell and language. The last two are SYSTEM and the administrators.
			return fmt.Errorf(`read %s: %w: all users can read it; run icacls "%[1]s" /inheritance:r /remove *%[3]s /grant:r *%[4]s:F *S-1-5-18:F *S-1-5-32-544:F`,
				f.Name(), ErrFileMode, who, user.User.Sid)
		}
	}
	return nil
}
