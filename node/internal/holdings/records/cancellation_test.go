package records

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A voter is enrolled while a checkpoint is on its way. That one is as good as before, and so is what it proves when the voter has gone
// again. What was published before the log had a policy is proved by the next one.
func TestProofsOutliveChangesOfVoters(t *testing.T) {
	state := fixture.OpenLog(t, t.TempDir())
	skey, vkey := fixture.NewLogKey(t)
	network := fixture.Founding(t, vkey)
	network.GetFoundNetwork().Quorum = 0 // a majority
	fixture.Apply(t, state, network)
	fixture.Apply(t, state, fixture.PutUnit("330000", make([]byte, 32)))
	fixture.Apply(t, state, fixture.PutRepository("330000"))
	fixture.Grow(t, state, 0, 1)
	fixture.CancelRecord(t, state, 0)
	publish := func(codes ...string) *registrypb.Command {
		t.Helper()
		cp := tlog.Checkpoint{Origin: fixture.Origin, Size: state.Size(), Root: fixture.RootAt(t, state, state.Size())}
		var lines []string
		for _, code := range codes {
			line, err := fixture.CosignerOf(t, code).Cosign(cp.String(), 1)
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, line)
		}
		policy, err := state.Policy()
		if err != nil {
			t.Fatal(err)
		}
		signed, _, err := policy.Assemble(fixture.SignedAt(t, skey, cp.Size, cp.Root), lines)
		if err != nil {
			t.Fatal(err)
		}
		return &registrypb.Command{Kind: &registrypb.Command_PublishCheckpoint{PublishCheckpoint: &registrypb.PublishCheckpoint{
			Size: cp.Size, Root: cp.Root[:], Note: signed}}}
	}
	fixture.Apply(t, state, publish("330000"))
	if _, _, err := checkpoint.CoveredBy(state, 0); !errors.Is(err, rpc.ErrNotPublished) {
		t.Errorf("coveredBy = %v; want ErrNotPublished: the log has no policy", err)
	}
	fixture.Apply(t, state, fixture.NoteKeys())
	crossed := publish("330000")
	for _, c := range fixture.Joining(t, fixture.CA(), fixture.MemberOf(t, "330100")) {
		fixture.Apply(t, state, c)
	}
	fixture.Apply(t, state, fixture.NoteKeys())
	fixture.Apply(t, state, crossed)
	prove := func() []byte {
		t.Helper()
		if cp, _, err := checkpoint.CoveredBy(state, 0); err != nil || cp.GetSize() != 3 {
			t.Errorf("coveredBy = %v, %v; want the checkpoint that was on its way", cp, err)
		}
		rec, err := state.RecordBySeq(0)
		if err != nil {
			t.Fatal(err)
		}
		file, err := certificates.StatusFile(state, rec)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}
	file := prove()
	fixture.Apply(t, state, publish("330000")) // the new voter counts from the next one on
	fixture.Grow(t, state, 1, 2)
	fixture.Apply(t, state, publish("330000", "330100"))
	leaver, err := state.Member("330100")
	if err != nil {
		t.Fatal(err)
	}
	order := base64.StdEncoding.EncodeToString(ed25519.Sign(fixture.AuthorityOf("330000"), registry.VoteStatement(fixture.Origin, leaver, nil)))
	fixture.Apply(t, state, &registrypb.Command{Kind: &registrypb.Command_ChangeVote{ChangeVote: &registrypb.ChangeVote{Code: "330100", Serial: 2, By: "330000", Signature: order}}})
	fixture.Apply(t, state, fixture.NoteKeys())
	if !bytes.Equal(prove(), file) {
		t.Error("the status file changes when voters come and go")
	}
}
