package node

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/console"
	"dengbei/node/internal/call"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/records"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

//go:embed verify.html
var verifyHTML string

var verifyPage = template.Must(template.New("verify").Parse(verifyHTML))

// holders bounds what people without a credential may ask: every answer stays in the registry of all centres for ever.
type holders struct {
	address     *call.Limiter // from one place
	certificate *call.Limiter // about one certificate, whose record's history it fills
	all         *call.Limiter
}

func newHolders() holders {
	return holders{
		address:     call.NewLimiter(20, 1./60),
		certificate: call.NewLimiter(5, 1./3600),
		all:         call.NewLimiter(100, 1./10),
	}
}

// serveVerifyPage gives a browser what it needs to send a certificate.
func (n *Node) serveVerifyPage(w http.ResponseWriter, r *http.Request) {
	t, err := certificate.LoadTexts(languageOf(r))
	if err == nil {
		secure(w)
		err = verifyPage.Execute(w, struct {
			Lang, Centre string
			T            func(string) string
		}{t.Lang(), n.cfg.Centre, func(key string) string { return t.Text(key) }})
	}
	if err != nil {
		n.log.Debug("verification page", "err", err)
	}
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
// certificate is not said.
func (n *Node) serveVerification(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, records.MaxCertificate+4<<10) // and a form around it
	form := strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data")
	raw, err := n.verifyForHolder(r, form)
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
	return certificate.RenderReportHTML(w, report, certificate.Page{Lang: languageOf(r), Authority: n.ledger.State().Divisions().FullName(report.Authority)})
}

// refuseHolder says in every language there is why there is no report, and what to do.
func (n *Node) refuseHolder(w http.ResponseWriter, r *http.Request, err error) {
	status, authority, address := http.StatusInternalServerError, "", ""
	text := func(t *certificate.Texts) string { return t.Text("web.failed") }
	var elsewhere *records.ElsewhereError
	switch {
	case errors.As(err, &elsewhere):
		status, authority = http.StatusMisdirectedRequest, elsewhere.Authority
		if m, err := n.ledger.State().Member(authority); err == nil && m.GetWebAddress() != "" {
			address = "https://" + m.GetWebAddress() + "/verify"
		}
		text = func(t *certificate.Texts) string {
			return t.Text("web.elsewhere", "authority", authority, "address", address)
		}
	case errors.Is(err, rpc.ErrTooOften):
		w.Header().Set("Retry-After", "3600")
		status, text = http.StatusTooManyRequests, func(t *certificate.Texts) string { return t.Text("web.too_often") }
	case errors.Is(err, rpc.ErrDenied):
		status, text = http.StatusForbidden, func(t *certificate.Texts) string { return t.Text("web.officer") }
	case errors.Is(err, errFileNotAsked):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_digest") }
	case errors.Is(err, rpc.ErrInvalid):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_certificate") }
	case errors.Is(err, rpc.ErrNoLeader), errors.Is(err, rpc.ErrOutcomeUnknown), r.Context().Err() != nil:
		status, text = http.StatusServiceUnavailable, func(t *certificate.Texts) string { return t.Text("web.later") }
	default:
		n.log.Error("verify for the holder of a certificate", "err", err)
	}
	var all []string
	for _, lang := range certificate.Languages() {
		if t, err := certificate.LoadTexts(lang); err == nil {
			all = append(all, text(t))
		}
	}
	http.Error(w, strings.Join(all, "\n"), status)
}

func (n *Node) verifyForHolder(r *http.Request, form bool) ([]byte, error) {
	if !n.cfg.AutomaticVerification {
		return nil, rpc.ErrDenied
	}
	now, from := time.Now(), networkOf(r.RemoteAddr)
	if err := n.holders.address.Ask(from, now); err != nil {
		return nil, err
	}
	body := io.Reader(r.Body)
	if form {
		file, _, err := r.FormFile("certificate")
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		defer file.Close()
		body = file
	}
	raw, err := io.ReadAll(body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	c, err := certificate.Parse(certificate.FromPaper(raw))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	files, err := askedFiles(r, c)
	if err != nil {
		return nil, err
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

// errFileNotAsked is returned for a file that the holder of a certificate cannot ask for.
var errFileNotAsked = errors.New("one digest, with a certificate that discloses its list of files")

// askedFiles returns the digest that has come with a certificate, if any. The answer confirms a guess at the content, so it is for one file, and
// for whoever was given the digest of the record's list of files.
func askedFiles(r *http.Request, c *certificate.Certificate) ([]string, error) {
	text := strings.TrimSpace(r.FormValue("files"))
	if text == "" {
		return nil, nil
	}
	d, err := digest.Parse(text)
	if _, disclosed := c.Value(tlog.FieldManifestSHA256); err != nil || !disclosed {
		return nil, errFileNotAsked
	}
	return []string{d.String()}, nil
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
