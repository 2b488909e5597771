// Package staff plays all officers of a centre at once, as no real centre may: for the demonstration and the tests. It does nothing that they
// could not do, and needs what they would have taken along: their credentials and one-time passwords in the data directory.
package staff

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

// NewPassword draws a password that every policy takes.
func NewPassword() string { return "a-" + rand.Text() + rand.Text() + rand.Text() }

// Target says how the first officer of a role reaches his node.
func Target(cfg config.Config, role identity.Role) rpc.Target {
	return rpc.Target{Address: cfg.Peer.Listen, CredentialDir: cfg.Path("credentials"), Name: string(role)}
}

// SignIn has the first officers of a running node choose a password and sign in, those that never have.
func SignIn(ctx context.Context, cfg config.Config, password string) error {
	for _, role := range account.First() {
		t := Target(cfg, role)
		once, err := identity.ReadPrivate(account.OneTimeFile(t.CredentialDir, t.Name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			_, err = t.SignIn(ctx, &nodepb.SignInRequest{Password: strings.TrimSpace(string(once)), NewPassword: password})
		}
		if err != nil {
			return fmt.Errorf("%s of %s signs in: %w", role, cfg.Centre, err)
		}
	}
	return nil
}

var waiting = regexp.MustCompile("have the role (.+) run `dengbei review approve ([0-9a-f]+)")

// ByTwo calls do. If its error says that a second officer has to approve, he does, and do is called again.
func ByTwo(ctx context.Context, cfg config.Config, do func() error) error {
	return ByTwoOf(ctx, cfg, nil, do)
}

// ByTwoOf is [ByTwo] in a small archive, where the first of the accounts that did not prepare the action approves it.
// With nil, the accounts are those named after the roles that may approve.
func ByTwoOf(ctx context.Context, cfg config.Config, accounts []string, do func() error) error {
	err := do()
	said := waiting.FindStringSubmatch(fmt.Sprint(err))
	if said == nil {
		return err
	}

	if accounts == nil {
		accounts = strings.Split(said[1], " or ")
	}
	for _, name := range accounts {
		if err = approve(ctx, Target(cfg, identity.Role(name)), said[2]); rpc.Reason(err) != "OWN_REVIEW" {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("approve review %s: %w", said[2], err)
	}
	return do()
}

func approve(ctx context.Context, t rpc.Target, id string) error {
	c, err := rpc.Dial(ctx, t)
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: id, Approve: true})
	return err
}
