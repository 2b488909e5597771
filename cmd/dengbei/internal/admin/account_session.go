package admin

import (
	"context"
	"crypto"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func signInCommand(a *cli.App) *cobra.Command {
	var change bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "sign-in [ACCOUNT]",
		Short: "begin a session, which the commands after it use",
		Long: `Ask for the password, and begin a session at the account's own centre. Who has one-time codes in the place of a credential names his ACCOUNT,
and is asked for a code too. A one-time password, or one that is too old, is changed on the way. Without a terminal the answers are the lines of
standard input: password, code, new password.

The session's secret lies beside the credential. Whoever can read both acts as you until it ends, so sign in under a user of your own.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			t, err := a.Target.ResolveSignIn(a.Env, name)
			if err != nil {
				return err
			}
			s, err := signIn(cmd.Context(), a, t, name, change)
			if err != nil {
				return fmt.Errorf("sign in: %w", err)
			}
			return showSessions(a, s)
		},
	})
	cmd.Flags().BoolVar(&change, "new-password", false, "change the password too")
	return cmd
}

func signIn(ctx context.Context, a *cli.App, t rpc.Target, name string, change bool) (s *nodepb.Session, err error) {
	req, coded := &nodepb.SignInRequest{Account: name}, !identity.HasKey(t.CredentialDir, t.Name)
	if coded && name == "" {
		return nil, term.Usage(message.New("usage.no_credential", "credential", t.Name, "path", t.CredentialDir))
	}
	if req.Password, err = a.Secret("password"); err == nil && coded {
		req.Code, err = a.Secret("one-time code")
	}
	if err != nil {
		return nil, err
	}
	if !change {
		if s, err = t.SignIn(ctx, req); !errors.Is(err, account.ErrNewPassword) {
			return s, err
		}
		a.Note("%v", account.ErrNewPassword)
	}
	if req.NewPassword, err = a.Secret("new password"); err != nil {
		return nil, err
	}
	if a.Typed() {
		if again, err := a.Secret("new password, again"); err != nil {
			return nil, err
		} else if again != req.GetNewPassword() {
			return nil, term.Falsef("the two differ")
		}
		if coded { // choosing has taken longer than a code lasts
			if req.Code, err = a.Secret("one-time code"); err != nil {
				return nil, err
			}
		}
	}
	return t.SignIn(ctx, req)
}

func signOutCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{Use: "sign-out", Short: "end this session"}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		t, err := a.Target.Resolve(a.Env, cli.AsOperator)
		if err != nil {
			return err
		}
		if _, err = c.Accounts.Revoke(ctx, &nodepb.RevokeRequest{}); errors.Is(err, account.ErrSession) {
			err = nil
		}
		if err := errors.Join(err, t.Forget()); err != nil {
			return err
		}
		return a.Print(struct{}{}, func(w io.Writer) { fmt.Fprintln(w, "signed out") })
	})
}

type sessionView struct {
	ID       string   `json:"id"`
	Account  string   `json:"account"`
	Address  string   `json:"address,omitempty"`
	Seen     string   `json:"last_used"`
	Until    string   `json:"until"`
	Token    string   `json:"token,omitempty"`
	Methods  []string `json:"methods,omitempty"`
	Networks []string `json:"networks,omitempty"`
}

func showSessions(a *cli.App, all ...*nodepb.Session) error {
	var v struct {
		Sessions []sessionView `json:"sessions"`
	}
	for _, s := range all {
		v.Sessions = append(v.Sessions, sessionView{
			s.GetId(), s.GetAccount(), s.GetAddress(), term.Instant(s.GetSeenAtMillis()), term.Instant(s.GetUntilMillis()), s.GetToken(), s.GetMethods(), s.GetNetworks(),
		})
	}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintln(w, "ID\tACCOUNT\tFROM\tLAST USED\tUNTIL\tAPI TOKEN")
		for _, s := range v.Sessions {
			fmt.Fprintf(w, "%s\t%s\t%s%s\t%s\t%s\t%s %s\n", s.ID, s.Account, s.Address, strings.Join(s.Networks, ","), s.Seen, s.Until, s.Token, strings.Join(s.Methods, ","))
		}
	})
}

func sessionsCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "sessions", Short: "list your sessions and API tokens; as security administrator or auditor everybody's"}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Accounts.Sessions(ctx, &nodepb.SessionsRequest{})
		if err != nil {
			return err
		}
		return showSessions(a, r.GetSessions()...)
	})
}

func revokeCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "revoke ID", Short: "end a session or API token of yours; as security administrator anybody's", Args: cobra.ExactArgs(1)}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		if _, err := c.Accounts.Revoke(ctx, &nodepb.RevokeRequest{Id: args[0]}); err != nil {
			return err
		}
		return a.Print(map[string]string{"revoked": args[0]}, func(w io.Writer) { fmt.Fprintf(w, "%s has ended\n", args[0]) })
	})
}

func tokenCommand(a *cli.App) *cobra.Command {
	var req nodepb.AddTokenRequest
	var out string
	var valid time.Duration
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "token NAME --method METHOD… --from RANGE… --out DIR",
		Short: "make an API token with some of your rights, for a program",
		Long: `Make an API token, and write a new directory that commands take with --credential. Other programs send what stands in its file client.session
as the header "authorization: Bearer …". "account rights" says which methods a token can have: none that decides, or gives out content.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		if out == "" || cli.Exists(out) {
			return term.Usage(message.New("usage.out_directory"))
		}
		req.Name, req.ValidSeconds = args[0], int64(valid/time.Second)
		r, err := c.Accounts.AddToken(ctx, &req)
		if err != nil {
			return err
		}
		t := rpc.Target{CredentialDir: out}
		if err := errors.Join(t.Pin(c.Subject.Code, r.GetCaCertificate()), t.Keep(r.GetSecret())); err != nil {
			return err
		}
		return showSessions(a, r.GetSession())
	})
	f := cmd.Flags()
	f.StringSliceVar(&req.Methods, "method", nil, "`METHOD` that it is for, such as Network/Status; may be repeated")
	f.StringSliceVar(&req.Networks, "from", nil, "address `RANGE` from which it is taken, such as 192.0.2.0/24; may be repeated")
	f.DurationVar(&valid, "valid", 90*24*time.Hour, "how long it is good for, a year at most")
	f.StringVar(&out, "out", "", "`DIR` to make (required)")
	return cmd
}

func renewCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "renew", Short: "have your credential certified for another three years, by the network's present CA"}
	return a.WithClient(cli.AsOperator, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		t, err := a.Target.Resolve(a.Env, cli.AsOperator)
		if err != nil {
			return err
		}
		cred, err := renew(ctx, c, t)
		if err != nil {
			return fmt.Errorf("renew the credential: %w", err)
		}
		until, ca := term.Instant(cred.NotAfter().UnixMilli()), fmt.Sprintf("%x", identity.Fingerprint(cred.CA))
		return a.Print(map[string]string{"until": until, "ca_fingerprint": ca}, func(w io.Writer) { fmt.Fprintf(w, "good until\t%s\nCA\t%s\n", until, ca) })
	})
}

func renew(ctx context.Context, c *rpc.Client, t rpc.Target) (*identity.Credential, error) {
	cred, err := identity.Load(t.CredentialDir, t.Name)
	if err != nil {
		return nil, err
	}
	key := cred.Cert.PrivateKey.(crypto.Signer) // Load gives no other
	csr, err := identity.CSR(key)
	if err != nil {
		return nil, err
	}
	r, err := c.Network.Renew(ctx, &nodepb.RenewRequest{Csr: csr})
	if err != nil {
		return nil, err
	}
	fresh, err := identity.ParseCredential(key, r.GetCertificate(), r.GetCaCertificate())
	if err != nil {
		return nil, err
	}
	if !fresh.Under(cred.CA) {
		return nil, fmt.Errorf("its CA is no successor of the one before: %w", identity.ErrUntrusted)
	}
	return fresh, fresh.Save(t.CredentialDir, t.Name)
}
