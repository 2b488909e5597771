package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/account"
	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/message"
	"dengbei/node/rpc"
)

// An officer with one-time codes has these files in the place of a credential: see [rpc.Target.Pin] and [rpc.Target.Keep].
const pinSuffix, sessionSuffix = ".centre", ".session"

func hasAccount(dir, name string) bool {
	return Exists(filepath.Join(dir, name+".crt")) || Exists(filepath.Join(dir, name+pinSuffix))
}

// signedIn returns the one officer with one-time codes who has a session in dir. Where nobody has such codes, it returns the role.
func signedIn(dir, role string) (string, error) {
	var officers, present []string
	entries, _ := os.ReadDir(dir) // dialling reports a directory that cannot be read
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), pinSuffix); ok {
			officers = append(officers, name)
			if Exists(filepath.Join(dir, name+sessionSuffix)) {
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
	store, err := account.Open(c.Path("accounts.json"), account.Policy(c.Accounts))
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(store.List(), func(a account.Account) bool { return !a.Active() }), nil
}

// ResolveSignIn is [TargetFlags.Resolve] for an account that is about to sign in. An officer who was added in the console has no files on
// the node's machine until then.
func (t TargetFlags) ResolveSignIn(env func(string) string, name string) (rpc.Target, error) {
	return t.resolve(env, cmp.Or(Role(name), AsOperator), func(c config.Config, own *rpc.Target) error {
		if name == "" || hasAccount(own.CredentialDir, own.Name) {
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
