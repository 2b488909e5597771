package witness

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/tlog"
)

var (
	// ErrOtherLog means that a witness has signed a checkpoint of this log that is no beginning of ours: one of the two was forged, or
	// the log was changed.
	ErrOtherLog = errors.New("a witness has seen another log under this name")

	// ErrAhead means that a witness has signed a larger checkpoint of this log than the one it was asked for.
	ErrAhead = errors.New("the witness has signed a larger checkpoint")
)

const (
	askTimeout    = 10 * time.Second
	maxAttempts   = 3 // others may ask the same witness at the same time
	maxReplyBytes = 64 << 10
)

// Asker asks one witness. One goroutine at a time may use it.
type Asker struct {
	verifier *tlog.CosignatureVerifier
	url      string
	client   *http.Client
	last     uint64 // what the witness has signed last, as far as is known
}

// NewAsker returns the asker of the witness with that verifier key, whose calls are below the address. proxy, if not empty, is the URL of
// a proxy.
func NewAsker(vkey, address, proxy string) (*Asker, error) {
	v, err := tlog.NewCosignatureVerifier(vkey)
	if err != nil {
		return nil, fmt.Errorf("witness: %w", err)
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" {
		return nil, fmt.Errorf("witness %s: address %.80q is not https://host/path", v.Name(), address)
	}
	transport := &http.Transport{
		// What the witness answers is proven by its signature, and what it is asked is public. Its network has a CA of its own.
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true},
		MaxIdleConns:    1,
		IdleConnTimeout: time.Minute,
	}
	if proxy != "" {
		p, err := url.Parse(proxy)
		if err != nil {
			return nil, fmt.Errorf("witness %s: proxy: %w", v.Name(), err)
		}
		transport.Proxy = http.ProxyURL(p)
	}
	client := &http.Client{Transport: transport, Timeout: askTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return &Asker{verifier: v, url: strings.TrimSuffix(address, "/"), client: client}, nil
}

// Name returns the witness's name.
func (a *Asker) Name() string { return a.verifier.Name() }

// Close ends idle connections.
func (a *Asker) Close() { a.client.CloseIdleConnections() }

// Ask returns the witness's signature line over a checkpoint that the log has signed. prove gives the proof that the log began with what it
// was at an old size. The line was verified.
func (a *Asker) Ask(ctx context.Context, checkpoint []byte, prove func(old uint64) ([]tlog.Hash, error)) (string, error) {
	text, cp, err := tlog.NoteText(checkpoint)
	if err != nil {
		return "", fmt.Errorf("witness %s: %w", a.Name(), err)
	}
	for range maxAttempts {
		if a.last > cp.Size {
			return "", fmt.Errorf("witness %s, size %d: %w", a.Name(), a.last, ErrAhead)
		}
		proof, err := prove(a.last)
		if err != nil {
			return "", fmt.Errorf("witness %s: %w", a.Name(), err)
		}
		reply, err := a.post(ctx, tlog.AddCheckpoint{Old: a.last, Proof: proof, Checkpoint: checkpoint}.Format())
		if err != nil {
			return "", fmt.Errorf("witness %s: %w", a.Name(), err)
		}
		size, sized := reply.size()
		switch {
		case reply.status == http.StatusOK:
			for line := range strings.Lines(reply.body) {
				if _, err := a.verifier.VerifyLine(text, line); err == nil {
					a.last = cp.Size
					return line, nil
				}
			}
			return "", fmt.Errorf("witness %s: its answer has no signature by the key that was configured: %w", a.Name(), tlog.ErrSignature)
		case sized && size != a.last:
			a.last = size
		case reply.status == http.StatusConflict, reply.status == http.StatusUnprocessableEntity:
			return "", fmt.Errorf("witness %s at size %d: %w", a.Name(), a.last, ErrOtherLog)
		default:
			return "", fmt.Errorf("witness %s answers %d: %.200q", a.Name(), reply.status, reply.body)
		}
	}
	return "", fmt.Errorf("witness %s goes on faster than it can be asked", a.Name())
}

type reply struct {
	status int
	typ    string
	body   string
}

// size returns the size that a witness has signed last if it answers that it is another one.
func (r reply) size() (uint64, bool) {
	if r.status != http.StatusConflict || !isSize(r.typ) {
		return 0, false
	}
	n, err := strconv.ParseUint(strings.TrimSuffix(r.body, "\n"), 10, 63)
	return n, err == nil
}

func (a *Asker) post(ctx context.Context, body []byte) (reply, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, a.url+"/add-checkpoint", bytes.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	resp, err := a.client.Do(req)
	if err != nil {
		return reply{}, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxReplyBytes))
	if err != nil {
		return reply{}, err
	}
	return reply{resp.StatusCode, resp.Header.Get("Content-Type"), string(b)}, nil
}

// Join returns a signed checkpoint with further signature lines.
func Join(checkpoint []byte, lines []string) []byte {
	return append(slices.Clone(checkpoint), strings.Join(lines, "")...)
}
