package integration

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Whoever has a node's credential can register in its centre's name. Certificates are for what its authority decided on.
func TestSignatorySignsWhatWasDecided(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	first := c.Accepted(t, "one")
	c.Register(t)
	rec := c.RecordsOf(t, first)[0]
	head, err := c.Ledger.State().Head(rec.GetRepository())
	if err != nil {
		t.Fatal(err)
	}
	head = proto.CloneOf(head)
	head.Sequence = 0

	forge := func(name string, change func(*registrypb.NewRecord)) {
		t.Helper()
		id := digest.Of([]byte(name))
		content := proto.CloneOf(rec.GetContent())
		change(content)
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{
			Submission: id.Bytes(), Authority: "330000", Registrant: "330000/unit", ReceivedAtMillis: 1, Class: "standard", Manifest: head,
			RegistrantSignature: ed25519.Sign(c.Unit, registry.SubmissionStatement(id.Bytes())), Records: []*registrypb.NewRecord{content},
		}}})
	}
	forge("a decision of nobody", func(n *registrypb.NewRecord) {
		n.DecisionSignature = base64.StdEncoding.EncodeToString(make([]byte, ed25519.SignatureSize))
	})
	forge("a decision on another submission", func(*registrypb.NewRecord) {})
	forge("other fields than those sealed", func(n *registrypb.NewRecord) { n.Hidden[0] = n.Hidden[1] })
	forge("sealed to somebody else", func(n *registrypb.NewRecord) {
		other, err := identity.LoadOrCreateSealingKey(t.TempDir() + "/key")
		if err != nil {
			t.Fatal(err)
		}
		if n.Sealed, err = identity.Seal([]byte("{}"), other.Recipient()); err != nil {
			t.Fatal(err)
		}
	})
	last := c.Accepted(t, "two")
	c.Register(t)

	sign := func(copies int) []*registrypb.Record {
		t.Helper()
		c.Config.CertificateCopies = copies
		c.RewireServices(t)
		for n := 1; n > 0; {
			if n, err = c.Checkpoint.Signer.Some(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		records, err := c.Ledger.State().Records(0, 10)
		if err != nil {
			t.Fatal(err)
		}
		return records
	}
	for _, r := range sign(1) {
		if r.GetStatementSignature() != "" {
			t.Errorf("record %s is signed without the copy that certificates wait for", r.GetNumber())
		}
	}
	records := sign(0)
	for _, r := range records {
		genuine := string(r.GetSubmission()) == string(first.Bytes()) || string(r.GetSubmission()) == string(last.Bytes())
		if signed := r.GetStatementSignature() != ""; signed != genuine {
			t.Errorf("record %s is signed: %t; want %t", r.GetNumber(), signed, genuine)
		}
		if alarmed := strings.Contains(strings.Join(c.IncidentTexts(), "\n"), r.GetNumber()); alarmed == genuine {
			t.Errorf("alarm for record %s: %t; want %t", r.GetNumber(), alarmed, !genuine)
		}
	}
	if len(records) != 6 {
		t.Errorf("%d records; want 6", len(records))
	}
}

// A leader sees a registration before the log does, and one above the centre can open what is sealed in it.
func TestNoCertificateForWhatALeaderHasChanged(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	genuine, err := c.Ledger.State().RecordBySeq(0)
	authorities, unknown := c.Ledger.State().Authorities()
	recipients, unread := keyring.Readers(c.Ledger.State(), "330000")
	if err := errors.Join(err, unknown, unread); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*registrypb.Record, map[string]string){
		"nothing":     func(*registrypb.Record, map[string]string) {},
		"the class":   func(r *registrypb.Record, _ map[string]string) { r.Class = "critical" },
		"the day":     func(r *registrypb.Record, _ map[string]string) { r.ReceivedAtMillis = 1 },
		"the title":   func(_ *registrypb.Record, f map[string]string) { f["title"] = "another" },
		"the term":    func(_ *registrypb.Record, f map[string]string) { f[keyring.SealedRetention] = "1" },
		"its absence": func(_ *registrypb.Record, f map[string]string) { delete(f, keyring.HiddenEndorsement) },
	} {
		r := proto.CloneOf(genuine)
		hidden, err := c.Keys.OpenRecord(r)
		if err != nil {
			t.Fatal(err)
		}
		change(r, hidden.Fields)
		plain, err := hidden.Encode()
		if err == nil {
			r.Content.Sealed, err = identity.Seal(plain, recipients...)
		}
		if err == nil {
			r.Content.Hidden, err = hidden.Digests()
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Checkpoint.Signer.Decided(authorities, r); errors.Is(err, registry.ErrSignature) == (name == "nothing") {
			t.Errorf("with %s changed: %v", name, err)
		}
	}
}
