package console

import (
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

func (c *console) verifications(v *visit) error {
	return c.showVerifications(v, entered{values: v.r.Form})
}

func (c *console) showVerifications(v *visit, e entered) error {
	since, err := v.since()
	if err != nil {
		return err
	}
	r, err := c.Verifications.List(v.ctx, &nodepb.ListVerificationsRequest{Waiting: v.value("waiting") != "", After: v.value("after"),
		Limit: shownRows, SinceMillis: since})
	return c.showForm(v, "verifications", struct {
		*nodepb.ListVerificationsReply
		entered
	}{r, e}, e, err)
}

func (c *console) ask(v *visit) error {
	r, err := c.Verifications.Ask(v.ctx, &nodepb.AskRequest{Question: &nodepb.Question{
		Asker: v.value("asker"), Purpose: v.value("purpose"), Number: v.value("number"), Files: strings.Fields(v.value("files")),
	}})
	if c.atField(err, "Verifications/Ask") {
		e := c.entered(v, err, "number", "purpose")
		if e.field == "number" && v.value("number")+v.value("files") == "" {
			e.Problem = v.l.text("verify.nothing")
		}
		return c.showVerifications(v, e)
	}
	return c.then(v, err, "verifications", r.GetId())
}

func (c *console) verification(v *visit) error { return c.showVerification(v, entered{}) }

func (c *console) showVerification(v *visit, e entered) error {
	x, err := c.Verifications.Show(v.ctx, &nodepb.ShowVerificationRequest{Id: v.part("id")})
	p := struct {
		*nodepb.Verification
		entered
		Words *certificate.ReportWords
		Mood  string
	}{Verification: x, entered: e}
	if len(x.GetReport()) == 0 {
		return c.showForm(v, "verification", p, e, err)
	}
	if v.value("file") != "" {
		return v.give("verification-"+x.GetId()+".txt", x.GetReport())
	}
	policy, err := c.policy(v, "")
	if err != nil {
		return err
	}
	r, err := certificate.VerifyReport(x.GetReport(), policy)
	if err != nil {
		return err
	}
	if v.value("print") != "" {
		v.printed.Back, v.printed.File = "verifications/"+x.GetId(), routine.Link{Text: v.l.text("signed"), Href: "?file=1"}
		return certificate.RenderReportHTML(v.paper(), r, certificate.Page{Lang: v.l.lang, Authority: c.authority(v, r.Authority, r.IssuedAt)})
	}
	p.Words, p.Mood = new(r.Words(v.l.shared, c.authority(v, r.Authority, r.IssuedAt))), mood(r.Answer() == certificate.Yes)
	return c.showForm(v, "verification", p, e, nil)
}

func (c *console) decideVerification(v *visit) error {
	if v.r.Form.Has("refusal") && v.value("refusal") == "" { // which to the node would mean that it is to answer
		return c.showVerification(v, c.entered(v, invalid("%w", message.New("input.no_reason")), "refusal"))
	}
	_, err := c.Verifications.Decide(v.ctx, &nodepb.DecideVerificationRequest{Id: v.part("id"), Refusal: v.value("refusal")})
	if c.atField(err, "Verifications/Decide") {
		return c.showVerification(v, c.entered(v, err, "refusal"))
	}
	return c.then(v, err, "verifications", v.part("id"))
}
