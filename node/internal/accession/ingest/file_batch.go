package ingest

import (
	"fmt"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// maxBatchedFiles is how many files one message of an upload may end.
const maxBatchedFiles = 1024

// fileBatch splits a message with several files into those that the files would have come in alone.
type fileBatch struct {
	record, file uint32   // of the next one
	sizes        []uint32 // of those that are left
	data         []byte   // their bytes
	plain        []byte   // room for what comes compressed
}

func (b *fileBatch) take(m *nodepb.FileData) (err error) {
	data, sizes := m.GetData(), m.GetBatchBytes()
	if m.GetPlainBytes() > 0 {
		if b.plain, err = decompress(b.plain, data, m.GetPlainBytes()); err != nil {
			return err
		}
		data = b.plain
	}

	var stated int64
	for _, size := range sizes {
		stated += int64(size)
	}
	if len(sizes) > maxBatchedFiles || stated != int64(len(data)) || !m.GetLast() {
		return fmt.Errorf("a batch of %d files states %d bytes and has %d; it must end each of at most %d: %w",
			len(sizes), stated, len(data), maxBatchedFiles, rpc.ErrInvalid)
	}
	b.record, b.file, b.sizes, b.data = m.GetRecord(), m.GetFile(), sizes, data
	return nil
}

// next returns the first file that is left.
func (b *fileBatch) next() *nodepb.SubmitRequest {
	f := &nodepb.FileData{Record: b.record, File: b.file, Data: b.data[:b.sizes[0]], Last: true}
	b.file, b.data, b.sizes = b.file+1, b.data[b.sizes[0]:], b.sizes[1:]
	return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: f}}
}
