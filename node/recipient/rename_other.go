//go:build !linux

package recipient

import "os"

type renamer struct{}

func (*renamer) rename(*os.Root, string, string, string) bool { return false }

func (*renamer) close() {}
