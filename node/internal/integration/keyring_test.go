package integration

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

func loadKeys(t *testing.T, cfg config.Config, registered *registrypb.Member) *keyring.Keys {
	t.Helper()
	k, err := keyring.Load(cfg, fixture.Origin, func() *registrypb.Member { return registered })
	must(t, err)
	return k
}

func keysConfig(t *testing.T) config.Config {
	return config.Config{DataDir: t.TempDir(), Centre: "330000"}
}

func TestSigningKeysFollowTheRegistry(t *testing.T) {
	t.Parallel()
	cfg := keysConfig(t)
	k := loadKeys(t, cfg, nil)
	first, err := k.Signing()
	must(t, err)
	next, err := k.Next(first)
	must(t, err)

	k = loadKeys(t, cfg, nil) // a restart before the rotation is registered
	present, err := k.Signing()
	must(t, err)
	if again, err := k.Next(present); err != nil || present.VKey != first.VKey || again.VKey != next.VKey || next.VKey == first.VKey {
		t.Fatalf("after a restart: %v; want the same present and next keys, which differ", err)
	}

	registered := &registrypb.Member{AuthorityVkey: next.VKey, ReceiptKey: next.Receipt[32:]}
	k = loadKeys(t, cfg, registered)
	if deciding, err := k.Deciding(); err != nil || !slices.Equal(deciding, []string{next.VKey, first.VKey}) {
		t.Errorf("Deciding = %q, %v; want the new key, then the old one", deciding, err)
	}
	must(t, k.Forget(k.Before(next)[0]))
	k = loadKeys(t, cfg, registered)
	if len(k.Before(next)) > 0 || k.Cosigner(first.Cosigner.VKey()) != nil || k.Cosigner(next.Cosigner.VKey()) == nil {
		t.Error("after the old keys are removed, a restart must find exactly the new ones")
	}

	for name, m := range map[string]*registrypb.Member{
		"keys that are not on the disk": {AuthorityVkey: first.VKey, ReceiptKey: first.Receipt[32:]},
		"another receipt key":           {AuthorityVkey: next.VKey, ReceiptKey: first.Receipt[32:]},
	} {
		if _, err := loadKeys(t, cfg, m).Signing(); !errors.Is(err, rpc.ErrState) {
			t.Errorf("the registry has %s: %v; want ErrState", name, err)
		}
	}
}

func TestDamagedKeyIsNotReplaced(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"receipt.key", "cosigner.key", "authority.key", "sealing.key"} {
		cfg := keysConfig(t)
		loadKeys(t, cfg, nil)
		path := cfg.Path("keys", name)
		must(t, os.WriteFile(path, []byte("damaged\n"), 0o600))
		_, err := keyring.Load(cfg, fixture.Origin, nil)
		if left, _ := os.ReadFile(path); err == nil || !strings.Contains(err.Error(), "if the file is damaged") || string(left) != "damaged\n" {
			t.Errorf("%s: %v, and the file has %q; want a remedy and the same file", name, err, left)
		}
	}
}

func TestRecoveredKeyOpensWhatTheLostCentreSealed(t *testing.T) {
	t.Parallel()
	lost, cfg := loadKeys(t, keysConfig(t), nil), keysConfig(t)
	sealed, err := identity.Seal([]byte("题名"), lost.Own().Recipient())
	must(t, err)
	k, escrowed := loadKeys(t, cfg, nil), []string{lost.Own().Recipient().String()}
	if _, err := k.Unseal(sealed); err == nil || len(k.CheckEscrowed(escrowed)) != 1 {
		t.Fatalf("without the lost key: %v, faults %v; want an error and one fault", err, k.CheckEscrowed(escrowed))
	}
	if err := k.AddRecovered([]string{"no key"}); err == nil {
		t.Error("a text that is no key was taken")
	}
	must(t, k.AddRecovered(lost.SealingSecrets()), k.AddRecovered(lost.SealingSecrets()))
	k = loadKeys(t, cfg, nil)
	plain, err := k.Unseal(sealed)
	if err != nil || string(plain) != "题名" || len(k.SealingSecrets()) != 2 || k.CheckEscrowed(escrowed) != nil {
		t.Errorf("after a restart: %q, %v with %d keys; want the text, and the lost key once", plain, err, len(k.SealingSecrets()))
	}
}

