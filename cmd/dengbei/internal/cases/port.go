package cases

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"database/sql"
	"errors"
	"io"
	"log/slog"
	"mime"
	"mime/multipart"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"dengbei/node/status/message"
)

// Limits of the port.
const (
	requestsPerSecond = 200
	uploadsAtOnce     = 64
	uploadTime        = 30 * time.Minute
	maxWaitSeconds    = 300
)

// Job is what a port has to know of the agent's job.
type Job struct {
	Name     string
	Defaults Terms
	Check    Checker
}

// Port is where a system posts its cases and asks for their outcomes.
type Port struct {
	job      Job
	store    *Store
	log      *slog.Logger
	listener net.Listener
	scheme   string
	token    [sha256.Size]byte // its digest, so that a comparison does not show its length
	pace     *rate.Limiter
	uploads  chan struct{} // an element for each that is under way
}

// Listen opens the port. [Port.Serve] or [Port.Close] closes it.
func Listen(c *Config, job Job, store *Store, log *slog.Logger) (*Port, error) {
	keys, err := c.ReadKeys()
	if err != nil {
		return nil, err
	}
	p := &Port{
		job: job, store: store, log: log, scheme: "http", token: sha256.Sum256([]byte(keys.token)),
		pace: rate.NewLimiter(requestsPerSecond, requestsPerSecond), uploads: make(chan struct{}, uploadsAtOnce),
	}

	if p.listener, err = net.Listen("tcp", c.Listen); err == nil && len(keys.certificates) > 0 {
		p.scheme, p.listener = "https", tls.NewListener(p.listener, &tls.Config{Certificates: keys.certificates})
	}
	return p, err
}

// URL returns where the port is.
func (p *Port) URL() string { return p.scheme + "://" + p.listener.Addr().String() }

// Close closes a port that is not served.
func (p *Port) Close() error { return p.listener.Close() }

// Serve answers until ctx ends.
func (p *Port) Serve(ctx context.Context) error {
	mux := http.NewServeMux()
	mux.Handle("POST /v1/cases", p.guard(p.post))
	mux.Handle("GET /v1/cases", p.guard(p.getOutcome))
	mux.Handle("GET /v1/proof", p.guard(p.getProof))
	mux.Handle("/", p.guard(func(http.ResponseWriter, *http.Request) error {
		return newProblem(http.StatusNotFound, "NO_ROUTE", message.New("case.no_route"))
	}))
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: uploadTime, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 16 << 10,
		BaseContext: func(net.Listener) context.Context { return ctx }, ErrorLog: slog.NewLogLogger(p.log.Handler(), slog.LevelDebug),
	}

	served := make(chan error, 1)
	go func() { served <- server.Serve(p.listener) }()
	select {
	case err := <-served:
		return err
	case <-ctx.Done():
	}

	grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = server.Shutdown(grace) // a caller that is cut off has no answer, and sends its case again
	return server.Close()
}

// guard lets only those with the token in, at the allowed rate, and answers errors.
func (p *Port) guard(handle func(http.ResponseWriter, *http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		shown := sha256.Sum256([]byte(token))

		var err error
		switch {
		case !strings.EqualFold(scheme, "Bearer") || subtle.ConstantTimeCompare(shown[:], p.token[:]) != 1:
			w.Header().Set("WWW-Authenticate", "Bearer")
			err = newProblem(http.StatusUnauthorized, "TOKEN", message.New("case.token"))
		case !p.pace.Allow():
			err = tooOften()
		default:
			err = handle(w, r)
		}
		if err != nil {
			p.refuse(w, r, err)
		}
	})
}

func tooOften() *problem {
	return newProblem(http.StatusTooManyRequests, "TOO_OFTEN", message.New("case.too_often"))
}

func (p *Port) refuse(w http.ResponseWriter, r *http.Request, err error) {
	answer, isKnown := errors.AsType[*problem](err)
	if !isKnown {
		answer = newProblem(http.StatusServiceUnavailable, "UNAVAILABLE", message.New("case.unavailable"))
		if r.Context().Err() == nil {
			p.log.Error("a request about a case has failed", "err", err)
		}
	}
	if answer.Status == http.StatusTooManyRequests || !isKnown {
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, answer.Status, "application/problem+json", answer)
}

