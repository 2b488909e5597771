package rpc

import (
	"context"
	"io"

	"dengbei/node/nodepb"
)

// AddScan sends a new scan of an item, and returns the ID of its submission. open opens the n-th of its files.
func (c *Client) AddScan(ctx context.Context, scan *nodepb.NewScan, open func(n int) (io.ReadCloser, error)) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.ItemScans.Add(ctx)
	if err != nil {
		return "", err
	}

	err = stream.Send(&nodepb.AddScanRequest{Part: &nodepb.AddScanRequest_Scan{Scan: scan}})
	for n := 0; n < len(scan.GetFiles()) && err == nil; n++ {
		var content io.ReadCloser
		if content, err = open(n); err == nil {
			err = sendScanFile(stream, content)
			content.Close()
		}
	}
	if err == nil {
		err = stream.CloseSend()
	}
	if err != nil && err != io.EOF { // with EOF the node has answered early, and its answer says why
		return "", err
	}

	reply, err := stream.Recv()
	if err == nil {
		_, _ = stream.Recv() // the node ends the call, and logs it as done
	}
	return reply.GetSubmission(), err
}

func sendScanFile(stream nodepb.ItemScans_AddClient, content io.Reader) error {
	for {
		piece, err := io.ReadAll(io.LimitReader(content, 256<<10))
		if err != nil || len(piece) == 0 {
			return err
		}
		if err := stream.Send(&nodepb.AddScanRequest{Part: &nodepb.AddScanRequest_Data{Data: piece}}); err != nil {
			return err
		}
	}
}
