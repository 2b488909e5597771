package transfer

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/handover"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/form"
	"dengbei/registry/papers/page"
	"dengbei/registry/registrypb"
)

//go:embed locale/*.json
var localeFiles embed.FS

var texts = page.Builtin(localeFiles)

// Form implements [nodepb.CustodyServer].
func (s Server) Form(ctx context.Context, req *nodepb.TransferFormRequest) (*nodepb.TransferFormReply, error) {
	x, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	lang := cmp.Or(req.GetLang(), form.Languages()[0])
	if !slices.Contains(form.Languages(), lang) {
		return nil, fmt.Errorf("language %.20q: want %s: %w", lang, strings.Join(form.Languages(), " or "), rpc.ErrInvalid)
	}
	return s.renderForm(ctx, x, lang, req.GetForms()...)
}

// renderForm prints the forms that were asked for: see [page.Choose].
func (s *Service) renderForm(ctx context.Context, x *registrypb.Transfer, lang string, asked ...string) (*nodepb.TransferFormReply, error) {
	h, err := s.filledIn(ctx, x, lang)
	if err != nil {
		return nil, err
	}
	all, usual := h.Forms()
	chosen, err := page.Choose(all, usual, asked)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", err, rpc.ErrInvalid)
	}
	var rendered bytes.Buffer
	err = form.Render(&rendered, h, lang, chosen...)
	return &nodepb.TransferFormReply{Page: rendered.Bytes(), Forms: namesOf(all), Usual: namesOf(usual)}, err
}

func namesOf(forms []form.Kind) (names []string) {
	for _, k := range forms {
		names = append(names, string(k))
	}
	return names
}

func (s *Service) filledIn(ctx context.Context, x *registrypb.Transfer, lang string) (*form.Handover, error) {
	v, err := s.detail(ctx, x)
	if err != nil {
		return nil, err
	}
	unit, err := s.unitVersions(x.GetUnit())
	if err != nil {
		return nil, err
	}
	sender, fonds, ofUnit := handover.UnitAt(unit, signedAt(x))
	sender = cmp.Or(sender, v.GetUnitName())
	receiver, ofCentre := handover.CentreAt(s.c.Ledger.State().Divisions(), x.GetAuthority(), signedAt(x))
	receiver = cmp.Or(s.c.Records.ArchiveAt(x.GetAuthority(), signedAt(x)), receiver)
	t := texts(lang)
	if x.GetWithoutUnit() && v.GetState() == registry.TransferInspected { // it waits for the archive
		v.State = registry.TransferSigned
	}
	h := &form.Handover{
		Name: t.T("name", "unit", sender, "id", intake.ReceiptNumber(digest.Of(x.GetId()).Hex())), Medium: t.T("online"), Fonds: fonds,
		Content: t.T("content", "count", fmt.Sprint(v.GetCount()), "state", t.T("state."+v.GetState())),
		Sender:  form.Party{Unit: sender}, Receiver: form.Party{Unit: receiver, Conclusion: t.T("state." + v.GetState())},
		Custody: &form.Custody{Agreement: x.GetAgreement(), Reason: v.GetReason(), Statement: v.GetStatement(),
			Disclosure: v.GetDisclosure(), Reclassification: v.GetReclassification()}, Later: append(ofUnit, ofCentre...),
	}
	first, _ := s.c.Keys.OpenHidden(firstSignature(x).GetSealed())
	if h.Brief = signedAt(x) == unsigned || first.Fields[recordinfo.SealedLayout] == recordinfo.BriefLayout; h.Brief {
		h.Content = t.T("brief_content", "count", v.GetCount(), "state", h.Receiver.Conclusion)
	}
	for _, r := range v.GetRecords() {
		if r.GetLeftOutItems() > 0 {
			r.Title = t.T("left_out", "title", r.GetTitle(), "count", r.GetLeftOutItems())
		}
		h.Files, h.Bytes = h.Files+int(r.GetFiles()), h.Bytes+int64(r.GetSizeBytes())
		h.Custody.Records = append(h.Custody.Records, form.Opinion{Number: r.GetNumber(), Title: r.GetTitle(), Opening: r.GetOpening(),
			Result: fournature.Result(r.GetResult())})
	}
	if v.GetState() != registry.TransferInspecting { // the results of some records say nothing of all
		if h.Receiver.Checks, err = s.checks(x); err != nil {
			return nil, err
		}
	}
	var all []*registrypb.Record
	for i, r := range v.GetRecords() {
		rec, err := s.c.Ledger.State().RecordBySeq(x.GetRecords()[i].GetSeq())
		if err != nil {
			return nil, err
		}
		all = append(all, rec)
		h.Later = append(h.Later, handover.Later(recordinfo.LaterEvents(rec, x.GetSteps()[0].GetAtMillis()))...)
		if r.GetFiles() == 0 && r.GetLeftOutItems() == 0 { // totals without this record are not those that were signed
			h.Files, h.Bytes, h.Receiver.Checks = 0, 0, nil
			h.Later = append(h.Later, page.Event{Kind: "unknown", Subject: r.GetNumber()})
		}
	}
	words, err := certificate.LoadTexts(lang)
	if err != nil {
		return nil, err
	}
	contents, unlisted := s.contents(ctx, x, all)
	handover.AddContents(h, contents, words)
	h.Later = append(h.Later, handover.Later(unlisted)...)
	signed := func(state string) string {
		if x.GetWithoutUnit() && state == registry.TransferSigned {
			return t.T("without_unit")
		}
		step := v.GetSteps()[lastStep(x, state).GetNumber()-1]
		hidden, _ := s.c.Keys.OpenHidden(lastStep(x, state).GetSealed())
		by := cmp.Or(hidden.Fields[sealedName], t.T("officer", "account", strings.Split(step.GetBy(), "@")[0]))
		if !strings.Contains(step.GetBy(), "@") {
			by = sender
		}
		return t.T("signed", "by", by, "at", t.At(call.TimeOf(step.GetAtMillis())))
	}
	switch v.GetState() {
	case registry.TransferComplete:
		h.Receiver.Preparer = signed(registry.TransferComplete)
		step := lastStep(x, registry.TransferComplete)
		if hidden, _ := s.c.Keys.OpenHidden(step.GetSealed()); hidden.Fields[sealedReviewer] != "" {
			by := cmp.Or(hidden.Fields[sealedReviewerName], t.T("officer", "account", hidden.Fields[sealedReviewer]))
			h.Receiver.Reviewer = t.T("reviewed", "by", by, "at", t.At(call.TimeOf(step.GetAtMillis())))
		}
		fallthrough
	case registry.TransferSigned:
		h.Sender.Preparer = signed(registry.TransferSigned)
	}
	return h, nil
}

