package checkpoint

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/asn1"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
	"dengbei/registry/timestamp"
	"dengbei/registry/tlog"
)

const (
	stampTimeout    = 30 * time.Second
	maxStampReply   = 64 << 10
	maxStampedApart = 10 * time.Minute // between an authority's clock and this node's
	StampOverdue    = 24 * time.Hour   // after which every voter says that a time-stamp was not renewed
)

// tsa is a time-stamping authority as it is configured.
type tsa struct {
	url      string
	roots    *timestamp.Roots
	policy   asn1.ObjectIdentifier
	hash     timestamp.Hash
	weakFrom time.Time // zero: not known
}

func openTSA(c config.TimeStamping) (a tsa, err error) {
	text, err := os.ReadFile(c.Roots)
	if err != nil {
		return a, fmt.Errorf("%w: root certificates of %s: %w", config.ErrInvalid, c.URL, err)
	}
	a.url, a.weakFrom = c.URL, c.WeakFrom
	if a.roots, err = timestamp.ParseRoots(text); err == nil {
		a.policy, err = timestamp.ParsePolicy(c.Policy)
	}
	if err == nil {
		a.hash, err = timestamp.ParseHash(c.Hash)
	}
	if err != nil {
		return a, fmt.Errorf("%w: time_stamps: %s: %w", config.ErrInvalid, c.URL, err)
	}
	return a, nil
}

// Stamper has authorities outside the network confirm what is published. One time-stamp covers every checkpoint since the last one and,
// by the way, all earlier time-stamps: nothing has to be renewed one by one.
type Stamper struct {
	centre      string
	cfg         config.TimeStamps
	authorities []tsa // asked in this order
	ledger      *ledger.Ledger
	raft        *consensus.Raft
	keys        *keyring.Keys
	client      *http.Client
	log         *slog.Logger

	mu     sync.Mutex // guards the rest, held for an instant
	failed error      // of the last attempt
	since  time.Time  // of the first one that failed
}

func (s *Service) newStamper() (*Stamper, error) {
	st := &Stamper{centre: s.cfg.Centre, cfg: s.cfg.TimeStamps, ledger: s.ledger, raft: s.raft, keys: s.keys, log: s.log}
	for _, c := range st.cfg.Authorities {
		a, err := openTSA(c)
		if err != nil {
			return nil, err
		}
		st.authorities = append(st.authorities, a)
	}
	transport := &http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: 16 << 10}
	if proxy := s.cfg.ProxyURL(); proxy != "" {
		u, err := url.Parse(proxy)
		if err != nil {
			return nil, fmt.Errorf("%w: proxy: %w", config.ErrInvalid, err)
		}
		transport.Proxy = http.ProxyURL(u)
	}
	st.client = &http.Client{Transport: transport, Timeout: stampTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	return st, nil
}

// job time-stamps what is published, and renews the newest time-stamp in time.
func (s *Stamper) job() job.Job {
	if len(s.authorities) == 0 {
		return job.Job{}
	}
	return job.Job{
		Name: "time-stamps", Every: s.cfg.Every, Changed: s.ledger.Changed, Settle: publishEvery, Retry: job.Backoff{First: s.cfg.Every},
		Failure: job.Warn("the log is not time-stamped"),
		Run: func(ctx context.Context) (time.Duration, error) {
			wait, err := s.Stamp(ctx)
			if ctx.Err() == nil && !errors.Is(err, registry.ErrClosed) {
				s.Note(err)
			}
			return wait, err
		},
	}
}

// Note keeps the result of the latest attempt, for the reminders.
func (s *Stamper) Note(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil && s.failed == nil {
		s.since = time.Now()
	}
	s.failed = err
}

