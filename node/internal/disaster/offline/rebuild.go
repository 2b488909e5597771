package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"

	"dengbei/node/config"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication/carrier"
)

// systemFile is where the last medium of a run has the system backup.
const systemFile = "data/" + carrier.System + "system.tar.gz.age"

// Source is the medium from whose system backup a centre comes back.
type Source struct {
	carrier.Loaded
	Network string

	shares  replacement.Shares
	bundles [][]byte // of all media at hand: a later one opens the earlier media too
}

// FindSource returns the newest medium with a system backup in some folders, of the centre whose shares are given.
func FindSource(folders []string, shares replacement.Shares) (*Source, error) {
	media, network, err := mediaFor(folders, shares)
	if err != nil {
		return nil, err
	}

	s := &Source{Network: network, shares: shares}
	for _, l := range media {
		o, err := carrier.Open(l.Dir())
		if err != nil {
			return nil, errUnreadable(l, err)
		}
		held, _ := o.Held() // either this or the file may be damaged
		if _, err := os.Lstat(filepath.Join(l.Dir(), systemFile)); err == nil || held.System > 0 {
			s.Loaded = l
		}
		s.bundles = append(s.bundles, o.Extras().Escrow)
		if err := o.Close(); err != nil {
			return nil, err
		}
	}

	// An older backup would drop the records of the later run, so people have to choose that.
	if newest := media[len(media)-1]; newest.Dir() != s.Dir() {
		return nil, message.New("loss.set_no_system", "carrier", newest.Number).Wrap(rpc.ErrInvalid)
	}
	return s, nil
}

// mediaFor returns the encrypted media of one centre, oldest first, and its network's name.
func mediaFor(folders []string, shares replacement.Shares) (media []carrier.Loaded, network string, _ error) {
	if len(folders) == 0 {
		return nil, "", fmt.Errorf("no folder is given: %w", rpc.ErrInvalid)
	}
	for _, folder := range folders {
		if len(encryptedIn(folder)) == 0 {
			return nil, "", message.New("loss.set_no_media", "path", folder).Wrap(rpc.ErrInvalid)
		}
	}

	all := encryptedIn(folders...)
	if !slices.ContainsFunc(all, func(l carrier.Loaded) bool { return l.Kind == carrier.Encrypted }) {
		return nil, "", message.New("loss.set_no_system", "carrier", all[len(all)-1].Number).Wrap(rpc.ErrInvalid)
	}
	for _, l := range all {
		i := slices.IndexFunc(shares, func(f escrow.File) bool { return f.Share(false) != nil && f.Share(false).Code == l.Centre })
		if i < 0 || isPartOf(l, all) {
			continue
		}
		if len(media) > 0 && media[0].Centre != l.Centre {
			return nil, "", message.New("loss.set_several").Wrap(rpc.ErrInvalid)
		}
		media, network = append(media, l), shares[i].Share(false).Network
	}

	if len(media) == 0 {
		return nil, "", message.New("loss.no_shares", "centre", all[0].Centre).Wrap(rpc.ErrInvalid)
	}
	return media, network, nil
}

// encryptedIn returns the finished media, parts and plain carriers in some folders, oldest first.
func encryptedIn(folders ...string) []carrier.Loaded {
	all := slices.DeleteFunc(carrier.FindLoaded(folders...), func(l carrier.Loaded) bool {
		return l.Kind == carrier.Readable || strings.Contains(l.Dir(), workPrefix) || !filepath.IsAbs(l.Dir())
	})
	slices.SortStableFunc(all, func(a, b carrier.Loaded) int { return byAge(a.Carrier, b.Carrier) })
	return all
}

func byAge(a, b carrier.Carrier) int {
	return cmp.Or(a.Written.Compare(b.Written), strings.Compare(a.Number, b.Number))
}

func isPartOf(l carrier.Loaded, media []carrier.Loaded) bool {
	return slices.ContainsFunc(media, func(m carrier.Loaded) bool { return m.Dir() == filepath.Dir(l.Dir()) })
}

func errUnreadable(l carrier.Loaded, cause error) error {
	// A path error of the medium must not read as one of the data directory.
	return message.New("loss.set_unreadable", "carrier", l.Number).Wrap(errors.New(cause.Error()))
}

// Rebuild makes an empty data directory the only member of the source's network. It may be repeated after an interruption.
// today is the date that people have given, if any.
func (s *Source) Rebuild(ctx context.Context, cfg config.Config, now time.Time, today string) (err error) {
	keys, err := s.keys()
	if err != nil {
		return err
	}
	m, err := replacement.Begin(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, m.Close()) }()

	if err := s.loadRegistry(ctx, m, keys); err != nil {
		return err
	}
	if now.Before(s.Written) && today == "" { // the registry's time is no measure, since it may be ahead
		return message.New("loss.set_clock", "text", s.Written.In(beijing.Zone).Format(time.DateTime)).Wrap(rpc.ErrState)
	}
	if err := replacement.CheckDate(s.Written, now, today); err != nil {
		return err
	}
	if err := m.CheckAllSilent(ctx); err != nil {
		return err
	}

	caDir, err := m.OpenCA(s.shares)
	if err != nil {
		return err
	}
	return m.LeadAlone(caDir, keys.Sealing, replacement.Terms{Reason: "凭离线备份恢复 recovered from offline medium " + s.Number})
}

func (s *Source) keys() (escrow.Bundle, error) {
	secrets, err := s.shares.CentreSecrets(s.Network, s.Centre)
	if err != nil {
		return escrow.Bundle{}, err
	}
	keys, err := escrow.OpenAll(s.bundles, secrets...)
	if err != nil {
		return keys, s.errOtherShares()
	}
	return keys, nil
}

func (s *Source) errOtherShares() error {
	return message.New("loss.set_other_shares", "carrier", s.Number).Wrap(rpc.ErrInvalid)
}

func (s *Source) loadRegistry(ctx context.Context, m *replacement.Machine, keys escrow.Bundle) error {
	dir := m.Scratch("system")
	err := keys.Unpack(filepath.Join(s.Dir(), systemFile), dir)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return s.errOtherShares()
	}
	if e, ok := errors.AsType[*fs.PathError](err); ok && strings.HasPrefix(e.Path, dir) { // this machine's disk
		return err
	}
	if err != nil {
		return errUnreadable(s.Loaded, err)
	}

	dir = filepath.Join(dir, "registry")
	d, err := snapshot.Read(dir)
	if err == nil {
		err = m.Load(ctx, dir, d)
	}
	if errors.Is(err, snapshot.ErrRefused) {
		return errUnreadable(s.Loaded, err)
	}
	return err
}
