package recipient

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"

	"dengbei/node/nodepb"
)

// ReceiveExport writes the ZIP file of a transfer's export to what begin returns, once the node has registered the export. It returns nil only
// if the file came whole.
func ReceiveExport(stream nodepb.Custody_ExportClient, begin func() (io.Writer, error)) (*nodepb.ExportTransferEnd, error) {
	if _, err := stream.Recv(); err != nil {
		return nil, err
	}
	w, err := begin()
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	for {
		m, err := stream.Recv()
		if err != nil {
			return nil, cutShort(err)
		}
		if end := m.GetEnd(); end != nil {
			if !bytes.Equal(sum.Sum(nil), end.GetSha256()) {
				return nil, fmt.Errorf("%w: other bytes than it has written", ErrNode)
			}
			if _, err := stream.Recv(); !errors.Is(err, io.EOF) { // the node still registers the end
				return nil, errors.Join(ErrNode, err)
			}
			return end, nil
		}
		if _, err := io.MultiWriter(w, sum).Write(m.GetData()); err != nil {
			return nil, err
		}
	}
}

// ReceiveFile copies a streamed file to the writer that begin returns once the node has sent something.
func ReceiveFile(stream grpc.ServerStreamingClient[nodepb.FilePiece], begin func() (io.Writer, error)) error {
	piece, err := stream.Recv()
	if err != nil {
		return err
	}
	w, err := begin()
	for err == nil {
		if _, err = w.Write(piece.GetData()); err == nil {
			piece, err = stream.Recv()
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