// unsigned is [signedAt] of a form that still follows the present state.
const unsigned = math.MaxInt64

// signedAt returns when a transfer's form was first signed as it is now.
func signedAt(x *registrypb.Transfer) int64 { return cmp.Or(firstSignature(x).GetAtMillis(), unsigned) }

func firstSignature(x *registrypb.Transfer) *registrypb.TransferStep {
	step := lastStep(x, registry.TransferSigned)
	if step.GetNumber() <= lastStep(x, registry.TransferInspecting).GetNumber() {
		step = lastStep(x, registry.TransferComplete)
	}
	return step
}

func (s *Service) unitVersions(id string) (*nodepb.UnitEntry, error) {
	versions, err := s.c.Ledger.State().UnitVersions(id)
	unit := &nodepb.UnitEntry{}
	for _, u := range versions {
		hidden, _ := s.c.Keys.OpenHidden(u.GetSealed()) // the ID stands in for a name that cannot be opened
		unit.Versions = append(unit.Versions, &nodepb.UnitEntry{Unit: u, Person: hidden.Fields[keyring.SealedPerson]})
	}
	return unit, err
}

// checks returns the worst result of each item of the inspection over all records.
func (s *Service) checks(x *registrypb.Transfer) ([]form.Check, error) {
	worst := map[string]form.Check{}
	for _, in := range x.GetRecords() {
		o, err := s.outcomeOf(x, in.GetSeq())
		if err != nil {
			return nil, err
		}
		for _, c := range form.ChecksWith(o.Items) {
			switch w := worst[c.ID]; {
			case severity(c.Result) < severity(w.Result):
				c = w
			case c.Result == w.Result:
				c.Carried, c.Statement = c.Carried || w.Carried, bothCovered(w.Statement, c.Statement)
			}
			worst[c.ID] = c
		}
	}
	return form.ChecksWith(form.ResultsOf[string](slices.Collect(maps.Values(worst)))), nil
}

// bothCovered adds a statement's date to the span of those of other records, as 2027-01-05 – 2029-03-01. It is empty unless all have one.
func bothCovered(span, date string) string {
	if span == "" || date == "" {
		return ""
	}
	dates := append(strings.Split(span, " – "), date)
	return strings.Join(slices.Compact([]string{slices.Min(dates), slices.Max(dates)}), " – ")
}
