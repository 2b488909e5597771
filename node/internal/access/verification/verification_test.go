package verification

import (
	"errors"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func TestQuestionsThatCannotBeMeant(t *testing.T) {
	n := &Service{}
	subject := func(account string, role identity.Role) identity.Subject {
		return identity.Subject{Network: "test", Code: "330102", Serial: 1, Account: account, Roles: []identity.Role{role}}
	}
	registrar, unit := subject("registrar", identity.Registrar), subject("unit", identity.Registrant)
	many := make([]string, maxAskedFiles+1)
	long := strings.Repeat("x", maxAskedText+1)
	for _, tt := range []struct {
		name  string
		who   identity.Subject
		give  *nodepb.Question
		proof []byte
		want  string
	}{
		{"nothing", registrar, &nodepb.Question{Purpose: "x"}, nil, "nothing is asked"},
		{"a certificate and a record", registrar, &nodepb.Question{Purpose: "x", Number: "1"}, []byte("c"), "verified by itself"},
		{"the digest of a certificate", registrar, &nodepb.Question{Purpose: "x", Certificate: "1"}, nil, "send the file"},
		{"a certificate of any length", registrar, &nodepb.Question{Purpose: "x"}, make([]byte, MaxCertificate+1), "at most 524288"},
		{"all bytes of all records", registrar, &nodepb.Question{Purpose: "x", Files: []string{fixture.SHA256("")}, Read: true}, nil, "give its number"},
		{"too many files", registrar, &nodepb.Question{Purpose: "x", Files: many}, nil, "33 files in one question"},
		{"a file twice", registrar, &nodepb.Question{Purpose: "x", Files: []string{fixture.SHA256("a"), fixture.SHA256("a")}}, nil, "asked for twice"},
		{"no digest", registrar, &nodepb.Question{Purpose: "x", Files: []string{"a"}}, nil, "digest"},
		{"an officer without a purpose", registrar, &nodepb.Question{Number: "1", Purpose: " "}, nil, "no purpose"},
		{"an officer about others' records", registrar, &nodepb.Question{Number: "1", Purpose: "x", Others: true}, nil, "about all records anyway"},
		{"a registrant about others' records, without a purpose", unit, &nodepb.Question{Number: "1", Others: true}, nil, "no purpose"},
		{"a registrant for somebody else", unit, &nodepb.Question{Number: "1", Asker: "x"}, nil, "asks for itself"},
		{"a long purpose", unit, &nodepb.Question{Number: "1", Purpose: long}, nil, "at most 1024 bytes"},
		{"a registrant for itself", unit, &nodepb.Question{Number: "1"}, nil, ""},
	} {
		err := checkQuestion(tt.who, tt.give, tt.proof)
		if tt.want == "" && err != nil || tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: checkQuestion = %v; want %q", tt.name, err, tt.want)
		}
	}
	for _, tt := range []struct {
		name      string
		who       identity.Subject
		give      *nodepb.Question
		automatic bool
		want      bool
	}{
		{"a registrar", registrar, &nodepb.Question{Asker: "x"}, false, false},
		{"a registrant about its records", unit, &nodepb.Question{}, true, false},
		{"a registrant about its records, where officers answer", unit, &nodepb.Question{}, false, true},
		{"a registrant about others'", unit, &nodepb.Question{Others: true}, true, true},
		{"the archive for somebody else", subject("wang", identity.Custodian), &nodepb.Question{Asker: "x"}, true, true},
		{"the archive for itself", subject("wang", identity.Custodian), &nodepb.Question{}, true, false},
	} {
		n.c.Node.AutomaticVerification = tt.automatic
		if got := n.waits(tt.who, tt.give); got != tt.want {
			t.Errorf("%s: waits = %t; want %t", tt.name, got, tt.want)
		}
	}
}

// An authority answers its own people; those of other centres ask at their own node, whatever their role.
func TestVerificationsAreForTheCentresOwnPeople(t *testing.T) {
	n := &Service{c: Config{Node: config.Config{Centre: "330102", AutomaticVerification: true}, Keys: &keyring.Keys{}}}
	s := VerificationsServer{Service: n}
	for _, who := range []identity.Subject{
		{Network: "test", Code: "330100", Serial: 1, Account: "registrar", Roles: []identity.Role{identity.Registrar}}, // above it
		{Network: "test", Code: "330282", Serial: 1, Account: "unit", Roles: []identity.Role{identity.Registrant}},
	} {
		ctx := rpc.WithCaller(t.Context(), identity.Peer{Subject: who, Verified: true})
		for name, call := range map[string]func() error{
			"Ask": func() error {
				_, err := s.Ask(ctx, &nodepb.AskRequest{Question: &nodepb.Question{Number: "1", Purpose: "x"}})
				return err
			},
			"List":   func() error { _, err := s.List(ctx, &nodepb.ListVerificationsRequest{}); return err },
			"Show":   func() error { _, err := s.Show(ctx, &nodepb.ShowVerificationRequest{}); return err },
			"Decide": func() error { _, err := s.Decide(ctx, &nodepb.DecideVerificationRequest{}); return err },
		} {
			if err := call(); !errors.Is(err, rpc.ErrDenied) {
				t.Errorf("%s by %s = %v; want ErrDenied", name, who, err)
			}
		}
	}
}
