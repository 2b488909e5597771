package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"dengbei/node/config"
	"dengbei/node/console"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/disaster/replacement"
)

// StartOptions say where [Prepare] finds a centre, or sets one up.
type StartOptions struct {
	Dir    string
	Config string // a configuration file that takes precedence over Dir's, if it names a centre
	Listen string // of the web port. Empty: as configured, and 127.0.0.1:7443 during set-up
}

// SetupAccess is how a browser gets into the set-up pages.
type SetupAccess struct {
	URL         string    // with the one-time token
	Until       time.Time // when the token expires
	Fingerprint string    // SHA-256 of the pages' TLS certificate, hex
}

// NewSetupToken replaces the token of the unfinished set-up in dir, and shuts out the browser that used the last one.
func NewSetupToken(dir string) (SetupAccess, error) {
	access, err := setup.NewToken(dir)
	return SetupAccess(access), err
}

// Prepared is a centre that has a configuration.
type Prepared struct {
	Config config.Config

	dir      string
	web      net.Listener       // of the set-up pages, for the node to go on with; may be nil
	shares   replacement.Shares // that the form of a recovery has taken
	announce func(SetupAccess)  // nil if a token was announced already
}

// Prepare returns the centre in a directory. In an empty one it first serves the set-up pages, until their form is accepted. announce is
// called at most once, here or by [Prepared.Run], if set-up is unfinished.
func Prepare(ctx context.Context, o StartOptions, log *slog.Logger, announce func(SetupAccess)) (*Prepared, error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	file, err := setup.FindConfig(dir, o.Config)
	if err != nil {
		return nil, err
	}
	p := &Prepared{dir: dir, announce: announce}
	if file == "" {
		return p, p.setUp(ctx, dir, cmp.Or(o.Listen, "127.0.0.1:7443"), log)
	}
	p.Config, err = config.Load(file)
	p.Config.Web.Listen = cmp.Or(o.Listen, p.Config.Web.Listen)
	return p, err
}

func (p *Prepared) setUp(ctx context.Context, dir, listen string, log *slog.Logger) error {
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return fmt.Errorf("web port: %w", err)
	}
	wizard := &setup.Wizard{Dir: dir, Listener: l.(*net.TCPListener), Console: http.StripPrefix("/console", console.New(nil, "/console/")), Guard: guarded, Log: log}
	p.Config, err = wizard.Run(ctx, func(access setup.Access) {
		p.announce(SetupAccess(access))
		p.announce = nil
	})
	p.shares = wizard.Shares()
	if err == nil && wizard.ListensAt(p.Config.Web.Listen) {
		p.web = l
		return nil
	}
	return errors.Join(err, l.Close())
}

// Run is [Run] for this centre. It may be called once.
func (p *Prepared) Run(ctx context.Context, log *slog.Logger, ready func(Addresses)) error {
	return run(ctx, p.Config, p.web, p.shares, log, func(a Addresses) {
		if err := setup.Remember(p.dir, p.Config); err != nil {
			log.Warn("only /etc/fstab will tell if the data disk is not mounted", "err", err)
		}
		if p.announce != nil && setup.UnderWay(p.Config) {
			if access, err := setup.Resume(p.Config, a.Web); err != nil {
				log.Error("set-up cannot continue in a new browser", "err", err)
			} else {
				p.announce(SetupAccess(access))
			}
		}
		ready(a)
	})
}
