package recipient

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// dropCache makes the next read of a synced file go to the medium: opening a file without buffering purges its cached pages. It is advice.
func dropCache(f *os.File) {
	if direct, err := os.OpenFile(f.Name(), os.O_RDONLY|windows.O_FILE_FLAG_NO_BUFFERING, 0); err == nil {
		_ = direct.Close() // nothing was written
	}
}

// isMountPoint reports whether dir is the top of a drive or share. A volume that is mounted on a folder is a link, which no target may be.
func isMountPoint(dir string) bool {
	abs, err := filepath.Abs(dir)
	return err == nil && filepath.Dir(abs) == abs
}

// systemMediumErrors are about the medium, and systemSizeErrors say that it holds no file so large. Windows has no errno for them.
var (
	systemMediumErrors = []error{windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED, windows.ERROR_WRITE_PROTECT,
		windows.ERROR_NOT_READY, windows.ERROR_CRC, windows.ERROR_IO_DEVICE, windows.ERROR_DEVICE_NOT_CONNECTED, windows.ERROR_NETNAME_DELETED,
		windows.ERROR_UNEXP_NET_ERR, windows.ERROR_SEM_TIMEOUT}
	systemSizeErrors = []error{windows.ERROR_FILE_TOO_LARGE, windows.ERROR_FILE_SYSTEM_LIMITATION}
)

const unpolled = 0

func readAhead(*os.File) {}
