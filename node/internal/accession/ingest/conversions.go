package ingest

import (
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

// NoteConversions tells of the records of a submission that were converted from others.
func (d *Pipeline) NoteConversions(id digest.Digest, numbers []string) error {
	return d.noteConversions(id, nil, numbers)
}

// noteConversions reads the description if sub is nil.
func (d *Pipeline) noteConversions(id digest.Digest, sub *intake.Submission, numbers []string) (err error) {
	if sub == nil {
		if sub, _, err = d.quarantine.Submission(id); err != nil {
			return err
		}
	}
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	by := sub.Registrant
	if recordinfo.IsOwnConversion(sub) {
		by = state.DecidedBy
	}
	for i := range sub.Records {
		if original := sub.Records[i].Converts; original != "" && i < len(numbers) {
			d.NoteConversion(original, numbers[i], by, state.ReceivedAt)
		}
	}
	return nil
}

// NoteConversion keeps with a record that another one has its content in other formats. Noted again it is the same event.
func (d *Pipeline) NoteConversion(original, number, by string, at time.Time) {
	rec, err := d.ledger.State().RecordByNumber(original)
	if err != nil {
		d.incidents.Raise(alarm.Failure, message.New("conversion.not_linked"), err)
		return
	}
	if rec.GetAuthority() != d.cfg.Centre { // of a centre that this one succeeds: what is registered about it is closed
		return
	}
	e := ledger.AboutRecord(rec)
	e.Id, e.AtMillis = digest.Of([]byte("dengbei/conversion/v1\n" + original + "\n" + number)).Bytes()[:16], at.UnixMilli()
	d.outbox.Note(life.Converted, e, by, message.New("note.converted", "record", number).Text)
}
