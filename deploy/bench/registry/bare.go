package main

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"dengbei/node/consensus/logstore"
)

// bare is the least that a registration needs, all in this process: a call by gRPC, the check of one signature, and three members with the
// registry's Raft and log store, whose entries take what queued meanwhile. There is no TLS, no right, no number, no log and no state.
type bare struct {
	leader  *raft.Raft
	members []*raft.Raft
	stores  []*logstore.Store
	server  *grpc.Server
	conns   []*grpc.ClientConn
	key     ed25519.PublicKey
	value   []byte // a signature, what it is over, and filler
	queue   chan queued
	running sync.WaitGroup
}

// queued is a value that waits for its entry.
type queued struct {
	value []byte
	done  chan error
}

// signedBytes is how much of a value its signature is over.
const signedBytes = 64

// forgetful is a state machine without a state.
type forgetful struct{}

func (forgetful) Apply(*raft.Log) any                 { return nil }
func (forgetful) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("there is no state") }
func (forgetful) Restore(io.ReadCloser) error         { return errors.New("there is no state") }

func openBare(ctx context.Context, dir string) (_ store, err error) {
	b := &bare{queue: make(chan queued, conns*clientsEach)}
	defer func() {
		if err != nil {
			err = errors.Join(err, b.stop())
		}
	}()
	quiet := hclog.NewNullLogger()
	var servers []raft.Server
	for i := range 3 {
		at := filepath.Join(dir, fmt.Sprint(i))
		if err := os.Mkdir(at, 0o700); err != nil {
			return nil, err
		}
		logs, err := logstore.Open(at, time.Second)
		if err != nil {
			return nil, err
		}
		b.stores = append(b.stores, logs)
		transport, err := raft.NewTCPTransportWithLogger("127.0.0.1:0", nil, 4, 5*time.Second, quiet)
		if err != nil {
			return nil, err
		}
		conf := raft.DefaultConfig()
		conf.LocalID, conf.Logger = raft.ServerID(fmt.Sprint(i)), quiet
		member, err := raft.NewRaft(conf, forgetful{}, logs, logs, raft.NewDiscardSnapshotStore(), transport)
		if err != nil {
			return nil, errors.Join(err, transport.Close())
		}
		b.members = append(b.members, member)
		servers = append(servers, raft.Server{ID: conf.LocalID, Address: transport.LocalAddr()})
	}
	if err := b.members[0].BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		return nil, err
	}
	for b.leader == nil {
		for _, m := range b.members {
			if m.State() == raft.Leader {
				b.leader = m
			}
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(20 * time.Millisecond):
		}
	}
	return b, b.serve()
}

// serve takes calls, and connects to itself.
func (b *bare) serve() error {
	public, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	b.key, b.value = public, make([]byte, valueBytes)
	copy(b.value, ed25519.Sign(key, make([]byte, signedBytes)))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	b.server = grpc.NewServer(grpc.ForceServerCodec(raw{}), grpc.NumStreamWorkers(conns*clientsEach), grpc.InitialWindowSize(1<<20),
		grpc.InitialConnWindowSize(4<<20), grpc.WaitForHandlers(true))
	b.server.RegisterService(&grpc.ServiceDesc{ServiceName: "bare", Methods: []grpc.MethodDesc{{MethodName: "Write", Handler: b.handle}}}, nil)
	b.running.Go(func() { _ = b.server.Serve(listener) }) // if it ends early, the calls fail
	b.running.Go(b.group)
	for range conns {
		c, err := dialRaw(listener.Addr().String())
		if err != nil {
			return err
		}
		b.conns = append(b.conns, c)
	}
	return nil
}

func (b *bare) handle(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) { //nolint:revive // gRPC's order
	q := queued{done: make(chan error, 1)}
	if err := decode(&q.value); err != nil {
		return nil, err
	}
	if len(q.value) != valueBytes || !ed25519.Verify(b.key, q.value[ed25519.SignatureSize:][:signedBytes], q.value[:ed25519.SignatureSize]) {
		return nil, errors.New("the value is not signed")
	}
	b.queue <- q
	return new([]byte), <-q.done
}

// group makes one entry after the other of what waits, as the nodes do.
func (b *bare) group() {
	for first := range b.queue {
		group := []queued{first}
		for range len(b.queue) {
			group = append(group, <-b.queue)
		}
		entry := make([]byte, 0, len(group)*valueBytes)
		for _, q := range group {
			entry = append(entry, q.value...)
		}
		err := b.leader.Apply(entry, time.Minute).Error()
		for _, q := range group {
			q.done <- err
		}
	}
}

func (b *bare) prepare(int) error { return nil }

func (b *bare) write(ctx context.Context, client, _ int) error {
	return b.conns[client/clientsEach].Invoke(ctx, "/bare/Write", &b.value, new([]byte))
}

func (b *bare) read(context.Context, int, bool) error { return b.leader.VerifyLeader().Error() }

func (b *bare) pids() []int { return []int{os.Getpid()} }

func (b *bare) stop() error {
	var errs []error
	for _, c := range b.conns {
		errs = append(errs, c.Close())
	}
	if b.server != nil {
		b.server.Stop()
	}
	close(b.queue)
	b.running.Wait()
	for _, m := range b.members {
		errs = append(errs, m.Shutdown().Error())
	}
	for _, s := range b.stores {
		errs = append(errs, s.Close())
	}
	return errors.Join(errs...)
}
