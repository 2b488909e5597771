package routine

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"dengbei/node/console/internal/sharefile"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/plan"
)

func escrowJobs() []Job {
	return []Job{
		view("escrow", "Backups/Present", "plan show", showEscrow),
		form("escrow/among", "Shares/Split", "escrow split", splitAmong),
		form("escrow/retire", "SealingKeys/Retire", "key retire", retireKeys),
		form("escrow/take-ca", "Shares/PresentCA", "network take-ca", presentCA),
		form("escrow/replace-ca", "Shares/ReplaceCA", "key rotate-ca", replaceCA),
		form("escrow/key", "Backups/Present", "escrow officer-key", makeOfficerKey),
		collected(form("escrow/split", "Backups/Split", "escrow split", splitKeys), showShares),
		form("escrow/confirm", "Backups/Escrow", "escrow split", confirmSplit),
		form("escrow/present", "Backups/Present", "escrow present", presentShare),
		form("escrow/try", "Drills/Open", "escrow try", tryShares),
		form("escrow/try-mine", "ShareFiles/Try", "escrow try", tryOwnShare),
		form("escrow/contacts", "Recovery/ChangePlan", "plan change", changePlan),
		view("escrow/plan", "Recovery/Plan", "plan print", printPlan),
		form("escrow/sheet", "RecoverySheets/Confirm", "plan print", renewSheet),
	}
}

func (r *Request) plan() (*plan.Plan, error) {
	reply, err := r.Recovery.Plan(r.Ctx, &nodepb.RecoveryPlanRequest{})
	if err != nil {
		return nil, err
	}
	p := &plan.Plan{}
	return p, json.Unmarshal(reply.GetPlan(), p)
}

func showEscrow(r *Request) error {
	all, err := r.Shares.Show(r.Ctx, &nodepb.ShowSharesRequest{})
	if err != nil {
		return err
	}
	if r.Me.GetStaffing() == "small" {
		r.showSmallEscrow(all)
		return nil
	}

	r.page.Actions = r.escrowLinks(all)
	s := r.ownSplit(all)
	if r.May("Recovery/Plan") {
		p, err := r.plan()
		if err != nil {
			return err
		}
		if !p.LastKeys.IsZero() {
			r.fact(s, "escrow.tried", day(p.LastKeys.UnixMilli()))
		}
		r.fact(s, "field.keepers", r.list(p.Shares))
		r.fact(s, "field.contacts", r.list(p.Contacts))
	}
	r.caSplit(all)
	s = r.section("escrow.rehearsal")
	s.Text, s.Actions = []string{r.Text("escrow.rehearsal_steps")}, r.links("", "escrow/try-mine", "escrow/present", "escrow/try")
	r.showPresented(all)
	s = r.section("escrow.new")
	s.Folded, s.Text, s.Actions = true, []string{r.Text("escrow.new_steps")}, r.links("", "escrow/key", "escrow/split")
	return nil
}

// escrowLinks offers no plain split after a departure.
func (r *Request) escrowLinks(all *nodepb.SharesReply) []Link {
	links := []Link{{Text: r.Text("share.title"), Href: "share"}}
	if !holderLeft(all) {
		links = append(links, r.links("", "escrow/among", "escrow/retire")...)
	}
	return append(links, r.links("", "escrow/plan", "escrow/contacts")...)
}

func (r *Request) ownSplit(all *nodepb.SharesReply) *Section {
	s := r.split("escrow.own", "escrow.never", all.GetCentre())
	if all.GetKeysRetiring() {
		s.Mood, s.Text = look, append(s.Text, r.Text("escrow.retiring"))
	} else if at := all.GetKeysRetiredAtMillis(); at != 0 {
		s.Text = append(s.Text, r.Text("escrow.retired", day(at)))
	}
	if holderLeft(all) {
		r.adviseRetirement(s)
	}
	return s
}

func (r *Request) caSplit(all *nodepb.SharesReply) *Section {
	s := r.split("escrow.ca", "escrow.ca_never", all.GetCa())
	if !all.GetCaHere() {
		s.Mood, s.Rows, s.Text, s.Actions = "", nil, append(s.Text, r.Text("escrow.ca_elsewhere")), r.links("", "escrow/take-ca")
	} else if s.Actions = r.links("", "escrow/replace-ca"); all.GetCaReplacing() {
		s.Mood, s.Text = look, append(s.Text, r.Text("escrow.ca_replacing"))
	}
	return s
}

func (r *Request) showPresented(all *nodepb.SharesReply) {
	if len(all.GetCentre().GetPresented()) > 0 {
		r.page.Sections = append(r.page.Sections, PresentedShares(r.Console, r.Me.GetCode(), all.GetCentre()))
	}
}

func makeOfficerKey(r *Request) error {
	if !r.form().Accepted() {
		return nil
	}
	recipient, file, err := identity.NewOfficerKey()
	if err == nil {
		s := r.result(good, r.Text("escrow.key_made"))
		s.Secret, s.Files = recipient, []File{{Name: "escrow-key-" + r.Me.GetAccount() + ".txt", Content: file}}
	}
	return err
}

