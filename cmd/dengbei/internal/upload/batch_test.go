package upload

import (
	"fmt"
	"slices"
	"testing"

	"dengbei/node/nodepb"
)

// outline notes each message as record/file, its length and the number of files in its batch.
type outline []string

func (o *outline) Send(m *nodepb.SubmitRequest) error {
	f := m.GetFile()
	*o = append(*o, fmt.Sprintf("%d/%d %d %d", f.GetRecord(), f.GetFile(), len(f.GetData()), len(f.GetBatchBytes())))
	return nil
}

func TestSmallFilesShareAMessage(t *testing.T) {
	type piece struct {
		record, file uint32
		sizeBytes    int
		last         bool
	}
	run := func(files uint32, sizeBytes int) (all []piece) {
		for file := range files {
			all = append(all, piece{0, file, sizeBytes, true})
		}
		return all
	}
	for _, tt := range []struct {
		name  string
		taken bool
		give  []piece
		want  outline
	}{
		{"for a centre of the release", false, run(2, 10), outline{"0/0 10 0", "0/1 10 0"}},
		{"until it is full", true, run(17, 4096), outline{"0/0 65536 16", "0/16 4096 1"}},
		{"empty files", true, run(maxBatchFiles+1, 0), outline{"0/0 0 64", "0/64 0 1"}},
		{"a gap, and another record", true, []piece{{0, 0, 1, true}, {0, 2, 2, true}, {1, 3, 3, true}}, outline{"0/0 1 1", "0/2 2 1", "1/3 3 1"}},
		{"around a large file", true, []piece{{0, 0, 1, true}, {0, 1, sendBytes, false}, {0, 1, 2, true}, {0, 2, 3, true}},
			outline{"0/0 1 1", "0/1 65536 0", "0/1 5 2"}},
	} {
		var got outline
		err := sendPacked(&nodepb.Wanted{TakesBatches: tt.taken}, &got, func(to submitStream) error {
			for _, p := range tt.give {
				f := &nodepb.FileData{Record: p.record, File: p.file, Data: make([]byte, p.sizeBytes), Last: p.last}
				if err := to.Send(&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: f}}); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("%s: sent %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}
