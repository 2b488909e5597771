package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"

	"dengbei/node/client/launch"
)

// valueBytes is the size of a value, and of a registration's command.
const valueBytes = 1 << 10

// clientsEach is how many clients share a connection, on both sides.
const clientsEach = 16

// conns is how many connections the most clients need.
const conns = 256 / clientsEach

// etcd is a cluster of three.
type etcd struct {
	launcher *launch.Launcher
	nodes    []*exec.Cmd
	conns    []*grpc.ClientConn // to the leader
	value    []byte
	written  uint64 // keys so far
	from     uint64 // first key of what was prepared
}

func openEtcd(ctx context.Context, program, dir string) (_ store, err error) {
	const each = 2
	ports, err := launch.FreePorts(3 * each)
	if err != nil {
		return nil, err
	}
	e := &etcd{launcher: launch.New(), value: make([]byte, valueBytes)}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.stop())
		}
	}()
	client := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[each*i]) }
	peer := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports[each*i+1]) }
	var cluster []string
	for i := range 3 {
		cluster = append(cluster, fmt.Sprintf("n%d=%s", i, peer(i)))
	}
	for i := range 3 {
		log, err := os.Create(filepath.Join(dir, fmt.Sprintf("n%d.log", i)))
		if err != nil {
			return nil, err
		}
		cmd := exec.Command(program, "--name", fmt.Sprintf("n%d", i), "--data-dir", filepath.Join(dir, fmt.Sprintf("n%d", i)),
			"--listen-client-urls", "http://"+client(i), "--advertise-client-urls", "http://"+client(i),
			"--listen-peer-urls", peer(i), "--initial-advertise-peer-urls", peer(i),
			"--initial-cluster", strings.Join(cluster, ","), "--initial-cluster-state", "new")
		cmd.Stdout, cmd.Stderr = log, log
		err = e.launcher.Start(cmd)
		log.Close()
		if err != nil {
			return nil, err
		}
		e.nodes = append(e.nodes, cmd)
	}
	leader, err := e.leader(ctx, client)
	if err != nil {
		return nil, err
	}
	for range conns {
		c, err := dialRaw(client(leader))
		if err != nil {
			return nil, err
		}
		e.conns = append(e.conns, c)
	}
	return e, nil
}

// dialRaw connects to a node without TLS. Messages are encoded by hand: two calls are not worth etcd's client.
func dialRaw(address string) (*grpc.ClientConn, error) {
	return grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodec(raw{})))
}

// raw passes messages on as they are.
type raw struct{}

func (raw) Marshal(v any) ([]byte, error) { return *v.(*[]byte), nil }

func (raw) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = append([]byte(nil), data...)
	return nil
}

func (raw) Name() string { return "proto" }

// leader asks the nodes who leads until one does.
func (e *etcd) leader(ctx context.Context, client func(int) string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for {
		for i := range e.nodes {
			conn, err := dialRaw(client(i))
			if err != nil {
				return 0, err
			}
			var status []byte
			err = conn.Invoke(ctx, "/etcdserverpb.Maintenance/Status", &[]byte{}, &status, grpc.WaitForReady(true))
			conn.Close()
			if err != nil {
				return 0, fmt.Errorf("etcd does not answer: %w", err)
			}
			// StatusResponse: 1 header, with 2 member_id; 4 leader.
			if leader := field(status, 4); leader.number != 0 && leader.number == field(field(status, 1).bytes, 2).number {
				return i, nil
			}
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("etcd has no leader: %w", ctx.Err())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

type value struct {
	number uint64
	bytes  []byte
}

// field returns a field of an encoded message, or nothing.
func field(b []byte, want protowire.Number) (v value) {
	for len(b) > 0 {
		n, typ, size := protowire.ConsumeTag(b)
		if size < 0 {
			return v
		}
		b = b[size:]
		if size = protowire.ConsumeFieldValue(n, typ, b); size < 0 {
			return v
		}
		if n == want {
			v.number, _ = protowire.ConsumeVarint(b)
			v.bytes, _ = protowire.ConsumeBytes(b)
		}
		b = b[size:]
	}
	return v
}

func (e *etcd) prepare(n int) error {
	e.from, e.written = e.written, e.written+uint64(n)
	return nil
}

func etcdKey(i uint64) []byte { return binary.BigEndian.AppendUint64([]byte("record/"), i) }

// write puts a value: PutRequest 1 key, 2 value.
func (e *etcd) write(ctx context.Context, client, i int) error {
	b := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), etcdKey(e.from+uint64(i)))
	b = protowire.AppendBytes(protowire.AppendTag(b, 2, protowire.BytesType), e.value)
	return e.conns[client/clientsEach].Invoke(ctx, "/etcdserverpb.KV/Put", &b, new([]byte))
}

// read gets the first value written: RangeRequest 1 key, 7 serializable; RangeResponse 4 count.
func (e *etcd) read(ctx context.Context, client int, linearizable bool) error {
	b := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), etcdKey(0))
	if !linearizable {
		b = protowire.AppendVarint(protowire.AppendTag(b, 7, protowire.VarintType), 1)
	}
	var reply []byte
	if err := e.conns[client/clientsEach].Invoke(ctx, "/etcdserverpb.KV/Range", &b, &reply); err != nil {
		return err
	}
	if field(reply, 4).number != 1 {
		return errors.New("etcd does not find what was written")
	}
	return nil
}

func (e *etcd) pids() (all []int) {
	for _, cmd := range e.nodes {
		all = append(all, cmd.Process.Pid)
	}
	return all
}

func (e *etcd) stop() error {
	for _, c := range e.conns {
		c.Close()
	}
	for _, cmd := range e.nodes {
		_ = cmd.Process.Kill() // its data goes with it
		_ = cmd.Wait()
	}
	e.launcher.Close()
	return nil
}
