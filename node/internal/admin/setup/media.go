package setup

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/beijing"
)

// mediaProgress is the part of a set-up that recovers from an offline set.
type mediaProgress struct {
	offline.Reload

	KeysBack bool `json:"keys_back,omitempty"`
	GoOn     bool `json:"go_on,omitempty"` // staff have given up what is not back
}

// Used reports whether the centre comes from a set.
func (m mediaProgress) Used() bool { return m.Source.Number != "" }

// Waits reports whether staff have to supply media, or to go on without them.
func (m mediaProgress) Waits() bool {
	return m.KeysBack && len(m.Folders) == 0 && !m.GoOn && (!m.Whole || len(m.Newer) > 0)
}

// AsOf returns when the set was last written.
func (m mediaProgress) AsOf() string { return m.Source.Written.In(beijing.Zone).Format(time.DateTime) }

// Now returns this machine's time, which the registry will keep.
func (formPage) Now() string { return time.Now().In(beijing.Zone).Format(time.DateTime) }

func readFolders(values url.Values) (folders []string) {
	for line := range strings.Lines(textOf(values, "media")) {
		if line = strings.TrimSpace(line); line != "" {
			folders = append(folders, line)
		}
	}
	return folders
}

// identifyBySet takes the centre from the media and the shares.
func (p *plan) identifyBySet() (err error) {
	if p.Form.Invitation != "" {
		return &problem{Key: "problem.code_or_media"}
	}
	if !p.Form.AllLost {
		return &problem{Key: "problem.all_lost"}
	}

	if p.source, err = offline.FindSource(p.Form.Media, p.Form.shares); err != nil {
		return err
	}
	p.Code, p.Network = p.source.Centre, p.source.Network
	p.Media = offline.Reload{Source: p.source.Carrier, Folders: p.Form.Media}
	return nil
}

// replaceServer makes the data directory the member for a lost centre.
func (p plan) replaceServer(ctx context.Context, c config.Config) error {
	switch {
	case p.member(): // a stored plan has neither shares nor source
		return nil
	case p.source != nil:
		return p.source.Rebuild(ctx, c, time.Now(), p.Form.Today)
	default:
		return replacement.WithCode(ctx, c, p.Form.Invitation, p.Form.shares)
	}
}

// recoverFromSet takes the next step. The records are compared last, since that marks what is not back as lost.
func (s *Service) recoverFromSet(ctx context.Context, m mediaProgress) error {
	switch {
	case !m.KeysBack:
		return s.restoreKeys()
	case len(m.Folders) > 0:
		return s.c.Offline.Reload(ctx, m.Reload, func(r offline.Reload) error {
			return s.change(func(p *progress) { p.Media.Reload = r })
		})
	case m.Waits():
		return nil
	default:
		return s.recoverWith(ctx, nil)
	}
}

// restoreKeys uses the shares at once, so that their holders need not stay while discs are changed.
func (s *Service) restoreKeys() error {
	secret, err := s.c.Recovery.PresentedSecret()
	if errors.Is(err, identity.ErrTooFewShares) {
		return nil
	}
	if err != nil {
		return err
	}

	if err := s.c.Recovery.RestoreKeys(secret); err != nil {
		return err
	}
	if err := s.change(func(p *progress) { p.Media.KeysBack = true }); err != nil {
		return err
	}
	s.c.Recovery.ForgetShares()
	return nil
}

// supplyMedia takes further folders, or the decision to go on without.
func (s *Service) supplyMedia(w http.ResponseWriter, r *http.Request) {
	if parseForm(w, r) != nil {
		refuse(w, r)
		return
	}
	folders := readFolders(r.PostForm)
	goOn := len(folders) == 0 && r.PostForm.Get("go_on") != ""

	var err error
	if p := s.current(); goOn && p != nil && p.Media.Waits() {
		err = s.note("WITHOUT_MEDIA", s.c.Node.Centre)
	}
	if err == nil {
		err = s.change(func(p *progress) {
			if p.Media.Waits() { // another window may have been faster
				p.Media.Folders, p.Media.GoOn = folders, goOn
			}
		})
	}

	if err != nil {
		s.failure.Store(new(err.Error()))
		s.show(w, r, http.StatusInternalServerError, "status")
		return
	}
	http.Redirect(w, r, prefix, http.StatusSeeOther)
}
