package chunkstore

import (
	"bytes"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"

	"dengbei/chunkstore/internal/atomicfile"
)

const sheetName = "README.txt"

//go:embed sheet.txt
var sheet []byte

// Sheet returns the text of README.txt, for whatever else a repository is written to.
func Sheet() []byte { return bytes.Clone(sheet) }

// WriteSheet puts README.txt, the page that tells how to restore with stock restic and without this program, into the
// repository directory dir. It replaces an older one.
func WriteSheet(dir string) error { return writeSheet(LocalDisk{}, dir) }

func writeSheet(disk Disk, dir string) error {
	if err := replaceFile(disk, filepath.Join(dir, sheetName), sheet); err != nil {
		return fmt.Errorf("write restore sheet: %w", full(err))
	}
	return nil
}

// replaceFile writes a file that is not named by its content, durably: path is the old text or the new.
func replaceFile(disk Disk, path string, text []byte) error {
	f, err := disk.OpenFile(path+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	return atomicfile.Replace(disk, f, path, func() error {
		_, err := f.Write(text)
		return err
	})
}
