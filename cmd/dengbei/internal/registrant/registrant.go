package registrant

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

func registrantCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "registrant", Short: "the register of units (登记单位名册), and their credentials"}
	cmd.AddCommand(registrantAddCommand(a), registrantListCommand(a), registrantShowCommand(a), registrantRenameCommand(a), registrantCorrectCommand(a),
		registrantEndCommand(a), registrantAssignCommand(a), registrantApplyCommand(a), registrantDecideCommand(a, "approve", true), registrantDecideCommand(a, "refuse", false),
		unitAgreementCommand(a), registrantImportCommand(a))
	return cmd
}

// registrantSpec is a unit to be added.
type registrantSpec struct {
	id    string // "<code>/<short name>"
	name  string
	fonds string // 全宗号
	out   string // credential directory; empty = the unit is entered and gets none yet

	unit entryFlags

	replace  bool     // the keys of the unit as it is registered
	succeeds []string // units whose records it may amend
}

func registrantAddCommand(a *cli.App) *cobra.Command {
	var s registrantSpec
	cmd := &cobra.Command{
		Use:   "add CODE/SHORT-NAME --name NAME [--out DIR]",
		Short: "enter a unit in the register, and make its credential",
		Long: `Enter a unit in the register, and with --out make its credential. Without, the unit is in the register only: it has to report every year,
and can have a credential later. The scope decides what is worked at first: livelihood, gov-unit, major-project, voluntary. What a unit of
the last scope hands in is refused until its application is approved: see "registrant apply". For a natural person give --person in place
of --name, and an ID without a name in it: the name is sealed to the authority and those above it, as the contact always is.

For the credential, make a unit's keys here, have the authority register the public ones, and write the credential directory for the unit: its TLS
credential, the key that signs its submissions, and the CA. The private keys never leave this machine; hand the directory
over on a medium and delete it here. Run again after a crash, the command goes on with the keys that are there.

A unit whose credential was lost or stolen gets a new one with --replace, once a second officer has approved; the old one is refused from then on.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s.id = args[0]
			if s.name == "" && s.unit.person == "" && !s.replace {
				return term.Usage(message.New("usage.name"))
			}
			if s.out == "" {
				return changeUnit(a, cmd, s.unit.request(cmd, s.id, registry.UnitEntered))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				if err := addRegistrant(cmd.Context(), c, s); err != nil {
					return err
				}
				v := struct {
					ID         string `json:"id"`
					Name       string `json:"name"`
					Credential string `json:"credential"`
				}{s.id, s.name, s.out}
				return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%s has its credential in %s\n", v.ID, v.Credential) })
			})
		},
	}
	a.AddTargetFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&s.name, "name", "", "official `NAME` of the unit")
	f.StringVar(&s.fonds, "fonds", "", "fonds number (全宗号)")
	s.unit.add(cmd)
	f.BoolVar(&s.replace, "replace", false, "the unit's old keys and credential end with this")
	f.StringArrayVar(&s.succeeds, "succeeds", nil, "`CODE/SHORT-NAME` of a unit that this one continues, and whose records it may amend; may be repeated")
	f.StringVar(&s.out, "out", "", "credential `DIR` to write")
	return cmd
}

// addRegistrant makes keys in s.out and has them registered and certified. Keys come first: a crash later loses nothing.
func addRegistrant(ctx context.Context, c *rpc.Client, s registrantSpec) error {
	on, err := cli.DayMillis("--on", s.unit.on)
	if err != nil {
		return err
	}
	if err := cli.CheckCredentialDir(s.out, s.id); err != nil {
		return err
	}
	if err := os.MkdirAll(s.out, 0o700); err != nil {
		return fmt.Errorf("credential directory: %w", err)
	}
	signing, err := identity.LoadOrCreateSigningKey(filepath.Join(s.out, cli.SigningKeyFile))
	if err != nil {
		return fmt.Errorf("signing key: %w", err)
	}
	key, err := identity.LoadOrCreateKey(s.out, cli.ClientName)
	if err != nil {
		return fmt.Errorf("credential key: %w", err)
	}
	csr, err := identity.CSR(key)
	if err != nil {
		return err
	}
	r, err := c.Network.AddRegistrant(ctx, &nodepb.AddRegistrantRequest{
		Id: s.id, Name: s.name, Fonds: s.fonds, PublicKey: signing.Public().(ed25519.PublicKey), Csr: csr, Replace: s.replace, Succeeds: s.succeeds,
		Scope: s.unit.scope, CreditCode: s.unit.creditCode, Contact: s.unit.contact, Person: s.unit.person, OnMillis: on,
	})
	if err != nil {
		return fmt.Errorf("add registrant %s: %w", s.id, err)
	}
	if err := cli.SaveClient(s.out, key, r.GetCertificate(), r.GetCaCertificate()); err != nil {
		return fmt.Errorf("add registrant %s: %w", s.id, err)
	}
	return nil
}
