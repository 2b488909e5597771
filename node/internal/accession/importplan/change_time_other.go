//go:build !linux

package importplan

import "io/fs"

func changeNanos(info fs.FileInfo) int64 { return info.ModTime().UnixNano() }
