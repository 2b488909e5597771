package reserve

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestSpaceIsReleasedOnlyAsFarAsNeededAndAllowed(t *testing.T) {
	for _, tt := range []struct {
		name      string
		use       func(*File, func() error) error
		failure   error
		needBytes int64
		want      error
		wantLeast int64 // smallest size of the reserve
	}{
		{"a disk with room", (*File).Use, syscall.ENOSPC, 0, nil, Bytes},
		{"a small write", (*File).Use, syscall.ENOSPC, 400, nil, Bytes - step},
		{"a large write under a quota", (*File).Use, syscall.EDQUOT, 3 << 20, nil, step},
		{"more than there is", (*File).Use, syscall.ENOSPC, Bytes + 1, syscall.ENOSPC, 0},
		{"more than half", (*File).UseHalf, syscall.ENOSPC, 3 << 20, syscall.ENOSPC, Bytes / 2},
		{"another failure", (*File).Use, syscall.EIO, 400, syscall.EIO, Bytes},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := New(filepath.Join(t.TempDir(), "reserve"))
			if err := r.Fill(); err != nil {
				t.Fatal(err)
			}
			size := func() int64 {
				info, err := os.Stat(r.path)
				if err != nil {
					t.Fatal(err)
				}
				return info.Size()
			}
			var least int64
			err := tt.use(r, func() error {
				if least = size(); Bytes-least < tt.needBytes {
					return &fs.PathError{Op: "write", Err: tt.failure}
				}
				return nil
			})
			if !errors.Is(err, tt.want) || least != tt.wantLeast || size() != Bytes {
				t.Errorf("%v with %d bytes kept, then %d; want %v with %d, then all", err, least, size(), tt.want, tt.wantLeast)
			}
		})
	}
}
