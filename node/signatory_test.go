package node

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/keyring"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Whoever has a node's credential can register in its centre's name. Certificates are for what its authority decided on.
func TestSignatorySignsWhatWasDecided(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	first := c.accepted(t, "one")
	c.register(t)
	rec := c.recordsOf(t, first)[0]
	head, err := c.ledger.State().Head(rec.GetRepository())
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
		c.propose(t, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{
			Submission: id.Bytes(), Authority: "330000", Registrant: "330000/unit", ReceivedAtMillis: 1, Class: "standard", Manifest: head,
			RegistrantSignature: ed25519.Sign(c.unit, registry.SubmissionStatement(id.Bytes())), Records: []*registrypb.NewRecord{content},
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
	last := c.accepted(t, "two")
	c.register(t)

	sign := func(copies int) []*registrypb.Record {
		t.Helper()
		c.cfg.CertificateCopies = copies
		c.rewireServices(t)
		for n := 1; n > 0; {
			if n, err = c.checkpoint.Signer.Some(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		records, err := c.ledger.State().Records(0, 10)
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
		if alarmed := strings.Contains(strings.Join(c.incidentTexts(), "\n"), r.GetNumber()); alarmed == genuine {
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
	c.accepted(t, "one")
	c.register(t)
	genuine, err := c.ledger.State().RecordBySeq(0)
	authorities, unknown := c.ledger.State().Authorities()
	recipients, unread := keyring.Readers(c.ledger.State(), "330000")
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
		hidden, err := c.keys.OpenRecord(r)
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
		if err := c.checkpoint.Signer.Decided(authorities, r); errors.Is(err, registry.ErrSignature) == (name == "nothing") {
			t.Errorf("with %s changed: %v", name, err)
		}
	}
}

// Holders keep the reports of others' records with the backups, and cannot read them.
func TestReportsAreSealed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.accepted(t, "one")
	want, err := c.quarantine.Report(id)
	if err != nil {
		t.Fatal(err)
	}
	c.register(t)
	rec := c.recordsOf(t, id)[0]
	sum, err := digest.FromBytes(digest.SHA256, rec.GetContent().GetSealedReport())
	if err != nil {
		t.Fatal(err)
	}
	stored, err := c.docs.Get(rec.GetRepository(), sum)
	if err != nil || !strings.HasPrefix(string(stored), "age-encryption.org/") {
		t.Errorf("the stored report begins %.30q, %v; want it sealed", stored, err)
	}
	if got, err := c.Node.ingest.RegisteredReport(t.Context(), id); err != nil || string(got) != string(want) {
		t.Errorf("registeredReport = %d bytes, %v; want the %d that were decided on", len(got), err, len(want))
	}
}
