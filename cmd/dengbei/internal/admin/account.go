package admin

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// firstSignIn is what whoever has made a data directory is told.
const firstSignIn = "its first start leaves a one-time password for each of five officers: see `dengbei account --help`"

func accountCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "account",
		Short: "the officers of a centre: signing in, roles, sessions, API tokens (账户)",
		Long: `A centre begins with five accounts: operator, security, auditor, registrar and custodian. The first start of its node leaves three files for each
in the directory "credentials" of its data directory: NAME.key, NAME.crt and the one-time password in NAME.password. Move them to the person
whose they are, who signs in and chooses a password. If that fails, somebody else was first.

Of every other account the operator hands over the second factor ("add"), and a registrar or custodian the one-time password ("reset").
The security administrator approves both, and sees neither.

In a small archive ("staffing") a person may hold several roles, and "invite", "lost" and "roles" take the place of "add" and "reset".`,
	}
	cmd.AddCommand(accountLinkCommand(a), signInCommand(a), signOutCommand(a), sessionsCommand(a), revokeCommand(a), tokenCommand(a), renewCommand(a),
		accountListCommand(a), accountAddCommand(a), accountResetCommand(a), accountLimitCommand(a), accountRescueCommand(a), rightsCommand(a),
		accountObjectionsCommand(a),
		accountStaffingCommand(a), accountRolesCommand(a), accountInviteCommand(a), accountLostCommand(a),
		accountSuperiorCommand(a), accountAppointCommand(a),
		accountChangeCommand(a, "suspend", "refuse an account from now on, at every centre", cli.AsSecurity, nodepb.AccountsClient.Suspend),
		accountChangeCommand(a, "unlock", "end a suspension, or a lock after failed sign-ins", cli.AsSecurity, nodepb.AccountsClient.Unlock),
		accountChangeCommand(a, "close", "end an account for good, once the security administrator has approved", cli.AsOperator, nodepb.AccountsClient.Close))
	return cmd
}

type accountView struct {
	Name          string          `json:"name"`
	Role          string          `json:"role"`
	State         string          `json:"state"`
	Limits        identity.Limits `json:"limits"`
	Key           string          `json:"key,omitempty"`
	SignedIn      string          `json:"signed_in,omitempty"`
	PasswordUntil string          `json:"password_until,omitempty"`
	Roles         []string        `json:"roles,omitempty"`
}

func showAccounts(a *cli.App, all ...*nodepb.Account) error {
	var v struct {
		Accounts []accountView `json:"accounts"`
	}
	for _, x := range all {
		v.Accounts = append(v.Accounts, accountView{
			x.GetName(), x.GetRole(), x.GetState(), rpc.LimitsOf(x.GetLimits()), x.GetKey(), term.Instant(x.GetSignedInAtMillis()), cli.FormatDay(x.GetPasswordUntilMillis()),
			x.GetRoles(),
		})
	}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintln(w, "ACCOUNT\tROLE\tSTATE\tKEY\tSIGNED IN\tPASSWORD UNTIL\tLIMITS")
		for _, x := range v.Accounts {
			limits := slices.Concat(x.Limits.Centres, x.Limits.Units, x.Limits.Fonds)
			if x.Limits.PublicOnly {
				limits = append(limits, "public records only")
			}
			roles := cmp.Or(strings.Join(x.Roles, ","), x.Role)
			fmt.Fprintf(w, "%s\t%s\t%s\t%.16s\t%s\t%s\t%s\n", x.Name, roles, x.State, cmp.Or(x.Key, "one-time codes"), x.SignedIn, x.PasswordUntil,
				term.Safe(strings.Join(limits, ", ")))
		}
	})
}

func accountListCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "list the accounts of this centre, and which of them nobody uses"}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Accounts.List(ctx, &nodepb.ListAccountsRequest{})
		if err != nil {
			return err
		}
		return showAccounts(a, r.GetAccounts()...)
	})
}

type accountChange func(nodepb.AccountsClient, context.Context, *nodepb.AccountRequest, ...grpc.CallOption) (*nodepb.Account, error)

func accountChangeCommand(a *cli.App, verb, short string, def cli.Role, change accountChange) *cobra.Command {
	cmd := &cobra.Command{Use: verb + " ACCOUNT", Short: short, Args: cobra.ExactArgs(1)}
	return a.WithClient(def, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := change(c.Accounts, ctx, &nodepb.AccountRequest{Account: args[0]})
		if err != nil {
			return err
		}
		return showAccounts(a, r)
	})
}

