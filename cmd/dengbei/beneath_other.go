//go:build !linux

package main

import "os"

func openBeneath(root *os.Root, _ *os.File, name string) (*os.File, error) { return root.Open(name) }
