package call

import (
	"bufio"
	"io"
	"slices"

	"dengbei/node/nodepb"

	"google.golang.org/grpc"
)

// SendFile sends what write writes to a stream.
func SendFile(stream grpc.ServerStreamingServer[nodepb.FilePiece], write func(io.Writer) error) error {
	w := bufio.NewWriterSize(pieceWriter{stream}, pieceBytes)
	if err := write(w); err != nil {
		return err
	}
	return w.Flush()
}

const pieceBytes = 512 << 10

type pieceWriter struct {
	stream grpc.ServerStreamingServer[nodepb.FilePiece]
}

func (w pieceWriter) Write(b []byte) (int, error) {
	for piece := range slices.Chunk(b, pieceBytes) {
		if err := w.stream.Send(&nodepb.FilePiece{Data: slices.Clone(piece)}); err != nil { // the stream may keep it
			return 0, err
		}
	}
	return len(b), nil
}
