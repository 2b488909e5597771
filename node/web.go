package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	xtlog "golang.org/x/mod/sumdb/tlog"

	"dengbei/node/client/gateway"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/internal/host/forwarded"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// webHandler serves what anybody may see: whether the node is well, and the public log (C2SP tlog-tiles). A leaf says
// nothing about content. Whoever has a certificate can have it verified. Console, JSON API and restic's REST protocol go by the table of rights.
func (n *Node) webHandler() http.Handler {
	// These copy the request, so they go below the multiplexer: the audit log reads its pattern from the original.
	pages := func(h http.Handler) http.Handler {
		return console.WithFontDirs(console.WithCentreName(h, n.centreName), n.services.Renderer.FontDirs())
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", n.serveHealth)
	mux.HandleFunc("GET /metrics", n.serveMetrics)
	mux.HandleFunc("GET /log/checkpoint", n.serveCheckpoint)
	mux.HandleFunc("GET /log/tile/", n.serveTile)
	mux.HandleFunc("GET /log/witnessed", n.serveWitnessed)
	if n.services.Checkpoint.Witness != nil {
		mux.Handle("GET /witness/{$}", n.services.Checkpoint.Witness)
		mux.Handle("POST /witness/add-checkpoint", n.services.Checkpoint.Witness)
	}
	mux.HandleFunc("GET /verify", n.papers.ServeForm)
	mux.HandleFunc("POST /verify", n.papers.Behind(n.readyForPublic))
	mux.Handle("/console/", http.StripPrefix("/console", pages(console.Door(n.dialInside, "/console/"))))
	mux.Handle("/setup/", n.services.Setup.Pages())
	mux.Handle(gateway.Prefix, gateway.New(n.dialInside))
	mux.Handle(console.UnitPrefix, pages(console.ForUnits(n.dialWithoutCredential)))
	mux.Handle("/restic/{repository}/", &resticDoor{n: n})
	mux.Handle("GET /{$}", http.RedirectHandler("/console/", http.StatusSeeOther))
	return guarded(mux)
}

// guarded gives every answer the headers that keep a browser from being turned against its user. Pages widen the policy by what they need.
func guarded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
		h.Set("Strict-Transport-Security", "max-age=31536000")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "same-origin")
		if r.Header.Get("Content-Encoding") != "" {
			http.Error(w, "send it uncompressed", http.StatusUnsupportedMediaType)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// webCaller returns whose credential has come with a request, if that of a person has: a centre has the peer port.
func webCaller(r *http.Request) (identity.Peer, error) {
	caller, err := identity.PeerOf(*r.TLS)
	if caller.Subject.Account == "" || time.Now().After(r.TLS.PeerCertificates[0].NotAfter) {
		return identity.Peer{}, err
	}
	return caller, nil
}

// dialInside returns a client of this node for whoever has sent a request to the web port.
func (n *Node) dialInside(r *http.Request, secret string) (*rpc.Client, error) {
	caller, err := webCaller(r)
	if err != nil {
		return nil, err
	}
	c, err := n.inside.DialFrom(caller, forwarded.AddrOf(r), secret, func() { admitted(r) })
	if err == nil {
		c.Subject = caller.Subject
	}
	return c, err
}

// dialWithoutCredential ignores a credential in the browser's store, which may be an officer's.
func (n *Node) dialWithoutCredential(r *http.Request, secret string) (*rpc.Client, error) {
	return n.inside.DialFrom(identity.Peer{}, forwarded.AddrOf(r), secret, func() { admitted(r) })
}

func (n *Node) serveHealth(w http.ResponseWriter, r *http.Request) {
	quorum := n.services.Cluster.HasQuorum()
	w.Header().Set("Content-Type", "application/json")
	if !quorum {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	// The client may be gone; there is nobody to tell.
	_ = json.NewEncoder(w).Encode(map[string]any{
		"centre": n.serverID, "quorum": quorum, "log_size": n.ledger.State().Size(),
	})
}

func (n *Node) serveCheckpoint(w http.ResponseWriter, r *http.Request) {
	cp, err := n.ledger.State().LatestCheckpoint()
	if errors.Is(err, registry.ErrNotFound) {
		http.Error(w, "no checkpoint published yet", http.StatusNotFound)
		return
	}
	if err != nil {
		n.log.Error("serve checkpoint", "err", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(cp.GetNote())
}

// serveWitnessed answers the newest published checkpoint with all cosignatures that this node knows of.
func (n *Node) serveWitnessed(w http.ResponseWriter, _ *http.Request) {
	signed, err := n.services.Checkpoint.Witnesses.Newest()
	if err != nil {
		n.log.Error("serve witnessed checkpoint", "err", err)
		http.Error(w, "internal error", http.StatusInternalServerError)
		return
	}
	if signed == nil {
		http.Error(w, "no checkpoint with more cosignatures than it carries by itself", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(signed)
}

// serveTile answers hash tiles and entry bundles of the published log.
func (n *Node) serveTile(w http.ResponseWriter, r *http.Request) {
	state := n.ledger.State()
	cp, err := state.LatestCheckpoint()
	if err != nil {
		http.NotFound(w, r)
		return
	}
	tile, err := parseTilePath(strings.TrimPrefix(r.URL.Path, "/log/"))
	if err != nil {
		http.Error(w, "malformed tile path", http.StatusBadRequest)
		return
	}
	var data []byte
	if tile.L < 0 {
		data, err = state.EntryBundle(cp.GetSize(), uint64(tile.N), tile.W)
	} else {
		data, err = state.TileData(cp.GetSize(), tile)
	}
	if err != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	_, _ = w.Write(data)
}

// parseTilePath reads "tile/<L>/<N>[.p/<W>]" and "tile/entries/<N>[.p/<W>]" (C2SP tlog-tiles).
func parseTilePath(path string) (xtlog.Tile, error) {
	rest, ok := strings.CutPrefix(path, "tile/")
	if !ok {
		return xtlog.Tile{}, errors.New("want tile/")
	}
	if data, ok := strings.CutPrefix(rest, "entries/"); ok {
		rest = "data/" + data
	}
	// x/mod knows the same paths with the tile height in front.
	return xtlog.ParseTilePath("tile/8/" + rest)
}

// maxWebConns bounds the connections of strangers, and those of people who are known: what they take must not be missing where Raft needs it.
const maxWebConns = 512

// admittedKey has, in the context of a request, the func() that takes its connection from among those of strangers.
type admittedKey struct{}

func admitted(r *http.Request) {
	if tell, ok := r.Context().Value(admittedKey{}).(func()); ok {
		tell()
	}
}

func (n *Node) webServer() (*http.Server, net.Listener, error) {
	conf := identity.WebTLS(n.cred, n.trust)
	if err := n.webCertificate.Use(n.cfg.WebCertificate, n.cfg.WebKey); err != nil {
		return nil, nil, err
	}
	conf.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		return cmp.Or(n.webCertificate.Current(), &n.cred.Load().Cert), nil
	}
	l := n.webListener
	if l == nil {
		var err error
		if l, err = forwarded.Listen(n.cfg, "web", n.cfg.Web.Listen, n.log); err != nil {
			return nil, nil, err
		}
	}
	var protocols http.Protocols
	protocols.SetHTTP1(true) // alone: with one request on a connection, what bounds connections bounds everything
	known := identity.NewLobby(maxWebConns)
	return &http.Server{
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			seat := c.(*tls.Conn).NetConn().(*identity.Seat)
			return context.WithValue(forwarded.WithAddr(ctx, c.RemoteAddr()), admittedKey{}, func() { seat.Move(known) })
		},
		Handler:           forwarded.Proxies(n.cfg.Proxies()).Handler(weburl.Handler(n.oversight.Web(n.webHandler()))),
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      30 * time.Second,
		IdleTimeout:       30 * time.Second,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
		Protocols:         &protocols,
		TLSConfig:         conf,
	}, identity.NewLobby(maxWebConns).Listener(l), nil
}