func splitKeys(r *Request) error {
	f := r.form()
	req := &nodepb.SplitRequest{Officers: strings.Fields(strings.Join(f.Lines("officers", nil, required), " "))}
	for i, officer := range req.GetOfficers() {
		f.Want(failure(identity.ParseRecipient(officer)) == nil && !slices.Contains(req.GetOfficers()[:i], officer), "escrow.bad_key", i+1)
	}
	f.Want(len(req.GetOfficers()) >= 2 && len(req.GetOfficers()) <= identity.MaxShares, "escrow.count", identity.MaxShares)
	if req.Threshold = uint32(f.Number("threshold", 3, 2, int64(max(2, len(req.GetOfficers()))))); !f.Accepted() {
		return nil
	}
	return showShares(r, req)
}

// showShares registers nothing: a bundle whose shares were never saved would be worse than the one before.
func showShares(r *Request, req *nodepb.SplitRequest) error {
	reply, err := r.Backups.Split(r.Ctx, req)
	if err != nil {
		return err
	}
	s := r.result(look, r.Text("escrow.shares_made"))
	for i, share := range reply.GetShares() {
		name := fmt.Sprintf("share-%d.age", i+1)
		s.Files, s.Facts = append(s.Files, File{Name: name, Content: share}), append(s.Facts, Fact{Name: name, Value: req.GetOfficers()[i], Code: true})
	}
	r.section("").Actions = r.buttons(reply.GetSplit(), "escrow/confirm")
	return nil
}

func confirmSplit(r *Request) error {
	if r.id() == "" {
		return r.refuse("form.gone")
	}
	if !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Backups.Escrow(r.Ctx, &nodepb.EscrowRequest{Split: r.id()})))
}

func presentShare(r *Request) error {
	f := r.form()
	upload := shareUpload(f, true)
	if !f.Accepted() {
		return nil
	}
	shares, problem := upload.Shares(false)
	if problem != "" {
		return r.refuse(problem)
	}
	share := shares[0]
	if share.Code != r.Me.GetCode() && !slices.Contains(r.KnownDivisions().Successors(share.Code), r.Me.GetCode()) {
		return r.refuse("escrow.foreign", r.Centre(share.Code))
	}
	var reply *nodepb.PresentReply
	err := sharefile.PresentEach(shares, func(encoded []byte) (err error) {
		reply, err = r.Backups.Present(r.Ctx, &nodepb.PresentRequest{Share: encoded})
		return err
	})
	if err == nil {
		next := "escrow/try"
		if share.Code != r.Me.GetCode() {
			next = "divisions"
		}
		r.result(good, r.Text("escrow.presented", len(reply.GetAccounts()), share.Threshold)).Actions = r.links("", next)
		if reply.GetOutdated() {
			r.result(look, r.Text("escrow.outdated_why")).Actions = r.links("", next)
		}
	}
	return err
}

func tryShares(r *Request) error {
	if !r.form().Accepted() {
		return nil
	}
	d, err := r.Drills.Open(r.Ctx, &nodepb.OpenKeysRequest{})
	if err != nil {
		return err
	}
	report, err := drill.Parse(d.GetReport())
	if err != nil {
		return err
	}
	mood, verdict := good, "escrow.opens"
	if report.Result() != drill.Back {
		mood, verdict = bad, "escrow.does_not_open"
	} else if x := report.Split; x != nil && x.Number != x.Newest {
		mood, verdict = look, "escrow.opens_outdated"
	}
	r.result(mood, r.Text(verdict)).Actions = []Link{{Text: r.Text("drills.report"), Href: "drills/" + d.GetId()}}
	return nil
}

func changePlan(r *Request) error {
	p, err := r.plan()
	if err != nil {
		return err
	}
	f := r.form()
	req := &nodepb.ChangePlanRequest{Contacts: f.Lines("contacts", p.Contacts, required), Shares: f.Lines("keepers", p.Shares, optional),
		Notes: f.Lines("notes", p.Notes, optional)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Recovery.ChangePlan(r.Ctx, req)))
}

func renewSheet(r *Request) error {
	r.page.Actions, r.page.Back = r.links("sheet", "escrow/plan"), "due"
	f := r.form()
	if f.Submit = r.Text("escrow.sheet_printed"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.RecoverySheets.Confirm(r.Ctx, &nodepb.ConfirmSheetRequest{})))
}

func printPlan(r *Request) error {
	if r.id() == "sheet" {
		r.page.Back = "escrow/sheet"
	}
	p, err := r.plan()
	if err == nil {
		for i, c := range p.Copies {
			p.Copies[i].Repository = r.Name(c.Repository)
		}
		var chosen []plan.Sheet
		chosen, err = sheets(r, plan.Sheets())
		r.page.Paper = func(w io.Writer) error { return plan.Render(w, p, r.Lang, chosen...) }
	}
	return err
}
