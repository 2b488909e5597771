package cases

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	callTimeout  = 15 * time.Second
	callsAtOnce  = 4
	callsAtATime = 100 // whose results share a write

	// The pause after a failed call begins with a second, and doubles up to this.
	longestPause = 5 * time.Minute
)

// Callback posts each new outcome until the system takes it. Its headers are those of Standard Webhooks.
type Callback struct {
	store  *Store
	url    string
	secret string
	client *http.Client
	log    *slog.Logger
}

// NewCallback returns nil if none is configured.
func NewCallback(c *Config, store *Store, log *slog.Logger) (*Callback, error) {
	if c.Callback == "" {
		return nil, nil
	}
	keys, err := c.ReadKeys()
	if err != nil {
		return nil, err
	}
	trust := &tls.Config{RootCAs: keys.authorities}

	// An outcome goes to the configured address alone: through no proxy, and after no redirect.
	client := &http.Client{
		Timeout: callTimeout, Transport: &http.Transport{TLSClientConfig: trust, MaxIdleConnsPerHost: callsAtOnce, IdleConnTimeout: time.Minute},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Callback{store, c.Callback, keys.secret, client, log}, nil
}

// Run delivers outcomes until ctx ends.
func (c *Callback) Run(ctx context.Context) {
	defer c.client.CloseIdleConnections()

	for failing := false; ctx.Err() == nil; {
		called, err := c.DeliverDue(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			c.log.Error("the callback takes no outcome; it is tried again", "err", err)
		}
		if called > 0 || err != nil {
			failing = err != nil
		}

		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// DeliverDue posts the outcomes that are due, and returns how many. It stops after some of which none was taken.
func (c *Callback) DeliverDue(ctx context.Context) (called int, failed error) {
	for ctx.Err() == nil {
		now := time.Now()
		due, err := c.store.list("delivered < revision AND next_call_millis NOT BETWEEN ? AND ? ORDER BY next_call_millis LIMIT ?",
			now.UnixMilli(), now.Add(longestPause).UnixMilli(), callsAtATime) // a later time is from a clock that was wrong
		if err != nil || len(due) == 0 {
			return called, errors.Join(failed, err)
		}

		taken, untaken, refusal := c.postAll(ctx, due)
		errTaken := c.store.update("UPDATE cases SET delivered = ?, failures = 0", taken, func(x *Case) []any { return []any{x.revision} })
		errUntaken := c.store.update("UPDATE cases SET next_call_millis = ? + min(1000 << min(failures, 20), ?), failures = failures + 1", untaken,
			func(*Case) []any { return []any{time.Now().UnixMilli(), longestPause.Milliseconds()} })
		if refusal != nil {
			failed = refusal
		}

		called += len(due)
		if err := errors.Join(errTaken, errUntaken); err != nil || len(taken) == 0 {
			return called, errors.Join(failed, err)
		}
	}
	return called, ctx.Err()
}

func (c *Callback) postAll(ctx context.Context, all []*Case) (taken, untaken []*Case, refusal error) {
	results := make([]error, len(all))
	var calls errgroup.Group
	calls.SetLimit(callsAtOnce)
	for i, x := range all {
		calls.Go(func() error {
			results[i] = c.post(ctx, x)
			return results[i]
		})
	}
	refusal = calls.Wait()

	for i, x := range all {
		if results[i] == nil {
			taken = append(taken, x)
		} else {
			untaken = append(untaken, x)
		}
	}
	return taken, untaken, refusal
}

func (c *Callback) post(ctx context.Context, x *Case) error {
	body, err := json.Marshal(x.outcome())
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return err
	}

	id, at := fmt.Sprintf("%s-%d", x.dir, x.revision), strconv.FormatInt(time.Now().Unix(), 10)
	mac := hmac.New(sha256.New, []byte(c.secret))
	fmt.Fprintf(mac, "%s.%s.%s", id, at, body)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", at)
	req.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))

	answer, err := c.client.Do(req)
	if failure, ok := errors.AsType[*url.Error](err); ok { // its text has the URL, which may have a secret
		return failure.Err
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, 64<<10) // so that the connection serves again

	if answer.StatusCode/100 != 2 {
		return fmt.Errorf("its server answers %s", answer.Status)
	}
	return nil
}
