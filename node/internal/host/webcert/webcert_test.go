package webcert

import (
	"bytes"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"dengbei/node/identity"
	"dengbei/node/status/message"
)

func newStore(t *testing.T) (s *Store, certificate, key []byte) {
	s, dir := &Store{}, t.TempDir()
	path := filepath.Join(dir, "web")
	signer, err := identity.LoadOrCreateKey(dir, "web")
	if err := errors.Join(err, WriteSelfSigned(path+".crt", signer, time.Now().Add(-time.Hour), "a.example"), s.Use(path+".crt", path+".key")); err != nil {
		t.Fatal(err)
	}
	certificate, _ = os.ReadFile(path + ".crt") // Use has read both
	key, _ = os.ReadFile(path + ".key")
	return s, certificate, key
}

func TestRefresh(t *testing.T) {
	s, _, _ := newStore(t)
	now, late := time.Now(), time.Now().AddDate(validYears, 0, -20)
	for _, tt := range []struct {
		name           string
		at             time.Time
		moved, renewed bool
	}{{"as set up", now, false, false}, {"moved", now, true, true}, {"named already", now, true, false}, {"near its end", late, true, true}} {
		before := s.Current().Leaf
		if err := s.refresh("192.0.2.41", tt.moved, tt.at); err != nil || s.Current().Leaf.Equal(before) == tt.renewed {
			t.Errorf("%s: %v; want renewed: %t", tt.name, err, tt.renewed)
		}
	}
	if err := os.WriteFile(s.certificateFile, nil, 0o600); err != nil || s.refresh("", false, now) == nil {
		t.Errorf("an empty file is not reported: %v", err)
	}
	if names := Names(s.Current().Leaf); !slices.Equal(names, []string{"localhost", "a.example", "192.0.2.41"}) || s.Alarms(now) != nil || s.Alarms(late) == nil {
		t.Errorf("names %v, alarms %v and %v", names, s.Alarms(now), s.Alarms(late))
	}
}

func TestBundle(t *testing.T) {
	s, certificate, key := newStore(t)
	_, other, otherKey := newStore(t)
	leaf := s.Current().Leaf
	pfx, err := pkcs12.Modern.Encode(s.Current().PrivateKey, leaf, nil, "口令")
	if err != nil {
		t.Fatal(err)
	}
	notepad := func(b []byte) []byte {
		return append([]byte("\uFEFF"), bytes.ReplaceAll(b, []byte("\n"), []byte("\r\n"))...)
	}
	for name, u := range map[string]Upload{
		"from Notepad": {notepad(certificate), notepad(key), ""}, "one file, root first": {slices.Concat(key, other, certificate), nil, ""},
		"swapped": {key, certificate, ""}, "DER": {leaf.Raw, key, ""}, "PFX": {pfx, nil, "口令"},
	} {
		bundle, problem := u.Bundle("a.example", time.Now())
		if pair, err := tls.X509KeyPair(bundle, bundle); problem != nil || err != nil || !pair.Leaf.Equal(leaf) {
			t.Errorf("%s: %v, %v", name, problem, err)
		}
	}
	for want, u := range map[message.Code]Upload{
		"web.unreadable": {}, "web.no_key": {certificate, nil, ""}, "web.other_key": {certificate, otherKey, ""}, "web.wrong_password": {pfx, nil, ""},
		"web.other_host": {certificate, key, ""}, "web.not_valid": {certificate, key, ""},
	} {
		at := time.Now()
		if want == "web.not_valid" {
			at = leaf.NotAfter.Add(time.Second)
		}
		if _, problem := u.Bundle("b.example", at); problem == nil || problem.Parts[0].Code != want {
			t.Errorf("got %v, want %s", problem, want)
		}
	}
}
