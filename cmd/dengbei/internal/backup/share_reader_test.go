package backup

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
)

func TestShareReader(t *testing.T) {
	t.Chdir(t.TempDir())
	secret, centre, errCentre := identity.Split("test", "430121", 3, 2)
	caSecret, ca, errCA := identity.Split("test", "430121", 3, 2)
	a, b, slip1, slip2 := escrow.NewPassphrase(), escrow.NewPassphrase(), escrow.NewPassphrase(), escrow.NewPassphrase()
	envelope, errEnvelope := escrow.File{Centre: &centre[2], CA: &ca[2]}.Seal(slip1 + slip2)
	fileA, errA := escrow.File{Centre: &centre[0], CA: &ca[0], Envelope: envelope}.Seal(a)
	fileB, errB := escrow.File{Centre: &centre[1]}.Seal(b)
	plain, errPlain := centre[1].Encode()
	other, errOther := ca[1].Encode()
	err := errors.Join(errCentre, errCA, errEnvelope, errA, errB, errPlain, errOther)
	paper := []byte(strings.Join([]string{slip2, b, strings.ToLower(a), slip1}, "\r\n"))
	for name, content := range map[string][]byte{"a.age": fileA, "b.age": fileB, "b.json": plain, "other.json": other, "paper": paper} {
		err = errors.Join(err, os.WriteFile(name, content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		args, typed string
		ca          bool
		problem     string
	}{
		{"a.age b.age", a + "\n" + b + "\n", false, ""},
		{"a.age b.json", a + "\n", false, ""},
		{"a.age b.age --passphrase-file paper", "", false, ""},
		{"a.age --envelope --passphrase-file paper", "", true, ""},
		{"a.age --envelope", a + "\n" + slip1 + "\n" + slip2 + "\n", false, ""},
		{"a.age --envelope", a + "\n" + slip1 + "\n" + slip1 + "\n", false, "both of its slips"},
		{"b.age --envelope", b + "\n", false, "no sealed envelope"},
		{"a.age b.age", b + "\n", false, "a.age: the passphrase does not open"},
		{"a.age b.age --passphrase-file paper", "", true, "b.age has no share of the network's CA"},
		{"a.age other.json", a + "\n", false, "outdated"},
	} {
		cmd := &cobra.Command{}
		r := NewShareReader(&cli.App{Console: &term.Console{In: strings.NewReader(tt.typed), Err: io.Discard}}, cmd)
		if err := cmd.ParseFlags(strings.Fields(tt.args)); err != nil || r.LacksIdentity(cmd.Flags().Args()) {
			t.Fatalf("%s: %v, or it asks for a key", tt.args, err)
		}
		got, err := r.Combine(cmd.Flags().Args(), tt.ca)
		if want := map[bool]identity.Secret{false: secret, true: caSecret}[tt.ca]; tt.problem == "" && (err != nil || got != want) {
			t.Errorf("%s: %v, or another secret", tt.args, err)
		} else if tt.problem != "" && (err == nil || !strings.Contains(err.Error(), tt.problem)) {
			t.Errorf("%s: %v; want %q", tt.args, err, tt.problem)
		}
	}
}
