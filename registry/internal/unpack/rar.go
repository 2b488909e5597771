package unpack

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/nwaples/rardecode/v2"
)

func walkRAR(file *io.SectionReader, visit func(Member) error) error {
	r, err := rardecode.NewReader(file, rardecode.MaxDictionarySize(maxDictionaryBytes))
	for err == nil {
		var h *rardecode.FileHeader
		if h, err = r.Next(); err == io.EOF {
			return nil
		}
		if err != nil {
			break
		}
		if h.Encrypted {
			return ErrEncrypted
		}
		m := Member{Name: h.Name, SizeBytes: h.UnPackedSize, Mode: h.Mode(), ModTime: h.ModificationTime, Content: rarMember{r}}
		if h.UnKnownSize {
			m.SizeBytes = -1
		}
		if h.LinkType != 0 {
			m.Mode |= fs.ModeSymlink
		}
		if err := visit(m); err != nil {
			return err
		}
	}
	return rarError(err)
}

type rarMember struct{ in io.Reader }

func (m rarMember) Read(b []byte) (int, error) {
	n, err := m.in.Read(b)
	return n, rarError(err)
}

func rarError(err error) error {
	switch {
	case errors.Is(err, rardecode.ErrArchiveEncrypted), errors.Is(err, rardecode.ErrArchivedFileEncrypted):
		return ErrEncrypted
	case errors.Is(err, rardecode.ErrDictionaryTooLarge):
		return ErrLimit
	case errors.Is(err, rardecode.ErrMultiVolume), errors.Is(err, rardecode.ErrFileNameRequired), errors.Is(err, rardecode.ErrBadVolumeNumber):
		return fmt.Errorf("%w: RAR volumes", ErrUnsupported)
	case errors.Is(err, rardecode.ErrUnknownVersion), errors.Is(err, rardecode.ErrUnknownDecoder), errors.Is(err, rardecode.ErrUnsupportedDecoder):
		return fmt.Errorf("%w: RAR version", ErrUnsupported)
	}
	return err
}
