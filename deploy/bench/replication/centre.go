package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/replication"
	"dengbei/replication/replicationpb"
)

const (
	networkName = "bench"
	ownerCode   = "330102"
	holderCode  = 330201 // of the first holder; the one before it only asks
)

// authority makes the credentials of the centres.
type authority struct {
	dir string
	ca  *identity.CA
}

func newAuthority(dir string) (*authority, error) {
	ca, err := identity.CreateCA(networkName)
	if err != nil {
		return nil, err
	}
	a := &authority{dir: dir, ca: ca}
	codes := []string{ownerCode}
	for i := -1; i < holders; i++ {
		codes = append(codes, strconv.Itoa(holderCode+i))
	}
	for _, code := range codes {
		if err := a.certify(code); err != nil {
			return nil, err
		}
	}
	return a, nil
}

func (a *authority) certify(code string) error {
	dir := filepath.Join(a.dir, "credentials", code)
	key, err := identity.LoadOrCreateKey(dir, "node")
	if err != nil {
		return err
	}
	csr, err := identity.CSR(key)
	if err != nil {
		return err
	}
	der, err := a.ca.Issue(csr, identity.Subject{Network: networkName, Code: code, Serial: 1, Roles: []identity.Role{identity.Centre, identity.Voter}})
	if err != nil {
		return err
	}
	c, err := identity.NewCredential(key, der, a.ca.Cert)
	if err != nil {
		return err
	}
	return c.Save(dir, "node")
}

func (a *authority) of(code int) string {
	return filepath.Join(a.dir, "credentials", strconv.Itoa(code))
}

// place is where a centre answers.
type place struct{ ServerID, Address string }

// centre is a process that others copy from, at the other end of a connection over which it tells of itself. It ends with that connection.
type centre struct {
	place
	control net.Conn
	ended   chan error
}

// condition is what a centre tells of itself.
type condition struct {
	Address string
	Traffic int64 // bytes on its connections so far, both ways
}

// serve starts a centre that serves a repository with at most so many bytes per second, 0 for no limit.
func (b *bench) serve(ctx context.Context, code, repository string, limit int64) (*centre, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer l.Close()
	c := &centre{ended: make(chan error, 1)}
	go func() {
		_, _, err := children.Run(ctx, task{Do: "serve", Control: l.Addr().String(), Repository: repository, Limit: limit,
			Credentials: filepath.Join(b.trust.dir, "credentials", code)})
		c.ended <- err
		l.Close() // nobody will come
	}()
	if c.control, err = l.Accept(); err != nil {
		return nil, errors.Join(fmt.Errorf("centre %s does not start: %w", code, err), <-c.ended)
	}
	now, err := c.ask()
	c.place = place{code + "-1", now.Address}
	return c, err
}

func (c *centre) ask() (now condition, err error) {
	if _, err := c.control.Write([]byte("?")); err != nil {
		return now, err
	}
	return now, json.NewDecoder(c.control).Decode(&now)
}

func (c *centre) close() error { return errors.Join(c.control.Close(), <-c.ended) }

// connect returns the peers of the centre whose credential lies in dir.
func connect(dir string, from []place) (*rpc.Peers, *identity.Current, *identity.Trust, error) {
	cred, err := identity.Load(dir, "node")
	if err != nil {
		return nil, nil, nil, err
	}
	current, trust := identity.NewCurrent(cred), identity.NewTrust(networkName, cred.CA)
	return rpc.NewPeers(current, trust, "", func(id string) (string, error) {
		for _, p := range from {
			if p.ServerID == id {
				return p.Address, nil
			}
		}
		return "", fmt.Errorf("there is no centre %s", id)
	}), current, trust, nil
}

// counted is a listener that counts what its connections carry.
type counted struct {
	net.Listener
	bytes *atomic.Int64
}

func (l counted) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return countedConn{c, l.bytes}, err
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.bytes.Add(int64(n))
	return n, err
}

// serveOthers is a centre until whoever started it closes the connection.
func serveOthers(ctx context.Context, t task) error {
	control, err := net.Dial("tcp", t.Control)
	if err != nil {
		return err
	}
	defer control.Close()
	files, err := chunkstore.Open(t.Repository)
	if err != nil {
		return err
	}
	_, cred, trust, err := connect(t.Credentials, nil)
	if err != nil {
		return err
	}
	limiter := replication.NewLimiter(t.Limit)
	transfer, err := replication.NewServer(replication.ServerConfig{
		Allow: func(context.Context, string) error { return nil },
		Open: func(ctx context.Context, _, name string) (replication.Content, int64, error) {
			n, err := nameOf(name)
			if err != nil {
				return nil, 0, err
			}
			size, err := files.Stat(n)
			if err != nil {
				return nil, 0, err
			}
			file, err := files.OpenRanges(ctx, n)
			return content{file, ctx, limiter}, size, err
		},
		Document: func(context.Context, string, digest.Digest) (replication.Content, int64, error) {
			return nil, 0, fs.ErrNotExist
		},
	})
	if err != nil {
		return err
	}
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	var traffic atomic.Int64
	mux := identity.NewMux(counted{inner, &traffic}, identity.ServerTLS(cred, trust, identity.ProtoRaft, identity.ProtoGRPC), nil)
	defer mux.Close()
	server := rpc.NewServer(rpc.ServerConfig{Current: func(identity.Peer) error { return nil }, Logger: slog.New(slog.DiscardHandler)})
	replicationpb.RegisterTransferServer(server, transfer)
	var running sync.WaitGroup
	defer running.Wait()
	defer server.Stop()
	grpcPort, plainPort := mux.Listener(identity.ProtoGRPC), mux.Listener(identity.ProtoRaft)
	defer plainPort.Close()
	running.Go(func() { _ = server.Serve(grpcPort) }) // ends with Stop
	running.Go(func() { pour(plainPort) })
	defer context.AfterFunc(ctx, func() { control.Close() })()
	answers := json.NewEncoder(control)
	for question := make([]byte, 1); ; {
		if _, err := control.Read(question); err != nil {
			return nil // whoever started it has what he wanted
		}
		if err := answers.Encode(condition{mux.Addr().String(), traffic.Load()}); err != nil {
			return err
		}
	}
}

// pour sends bytes to whoever connects, until he leaves.
func pour(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return // closed
		}
		for piece := make([]byte, 1<<20); err == nil; {
			_, err = c.(*identity.Conn).Conn.Write(piece) // TLS as Go has it
		}
		c.Close()
	}
}

// content is a file of a repository as a node serves it.
type content struct {
	chunkstore.RangeReader
	ctx     context.Context // of the call that reads
	limiter *replication.Limiter
}

// ReadAt implements [replication.Content].
func (c content) ReadAt(b []byte, off int64) (int, error) {
	if err := c.limiter.Wait(c.ctx, len(b)); err != nil {
		return 0, err
	}
	if err := c.ReadRange(c.ctx, off, b); err != nil {
		return 0, err
	}
	return len(b), nil
}
