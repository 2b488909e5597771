package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
)

func TestCommandsActAsTheOfficerWhoHasSignedIn(t *testing.T) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	flags, env := TargetFlags{Config: filepath.Join(t.TempDir(), "node.yaml")}, func(string) string { return "" }
	must(os.WriteFile(flags.Config, []byte("data_dir: .\ncentre: '330100'\n"+
		"peer: {listen: '127.0.0.1:1'}\ngossip: {listen: '127.0.0.1:2'}\nweb: {listen: '127.0.0.1:3'}\n"), 0o600))
	c, err := config.Load(flags.Config)
	must(err)
	store, err := account.Open(c.Path("accounts.json"), account.Policy(c.Accounts))
	must(err, os.Mkdir(c.Path(credentials), 0o700))

	add := func(name string) rpc.Target {
		_, errAssign := store.Assign(account.Assignment{Name: name, Role: identity.Custodian}, time.Now())
		target, err := flags.ResolveSignIn(env, name)
		must(errAssign, err)
		return target
	}
	want := func(name, refusal string) {
		t.Helper()
		got, err := flags.Resolve(env, AsCustodian)
		if got.Name != name || (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
			t.Errorf("Resolve = %q, %v; want %q, %q", got.Name, err, name, refusal)
		}
	}

	want("custodian", "")
	zhang, wang := add("zhang"), add("wang")
	if _, err := flags.ResolveSignIn(env, "custodian"); err == nil {
		t.Error("an account that does not exist may sign in")
	}
	want("", "account sign-in")
	must(zhang.Keep("secret"))
	want("zhang", "")
	must(wang.Keep("secret"))
	want("", "--as")
	flags.As = "wang"
	want("wang", "")

	// A closed account keeps its files.
	flags.As = ""
	add("li")
	_, err = store.Assign(account.Assignment{Name: "custodian", Role: identity.Custodian}, time.Now())
	must(err, os.WriteFile(c.Path(credentials, "custodian.crt"), nil, 0o600))
	want("custodian", "")
	must(store.CloseAccount("custodian"))
	want("", "--as (wang, zhang)")
	must(store.CloseAccount("wang"))
	want("zhang", "")
	must(os.Remove(c.Path(credentials, "custodian.crt")))
	want("zhang", "")
}
