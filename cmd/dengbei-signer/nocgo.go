//go:build !cgo || !linux

package main

import (
	"fmt"
	"os"
)

func main() {
	fmt.Fprintln(os.Stderr, "dengbei-signer: 须在 Linux 上以 CGO_ENABLED=1 编译 / build it on Linux with CGO_ENABLED=1")
	os.Exit(2)
}
