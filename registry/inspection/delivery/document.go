package delivery

import (
	"io"

	"dengbei/registry/internal/unpack"
)

// ErrDocumentTooLarge is returned for a document with too many parts or streams.
var ErrDocumentTooLarge = unpack.ErrLimit

// DocumentParts are the entries of a document that is a ZIP file, such as OFD or DOCX.
type DocumentParts = unpack.Parts

// OpenParts opens such a document with the inspection's bounds, compression methods and rules for names.
func OpenParts(r io.ReaderAt, sizeBytes int64) (*DocumentParts, error) {
	z, err := unpack.OpenZip(r, sizeBytes)
	if err != nil {
		return nil, err
	}
	return unpack.NewParts(z), nil
}

// OpenStreams returns the top-level streams of a compound file, such as DOC or XLS, by their names in lower case.
func OpenStreams(r io.ReaderAt, sizeBytes int64) (map[string]*io.LimitedReader, error) {
	return unpack.Streams(r, sizeBytes)
}
