package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// escrowNode answers every split with err.
type escrowNode struct {
	nodepb.BackupsClient
	err error
}

func (escrowNode) Split(_ context.Context, req *nodepb.SplitRequest, _ ...grpc.CallOption) (*nodepb.SplitReply, error) {
	return &nodepb.SplitReply{Shares: make([][]byte, len(req.GetOfficers()))}, nil
}

func (n escrowNode) Escrow(context.Context, *nodepb.EscrowRequest, ...grpc.CallOption) (*nodepb.EscrowReply, error) {
	return &nodepb.EscrowReply{}, n.err
}

// New shares count once their bundle is registered. They may go only if that has certainly not happened.
func TestSplitEscrowKeepsSharesThatMayCount(t *testing.T) {
	spec := escrowSpec{threshold: 2, shares: 2}
	for range spec.shares {
		//lint:ignore SA1019 the released formats have X25519 keys
		id, err := age.GenerateX25519Identity()
		if err != nil {
			t.Fatal(err)
		}
		spec.officers = append(spec.officers, id.Recipient().String())
	}
	for _, tt := range []struct {
		name string
		err  error
		stay bool
	}{
		{"registered", nil, true},
		{"no answer", &rpc.Error{Code: codes.Unavailable}, true},
		{"the leader changed", &rpc.Error{Code: codes.Aborted, Reason: "OUTCOME_UNKNOWN"}, true},
		{"the node failed at something", &rpc.Error{Code: codes.Internal, Reason: "INTERNAL"}, true},
		{"its disk is full", &rpc.Error{Code: codes.ResourceExhausted, Reason: "STORE_FULL"}, true},
		{"the time was up", context.DeadlineExceeded, true},
		{"no rights", &rpc.Error{Code: codes.PermissionDenied, Reason: "DENIED"}, false},
		{"the centre is not recovered", &rpc.Error{Code: codes.FailedPrecondition, Reason: "RECOVERING"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			spec.out = filepath.Join(t.TempDir(), "shares")
			c := &rpc.Client{Backups: escrowNode{err: tt.err}, Subject: identity.Subject{Network: "test", Code: "330102"}}
			if _, err := splitEscrow(t.Context(), c, spec); !errors.Is(err, tt.err) || err != nil && tt.stay != strings.Contains(err.Error(), "keep both") {
				t.Errorf("splitEscrow = %v", err)
			}
			left, err := os.ReadDir(spec.out)
			if err != nil || (len(left) == int(spec.shares)) != tt.stay || !tt.stay && len(left) > 0 {
				t.Errorf("%d shares are left, %v; want them to stay: %t", len(left), err, tt.stay)
			}
		})
	}
}
