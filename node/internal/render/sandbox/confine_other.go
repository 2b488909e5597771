//go:build !linux

package sandbox

// LandlockVersion is 0: only Linux has Landlock.
func LandlockVersion() int { return 0 }
