// Package oversight decides what is written into a node's logbook of calls, refused credentials and questions at the web port, and when
// somebody does so much that a person should look.
//
// Nobody gets an answer about records before the logbook has the entry, and nothing is changed or handed out before it has one that
// survives a loss of power. If it cannot be written, the call is refused; what machines do among themselves goes on.
package oversight

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/forwarded"
	"dengbei/node/internal/host/tick"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// How many entries one gets by himself within a minute. More of a kind are counted and written as one, so that nobody fills the disk.
const (
	refusalsAlone  = 20
	readsAlone     = 6000
	strangersAlone = 1000 // of all together who show no credential
)

// Actions that are no gRPC method.
const (
	ActionStart         = "start"
	ActionStop          = "stop"
	ActionConfiguration = "configuration"
	ActionCredential    = "credential" // a connection was refused because of what it showed
	ActionRepair        = "repair"     // what a crash had left was put aside
	ActionAlarm         = "alarm"
	ActionReview        = "review"           // an approval was used
	ActionEquip         = "equip"            // both factors of an account were put into the data directory
	ActionAddress       = "address"          // a centre has another address
	ActionRecovery      = "network recovery" // somebody has answered for it with his password
)

// Config is what an Oversight needs.
type Config struct {
	Book *logbook.Book

	// Digest returns the SHA-256 of an object in hex, as this node knows it now, or nothing if it knows none.
	Digest func(kind, id string) string

	// Write, if set, calls write, which appends an entry to Book. It may make room and call it again.
	Write func(e logbook.Entry, write func() error) error

	// Alarm is told what a person should look at.
	Alarm func(what string, err error)

	Refusals int // of one caller within ten minutes that are worth an alarm; 0 = never
	Reads    int // records and submissions that one caller is shown within an hour, likewise

	Logger *slog.Logger
}

// Oversight writes a node's logbook. It is safe for concurrent use.
type Oversight struct {
	cfg Config

	routine  tally // for an hour
	bursts   tally // for a minute
	refusals watch
	reads    watch
	alarmed  atomic.Int64 // when it last was because nothing can be written, in Unix seconds
}

// New returns the oversight of a node.
func New(cfg Config) *Oversight {
	return &Oversight{cfg: cfg, refusals: watch{limit: cfg.Refusals, period: 10 * time.Minute}, reads: watch{limit: cfg.Reads, period: time.Hour}}
}

// who names an actor, or the machine of one who showed no credential.
func who(e logbook.Entry) string {
	if e.Actor != "" {
		return e.Actor
	}
	host, _, err := net.SplitHostPort(e.Address)
	if err != nil {
		return e.Address
	}
	return host
}

// Note writes an entry that survives a loss of power.
func (o *Oversight) Note(e logbook.Entry) error {
	_, err := o.keep(e)
	return err
}

func (o *Oversight) append(e logbook.Entry) (n uint64, err error) {
	if o.cfg.Write == nil {
		return o.cfg.Book.Append(e)
	}
	err = o.cfg.Write(e, func() (err error) {
		n, err = o.cfg.Book.Append(e)
		return err
	})
	return n, err
}

func (o *Oversight) keep(e logbook.Entry) (uint64, error) {
	n, err := o.append(e)
	if err == nil {
		err = o.cfg.Book.Sync(n)
	}
	return n, o.unwritten(err)
}

// unwritten passes err on, and sounds the alarm about it once a minute.
func (o *Oversight) unwritten(err error) error {
	if err == nil {
		return nil
	}
	now := time.Now().Unix()
	if last := o.alarmed.Load(); now-last >= 60 && o.alarmed.CompareAndSwap(last, now) {
		o.raise(message.New("audit_log.unwritable"), err)
	}
	return err
}

// add writes an entry, or counts it if there are too many like it.
func (o *Oversight) add(e logbook.Entry, alone int) error {
	if !o.bursts.take(e, alone) {
		return nil
	}
	strangers := logbook.Entry{Action: e.Action, Outcome: e.Outcome, Reason: e.Reason, Actor: "strangers"}
	if e.Actor == "" && !o.bursts.take(strangers, strangersAlone) {
		return nil
	}
	_, err := o.append(e)
	return o.unwritten(err)
}

