//go:build !linux

package submission

import "os"

func openBeneath(root *os.Root, _ *os.File, name string) (*os.File, error) { return root.Open(name) }
