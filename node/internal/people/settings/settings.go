// Package settings lets the operator change the everyday part of the configuration file through the API.
//
// The file stays the only source of the settings. Passwords go into files that this package chooses.
package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Server answers the calls of the Settings service.
type Server struct {
	nodepb.UnimplementedSettingsServer

	Config  config.Config              // that the node has started with
	Keys    func() ([]string, error)   // with which the authority may have signed its policy
	Notify  func(config.Notifications) // puts changed notifications in force
	Restart func(config.Config)        // ends the run, and begins one with that configuration

	mu sync.Mutex // held from reading the file until it is replaced
}

// Show implements [nodepb.SettingsServer].
func (s *Server) Show(ctx context.Context, _ *nodepb.ShowSettingsRequest) (*nodepb.EditableSettings, error) {
	if err := call.RequireOwnCentre(ctx, s.Config.Centre); err != nil {
		return nil, err
	}
	f, err := readFile(s.Config.File())
	if err != nil {
		return nil, err
	}
	return view(f), nil
}

func view(f *file) *nodepb.EditableSettings {
	c, smtp := f.config, f.config.Notifications.SMTP
	v := &nodepb.EditableSettings{
		Revision: f.revision, Writable: f.writable(),
		MailServer: &nodepb.MailServer{Server: smtp.Server, From: smtp.From, Tls: smtp.TLS, User: smtp.User},
		Values: &nodepb.EverydaySettings{
			CertificateTitle: c.CertificateTitle, Site: c.Domain.Site, Power: c.Domain.Power, Array: c.Domain.Array, Administrator: c.Domain.Administrator,
			HazardZone: c.HazardZone, Longitude: c.Longitude, Latitude: c.Latitude, PullBytesPerSecond: c.PullBytesPerSecond,
			ScrubEverySeconds: int64(c.ScrubEvery / time.Second), AuditEverySeconds: int64(c.AuditEvery / time.Second),
			DrillEverySeconds: int64(c.DrillEvery / time.Second), PublicUrl: &c.PublicURL, AutomaticVerification: &c.AutomaticVerification, UnitsViewOwn: &c.UnitsViewOwn,
			ImportFolders: &nodepb.AllowedFolders{Paths: c.Import.Folders},
		},
	}
	for _, r := range c.Notifications.Rules {
		x := &nodepb.AlarmRecipient{Name: r.Name, Mail: r.Mail, Severity: string(r.Severity), QuietHours: r.QuietHours, DigestAt: r.DigestAt, Language: r.Language}
		if u, err := url.Parse(r.Webhook); err == nil {
			x.Webhook = u.Host
		}
		v.Recipients = append(v.Recipients, x)
	}
	return v
}

// edit applies a change to the revision that the caller has seen, and gives saved the result.
func (s *Server) edit(ctx context.Context, revision string, change func(*file) error, saved func(*file)) (*nodepb.EditableSettings, error) {
	if err := call.RequireOwnCentre(ctx, s.Config.Centre); err != nil {
		return nil, err
	}
	return s.rewrite(revision, change, saved)
}

func (s *Server) rewrite(revision string, change func(*file) error, saved func(*file)) (*nodepb.EditableSettings, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := readFile(s.Config.File())
	switch {
	case err != nil:
		return nil, err
	case f.revision != revision:
		return nil, fmt.Errorf("the configuration has changed since it was shown: %w", rpc.ErrState)
	case !f.writable():
		return nil, fmt.Errorf("the node cannot replace %s, edit it on the server: %w", f.path, rpc.ErrState)
	}
	if err := change(f); err != nil {
		return nil, err
	}
	if err := f.save(); err != nil {
		return nil, fmt.Errorf("change %s: %w", f.path, err)
	}
	if f, err = readFile(f.path); err != nil {
		return nil, err
	}
	s.Config.Reload(f.config)
	saved(f)
	return view(f), nil
}