// Stamp gets a time-stamp if there is something new, or if the last one has to be renewed. It returns how long to wait before the next may
// be asked for; 0 if there was nothing to do.
func (s *Stamper) Stamp(ctx context.Context) (wait time.Duration, err error) {
	state := s.ledger.State()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	now, err := state.Timeline()
	if err != nil {
		return 0, err
	}
	if now.New == 0 && (now.Last == nil || s.ledger.Now().UnixMilli() < now.Last.GetRenewAtMillis()) {
		return 0, nil
	}
	if early := s.cfg.Every - time.Since(time.UnixMilli(now.Last.GetRegisteredAtMillis())); now.Last != nil && early > 0 && !now.More {
		return early, nil // by whichever centre
	}
	if s.raft.Leader() == "" {
		return publishEvery, nil // what cannot be registered is not asked for
	}
	if m, err := state.Member(s.centre); err != nil || !m.GetVoter() {
		return 0, errors.Join(fmt.Errorf("time_stamps is configured, and centre %s does not vote: configure it at a voter", s.centre), err)
	}
	c := &registrypb.Timestamp{Authority: s.centre, LogSize: now.LogSize, Size: now.Size, Root: now.Root[:]}
	token, until, err := s.AskEach(ctx, tlog.TimelineStatement(network.GetOrigin(), now.LogSize, now.Size, now.Root))
	if err != nil {
		return 0, err
	}
	c.Token, c.ValidUntilMillis, c.RenewAtMillis = token.Raw, until.UnixMilli(), renewAt(time.Now(), until, s.cfg.RenewBefore).UnixMilli()
	keys, err := s.keys.Signing()
	if err != nil {
		return 0, err
	}
	c.Vkey = keys.VKey
	if c.Signature, err = keys.SignFor(state, c.GetLogSize()-1, tlog.TokenStatement(network.GetOrigin(), c.GetToken())); err != nil {
		return 0, err
	}
	_, err = s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutTimestamp{PutTimestamp: c}})
	if errors.Is(err, registry.ErrTimeline) { // another centre was faster
		return s.cfg.Every, nil
	}
	if err != nil {
		return 0, err
	}
	s.log.Info("the log is time-stamped", "seq", c.GetLogSize(), "authority", token.Authority(), "at", token.At)
	if now.More {
		return publishEvery, nil
	}
	return s.cfg.Every, nil
}

// renewAt is when a time-stamp taken now is renewed: some time before it ends, but not in the first half of its life.
func renewAt(now, until time.Time, before time.Duration) time.Time {
	half := now.Add(until.Sub(now) / 2)
	if at := until.Add(-before); at.After(half) {
		return at
	}
	return half
}

// AskEach asks one authority after the other until one gives a token.
func (s *Stamper) AskEach(ctx context.Context, statement []byte) (*timestamp.Token, time.Time, error) {
	var failed []error
	for _, a := range s.authorities {
		token, until, err := s.ask(ctx, a, statement)
		if err == nil {
			return token, until, nil
		}
		failed = append(failed, fmt.Errorf("%s: %w", a.url, err))
	}
	return nil, time.Time{}, errors.Join(failed...)
}

// ask returns a token that holds, and until when it does.
func (s *Stamper) ask(ctx context.Context, a tsa, statement []byte) (*timestamp.Token, time.Time, error) {
	nonce, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 63))
	if err != nil {
		return nil, time.Time{}, err
	}
	r := timestamp.Request{Message: statement, Hash: a.hash, Policy: a.policy, Nonce: nonce.Add(nonce, big.NewInt(1))}
	reply, err := s.post(ctx, a.url, r)
	if err != nil {
		return nil, time.Time{}, err
	}
	token, err := r.Token(reply)
	if err != nil {
		return nil, time.Time{}, err
	}
	if n := len(token.Raw); n > registry.MaxTokenBytes {
		return nil, time.Time{}, fmt.Errorf("token of %d bytes, a certificate carries at most %d", n, registry.MaxTokenBytes)
	}
	if apart := time.Since(token.At); apart.Abs() > maxStampedApart {
		return nil, time.Time{}, fmt.Errorf("it says %s, which is %s from this node's clock: one of the two is wrong", token.At.Format(time.RFC3339), apart.Abs().Round(time.Second))
	}
	until, err := token.Verify(a.roots, token.At)
	if err != nil {
		return nil, time.Time{}, err
	}
	if !a.weakFrom.IsZero() && a.weakFrom.Before(until) {
		until = a.weakFrom
	}
	if !until.After(time.Now()) {
		return nil, time.Time{}, fmt.Errorf("its certificates end, or its algorithm counts as weak from, %s: configure another authority", until.Format(time.DateOnly))
	}
	return token, until, nil
}

