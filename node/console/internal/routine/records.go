package routine

import (
	"encoding/hex"
	"errors"
	"io"
	"net/url"

	"dengbei/node/console/internal/offered"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
)

func recordJobs() []Job {
	return []Job{
		form("records/cancel", "Records/PrepareCancellation", "record cancel NUMBER", prepareCancellation),
		form("records/confirm-cancellation", "Records/Cancel", "record approve-cancellation NUMBER", confirmCancellation),
		form("records/hold", "Disposals/Hold", "disposal hold NUMBER", holdRecord),
		form("records/lift", "Disposals/Lift", "disposal lift NUMBER", liftHold),
		form("records/inspect", "Records/Inspect", "record inspect NUMBER", inspectRecord),
		form("records/confirm-version", "SuspectVersions/Confirm", "record confirm-version NUMBER", confirmVersion),
		form("records/reload-failed", "SuspectVersions/FailReload", "record reload-failed NUMBER", failReload),
	}
}

// RecordLinks returns links to what the person may do with a record.
func RecordLinks(c Console, me *nodepb.MeReply, rec *nodepb.Record) []Link {
	record := rec.GetRecord()
	if me.GetRole() != string(identity.Registrant) {
		return Links(c, record.GetNumber(), append(offered.ForRecord(rec, me), offered.ForPurge(rec, me.GetCode())...)...)
	}
	number := offered.ToAmend(rec)
	if number == "" {
		return nil
	}
	amend := Link{Text: c.Text("record.amend"), Href: "hand-in?" + url.Values{"amends": {number}}.Encode()}
	if record.GetContent().GetReportYear() != 0 {
		amend.Href = href("unit/report", record.GetNumber())
	}
	return append([]Link{amend}, Links(c, record.GetNumber(), offered.ForVersion(rec)...)...)
}

// aboutRecord names the record that a form is about, and has the form lead back to it.
func (r *Request) aboutRecord() (*nodepb.Record, *Section, error) {
	rec, err := r.Records.Show(r.Ctx, &nodepb.ShowRecordRequest{Number: r.id()})
	if err != nil {
		return nil, nil, err
	}
	r.page.Back = "records/" + url.PathEscape(r.id())
	s := r.section("")
	r.fact(s, "column.title", rec.GetTitle())
	r.fact(s, "column.number", rec.GetRecord().GetNumber())
	r.fact(s, "column.registrant", r.unitNamed(rec.GetRecord().GetRegistrant()))
	return rec, s, nil
}

// withReason runs a job on a record that asks for nothing but a reason.
func withReason(r *Request, do func(reason string) error) error {
	if _, _, err := r.aboutRecord(); err != nil {
		return err
	}
	f := r.form()
	if reason := f.Text("reason", "", required); f.Accepted() {
		return do(reason)
	}
	return nil
}

func prepareCancellation(r *Request) error {
	return withReason(r, func(reason string) error {
		return r.prepared(failure(r.Records.PrepareCancellation(r.Ctx, &nodepb.PrepareCancellationRequest{Number: r.id(), Reason: reason})))
	})
}

func confirmCancellation(r *Request) error {
	rec, s, err := r.aboutRecord()
	if err != nil {
		return err
	}
	if !offered.CancellationWaits(rec) {
		return r.refuse("form.gone")
	}
	r.fact(s, "column.by", r.NameAt(rec.GetCancellation().GetPreparedBy(), rec.GetCancellation().GetPreparedAtMillis()))
	r.fact(s, "field.reason", rec.GetCancellation().GetReason())
	f := r.form()
	seen, err := hex.DecodeString(f.Hidden("seen", hex.EncodeToString(rec.GetRecord().GetCancellation().GetSeed())))
	if f.Confirm("final"); !f.Accepted() {
		return nil
	}
	if err != nil {
		return r.refuse("form.gone")
	}
	return r.done(failure(r.Records.Cancel(r.Ctx, &nodepb.CancelRequest{Number: r.id(), Seed: seen})))
}

// withHoldReason is [withReason] for a record or one item.
func withHoldReason(r *Request, do func(reason string) error) error {
	id, notItem := item.ParseID(r.id())
	if notItem != nil {
		return withReason(r, do)
	}
	x, err := r.Items.Show(r.Ctx, &nodepb.ShowItemRequest{Id: id.String()})
	if err != nil {
		return err
	}

	r.page.Back = "items/" + url.PathEscape(x.GetId())
	s := r.section("")
	r.fact(s, "column.title", x.GetTitle())
	r.fact(s, "item.code", x.GetCode())
	r.fact(s, "item.id", x.GetId())

	f := r.form()
	if reason := f.Text("reason", "", required); f.Accepted() {
		return do(reason)
	}
	return nil
}

func holdRecord(r *Request) error {
	return withHoldReason(r, func(reason string) error {
		holds, err := r.Disposals.Hold(r.Ctx, &nodepb.HoldRecordRequest{Number: r.id(), Reason: reason})
		defer r.tellIfOnlyHere(holds)
		if first(holds.GetHolds(), (*nodepb.RecordHold).GetPending) != nil {
			r.result(look, r.Text("hold.pending"))
			return nil
		}
		return r.done(err)
	})
}

func liftHold(r *Request) error {
	return withHoldReason(r, func(reason string) error {
		holds, err := r.Disposals.Lift(r.Ctx, &nodepb.HoldRecordRequest{Number: r.id(), Reason: reason})
		awaitsSecond := func(h *nodepb.RecordHold) bool {
			return h.GetCentre() == r.Me.GetCode() && h.GetLiftedAtMillis() == 0 && h.GetLiftingBy() != ""
		}
		if first(holds.GetHolds(), awaitsSecond) != nil {
			return r.prepared(err)
		}
		return r.done(err)
	})
}

func inspectRecord(r *Request) error {
	if _, _, err := r.aboutRecord(); err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ShowRecordRequest{Number: r.id(), Settle: f.Text("settle", "", optional)}
	if !f.Accepted() {
		return nil
	}
	stream, err := r.Records.Inspect(r.Ctx, req)
	var report []byte
	for err == nil {
		var piece *nodepb.ReportReply
		piece, err = stream.Recv()
		report = append(report, piece.GetReport()...)
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	parsed, err := fournature.ParseReport(report)
	if err == nil {
		r.page.Paper = func(w io.Writer) error {
			return parsed.RenderAbout(w, r.Lang, fournature.About{Facts: [][2]string{{r.Text("column.number"), r.id()}}, Name: r.Name})
		}
	}
	return err
}
