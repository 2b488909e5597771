package upload

import "dengbei/node/nodepb"

// maxBatchFiles bounds how long the centre hears nothing while files are opened on a slow share.
const maxBatchFiles = 64

// abilities are what a centre has said that it takes.
type abilities interface {
	GetTakesZstd() bool
	GetTakesBatches() bool
}

// sendPacked has send write files to stream, batched and compressed as far as the centre takes that.
func sendPacked(centre abilities, stream submitStream, send func(submitStream) error) error {
	stream = compressIf(centre.GetTakesZstd(), stream)
	if !centre.GetTakesBatches() {
		return send(stream)
	}

	b := &batching{submitStream: stream}
	err := send(b)
	if flushed := b.flush(); err == nil { // the files before one that has changed are sent too
		return flushed
	}
	return err
}

// batching sends small files that follow each other as one message of at most sendBytes.
type batching struct {
	submitStream
	record, first uint32 // the first file that waits
	sizes         []uint32
	data          []byte
}

// Send implements [submitStream].
func (b *batching) Send(m *nodepb.SubmitRequest) error {
	f := m.GetFile()
	small := f.GetLast() && len(f.GetData()) <= sendBytes/2
	follows := f.GetRecord() == b.record && f.GetFile() == b.first+uint32(len(b.sizes))
	if !small || !follows || len(b.sizes) == maxBatchFiles || len(b.data)+len(f.GetData()) > sendBytes {
		if err := b.flush(); err != nil {
			return err
		}
	}
	if !small {
		return b.submitStream.Send(m)
	}

	if len(b.sizes) == 0 {
		b.record, b.first = f.GetRecord(), f.GetFile()
	}
	b.sizes, b.data = append(b.sizes, uint32(len(f.GetData()))), append(b.data, f.GetData()...)
	return nil
}

func (b *batching) flush() error {
	if len(b.sizes) == 0 {
		return nil
	}
	f := &nodepb.FileData{Record: b.record, File: b.first, Data: b.data, BatchBytes: b.sizes, Last: true}
	b.sizes, b.data = b.sizes[:0], b.data[:0]
	return b.submitStream.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: f}})
}
