// Package upgrade refuses the programs that are older than the preceding release. With the gate for format levels in packages registry
// and ledger, it is the only code that asks which release another program runs. See docs/compatibility.md.
package upgrade

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

const askTimeout = 5 * time.Second

// untoldLevel is that of release 0.6, whose evidence names none. Earlier releases give no evidence at all.
const untoldLevel = 8

// judge reads a member's answer to a request for evidence. Silence and a refusal say nothing about its program.
func judge(e *nodepb.ServerEvidence, err error) (tooOld, known bool) {
	if err != nil {
		lacksMethod := status.Code(err) == codes.Unimplemented && rpc.Reason(err) == ""
		return lacksMethod, lacksMethod
	}

	level := e.GetWitness().GetBuildLevel()
	if level == 0 {
		level = untoldLevel
	}
	return level < registry.MinLevel, true
}

func ask(ctx context.Context, peers *rpc.Peers, serverID string) (*nodepb.ServerEvidence, error) {
	conn, err := peers.Conn(serverID)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return nodepb.NewWitnessingClient(conn).Evidence(ctx, &nodepb.ServerEvidenceRequest{})
}

// Check asks a member's running program, and returns an error if it is too old. A silent member passes.
// The registered level cannot stand in, since an upgraded member needs a quorum to report its new one.
func Check(ctx context.Context, peers *rpc.Peers, serverID string) error {
	if tooOld, _ := judge(ask(ctx, peers, serverID)); tooOld {
		return errTooOld(serverID)
	}
	return nil
}

func tooOldMessage(serverID string) *message.Message {
	code, _, _ := strings.Cut(serverID, "-")
	return message.New("upgrade.too_old", "centre", code)
}

func errTooOld(serverID string) error { return tooOldMessage(serverID).Wrap(registry.ErrLevel) }

// firstGRPCMinor is that of the gRPC library with which release 0.6, and any program that imports it, is built.
const firstGRPCMinor = 86

// CheckCaller returns an error for a client of a release before 0.6. Clients send no version, but their gRPC library sends its own.
func CheckCaller(ctx context.Context) error {
	for _, agent := range metadata.ValueFromIncomingContext(ctx, "user-agent") {
		// Our programs put nothing before the library's name, so another Go client can tell itself apart by naming itself.
		var minor int
		if _, other := fmt.Sscanf(agent, "grpc-go/1.%d", &minor); other == nil && minor < firstGRPCMinor {
			return message.New("upgrade.client_too_old").Wrap(registry.ErrLevel)
		}
	}
	return nil
}
