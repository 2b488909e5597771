package admin

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func keyCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "key", Short: "new keys for this centre and the network; a second officer approves each"}
	cmd.AddCommand(keyChainCommand(a), keyRetireCommand(a), keyRotateCommand(a), keyRotateLogCommand(a),
		keySuccessorCommand(a, "rotate-credential", "key of this node's credential", nodepb.NetworkClient.RotateCredential,
			`Give this node's credential another key, while it runs. The other centres refuse the old key as soon as the command has ended. The node with
the CA has to be reachable. If it fails, give it again: until then both keys may count. The programs of officers and units do not learn that
the old key has ended: if it was stolen, see "key rotate-ca" too.`),
		keyRotateCACommand(a),
		keySuccessorCommand(a, "rotate-gossip", "gossip key of the network", nodepb.NetworkClient.RotateGossipKey,
			`Give the network another gossip key, at the centre that has the CA. Members fetch it there, and take the old one for less than a minute more.
Do so after a centre was removed or replaced.`))
	return cmd
}

type rotation func(nodepb.NetworkClient, context.Context, *nodepb.RotateRequest, ...grpc.CallOption) (*nodepb.RotateReply, error)

func keySuccessorCommand(a *cli.App, use, what string, rotate rotation, long string) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{Use: use, Short: "replace the " + what, Long: long}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := rotate(c.Network, ctx, &nodepb.RotateRequest{})
		if err != nil {
			return fmt.Errorf("new %s: %w", what, err)
		}
		return showRotation(a, r, fmt.Sprintf("the %s is new: generation %d %s", what, r.GetGeneration(), r.GetFingerprint()))
	})
}

func showRotation(a *cli.App, r *nodepb.RotateReply, text string) error {
	v := struct {
		Generation  uint64 `json:"generation,omitempty"`
		Fingerprint string `json:"fingerprint,omitempty"`
	}{r.GetGeneration(), r.GetFingerprint()}
	return a.Print(v, func(w io.Writer) { fmt.Fprintln(w, text) })
}

func keyRotateCACommand(a *cli.App) *cobra.Command {
	var copied string
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "rotate-ca [--copy DIR]",
		Short: "replace the CA of the network",
		Long: `Give the network another CA, at the centre that has it, while everything runs. Without a flag the successor is made, and nothing else changes.
Copy the directory "ca" off-line then, and name the copy with --copy: if that holds the successor, it takes over. Nodes renew their credentials by
themselves, also after they were away. Those of officers and units stay good, for their keys are known; what else the old CA certifies counts for nothing.

Print the recovery kits anew. If the old key was stolen, have officers run "account renew" and give units new credentials: until then their programs
would take the thief for a centre.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		req, text := &nodepb.RotateCARequest{}, "the successor %s is made: copy the directory \"ca\" off-line, and run this again with --copy DIR"
		if copied != "" {
			next, err := identity.LoadNextCA(copied)
			if err != nil {
				return fmt.Errorf("--copy: run this without it first, and copy afterwards: %w", err)
			}
			req.Fingerprint, text = fmt.Sprintf("%x", next.Fingerprint()), "the CA of the network is new: %s"
		}
		r, err := c.Network.RotateCA(ctx, req)
		if err != nil {
			return fmt.Errorf("new CA: %w", err)
		}
		return showRotation(a, r, fmt.Sprintf(text, r.GetFingerprint()))
	})
	cmd.Flags().StringVar(&copied, "copy", "", "`DIR` with the copy that was made after the successor")
	return cmd
}

func keyRotateCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "rotate",
		Short: "give this centre new authority, cosigner and receipt keys",
		Long: `Give this centre new keys to sign with, while its node runs. What was signed before stays good: receipts, decisions, certificates,
countersignatures. From this moment on the old authority key counts for nothing that is registered later, whoever has it. The node
removes the old keys from its disk as soon as a countersigned checkpoint names the new ones, which takes a few seconds; destroy copies
of the data directory that still have them. Interrupted, the command may be given again.

If somebody may have had the whole disk, this is not enough, for the node's credential was on it too: have the centre enrolled again with
"network invite --replace".`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Network.RotateKeys(ctx, &nodepb.RotateKeysRequest{})
		if err != nil {
			return fmt.Errorf("new keys: %w", err)
		}
		v := struct {
			Cosigner  string `json:"cosigner"`
			Authority string `json:"authority"`
		}{r.GetCosignerVkey(), r.GetAuthorityVkey()}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "this centre signs with new keys\ncosigner\t%s\nauthority\t%s\n", v.Cosigner, v.Authority)
		})
	})
}

func keyRotateLogCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "rotate-log",
		Short: "give the network's log a new key; at a voter",
		Long: `Give the log that all certificates stand on a new key, sealed to every present voter. The log signs with it once all of them have it;
"network status" names who keeps it waiting. When a voter leaves this happens by itself. Centres of other networks that countersign the log
need the new key, from "policy get", in their configuration.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Network.RotateLogKey(ctx, &nodepb.RotateLogKeyRequest{})
		if err != nil {
			return fmt.Errorf("new key of the log: %w", err)
		}
		v := struct {
			Next string `json:"next_log_key"`
		}{r.GetVkey()}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "the log signs with this key once every voter has it:\n%s\n", v.Next)
		})
	})
}