// Change implements [nodepb.SettingsServer].
func (s *Server) Change(ctx context.Context, req *nodepb.ChangeSettingsRequest) (*nodepb.EditableSettings, error) {
	v := req.GetValues()
	if v == nil {
		return nil, fmt.Errorf("no settings in the request: %w", rpc.ErrInvalid)
	}
	return s.edit(ctx, req.GetRevision(), func(f *file) error {
		old := view(f).GetValues()
		every := func(key string, old, seconds int64) error {
			return set(f, key, call.Seconds(old).String(), call.Seconds(seconds).String())
		}
		return errors.Join(
			set(f, "certificate_title", old.GetCertificateTitle(), v.GetCertificateTitle()),
			set(f, "public_url", old.GetPublicUrl(), *cmp.Or(v.PublicUrl, old.PublicUrl)),
			set(f, "automatic_verification", old.GetAutomaticVerification(), *cmp.Or(v.AutomaticVerification, old.AutomaticVerification)),
			set(f, "units_view_own", old.GetUnitsViewOwn(), *cmp.Or(v.UnitsViewOwn, old.UnitsViewOwn)),
			set(f, "failure_domain.site", old.GetSite(), v.GetSite()),
			set(f, "failure_domain.power", old.GetPower(), v.GetPower()),
			set(f, "failure_domain.array", old.GetArray(), v.GetArray()),
			set(f, "failure_domain.administrator", old.GetAdministrator(), v.GetAdministrator()),
			set(f, "hazard_zone", old.GetHazardZone(), v.GetHazardZone()),
			set(f, "longitude", old.GetLongitude(), v.GetLongitude()),
			set(f, "latitude", old.GetLatitude(), v.GetLatitude()),
			set(f, "pull_bytes_per_second", old.GetPullBytesPerSecond(), v.GetPullBytesPerSecond()),
			every("scrub_every", old.GetScrubEverySeconds(), v.GetScrubEverySeconds()),
			every("audit_every", old.GetAuditEverySeconds(), v.GetAuditEverySeconds()),
			every("drill_every", old.GetDrillEverySeconds(), v.GetDrillEverySeconds()),
			allowFolders(f, cmp.Or(v.ImportFolders, old.ImportFolders).GetPaths()),
		)
	}, func(f *file) {
		if req.GetRestart() && s.Config.NeedsRestart(f.config.Volumes) {
			s.Restart(f.config)
		}
	})
}

// allowFolders checks only the new ones: a NAS that is away must not block other changes.
func allowFolders(f *file, paths []string) error {
	if slices.Equal(paths, f.config.Import.Folders) {
		return nil
	}
	for _, path := range paths {
		if !slices.Contains(f.config.Import.Folders, path) && !readableDir(path) {
			return message.New("input.import_folder", "path", fmt.Sprintf("%.200s", path)).Wrap(rpc.ErrInvalid)
		}
	}
	return f.node("import.folders").Encode(paths)
}

func readableDir(path string) bool {
	dir, err := os.OpenRoot(path)
	return err == nil && dir.Close() == nil && filepath.IsAbs(path)
}

// AutoApproval implements [nodepb.SettingsServer].
func (s *Server) AutoApproval(ctx context.Context, _ *nodepb.AutoApprovalRequest) (*nodepb.AutoApprovalPolicy, error) {
	if err := call.RequireOwnCentre(ctx, s.Config.Centre); err != nil {
		return nil, err
	}
	keys, err := s.Keys()
	if err != nil {
		return nil, err
	}
	p, err := approval.Load(s.Config, keys...)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrState, err)
	}
	if p == nil {
		return &nodepb.AutoApprovalPolicy{}, nil
	}
	return &nodepb.AutoApprovalPolicy{Name: p.Name, Registrant: p.Registrant, Results: p.Results, ExceptBatch: p.ExceptBatch, UntilMillis: p.ValidUntil.UnixMilli()}, nil
}
