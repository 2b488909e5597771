package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/access"
	"dengbei/node/account"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// targetFlags say which node a command talks to and as whom.
type targetFlags struct {
	config     string // the node's own configuration: its address, and the officers' credentials in its data directory
	node       string // host:port, with credential
	credential string // directory
	as         string // name of the credential in its directory
}

// credentials is the directory of a node's credentials inside its data directory.
const credentials = "credentials"

func (a *app) targetFlagsOf(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.target.config, "config", "", "configuration `FILE` of the node on this machine")
	f.StringVar(&a.target.node, "node", "", "peer port of a node, `HOST:PORT`")
	f.StringVar(&a.target.credential, "credential", "", "`DIR` with the credential or API token to use (default with --config: the node's own)")
	f.StringVar(&a.target.as, "as", "", "`ACCOUNT` to act as, of those whose credentials lie together (default: the role that the command needs)")
}

// A role names one of the officers' credentials on a node.
type role string

const (
	asOperator  role = "operator"
	asSecurity  role = "security"
	asAuditor   role = "auditor"
	asRegistrar role = "registrar"
	asCustodian role = "custodian"
)

// resolve turns flags and environment into a target. def is the role a command needs on the node's own machine.
func (t targetFlags) resolve(env func(string) string, def role) (rpc.Target, error) {
	if t.config == "" && t.node == "" { // a flag of either kind beats the environment
		t.config, t.node = env("DENGBEI_CONFIG"), env("DENGBEI_NODE")
		if t.node != "" && t.credential != "" {
			t.config = ""
		}
	}
	if t.credential == "" && t.config == "" {
		t.credential = env("DENGBEI_CREDENTIAL")
	}
	if t.as != "" && !identity.ValidAccount(t.as) {
		return rpc.Target{}, term.Usagef("--as %q: want the name of an account, such as operator or registrar", t.as)
	}
	def = cmp.Or(role(t.as), def)
	switch {
	case t.config != "" && t.node != "":
		return rpc.Target{}, term.Usagef("give --config or --node (DENGBEI_CONFIG, DENGBEI_NODE), not both")
	case t.config != "":
		c, err := config.Load(t.config)
		if err != nil {
			return rpc.Target{}, err
		}
		target := targetOf(c, def)
		if t.credential != "" {
			target.CredentialDir, target.Name = t.credential, credentialName(t.credential, t.as, def)
		}
		return target, nil
	case t.node != "" && t.credential == "":
		return rpc.Target{}, term.Usagef("--node needs --credential DIR (DENGBEI_CREDENTIAL)")
	case t.node != "":
		if _, _, err := net.SplitHostPort(t.node); err != nil {
			return rpc.Target{}, term.Usagef("--node %q: want HOST:PORT", t.node)
		}
		return rpc.Target{Address: t.node, CredentialDir: t.credential, Name: credentialName(t.credential, t.as, def)}, nil
	default:
		return rpc.Target{}, term.Usagef("which node? give --config FILE, or --node HOST:PORT and --credential DIR")
	}
}

// credentialName is how the credential in dir is called: a client's, or an officer's in a node's own directory.
func credentialName(dir, as string, def role) string {
	if as != "" {
		return as
	}
	for _, name := range append([]string{clientName, string(def)}, access.Names(account.First())...) {
		if exists(filepath.Join(dir, name+".crt")) {
			return name
		}
	}
	return clientName
}

// targetOf is the node that c configures, on the loopback address if it listens everywhere.
func targetOf(c config.Config, as role) rpc.Target {
	return rpc.Target{Address: c.Peer.Local(), CredentialDir: c.Path(credentials), Name: string(as)}
}

// dial opens a client to the node that the flags name.
func (a *app) dial(ctx context.Context, def role) (*rpc.Client, error) {
	t, err := a.target.resolve(a.Env, def)
	if err != nil {
		return nil, err
	}
	c, err := rpc.Dial(ctx, t)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", t.Address, err)
	}
	return c, nil
}

// withNode runs do with a client of the node that the flags name.
func (a *app) withNode(ctx context.Context, def role, do func(*rpc.Client) error) error {
	c, err := a.dial(ctx, def)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go stayActive(ctx, c)
	return do(c)
}

// stayActive keeps a session from ending while a command works for long without its node, as when it reads a disc back.
func stayActive(ctx context.Context, c *rpc.Client) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(2 * time.Minute):
		}
		if _, err := c.Accounts.Me(ctx, &nodepb.MeRequest{}); rpc.Refused(err) { // the command's next call says so
			return
		}
	}
}

// calling makes cmd a command that does all its work with one client.
func (a *app) calling(def role, cmd *cobra.Command, do func(ctx context.Context, c *rpc.Client, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.withNode(cmd.Context(), def, func(c *rpc.Client) error { return do(cmd.Context(), c, args) })
	}
	return a.targeted(cmd)
}
