package node

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// BenchmarkPropose has 64 callers register submissions of one record at a centre that is its whole network, and reports the
// processors' time for one: signature, log, state, all but the way there.
func BenchmarkPropose(b *testing.B) {
	c := newTestCentre(b)
	manifest := &registrypb.Manifest{Digest: make([]byte, 32), Repository: registry.RepositoryID("330000", "bench", 1),
		Snapshot: fmt.Sprintf("%064x", 0), SetRoot: make([]byte, 32), Files: 1, SizeBytes: 1}
	c.Propose(b, &registrypb.Command{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{Repository: &registrypb.Repository{
		Id: manifest.GetRepository(), Owner: "330000", Class: "bench", Epoch: 1,
		Files: []*registrypb.RepositoryFile{{Name: "config", Content: []byte("config")}, {Name: "keys/" + fmt.Sprintf("%064x", 0), Content: []byte("key")}},
	}}}})
	decision := base64.StdEncoding.EncodeToString(make([]byte, ed25519.SignatureSize))
	requests := make([]*nodepb.ProposeRequest, b.N)
	for i := range requests {
		id := digest.Of(fmt.Append(nil, i)).Bytes()
		r := &registrypb.NewRecord{OpenSeed: id, DecisionSignature: decision, Path: "records/0", Report: id, Sealed: make([]byte, 317)}
		for range registry.HiddenFieldCount {
			r.Hidden = append(r.Hidden, id)
		}
		command, err := proto.Marshal(&registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{
			Submission: id, Authority: "330000", Registrant: "330000/unit", ReceivedAtMillis: 1, Class: "bench", Manifest: manifest,
			RegistrantSignature: ed25519.Sign(c.Unit, registry.SubmissionStatement(id)), Records: []*registrypb.NewRecord{r},
		}}})
		if err != nil {
			b.Fatal(err)
		}
		requests[i] = &nodepb.ProposeRequest{Commands: [][]byte{command}}
	}
	ctx := rpc.WithCaller(b.Context(), identity.Peer{Verified: true, Subject: identity.Subject{
		Network: "test", Code: "330000", Serial: 1, Roles: []identity.Role{identity.Centre}}})
	var next atomic.Int64
	var callers sync.WaitGroup
	b.ReportAllocs()
	b.ResetTimer()
	before := fixture.CpuMicros(b)
	for range 64 {
		callers.Go(func() {
			for i := next.Add(1) - 1; i < int64(b.N); i = next.Add(1) - 1 {
				reply, err := cluster.PeeringServer{Service: c.Node.services.Cluster}.Propose(ctx, requests[i])
				if err != nil || reply.GetOutcomes()[0].GetReason() != "" {
					b.Errorf("Propose = %v, %v", reply, err)
					return
				}
			}
		})
	}
	callers.Wait()
	b.ReportMetric(float64(fixture.CpuMicros(b)-before)/float64(b.N), "cpu-µs/op")
}
