package node

import (
	"cmp"

	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/console"
	"dengbei/node/internal/call"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/papercheck"
	"dengbei/node/internal/records"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// holders bounds what people without a credential may ask: every answer stays in the registry of all centres for ever.
type holders struct {
	attempts    *call.Limiter // from one place, also of those that write nothing
	address     *call.Limiter // from one place
	certificate *call.Limiter // about one certificate, whose record's history it fills
	all         *call.Limiter
}

func newHolders() holders {
	return holders{
		attempts:    call.NewLimiter(60, 1./6),
		address:     call.NewLimiter(20, 1./60),
		certificate: call.NewLimiter(5, 1./3600),
		all:         call.NewLimiter(100, 1./10),
	}
}

// serveVerifyPage gives a browser what it needs to check a paper.
func (n *Node) serveVerifyPage(w http.ResponseWriter, r *http.Request) {
	var p papercheck.Page
	if !n.cfg.Current().AutomaticVerification {
		p.Problem = textsOf(r).Text("web.officer")
	}
	n.showCheck(w, r, http.StatusOK, p)
}

func (n *Node) showCheck(w http.ResponseWriter, r *http.Request, status int, p papercheck.Page) {
	p.Texts, p.Centre, p.Number = textsOf(r), n.centreName(), r.PostForm.Get("number")
	secure(w)
	w.WriteHeader(status)
	if err := p.Render(w); err != nil {
		n.log.Debug("verification page", "err", err)
	}
}

func textsOf(r *http.Request) *certificate.Texts {
	t, _ := certificate.LoadTexts(languageOf(r)) // it is one that there is
	return t
}

// secure keeps a page from asking anybody else for anything, and from being framed.
func secure(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", console.Policy)
	w.Header().Set("Cache-Control", "no-store")
}

// languageOf returns the language that a browser prefers among those that there are.
func languageOf(r *http.Request) string {
	if strings.HasPrefix(cmp.Or(r.URL.Query().Get("lang"), r.Header.Get("Accept-Language")), "en") {
		return "en"
	}
	return certificate.DefaultLanguage
}

// serveVerification answers whoever shows a certificate whether it is genuine and its record still counts, with a signed report: the file,
// or its page if a form sent the certificate. With a file's digest he learns whether the record has it, and nothing else:
// no other record can be asked for, and what is wrong about a
// certificate is not said. A form that asks for a page, or has no certificate, is answered by [papercheck.Checker] instead.
func (n *Node) serveVerification(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxPaperBytes)
	form := isForm(r)
	q, err := n.questionOf(r)
	if err != nil {
		n.refuseHolder(w, r, err)
		return
	}
	if _, ofItem := certificate.ItemOf(q.Proof); form && (ofItem || len(q.Proof) == 0 || r.PostForm.Get("answer") == "page") {
		if answer, err := n.papers.Check(r.Context(), q, textsOf(r)); err != nil {
			n.refuseHolder(w, r, err)
		} else {
			n.showCheck(w, r, http.StatusOK, papercheck.Page{Answer: answer})
		}
		return
	}
	raw, err := n.verifyForHolder(r, q)
	if err == nil && form {
		err = n.serveReportPage(w, r, raw)
	} else if err == nil {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(raw)
	}
	if err != nil {
		n.refuseHolder(w, r, err)
	}
}

func (n *Node) serveReportPage(w http.ResponseWriter, r *http.Request, raw []byte) error {
	policy, err := n.ledger.State().Policy()
	if err != nil {
		return err
	}
	report, err := certificate.VerifyReport(raw, policy)
	if err != nil {
		return err
	}
	secure(w)
	return certificate.RenderReportHTML(w, report, certificate.Page{Lang: languageOf(r),
		Authority: n.centreName()})
}

