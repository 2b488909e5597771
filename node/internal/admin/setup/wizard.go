package setup

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/areacode"
	"dengbei/node/internal/host/datadisk"
	"dengbei/node/internal/network/reach"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Wizard serves the set-up pages while there is no node.
type Wizard struct {
	Dir      string // absolute
	Listener *net.TCPListener
	Console  http.Handler // serves the style sheet, below /console/
	Guard    func(http.Handler) http.Handler
	Log      *slog.Logger

	done    chan struct{} // closed when the configuration is written
	mu      sync.Mutex    // guards the rest
	last    *submission   // nil before the first form
	attempt *plan         // the last one; nil if there was none. It belongs to the submission while that runs
}

// Shares returns those that the form of a recovery has taken, after [Wizard.Run].
func (w *Wizard) Shares() replacement.Shares {
	if w.attempt == nil {
		return nil
	}
	return w.attempt.Form.shares
}

// Run returns the configuration once it is written. announce is called when the pages are served, which they are not if an
// interrupted set-up can be finished without them. The listener stays open, so that no request is refused while the node starts.
func (w *Wizard) Run(ctx context.Context, announce func(Access)) (config.Config, error) {
	if err := w.serve(ctx, announce); err != nil {
		return config.Config{}, err
	}
	return config.Load(filepath.Join(w.Dir, configName))
}

// ListensAt reports whether the listener is at an address.
func (w *Wizard) ListensAt(address string) bool {
	want, err := net.ResolveTCPAddr("tcp", address)
	is := w.listen()
	return err == nil && want.Port == is.Port && (want.IP.Equal(is.IP) || want.IP.IsUnspecified() && is.IP.IsUnspecified())
}

func (w *Wizard) serve(ctx context.Context, announce func(Access)) error {
	lock, err := w.open()
	if err != nil {
		return err
	}
	defer lock.Close()
	if w.attempt != nil && w.attempt.member() {
		if err := w.carryOut(ctx, *w.attempt); err != nil {
			return fmt.Errorf("continue the set-up: %w", err)
		}
		return nil
	}
	address := browserAddress(w.Listener.Addr().String())
	host, _, _ := net.SplitHostPort(address) // it was joined a moment ago
	certificate, err := loadCertificate(w.Dir, host)
	if err != nil {
		return err
	}
	access, err := issue(w.Dir, address, true)
	if err != nil {
		return err
	}
	w.done = make(chan struct{})
	defer w.stop()
	server := &http.Server{
		Handler: w.Guard(w.handler()), TLSConfig: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate}},
		TLSNextProto:      map[string]func(*http.Server, *tls.Conn, http.Handler){}, // HTTP/1 alone, as the node
		ReadHeaderTimeout: 10 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 3 * time.Minute, IdleTimeout: 30 * time.Second,
		MaxHeaderBytes: 16 << 10, ErrorLog: slog.NewLogLogger(w.Log.Handler(), slog.LevelDebug),
	}
	served := make(chan error, 1)
	go func() {
		served <- server.ServeTLS(identity.NewLobby(maxConnections).Listener(lent{w.Listener}), "", "")
	}()
	announce(access)
	select {
	case err := <-served:
		return errors.Join(err, server.Close())
	case <-ctx.Done():
		err = ctx.Err()
	case <-w.done:
	}
	patience, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if server.Shutdown(patience) != nil { // browsers open connections ahead, and leave them unused
		_ = server.Close() // its listener is closed already
	}
	<-served
	return errors.Join(err, w.Listener.SetDeadline(time.Time{}))
}

const maxConnections = 64

// lent is a listener whose Close only ends a waiting Accept.
type lent struct{ *net.TCPListener }

// Close implements [net.Listener].
func (l lent) Close() error { return l.SetDeadline(time.Now()) }

// open locks the directory and reads the last attempt. Without one it refuses a directory with other files, which may be a centre's data.
func (w *Wizard) open() (lock *os.File, err error) {
	if err := os.MkdirAll(w.Dir, 0o700); err != nil {
		return nil, err
	}
	var last plan
	found, err := planFile(w.Dir).Load(&last)
	if errors.Is(err, durable.ErrDamaged) {
		return nil, fmt.Errorf("%s is damaged: begin again in an empty directory", planFile(w.Dir).Path)
	}
	if err != nil {
		return nil, err
	}
	if found {
		w.attempt = &last
	} else if other, err := foreignEntry(w.Dir); err != nil {
		return nil, err
	} else if other != "" {
		return nil, fmt.Errorf("%s has no %s, and is not empty (it holds %q): %w", w.Dir, configName, other, ErrDirectory)
	}
	if lock, err = os.Open(w.Dir); err != nil {
		return nil, err
	}
	if err := durable.Lock(lock); errors.Is(err, durable.ErrLocked) {
		return nil, errors.Join(fmt.Errorf("another `dengbei start` runs in %s: %w", w.Dir, err), lock.Close())
	}
	return lock, nil
}

