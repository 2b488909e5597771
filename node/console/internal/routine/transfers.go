package routine

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/url"

	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

func transferJobs() []Job {
	return []Job{
		view("transfers", "Custody/List", "record transfer list", transfers),
		view("transfers/show", "Custody/Show", "record transfer show ID", showTransfer),
		view("transfers/print", "Custody/Form", "record transfer form ID", printTransfer),
		form("transfers/open", "Custody/Open", "record transfer open UNIT", openTransfer),
		form("transfers/opinion", "Custody/Opinion", "record transfer opinion ID", giveOpinion),
		form("transfers/inspect", "Custody/Inspect", "record transfer inspect ID", inspectTransfer),
		form("transfers/sign", "Custody/Sign", "record transfer sign ID", signTransfer),
		form("transfers/accept", "Custody/Accept", "record transfer accept ID", acceptTransfer),
		form("transfers/withdraw", "Custody/Withdraw", "record transfer withdraw ID", withdrawTransfer),
		collected(form("transfers/export", "Custody/Export", "record export --transfer ID", exportTransfer), sendExport),
	}
}

// uninspected stands for a transfer without its unit that was interrupted before its inspection began.
const uninspected = "uninspected"

// transferActions lists the jobs that fit each state, the next step first.
var transferActions = map[string][]string{
	registry.TransferOpened:     {"transfers/opinion", "transfers/withdraw"},
	uninspected:                 {"transfers/inspect", "transfers/withdraw"},
	registry.TransferInspecting: {"transfers/withdraw"},
	registry.TransferFailed:     {"transfers/inspect", "transfers/opinion", "transfers/withdraw"},
	registry.TransferInspected:  {"transfers/sign", "transfers/opinion", "transfers/inspect", "transfers/withdraw"},
	registry.TransferSigned:     {"transfers/accept", "transfers/opinion", "transfers/inspect", "transfers/withdraw"},
	registry.TransferComplete:   {"transfers/export"},
}

// awaited returns the state that says whose turn it is. An ended unit has none.
func awaited(x *nodepb.CustodyTransfer) string {
	if x.GetWithoutUnit() {
		return cmp.Or(map[string]string{registry.TransferOpened: uninspected, registry.TransferInspected: registry.TransferSigned}[x.GetState()], x.GetState())
	}
	return x.GetState()
}

func (r *Request) custody(model string) string {
	return r.word("custody", cmp.Or(model, registry.CustodyDistributed))
}

func (r *Request) transferState(x *nodepb.CustodyTransfer) Cell {
	state := awaited(x)
	mood, ok := map[string]Mood{registry.TransferFailed: bad, registry.TransferComplete: good, registry.TransferWithdrawn: ""}[state]
	if !ok {
		mood = look
	}
	return Cell{Text: r.word("transfer_state", state), Mood: mood}
}

func transfers(r *Request) error {
	all, err := r.Custody.List(r.Ctx, &nodepb.ListTransfersRequest{After: r.value("after")})
	if err != nil {
		return err
	}
	s := r.table("", "transfers.none", "job.transfers/show", "column.registrant", "column.state", "transfer.count")
	for _, x := range all.GetTransfers() {
		s.row(Cell{Text: r.Text("transfer.title", moment(x.GetSteps()[0].GetAtMillis())), Href: href("transfers/show", x.GetId())}, text(x.GetUnitName()),
			r.transferState(x), count(uint64(x.GetCount())))
	}
	if next := all.GetNextAfter(); next != "" {
		s.Actions = []Link{{Text: r.Text("next"), Href: "transfers?" + url.Values{"after": {next}}.Encode()}}
	}
	if r.isUnit() {
		_, err := r.dueForTransfer("")
		return err
	}
	units, err := r.units()
	s = r.table("transfers.units", "transfers.no_units", "column.registrant", "field.custody", "due.what")
	for _, e := range units {
		if custody := registry.Agreed(e.GetUnit(), now().UnixMilli()).GetCustody(); custody != "" {
			s.row(Cell{Text: unitName(e), Href: href("units/show", e.GetUnit().GetId())},
				text(r.custody(custody)), Cell{Links: r.links(e.GetUnit().GetId(), "transfers/open")})
		}
	}
	return err
}

