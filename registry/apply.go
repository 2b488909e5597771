package registry

import (
	"errors"
	"fmt"

	"dengbei/registry/registrypb"
)

// maxBatchBytes is how much Apply collects before it writes. A replica that catches up gets hundreds of entries at once, and needs no more
// memory for that than those that got them one by one.
const maxBatchBytes = 16 << 20

// LogEntry is one committed entry of the Raft log.
type LogEntry struct {
	Index uint64
	Data  []byte // see EncodeEntry

	// Configuration marks an entry that only changes Raft's membership; it moves the applied index.
	Configuration bool
}

// Apply advances the state by committed entries, in order, and returns the results of each entry's commands. It is a
// function of state and entries alone, and gives the same state however entries are grouped into calls. Entries up to
// the applied index are skipped and have nil results. An entry that is no entry has one result with RejectMalformed.
//
// What is written survives a kill of the process only in part, but always as the state after some entry.
//
// Apply panics when going on would fork the registry: the database cannot be read or written, or a command is newer
// than this build.
func (s *State) Apply(entries []LogEntry) [][]Result {
	defer func() {
		if rebuilt := s.damaged != nil && s.gate.watch.found.Load() != nil; !rebuilt {
			reportHalt(recover(), s.halted)
		}
	}()
	if err := s.gate.enter(); err != nil {
		halt("apply entries", err)
	}
	defer s.gate.leave()
	s.applying.Lock()
	defer s.applying.Unlock()
	t := newTx(s)
	defer func() {
		if t.seeker != nil { // after a panic: the state could not be closed with it open
			_ = t.seeker.Close()
		}
	}()
	out := make([][]Result, len(entries))
	for i, e := range entries {
		if e.Index <= t.meta.applied {
			continue
		}
		if !e.Configuration {
			out[i] = t.entry(e)
		}
		t.meta.applied = e.Index
		if t.bytes > maxBatchBytes || s.pinned(e.Index) {
			t.commit()
			s.servePins()
			t = newTx(s)
		}
	}
	t.commit()
	return out
}

func (t *tx) entry(e LogEntry) []Result {
	commands, err := t.s.accepted.take(e.Data)
	if err == nil {
		err = t.s.readable(commands...)
	}
	if errors.Is(err, ErrUnknownKind) {
		// Admit never proposes a kind above the lowest build of the cluster. Skipping it would fork the state.
		panic(fmt.Sprintf("registry: entry %d: %v: install the release that the other nodes run, then restart", e.Index, err))
	}
	if err != nil {
		r := Result{Reject: RejectMalformed, Detail: fmt.Sprintf("entry %d", e.Index), AtMillis: t.meta.now}
		t.link(e.Index, 0, r)
		return []Result{r}
	}
	results := make([]Result, len(commands))
	for i, c := range commands {
		r := t.command(c)
		r.AtMillis = t.meta.now
		t.link(e.Index, i, r)
		results[i] = r
	}
	return results
}