// refused writes a refusal, and sounds the alarm for one who does not stop. It stays refused, whether that can be written or not.
func (o *Oversight) refused(e logbook.Entry) {
	_ = o.add(e, refusalsAlone) // the alarm about it has sounded
	o.again(e)
}

// again counts a refusal.
func (o *Oversight) again(e logbook.Entry) {
	if o.refusals.add(who(e), 1) {
		o.alarm(e, "REFUSALS", message.New("audit_log.refusals", "name", who(e), "n", fmt.Sprint(o.cfg.Refusals), "action", e.Action))
	}
}

// ErrStranger is matched by alarms that anybody can cause.
var ErrStranger error = message.New("audit_log.stranger")

func (o *Oversight) raise(what *message.Message, err error) { o.cfg.Alarm(what.Text, what.Attach(err)) }

func (o *Oversight) alarm(e logbook.Entry, reason string, err error) {
	if e.Actor == "" {
		err = fmt.Errorf("%w: %w", ErrStranger, err)
	}
	o.raise(message.New("audit_log.attention"), err)
	e.Action, e.Outcome, e.Reason, e.Object, e.Begun = ActionAlarm, logbook.Done, reason, "", 0
	_ = o.Note(e) // it has sounded
}

// Call is for [rpc.ServerConfig].
func (o *Oversight) Call(c rpc.Call, refused error) (rpc.End, error) {
	r := ruleOf(c.Method)
	e := entryOf(c, r)
	if refused != nil {
		if ended(&e, refused); e.Outcome == logbook.Refused {
			o.refused(e)
		} else { // this node cannot tell who calls
			_ = o.add(e, refusalsAlone) // nothing is answered either way
		}
		return nil, refused
	}
	machine := c.Caller.Subject.Has(identity.Centre)
	if machine && (r.way == nodepb.MethodRule_COUNT || c.Method == nodepb.Logbooks_Read_FullMethodName) { // else every copy of a logbook would be news for the next
		return func(_ any, err error) error {
			ended(&e, err)
			o.routine.take(e, 0) // also refusals: there are some whenever the leader changes
			return err
		}, nil
	}
	if r.way != nodepb.MethodRule_WRITE {
		return func(reply any, err error) error { return o.over(e, r, reply, err) }, nil
	}
	return o.keptCall(e, r)
}

func entryOf(c rpc.Call, r rule) logbook.Entry {
	e := logbook.Entry{Action: strings.TrimPrefix(c.Method, "/"), Address: c.Address, Via: c.Via, Object: objectOf(c.Request, r.object)}
	if c.Caller.Verified {
		e.Actor, e.Credential, e.Session = c.Caller.Subject.String(), c.Caller.Serial, c.Caller.Session
		for _, role := range c.Caller.Subject.Roles {
			e.Roles = append(e.Roles, string(role))
		}
	}
	return e
}

// keptCall writes that a call begins, and then how it ended.
func (o *Oversight) keptCall(e logbook.Entry, r rule) (rpc.End, error) {
	compared := r.kind != "" && e.Object != ""
	if compared {
		e.Before = o.cfg.Digest(r.kind, e.Object)
	}
	e.Outcome = logbook.Begun
	n, err := o.keep(e)
	if err != nil {
		return nil, err
	}
	return func(reply any, err error) error {
		if _, ok := reply.(*rpc.Stored); ok { // nothing was done a second time
			e.Reason = "STORED_RESULT"
		}
		if compared {
			e.After = o.cfg.Digest(r.kind, e.Object)
		}
		e.Begun = n
		if ended(&e, err); e.Outcome == logbook.Refused {
			o.again(e)
		}
		_, _ = o.keep(e) // it has happened, and the logbook has its beginning: the caller has to know how it ended
		return err
	}, nil
}

// over writes or counts a call that has ended.
func (o *Oversight) over(e logbook.Entry, r rule, reply any, err error) error {
	ended(&e, err)
	switch {
	case e.Outcome == logbook.Refused:
		o.refused(e)
	case r.way == nodepb.MethodRule_COUNT:
		o.routine.take(e, 0)
	default:
		if bad := o.add(e, readsAlone); bad != nil && err == nil {
			return bad
		}
		if err == nil && o.reads.add(who(e), shown(e.Action, reply)) {
			o.alarm(e, "MASS_READING", message.New("audit_log.mass_reading", "name", who(e), "n", fmt.Sprint(o.cfg.Reads)))
		}
	}
	return err
}

