package delivery

import (
	"io"

	"dengbei/registry/internal/dump"
	"dengbei/registry/internal/unpack"
)

// EachDecompressed gives visit the members of an archive or a compressed stream, the blocks of a dump in the custom format of pg_dump, or
// else the file itself.
func EachDecompressed(file io.ReaderAt, sizeBytes int64, visit func(io.Reader) error) error {
	whole := io.NewSectionReader(file, 0, sizeBytes)
	if dump.IsCustom(file) {
		return dump.EachBlock(whole, visit)
	}

	kind := unpack.KindOf(file, sizeBytes)
	if kind == "" {
		return visit(whole)
	}
	return unpack.Walk(kind, file, sizeBytes, func(m unpack.Member) error {
		if !m.Mode.IsRegular() {
			return nil
		}
		return visit(m.Content)
	})
}