func (s *Stamper) post(ctx context.Context, to string, r timestamp.Request) ([]byte, error) {
	query, err := r.Encode()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(query))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/timestamp-query")
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("status %s", resp.Status)
	}
	reply, err := io.ReadAll(io.LimitReader(resp.Body, maxStampReply+1))
	if err == nil && len(reply) > maxStampReply {
		err = fmt.Errorf("reply of more than %d bytes", maxStampReply)
	}
	return reply, err
}

// CheckTimestamp reports whether a proposed time-stamp is over what it says, made about now, and no longer good than its certificate. Whom
// to trust with the time, the centre that asked has decided, and whoever reads a certificate decides again.
func CheckTimestamp(state *registry.State, c *registrypb.Timestamp) error {
	network, err := state.Network()
	if err != nil {
		return err
	}
	token, err := tokenOf(network.GetOrigin(), c)
	if err != nil {
		return fmt.Errorf("%w: %w", registry.ErrSignature, err)
	}
	if time.Since(token.At).Abs() > 2*maxStampedApart || c.GetValidUntilMillis() > token.Ends().UnixMilli() {
		return fmt.Errorf("time-stamp of %s, said to be good until %s: %w", token.At.Format(time.RFC3339), registry.FormatTime(c.GetValidUntilMillis()), registry.ErrMalformed)
	}
	return nil
}

// tokenOf returns the token of a time-stamp, if it is over the timeline that the time-stamp names.
func tokenOf(origin string, c *registrypb.Timestamp) (*timestamp.Token, error) {
	token, err := timestamp.Parse(c.GetToken())
	if err != nil {
		return nil, err
	}
	if len(c.GetRoot()) != tlog.HashSize {
		return nil, timestamp.ErrMalformed
	}
	return token, token.Covers(tlog.TimelineStatement(origin, c.GetLogSize(), c.GetSize(), tlog.Hash(c.GetRoot())))
}

// hasValidToken returns the filter for the time-stamps that may be links of a chain.
func hasValidToken(origin string) func(*registrypb.Timestamp) bool {
	return func(c *registrypb.Timestamp) bool {
		_, err := tokenOf(origin, c)
		return err == nil
	}
}

// TimesOf returns the time-stamps that stand in certificates on a published checkpoint. What a leader has registered without a look at it
// takes no certificate with it.
func TimesOf(state *registry.State, origin string, cp *registrypb.Checkpoint) ([]certificate.TimeStamp, error) {
	chain, err := state.Timestamps(cp.GetSize(), hasValidToken(origin))
	if err != nil {
		return nil, err
	}
	var out []certificate.TimeStamp
	for _, s := range chain {
		out = append(out, certificate.TimeStamp{
			LogSize: s.GetLogSize(), Size: s.GetSize(), Root: tlog.Hash(s.GetRoot()), Index: s.Index, Hashes: s.Hashes,
			Token: s.GetToken(), Key: s.GetVkey(), Signature: s.GetSignature(),
		})
	}
	return out, nil
}

// DueTimestamps says what keeps the log from being time-stamped here and, at every voter, what nobody has renewed.
func (s *Service) DueTimestamps(now, _ time.Time) ([]*nodepb.DueItem, error) {
	var items []*nodepb.DueItem
	s.Stamper.mu.Lock()
	failed, since := s.Stamper.failed, s.Stamper.since
	s.Stamper.mu.Unlock()
	if failed != nil {
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "time-stamp", Subject: s.cfg.Centre, SinceMillis: since.UnixMilli()},
			message.New("due.no_timestamp").Wrap(failed)))
	}
	line, err := s.ledger.State().Timeline()
	if err != nil {
		return nil, err
	}
	m, err := s.ledger.State().Member(s.cfg.Centre)
	if err != nil || !m.GetVoter() || line.Last == nil || now.Before(time.UnixMilli(line.Last.GetRenewAtMillis()).Add(StampOverdue)) {
		return items, nil //nolint:nilerr // who is no member has nothing to renew
	}
	return append(items, call.Remind(&nodepb.DueItem{Kind: "time-stamp", Subject: line.Last.GetAuthority(), UntilMillis: line.Last.GetValidUntilMillis()},
		message.New("due.timestamp_ending"))), nil
}
