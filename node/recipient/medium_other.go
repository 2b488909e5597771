//go:build !linux

package recipient

import "os"

func dropCache(*os.File) {}

func isMountPoint(string) bool { return false }
