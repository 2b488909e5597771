package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// TargetFlags say which node a command talks to and as whom.
type TargetFlags struct {
	Config     string // the node's own configuration: its address, and the officers' credentials in its data directory
	Node       string // host:port, with credential
	Credential string // directory
	As         string // name of the credential in its directory
}

// credentials is the directory of a node's credentials inside its data directory.
const credentials = "credentials"

// AddTargetFlags adds the flags that name a node and a credential.
func (a *App) AddTargetFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.Target.Config, "config", "", "configuration `FILE` of the node on this machine")
	f.StringVar(&a.Target.Node, "node", "", "peer port of a node, `HOST:PORT`")
	f.StringVar(&a.Target.Credential, "credential", "", "`DIR` with the credential or API token to use (default with --config: the node's own)")
	f.StringVar(&a.Target.As, "as", "", "`ACCOUNT` to act as, of those whose credentials lie together (default: the role that the command needs)")
}

// A Role names one of the officers' credentials on a node.
type Role string

// The roles that commands act in by default.
const (
	AsOperator  Role = "operator"
	AsSecurity  Role = "security"
	AsAuditor   Role = "auditor"
	AsRegistrar Role = "registrar"
	AsCustodian Role = "custodian"
)

// Resolve turns flags and environment into a target. def is the role a command needs on the node's own machine.
// Where no account is named after that role, as in a small archive, the officer who has signed in there acts.
func (t TargetFlags) Resolve(env func(string) string, def Role) (rpc.Target, error) {
	return t.resolveOpen(env, def, func(_ config.Config, own *rpc.Target) (err error) {
		if t.As == "" && !hasAccount(own.CredentialDir, own.Name) {
			own.Name, err = signedIn(own.CredentialDir, own.Name)
		}
		return err
	})
}

// resolveOpen is [TargetFlags.resolve], but never picks a closed account.
func (t TargetFlags) resolveOpen(env func(string) string, def Role, choose func(config.Config, *rpc.Target) error) (rpc.Target, error) {
	target, err := t.resolve(env, def, choose)
	if err == nil && t.As == "" {
		target.Name, err = unlessClosed(target.CredentialDir, target.Name, def)
	}
	return target, err
}

// NodeDirs returns where the node on this machine keeps its data, or nothing if its configuration is not named.
func (t TargetFlags) NodeDirs(env func(string) string) ([]string, error) {
	file := t.withEnvironment(env).Config
	if file == "" {
		return nil, nil
	}
	c, err := config.Load(file)
	if err != nil {
		return nil, err
	}

	dirs := []string{c.DataDir}
	for _, v := range c.Volumes {
		if v.Path != "" {
			dirs = append(dirs, v.Path)
		}
	}
	return dirs, nil
}

func (t TargetFlags) withEnvironment(env func(string) string) TargetFlags {
	if t.Config == "" && t.Node == "" { // a flag of either kind beats the environment
		t.Config, t.Node = env("DENGBEI_CONFIG"), env("DENGBEI_NODE")
		if t.Node != "" && t.Credential != "" {
			t.Config = ""
		}
	}
	if t.Credential == "" && t.Config == "" {
		t.Credential = env("DENGBEI_CREDENTIAL")
	}
	return t
}

// resolve has choose finish a target that uses the node's own credentials.
func (t TargetFlags) resolve(env func(string) string, def Role, choose func(config.Config, *rpc.Target) error) (rpc.Target, error) {
	t = t.withEnvironment(env)
	if t.As != "" && !identity.ValidAccount(t.As) {
		return rpc.Target{}, term.Usage(message.New("usage.account", "value", fmt.Sprintf("%q", t.As)))
	}
	def = cmp.Or(Role(t.As), def)
	switch {
	case t.Config != "" && t.Node != "":
		return rpc.Target{}, term.Usage(message.New("usage.config_and_node"))
	case t.Config != "":
		c, err := config.Load(t.Config)
		if err != nil {
			return rpc.Target{}, err
		}
		target := TargetOf(c, def)
		if t.Credential != "" {
			target.CredentialDir, target.Name = t.Credential, CredentialName(t.Credential, t.As, def)
		} else if err = c.CheckDataDir(); err == nil {
			err = choose(c, &target)
		}
		return target, err
	case t.Node != "" && t.Credential == "":
		return rpc.Target{}, term.Usage(message.New("usage.credential"))
	case t.Node != "":
		if _, _, err := net.SplitHostPort(t.Node); err != nil {
			return rpc.Target{}, term.Usage(message.New("usage.node_address", "value", fmt.Sprintf("%q", t.Node)))
		}
		return rpc.Target{Address: t.Node, CredentialDir: t.Credential, Name: CredentialName(t.Credential, t.As, def)}, nil
	default:
		return rpc.Target{}, term.Usage(message.New("usage.node"))
	}
}

// CredentialName is how the credential in dir is called: a client's, or an officer's in a node's own directory.
func CredentialName(dir, as string, def Role) string {
	if as != "" {
		return as
	}
	for _, name := range append([]string{ClientName, string(def)}, access.Names(account.First())...) {
		if Exists(filepath.Join(dir, name+".crt")) {
			return name
		}
	}
	return ClientName
}

// TargetOf is the node that c configures, on the loopback address if it listens everywhere.
func TargetOf(c config.Config, as Role) rpc.Target {
	return rpc.Target{Address: c.Peer.Local(), CredentialDir: c.Path(credentials), Name: string(as), HeaderFrom: c.HeaderFrom("peer")}
}

// Dial opens a client to the node that the flags name.
func (a *App) Dial(ctx context.Context, def Role) (*rpc.Client, error) {
	t, err := a.Target.Resolve(a.Env, def)
	if err != nil {
		return nil, err
	}
	c, err := rpc.Dial(ctx, t)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", t.Address, err)
	}
	return c, nil
}

// WithNode runs do with a client of the node that the flags name.
func (a *App) WithNode(ctx context.Context, def Role, do func(*rpc.Client) error) error {
	if a.Client != nil {
		return do(a.Client)
	}

	c, err := a.Dial(ctx, def)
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

// WithClient makes cmd a command that does all its work with one client.
func (a *App) WithClient(def Role, cmd *cobra.Command, do func(ctx context.Context, c *rpc.Client, args []string) error) *cobra.Command {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.WithNode(cmd.Context(), def, func(c *rpc.Client) error { return do(cmd.Context(), c, args) })
	}
	return a.WithTargetFlags(cmd)
}

// WithTargetFlags adds the flags that name a node.
func (a *App) WithTargetFlags(cmd *cobra.Command) *cobra.Command {
	a.AddTargetFlags(cmd)
	return cmd
}
