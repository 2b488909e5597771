package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/alarm"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// A conversion (转换, 迁移) is a record of its own: it is inspected, decided on and registered like any other, and names the record whose content
// it has in other formats. That one stays as it is.

// maxConversions bounds how many conversions of a record are listed.
const maxConversions = 100

// noteConversions tells of the records of a submission that were converted from others.
func (d *desk) noteConversions(id digest.Digest, numbers []string) error {
	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	for i := range sub.Records {
		if original := sub.Records[i].Converts; original != "" && i < len(numbers) {
			d.converted(original, numbers[i], sub.Registrant, state.ReceivedAt)
		}
	}
	return nil
}

// noteConversion keeps with a record that another one has its content in other formats. Noted again it is the same event.
func (n *Node) noteConversion(original, number, by string, at time.Time) {
	rec, err := n.ledger.state().RecordByNumber(original)
	if err != nil {
		n.incidents.Raise(alarm.Failure, "a conversion is not kept with the original", err)
		return
	}
	if !n.isOwn(rec) { // of a centre that this one succeeds: what is registered about it is closed
		return
	}
	e := aboutRecord(rec)
	e.Id, e.AtMillis = digest.Of([]byte("dengbei/conversion/v1\n" + original + "\n" + number)).Bytes()[:16], at.UnixMilli()
	n.journal.Note(life.Converted, e, by, "in other formats: "+number)
}

// conversions says what a record was converted from, and to, as far as the caller may know.
func (s recordsService) conversions(ctx context.Context, rec *registrypb.Record, hidden *hiddenValues, v *nodepb.Record) error {
	if hidden == nil {
		return nil
	}
	v.Converts = hidden.Fields[sealedConverts]
	if rec.GetAuthority() != s.n.cfg.Centre {
		return nil
	}
	first := rec.GetSeq()
	rows, _, err := s.n.catalogue.List(ctx, catalogue.Filter{Converts: rec.GetNumber(), AfterSeq: &first, Limit: maxConversions})
	for _, row := range rows {
		v.Conversions = append(v.Conversions, row.Number)
	}
	return err
}

// keptAsOriginal returns an error while a record has to stay, for a fault of its conversion may still show.
func (n *Node) keptAsOriginal(rec *registrypb.Record) error {
	e, err := n.ledger.state().NewestEvent(rec.GetSeq(), life.Converted)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if until := time.UnixMilli(e.GetAtMillis()).Add(n.cfg.KeepConverted); err == nil && until.After(time.Now()) {
		err = fmt.Errorf("record %s was converted, and stays as the original until %s (keep_converted): %w", rec.GetNumber(),
			registry.FormatTime(until.UnixMilli()), rpc.ErrState)
	}
	return err
}
