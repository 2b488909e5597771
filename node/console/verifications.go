package console

import (
	"strings"

	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

func (c *console) verifications(v *visit) error {
	since, err := v.since()
	if err != nil {
		return err
	}
	r, err := c.Verifications.List(v.ctx, &nodepb.ListVerificationsRequest{Waiting: v.value("waiting") != "", After: v.value("after"),
		Limit: shownRows, SinceMillis: since})
	return c.show(v, "verifications", r, err)
}

func (c *console) ask(v *visit) error {
	r, err := c.Verifications.Ask(v.ctx, &nodepb.AskRequest{Question: &nodepb.Question{
		Asker: v.value("asker"), Purpose: v.value("purpose"), Number: v.value("number"), Files: strings.Fields(v.value("files")),
	}})
	return c.then(v, err, "verifications", r.GetId())
}

func (c *console) verification(v *visit) error {
	x, err := c.Verifications.Show(v.ctx, &nodepb.ShowVerificationRequest{Id: v.part("id")})
	p := struct {
		*nodepb.Verification
		Words *certificate.ReportWords
		Mood  string
	}{Verification: x}
	if len(x.GetReport()) == 0 {
		return c.show(v, "verification", p, err)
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
		return certificate.RenderReportHTML(v.paper(), r, certificate.Page{Lang: v.l.lang, Authority: c.authority(v, r.Authority, r.IssuedAt)})
	}
	p.Words, p.Mood = new(r.Words(v.l.shared, c.authority(v, r.Authority, r.IssuedAt))), mood(r.Answer() == certificate.Yes)
	return c.show(v, "verification", p, nil)
}

func (c *console) decideVerification(v *visit) error {
	if v.r.Form.Has("refusal") && v.value("refusal") == "" { // which to the node would mean that it is to answer
		return invalid("%w", message.New("input.no_reason"))
	}
	_, err := c.Verifications.Decide(v.ctx, &nodepb.DecideVerificationRequest{Id: v.part("id"), Refusal: v.value("refusal")})
	return c.then(v, err, "verifications", v.part("id"))
}
