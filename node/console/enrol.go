package console

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"html/template"
	"net/http"
	"net/url"

	qr "github.com/piglig/go-qr"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/text/typed"
)

// seedLength is that of 20 bytes in base32.
const seedLength = 32

type enrolPage struct {
	*nodepb.OpenLinkReply
	QR      template.URL
	Problem string // key of a text
}

// enrol serves an officer's enrolment link. Sending its form is the account's first sign-in, which ends the link.
func (c *console) enrol(v *visit) error {
	secret := v.part("secret")
	link, err := c.Setup.OpenLink(v.ctx, &nodepb.OpenLinkRequest{Secret: secret, AlsoUsed: true})
	if rpc.Reason(err) == "UNKNOWN_ACCOUNT" || link.GetUsed() != nil {
		c.render(v, http.StatusNotFound, "enrol-invalid", link.GetUsed())
		return nil
	}
	if err != nil {
		return err
	}
	if link.GetSets() != "" { // drawn for this page, so that nobody who opened the link before has seen it
		link.CodeSeed = cmp.Or(v.r.PostForm.Get("seed"), (rand.Text() + rand.Text())[:seedLength])
	}
	p, code := enrolPage{OpenLinkReply: link}, http.StatusOK
	if v.r.Method == http.MethodPost {
		if p.Problem, err = c.firstSignIn(v, link, secret); err != nil || p.Problem == "" {
			return err
		}
		code = http.StatusForbidden
	}
	if p.QR, err = seedPicture(link); err == nil {
		c.render(v, code, "enrol", p)
	}
	return err
}

// firstSignIn returns the key of what has to be corrected, or sends the browser on.
func (c *console) firstSignIn(v *visit, link *nodepb.OpenLinkReply, secret string) (problem string, _ error) {
	form := v.r.PostForm
	req := &nodepb.SignInRequest{Account: link.GetAccount(), Password: secret, Code: typed.Compact(v.value("code")), NewPassword: form.Get("new")}
	wrong, next := "enrol.wrong", "share"
	if link.GetNeedsPassword() {
		req.Password, wrong, next = form.Get("password"), "signin.wrong", ""
	}
	if req.GetNewPassword() != form.Get("again") {
		return "signin.differ", nil
	}
	if link.GetSets() != "" {
		return c.confirmLink(v, link, secret)
	}
	session, err := c.Accounts.SignIn(v.ctx, req)
	if err == nil {
		setSession(v, session.GetSecret(), 0)
		c.to(v, next)
	}
	return enrolProblem(err, wrong)
}

// confirmLink is firstSignIn in a small archive, where the factors are set before they are used.
func (c *console) confirmLink(v *visit, link *nodepb.OpenLinkReply, secret string) (problem string, _ error) {
	req := &nodepb.EnrolOfficerRequest{
		Account: link.GetAccount(), Secret: secret, Proof: v.r.PostForm.Get("proof"), NewPassword: v.r.PostForm.Get("new"),
		CodeSeed: link.GetCodeSeed(), Code: typed.Compact(v.value("code")),
	}
	password, wrong, next := req.GetNewPassword(), "enrol.wrong", ""
	switch link.GetSets() {
	case "initial":
		next = "share"
	case "both":
		wrong = "enrol.wrong_approval"
	case "phone":
		password, wrong = req.GetProof(), "enrol.wrong_password"
	}
	if _, err := c.Staffing.Enrol(v.ctx, req); err != nil {
		return enrolProblem(err, wrong)
	}
	// If this fails, as for a password that is too old, the next page asks to sign in.
	signIn := &nodepb.SignInRequest{Account: req.GetAccount(), Password: password, Code: req.GetCode()}
	if session, err := c.Accounts.SignIn(v.ctx, signIn); err == nil {
		setSession(v, session.GetSecret(), 0)
	}
	c.to(v, next)
	return "", nil
}

// enrolProblem returns the key of a text for an error that the person can correct, or else the error.
func enrolProblem(err error, wrong string) (problem string, _ error) {
	known := map[string]string{
		"SIGN_IN": wrong, "LOCKED": "signin.locked", "THROTTLED": "signin.throttled",
		"NEW_PASSWORD": "signin.weak", "WEAK_PASSWORD": "signin.weak",
	}
	if problem = known[rpc.Reason(err)]; problem == "" {
		return "", err
	}
	return problem, nil
}

// seedPicture returns the QR code that authenticator apps read, as a data URL.
func seedPicture(link *nodepb.OpenLinkReply) (template.URL, error) {
	issuer := "dengbei-" + link.GetCode()
	key := url.URL{
		Scheme: "otpauth", Host: "totp", Path: "/" + issuer + ":" + link.GetAccount(),
		RawQuery: url.Values{"secret": {link.GetCodeSeed()}, "issuer": {issuer}}.Encode(),
	}
	code, err := qr.EncodeText(key.String(), qr.Medium)
	if err != nil {
		return "", err
	}
	const pixelsPerModule, quietModules = 5, 4
	png, err := code.ToPNGBytes(qr.NewQrCodeImgConfig(pixelsPerModule, quietModules))
	return template.URL("data:image/png;base64," + base64.StdEncoding.EncodeToString(png)), err
}

// Who is the person's name, or else the account's.
func (p enrolPage) Who() string { return cmp.Or(p.GetFullName(), p.GetAccount()) }
