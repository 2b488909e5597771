package synthetic

import (
	"context"
	"errors"
	"fmt"
	"iter"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// Propose has commands registered in the name of the centre as, through the node of the centre at. The former's node need not run.
func Propose(ctx context.Context, as, at config.Config, all iter.Seq[*registrypb.Command]) error {
	peer, err := rpc.Dial(ctx, rpc.Target{Address: at.Peer.Listen, CredentialDir: as.Path("credentials"), Name: "node"})
	if err != nil {
		return err
	}
	defer peer.Close()

	for command := range all {
		b, err := proto.Marshal(command)
		if err != nil {
			return err
		}
		if r, err := peer.Peering.Propose(ctx, &nodepb.ProposeRequest{Commands: [][]byte{b}}); err != nil || r.GetOutcomes()[0].GetReason() != "" {
			return errors.Join(err, fmt.Errorf("not registered: %v", r))
		}
	}
	return nil
}
