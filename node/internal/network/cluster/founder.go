package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// CheckConfig returns what [Found] would refuse in a configuration, and writes nothing. A data directory that belongs to a network passes:
// its division is in that network's table.
func CheckConfig(cfg config.Config) error {
	switch info, err := os.Stat(cfg.DataDir); {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission): // it may be checked by another user, or on another machine
	case err != nil:
		return fmt.Errorf("data_dir: %w", err)
	case !info.IsDir():
		return fmt.Errorf("data_dir %s is no directory", cfg.DataDir)
	default:
		if err := cfg.MakeDataDir(); err != nil { // it exists, so this only checks its mode
			return err
		}
	}
	if _, err := os.Stat(datadir.NetworkPath(cfg)); err == nil {
		return nil
	}
	_, err := checkFounder(cfg)
	return err
}

// maxMemberText is the registry's limit for an address and a failure domain, in bytes.
const maxMemberText = 255

// checkFounder refuses a founder that the registry would refuse once its node runs, and returns the rows that enter its division.
func checkFounder(cfg config.Config) ([]*registrypb.Division, error) {
	for _, a := range [][2]string{{"peer", cfg.Peer.Advertise}, {"gossip", cfg.Gossip.Advertise}, {"web", cfg.Web.Advertise}} {
		if host, port, err := net.SplitHostPort(a[1]); err == nil && (host == "" || port == "") || len(a[1]) > maxMemberText {
			return nil, fmt.Errorf("%s.advertise %.80q: want host:port: %w", a[0], a[1], config.ErrInvalid)
		}
	}
	if d := cfg.Domain; max(len(d.Site), len(d.Power), len(d.Array), len(d.Administrator)) > maxMemberText {
		return nil, fmt.Errorf("failure_domain has a value of more than %d bytes: %w", maxMemberText, config.ErrInvalid)
	}
	rows, err := registry.FoundingDivisions(cfg.Centre, cfg.Division.Name, cfg.Division.Parent, cfg.Division.ParentName)
	if err != nil {
		return nil, fmt.Errorf("%w: %w (keys division.name, division.parent, division.parent_name)", message.New("about.centre", "centre", cfg.Centre), err)
	}
	return rows, nil
}
