//go:build !windows

package intake

func isInUse(error) bool { return false }
