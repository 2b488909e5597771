package replica

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/incident"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// Vetter decides whether this node takes a leader's snapshot. No voter still has the state of the snapshot's entry, so it compares the
// leader's present state with the other voters': that is what the snapshot and the log lead to.
type Vetter struct {
	serverID  string
	ask       askFunc
	verdict   *Verdict
	incidents *incident.Reporter
	refused   map[string]refusal // by sender
}

type refusal struct {
	from []byte // first key of the range that differs
	why  error
}

// NewVetter returns the vetter of the node with a server ID.
func NewVetter(serverID string, peers *rpc.Peers, verdict *Verdict, incidents *incident.Reporter) *Vetter {
	return &Vetter{serverID: serverID, ask: askPeers(peers), verdict: verdict, incidents: incidents, refused: map[string]refusal{}}
}

// Vet is for [consensus.Config]. It refuses a snapshot if a voter contradicts its sender and no majority confirms it. Any other is
// noted as unconfirmed before it is installed.
func (v *Vetter) Vet(ctx context.Context, sender string, servers []consensus.Server) error {
	if !slices.Contains(servers, consensus.Server{ID: sender, Voter: true}) { // it got its vote after the snapshot
		servers = append(slices.Clone(servers), consensus.Server{ID: sender, Voter: true})
	}
	others, voters := votersBut(servers, sender, v.serverID)
	contradicted := func(t tally) []string {
		if _, differ := t.split(t.subject); !t.upheld(voters, true) {
			return differ
		}
		return nil
	}
	if r, ok := v.refused[sender]; ok { // a contradiction does not end because the voter is away for a moment
		if t, err := poll(ctx, v.ask, sender, others, r.from); err != nil || len(contradicted(t)) > 0 {
			return r.why
		}
		delete(v.refused, sender)
	}
	for from := []byte(nil); len(others) > 0; {
		t, err := poll(ctx, v.ask, sender, others, from)
		if errors.Is(err, rpc.ErrDiverged) || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
		if err != nil {
			break // none can compare
		}
		if differ := contradicted(t); len(differ) > 0 {
			what := message.New("registry.snapshot_refused", "centre", sender, "other", strings.Join(differ, ", "))
			v.refused[sender] = refusal{from, what}
			v.incidents.Raise(alarm.Diverged, what, errUndecided)
			return what
		}
		if from = t.subject.GetNextKey(); len(from) == 0 {
			break
		}
		others = slices.Collect(maps.Keys(t.others)) // a silent voter must not hold up every range
	}
	return v.verdict.change(func(f *finding) { f.Unconfirmed = true })
}