// shown returns how many records or submissions a reply tells about. A file of a repository counts as one.
func shown(action string, reply any) int {
	if strings.HasSuffix(action, ".REST/GET") {
		return 1
	}
	switch r := reply.(type) {
	case *nodepb.ListRecordsReply:
		return len(r.GetRecords())
	case *nodepb.ListItemsReply:
		records := map[string]bool{}
		for _, hit := range r.GetHits() {
			records[hit.GetItem().GetRecord()] = true
		}
		return len(records)
	case *nodepb.ListSubmissionsReply:
		return len(r.GetSubmissions())
	case *nodepb.Record, *nodepb.Submission, *nodepb.CertificateReply, *nodepb.FilePageReply:
		return 1
	}
	return 0
}

// ended says in an entry how it ended.
func ended(e *logbook.Entry, err error) {
	switch {
	case err == nil:
		e.Outcome = logbook.Done
		return
	case rpc.Refused(err):
		e.Outcome = logbook.Refused
	default:
		e.Outcome = logbook.Failed
	}
	e.Reason = rpc.ReasonOf(err)
}

// Credential notes that a connection was refused because of the credential it showed, or for want of one.
func (o *Oversight) Credential(from net.Addr, err error) {
	reason := "UNTRUSTED"
	if errors.Is(err, identity.ErrNotAllowed) {
		reason = "NOT_ALLOWED"
	}
	e := logbook.Entry{Action: ActionCredential, Outcome: logbook.Refused, Reason: reason, Address: from.String(), Via: identity.Via(from)}
	if notYetValid(err) { // this clock is behind that of the network's CA, and the caller is no stranger
		e.Reason = "NOT_YET_VALID"
		_ = o.add(e, refusalsAlone) // it stays refused either way
		return
	}
	o.refused(e)
}

func notYetValid(err error) bool {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	return ok && invalid.Reason == x509.Expired && time.Now().Before(invalid.Cert.NotBefore)
}

// Web oversees the web port: questions are noted one by one, pages and the public log are counted.
func (o *Oversight) Web(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := &answer{ResponseWriter: w, code: http.StatusOK}
		next.ServeHTTP(answer, r) // which sets the pattern
		e := logbook.Entry{Action: strings.TrimSpace("web " + r.Pattern), Outcome: logbook.Done, Address: r.RemoteAddr, Via: identity.Via(forwarded.AddrOf(r))}
		if answer.code >= http.StatusBadRequest {
			e.Outcome, e.Reason = logbook.Failed, fmt.Sprint("HTTP_", answer.code)
		}
		if strings.HasPrefix(r.Pattern, "POST /verify") {
			_ = o.add(e, refusalsAlone) // what it asked for is in the registry, and the answer may be gone already
			return
		}
		e.Address, e.Via = "", ""
		o.routine.take(e, 0) // by page only
	})
}

// answer keeps the status code that is sent.
type answer struct {
	http.ResponseWriter
	code int
}

// WriteHeader implements [http.ResponseWriter].
func (a *answer) WriteHeader(code int) {
	a.code = code
	a.ResponseWriter.WriteHeader(code)
}

// Unwrap lets [http.ResponseController] reach the connection.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// Run syncs what is written within a second, and writes what was counted, until ctx ends.
func (o *Oversight) Run(ctx context.Context) {
	for seconds := 1; ; seconds++ {
		select {
		case <-ctx.Done():
			o.sum(&o.bursts)
			o.sum(&o.routine)
			return
		case <-tick.After(time.Second):
		}
		if seconds%60 == 0 {
			o.sum(&o.bursts)
		}
		if seconds%3600 == 0 {
			o.sum(&o.routine)
		}
		_ = o.unwritten(o.cfg.Book.Sync(o.cfg.Book.End().Entries))
	}
}

// sum writes what was counted.
func (o *Oversight) sum(t *tally) {
	for _, e := range t.end() {
		if _, err := o.append(e); err != nil {
			o.cfg.Logger.Error("calls that were counted are not in the logbook", "method", e.Action, "err", err)
		}
	}
}
