package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func escrowCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "escrow", Short: "this centre's keys in its officers' hands"}
	cmd.AddCommand(escrowSplitCommand(a), escrowPresentCommand(a), escrowTryCommand(a), escrowOfficerKeyCommand(a))
	return cmd
}

// escrowSpec says who gets shares.
type escrowSpec struct {
	threshold uint32
	shares    uint32
	officers  []string // age recipients
	out       string
	ca        bool // the network's CA, not this centre's keys
}

func escrowSplitCommand(a *cli.App) *cobra.Command {
	var s escrowSpec
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "split --threshold K --shares N --officer RECIPIENT… --out DIR",
		Short: "split the keys that a recovery needs into shares, one per officer",
		Long: `Put the passwords of this centre's repositories and its sealing key into a bundle in the registry, encrypted under a secret that
exists only as shares: K of N give it back. Each share is written to DIR as share-N.age, encrypted to one officer's age key.
Keep them outside this centre's machine and in different hands: with the machine and the shares in one fire, nothing helps.
A registrar or custodian approves who gets them; the secret itself never leaves the node.

The shares also cover repositories that are made later. Split again after a recovery, which makes a new sealing key. The shares of
earlier splits stay good for what they opened. Keep them until the new ones are in the officers' hands, and another centre or an offline
set has the new bundle. Until then "backup safety" says to keep both.

With --ca, at the centre that has the network's CA, the shares are for the CA's key alone, and the security administrator approves. Another
voter recovers the CA from them with "network take-ca --share". Split again after "key rotate-ca".

A small archive splits only in the console, among named people.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if s.threshold < 2 || s.threshold > s.shares || s.shares > identity.MaxShares {
				return term.Usagef("--threshold %d, --shares %d: want 2 ≤ threshold ≤ shares ≤ %d", s.threshold, s.shares, identity.MaxShares)
			}
			if len(s.officers) != int(s.shares) || s.out == "" {
				return term.Usagef("give --out DIR, and --officer once per share (%d shares, %d officers)", s.shares, len(s.officers))
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				files, err := splitEscrow(cmd.Context(), c, s)
				if err != nil {
					return err
				}
				keep := keepEarlier(cmd.Context(), c, s.ca)
				v := struct {
					Threshold uint32   `json:"threshold"`
					Shares    []string `json:"shares"`
				}{s.threshold, files}
				return a.Print(v, func(w io.Writer) {
					for _, f := range files {
						fmt.Fprintln(w, f)
					}
					if keep {
						fmt.Fprintln(w, "keep the old shares too, until another centre or an offline set has what the new ones open: see `dengbei backup safety`")
					}
					if s.ca {
						fmt.Fprintf(w, "any %d of these %d shares recover the network's CA\n", s.threshold, s.shares)
						return
					}
					fmt.Fprintf(w, "any %d of these %d shares recover this centre\n", s.threshold, s.shares)
					fmt.Fprintln(w, "next\tsay who keeps them, for the recovery plan: `dengbei plan change --share`")
				})
			})
		},
	})
	f := cmd.Flags()
	f.Uint32Var(&s.threshold, "threshold", 2, "how many shares give the keys back")
	f.Uint32Var(&s.shares, "shares", 3, "how many shares there are")
	f.StringArrayVar(&s.officers, "officer", nil, "age `RECIPIENT` (age1…) of an officer; once per share")
	f.BoolVar(&s.ca, "ca", false, "split the key of the network's CA instead")
	f.StringVar(&s.out, "out", "", "`DIR` to write the shares to (required)")
	return cmd
}

// keepEarlier reports whether the old shares are still needed. If the node does not answer, they are.
func keepEarlier(ctx context.Context, c *rpc.Client, ca bool) bool {
	all, err := c.Shares.Show(ctx, &nodepb.ShowSharesRequest{})
	split := all.GetCentre()
	if ca {
		split = all.GetCa()
	}
	return err != nil || split.GetKeepEarlier()
}

// splitEscrow has the node escrow its keys and writes the shares. Recipients and directory are checked before anything is split.
func splitEscrow(ctx context.Context, c *rpc.Client, s escrowSpec) ([]string, error) {
	seen := map[string]bool{}
	for _, text := range s.officers {
		if _, err := identity.ParseRecipient(text); err != nil {
			return nil, term.Usagef("--officer %q: %v", text, err)
		}
		if seen[text] {
			return nil, term.Usagef("--officer %s is given twice: one officer with two shares is one officer less", text)
		}
		seen[text] = true
	}
	if err := os.MkdirAll(s.out, 0o700); err != nil {
		return nil, fmt.Errorf("escrow: %w", err)
	}
	// After a disaster nothing else opens the newest keys, so the directory has to outlive a power cut as the shares in it do.
	if err := durable.SyncExportDir(filepath.Dir(filepath.Clean(s.out))); err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("escrow: %w", err)
	}
	var files []string
	for i := range s.officers {
		path := filepath.Join(s.out, fmt.Sprintf("share-%d.age", i+1))
		if cli.Exists(path) {
			return nil, fmt.Errorf("escrow: %s exists: shares of two splits must not be mixed, name an empty directory", path)
		}
		files = append(files, path)
	}
	split, err := drawShares(ctx, c, s)
	if err == nil && len(split.GetShares()) != len(files) {
		err = fmt.Errorf("the node has made %d shares of %d", len(split.GetShares()), len(files))
	}
	if err != nil {
		return nil, fmt.Errorf("escrow: %w", err)
	}
	// Shares first: a bundle that nobody could open would be worse than shares of no bundle.
	for i, share := range split.GetShares() {
		if err := cli.WriteFileDurable(files[i], share, 0o600, false); err != nil {
			return nil, fmt.Errorf("escrow: %w", err)
		}
	}
	_, err = c.Backups.Escrow(ctx, &nodepb.EscrowRequest{Split: split.GetSplit()})
	switch {
	case err == nil:
		return files, nil
	case refusedToEscrow(err):
		for _, f := range files {
			os.Remove(f) // shares of nothing, made a moment ago
		}
		return nil, fmt.Errorf("escrow: %w", err)
	default:
		return nil, fmt.Errorf("escrow: it is not known whether the new shares open anything, so "+
			"keep both, them in %s and those of the last split; then split again into another directory: %w", s.out, err)
	}
}

func drawShares(ctx context.Context, c *rpc.Client, s escrowSpec) (*nodepb.SplitReply, error) {
	if !s.ca {
		return c.Backups.Split(ctx, &nodepb.SplitRequest{Threshold: s.threshold, Officers: s.officers})
	}
	r, err := c.CAEscrow.Split(ctx, &nodepb.SplitCARequest{Threshold: s.threshold, Officers: s.officers})
	return &nodepb.SplitReply{Split: r.GetSplit(), Shares: r.GetShares()}, err
}

// refusedToEscrow reports whether a node refused before it had anything registered. Any other failure may have come after
// that, and then the new shares count.
func refusedToEscrow(err error) bool {
	return rpc.Refused(err) || errors.Is(err, rpc.ErrInvalid) || errors.Is(err, rpc.ErrRecovering)
}

func escrowOfficerKeyCommand(a *cli.App) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "officer-key -o FILE",
		Short: "make an officer's age key",
		Long: `Make an age identity (X25519) for an officer who will keep a share, and print its recipient, which "escrow split --officer" wants.
The file is the officer's own: whoever has it and the share has the share.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if out == "" {
				return term.Usage(message.New("usage.out_file"))
			}
			recipient, err := writeOfficerKey(out)
			if err != nil {
				return err
			}
			if _, err := identity.ReadPrivate(out); errors.Is(err, identity.ErrFileMode) {
				a.Note("warning: this medium has no file permissions: whoever has it, or uses a machine while it is plugged in, can read %s", out)
			}
			v := struct {
				File      string `json:"file"`
				Recipient string `json:"recipient"`
			}{out, recipient}
			return a.Print(v, func(w io.Writer) { fmt.Fprintln(w, recipient) })
		},
	}
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to make (required)")
	return cmd
}

func writeOfficerKey(path string) (recipient string, err error) {
	recipient, text, err := identity.NewOfficerKey()
	if err != nil {
		return "", err
	}
	if err := cli.WriteFileDurable(path, text, 0o600, false); err != nil {
		return "", fmt.Errorf("officer's key: %w", err)
	}
	return recipient, nil
}
