package main

import (
	"io"
	"os"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
)

// writeFileDurable writes data at path as a new file: see streamFileDurable.
func writeFileDurable(path string, data []byte, mode os.FileMode, replace bool) error {
	return streamFileDurable(path, mode, replace, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// streamFileDurable has write make a new file at path: see [durable.Stream]. A device, a link or a directory is never replaced.
func streamFileDurable(path string, mode os.FileMode, replace bool, write func(io.Writer) error) error {
	if replace {
		if err := checkReplaceable(path); err != nil {
			return err
		}
	}
	return durable.Stream(path, mode, replace, write)
}

// checkReplaceable refuses a path that holds anything but a regular file.
func checkReplaceable(path string) error {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return term.Usagef("%s is there and is no regular file: name a file", path)
	}
	return nil
}
