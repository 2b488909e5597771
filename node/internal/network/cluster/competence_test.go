package cluster

import (
	"errors"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestCompetentLetsACentreSpeakForItselfOnly(t *testing.T) {
	county := identity.Subject{Network: "test", Code: "330102", Serial: 4, Roles: []identity.Role{identity.Centre}}
	founder := identity.Subject{Network: "test", Code: "330000", Serial: founderSerial, Roles: []identity.Role{identity.Centre, identity.Voter}}
	register := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{Authority: code}}}
	}
	receipt := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: &registrypb.Receipt{Holder: code}}}}
	}
	agreement := func(by string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Owner: "330000", Holder: "330102"}, By: by,
		}}}
	}
	relocate := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_RelocateSubmission{RelocateSubmission: &registrypb.RelocateSubmission{Authority: code}}}
	}
	prepare := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PrepareCancellation{PrepareCancellation: &registrypb.PrepareCancellation{Authority: code}}}
	}
	cancel := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_CancelRecord{CancelRecord: &registrypb.CancelRecord{Authority: code}}}
	}
	event := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: &registrypb.Event{Centre: code}}}
	}
	again := founder
	again.Serial = 9
	move := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_MoveCa{MoveCa: &registrypb.MoveCA{Code: code}}}
	}
	rotate := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_RotateKeys{RotateKeys: &registrypb.RotateKeys{Code: code}}}
	}
	confirm := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_ConfirmLogKey{ConfirmLogKey: &registrypb.ConfirmLogKey{Code: code}}}
	}
	rotateLog := &registrypb.Command{Kind: &registrypb.Command_RotateLogKey{RotateLogKey: &registrypb.RotateLogKey{}}}
	drill := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutDrill{PutDrill: &registrypb.Drill{Centre: code}}}
	}
	plan := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutPlan{PutPlan: &registrypb.Plan{Centre: code}}}
	}
	sm2 := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutSm2Key{PutSm2Key: &registrypb.PutSM2Key{Authority: code}}}
	}
	stamp := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutTimestamp{PutTimestamp: &registrypb.Timestamp{Authority: code}}}
	}
	remove := &registrypb.Command{Kind: &registrypb.Command_RemoveMember{RemoveMember: &registrypb.RemoveMember{Code: "330100"}}}
	vote := &registrypb.Command{Kind: &registrypb.Command_ChangeVote{ChangeVote: &registrypb.ChangeVote{Code: "330102", Voter: true}}}
	drain := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_DrainMember{DrainMember: &registrypb.DrainMember{Code: code}}}
	}
	level := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: &registrypb.ReportLevel{Code: code}}}
	}
	declaration := func(code string) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutDeclaration{PutDeclaration: &registrypb.Declaration{Code: code}}}
	}
	protection := &registrypb.Command{Kind: &registrypb.Command_DecideProtection{DecideProtection: &registrypb.DecideProtection{By: "330000"}}}
	silence := &registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: &registrypb.NoteSilence{Code: "330102"}}}
	checkpoint := &registrypb.Command{Kind: &registrypb.Command_PublishCheckpoint{PublishCheckpoint: &registrypb.PublishCheckpoint{}}}
	for _, tt := range []struct {
		name string
		who  identity.Subject
		give *registrypb.Command
		want bool
	}{
		{"its own registration", county, register("330102"), true},
		{"another authority's registration", county, register("330105"), false},
		{"the province registers for no county", founder, register("330102"), false},
		{"its own records found a new place", county, relocate("330102"), true},
		{"another authority's records", county, relocate("330105"), false},
		{"a cancellation that its officer prepared", county, prepare("330102"), true},
		{"a cancellation prepared for another authority", county, prepare("330105"), false},
		{"its own decision to cancel", county, cancel("330102"), true},
		{"another authority's decision to cancel", founder, cancel("330102"), false},
		{"what happened there", county, event("330102"), true},
		{"what happened elsewhere", county, event("330105"), false},
		{"its own receipt", county, receipt("330102"), true},
		{"a receipt in another's name", county, receipt("330100"), false},
		{"its own word for an agreement", county, agreement("330102"), true},
		{"the other party's word for an agreement", county, agreement("330000"), false},
		{"a removal by a county", county, remove, false},
		{"a removal by the holder of the CA", founder, remove, true},
		{"a removal by the founder's centre as it was enrolled again", again, remove, false},
		{"a vote for itself", county, vote, false},
		{"its own absence", county, drain("330102"), true},
		{"another's absence", founder, drain("330102"), false},
		{"its own build", county, level("330102"), true},
		{"another's build", county, level("330100"), false},
		{"its own word that it has the CA now", county, move("330102"), true},
		{"another's word that it has the CA now", county, move("330100"), false},
		{"its own new keys", county, rotate("330102"), true},
		{"another's new keys", founder, rotate("330102"), false},
		{"a voter's word that it has the log's next key", founder, confirm("330000"), true},
		{"another's word that it has the log's next key", founder, confirm("330100"), false},
		{"another key of the log, by a voter", founder, rotateLog, true},
		{"another key of the log, by a county", county, rotateLog, false},
		{"what the log notes of keys, which the leader proposes itself", founder, fixture.NoteKeys(), false},
		{"the report of its drill", county, drill("330102"), true},
		{"the report of another's drill", founder, drill("330102"), false},
		{"a step in another's matter", founder, &registrypb.Command{Kind: &registrypb.Command_PutStep{PutStep: &registrypb.Step{Centre: "330102"}}}, false},
		{"its own recovery plan", county, plan("330102"), true},
		{"another's recovery plan", founder, plan("330102"), false},
		{"its own SM2 key", county, sm2("330102"), true},
		{"another's SM2 key", founder, sm2("330102"), false},
		{"a time-stamp that it got", founder, stamp("330000"), true},
		{"a time-stamp in another's name", county, stamp("330000"), false},
		{"a checkpoint, which the leader makes itself", founder, checkpoint, false},
		{"where it is itself", county, declaration("330102"), true},
		{"where another is", founder, declaration("330102"), false},
		{"other rules of protection by a county", county, protection, false},
		{"other rules of protection by the holder of the CA", founder, protection, true},
		{"somebody's silence, which the leader notes itself", founder, silence, false},
		{"a command without a kind", county, &registrypb.Command{}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			err := competent(registry.BuiltinDivisions(), tt.who, func() string { return "330000-1" }, tt.give)
			if (err == nil) != tt.want || err != nil && !errors.Is(err, rpc.ErrDenied) {
				t.Errorf("competent = %v; want allowed %v", err, tt.want)
			}
		})
	}
}
