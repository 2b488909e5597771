package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
	"dengbei/node/config"
)

func nodeCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "node", Short: "run, enrol and examine this machine's node"}
	cmd.AddCommand(nodeRunCommand(a), nodeEnrolCommand(a), nodeDoctorCommand(a), nodeSupportCommand(a), nodeRollbackCommand(a), nodeReleaseCommand(a),
		nodeLaterDecisionsCommand(a), nodeRecoveredCommand(a), nodeReinstateCommand(a), nodeMoveCommand(a))
	return cmd
}

func nodeRunCommand(a *cli.App) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "run --config FILE",
		Short: "run the node until it is told to stop",
		Long: `Run the node of an archive centre until SIGINT or SIGTERM. A node that leads hands leadership over before it ends.
A node that reaches no quorum starts all the same. It receives submissions once any other centre has answered; see "node rollback".
The log is JSON lines on standard error. With --json, one line with the addresses goes to standard output once the node serves.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			return runNode(cmd.Context(), a, c, func(ctx context.Context, log *slog.Logger, ready func(node.Addresses)) error {
				return node.Run(ctx, c, log, ready)
			})
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` (required)")
	return cmd
}

// readyView is what a node says once it serves.
type readyView struct {
	Centre string `json:"centre"`
	Peer   string `json:"peer_address"`
	Gossip string `json:"gossip_address"`
	Web    string `json:"web_address"`
}

// gcHeadroom counts as memory in use, though nothing is written there and no page of it is taken. The heap of a small node, 15 MB, so
// grows to 70 MB instead of 30 before it is collected, and a larger one by no more than that.
const gcHeadroom = 20 << 20

func runNode(ctx context.Context, a *cli.App, c config.Config, run func(context.Context, *slog.Logger, func(node.Addresses)) error) error {
	headroom := make([]byte, gcHeadroom)
	defer runtime.KeepAlive(headroom)
	log := slog.New(slog.NewJSONHandler(a.Err, &slog.HandlerOptions{Level: logLevel(c.LogLevel)}))
	if err := node.KeepOutOfCores(); err != nil {
		log.Warn("a core dump of this node would hold its keys", "err", err)
	}
	var printed error
	err := run(ctx, log, func(addr node.Addresses) {
		s := readyView{Centre: c.Centre, Peer: addr.Peer, Gossip: addr.Gossip, Web: addr.Web}
		if a.JSON {
			printed = a.Print(s, nil)
			return
		}
		log.Info("node serves", "centre", s.Centre, "peer", s.Peer, "gossip", s.Gossip, "web", s.Web)
	})
	if err != nil && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		err = nil // told to stop, and stopped
	}
	if errors.Is(err, node.ErrMove) || errors.Is(err, node.ErrNewerFormat) {
		return &term.CodeError{Code: exitRefused, Err: err}
	}
	return errors.Join(err, printed)
}

func logLevel(name string) slog.Level {
	var l slog.Level
	if err := l.UnmarshalText([]byte(name)); err != nil {
		return slog.LevelInfo
	}
	return l
}

// loadConfig reads a node's configuration; without --config that is wrong usage.
func loadConfig(file string) (config.Config, error) {
	if file == "" {
		file = os.Getenv("DENGBEI_CONFIG")
	}
	if file == "" {
		return config.Config{}, term.Usagef("which node? give --config FILE")
	}
	return config.Load(file)
}

func nodeEnrolCommand(a *cli.App) *cobra.Command {
	var file, token string
	var noCallBack bool
	cmd := &cobra.Command{
		Use:   "enrol --config FILE --token -",
		Short: "make this machine the node of an invited centre",
		Long: `Use up an invitation: make keys, have them certified by the network's CA, and write credentials and members into the
data directory. The token is what "network invite" printed. It is read from standard input, which keeps it out of the
list of processes. A second try after a crash goes on where the first stopped; a token that was used elsewhere is refused.
On a node that is enrolled, the command changes nothing: it exits with 0 for the token that was used there or for none, and refuses any other.
The voters first call this machine back at peer.advertise. If they cannot, a county works with outgoing connections
alone, and has no vote. If the enrolment is refused for a connection, the token stays valid.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if token != "-" {
				return term.Usagef("give --token - and the token on standard input: others can read a command line")
			}
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			token, err := a.Secret("enrolment token")
			token = strings.TrimSpace(token)
			if _, none := errors.AsType[*term.UsageError](err); err != nil && !none {
				return err
			}

			e, notEnrolled := node.EnrolledWith(c, token)
			repeated := notEnrolled == nil
			switch {
			case repeated:
				err = nil // `network invite` has no token for a member
			case err != nil:
				return err
			case errors.Is(notEnrolled, node.ErrEnrolled):
				err = notEnrolled
			case noCallBack:
				e, err = node.EnrolWithoutCallBack(cmd.Context(), c, token)
			default:
				e, err = node.Enrol(cmd.Context(), c, token)
			}
			if err != nil {
				return fmt.Errorf("enrol %s: %w", c.Centre, err)
			}
			if e.Unreachable != nil {
				a.Note("%v; this centre therefore works with outgoing connections alone, and has no vote", e.Unreachable)
			}
			v := struct {
				ServerID string `json:"server_id"`
				Members  int    `json:"members"`

				OutgoingOnly bool `json:"outgoing_only,omitempty"`
			}{e.ServerID, e.Members, e.Unreachable != nil}
			return a.Print(v, func(w io.Writer) {
				if repeated {
					fmt.Fprintf(w, "enrolled already as %s, and nothing was changed\n", v.ServerID)
					return
				}
				fmt.Fprintf(w, "enrolled as %s in a network of %d members; start it with: dengbei node run --config %s\n", v.ServerID, v.Members, c.File())
				fmt.Fprintln(w, firstSignIn)
			})
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` (required)")
	cmd.Flags().BoolVar(&noCallBack, "no-call-back", false, "do not test the connections, because the node will run elsewhere")
	cmd.Flags().StringVar(&token, "token", "", "`-`: the enrolment token is read from standard input (required)")
	return cmd
}
