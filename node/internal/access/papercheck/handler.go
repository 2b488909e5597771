package papercheck

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/forwarded"
	"dengbei/node/internal/trust/ledger"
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

// Handler serves /verify.
type Handler struct {
	*Checker
	log        *slog.Logger
	centreName func() string
	csp        string
	holders    holders
}

// NewHandler returns a handler whose pages are headed by centreName, and have the Content-Security-Policy csp.
func NewHandler(k *Checker, log *slog.Logger, centreName func() string, csp string) *Handler {
	return &Handler{Checker: k, log: log, centreName: centreName, csp: csp, holders: holders{
		attempts:    call.NewLimiter(60, 1./6),
		address:     call.NewLimiter(20, 1./60),
		certificate: call.NewLimiter(5, 1./3600),
		all:         call.NewLimiter(100, 1./10),
	}}
}

// ServeForm gives a browser what it needs to check a paper.
func (h *Handler) ServeForm(w http.ResponseWriter, r *http.Request) {
	var p Page
	if !h.c.Node.Current().AutomaticVerification {
		p.Problem = textsOf(r).Text("web.officer")
	}
	h.showCheck(w, r, http.StatusOK, p)
}

func (h *Handler) showCheck(w http.ResponseWriter, r *http.Request, status int, p Page) {
	p.Texts, p.Centre, p.Number = textsOf(r), h.centreName(), r.PostForm.Get("number")
	h.secure(w)
	w.WriteHeader(status)
	if err := p.Render(w); err != nil {
		h.log.Debug("verification page", "err", err)
	}
}

func textsOf(r *http.Request) *certificate.Texts {
	t, _ := certificate.LoadTexts(languageOf(r)) // it is one that there is
	return t
}

// secure keeps a page from asking anybody else for anything, and from being framed.
func (h *Handler) secure(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", h.csp)
	w.Header().Set("Cache-Control", "no-store")
}

// languageOf returns the language that a browser prefers among those that there are.
func languageOf(r *http.Request) string {
	if strings.HasPrefix(cmp.Or(r.URL.Query().Get("lang"), r.Header.Get("Accept-Language")), "en") {
		return "en"
	}
	return certificate.DefaultLanguage
}

// ServeAnswer answers whoever shows a certificate whether it is genuine and its record still counts, with a signed report: the file,
// or its page if a form sent the certificate. With a file's digest he learns whether the record has it, and nothing else:
// no other record can be asked for, and what is wrong about a
// certificate is not said. A form that asks for a page, or has no certificate, is answered by [Checker] instead.
func (h *Handler) ServeAnswer(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, MaxPaperBytes)
	form := isForm(r)
	q, err := h.questionOf(r)
	if err != nil {
		h.refuseHolder(w, r, err)
		return
	}
	if _, ofItem := certificate.ItemOf(q.Proof); form && (ofItem || len(q.Proof) == 0 || r.PostForm.Get("answer") == "page") {
		if answer, err := h.Check(r.Context(), q, textsOf(r)); err != nil {
			h.refuseHolder(w, r, err)
		} else {
			h.showCheck(w, r, http.StatusOK, Page{Answer: answer})
		}
		return
	}
	raw, err := h.verifyForHolder(r, q)
	if err == nil && form {
		err = h.serveReportPage(w, r, raw)
	} else if err == nil {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		_, _ = w.Write(raw)
	}
	if err != nil {
		h.refuseHolder(w, r, err)
	}
}

func (h *Handler) serveReportPage(w http.ResponseWriter, r *http.Request, raw []byte) error {
	policy, err := h.c.Ledger.State().Policy()
	if err != nil {
		return err
	}
	report, err := certificate.VerifyReport(raw, policy)
	if err != nil {
		return err
	}
	page := certificate.Page{Lang: languageOf(r), Authority: h.centreName()}
	for _, x := range report.Records { // one, unless the certificate is false
		rec, err := h.c.Ledger.State().RecordBySeq(x.Position)
		if err != nil {
			return err
		}
		standing := recordinfo.StandingOf(rec)
		if standing.Withheld() {
			return ErrNoMatch
		}
		page.Changes = new(rpc.LaterOf(standing.Events(x.Number)))
	}
	var paper strings.Builder
	if err := certificate.RenderReportHTML(&paper, report, page); err != nil {
		return err
	}
	h.secure(w)
	return Page{Texts: textsOf(r)}.renderAbove(w, paper.String())
}