func (p *Port) post(w http.ResponseWriter, r *http.Request) error {
	wait, err := numberIn(r, "wait", maxWaitSeconds)
	if err != nil {
		return err
	}
	c, err := p.upload(w, r)
	if err != nil {
		return err
	}

	if !r.URL.Query().Has("wait") {
		writeJSON(w, http.StatusAccepted, "application/json", c.outcome().Answer)
		return nil
	}
	writeJSON(w, http.StatusAccepted, "application/json", p.await(r.Context(), c, wait).outcome())
	return nil
}

func (p *Port) upload(w http.ResponseWriter, r *http.Request) (*Case, error) {
	if r.ContentLength > maxCaseBytes {
		return nil, tooLarge()
	}
	select {
	case p.uploads <- struct{}{}:
		defer func() { <-p.uploads }()
	default:
		return nil, tooOften()
	}

	mediaType, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || mediaType != "multipart/form-data" {
		return nil, unreadable(err)
	}

	// The library takes a body that ends within the headers of a part for a whole one. So only the closing boundary may end it, and that
	// need not have a line end.
	body := io.MultiReader(http.MaxBytesReader(w, r.Body, maxCaseBytes), strings.NewReader("\r\n"), brokenOff{})
	return p.receive(r.Context(), multipart.NewReader(body, params["boundary"]))
}

type brokenOff struct{}

func (brokenOff) Read([]byte) (int, error) { return 0, io.ErrUnexpectedEOF }

// await returns a case when it is decided, or as it stands after some seconds.
func (p *Port) await(ctx context.Context, c *Case, seconds int) *Case {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(seconds)*time.Second)
	defer cancel()

	for ctx.Err() == nil && !c.isDecided() {
		select {
		case <-ctx.Done():
		case <-time.After(250 * time.Millisecond):
		}
		if now, err := p.store.find(c.ID, c.Version); err == nil { // it is stored, which is what the answer must say
			c = now
		}
	}
	return c
}

// asked returns the case that a query names.
func (p *Port) asked(r *http.Request) (*Case, error) {
	version, err := numberIn(r, "version", 1<<30)
	if err != nil {
		return nil, err
	}
	wait, err := numberIn(r, "wait", maxWaitSeconds)
	if err != nil {
		return nil, err
	}

	c, err := p.store.find(strings.TrimSpace(r.URL.Query().Get("id")), version)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, newProblem(http.StatusNotFound, "UNKNOWN_CASE", message.New("case.unknown"))
	} else if err != nil {
		return nil, err
	}
	return p.await(r.Context(), c, wait), nil
}

func (p *Port) getOutcome(w http.ResponseWriter, r *http.Request) error {
	c, err := p.asked(r)
	if err == nil {
		writeJSON(w, http.StatusOK, "application/json", c.outcome())
	}
	return err
}

func (p *Port) getProof(w http.ResponseWriter, r *http.Request) error {
	c, err := p.asked(r)
	if err != nil {
		return err
	}
	if c.State != Registered && !r.URL.Query().Has("version") { // an earlier one stays in force meanwhile
		c, err = p.store.inForce(c.ID)
	}
	if err != nil {
		return err
	}
	if c.State != Registered {
		return newProblem(http.StatusConflict, "NO_PROOF", message.New("case.no_proof"))
	}

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	_, _ = io.WriteString(w, c.Proof) // whoever has gone away asks again
	return nil
}

// numberIn returns a parameter of the query, or 0 if it is absent.
func numberIn(r *http.Request, name string, most int) (int, error) {
	if !r.URL.Query().Has(name) {
		return 0, nil
	}
	n, err := strconv.Atoi(r.URL.Query().Get(name))
	if err != nil || n < 0 || n > most {
		return 0, withFaults([]Fault{faultOf(name, "", message.New("case.number", "n", strconv.Itoa(most)))})
	}
	return n, nil
}