// dueForTransfer shows what a unit has to transfer.
func (r *Request) dueForTransfer(unit string) (*nodepb.DueForTransferReply, error) {
	due, err := r.Custody.Due(r.Ctx, &nodepb.DueForTransferRequest{Unit: unit})
	if err != nil {
		return nil, err
	}
	s := r.table("transfers.due", "transfers.nothing_due", "column.title", "transfer.due_by")
	r.fact(s, "field.custody", r.custody(due.GetCustody()))
	if more := int(due.GetTotal()) - len(due.GetRecords()); more > 0 {
		s.Text = []string{r.Text("transfers.more_due", more)}
	}
	for _, rec := range due.GetRecords() {
		s.row(r.record(rec.GetNumber(), rec.GetTitle()), text(day(rec.GetDueMillis())))
	}
	return due, nil
}

func openTransfer(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	r.fact(r.section(""), "column.registrant", r.unitNamed(r.id()))
	due, err := r.dueForTransfer(r.id())
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.OpenTransferRequest{Unit: r.id(), Numbers: f.Lines("transfer_numbers", nil, due.GetTotal() == 0)}
	if !f.Accepted() {
		return nil
	}
	x, err := r.Custody.Open(r.Ctx, req)
	if err == nil {
		r.page.Back = href("transfers/show", x.GetId())
	}
	return r.done(err)
}

// transfer shows the transfer that the page is about with its records, and has a form lead back to it.
func (r *Request) transfer() (*nodepb.CustodyTransfer, error) {
	if r.id() == "" {
		return nil, r.refuse("form.gone")
	}
	x, err := r.Custody.Show(r.Ctx, &nodepb.ShowTransferRequest{Id: r.id()})
	if err != nil {
		return nil, err
	}
	r.page.Back = href("transfers/show", x.GetId())
	s := r.section("")
	s.Mood = r.transferState(x).Mood
	r.fact(s, "column.registrant", x.GetUnitName())
	r.fact(s, "column.state", r.transferState(x).Text)
	if x.GetWithoutUnit() {
		s.Text = []string{r.Text("transfer.without_unit")}
	}
	r.fact(s, "transfer.count", fmt.Sprint(x.GetCount()))
	r.fact(s, "field.control_reason", x.GetReason())
	r.fact(s, "field.disclosure", x.GetDisclosure())
	r.fact(s, "field.reclassification", x.GetReclassification())
	s.Facts = append(s.Facts, Fact{Name: r.Text("transfer.id"), Value: x.GetId(), Code: true})
	if x.GetStatement() != "" {
		s.Facts = append(s.Facts, Fact{Name: r.Text("transfer.statement"), Value: x.GetStatement(), Code: true})
	}
	s = r.table("transfer.records", "", "column.title", "transfer.size", "transfer.opening", "transfer.result")
	for _, rec := range x.GetRecords() {
		var opinion Cell // the registered one is not known before the inspection
		if rec.GetOpening() != "" || rec.GetResult() != "" {
			opinion.Text = r.word("opinion", cmp.Or(rec.GetOpening(), "none"))
		}
		s.row(r.record(rec.GetNumber(), rec.GetTitle()), r.transferSize(rec), opinion, r.transferResult(rec.GetResult()))
	}
	r.transferFindings(x)
	return x, nil
}

func (r *Request) transferSize(rec *nodepb.TransferRecord) Cell {
	size := text(r.Size(rec.GetSizeBytes()))
	if n := rec.GetLeftOutItems(); n > 0 {
		size.Note = r.Text("transfer.left_out", n)
	}
	return size
}

func (r *Request) transferResult(result string) Cell {
	moods := map[fournature.Result]Mood{fournature.Pass: good, fournature.Open: good, fournature.Warn: look, fournature.Pending: bad, fournature.Fail: bad}
	return Cell{Text: r.word("transfer_result", cmp.Or(result, "none")), Mood: moods[fournature.Result(result)]}
}

func (r *Request) transferFindings(x *nodepb.CustodyTransfer) {
	var s *Section
	for _, rec := range x.GetRecords() {
		for _, f := range rec.GetFindings() {
			if s == nil {
				s = r.table("transfer.findings", "", "column.title", "transfer.result", "transfer.finding")
			}
			message := fournature.Message{Zh: f.GetChinese(), En: f.GetEnglish()}
			s.row(r.record(rec.GetNumber(), rec.GetTitle()), r.transferResult(f.GetResult()), Cell{Text: f.GetItem() + " " + message.In(r.Lang), Note: f.GetPath()})
		}
		if s != nil && rec.GetFindingsOmitted() > 0 {
			s.row(r.record(rec.GetNumber(), rec.GetTitle()), Cell{}, text(r.Text("transfer.more_findings", rec.GetFindingsOmitted())))
		}
	}
}

