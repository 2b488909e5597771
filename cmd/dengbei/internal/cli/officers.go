package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// An officer with one-time codes has these files in the place of a credential: see [rpc.Target.Pin] and [rpc.Target.Keep].
const pinSuffix, sessionSuffix = ".centre", ".session"

const accountsFile = "accounts.json"

func hasAccount(dir, name string) bool {
	return Exists(filepath.Join(dir, name+".crt")) || Exists(filepath.Join(dir, name+pinSuffix))
}

// accountsBeside returns the accounts of the node whose credentials are in dir. There are none for any other directory, or if they cannot
// be read: the node then judges the credential.
func accountsBeside(dir string) []account.Account {
	if filepath.Base(dir) != credentials {
		return nil
	}
	store, err := account.Open(filepath.Join(dir, "..", accountsFile), account.Policy{})
	if err != nil {
		return nil
	}
	return store.List()
}

func isClosed(all []account.Account, name string) bool {
	return slices.ContainsFunc(all, func(a account.Account) bool { return a.Name == name && a.Closed })
}

// unlessClosed returns the account that was picked by its files in dir. A closed account keeps those files, so the one active officer
// with the role takes its place. Of several, the caller has to name her own, since decisions are signed with it.
func unlessClosed(dir, picked string, role Role) (string, error) {
	all := accountsBeside(dir)
	if !isClosed(all, picked) {
		return picked, nil
	}

	var able []string
	for _, a := range all {
		ready := Exists(filepath.Join(dir, a.Name+".crt")) || Exists(filepath.Join(dir, a.Name+sessionSuffix))
		if ready && a.Active() && a.Has(identity.Role(role)) {
			able = append(able, a.Name)
		}
	}

	switch len(able) {
	case 0:
		return "", term.Usage(message.New("usage.closed_account", "name", picked))
	case 1:
		return able[0], nil
	}
	return "", term.Usage(message.New("usage.closed_account_choose", "name", picked, "value", strings.Join(able, ", ")))
}

// signedIn returns the one officer with one-time codes who has a session in dir. Where nobody has such codes, it returns the role.
func signedIn(dir, role string) (string, error) {
	var officers, present []string
	entries, _ := os.ReadDir(dir) // dialling reports a directory that cannot be read
	all := accountsBeside(dir)
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), pinSuffix); ok {
			officers = append(officers, name)
			if Exists(filepath.Join(dir, name+sessionSuffix)) && !isClosed(all, name) {
				present = append(present, name)
			}
		}
	}

	switch {
	case len(officers) == 0:
		return role, nil
	case len(present) == 0:
		return "", message.New("usage.sign_in")
	case len(present) > 1:
		return "", term.Usage(message.New("usage.which_account", "value", strings.Join(present, ", ")))
	}
	return present[0], nil
}

// Officers returns the active accounts of the node on this machine.
func Officers(c config.Config) ([]account.Account, error) {
	store, err := account.Open(c.Path(accountsFile), account.Policy(c.Accounts))
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(store.List(), func(a account.Account) bool { return !a.Active() }), nil
}

// ResolveSignIn is [TargetFlags.Resolve] for an account that is about to sign in. An officer who was added in the console has no files on
// the node's machine until then.
func (t TargetFlags) ResolveSignIn(env func(string) string, name string) (rpc.Target, error) {
	if name == "" {
		return t.resolveOpen(env, AsOperator, func(config.Config, *rpc.Target) error { return nil })
	}
	return t.resolve(env, Role(name), func(c config.Config, own *rpc.Target) error {
		if hasAccount(own.CredentialDir, own.Name) {
			return nil
		}

		officers, err := Officers(c)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(officers, func(a account.Account) bool { return a.Name == own.Name })
		switch {
		case i < 0:
			return message.New("usage.no_account", "value", fmt.Sprintf("%q", own.Name))
		case officers[i].Key != "": // its credential is elsewhere
			return nil
		}
		return durable.WriteFile(filepath.Join(own.CredentialDir, own.Name+pinSuffix), []byte(c.Centre+"\n"), 0o644, true)
	})
}
