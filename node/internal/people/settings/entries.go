package settings

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"dengbei/node/internal/host/call"
	"dengbei/node/rpc"
)

// Kind says where an [Entry] stands in the file.
type Kind string

// The kinds of entries.
const (
	Setting   Kind = "setting"
	Mail      Kind = "mail"
	Recipient Kind = "recipient"
	Volume    Kind = "volume"
)

// Entry is a part of the configuration file that can be carried to another machine.
type Entry struct {
	Kind   Kind     `json:"kind"`
	Name   string   `json:"name"`
	Value  string   `json:"value,omitempty"`  // YAML
	Manual bool     `json:"manual,omitempty"` // a secret was cut out, so that the value does not work
	Files  []string `json:"files,omitempty"`  // that the value names
}

var (
	machineKeys = []string{"data_dir", "centre", "division", "peer", "gossip", "web", "web_certificate", "web_key", "proxy", "timing",
		"peer_addresses", "trusted_proxies", "proxy_protocol"}
	placeKeys = []string{"longitude", "latitude", "failure_domain", "hazard_zone"}
	fileKeys  = []string{"coverage_targets", "roots", "scheme", "metadata_scheme", "columns", "signature_roots", "font_dir", "path", "credentials_file", "ca_file",
		"certificate_file", "key_file"}
)

// Replaces reports whether e is worth proposing in the place of the entry of the same name. A new machine knows best where it stands, and
// which volumes and recipients it was given.
func (e Entry) Replaces(present Entry) bool {
	placeGiven := slices.Contains(placeKeys, e.Name) && present.Value != "0"
	return e.Kind == Setting && e.Value != present.Value && !placeGiven
}

// Entries returns what the file says now, without comments, secrets and the keys that describe the machine.
func (s *Server) Entries() (all []Entry, _ error) {
	if s.Config.File() == "" {
		return nil, nil
	}
	f, err := readFile(s.Config.File())
	if err != nil {
		return nil, err
	}
	add := func(kind Kind, name string, value *yaml.Node) {
		e := Entry{Kind: kind, Name: name}
		text, failed := yaml.Marshal(e.redact(name, value))
		e.Value = strings.TrimSpace(string(text))
		all, err = append(all, e), errors.Join(err, failed)
	}
	addEach := func(kind Kind, list *yaml.Node) {
		for _, n := range resolved(list).Content {
			add(kind, child(resolved(n), "name").Value, n)
		}
	}
	for documents := yaml.NewDecoder(strings.NewReader(f.text)); ; {
		var doc yaml.Node
		if end := documents.Decode(&doc); errors.Is(end, io.EOF) {
			return all, err
		} else if end != nil {
			return nil, end
		}
		for pair := range slices.Chunk(doc.Content[0].Content, 2) {
			switch key, value := pair[0].Value, resolved(pair[1]); {
			case key == "volumes":
				addEach(Volume, value)
			case key == "notifications":
				if smtp := child(value, "smtp"); len(smtp.Content) > 0 {
					add(Mail, "smtp", smtp)
				}
				addEach(Recipient, child(value, "rules"))
			case !slices.Contains(machineKeys, key):
				add(Setting, key, value)
			}
		}
	}
}

func resolved(n *yaml.Node) *yaml.Node { return cmp.Or(n.Alias, n) }

// redact copies the value of a key without its secrets, and notes in e what it depends on.
func (e *Entry) redact(key string, n *yaml.Node) *yaml.Node {
	n = resolved(n)
	out := &yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: n.Value, Style: yaml.FlowStyle}
	switch {
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			if name := pair[0].Value; name != "user" && name != "password_file" && name != "secret_file" {
				out.Content = append(out.Content, e.redact("", pair[0]), e.redact(name, pair[1]))
			}
		}
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			out.Content = append(out.Content, e.redact(key, item))
		}
	case n.Value == "" || n.Tag == "!!null":
	case slices.Contains(fileKeys, key):
		e.Files = append(e.Files, n.Value)
	case key == "webhook" || strings.Contains(n.Value, "://") && strings.ContainsAny(n.Value, "@?#"):
		out.Value, e.Manual = "", true
		if u, err := url.Parse(n.Value); err == nil {
			out.Value = u.Host
		}
	}
	return out
}

// MissingFile returns a file that an entry names and this machine lacks, or "". The node might not start without it.
func (s *Server) MissingFile(e Entry) string {
	for _, path := range e.Files {
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(s.Config.File()), path)
		}
		if _, err := os.Stat(path); err != nil {
			return path
		}
	}
	return ""
}

// Put writes entries into the file, all or none. Notifications take effect at once, settings at the next start.
func (s *Server) Put(ctx context.Context, entries []Entry) error {
	if err := call.RequireOwnCentre(ctx, s.Config.Centre); err != nil {
		return err
	}
	return s.PutOwn(entries)
}

// PutOwn is [Server.Put] for what the node does by itself, so there is no caller to check.
func (s *Server) PutOwn(entries []Entry) error {
	if len(entries) == 0 {
		return nil
	}
	seen, err := readFile(s.Config.File())
	if err != nil {
		return err
	}
	_, err = s.rewrite(seen.revision, func(f *file) error {
		for _, e := range entries {
			var doc yaml.Node
			if yaml.Unmarshal([]byte(cmp.Or(e.Value, "null")), &doc) != nil || len(doc.Content) != 1 {
				return fmt.Errorf("value of %s: %w", e.Name, rpc.ErrInvalid)
			}
			at := f.node(map[Kind]string{Setting: e.Name, Mail: "notifications.smtp", Recipient: "notifications.rules", Volume: "volumes"}[e.Kind])
			if e.Kind == Recipient || e.Kind == Volume {
				*at = yaml.Node{Kind: yaml.SequenceNode, Content: append(at.Content, doc.Content[0])}
			} else {
				*at = *doc.Content[0]
			}
		}
		return nil
	}, func(f *file) { s.Notify(f.config.Notifications) })
	return err
}

// PutPlace writes where the centre is, and puts it in force. The node does this for itself, so there is no caller to check.
func (s *Server) PutPlace(longitude, latitude float64, hazardZone string) error {
	seen, err := readFile(s.Config.File())
	if err != nil {
		return err
	}
	_, err = s.rewrite(seen.revision, func(f *file) error {
		return errors.Join(
			set(f, "longitude", f.config.Longitude, longitude),
			set(f, "latitude", f.config.Latitude, latitude),
			set(f, "hazard_zone", f.config.HazardZone, hazardZone),
		)
	}, func(*file) {})
	return err
}