// refuseHolder says why there is no answer, and what to do: on the page, or to a program in every language.
func (n *Node) refuseHolder(w http.ResponseWriter, r *http.Request, err error) {
	status, authority, address := http.StatusInternalServerError, "", ""
	text := func(t *certificate.Texts) string { return t.Text("web.failed") }
	var elsewhere *records.ElsewhereError
	switch {
	case errors.As(err, &elsewhere):
		status, authority = http.StatusMisdirectedRequest, elsewhere.Authority
		address = n.records.PublicPage(authority)
		text = func(t *certificate.Texts) string {
			return t.Text("web.elsewhere", "authority", strings.TrimSpace(authority+" "+n.nameOf(authority)), "address", address)
		}
	case errors.Is(err, rpc.ErrTooOften):
		w.Header().Set("Retry-After", "3600")
		status, text = http.StatusTooManyRequests, func(t *certificate.Texts) string { return t.Text("web.too_often") }
	case errors.Is(err, rpc.ErrDenied):
		status, text = http.StatusForbidden, func(t *certificate.Texts) string { return t.Text("web.officer") }
	case errors.Is(err, papercheck.ErrNoMatch):
		status, text = http.StatusNotFound, func(t *certificate.Texts) string { return t.Text("web.no_match") }
	case errors.Is(err, papercheck.ErrTrust):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_trust") }
	case errors.Is(err, papercheck.ErrNumber):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_number") }
	case errors.Is(err, papercheck.ErrFileNotAsked):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_digest") }
	case errors.Is(err, rpc.ErrInvalid):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_certificate") }
	case errors.Is(err, rpc.ErrNoLeader), errors.Is(err, rpc.ErrNotPublished), errors.Is(err, rpc.ErrOutcomeUnknown), r.Context().Err() != nil:
		status, text = http.StatusServiceUnavailable, func(t *certificate.Texts) string { return t.Text("web.later") }
	default:
		n.log.Error("verify for the holder of a certificate", "err", err)
	}
	if isForm(r) {
		n.showCheck(w, r, status, papercheck.Page{Problem: text(textsOf(r))})
		return
	}
	var all []string
	for _, lang := range certificate.Languages() {
		if t, err := certificate.LoadTexts(lang); err == nil {
			all = append(all, text(t))
		}
	}
	http.Error(w, strings.Join(all, "\n"), status)
}

// maxPaperBytes has room for a PDF with the longest list of items.
const maxPaperBytes = 4 << 20

func isForm(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data")
}

// questionOf reads a request, if it may be made.
func (n *Node) questionOf(r *http.Request) (q papercheck.Question, err error) {
	if !n.cfg.Current().AutomaticVerification {
		return q, rpc.ErrDenied
	}
	if err := n.holders.attempts.Ask(networkOf(r.RemoteAddr), time.Now()); err != nil {
		return q, err
	}
	body := r.Body
	if isForm(r) {
		if body, _, err = r.FormFile("certificate"); errors.Is(err, http.ErrMissingFile) {
			body, err = http.NoBody, nil
		}
	}
	if err == nil {
		defer body.Close()
		q.Proof, err = io.ReadAll(body)
	}
	if err != nil {
		return q, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	q.Proof, q.Number, q.Code = certificate.FromPaper(q.Proof), r.PostForm.Get("number"), r.PostForm.Get("code")
	if text := strings.TrimSpace(r.FormValue("files")); text != "" {
		if q.File, err = digest.Parse(text); err != nil {
			return q, papercheck.ErrFileNotAsked
		}
	}
	q.Trust, err = papercheck.TrustOf(r)
	return q, err
}

func (n *Node) verifyForHolder(r *http.Request, q papercheck.Question) ([]byte, error) {
	now, from, raw := time.Now(), networkOf(r.RemoteAddr), q.Proof
	if err := n.holders.address.Ask(from, now); err != nil {
		return nil, err
	}
	c, err := certificate.Parse(raw)
	if err != nil || len(raw) > records.MaxCertificate {
		return nil, errors.Join(rpc.ErrInvalid, err)
	}
	// The answer confirms a guess at the content, so it is for one file, and for whoever was given the digest of the record's list of files.
	var files []string
	if !q.File.IsZero() {
		if _, disclosed := c.Value(tlog.FieldManifestSHA256); !disclosed {
			return nil, papercheck.ErrFileNotAsked
		}
		files = []string{q.File.String()}
	}
	if err := n.holders.all.Ask("", now); err != nil {
		return nil, err
	}
	// By what only a holder knows: nobody uses up another one's questions.
	if err := n.holders.certificate.Ask(fmt.Sprintf("%x", c.Commitment()), now); err != nil {
		return nil, err
	}
	v, err := n.records.Verify(r.Context(), records.Inquiry{
		ID: ledger.NewDatedID(now), By: "the holder of a certificate, from " + from, Holder: true, Question: &nodepb.Question{Files: files}, Certificate: raw,
	}, "")
	return v.GetReport(), err
}

// networkOf is an address as far as it tells one asker from another: of IPv6 everybody has many.
func networkOf(remote string) string {
	a, err := netip.ParseAddrPort(remote)
	if err != nil {
		return remote
	}
	ip := a.Addr().Unmap()
	if ip.Is6() {
		if p, err := ip.Prefix(64); err == nil {
			return p.String()
		}
	}
	return ip.String()
}
