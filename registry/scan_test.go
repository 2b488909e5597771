package registry

import (
	"crypto/ed25519"
	"errors"
	"slices"
	"testing"

	"dengbei/registry/registrypb"
)

func TestScansAreLinkedToTheirItems(t *testing.T) {
	type submission = registrypb.RegisterSubmission
	l := newLog(t, append(testNetwork(), cmd(started, testSubmission("items", 1, 1)))...)
	scans := func(name string, seq uint64, ordinals ...uint32) *submission {
		c := testSubmission(name, 1, 1)
		c.ScanOf = &registrypb.ScanOf{Seq: seq, Ordinals: ordinals}
		c.RegistrantSignature = ed25519.Sign(testKey("receipt", shangcheng), ScanStatement(c.GetSubmission(), c.GetScanOf()))
		return c
	}

	for _, tt := range []struct {
		name  string
		level uint32
		give  *submission
		want  error
	}{
		{"beside release 0.4", scanLevel - 1, scans("a", 0, 1), ErrLevel},
		{"signed for another item", scanLevel, change(scans("a", 0, 1), func(c *submission) { c.ScanOf.Ordinals[0] = 2 }), ErrSignature},
		{"of no item", scanLevel, scans("a", 0), ErrMalformed},
		{"twice of one item", scanLevel, scans("a", 0, 2, 2), ErrMalformed},
		{"of no record", scanLevel, scans("a", 9, 1), ErrUnknownRecord},
		{"of two items", scanLevel, scans("a", 0, 1, 3), nil},
		{"again", scanLevel, scans("a", 0, 1, 3), nil},
		{"of scans", scanLevel, scans("b", 1, 1), ErrUnknownRecord},
	} {
		for _, m := range must(l.s.Members())(t) {
			l.apply(cmd(started, &registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: tt.level}))
		}
		err := l.s.Admit(cmd(started, tt.give))
		if err == nil {
			err = l.apply(cmd(started, tt.give))[0].Err()
		}
		if !errors.Is(err, tt.want) {
			t.Errorf("scans %s: %v; want %v", tt.name, err, tt.want)
		}
	}

	original, linked := must(l.s.RecordBySeq(0))(t), must(l.s.RecordBySeq(1))(t)
	if !slices.Equal(original.GetScans(), []uint64{1}) || !slices.Equal(linked.GetScanOf().GetOrdinals(), []uint32{1, 3}) || linked.GetTransferredAtMillis() == 0 {
		t.Errorf("the records are %v and %v; want them linked, and the scans in the archive's custody", original, linked)
	}
}