func accountAddCommand(a *cli.App) *cobra.Command {
	var req nodepb.AddAccountRequest
	var out string
	var codes bool
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "add ACCOUNT --role ROLE --out DIR",
		Short: "make an account and its second factor, once the security administrator has approved",
		Long: `Make an account with one role, and write the directory that its holder names with --credential. Its second factor is a credential, for which
the node with the CA has to run; or with --codes an authenticator's one-time codes (TOTP), whose seed is printed this once. Hand either over and
keep no copy. The password comes from a registrar or custodian: "account reset".

With --replace an account that is there gets another role or second factor, as when a credential was lost; the old one is refused from then on.
Nobody becomes operator, security administrator or auditor who had another role, nor the other way round.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if req.Account = args[0]; out == "" || req.GetRole() == "" {
			return term.Usage(message.New("usage.role"))
		}
		seed, err := addAccount(ctx, c, &req, out, codes)
		if err != nil {
			return fmt.Errorf("account %s: %w", args[0], err)
		}
		v := struct {
			Account    string `json:"account"`
			Role       string `json:"role"`
			Credential string `json:"credential"`
			Seed       string `json:"code_seed,omitempty"`
		}{args[0], req.GetRole(), out, seed}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "%s has the role %s; hand over %s\n", v.Account, v.Role, v.Credential)
			if seed != "" {
				fmt.Fprintf(w, "authenticator\totpauth://totp/dengbei:%s?secret=%s&issuer=dengbei\n", url.PathEscape(v.Account+"@"+c.Subject.Code), seed)
			}
			fmt.Fprintf(w, "next\tunless he has a password in this role, a registrar or custodian runs `dengbei account reset %s`\n", v.Account)
		})
	})
	f := cmd.Flags()
	f.StringVar(&req.Role, "role", "", "`ROLE`: "+strings.Join(access.Names(identity.OfficerRoles()), ", ")+" (required)")
	f.StringVar(&out, "out", "", "`DIR` to write (required)")
	f.BoolVar(&codes, "codes", false, "one-time codes in the place of a credential")
	f.BoolVar(&req.Replace, "replace", false, "the account is there")
	return cmd
}

// addAccount makes the key first: the second call, after the review, has to be for the same one.
func addAccount(ctx context.Context, c *rpc.Client, req *nodepb.AddAccountRequest, out string, codes bool) (seed string, err error) {
	if err := cli.CheckCredentialDir(out, c.Subject.Code+"/"+req.GetAccount()); err != nil {
		return "", err
	}
	if (codes || req.GetReplace()) && cli.Exists(filepath.Join(out, cli.ClientName+".crt")) {
		return "", term.Usage(message.New("usage.out_credential", "path", out))
	}
	var key crypto.Signer
	if !codes {
		if key, err = identity.LoadOrCreateKey(out, cli.ClientName); err != nil {
			return "", err
		}
		if req.Csr, err = identity.CSR(key); err != nil {
			return "", err
		}
	}
	r, err := c.Accounts.Add(ctx, req)
	if err != nil {
		return "", err
	}
	if codes {
		return r.GetCodeSeed(), rpc.Target{CredentialDir: out}.Pin(c.Subject.Code, r.GetCaCertificate())
	}
	return "", cli.SaveClient(out, key, r.GetCertificate(), r.GetCaCertificate())
}

func accountResetCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "reset ACCOUNT", Short: "give an account a one-time password, once the security administrator has approved", Args: cobra.ExactArgs(1)}
	return a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Accounts.Reset(ctx, &nodepb.AccountRequest{Account: args[0]})
		if err != nil {
			return err
		}
		return a.Print(map[string]string{"account": args[0], "one_time_password": r.GetOneTimePassword()}, func(w io.Writer) {
			fmt.Fprintf(w, "one-time password of %s: %s\ngive it to that person yourself, never through the operator\n", args[0], r.GetOneTimePassword())
		})
	})
}

func accountLimitCommand(a *cli.App) *cobra.Command {
	var l nodepb.Limits
	var none bool
	var cmd *cobra.Command
	cmd = a.WithClient(cli.AsSecurity, &cobra.Command{
		Use:   "limit ACCOUNT",
		Short: "narrow an account down to some centres, units or fonds, or to public records",
		Long: `Change the limits of an account, once the operator has approved. An account with limits sees, decides on and restores only the records
that one of the lists names, and is refused what is about all records: see "account rights".

--centre, --unit and --fonds together replace all three lists, which otherwise stay. --public-only stays until --public-only=false.
--none ends every limit that is not given again.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		setsClearance := cmd.Flags().Changed("public-only")
		if !none && !setsClearance && !hasLists(&l) {
			return term.Usage(message.New("usage.account_limit"))
		}
		if !none {
			all, err := c.Accounts.List(ctx, &nodepb.ListAccountsRequest{})
			if err != nil {
				return err
			}
			for _, x := range all.GetAccounts() {
				if x.GetName() == args[0] {
					keepLimits(&l, x.GetLimits(), setsClearance)
				}
			}
		}

		r, err := c.Accounts.Limit(ctx, &nodepb.LimitRequest{Account: args[0], Limits: &l})
		if err != nil {
			return err
		}
		return showAccounts(a, r)
	})
	f := cmd.Flags()
	f.StringSliceVar(&l.Centres, "centre", nil, "`CODE` of a centre; may be repeated")
	f.StringSliceVar(&l.Units, "unit", nil, "`CODE/SHORT-NAME` of a unit; may be repeated")
	f.StringSliceVar(&l.Fonds, "fonds", nil, "`CODE/NUMBER` of a fonds; may be repeated")
	f.BoolVar(&l.PublicOnly, "public-only", false, "clearance for secrecy code GK alone: nothing restricted (XZ), no trade secret")
	f.BoolVar(&none, "none", false, "end all limits that no other flag gives")
	return cmd
}

