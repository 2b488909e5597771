package cluster

import (
	"errors"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

func TestVotersHold(t *testing.T) {
	members := func(healthy ...string) *nodepb.HealthReply {
		h := &nodepb.HealthReply{}
		for _, id := range []string{"330000-1", "330100-2", "330200-3", "330102-4"} {
			x := &nodepb.MemberHealth{ServerId: id, RaftRole: "voter", Healthy: strings.Contains(strings.Join(healthy, " "), id)}
			if id == "330102-4" {
				x.RaftRole, x.Behind = "nonvoter", 900
			}
			h.Members = append(h.Members, x)
		}
		return h
	}
	voter, county := &registrypb.Member{Code: "330200", Serial: 3, Voter: true}, &registrypb.Member{Code: "330102", Serial: 4}
	for _, tt := range []struct {
		name  string
		h     *nodepb.HealthReply
		m     *registrypb.Member
		texts []string // nil = allowed
	}{
		{"promotion of who keeps up", members("330000-1", "330100-2", "330102-4"), county, nil},
		{"promotion of who does not", members("330000-1", "330100-2", "330200-3"), county, []string{"330102-4", "900 entries", "network status"}},
		{"one of three healthy voters goes", members("330000-1", "330100-2", "330200-3"), voter, nil},
		{"the one that is ill goes", members("330000-1", "330100-2"), voter, nil},
		{"one goes while another is ill", members("330000-1", "330200-3"), voter, []string{"330200-3", "bring 330100-2 back"}},
	} {
		err := holds(tt.h, tt.m)
		if (err == nil) != (tt.texts == nil) || err != nil && !errors.Is(err, rpc.ErrState) {
			t.Errorf("%s: %v", tt.name, err)
		}
		for _, text := range tt.texts {
			if err != nil && !strings.Contains(err.Error(), text) {
				t.Errorf("%s: %q does not say %q", tt.name, err, text)
			}
		}
	}
}

// One officer may replace a centre that is lost, and only such a one.
func TestWhoIsLost(t *testing.T) {
	const id = "330100-2"
	silence := errors.New("no route to host")
	for _, tt := range []struct {
		name    string
		answer  error
		healthy bool
		want    bool
	}{
		{"no answer, and the leader misses it", silence, false, true},
		{"no answer, but it follows the leader", silence, true, false},
		{"an answer", nil, false, false},
		{"a refusal", &rpc.Error{Reason: "DENIED"}, false, false},
	} {
		h := &nodepb.HealthReply{Members: []*nodepb.MemberHealth{{ServerId: "330000-1", Healthy: true}, {ServerId: id, Healthy: tt.healthy}}}
		if err := lost(id, tt.answer, h); (err == nil) != tt.want || err != nil && !errors.Is(err, rpc.ErrState) {
			t.Errorf("%s: %v; want it lost: %t", tt.name, err, tt.want)
		}
	}
}
