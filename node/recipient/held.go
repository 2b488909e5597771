package recipient

import (
	"errors"
	"slices"

	"dengbei/chunkstore/digest"
)

// An archive holds files of up to maxHeldFileBytes back, to hash them side by side. The room is for eight scans of a page.
const maxHeldFileBytes, maxHeldBytes, maxHeldFiles = 8 << 20, 40 << 20, 256

// errEnds is returned with the error about a file that is not in the archive.
var errEnds = errors.New("the archive ends before it: restore again")

// heldFiles have arrived and are not compared yet.
type heldFiles struct {
	files     []heldFile
	sizeBytes int64
	begun     []byte   // of the file under way
	spare     [][]byte // buffers of earlier files
}

type heldFile struct {
	*file
	content []byte
}

// begin makes room for a file.
func (h *heldFiles) begin(sizeBytes int64) {
	for len(h.spare) > 0 { // one that does not fit is dropped, so that the buffers follow the sizes of the files
		h.begun, h.spare = h.spare[0][:0], slices.Delete(h.spare, 0, 1)
		if room := int64(cap(h.begun)); sizeBytes <= room && room <= 2*sizeBytes {
			return
		}
	}
	h.begun = make([]byte, 0, sizeBytes+sizeBytes/4) // the next ones differ a little
}

// commit ends the file under way, and reports whether it is time to release the files.
func (h *heldFiles) commit(f *file) bool {
	h.files, h.sizeBytes, h.begun = append(h.files, heldFile{f, h.begun}), h.sizeBytes+f.SizeBytes, nil
	return len(h.files) == maxHeldFiles || h.sizeBytes+f.SizeBytes > maxHeldBytes
}

// release compares the files and gives them to write in order, up to the first that differs. None is held afterwards.
func (h *heldFiles) release(onlySM3 bool, write func(heldFile) error) error {
	files, contents := h.files, make([][]byte, len(h.files))
	for i, f := range files {
		contents[i] = f.content
	}
	h.files, h.sizeBytes, h.spare = nil, 0, contents

	sm3 := digest.SM3OfEach(contents)
	var sha256 []digest.Digest
	if !onlySM3 {
		sha256 = digest.OfEach(contents)
	}

	for i, f := range files {
		sum := f.SHA256
		if !onlySM3 {
			sum = sha256[i]
		}
		if err := f.compare(sum, sm3[i]); err != nil {
			return errors.Join(err, errEnds)
		}
		if err := write(f); err != nil {
			return err
		}
	}
	return nil
}
