package registry

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// MaxCommandBytes is the largest command that a leader admits, encoded. Larger content is a document named by its
// digest.
const MaxCommandBytes = 256 << 10

// EncodeEntry encodes the commands of one Raft entry.
func EncodeEntry(commands ...*registrypb.Command) ([]byte, error) {
	b, err := proto.Marshal(&registrypb.Entry{Commands: commands})
	if err != nil {
		return nil, fmt.Errorf("encode %d commands: %w (%w)", len(commands), ErrMalformed, err)
	}
	return b, nil
}

// DecodeEntry is the inverse of [EncodeEntry]. Bytes that are no entry, hold no command or a command without a kind
// give [ErrMalformed]; a kind of command or a field anywhere in one that this build does not know gives [ErrUnknownKind].
func DecodeEntry(b []byte) ([]*registrypb.Command, error) {
	e := &registrypb.Entry{}
	if err := proto.Unmarshal(b, e); err != nil {
		return nil, fmt.Errorf("entry of %d bytes: %w (%w)", len(b), ErrMalformed, err)
	}
	if n := unknownIn(e); n > 0 {
		return nil, fmt.Errorf("entry with field %d: %w", n, ErrUnknownKind)
	}
	if len(e.Commands) == 0 {
		return nil, fmt.Errorf("entry of %d bytes without a command: %w", len(b), ErrMalformed)
	}
	for i, c := range e.Commands {
		if n := unknownField(c); n > 0 {
			return nil, fmt.Errorf("command %d with field %d: %w", i, n, ErrUnknownKind)
		}
		if c.GetKind() == nil {
			return nil, fmt.Errorf("command %d without a kind: %w", i, ErrMalformed)
		}
	}
	return e.Commands, nil
}

