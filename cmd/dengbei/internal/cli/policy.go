package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/tlog"
)

// ReadPolicy reads the policy file with the keys that verify certificates.
func ReadPolicy(file string) (*tlog.Policy, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read policy: %w", err)
	}
	policy, err := tlog.ParsePolicy(text)
	if err != nil {
		return nil, fmt.Errorf("policy %s: %w", file, err)
	}
	return policy, nil
}

// ReadPolicyHistory fetches the text of the policy history.
func ReadPolicyHistory(ctx context.Context, c *rpc.Client) ([]byte, error) {
	stream, err := c.Network.PolicyHistory(ctx, &nodepb.PolicyHistoryRequest{})
	if err != nil {
		return nil, err
	}
	var text []byte
	for {
		piece, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return text, nil
		}
		if err != nil {
			return nil, err
		}
		if text = append(text, piece.GetData()...); len(text) > tlog.MaxHistorySize {
			return nil, fmt.Errorf("more than %d bytes: %w", tlog.MaxHistorySize, tlog.ErrMalformed)
		}
	}
}

// FollowPolicy returns the policy in a file and the later ones that the node's history proves from it. The node need not be trusted:
// each link is countersigned under the policy before it.
func FollowPolicy(ctx context.Context, c *rpc.Client, file string) ([]*tlog.Policy, error) {
	policy, err := ReadPolicy(file)
	if err != nil {
		return nil, err
	}
	text, err := ReadPolicyHistory(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("policy history: %w", err)
	}
	links, err := tlog.ParseHistory(text)
	if err != nil {
		return nil, err
	}
	trail, err := policy.Follow(links)
	if err != nil {
		return nil, err
	}
	return trail.Policies, nil
}
