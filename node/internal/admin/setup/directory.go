package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadisk"
)

var (
	// ErrDirectory is returned for a directory that is neither empty nor a centre's.
	ErrDirectory = errors.New("name an empty directory with --dir, or the centre's configuration with --config")
	// ErrNotUnderWay is returned when a token is asked for and no set-up needs one.
	ErrNotUnderWay = errors.New("no set-up is under way here: it is finished, or `dengbei start` has not run in this directory")
)

// Access is how a browser gets into the set-up pages.
type Access struct {
	URL         string    // with the token
	Until       time.Time // when the token expires
	Fingerprint string    // SHA-256 of the pages' certificate, hex
}

func issue(dir, address string, keepSession bool) (Access, error) {
	url, until, err := newGate(dir).issue(address, keepSession)
	if err != nil {
		return Access{}, fmt.Errorf("set-up token: %w", err)
	}
	return Access{URL: url, Until: until, Fingerprint: fingerprint(dir)}, nil
}

// NewToken replaces the token of the set-up in dir, and shuts out the browser that used the last one.
func NewToken(dir string) (Access, error) {
	underWay := true
	if c, err := config.Load(filepath.Join(dir, configName)); err == nil {
		underWay = UnderWay(c)
	}
	address := newGate(dir).read().Address
	if address == "" || !underWay {
		return Access{}, cmp.Or(datadisk.CheckNew(dir), fmt.Errorf("%s: %w", dir, ErrNotUnderWay))
	}
	return issue(dir, address, false)
}

// UnderWay reports whether a centre's recovery sheet is still to be confirmed.
func UnderWay(c config.Config) bool {
	_, err := os.Stat(progressFile(c).Path)
	return err == nil
}

// Resume issues a token for a set-up that a restart has interrupted. The browser that was in stays in.
func Resume(c config.Config, listen string) (Access, error) {
	return issue(filepath.Dir(c.File()), browserAddress(listen), true)
}

// FindConfig returns the configuration file of a centre: own if that names a centre, else the one that set-up has written into dir. It
// returns nothing if there is neither, and an error if the disk of dir is not mounted.
func FindConfig(dir, own string) (string, error) {
	if own != "" {
		if blank, err := isBlank(own); err != nil || !blank {
			return own, err
		}
	}
	file := filepath.Join(dir, configName)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return "", datadisk.CheckMounted(dir)
	} else if err != nil {
		return "", cmp.Or(datadisk.CheckMounted(dir), err)
	}
	return file, removePlan(dir) // a crash may have left it, with the invitation
}

// Remember notes where a centre that was started in dir has its files, so that a later start takes no bare mount point for a new server.
func Remember(dir string, c config.Config) error {
	err := datadisk.Remember(c.DataDir, c.Centre)
	if err == nil && filepath.Dir(c.File()) == dir {
		err = datadisk.Remember(dir, c.Centre)
	}
	return err
}

// isBlank reports whether a configuration file is missing or names no centre, as the one that a package installs.
func isBlank(file string) (bool, error) {
	if _, err := config.Load(file); !errors.Is(err, config.ErrInvalid) {
		if errors.Is(err, fs.ErrNotExist) {
			return true, datadisk.CheckMounted(filepath.Dir(file))
		}
		return false, nil // loading it again reports any other error
	}
	text, err := os.ReadFile(file)
	var keys map[string]yaml.Node
	if err != nil || yaml.Unmarshal(text, &keys) != nil {
		return false, err
	}
	_, named := keys["centre"]
	return !named, nil
}

// browserAddress puts an address of this machine in the place of one that stands for all.
func browserAddress(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	if err != nil || !net.ParseIP(host).IsUnspecified() {
		return listen
	}
	addresses, _ := net.InterfaceAddrs() // without any, loopback is left
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			return net.JoinHostPort(n.IP.String(), port)
		}
	}
	return net.JoinHostPort("127.0.0.1", port)
}