func hasLists(l *nodepb.Limits) bool {
	return len(l.GetCentres())+len(l.GetUnits())+len(l.GetFonds()) > 0
}

// keepLimits adds to l those of an account's limits that the command does not speak of. The three lists are one limit: an account sees
// what any of them names, so an old list beside a new one would widen it.
func keepLimits(l, old *nodepb.Limits, setsClearance bool) {
	if !hasLists(l) {
		l.Centres, l.Units, l.Fonds = old.GetCentres(), old.GetUnits(), old.GetFonds()
	}
	if !setsClearance {
		l.PublicOnly = old.GetPublicOnly()
	}
}

func accountRescueCommand(a *cli.App) *cobra.Command {
	var file, objection string
	cmd := &cobra.Command{
		Use:   "rescue ACCOUNT --config FILE",
		Short: "let an officer in again whom nobody else can help",
		Long: `Put a one-time password and a credential for the account into the data directory of the stopped node, as its first start did. Have the auditor
there: it stands in the logbook, and the account's holder finds his password gone. A centre with two people in each role never needs it.

It also prints an enrolment link for the browser, which works without the network's CA. Using the link or the password ends the other.
The credential has a new key, so copies of the earlier one no longer count.

With --objection it only decides on the objection of the replaced officer ACCOUNT. To uphold it opens her account again and closes her
successor's. To dismiss it closes hers for good.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			if objection != "" {
				return decideObjection(a, c, args[0], objection)
			}

			path, link, err := node.RescueAccountWithLink(c, args[0])
			if err != nil {
				return err
			}
			return a.Print(map[string]string{"account": args[0], "password_file": path, "link": link}, func(w io.Writer) {
				fmt.Fprintf(w, "the one-time password is in %s; start the node, and the credential lies beside it\n", path)
				fmt.Fprintf(w, "or start the node, and open this link in a browser within seven days:\n%s\n", link)
			})
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` of the node (required)")
	cmd.Flags().StringVar(&objection, "objection", "", "`DECISION` on the account's objection to its successor: uphold or dismiss")
	return cmd
}

func decideObjection(a *cli.App, c config.Config, name, decision string) error {
	if decision != "uphold" && decision != "dismiss" {
		return term.Usagef("--objection %q: want uphold or dismiss", decision)
	}
	if err := node.DecideObjection(c, name, decision == "uphold"); err != nil {
		return err
	}
	return a.Print(map[string]string{"account": name, "objection": decision}, func(w io.Writer) {
		fmt.Fprintln(w, "the objection is decided; start the node, which tells every centre")
	})
}

func rightsCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "rights",
		Short: "print the table of rights",
		RunE: func(*cobra.Command, []string) error {
			roles := map[string][]identity.Role{}
			for _, m := range access.Methods() {
				roles[access.Short(m)] = access.Of(m).Roles
			}
			return a.Print(roles, func(w io.Writer) { fmt.Fprint(w, access.Markdown()) })
		},
	}
}
