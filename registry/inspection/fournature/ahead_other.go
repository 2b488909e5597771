//go:build !linux

package fournature

import "os"

func readAhead(*os.File, int64) {}
