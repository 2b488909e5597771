package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/synthetic"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// dengbei is a network of three voters. The load comes from one of those that do not lead.
type dengbei struct {
	network  *network.Network
	clients  []*rpc.Client // of the leader, as a peer
	officers []*rpc.Client // of the leader, as an officer of the asking centre
	centre   string
	unit     *synthetic.Unit
	requests []*nodepb.ProposeRequest
	submits  uint64        // so far
	number   string        // of a record
	size     atomic.Uint64 // of the log, with the last record that was written
}

func openDengbei(ctx context.Context, programs network.Programs, dir string) (_ store, err error) {
	specs := network.Five()[:3]
	for i := range specs {
		specs[i].Holders = nil
	}
	n, err := network.Open(ctx, programs, specs, dir)
	if err != nil {
		return nil, err
	}
	d := &dengbei{network: n}
	defer func() {
		if err != nil {
			err = errors.Join(err, d.stop())
		}
	}()
	status, err := n.Centres[0].Status(ctx)
	if err != nil {
		return nil, err
	}
	leader, _, err := registry.ParseServerID(status.GetLeader())
	if err != nil {
		return nil, err
	}
	asking := n.Centres[slices.IndexFunc(n.Centres, func(c *network.Centre) bool { return c.Code != leader })]
	d.centre = asking.Code
	for range conns {
		at := n.Centre(leader).Config
		for list, target := range map[*[]*rpc.Client]rpc.Target{
			&d.clients:  {Address: at.Peer.Listen, CredentialDir: asking.Config.Path("credentials"), Name: "node"},
			&d.officers: staff.Target(at, identity.Registrar),
		} {
			c, err := rpc.Dial(ctx, target)
			if err != nil {
				return nil, err
			}
			*list = append(*list, c)
		}
	}
	return d, d.furnish(ctx)
}

// furnish registers a unit and a repository, and one record, with the manifest that all others share.
func (d *dengbei) furnish(ctx context.Context) error {
	unit, commands, err := synthetic.NewUnit(d.centre)
	if err != nil {
		return err
	}
	d.unit = unit
	for _, c := range commands {
		if _, err := d.propose(ctx, 0, request(c)); err != nil {
			return err
		}
	}
	if err := d.prepare(1); err != nil {
		return err
	}
	reply, err := d.propose(ctx, 0, d.requests[0])
	if err != nil {
		return err
	}
	d.number = reply.GetRegistered()[0].GetNumber()
	return nil
}

func request(c *registrypb.Command) *nodepb.ProposeRequest {
	b, err := proto.Marshal(c)
	if err != nil {
		panic(err) // made of valid fields
	}
	return &nodepb.ProposeRequest{Commands: [][]byte{b}}
}

// propose sends one command and returns what it did; a refusal is an error.
func (d *dengbei) propose(ctx context.Context, client int, r *nodepb.ProposeRequest) (*nodepb.Outcome, error) {
	reply, err := d.clients[client/clientsEach].Peering.Propose(ctx, r)
	if err != nil {
		return nil, err
	}
	o := reply.GetOutcomes()[0]
	if o.GetReason() != "" {
		return nil, fmt.Errorf("refused: %s: %s", o.GetReason(), o.GetDetail())
	}
	return o, nil
}

func (d *dengbei) prepare(n int) error { return d.prepareBatches(n, 1) }

// prepareBatches makes and signs n submissions.
func (d *dengbei) prepareBatches(n, records int) error {
	d.requests = make([]*nodepb.ProposeRequest, n)
	first := d.submits
	d.submits += uint64(n)
	var wg sync.WaitGroup
	each := (n + runtime.NumCPU() - 1) / runtime.NumCPU()
	for from := 0; from < n; from += each {
		wg.Go(func() {
			for i := from; i < min(from+each, n); i++ {
				d.requests[i] = request(d.unit.Submission(first+uint64(i), records))
			}
		})
	}
	wg.Wait()
	if size := len(d.requests[0].GetCommands()[0]); records == 1 && size != valueBytes {
		return fmt.Errorf("a registration has %d bytes, want %d", size, valueBytes)
	}
	return nil
}

func (d *dengbei) write(ctx context.Context, client, i int) error {
	o, err := d.propose(ctx, client, d.requests[i])
	if err != nil {
		return err
	}
	end := o.GetRegistered()[len(o.GetRegistered())-1].GetSeq() + 1
	for size := d.size.Load(); size < end && !d.size.CompareAndSwap(size, end); {
		size = d.size.Load()
	}
	return nil
}

func (d *dengbei) read(ctx context.Context, client int, linearizable bool) error {
	req := &nodepb.ShowRecordRequest{Number: d.number, Level: nodepb.ReadLevel_LOCAL}
	if linearizable {
		req.Level = nodepb.ReadLevel_LINEARIZABLE
	}
	b, err := proto.Marshal(req)
	if err != nil {
		return err
	}
	var reply []byte // of which no more is decoded than of etcd's
	if err := d.officers[client/clientsEach].Conn().Invoke(ctx, nodepb.Records_Show_FullMethodName, &b, &reply, grpc.ForceCodec(raw{})); err != nil {
		return err
	}
	if number := field(field(reply, 1).bytes, 2).bytes; string(number) != d.number { // Record 1 record, with 2 number
		return fmt.Errorf("record %s was asked for, %q came", d.number, number)
	}
	return nil
}

func (d *dengbei) awaitListed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for _, c := range d.network.Centres {
		for {
			r, err := c.Registrar.Records.List(ctx, &nodepb.ListRecordsRequest{Limit: 1, Level: nodepb.ReadLevel_LINEARIZABLE})
			if err != nil {
				return fmt.Errorf("the catalogue of %s: %w", c.Code, err)
			}
			if r.GetWatermark() >= d.size.Load() {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

func (d *dengbei) pids() (all []int) {
	for _, c := range d.network.Centres {
		all = append(all, c.PID())
	}
	return all
}

func (d *dengbei) stop() error {
	for _, c := range slices.Concat(d.clients, d.officers) {
		c.Close()
	}
	return d.network.Stop()
}
