package rescan

import (
	"errors"
	"fmt"
	"io"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// Server is the gRPC service ItemScans.
type Server struct {
	nodepb.UnimplementedItemScansServer
	*Service
}

// Add implements [nodepb.ItemScansServer].
func (s Server) Add(stream nodepb.ItemScans_AddServer) error {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return err
	}
	first, err := stream.Recv()
	if err != nil && err != io.EOF {
		return err
	}

	req := first.GetScan()
	id, err := item.ParseID(req.GetItem())
	if err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	id = recordinfo.PresentID(s.c.Ledger.State(), id)
	scan, sizes := Scan{Ordinal: id.Ordinal, Replaces: req.GetReplaces()}, map[string]int64{}
	for i, f := range req.GetFiles() {
		sha256, sm3, err := parseDigests(f.GetSha256(), f.GetSm3())
		if err != nil {
			return fmt.Errorf("file %d: %w: %w", i+1, rpc.ErrInvalid, err)
		}
		if i > 0 && f.GetPath() <= scan.Files[i-1].Path {
			return errRequest
		}
		sizes[f.GetPath()] = int64(f.GetSizeBytes())
		scan.Files = append(scan.Files, intake.File{Path: f.GetPath(), SizeBytes: sizes[f.GetPath()], SHA256: sha256, SM3: sm3})
	}

	if change := req.GetPage(); change != nil {
		if scan, err = s.withPageChange(ctx, id, scan, change); err != nil {
			return err
		}
	}

	data := &dataReader{stream: stream}
	submission, err := s.Submit(ctx, Batch{
		Record: id.Record, Scans: []Scan{scan}, Reason: req.GetReason(), By: rpc.CallerOf(ctx).Subject,
		Open: func(path string) (io.ReadCloser, error) { return io.NopCloser(io.LimitReader(data, sizes[path])), nil },
	})
	if errors.Is(err, recordinfo.ErrOvertaken) {
		return errPagesChanged(id)
	} else if err != nil {
		return err
	}
	return stream.Send(&nodepb.AddScanReply{Submission: submission.Hex()})
}

// dataReader reads the bytes that follow the first message.
type dataReader struct {
	stream nodepb.ItemScans_AddServer
	rest   []byte
}

func (r *dataReader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		next, err := r.stream.Recv()
		if err != nil {
			return 0, err
		}
		if r.rest = next.GetData(); len(r.rest) == 0 {
			return 0, fmt.Errorf("a message without data among the files of a scan: %w", rpc.ErrInvalid)
		}
	}

	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func parseDigests(sha256Hex, sm3Hex string) (sha256, sm3 digest.Digest, _ error) {
	sha256, errSHA256 := digest.Parse(sha256Hex)
	sm3, errSM3 := digest.Parse(digest.SM3.String() + ":" + sm3Hex)
	return sha256, sm3, errors.Join(errSHA256, errSM3)
}
