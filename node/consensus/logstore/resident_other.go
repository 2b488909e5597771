//go:build !linux

package logstore

func releaseMapping(string) {}
