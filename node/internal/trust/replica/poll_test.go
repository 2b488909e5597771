package replica

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/incident"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// votersOf has a voter "0", "1", … for each word. A letter is the content of the second of two ranges; with "?" the state is unconfirmed,
// and with "^" of another release. "-" is away, and "!" knows that it has diverged. They stand at different entries.
func votersOf(states string) (servers []consensus.Server, ask askFunc) {
	words := strings.Fields(states)
	for i := range words {
		servers = append(servers, consensus.Server{ID: strconv.Itoa(i), Voter: true})
	}
	return servers, func(_ context.Context, id string, req *nodepb.StateDigestRequest) (*nodepb.StateDigestReply, error) {
		i, _ := strconv.Atoi(id)
		r := &nodepb.StateDigestReply{
			Index: max(req.GetIndex(), uint64(i)), Unconfirmed: strings.Contains(words[i], "?"), BuildLevel: uint32(strings.Count(words[i], "^")),
		}
		switch {
		case words[i] == "-":
			return nil, errors.New("no route to host")
		case words[i] == "!":
			return nil, rpc.ErrDiverged
		case len(req.GetFromKey()) == 0:
			r.NextKey = []byte("second")
		default:
			r.Sha256 = []byte(words[i][:1])
		}
		return r, nil
	}
}

func TestOnlyAMajorityCondemns(t *testing.T) {
	for states, want := range map[string]bool{
		"a b b": true, "a a b b b": true, "a b b b -": true,
		"a a b": false, "a b": false, "a b -": false, "a b c": false, "a b b?": false, "a b b^": false, "a b !": false, "a b b - -": false,
	} {
		servers, ask := votersOf(states)
		others, voters := votersBut(servers, "0")
		got, err := poll(t.Context(), ask, "0", others, []byte("second"))
		if err != nil || (got.against(voters) != nil) != want {
			t.Errorf("%s: against the first are %v, %v; want a majority: %t", states, got.against(voters), err, want)
		}
	}
}

// The first voter sends and the second receives. A row may have several attempts, of which the last counts.
func TestWhichSnapshotIsInstalled(t *testing.T) {
	for attempts, want := range map[string]bool{
		"a - a": true, "a - -": true, "a -": true, "a - b^": true, "a - !": true, "a - b a a": true, "a - b, a - a": true,
		"a - b": false, "a - b?": false, "a - b a -": false, "a - b a a?": false, "! - a": false, "a - b, a - -": false,
	} {
		cfg := config.Config{DataDir: t.TempDir()}
		var verdict, restarted Verdict
		err := errors.Join(os.Mkdir(cfg.Path("raft"), 0o700), verdict.Load(cfg))
		if err != nil {
			t.Fatal(err)
		}
		v := NewVetter("1", nil, &verdict, incident.NewReporter(slog.New(slog.DiscardHandler), &alarm.Board{}))
		for states := range strings.SplitSeq(attempts, ",") {
			var servers []consensus.Server
			servers, v.ask = votersOf(states)
			err = v.Vet(t.Context(), "0", servers)
		}
		if (err == nil) != want {
			t.Errorf("%s: Vet = %v; want it installed: %t", attempts, err, want)
		}
		if err := restarted.Load(cfg); err != nil || restarted.finding().Unconfirmed != want {
			t.Errorf("%s: after a restart %+v, %v; want unconfirmed: %t", attempts, restarted.finding(), err, want)
		}
	}
}
