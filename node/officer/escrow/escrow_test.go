package escrow_test

import (
	"errors"
	"path/filepath"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
)

func TestBundle(t *testing.T) {
	k, err := identity.LoadOrCreateSealingKey(filepath.Join(t.TempDir(), "sealing.key"))
	if err != nil {
		t.Fatal(err)
	}
	b := escrow.Bundle{Centre: "330102", Sealing: []string{k.Secret()}, Passwords: map[string]string{"330102-standard-1": "password"}}
	secret := identity.Secret{1}
	sealed, err := b.Seal(secret)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name   string
		secret identity.Secret
		sealed []byte
		centre string
		want   error
	}{
		{"the centre's", secret, sealed, "330102", nil},
		{"whatever centre's it is", secret, sealed, "", nil},
		{"another centre's", secret, sealed, "330100", escrow.ErrForeign},
		{"other shares", identity.Secret{2}, sealed, "330102", identity.ErrSealed},
		{"a damaged one", secret, sealed[:len(sealed)/2], "330102", identity.ErrSealed},
	} {
		got, err := escrow.Open(tt.secret, tt.sealed, tt.centre)
		if !errors.Is(err, tt.want) || err == nil && got.Passwords["330102-standard-1"] != "password" {
			t.Errorf("%s: Open = %v; want %v", tt.name, err, tt.want)
		}
	}
}

// The vector is that of docs/formats/escrow.md. A change would lose every repository that was made after a split.
func TestDerivePassword(t *testing.T) {
	const want = "94bdf52eee594b2f4468b654c70db8ec3d887ed8103b00ea82c60a9e1ae03cdf"
	if got := escrow.DerivePassword("AGE-SECRET-KEY-1EXAMPLE", "330102-standard-2"); got != want {
		t.Errorf("DerivePassword = %s; want %s", got, want)
	}
}