// command applies one command. A refused command has changed nothing but the registry's time, its notes of clocks and the level of its log.
func (t *tx) command(c *registrypb.Command) Result {
	if !validMillis(c.GetAtMillis()) || !validMillis(c.GetClockMillis()) {
		return refuse(RejectMalformed, "time %d", c.GetAtMillis())
	}
	t.advance(c)
	if found, ok := c.GetKind().(*registrypb.Command_FoundNetwork); ok {
		return t.foundNetwork(found.FoundNetwork)
	}
	if t.net == nil {
		return Result{Reject: RejectNotFounded}
	}
	t.reach(levelOf(c))
	switch k := c.GetKind().(type) {
	case *registrypb.Command_InviteMember:
		return t.inviteMember(k.InviteMember)
	case *registrypb.Command_EnrolMember:
		return t.enrolMember(k.EnrolMember)
	case *registrypb.Command_ChangeBrowsers:
		return t.changeBrowsers(k.ChangeBrowsers)
	case *registrypb.Command_PutRegistrant:
		return t.putRegistrant(k.PutRegistrant)
	case *registrypb.Command_PutAgreement:
		return t.putAgreement(k.PutAgreement)
	case *registrypb.Command_PutRepository:
		return t.putRepository(k.PutRepository)
	case *registrypb.Command_RegisterSubmission:
		return t.registerSubmission(k.RegisterSubmission)
	case *registrypb.Command_PutReceipt:
		return t.putReceipt(k.PutReceipt)
	case *registrypb.Command_PublishCheckpoint:
		return t.publishCheckpoint(k.PublishCheckpoint)
	case *registrypb.Command_SignStatement:
		return t.signStatement(k.SignStatement)
	case *registrypb.Command_PutEscrow:
		return t.putEscrow(k.PutEscrow)
	case *registrypb.Command_RelocateSubmission:
		return t.relocateSubmission(k.RelocateSubmission)
	case *registrypb.Command_PrepareCancellation:
		return t.prepareCancellation(k.PrepareCancellation)
	case *registrypb.Command_ChangeLeftOut:
		return t.changeLeftOut(k.ChangeLeftOut)
	case *registrypb.Command_CancelRecord:
		return t.cancelRecord(k.CancelRecord)
	case *registrypb.Command_PutPasses:
		return t.putPasses(k.PutPasses)
	case *registrypb.Command_PutEvent:
		return t.putEvent(k.PutEvent)
	case *registrypb.Command_MoveCa:
		return t.moveCA(k.MoveCa)
	case *registrypb.Command_ReportLevel:
		return t.reportLevel(k.ReportLevel)
	case *registrypb.Command_ChangeVote:
		return t.changeVote(k.ChangeVote)
	case *registrypb.Command_DrainMember:
		return t.drainMember(k.DrainMember)
	case *registrypb.Command_PrepareRemoval:
		return t.prepareRemoval(k.PrepareRemoval)
	case *registrypb.Command_RemoveMember:
		return t.removeMember(k.RemoveMember)
	case *registrypb.Command_PutSm2Key:
		return t.putSM2Key(k.PutSm2Key)
	case *registrypb.Command_PutTimestamp:
		return t.putTimestamp(k.PutTimestamp)
	case *registrypb.Command_NameFonds:
		return t.nameFonds(k.NameFonds)
	case *registrypb.Command_PutUnit:
		return t.putUnit(k.PutUnit)
	case *registrypb.Command_ResealRecord:
		return t.resealRecord(k.ResealRecord)
	case *registrypb.Command_RetireKeys:
		return t.retireKeys(k.RetireKeys)
	case *registrypb.Command_RotateKeys:
		return t.rotateKeys(k.RotateKeys)
	case *registrypb.Command_RotateLogKey:
		return t.rotateLogKey(k.RotateLogKey)
	case *registrypb.Command_ConfirmLogKey:
		return t.confirmLogKey(k.ConfirmLogKey)
	case *registrypb.Command_NoteKeys:
		return Result{Existing: !t.noteKeys()}
	case *registrypb.Command_PutVerification:
		return t.putVerification(k.PutVerification)
	case *registrypb.Command_PutDeclaration:
		return t.putDeclaration(k.PutDeclaration)
	case *registrypb.Command_PrepareProtection:
		return t.prepareProtection(k.PrepareProtection)
	case *registrypb.Command_DecideProtection:
		return t.decideProtection(k.DecideProtection)
	case *registrypb.Command_NoteSilence:
		return t.noteSilence(k.NoteSilence)
	case *registrypb.Command_DeclareLoss:
		return t.declareLoss(k.DeclareLoss)
	case *registrypb.Command_GiveUp:
		return t.giveUp(k.GiveUp)
	case *registrypb.Command_ExcludeItems:
		return t.excludeItems(k.ExcludeItems)
	case *registrypb.Command_PutDoubt:
		return t.putDoubt(k.PutDoubt)
	case *registrypb.Command_PutAppraisal:
		return t.putAppraisal(k.PutAppraisal)
	case *registrypb.Command_DecideAppraisal:
		return t.decideAppraisal(k.DecideAppraisal)
	case *registrypb.Command_HoldRecord:
		return t.holdRecord(k.HoldRecord)
	case *registrypb.Command_LiftHold:
		return t.liftHold(k.LiftHold)
	case *registrypb.Command_CorrectItems:
		return t.correctItems(k.CorrectItems)
	case *registrypb.Command_ReportCopy:
		return t.reportCopy(k.ReportCopy)
	case *registrypb.Command_PutTextBackup:
		return t.putTextBackup(k.PutTextBackup)
	case *registrypb.Command_RewriteBackup:
		return t.rewriteBackup(k.RewriteBackup)
	case *registrypb.Command_ReleaseRecords:
		return t.putOrder(k.ReleaseRecords)
	case *registrypb.Command_PutDeletion:
		return t.putDeletion(k.PutDeletion)
	case *registrypb.Command_PutGuardStep:
		return t.putGuardStep(k.PutGuardStep)
	case *registrypb.Command_KeepWork:
		return t.keepWork(k.KeepWork)
	case *registrypb.Command_FinishWork:
		return t.finishWork(k.FinishWork)
	case *registrypb.Command_LinkItems:
		return t.linkItems(k.LinkItems)
	case *registrypb.Command_BlockRecord:
		return t.blockRecord(k.BlockRecord)
	case *registrypb.Command_DecidePurge:
		return t.decidePurge(k.DecidePurge)
	case *registrypb.Command_ConfirmPurge:
		return t.confirmPurge(k.ConfirmPurge)
	case *registrypb.Command_PutRemainsSearch:
		return t.putRemainsSearch(k.PutRemainsSearch)
	case *registrypb.Command_PutDrill:
		return t.putDrill(k.PutDrill)
	case *registrypb.Command_RotateCa:
		return t.rotateCA(k.RotateCa)
	case *registrypb.Command_RotateCredential:
		return t.rotateCredential(k.RotateCredential)
	case *registrypb.Command_PutArrival:
		return t.putArrival(k.PutArrival)
	case *registrypb.Command_RotateGossipKey:
		return t.rotateGossipKey(k.RotateGossipKey)
	case *registrypb.Command_PutStep:
		return t.putStep(k.PutStep)
	case *registrypb.Command_AssignRecords:
		return t.assignRecords(k.AssignRecords)
	case *registrypb.Command_PutTransferStep:
		return t.putTransferStep(k.PutTransferStep)
	case *registrypb.Command_PutPlan:
		return t.putPlan(k.PutPlan)
	case *registrypb.Command_PutAuthorityChain:
		return t.putAuthorityChain(k.PutAuthorityChain)
	case *registrypb.Command_PutImportReport:
		return t.putImportReport(k.PutImportReport)
	case *registrypb.Command_PutProfile:
		return t.putProfile(k.PutProfile)
	case *registrypb.Command_ChangeAddress:
		return t.changeAddress(k.ChangeAddress)
	case *registrypb.Command_RefundRestore:
		return t.refundRestore(k.RefundRestore)
	case *registrypb.Command_PutLogbookHead:
		return t.putLogbookHead(k.PutLogbookHead)
	case *registrypb.Command_RequestUse:
		return t.requestUse(k.RequestUse)
	case *registrypb.Command_DecideUse:
		return t.decideUse(k.DecideUse)
	case *registrypb.Command_PutRestore:
		return t.putRestore(k.PutRestore)
	case *registrypb.Command_PutItemRoots:
		return t.putItemRoots(k.PutItemRoots)
	case *registrypb.Command_CloseCentre:
		return t.closeCentre(k.CloseCentre)
	case *registrypb.Command_ChangeDivisions:
		return t.changeDivisions(k.ChangeDivisions)
	case *registrypb.Command_PutRegion:
		return t.putRegion(k.PutRegion)
	case *registrypb.Command_DecideRegion:
		return t.decideRegion(k.DecideRegion)
	case *registrypb.Command_ConsentDivisions:
		return t.consentDivisions(k.ConsentDivisions)
	case *registrypb.Command_RecoverNetwork:
		return t.recoverNetwork(k.RecoverNetwork)
	case *registrypb.Command_ConfirmDecisions:
		return t.confirmDecisions(k.ConfirmDecisions)
	default:
		panic(fmt.Sprintf("registry: command of kind %T has no rule in this build: install a complete release, then restart", k))
	}
}

func refuse(code Reject, format string, args ...any) Result {
	return Result{Reject: code, Detail: fmt.Sprintf(format, args...)}
}
