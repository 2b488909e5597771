package setup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/officer/account"
)

const (
	configName = "node.yaml"
	planName   = "setup-plan.json"
)

// plan is a form that has passed its checks. It is stored before anything is made of it, and removed once the configuration is written.
type plan struct {
	Form form `json:"form"`

	Code      string          `json:"code"`
	Division  config.Division `json:"division,omitzero"`
	Network   string          `json:"network"`
	DataDir   string          `json:"data_dir"`
	Bind      string          `json:"bind"` // host on which the ports listen
	Ports     ports           `json:"ports"`
	Longitude float64         `json:"longitude"`
	Latitude  float64         `json:"latitude"`

	Media  offline.Reload  `json:"media,omitzero"`
	source *offline.Source // of a recovery from a set; it has the shares, and is never stored
}

type ports struct {
	Peer   int `json:"peer"`
	Gossip int `json:"gossip"`
	Web    int `json:"web"`
}

func planFile(dir string) durable.JSONFile[plan] {
	return durable.JSONFile[plan]{Path: filepath.Join(dir, planName), Indent: " ", Checksum: true}
}

// configFile is the part of [config.Config] that set-up writes.
type configFile struct {
	DataDir        string          `yaml:"data_dir"`
	Centre         string          `yaml:"centre"`
	Division       config.Division `yaml:"division,omitempty"`
	AuthorityName  string          `yaml:"authority_name"`
	PublicURL      string          `yaml:"public_url,omitempty"`
	Peer           config.Endpoint `yaml:"peer"`
	Gossip         config.Endpoint `yaml:"gossip"`
	Web            config.Endpoint `yaml:"web"`
	WebCertificate string          `yaml:"web_certificate"`
	WebKey         string          `yaml:"web_key"`
	Longitude      float64         `yaml:"longitude"`
	Latitude       float64         `yaml:"latitude"`
}

func (p plan) endpoint(port int) config.Endpoint {
	return config.Endpoint{Listen: net.JoinHostPort(p.Bind, strconv.Itoa(port)), Advertise: net.JoinHostPort(p.Form.Host, strconv.Itoa(port))}
}

// config returns what founding and enrolling need of the configuration.
func (p plan) config() config.Config {
	c := config.Default()
	c.DataDir, c.Centre, c.Longitude, c.Latitude = p.DataDir, p.Code, p.Longitude, p.Latitude
	c.Division, c.AuthorityName = p.Division, p.Form.Authority
	c.Peer, c.Gossip, c.Web = p.endpoint(p.Ports.Peer), p.endpoint(p.Ports.Gossip), p.endpoint(p.Ports.Web)
	return c
}

// member reports whether founding or enrolling has succeeded, after which the plan cannot change.
func (p plan) member() bool {
	_, err := os.Stat(datadir.NetworkPath(p.config()))
	return !errors.Is(err, fs.ErrNotExist)
}

// carryOut may be repeated after a crash at any point. The configuration file comes last: with it, set-up belongs to the node.
func (p plan) carryOut(ctx context.Context, dir string) error {
	c := p.config()
	if err := makeDataDir(c.DataDir); err != nil {
		return err
	}
	err := replacement.Discard(c) // no other way may start on the log of an interrupted recovery
	if err != nil {
		return err
	}
	switch p.Form.Way {
	case wayFound:
		_, err = cluster.Found(c, cluster.FoundOptions{Name: p.Network})
	case wayRecover:
		err = p.replaceServer(ctx, c)
	default:
		_, err = cluster.Enrol(ctx, c, p.Form.Invitation, true)
	}
	if err != nil && !errors.Is(err, datadir.ErrEnrolled) {
		return err
	}
	if err := removeInitialCredentials(c); err != nil {
		return err
	}
	begun := progress{Archive: p.Form.Archive}
	begun.Media.Reload = p.Media
	begun.staff(p.Form)
	if err := progressFile(c).Save(begun); err != nil {
		return err
	}
	if c.DataDir == dir {
		c.DataDir = "." // so that the directory can be moved
	}
	text, err := yaml.Marshal(configFile{
		DataDir: c.DataDir, Centre: c.Centre, Peer: c.Peer, Gossip: c.Gossip, Web: c.Web, WebCertificate: webCertificate, WebKey: webKey,
		Division: c.Division, AuthorityName: c.AuthorityName, Longitude: c.Longitude, Latitude: c.Latitude, PublicURL: p.Form.PublicURL,
	})
	if err != nil {
		return err
	}
	const heading = "# Written by the set-up pages. `dengbei config doc` explains every key.\n"
	return durable.WriteFile(filepath.Join(dir, configName), append([]byte(heading), text...), 0o600, true)
}

// makeDataDir makes a directory that was empty private, and its name durable.
func makeDataDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return err
	}
	if err := durable.SyncExportDir(filepath.Dir(dir)); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// removeInitialCredentials removes those that founding and enrolling make for the initial accounts, which this centre will not have.
func removeInitialCredentials(c config.Config) error {
	dir := datadir.CredentialsDir(c)
	for _, role := range account.First() {
		for _, suffix := range []string{".crt", ".key"} {
			if err := os.Remove(filepath.Join(dir, string(role)+suffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return durable.SyncDir(dir)
}

// discard removes the keys of an attempt that made no member, unless the next attempt needs them: an invitation whose reply was lost works
// again only with the same keys.
func (p plan) discard(next plan) error {
	if p.member() {
		return fmt.Errorf("%s: %w", p.DataDir, datadir.ErrEnrolled)
	}
	if p.DataDir == next.DataDir && p.Code == next.Code && p.Network == next.Network && p.Form.Way != wayFound && next.Form.Way != wayFound {
		return nil
	}
	c := p.config()
	if err := replacement.Discard(c); err != nil {
		return err
	}
	for _, path := range []string{datadir.CA.Path(c), c.Path("keys"), datadir.CredentialsDir(c), cluster.GossipKeyPath(c), cluster.FoundingPath(c)} {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	return nil
}

// validNetwork reports whether credentials can carry a network's name.
func validNetwork(name, code string) bool {
	return identity.Subject{Network: name, Code: code, Serial: 1, Roles: []identity.Role{identity.Centre}}.Validate() == nil
}
