package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// testImport is an import at shangcheng that a centre has signed.
func testImport(name any, signer string, records, manifest int) *registrypb.RegisterSubmission {
	c := testSubmission(name, records, manifest)
	c.Registrant, c.Import = ArchiveUnit(shangcheng), &registrypb.Import{Plan: digestOf("plan"), Group: digestOf("group")[:ImportGroupBytes]}
	c.RegistrantSignature = ed25519.Sign(testKey("receipt", signer), ImportStatement(c.GetSubmission(), c.GetImport()))
	return c
}

func TestAuthorityImportsUnderItsArchivesUnit(t *testing.T) {
	type submission = registrypb.RegisterSubmission
	l := newLog(t, testNetwork()...)
	register := func(c *submission) error {
		if err := l.s.Admit(cmd(started, c)); err != nil {
			return err
		}
		return l.apply(cmd(started, c))[0].Err()
	}
	sound := func() *submission { return testImport("import", shangcheng, 1, 1) }
	report := func(level uint32) {
		for _, m := range must(l.s.Members())(t) {
			l.apply(cmd(started, &registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: level}))
		}
	}
	report(importLevel - 1)
	if err := register(sound()); !errors.Is(err, ErrLevel) {
		t.Errorf("an import beside release 0.3: %v; want %v", err, ErrLevel)
	}
	report(BuildLevel)
	if err := register(sound()); !errors.Is(err, ErrUnknownRegistrant) {
		t.Errorf("an import before the archive is entered: %v; want %v", err, ErrUnknownRegistrant)
	}
	l.done(cmd(started, testUnit(ArchiveUnit(shangcheng))))
	for _, tt := range []struct {
		name string
		give *submission
		want error
	}{
		{"signed by another centre", testImport("import", hangzhou, 1, 1), ErrSignature},
		{"signed for another plan", change(sound(), func(c *submission) { c.Import.Plan = digestOf("other") }), ErrSignature},
		{"signed for another group", change(sound(), func(c *submission) { c.Import.Group[0]++ }), ErrSignature},
		{"without its mark", change(sound(), func(c *submission) { c.Import = nil }), ErrUnknownRegistrant},
		{"without a group", change(sound(), func(c *submission) { c.Import.Group = nil }), ErrMalformed},
		{"under another unit", change(sound(), func(c *submission) { c.Registrant = shangcheng + "/rsj" }), ErrMalformed},
		{"as an annual report", change(sound(), func(c *submission) { c.Records[0].ReportYear = 2020 }), ErrMalformed},
		{"with a second record", testImport("import", shangcheng, 2, 1), ErrMalformed},
		{"of one record", sound(), nil},
		{"again", sound(), nil},
	} {
		if err := register(tt.give); !errors.Is(err, tt.want) {
			t.Errorf("an import %s: %v; want %v", tt.name, err, tt.want)
		}
	}
	r := must(l.s.RecordsBySubmission(shangcheng, sound().GetSubmission()))(t)[0]
	if r.GetTransferredAtMillis() != r.GetRegisteredAtMillis() || InTransfer(r) || !errors.Is(Transferable(r), ErrTransferState) {
		t.Errorf("record %v; want it in the archive's custody since its registration", r)
	}
	if _, err := l.s.Registrant(r.GetRegistrant()); !errors.Is(err, ErrNotFound) {
		t.Errorf("the archive's unit as a registrant: %v; want it still without a key", err)
	}

	conversion := change(testSubmission("conversion", 1, 1), func(c *submission) { c.Registrant, c.Converts = r.GetRegistrant(), r.GetNumber() })
	conversion.RegistrantSignature = ed25519.Sign(testKey("receipt", shangcheng), ConversionStatement(conversion.GetSubmission(), r.GetNumber()))
	if err := register(conversion); err != nil {
		t.Errorf("a conversion of an imported record: %v", err)
	}

	for _, c := range testPurge(t, l.s, started+20, "import", 0) {
		l.apply(c)
	}
	if r = must(l.s.RecordBySeq(r.GetSeq()))(t); r.GetPurgedAtMillis() == 0 || !proto.Equal(r.GetImport(), sound().GetImport()) {
		t.Errorf("record %v; want it purged, with its plan and group", r)
	}
	for from, want := range map[uint64]int{r.GetSeq(): 1, r.GetSeq() + 1: 0} {
		got := 0
		if err := l.s.Imported(shangcheng, from, func(*registrypb.Record) bool { got++; return true }); err != nil || got != want {
			t.Errorf("Imported from %d = %d records, %v; want %d", from, got, err, want)
		}
	}
}