// refuseHolder says why there is no answer, and what to do: on the page, or to a program in every language.
func (h *Handler) refuseHolder(w http.ResponseWriter, r *http.Request, err error) {
	status, authority, address := http.StatusInternalServerError, "", ""
	text := func(t *certificate.Texts) string { return t.Text("web.failed") }
	var elsewhere *verification.ElsewhereError
	switch {
	case errors.As(err, &elsewhere):
		status, authority = http.StatusMisdirectedRequest, elsewhere.Authority
		address = h.c.Certificates.PublicPage(authority)
		text = func(t *certificate.Texts) string {
			return t.Text("web.elsewhere", "authority", strings.TrimSpace(authority+" "+h.c.Ledger.State().Divisions().Name(authority)), "address", address)
		}
	case errors.Is(err, rpc.ErrTooOften):
		w.Header().Set("Retry-After", "3600")
		status, text = http.StatusTooManyRequests, func(t *certificate.Texts) string { return t.Text("web.too_often") }
	case errors.Is(err, rpc.ErrDenied):
		status, text = http.StatusForbidden, func(t *certificate.Texts) string { return t.Text("web.officer") }
	case errors.Is(err, verification.ErrInJump):
		status, text = http.StatusNotFound, func(t *certificate.Texts) string { return t.Text("web.in_jump") }
	case errors.Is(err, verification.ErrLostCheckpoint):
		status, text = http.StatusNotFound, func(t *certificate.Texts) string { return t.Text("web.lost_checkpoint") }
	case errors.Is(err, verification.ErrContradicts):
		status, text = http.StatusConflict, func(t *certificate.Texts) string { return t.Text("web.contradicts") }
	case errors.Is(err, ErrNoMatch), errors.Is(err, rpc.ErrNotFound):
		status, text = http.StatusNotFound, func(t *certificate.Texts) string { return t.Text("web.no_match") }
	case errors.Is(err, certificate.ErrNewer):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.newer") }
	case errors.Is(err, ErrTrust):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_trust") }
	case errors.Is(err, ErrOtherPaper):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.other_paper") }
	case errors.Is(err, ErrNumber):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_number") }
	case errors.Is(err, ErrFileNotAsked):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_digest") }
	case errors.Is(err, rpc.ErrInvalid):
		status, text = http.StatusBadRequest, func(t *certificate.Texts) string { return t.Text("web.no_certificate") }
	case errors.Is(err, rpc.ErrNoLeader), errors.Is(err, rpc.ErrNotPublished), errors.Is(err, rpc.ErrOutcomeUnknown), r.Context().Err() != nil:
		status, text = http.StatusServiceUnavailable, func(t *certificate.Texts) string { return t.Text("web.later") }
	default:
		h.log.Error("verify for the holder of a certificate", "err", err)
	}
	if isForm(r) {
		h.showCheck(w, r, status, Page{Problem: text(textsOf(r))})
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

// MaxPaperBytes has room for a PDF with the longest list of items.
const MaxPaperBytes = 4 << 20

func isForm(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/form-data")
}

// questionOf reads a request, if it may be made.
func (h *Handler) questionOf(r *http.Request) (q Question, err error) {
	if !h.c.Node.Current().AutomaticVerification {
		return q, rpc.ErrDenied
	}
	if err := h.holders.attempts.Ask(forwarded.Network(r.RemoteAddr), time.Now()); err != nil {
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
	if err := certificate.CheckVersion(q.Proof); err != nil {
		return q, err
	}
	if text := strings.TrimSpace(r.FormValue("files")); text != "" {
		if q.File, err = digest.Parse(text); err != nil {
			return q, ErrFileNotAsked
		}
	}
	if err := q.consistent(); err != nil {
		return q, err
	}
	q.Trust, err = TrustOf(r)
	return q, err
}

func (h *Handler) verifyForHolder(r *http.Request, q Question) ([]byte, error) {
	now, from, raw := time.Now(), forwarded.Network(r.RemoteAddr), q.Proof
	if err := h.holders.address.Ask(from, now); err != nil {
		return nil, err
	}
	c, err := certificate.Parse(raw)
	if err != nil || len(raw) > verification.MaxCertificate {
		return nil, errors.Join(rpc.ErrInvalid, err)
	}
	// The answer confirms a guess at the content, so it is for one file, and for whoever was given the digest of the record's list of files.
	var files []string
	if !q.File.IsZero() {
		if _, disclosed := c.Value(tlog.FieldManifestSHA256); !disclosed {
			return nil, ErrFileNotAsked
		}
		files = []string{q.File.String()}
	}
	if err := h.holders.all.Ask("", now); err != nil {
		return nil, err
	}
	// By what only a holder knows: nobody uses up another one's questions.
	if err := h.holders.certificate.Ask(fmt.Sprintf("%x", c.Commitment()), now); err != nil {
		return nil, err
	}
	v, err := h.c.Verifications.Verify(r.Context(), verification.Inquiry{
		ID: ledger.NewDatedID(now), By: "the holder of a certificate, from " + from, Holder: true, Question: &nodepb.Question{Files: files}, Certificate: raw,
	}, "")
	return v.GetReport(), err
}
