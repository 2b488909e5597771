package settings

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/webcert"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Endpoints answers the calls of the Endpoints service.
type Endpoints struct {
	nodepb.UnimplementedEndpointsServer

	File          *Server
	Certificate   *webcert.Store
	Restart       func(config.Config)
	PeerAddresses func([]config.PeerAddress) // puts them in force
}

// Show implements [nodepb.EndpointsServer].
func (e Endpoints) Show(ctx context.Context, _ *nodepb.ShowEndpointsRequest) (*nodepb.EndpointSettings, error) {
	if err := call.RequireOwnCentre(ctx, e.File.Config.Centre); err != nil {
		return nil, err
	}
	f, err := readFile(e.File.Config.File())
	if err != nil {
		return nil, err
	}
	c := f.config
	v := &nodepb.EndpointSettings{
		Revision: f.revision, Writable: f.writable(), TrustedProxies: c.TrustedProxies,
		PeerAddress: c.Peer.Advertise, GossipAddress: c.Gossip.Advertise, WebAddress: c.Web.Advertise,
	}
	for _, p := range c.PeerAddresses {
		v.Peers = append(v.Peers, &nodepb.LocalPeerAddress{Centre: p.Centre, Address: p.Address})
	}
	if current := e.Certificate.Current(); current != nil {
		leaf := current.Leaf
		v.Certificate = &nodepb.WebCertificate{
			Names: webcert.Names(leaf), Issuer: leaf.Issuer.CommonName, UntilMillis: leaf.NotAfter.UnixMilli(), Sha256: fmt.Sprintf("%x", sha256.Sum256(leaf.Raw)),
			SelfSigned: webcert.SelfSigned(leaf), NamesHost: leaf.VerifyHostname(config.HostOf(c.Web.Advertise)) == nil,
		}
	}
	return v, nil
}

func (e Endpoints) edit(ctx context.Context, revision string, change func(*file) error, saved func(*file)) (*nodepb.EndpointSettings, error) {
	if _, err := e.File.edit(ctx, revision, change, saved); err != nil {
		return nil, err
	}
	return e.Show(ctx, nil)
}

func checkAddress(address string) error {
	if !config.ValidAddress(address) {
		return message.New("address.invalid", "address", clip.Bytes(address, 80)).Wrap(rpc.ErrInvalid)
	}
	return nil
}

// Change implements [nodepb.EndpointsServer]. A gossip or web address on another host than the peer port's, such as a gateway's, stays.
func (e Endpoints) Change(ctx context.Context, req *nodepb.ChangeEndpointsRequest) (*nodepb.EndpointSettings, error) {
	return e.edit(ctx, req.GetRevision(), func(f *file) error {
		c := f.config
		moved := func(old config.Endpoint) string {
			if config.HostOf(old.Advertise) != config.HostOf(c.Peer.Advertise) && config.ValidAddress(old.Advertise) {
				return old.Advertise
			}
			return withHost(old.Advertise, req.GetHost())
		}
		if err := f.advertise("peer", c.Peer, moved(c.Peer)); err != nil {
			return err
		}
		if err := f.advertise("gossip", c.Gossip, moved(c.Gossip)); err != nil {
			return err
		}
		return f.advertise("web", c.Web, cmp.Or(req.GetWebAddress(), moved(c.Web)))
	}, func(f *file) { e.Restart(f.config) })
}

func withHost(address, host string) string {
	_, port, _ := net.SplitHostPort(address) // the configuration is valid
	return net.JoinHostPort(host, port)
}

// advertise gives a port another address. If it listened at one of the machine's, it then listens at all, so that a wrong
// address can be corrected.
func (f *file) advertise(key string, old config.Endpoint, address string) error {
	listen, host := old.Listen, config.HostOf(old.Listen)
	behindGateway := config.LocalOnly(listen) && !config.LocalOnly(old.Advertise) // or it listens everywhere already
	if next := config.HostOf(address); !behindGateway && next != host && next != config.HostOf(old.Advertise) && !config.LocalOnly(address) {
		listen = withHost(listen, "0.0.0.0")
	}
	if err := checkAddress(address); err != nil {
		return err
	}
	if err := set(f, key+".listen", old.Listen, listen); err != nil {
		return err
	}
	return set(f, key+".advertise", old.Advertise, address)
}

// SetPeerAddress implements [nodepb.EndpointsServer].
func (e Endpoints) SetPeerAddress(ctx context.Context, req *nodepb.SetPeerAddressRequest) (*nodepb.EndpointSettings, error) {
	p := config.PeerAddress{Centre: req.GetPeer().GetCentre(), Address: req.GetPeer().GetAddress()}
	return e.edit(ctx, req.GetRevision(), func(f *file) error {
		all := slices.DeleteFunc(f.config.PeerAddresses, func(o config.PeerAddress) bool { return o.Centre == p.Centre })
		if p.Address == "" {
			return f.node("peer_addresses").Encode(all)
		}
		if err := checkAddress(p.Address); err != nil {
			return err
		}
		return f.node("peer_addresses").Encode(append(all, p))
	}, func(f *file) { e.PeerAddresses(f.config.PeerAddresses) })
}

// installedCertificate, in the data directory, has the chain and the key. As one file, a power cut cannot separate them.
const installedCertificate = "web-installed.pem"

// InstallCertificate implements [nodepb.EndpointsServer].
func (e Endpoints) InstallCertificate(ctx context.Context, req *nodepb.InstallCertificateRequest) (*nodepb.EndpointSettings, error) {
	var unused error
	v, err := e.edit(ctx, req.GetRevision(), func(f *file) error {
		upload := webcert.Upload{Certificate: req.GetCertificate(), Key: req.GetKey(), Password: req.GetPassword()}
		bundle, problem := upload.Bundle(config.HostOf(f.config.Web.Advertise), time.Now())
		if problem != nil {
			return problem.Wrap(rpc.ErrInvalid)
		}
		path := e.File.Config.Path(installedCertificate)
		err := datadir.WriteFile(path, bundle)
		if filepath.Dir(path) == filepath.Dir(f.path) {
			path = installedCertificate // so that the directory can be moved
		}
		return errors.Join(err, set(f, "web_certificate", "", path), set(f, "web_key", "", path))
	}, func(f *file) { unused = e.Certificate.Use(f.config.WebCertificate, f.config.WebKey) })
	return v, cmp.Or(err, unused)
}
