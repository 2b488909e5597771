//go:build !linux

package backup

func lacksPermissions(string) bool { return false }