func (w *Wizard) handler() http.Handler {
	pages := http.NewServeMux()
	pages.HandleFunc("GET "+prefix+"{$}", w.show)
	pages.HandleFunc("GET "+prefix+"{way}", w.show)
	pages.HandleFunc("POST "+prefix+"{way}", w.submit)
	pages.Handle("GET /console/static/", w.Console)
	pages.Handle("GET /{$}", http.RedirectHandler(prefix, http.StatusSeeOther))
	return newGate(w.Dir).guard(http.NewCrossOriginProtection().Handler(pages))
}

// waysPage is the first page.
type waysPage struct {
	Ways   []way
	Former string // the centre that ran in this directory before
}

// waysPage proposes only a recovery where there was a centre, unless the operator has asked to begin anew.
func (w *Wizard) waysPage(anew bool) waysPage {
	if former := datadisk.FormerCentre(w.Dir); former != "" && !anew {
		return waysPage{Ways: []way{wayRecover}, Former: former}
	}
	return waysPage{Ways: ways()}
}

// formPage is the form of one way.
type formPage struct {
	form
	Problem  *problem
	Loopback bool
}

// Divisions returns the full names of all that are listed.
func (formPage) Divisions() []string { return fullNames(areacode.Country().All()) }

// Duties returns the roles that can be ticked.
func (formPage) Duties() []identity.Role { return duties() }

// Headcounts returns the numbers of people that can be chosen.
func (formPage) Headcounts() (counts []int) {
	for n := fewestPeople; n <= mostPeople; n++ {
		counts = append(counts, n)
	}
	return counts
}

func (w *Wizard) listen() *net.TCPAddr { return w.Listener.Addr().(*net.TCPAddr) }

func (w *Wizard) formPage(f form, p *problem) formPage {
	return formPage{form: f, Problem: p, Loopback: w.listen().IP.IsLoopback()}
}

func (w *Wizard) show(out http.ResponseWriter, r *http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	chosen := way(r.PathValue("way"))
	switch {
	case w.last != nil && !w.last.reported:
		w.report(out, r)
	case chosen == "":
		render(out, r, http.StatusOK, "ways", w.waysPage(r.URL.Query().Has("anew")))
	case !slices.Contains(ways(), chosen):
		refuse(out, r)
	default:
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = r.Host
		}
		f := blankForm(w.Dir, host, w.listen().Port)
		if w.attempt != nil {
			f = w.attempt.Form
		}
		if people := headcount(r.URL.Query()); people > 0 || chosen != wayRecover && f.Officers == nil {
			f.Officers = proposal(max(people, fewestPeople))
			if chosen == wayRecover {
				f.Officers = withoutAccounts(f.Officers)
			}
		}
		f.Way = chosen
		render(out, r, http.StatusOK, "form", w.formPage(f, nil))
	}
}

func (w *Wizard) accept(ctx context.Context, f form) error {
	used := ""
	if w.attempt != nil {
		if w.attempt.member() { // only the files after it are missing
			return w.carryOut(ctx, *w.attempt)
		}
		used = w.attempt.DataDir
	}
	p, err := f.plan(w.Dir, w.listen(), used)
	if err == nil && w.attempt != nil {
		err = w.attempt.discard(p)
	}
	if err == nil {
		err = planFile(w.Dir).Save(p)
	}
	if err != nil {
		return err
	}
	w.attempt = &p
	return w.carryOut(ctx, p)
}

func (w *Wizard) carryOut(ctx context.Context, p plan) error {
	if err := p.carryOut(ctx, w.Dir); err != nil {
		return err
	}
	if err := removePlan(w.Dir); err != nil {
		w.Log.Warn("the plan of the set-up stays until the next start", "err", err)
	}
	return nil
}

func removePlan(dir string) error {
	if err := os.Remove(filepath.Join(dir, planName)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// problemOf says what a person can do about a failure.
func problemOf(err error, f form) *problem {
	if p, ok := errors.AsType[*problem](err); ok {
		return p
	}
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return &problem{Key: "problem.storage", Value: f.Storage, Detail: err.Error()}
	}
	if e, ok := errors.AsType[*reach.InviteeError](err); ok && e.Incoming {
		return &problem{Key: "problem.incoming", Value: e.Address, Detail: err.Error()}
	} else if ok {
		return &problem{Key: "problem.outgoing", Value: e.Address, Detail: err.Error()}
	}
	if cause := message.Of(err); f.Way == wayRecover && slices.ContainsFunc(cause.Parts, isAboutLoss) {
		return &problem{Key: "problem.recovery", Cause: cause, Detail: err.Error()}
	}
	if f.Way == wayFound || len(f.Media) > 0 {
		return &problem{Key: "problem.other", Detail: err.Error()}
	}
	key := map[string]string{"INVITATION": "problem.invitation", "INVITATION_USED": "problem.spent", "INVITATION_EXPIRED": "problem.spent"}[rpc.Reason(err)]
	return &problem{Key: cmp.Or(key, "problem.unreachable"), Detail: err.Error()}
}

func isAboutLoss(p message.Part) bool { return strings.HasPrefix(string(p.Code), "loss.") }