// unknownField returns the number of some field in c or below that this build does not know, or 0. It names the messages, because
// every node asks for every command: finding them by reflection costs as much as decoding them.
func unknownField(c *registrypb.Command) protowire.Number {
	if n := unknownIn(c); n > 0 {
		return n
	}
	switch k := c.GetKind().(type) {
	case *registrypb.Command_FoundNetwork:
		return max(unknownIn(k.FoundNetwork), unknownInMember(k.FoundNetwork.GetFounder()), unknownInEach(k.FoundNetwork.GetDivisions()))
	case *registrypb.Command_InviteMember:
		return unknownIn(k.InviteMember)
	case *registrypb.Command_EnrolMember:
		return max(unknownIn(k.EnrolMember), unknownInMember(k.EnrolMember.GetMember()))
	case *registrypb.Command_MoveCa:
		return unknownIn(k.MoveCa)
	case *registrypb.Command_RecoverNetwork:
		x := k.RecoverNetwork.GetContinuation()
		return max(unknownIn(k.RecoverNetwork, x, x.GetNotice(), x.GetLogKey(), x.GetJump()), unknownInEach(x.GetLogKey().GetCopies()),
			unknownInMember(k.RecoverNetwork.GetMember()))
	case *registrypb.Command_ConfirmDecisions:
		return unknownIn(k.ConfirmDecisions)
	case *registrypb.Command_PutRegistrant:
		r := k.PutRegistrant.GetRegistrant()
		return max(unknownIn(k.PutRegistrant, r), unknownInEach(r.GetBrowsers()))
	case *registrypb.Command_ChangeBrowsers:
		return unknownIn(k.ChangeBrowsers, k.ChangeBrowsers.GetCode(), k.ChangeBrowsers.GetEnrol())
	case *registrypb.Command_PutAgreement:
		return unknownIn(k.PutAgreement, k.PutAgreement.GetAgreement(), k.PutAgreement.GetAgreement().GetByMedia())
	case *registrypb.Command_PutRepository:
		r := k.PutRepository.GetRepository()
		return max(unknownIn(k.PutRepository, r, r.GetSeries()), unknownInEach(r.GetFiles()))
	case *registrypb.Command_RegisterSubmission:
		n := unknownIn(k.RegisterSubmission, k.RegisterSubmission.GetManifest(), k.RegisterSubmission.GetImport(), k.RegisterSubmission.GetScanOf())
		n = max(n, unknownInEach(k.RegisterSubmission.GetPredecessors()))
		for _, x := range k.RegisterSubmission.GetLinks() {
			n = max(n, unknownInLinks(x))
		}
		for _, r := range k.RegisterSubmission.GetRecords() {
			n = max(n, unknownIn(r))
			if a := r.GetAmendment(); a != nil {
				n = max(n, unknownIn(a), unknownInEach(a.GetLeftOut()))
			}
		}
		return n
	case *registrypb.Command_PutReceipt:
		return unknownIn(k.PutReceipt, k.PutReceipt.GetReceipt())
	case *registrypb.Command_PublishCheckpoint:
		return unknownIn(k.PublishCheckpoint)
	case *registrypb.Command_SignStatement:
		return max(unknownIn(k.SignStatement), unknownInEach(k.SignStatement.GetSignatures()))
	case *registrypb.Command_PutEscrow:
		return unknownIn(k.PutEscrow)
	case *registrypb.Command_RelocateSubmission:
		return unknownIn(k.RelocateSubmission, k.RelocateSubmission.GetManifest())
	case *registrypb.Command_PrepareCancellation:
		return unknownIn(k.PrepareCancellation)
	case *registrypb.Command_ChangeLeftOut:
		return max(unknownIn(k.ChangeLeftOut), unknownInEach(k.ChangeLeftOut.GetItems()))
	case *registrypb.Command_CancelRecord:
		return unknownIn(k.CancelRecord)
	case *registrypb.Command_PutPasses:
		return max(unknownIn(k.PutPasses), unknownInEach(k.PutPasses.GetPasses()))
	case *registrypb.Command_PutEvent:
		return unknownIn(k.PutEvent)
	case *registrypb.Command_ReportLevel:
		return unknownIn(k.ReportLevel)
	case *registrypb.Command_ChangeVote:
		return unknownIn(k.ChangeVote)
	case *registrypb.Command_DrainMember:
		return unknownIn(k.DrainMember)
	case *registrypb.Command_PrepareRemoval:
		return unknownIn(k.PrepareRemoval)
	case *registrypb.Command_RemoveMember:
		return unknownIn(k.RemoveMember)
	case *registrypb.Command_PutSm2Key:
		return unknownIn(k.PutSm2Key)
	case *registrypb.Command_PutTimestamp:
		return unknownIn(k.PutTimestamp)
	case *registrypb.Command_NameFonds:
		return unknownIn(k.NameFonds)
	case *registrypb.Command_PutUnit:
		u := k.PutUnit.GetUnit()
		return unknownIn(k.PutUnit, u, u.GetAgreement(), u.GetProposal(), u.GetAgreement().GetRetention(), u.GetProposal().GetRetention())
	case *registrypb.Command_ResealRecord:
		return unknownIn(k.ResealRecord)
	case *registrypb.Command_RetireKeys:
		return unknownIn(k.RetireKeys)
	case *registrypb.Command_RotateKeys:
		return unknownIn(k.RotateKeys)
	case *registrypb.Command_RotateLogKey:
		return max(unknownIn(k.RotateLogKey), unknownInEach(k.RotateLogKey.GetCopies()))
	case *registrypb.Command_ConfirmLogKey:
		return unknownIn(k.ConfirmLogKey)
	case *registrypb.Command_NoteKeys:
		return unknownIn(k.NoteKeys)
	case *registrypb.Command_PutVerification:
		return unknownIn(k.PutVerification)
	case *registrypb.Command_PutDeclaration:
		return unknownIn(k.PutDeclaration)
	case *registrypb.Command_PrepareProtection:
		p := k.PrepareProtection.GetProtection()
		return max(unknownIn(k.PrepareProtection, p), unknownInEach(p.GetClasses()))
	case *registrypb.Command_DecideProtection:
		return unknownIn(k.DecideProtection)
	case *registrypb.Command_NoteSilence:
		return unknownIn(k.NoteSilence)
	case *registrypb.Command_PutItemRoots:
		return max(unknownIn(k.PutItemRoots, k.PutItemRoots.GetManifest()), unknownInEach(k.PutItemRoots.GetRoots()))
	case *registrypb.Command_CloseCentre:
		return unknownIn(k.CloseCentre)
	case *registrypb.Command_ChangeDivisions:
		return max(unknownIn(k.ChangeDivisions), unknownInEach(k.ChangeDivisions.GetRows()))
	case *registrypb.Command_ConsentDivisions:
		return unknownIn(k.ConsentDivisions)
	case *registrypb.Command_PutRegion:
		return max(unknownIn(k.PutRegion, k.PutRegion.GetPlan()), unknownInEach(k.PutRegion.GetPlan().GetCentres()))
	case *registrypb.Command_DecideRegion:
		return unknownIn(k.DecideRegion)
	case *registrypb.Command_DeclareLoss:
		return max(unknownIn(k.DeclareLoss, k.DeclareLoss.GetManifest()), unknownInEach(k.DeclareLoss.GetLacks()))
	case *registrypb.Command_GiveUp:
		return unknownIn(k.GiveUp)
	case *registrypb.Command_ExcludeItems:
		return max(unknownIn(k.ExcludeItems), unknownInEach(k.ExcludeItems.GetItems()))
	case *registrypb.Command_PutDoubt:
		return unknownIn(k.PutDoubt)
	case *registrypb.Command_PutAppraisal:
		return max(unknownIn(k.PutAppraisal), unknownInEach(k.PutAppraisal.GetRecords()), unknownInEach(k.PutAppraisal.GetItems()))
	case *registrypb.Command_DecideAppraisal:
		return unknownIn(k.DecideAppraisal)
	case *registrypb.Command_HoldRecord:
		return unknownIn(k.HoldRecord, k.HoldRecord.GetLifting())
	case *registrypb.Command_LiftHold:
		return unknownIn(k.LiftHold)
	case *registrypb.Command_CorrectItems:
		return max(unknownIn(k.CorrectItems, k.CorrectItems.GetManifest()), unknownInEach(k.CorrectItems.GetLists()))
	case *registrypb.Command_ReportCopy:
		return unknownIn(k.ReportCopy)
	case *registrypb.Command_PutTextBackup:
		return unknownIn(k.PutTextBackup, k.PutTextBackup.GetManifest())
	case *registrypb.Command_RewriteBackup:
		return unknownIn(k.RewriteBackup, k.RewriteBackup.GetManifest())
	case *registrypb.Command_ReleaseRecords:
		r, purge := k.ReleaseRecords, k.ReleaseRecords.GetTerms().GetPurge()
		return max(unknownIn(r, r.GetManifest(), r.GetTerms(), purge), unknownInEach(purge.GetTexts()),
			unknownInEach(r.GetRecords()), unknownInEach(r.GetMoved()))
	case *registrypb.Command_PutDeletion:
		return max(unknownIn(k.PutDeletion), unknownInEach(k.PutDeletion.GetRemains()))
	case *registrypb.Command_PutGuardStep:
		return unknownIn(k.PutGuardStep)
	case *registrypb.Command_KeepWork:
		return max(unknownIn(k.KeepWork), unknownInEach(k.KeepWork.GetItems()))
	case *registrypb.Command_FinishWork:
		return unknownIn(k.FinishWork)
	case *registrypb.Command_LinkItems:
		return max(unknownIn(k.LinkItems), unknownInLinks(k.LinkItems.GetLinks()))
	case *registrypb.Command_BlockRecord:
		return unknownIn(k.BlockRecord)
	case *registrypb.Command_DecidePurge:
		return unknownIn(k.DecidePurge)
	case *registrypb.Command_ConfirmPurge:
		return unknownIn(k.ConfirmPurge)
	case *registrypb.Command_PutRemainsSearch:
		return unknownIn(k.PutRemainsSearch)
	case *registrypb.Command_PutDrill:
		return unknownIn(k.PutDrill)
	case *registrypb.Command_RotateCa:
		return unknownIn(k.RotateCa)
	case *registrypb.Command_RotateCredential:
		return unknownIn(k.RotateCredential)
	case *registrypb.Command_PutArrival:
		return unknownIn(k.PutArrival, k.PutArrival.GetReceipt())
	case *registrypb.Command_RotateGossipKey:
		return unknownIn(k.RotateGossipKey)
	case *registrypb.Command_PutStep:
		return unknownIn(k.PutStep)
	case *registrypb.Command_AssignRecords:
		return unknownIn(k.AssignRecords, k.AssignRecords.GetAssignment())
	case *registrypb.Command_PutTransferStep:
		return unknownIn(k.PutTransferStep)
	case *registrypb.Command_PutPlan:
		return unknownIn(k.PutPlan)
	case *registrypb.Command_PutAuthorityChain:
		return unknownIn(k.PutAuthorityChain)
	case *registrypb.Command_PutImportReport:
		return unknownIn(k.PutImportReport)
	case *registrypb.Command_PutProfile:
		return unknownIn(k.PutProfile)
	case *registrypb.Command_ChangeAddress:
		return unknownIn(k.ChangeAddress)
	case *registrypb.Command_RefundRestore:
		return unknownIn(k.RefundRestore)
	case *registrypb.Command_PutLogbookHead:
		return unknownIn(k.PutLogbookHead)
	case *registrypb.Command_RequestUse:
		return unknownIn(k.RequestUse, k.RequestUse.GetDecision())
	case *registrypb.Command_DecideUse:
		return unknownIn(k.DecideUse)
	case *registrypb.Command_PutRestore:
		return unknownIn(k.PutRestore)
	}
	return 0
}

