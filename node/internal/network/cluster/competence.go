package cluster

import (
	"fmt"

	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// competent refuses commands that a centre may not propose: each speaks for itself only, members are the business of the
// node that has the CA, whose server ID CAHolder returns, and checkpoints that of the leader.
func competent(divisions *registry.DivisionTable, caller identity.Subject, caHolder func() string, c *registrypb.Command) error {
	var code string
	switch k := c.GetKind().(type) {
	case *registrypb.Command_RegisterSubmission:
		code = k.RegisterSubmission.GetAuthority()
	case *registrypb.Command_PutRegistrant:
		code = k.PutRegistrant.GetRegistrant().GetAuthority()
	case *registrypb.Command_ChangeBrowsers:
		code = k.ChangeBrowsers.GetAuthority()
	case *registrypb.Command_PutRepository:
		code = k.PutRepository.GetRepository().GetOwner()
	case *registrypb.Command_PutReceipt:
		code = k.PutReceipt.GetReceipt().GetHolder()
	case *registrypb.Command_SignStatement:
		code = k.SignStatement.GetAuthority()
	case *registrypb.Command_PutEscrow:
		code = k.PutEscrow.GetCode()
	case *registrypb.Command_RelocateSubmission:
		code = k.RelocateSubmission.GetAuthority()
	case *registrypb.Command_PrepareCancellation:
		code = k.PrepareCancellation.GetAuthority()
	case *registrypb.Command_ChangeLeftOut:
		code = k.ChangeLeftOut.GetAuthority()
	case *registrypb.Command_CancelRecord:
		code = k.CancelRecord.GetAuthority()
	case *registrypb.Command_PutPasses:
		code = k.PutPasses.GetCentre()
	case *registrypb.Command_PutEvent:
		code = k.PutEvent.GetCentre()
	case *registrypb.Command_PutVerification:
		code = k.PutVerification.GetAuthority()
	case *registrypb.Command_PutAppraisal:
		code = k.PutAppraisal.GetAuthority()
	case *registrypb.Command_DecideAppraisal:
		code = k.DecideAppraisal.GetAuthority()
	case *registrypb.Command_HoldRecord:
		code = k.HoldRecord.GetCentre()
	case *registrypb.Command_LiftHold:
		code = k.LiftHold.GetCentre()
	case *registrypb.Command_CorrectItems:
		code = k.CorrectItems.GetAuthority()
	case *registrypb.Command_ReportCopy:
		code = k.ReportCopy.GetCentre()
	case *registrypb.Command_PutTextBackup:
		code = k.PutTextBackup.GetAuthority()
	case *registrypb.Command_RewriteBackup:
		code = k.RewriteBackup.GetAuthority()
	case *registrypb.Command_ReleaseRecords:
		code = k.ReleaseRecords.GetAuthority()
	case *registrypb.Command_PutDeletion:
		code = k.PutDeletion.GetHolder()
	case *registrypb.Command_PutGuardStep:
		code = k.PutGuardStep.GetBy()
	case *registrypb.Command_KeepWork:
		code = k.KeepWork.GetAuthority()
	case *registrypb.Command_LinkItems:
		code = k.LinkItems.GetAuthority()
	case *registrypb.Command_FinishWork:
		code = k.FinishWork.GetAuthority()
	case *registrypb.Command_BlockRecord:
		code = k.BlockRecord.GetAuthority()
	case *registrypb.Command_DecidePurge:
		code = k.DecidePurge.GetAuthority()
	case *registrypb.Command_PutRemainsSearch:
		code = k.PutRemainsSearch.GetAuthority()
	case *registrypb.Command_ConfirmPurge:
		code = k.ConfirmPurge.GetCode()
	case *registrypb.Command_DeclareLoss:
		code = k.DeclareLoss.GetAuthority()
	case *registrypb.Command_GiveUp:
		code = k.GiveUp.GetAuthority()
	case *registrypb.Command_ExcludeItems:
		code = k.ExcludeItems.GetAuthority()
	case *registrypb.Command_PutDoubt:
		code = divisions.CentreOf(registry.FirstOwner(k.PutDoubt.GetRepository()))
	case *registrypb.Command_PutItemRoots:
		code = k.PutItemRoots.GetAuthority()
	case *registrypb.Command_CloseCentre:
		code = k.CloseCentre.GetBy()
	case *registrypb.Command_ConsentDivisions:
		code = k.ConsentDivisions.GetCode()
	case *registrypb.Command_PutRegion:
		code = k.PutRegion.GetSuperior()
	case *registrypb.Command_DecideRegion:
		code = k.DecideRegion.GetBy()
	case *registrypb.Command_PutDrill:
		code = k.PutDrill.GetCentre()
	case *registrypb.Command_PutStep:
		code = k.PutStep.GetCentre()
	case *registrypb.Command_AssignRecords:
		code = k.AssignRecords.GetAuthority()
	case *registrypb.Command_PutTransferStep:
		code = k.PutTransferStep.GetAuthority()
	case *registrypb.Command_PutPlan:
		code = k.PutPlan.GetCentre()
	case *registrypb.Command_RequestUse:
		code = k.RequestUse.GetCentre()
	case *registrypb.Command_DecideUse:
		code = k.DecideUse.GetCentre()
	case *registrypb.Command_PutRestore:
		code = k.PutRestore.GetCentre()
	case *registrypb.Command_PutAgreement:
		code = k.PutAgreement.GetBy()
	case *registrypb.Command_PutArrival:
		code = k.PutArrival.GetOwner()
	case *registrypb.Command_NameFonds:
		code = k.NameFonds.GetAuthority()
	case *registrypb.Command_PutUnit:
		code = k.PutUnit.GetUnit().GetAuthority()
	case *registrypb.Command_MoveCa:
		code = k.MoveCa.GetCode()
	case *registrypb.Command_RecoverNetwork:
		return nil // any survivor may pass on what the CA has signed
	case *registrypb.Command_ConfirmDecisions:
		code = k.ConfirmDecisions.GetCode()
	case *registrypb.Command_ResealRecord:
		code = k.ResealRecord.GetBy()
	case *registrypb.Command_RetireKeys:
		code = k.RetireKeys.GetCode()
	case *registrypb.Command_RotateKeys:
		code = k.RotateKeys.GetCode()
	case *registrypb.Command_RotateCredential:
		code = k.RotateCredential.GetCode()
	case *registrypb.Command_ConfirmLogKey:
		code = k.ConfirmLogKey.GetCode()
	case *registrypb.Command_RotateLogKey:
		if !caller.Has(identity.Voter) {
			return fmt.Errorf("%s is no voter, and has no key of the log: %w", caller, rpc.ErrDenied)
		}
		return nil
	case *registrypb.Command_ReportLevel:
		code = k.ReportLevel.GetCode()
	case *registrypb.Command_DrainMember:
		code = k.DrainMember.GetCode()
	case *registrypb.Command_PutAuthorityChain:
		code = k.PutAuthorityChain.GetAuthority()
	case *registrypb.Command_PutImportReport:
		code = k.PutImportReport.GetCentre()
	case *registrypb.Command_PutProfile:
		code = k.PutProfile.GetCode()
	case *registrypb.Command_ChangeAddress:
		code = k.ChangeAddress.GetCode()
	case *registrypb.Command_RefundRestore:
		code = k.RefundRestore.GetCentre()
	case *registrypb.Command_PutLogbookHead:
		code = k.PutLogbookHead.GetCode()
	case *registrypb.Command_PutSm2Key:
		code = k.PutSm2Key.GetAuthority()
	case *registrypb.Command_PutTimestamp:
		code = k.PutTimestamp.GetAuthority()
	case *registrypb.Command_PutDeclaration:
		code = k.PutDeclaration.GetCode()
	case *registrypb.Command_InviteMember, *registrypb.Command_EnrolMember, *registrypb.Command_ChangeVote, *registrypb.Command_PrepareRemoval,
		*registrypb.Command_RemoveMember, *registrypb.Command_PrepareProtection, *registrypb.Command_DecideProtection,
		*registrypb.Command_RotateCa, *registrypb.Command_RotateGossipKey, *registrypb.Command_ChangeDivisions:
		if caller.ServerID() != caHolder() {
			return fmt.Errorf("%s may not change the membership or the rules of the network: %w", caller, rpc.ErrDenied)
		}
		return nil
	default:
		return fmt.Errorf("%s may not propose %T: %w", caller, c.GetKind(), rpc.ErrDenied)
	}
	if code != caller.Code {
		return fmt.Errorf("%s may not propose for centre %q: %w", caller, code, rpc.ErrDenied)
	}
	return nil
}
