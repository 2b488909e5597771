package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/recipient"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
)

// WriteFileDurable writes data at path as a new file: see StreamFileDurable.
func WriteFileDurable(path string, data []byte, mode os.FileMode, replace bool) error {
	return StreamFileDurable(path, mode, replace, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// StreamFileDurable has write make a new file at path: see [durable.Stream]. A device, a link or a directory is never replaced.
func StreamFileDurable(path string, mode os.FileMode, replace bool, write func(io.Writer) error) error {
	if replace {
		if err := CheckReplaceable(path); err != nil {
			return err
		}
	}
	return durable.ExportStream(path, mode, replace, write)
}

// CheckReplaceable refuses a path that holds anything but a regular file.
func CheckReplaceable(path string) error {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return term.Usage(message.New("usage.irregular_output", "file", path))
	}
	return nil
}

// WritePage writes to a file what render makes.
func WritePage(out string, render func(io.Writer) error) error {
	var b bytes.Buffer
	if err := render(&b); errors.Is(err, certificate.ErrLanguage) {
		return term.Usagef("%v", err)
	} else if err != nil {
		return err
	}
	return WriteFileDurable(out, b.Bytes(), 0o644, true)
}

// AreaOf returns the name of the area of an authority for commands that have no node, empty if its code is not built in.
func AreaOf(authority string) string { return registry.BuiltinDivisions().FullName(authority) }

// Exists reports whether path is taken. A path that cannot be examined counts as taken.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil || !errors.Is(err, fs.ErrNotExist)
}

// FirstOf is the beginning of a list for a message.
func FirstOf(list []string, n int) []string {
	if len(list) <= n {
		return list
	}
	return append(list[:n:n], fmt.Sprintf("and %d more", len(list)-n))
}

// NewDirectory has fill write the content of a directory, whose files it syncs. The directory gets the name target once all is there;
// after an error nothing is. target must not exist or be empty.
func NewDirectory(target string, fill func(dir string) error) error {
	if err := recipient.CheckTarget(target); err != nil {
		return err
	}
	abs, err := filepath.Abs(target)
	if err != nil {
		return err
	}
	partial, err := os.MkdirTemp(filepath.Dir(abs), "."+filepath.Base(abs)+".partial-")
	if err != nil {
		return err
	}
	defer durable.RemoveAll(partial) // gone already once it has its name
	if err := fill(partial); err != nil {
		return err
	}
	return recipient.Settle(partial, abs)
}

// SaveFile writes a command's only result, and prints the file's name.
func (a *App) SaveFile(path string, write func(io.Writer) error) error {
	if err := StreamFileDurable(path, 0o644, true, write); err != nil {
		return err
	}
	return a.PrintFile(path, path)
}

// PrintFile reports that a file was written: its name as JSON, or else a line of text.
func (a *App) PrintFile(path, text string) error {
	return a.Print(struct {
		File string `json:"file"`
	}{path}, func(w io.Writer) { fmt.Fprintln(w, text) })
}
