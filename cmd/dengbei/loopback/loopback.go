// Package loopback serves pages to the person at this machine, for commands that have some.
//
// Only who knows their address gets in: it has a random part, the server listens on 127.0.0.1 alone, and requests that another page makes, or that come
// for another host name, are refused.
package loopback

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"
)

// Server is the pages of one command. [Server.Serve] must be called.
type Server struct {
	listener net.Listener
	token    string
	quit     chan struct{}
	once     sync.Once
}

// Listen opens a port of its own on 127.0.0.1.
func Listen() (*Server, error) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("pages on this machine: %w", err)
	}
	return &Server{listener: l, token: rand.Text(), quit: make(chan struct{})}, nil
}

// URL returns the address to open in a browser. Whoever knows it can do what the command can.
func (s *Server) URL() string { return "http://" + s.listener.Addr().String() + s.Prefix() }

// Prefix returns the path below which the pages are, with a slash at both ends.
func (s *Server) Prefix() string { return "/" + s.token + "/" }

// Quit ends the server once the answers under way are given. It may be called more than once.
func (s *Server) Quit() { s.once.Do(func() { close(s.quit) }) }

// Serve answers with h, which gets paths without the prefix, until Quit, which gives nil, or until ctx ends.
func (s *Server) Serve(ctx context.Context, h http.Handler) error {
	web := &http.Server{Handler: s.guard(h), ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	web.BaseContext = func(net.Listener) context.Context { return ctx } // streams of events end with it
	ended := make(chan error, 1)
	go func() { ended <- web.Serve(s.listener) }()
	var err error
	select {
	case <-ctx.Done():
		err = ctx.Err()
	case <-s.quit:
	case err = <-ended:
	}
	farewell, stop := context.WithTimeout(context.Background(), 5*time.Second)
	defer stop()
	return errors.Join(err, web.Shutdown(farewell))
}

// guard lets in whoever knows the address, and nobody whom another page sends: a browser tells which host and which page a request is for and from.
func (s *Server) guard(next http.Handler) http.Handler {
	host := s.listener.Addr().String()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'; base-uri 'none'")
		h.Set("Cache-Control", "no-store")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("X-Content-Type-Options", "nosniff")
		token, rest, ok := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
		origin := r.Header.Get("Origin")
		switch {
		case r.Host != host, origin != "" && origin != "http://"+host:
			http.Error(w, "这个地址不提供服务 not served here", http.StatusForbidden)
			return
		case !ok || subtle.ConstantTimeCompare([]byte(token), []byte(s.token)) != 1:
			http.Error(w, "请使用程序给出的完整地址 use the whole address that the program has given", http.StatusNotFound)
			return
		}
		r2 := r.Clone(r.Context())
		r2.URL.Path, r2.URL.RawPath = "/"+rest, ""
		next.ServeHTTP(w, r2)
	})
}

// OpenBrowser has the system show a page, until done is called.
func OpenBrowser(url string) (done func(), err error) {
	done = func() {}
	program, args := "rundll32", []string{"url.dll,FileProtocolHandler", url}
	if runtime.GOOS != "windows" {
		// Everybody on the machine can read the arguments of a process: they name a file, which only this account can read.
		page, err := redirection(url)
		if err != nil {
			return done, err
		}
		done = func() { _ = os.Remove(page) }
		program, args = "xdg-open", []string{page}
		if runtime.GOOS == "darwin" {
			program = "open"
		}
	}
	cmd := exec.Command(program, args...)
	if err := cmd.Start(); err != nil {
		return done, err
	}
	go cmd.Wait() // it ends on its own, and what it says of itself is for nobody
	return done, nil
}

// redirection makes a page that leads to another.
func redirection(url string) (path string, err error) {
	f, err := os.CreateTemp("", "dengbei-*.html")
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(f, "<!doctype html><meta http-equiv=\"refresh\" content=\"0; url=%s\">\n", url)
	if err = errors.Join(err, f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}
