package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/backup"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func networkSnapshotCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "snapshot", Short: "carry the whole registry away, check it, and bring it back"}
	cmd.AddCommand(snapshotExportCommand(a), snapshotCheckCommand(a), snapshotImportCommand(a))
	return cmd
}

type snapshotView struct {
	Dir           string `json:"dir"`
	Digest        string `json:"digest"`
	Network       string `json:"network"`
	TakenAt       string `json:"taken_at"`
	Index         uint64 `json:"index"`
	Registrations uint64 `json:"registrations"`
	LogSize       uint64 `json:"log_size"`
}

func printSnapshot(a *cli.App, dir string, d *node.RegistrySnapshot, end string) error {
	v := snapshotView{dir, d.Digest, d.Network, d.TakenAt, d.Index, d.Registrations, d.LogSize}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "registry\tof network %s at %s: %d registrations\ndigest\t%s\n%s\n", term.Safe(v.Network), term.Safe(v.TakenAt), v.Registrations, v.Digest, end)
	})
}

func snapshotExportCommand(a *cli.App) *cobra.Command {
	return a.WithTargetFlags(&cobra.Command{
		Use:   "export DIR",
		Short: "write the whole registry into the new directory DIR",
		Long: `Write the whole registry, as it is at this node now, into the new directory DIR: for a safe, for a new centre to start from, and for the
day on which nothing else is left. With --config the node may also stand still. An interrupted export leaves nothing; run it again.

Note the digest down apart from the medium: whoever has it can tell later that nothing was changed. The directory says itself how it is
checked and read without this program. It holds no secret keys in clear, but names members, units, and titles of open records.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var d *node.RegistrySnapshot
			err := cli.NewDirectory(args[0], func(dir string) (err error) {
				d, err = node.WriteSnapshot(dir, func(put func(*nodepb.ExportReply) error) error { return exportRegistry(cmd.Context(), a, put) })
				return err
			})
			if err != nil {
				return fmt.Errorf("export the registry: %w", err)
			}
			return printSnapshot(a, args[0], d, "next\tnote the digest down, and keep the directory off-line")
		},
	})
}

// exportRegistry reads the data directory of the node that --config names if that does not run, and asks the node otherwise.
func exportRegistry(ctx context.Context, a *cli.App, put func(*nodepb.ExportReply) error) error {
	if a.Target.Config != "" {
		c, err := loadConfig(a.Target.Config)
		if err != nil {
			return err
		}
		if err := node.ExportStopped(c, put); !errors.Is(err, node.ErrRunning) {
			return err
		}
	}
	return a.WithNode(ctx, cli.AsOperator, func(c *rpc.Client) error {
		stream, err := c.Network.Export(ctx, &nodepb.ExportRequest{})
		if err != nil {
			return err
		}
		for {
			r, err := stream.Recv()
			if errors.Is(err, io.EOF) {
				return nil
			}
			if err != nil {
				return err
			}
			if err := put(r); err != nil {
				return err
			}
		}
	})
}

func snapshotCheckCommand(a *cli.App) *cobra.Command {
	var digest, scratch string
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "check that an exported registry is whole",
		Long: `Read all of an exported registry and check that no file was changed, that its public log is the one that the centres countersigned, and
that every record in it is the one in the log. This needs no node and no network.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := node.CheckSnapshot(cmd.Context(), args[0], digest, scratch)
			if err != nil {
				return err
			}
			return printSnapshot(a, args[0], d, "whole, and as countersigned")
		},
	}
	cmd.Flags().StringVar(&digest, "digest", "", "`DIGEST` that it must have, as export printed it")
	cmd.Flags().StringVar(&scratch, "scratch", "", "`DIR` with room for the registry meanwhile (default: the temporary one)")
	return cmd
}

