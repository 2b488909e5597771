package replica

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

const (
	callTimeout = 15 * time.Second
	busyPause   = 200 * time.Millisecond // before a member that serves other comparisons is asked again
)

// askFunc returns a member's digest.
type askFunc func(ctx context.Context, serverID string, req *nodepb.StateDigestRequest) (*nodepb.StateDigestReply, error)

func askPeers(peers *rpc.Peers) askFunc {
	return func(ctx context.Context, serverID string, req *nodepb.StateDigestRequest) (*nodepb.StateDigestReply, error) {
		conn, err := peers.Conn(serverID)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		for {
			reply, err := nodepb.NewReplicasClient(conn).StateDigest(ctx, req)
			if !errors.Is(err, rpc.ErrTooOften) {
				return reply, err
			}
			job.Sleep(ctx, busyPause)
		}
	}
}

// votersBut returns the voters other than those named, and how many there are in all.
func votersBut(servers []consensus.Server, not ...string) (ids []string, all int) {
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		if all++; !slices.Contains(not, s.ID) {
			ids = append(ids, s.ID)
		}
	}
	return ids, all
}

// tally has the digests of one range after the same entry of the same log: that of the member in question, and those of other voters.
type tally struct {
	subject *nodepb.StateDigestReply
	others  map[string]*nodepb.StateDigestReply
}

// poll asks a member and some voters for a range, and leaves out voters that are away, behind, known to be wrong or of another release.
// In a busy network a member has passed an entry by the time it is asked, so each attempt looks further ahead. The error matches
// errUnknown if no voter is left.
func poll(ctx context.Context, ask askFunc, subject string, voters []string, from []byte) (best tally, _ error) {
	ids, newest := append([]string{subject}, voters...), uint64(0)
	var failed error
	for _, ahead := range []uint64{0, 0, 0, 2, 16, 128, 1024} {
		req := &nodepb.StateDigestRequest{Index: newest + ahead, FromKey: from}
		replies, errs := make([]*nodepb.StateDigestReply, len(ids)), make([]error, len(ids))
		var asked sync.WaitGroup
		for i, id := range ids {
			asked.Go(func() { replies[i], errs[i] = ask(ctx, id, req) })
		}
		asked.Wait()
		if failed = errs[0]; failed != nil {
			break
		}
		t := tally{replies[0], map[string]*nodepb.StateDigestReply{}}
		var remaining []string
		for i, r := range replies {
			level := r.GetIndex() == t.subject.GetIndex()
			otherLog := level && r.GetTerm() != t.subject.GetTerm() // as after a network recovery
			if errs[i] != nil || otherLog || r.GetBuildLevel() != t.subject.GetBuildLevel() {
				continue
			}
			if remaining, newest = append(remaining, ids[i]), max(newest, r.GetIndex()); i > 0 && level {
				t.others[ids[i]] = r
			}
		}
		if len(t.others) > len(best.others) {
			best = t
		}
		if ids = remaining; len(best.others) >= len(ids)-1 {
			break
		}
	}
	if len(best.others) == 0 {
		return best, errors.Join(errUnknown, failed)
	}
	return best, nil
}

// split returns the other voters that have a digest, and those that do not.
func (t tally) split(digest *nodepb.StateDigestReply) (same, other []string) {
	for _, id := range slices.Sorted(maps.Keys(t.others)) {
		if r := t.others[id]; bytes.Equal(r.GetSha256(), digest.GetSha256()) && bytes.Equal(r.GetNextKey(), digest.GetNextKey()) {
			same = append(same, id)
		} else {
			other = append(other, id)
		}
	}
	return same, other
}

// witnesses returns the other voters that count for a digest. An unconfirmed state only repeats that of its sender.
func (t tally) witnesses(digest *nodepb.StateDigestReply) []string {
	same, _ := t.split(digest)
	return slices.DeleteFunc(same, func(id string) bool { return t.others[id].GetUnconfirmed() })
}

// upheld reports whether a majority of so many voters has the subject's digest. votes says whether the subject is one of them.
func (t tally) upheld(voters int, votes bool) bool {
	count := len(t.witnesses(t.subject))
	if votes && !t.subject.GetUnconfirmed() {
		count++
	}
	return count > voters/2
}

// against returns the majority of so many voters that agrees on another digest than the subject's, or nil.
func (t tally) against(voters int) []string {
	_, differ := t.split(t.subject)
	for _, id := range differ {
		if ids := t.witnesses(t.others[id]); len(ids) > voters/2 {
			return ids
		}
	}
	return nil
}
