//go:build !linux && !windows

package recipient

import "os"

func dropCache(*os.File) {}

func isMountPoint(string) bool { return false }

var systemMediumErrors, systemSizeErrors []error

const unpolled = 0

func readAhead(*os.File) {}