func snapshotImportCommand(a *cli.App) *cobra.Command {
	var file, digest string
	var allLost bool
	var shares, caShares, certificates []string
	var reader *backup.ShareReader
	o := node.BeginOptions{}
	cmd := &cobra.Command{
		Use:   "import DIR --config FILE",
		Short: "let a node begin with an exported registry",
		Long: `Let the node of a centre that was just enrolled, and never ran, begin with an exported registry: it gets only what came later from the
others. Use it where the registry is large and the line is slow.

If every centre of the network is gone, --all-lost begins the network again from the export, on an empty machine, for any of its
centres. Besides the export you need the network's CA, as a copy (--ca) or its shares (--ca-share), and shares of that centre's keys with the officers'
passphrases or keys (--share, --identity). A file from the console has both shares: name it under --share and under --ca-share.
What was registered after the export is gone. The serial numbers jump, so that none names two records, and the log gets a new key.
Bring the newest certificates that anybody has (--certificate): the jump goes beyond them. The centre gives out and destroys nothing
until two officers confirm that later purges, blocks and holds are entered again (dengbei node later-decisions).`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			if !allLost {
				if len(shares)+len(caShares)+len(reader.Identities)+len(certificates) > 0 || o.CA != "" || o.Reason != "" || o.Today != "" {
					return term.Usagef("--ca, --share, --identity, --certificate, --date and --reason go with --all-lost")
				}
				d, err := node.ImportSnapshot(cmd.Context(), c, args[0], digest)
				if err != nil {
					return fmt.Errorf("import the registry: %w", err)
				}
				return printSnapshot(a, args[0], d, "next\tstart this node")
			}
			if (o.CA == "") == (len(caShares) == 0) || len(shares) == 0 || reader.LacksIdentity(shares) || strings.TrimSpace(o.Reason) == "" {
				return term.Usagef("--all-lost needs --ca DIR or --ca-share FILE, --share FILE for each share, --identity FILE for each officer's key, and --reason TEXT")
			}
			o.Digest = digest
			if o.Secret, err = reader.Combine(shares, false); err != nil {
				return err
			}
			if len(caShares) > 0 {
				secret, err := reader.Combine(caShares, true)
				if err != nil {
					return err
				}
				o.CASecret = &secret
			}
			if o.Certificates, err = readFiles(certificates); err != nil {
				return err
			}
			f, err := node.BeginAgain(cmd.Context(), c, args[0], o)
			if err != nil {
				return fmt.Errorf("begin the network again: %w", err)
			}
			v := struct {
				ServerID string `json:"server_id"`
				Origin   string `json:"origin"`
			}{f.ServerID, f.Origin}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "%s is the only centre of its network now, and goes on with the log %s\n", v.ServerID, v.Origin)
				fmt.Fprintln(w, "next\tstart this node, run `dengbei recover`, split its keys again, and invite the other centres")
				fmt.Fprintln(w, "\tbefore you add to an offline set, run `dengbei carrier set check` on its last medium: it does not count until then")
				fmt.Fprintln(w, "\tnothing is given out or destroyed until later purges, blocks and holds are entered again: `dengbei node later-decisions`")
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "config", "", "configuration `FILE` of the node (required)")
	f.StringVar(&digest, "digest", "", "`DIGEST` that the export must have")
	f.BoolVar(&allLost, "all-lost", false, "every centre of the network is gone for good")
	f.StringVar(&o.Today, "date", "", "today's `DAY` as YYYY-MM-DD, to check this machine's clock; needed with --all-lost if the export is more than four days old")
	f.StringVar(&o.CA, "ca", "", "`DIR` with a copy of the network's CA")
	f.StringArrayVar(&caShares, "ca-share", nil, "share `FILE` of the CA, in the place of --ca; once per share")
	f.StringArrayVar(&shares, "share", nil, "share `FILE`; once per share")
	reader = backup.NewShareReader(a, cmd)
	f.StringArrayVar(&reader.Identities, "identity", nil, "`FILE` with an officer's age key; once per officer")
	f.StringArrayVar(&certificates, "certificate", nil, "`FILE` with one of the newest certificates; once per certificate")
	f.StringVar(&o.Reason, "reason", "", "what happened, `TEXT` for the registry")
	return cmd
}

func readFiles(names []string) ([][]byte, error) {
	var out [][]byte
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		out = append(out, b)
	}
	return out, nil
}
