package rpc

import (
	"errors"
	"io"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/gzip"
)

// The exporter of traces brings gRPC's gzip into the program, and with it every server would unpack what strangers send. There is no way to take a
// compressor out but to put another in its place.
func init() { encoding.RegisterCompressor(unpacksNothing{encoding.GetCompressor(gzip.Name)}) }

type unpacksNothing struct{ encoding.Compressor }

// Decompress implements [encoding.Compressor].
func (unpacksNothing) Decompress(io.Reader) (io.Reader, error) {
	return nil, errors.New("compressed calls are not taken")
}