func TestLogKeysAreKeptBesideEachOther(t *testing.T) {
	t.Parallel()
	cfg := keysConfig(t)
	k := loadKeys(t, cfg, nil)
	first, firstPublic := fixture.NewLogKey(t)
	second, secondPublic := fixture.NewLogKey(t)
	must(t, os.WriteFile(cfg.Path("keys", "log.key"), []byte(first+"\ncut off"), 0o600))
	if _, err := k.LogKey(secondPublic); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a key that was not stored: %v; want ErrNotExist", err)
	}
	if err := k.StoreLogKeys("no key"); err == nil {
		t.Error("a text that is no key was stored")
	}
	must(t, k.StoreLogKeys(second))
	for public, want := range map[string]string{firstPublic: first, secondPublic: second} {
		if got, err := k.LogKey(public); err != nil || got != want {
			t.Errorf("LogKey(%s): %v; want its secret half", public, err)
		}
	}
}

func TestKeysOfACentre(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	state, all := c.Ledger.State(), c.RegisteredRecords(t, "one", "two")

	t.Run("sealed fields must match the leaf", func(t *testing.T) {
		hidden, err := c.Keys.OpenRecord(all[0])
		if title, files, size := hidden.Title(); err != nil || title != "a record" || files != 1 || size != 3 {
			t.Errorf("OpenRecord gives %q, %d files, %d bytes, %v", title, files, size, err)
		}
		swapped := proto.CloneOf(all[0])
		swapped.Content.Sealed = all[1].GetContent().GetSealed()
		if _, err := c.Keys.OpenRecord(swapped); err == nil || !strings.Contains(err.Error(), "commits to other fields") {
			t.Errorf("with the fields of another record: %v", err)
		}
		if _, err := loadKeys(t, keysConfig(t), nil).OpenRecord(all[0]); err == nil {
			t.Error("other keys open the record")
		}
		delete(hidden.Fields, tlog.FieldManifestSM3.String())
		if _, err := hidden.BagDigests(); !errors.Is(err, keyring.ErrSealed) {
			t.Errorf("without a digest: %v; want ErrSealed", err)
		}
	})

	t.Run("a statement holds for its centre only", func(t *testing.T) {
		_, signature, err := c.Keys.SignStatement(func(origin string) []byte { return []byte(origin) })
		must(t, err)
		for _, tt := range []struct {
			centre, statement string
			want              bool
		}{{"330000", fixture.Origin, true}, {"330000", "another text", false}, {"330100", fixture.Origin, false}} {
			signed, err := keyring.SignedBy(state, tt.centre)
			if must(t, err); signed([]byte(tt.statement), signature) != tt.want {
				t.Errorf("%q by %s holds: %t", tt.statement, tt.centre, !tt.want)
			}
		}
	})

	t.Run("a check repairs only keys that are right", func(t *testing.T) {
		path := c.Config.Path("keys", "receipt.key")
		sound, err := os.ReadFile(path)
		must(t, err)
		servicetest.Rot(t, path)
		other := proto.CloneOf(c.RegisteredMember())
		other.ReceiptKey = make([]byte, 32)
		if f, err := c.Keys.Check(state, other); err != nil || len(f.Repaired) > 0 || len(f.Faults) != 1 {
			t.Errorf("with another key in the registry: %+v, %v; want one fault", f, err)
		}
		f, err := c.Keys.Check(state, c.RegisteredMember())
		now, _ := os.ReadFile(path)
		if err != nil || !slices.Equal(f.Repaired, []string{path}) || len(f.Faults) > 0 || !slices.Equal(now, sound) {
			t.Errorf("Check = %+v, %v; want the file written again", f, err)
		}
	})
}
