package backup

import "golang.org/x/sys/unix"

// ntfs3Magic is the type of the kernel's NTFS driver, which package unix does not name.
const ntfs3Magic = 0x7366746e

// lacksPermissions reports whether path lies on a kind of file system whose modes come from the mount options, so that chmod cannot help.
// FUSE counts, because exfat-fuse and ntfs-3g have no type of their own.
func lacksPermissions(path string) bool {
	var fs unix.Statfs_t
	if unix.Statfs(path, &fs) != nil {
		return false
	}
	switch uint32(fs.Type) {
	case unix.MSDOS_SUPER_MAGIC, unix.EXFAT_SUPER_MAGIC, ntfs3Magic, unix.FUSE_SUPER_MAGIC, unix.ISOFS_SUPER_MAGIC, unix.UDF_SUPER_MAGIC:
		return true
	}
	return false
}
