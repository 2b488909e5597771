package durable

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSuffices(t *testing.T) {
	for _, tt := range []struct {
		release    string
		fileSystem uint32
		want       bool
	}{
		{"4.19.90-52.22.v2207.ky10.aarch64", unix.XFS_SUPER_MAGIC, false},
		{"5.7.19", unix.EXT4_SUPER_MAGIC, false},
		{"5.8.0", unix.EXT4_SUPER_MAGIC, true},
		{"5.10.0-60.oe2203.x86_64", unix.XFS_SUPER_MAGIC, true},
		{"6.1-rc1", unix.BTRFS_SUPER_MAGIC, true},
		{"6.1.0", unix.FUSE_SUPER_MAGIC, false},
		{"6.1.0", unix.NFS_SUPER_MAGIC, false},
		{"unknown", unix.EXT4_SUPER_MAGIC, false},
	} {
		if got := syncfsSuffices(tt.release, tt.fileSystem); got != tt.want {
			t.Errorf("syncfsSuffices(%q, %#x) = %t; want %t", tt.release, tt.fileSystem, got, tt.want)
		}
	}
}
