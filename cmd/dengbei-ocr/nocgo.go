//go:build !cgo || !linux

package main

import (
	"fmt"
	"os"
)

func main() {
	fmt.Fprintln(os.Stderr, "dengbei-ocr: 须在 Linux 上用 deploy/packages/ocr 编译 / build it on Linux with deploy/packages/ocr")
	os.Exit(2)
}
