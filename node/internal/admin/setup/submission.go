package setup

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	maxFormBytes   = 64 << 10
	maxUploadBytes = 1 << 20 // of a form with share files, all of which stays in memory
)

// submission is a form that is carried out. A recovery may download for longer than a browser waits, so it outlives its request.
type submission struct {
	form   form
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // valid once ended is closed

	reported bool // its failure was shown
}

func (s *submission) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// answerWithin is shorter than the time after which gateways give up.
const answerWithin = 50 * time.Second

func (w *Wizard) submit(out http.ResponseWriter, r *http.Request) {
	chosen := way(r.PathValue("way"))
	err := parseForm(out, r)
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		http.Error(out, "填写的内容过长，或所选文件不是份额文件，请返回修改。\nThe form is too large, or a chosen file is no share file. Go back and correct it.",
			http.StatusRequestEntityTooLarge)
		return
	}
	if err != nil || !slices.Contains(ways(), chosen) {
		refuse(out, r)
		return
	}

	f := readForm(chosen, r.PostForm)
	if f.shares, err = readShares(r); err != nil {
		render(out, r, http.StatusUnprocessableEntity, "form", w.formPage(f, problemOf(err, f)))
		return
	}

	select {
	case <-w.start(r.Context(), f).ended:
	case <-time.After(answerWithin):
	case <-r.Context().Done():
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.report(out, r)
}

func parseForm(out http.ResponseWriter, r *http.Request) error {
	if strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/") {
		r.Body = http.MaxBytesReader(out, r.Body, maxUploadBytes)
		return r.ParseMultipartForm(maxUploadBytes)
	}
	r.Body = http.MaxBytesReader(out, r.Body, maxFormBytes)
	return r.ParseForm()
}

// start carries out a form, unless an earlier one is running or has succeeded. It returns the one that counts.
func (w *Wizard) start(ctx context.Context, f form) *submission {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.last != nil && (!w.last.hasEnded() || w.last.err == nil) {
		return w.last
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &submission{form: f, cancel: cancel, ended: make(chan struct{})}
	w.last = s
	go func() {
		defer cancel()
		defer close(s.ended)

		s.err = w.accept(ctx, f)
		if s.err != nil {
			w.Log.Warn("set-up refused the form", "err", s.err)
			clear(f.shares)
			return
		}
		close(w.done)
	}()
	return s
}

// report shows how far the last form is. w.mu is held.
func (w *Wizard) report(out http.ResponseWriter, r *http.Request) {
	switch s := w.last; {
	case !s.hasEnded():
		render(out, r, http.StatusAccepted, "working", nil)
	case s.err != nil:
		s.reported = true
		render(out, r, http.StatusUnprocessableEntity, "form", w.formPage(s.form, problemOf(s.err, s.form)))
	default:
		out.Header().Set("Connection", "close")
		render(out, r, http.StatusOK, "starting", nil)
	}
}

// stop ends a form that is still being carried out.
func (w *Wizard) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.last != nil {
		w.last.cancel()
		<-w.last.ended
	}
}