func unknownInLinks(x *registrypb.ItemLinks) protowire.Number {
	return max(unknownIn(x), unknownInEach(x.GetLinks()))
}

func unknownInMember(m *registrypb.Member) protowire.Number {
	return unknownIn(m, m.GetDomain(), m.GetRemoval())
}

// unknownIn returns the number of some field that this build does not know in one of the messages themselves, or 0.
func unknownIn(messages ...proto.Message) protowire.Number {
	for _, m := range messages {
		if b := m.ProtoReflect().GetUnknown(); len(b) > 0 {
			n, _, _ := protowire.ConsumeField(b)
			return max(n, 1)
		}
	}
	return 0
}

func unknownInEach[M proto.Message](messages []M) (n protowire.Number) {
	for _, m := range messages {
		n = max(n, unknownIn(m))
	}
	return n
}

// validID reports whether s can be a name inside keys and statements: 1 to 255 bytes of UTF-8, no blank, no control.
func validID(s string) bool {
	return s != "" && len(s) <= 255 && strings.IndexFunc(s, func(r rune) bool { return r <= 0x20 || r == 0x7f }) < 0
}

// validName reports whether s can be the name of something for people: like validID, with blanks inside.
func validName(s string) bool {
	return s != "" && len(s) <= 255 && strings.TrimSpace(s) == s &&
		strings.IndexFunc(s, func(r rune) bool { return r < 0x20 || r == 0x7f }) < 0
}

func validHex(s string, digits int) bool {
	return len(s) == digits && strings.Trim(s, "0123456789abcdef") == ""
}