func showTransfer(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	r.page.Back, r.page.Actions = "transfers", append(r.links(x.GetId(), transferActions[awaited(x)]...), r.links(x.GetId(), "transfers/print")...)
	if x.GetState() == registry.TransferInspecting {
		r.page.Sections[0].Actions = []Link{{Text: r.Text("transfer.refresh"), Href: href("transfers/show", x.GetId())}}
	}
	s := r.table("record.events", "", "due.when", "due.what", "column.by", "field.reason")
	for _, step := range x.GetSteps() {
		s.row(text(moment(step.GetAtMillis())), text(r.word("transfer_step", step.GetState())), text(r.NameAt(step.GetBy(), step.GetAtMillis())), text(step.GetNote()))
	}
	return nil
}

func printTransfer(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	reply, err := r.Custody.Form(r.Ctx, &nodepb.TransferFormRequest{Id: r.id(), Lang: r.Lang, Forms: r.Values["part"]})
	if err != nil {
		return err
	}
	r.page.Back = href("transfers/show", r.id())
	r.page.Paper = func(w io.Writer) error { return failure(w.Write(reply.GetPage())) }
	return failure(r.Parts(reply.GetForms(), reply.GetUsual()))
}

func giveOpinion(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	var choices []Choice
	var controlled []string
	for _, rec := range x.GetRecords() {
		choices = append(choices, Choice{Value: rec.GetNumber(), Text: cmp.Or(rec.GetTitle(), rec.GetNumber())})
		if rec.GetRestricted() || rec.GetOpening() == intake.OpeningControlled {
			controlled = append(controlled, rec.GetNumber())
		}
	}
	const asRegistered = "registered"
	f := r.form()
	req := &nodepb.OpeningOpinionRequest{Id: x.GetId()}
	if opening := f.Select("opening_opinion", "", required, words(r, "opinion", intake.OpeningOpen, intake.OpeningControlled, asRegistered)); opening != asRegistered {
		req.Opening = opening
	}
	req.Controlled, req.Reason = f.Several("controlled", controlled, choices), f.Text("control_reason", x.GetReason(), optional)
	f.Want(req.GetReason() != "" || req.GetOpening() != intake.OpeningControlled && len(req.GetControlled()) == 0, "form.required")
	req.Disclosure, req.Reclassification = f.Text("disclosure", x.GetDisclosure(), optional), f.Text("reclassification", x.GetReclassification(), optional)
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Custody.Opinion(r.Ctx, req)))
}

func inspectTransfer(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	f, req := r.form(), &nodepb.InspectTransferRequest{Id: x.GetId()}
	if first(x.GetRecords(), func(rec *nodepb.TransferRecord) bool { return rec.GetResult() == string(fournature.Pending) }) != nil {
		req.Confirm = f.Text("transfer_confirm", "", optional)
	}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Custody.Inspect(r.Ctx, req)))
}

func signTransfer(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	if x.GetState() != registry.TransferInspected {
		return r.refuse("form.gone")
	}
	f := r.form()
	signature, err := base64.StdEncoding.DecodeString(f.Signature(registry.TransferStatement(x.GetRegistered())))
	if f.Want(err == nil, "form.required"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Custody.Sign(r.Ctx, &nodepb.SignTransferRequest{Id: x.GetId(), Signature: signature})))
}

func acceptTransfer(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.AcceptTransferRequest{Id: x.GetId(), Unit: x.GetUnit(), Count: x.GetCount(), Statement: f.Hidden("seen", x.GetStatement())}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Custody.Accept(r.Ctx, req)))
}

func withdrawTransfer(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.WithdrawTransferRequest{Id: x.GetId(), Reason: f.Text("reason", "", required)}
	if f.Danger = true; !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Custody.Withdraw(r.Ctx, req)))
}

func exportTransfer(r *Request) error {
	x, err := r.transfer()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ExportTransferRequest{Id: x.GetId(), Layout: f.Select("export_layout", "dat93", required, words(r, "export_layout", "dat93", "bag"))}
	if !f.Accepted() {
		return nil
	}
	return sendExport(r, req)
}

func sendExport(r *Request, req *nodepb.ExportTransferRequest) error {
	x, err := r.Custody.Show(r.Ctx, &nodepb.ShowTransferRequest{Id: req.GetId()})
	if err != nil {
		return err
	}
	stream, err := r.Custody.Export(r.Ctx, req)
	if err != nil {
		return err
	}
	name := r.Text("transfer.archive_name", x.GetUnitName(), day(x.GetSteps()[0].GetAtMillis())) + ".zip"
	return r.Download(name, func(begin func() (io.Writer, error)) error { return failure(recipient.ReceiveExport(stream, begin)) })
}
