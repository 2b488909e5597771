package delivery

import (
	"io"

	"dengbei/registry/internal/unpack"
)

// IsArchive reports whether content begins as a ZIP, TAR, 7z, RAR, ISO or compressed file does.
func IsArchive(r io.ReaderAt, sizeBytes int64) bool { return unpack.KindOf(r, sizeBytes) != "" }

// WalkArchive visits the regular files of an archive, and stops at the first error. Content is valid until visit returns, and the caller
// bounds how much of it is read. Names may be unsafe as paths.
func WalkArchive(r io.ReaderAt, sizeBytes int64, visit func(name string, content io.Reader) error) error {
	return unpack.Walk(unpack.KindOf(r, sizeBytes), r, sizeBytes, func(m unpack.Member) error {
		if !m.Mode.IsRegular() {
			return nil
		}
		return visit(m.Path.Text, m.Content)
	})
}
