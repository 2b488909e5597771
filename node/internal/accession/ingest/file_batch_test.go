package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// sentFiles is a stream that ends after its messages.
type sentFiles struct {
	nodepb.Submissions_SubmitServer
	messages []*nodepb.FileData
}

func (s *sentFiles) Context() context.Context { return context.Background() }

func (s *sentFiles) Recv() (*nodepb.SubmitRequest, error) {
	if len(s.messages) == 0 {
		return nil, io.EOF
	}
	f := s.messages[0]
	s.messages = s.messages[1:]
	return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: f}}, nil
}

// receivedFiles describes the messages that a handler gets, and returns what ended them.
func receivedFiles(t *testing.T, sent ...*nodepb.FileData) (got []string, err error) {
	stream := Attend(&sentFiles{messages: sent}, time.Hour, t.Context().Done())
	for range len(sent)*maxBatchedFiles + 1 {
		m, err := stream.Recv()
		if err != nil {
			return got, err
		}
		f := m.GetFile()
		got = append(got, fmt.Sprintf("%d/%d %q %t", f.GetRecord(), f.GetFile(), f.GetData(), f.GetLast()))
	}
	return got, nil
}

func TestABatchArrivesAsItsFiles(t *testing.T) {
	got, err := receivedFiles(t,
		&nodepb.FileData{Record: 1, File: 4, Data: []byte("be")},
		&nodepb.FileData{Record: 1, File: 4, Data: []byte("ginend"), BatchBytes: []uint32{3, 0, 3}, Last: true},
		&nodepb.FileData{Record: 2, Data: zstd.EncodeTo(nil, []byte("abc")), PlainBytes: 3, BatchBytes: []uint32{1, 2}, Last: true})
	want := []string{`1/4 "be" false`, `1/4 "gin" true`, `1/5 "" true`, `1/6 "end" true`, `2/0 "a" true`, `2/1 "bc" true`}
	if !errors.Is(err, io.EOF) || !slices.Equal(got, want) {
		t.Errorf("received %q, %v; want %q", got, err, want)
	}
}

func TestAWrongBatchGivesNoFile(t *testing.T) {
	for name, batch := range map[string]*nodepb.FileData{
		"too short":       {Data: []byte("ab"), BatchBytes: []uint32{1, 2}, Last: true},
		"too long":        {Data: []byte("ab"), BatchBytes: []uint32{1}, Last: true},
		"sizes that wrap": {Data: []byte("ab"), BatchBytes: []uint32{1<<32 - 1, 3}, Last: true},
		"too many":        {BatchBytes: make([]uint32, maxBatchedFiles+1), Last: true},
		"not ended":       {Data: []byte("ab"), BatchBytes: []uint32{1, 1}},
		"no frame":        {Data: []byte("ab"), PlainBytes: 2, BatchBytes: []uint32{1, 1}, Last: true},
	} {
		if got, err := receivedFiles(t, batch); len(got) > 0 || !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("%s: received %q, %v; want ErrInvalid", name, got, err)
		}
	}
}

func FuzzFileBatch(f *testing.F) {
	f.Add([]byte("abc"), uint32(0), uint32(1), uint32(2))
	f.Add(zstd.EncodeTo(nil, []byte("abc")), uint32(3), uint32(3), uint32(0))
	f.Fuzz(func(t *testing.T, data []byte, plainBytes, first, second uint32) {
		var b fileBatch
		if b.take(&nodepb.FileData{Data: data, PlainBytes: plainBytes, BatchBytes: []uint32{first, second}, Last: true}) != nil {
			return
		}
		if len(b.next().GetFile().GetData()) != int(first) || len(b.next().GetFile().GetData()) != int(second) || len(b.data) > 0 {
			t.Error("the files are not the stated ones")
		}
	})
}
