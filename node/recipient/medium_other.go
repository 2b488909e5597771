//go:build !linux && !windows

package recipient

import "os"

func dropCache(*os.File) {}

func isMountPoint(string) bool { return false }

var systemMediumErrors, systemSizeErrors []error

func readAhead(*os.File) {}
