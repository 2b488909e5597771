package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/registrypb"
)

// BuildLevel is how new this build is. It rises with each release that has a kind of command, or a field of one, which the release before
// cannot read; what came with it is then named in levelOf.
const BuildLevel = 9

// MinLevel is that of the preceding release. A member whose program is older is refused, so no service asks about a level up to this one.
// Apply must not use it: old logs have to replay as they did.
const MinLevel = 8

// RaisingCommand returns a command of [MinLevel] that Apply refuses, and that so changes nothing but the level of the log.
func RaisingCommand() *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_ReportCopy{ReportCopy: &registrypb.CopyReport{}}}
}

// divisionsLevel is the level from which on the table of divisions is in the registry.
const divisionsLevel = 4

// holdersLevel is the level from which on an escrow names its split and its holders.
const holdersLevel = 5

// levelOf returns the lowest level whose builds can read a command.
func levelOf(c *registrypb.Command) uint32 {
	if usesClockLevel(c) {
		return clockLevel
	}
	if usesOutgoingOnly(c) {
		return outgoingLevel
	}
	if usesLinks(c) || usesRemainders(c) {
		return linkLevel
	}
	if c.GetPutRemainsSearch() != nil {
		return remainsSearchLevel
	}
	if c.GetPutRegion() != nil || c.GetDecideRegion() != nil {
		return regionLevel
	}
	if c.GetPutImportReport() != nil {
		return importReportLevel
	}
	if c.GetReleaseRecords().GetTerms().GetLate() {
		return lateOrderLevel
	}
	enrolled := c.GetEnrolMember().GetMember().GetRemoval() // which Apply ignores, but an older build cannot read
	if c.GetPrepareRemoval().GetReplaced() || enrolled.GetReplaced() {
		return replacedRemovalLevel
	}
	if c.GetReleaseRecords().GetTerms().GetRepeats() != 0 {
		return repeatLevel
	}
	if usesCarrying(c) {
		return carryLevel
	}
	if c.GetRecoverNetwork().GetContinuation() != nil || c.GetConfirmDecisions() != nil {
		return continuationLevel
	}
	if c.GetDeclareLoss() != nil || c.GetGiveUp() != nil {
		return lossLevel
	}
	if c.GetPutTransferStep().GetWithLeftOut() {
		return leftOutTransferLevel
	}
	if usesRemainingItems(c) {
		return remainingLevel
	}
	if usesBreakIns(c) {
		return breakInLevel
	}
	if c.GetAssignRecords() != nil || c.GetPutTransferStep().GetWithoutUnit() {
		return assignmentLevel
	}
	if usesTransfers(c) {
		return transferLevel
	}
	if len(c.GetPutDeletion().GetRemains()) > 0 {
		return remainsLevel
	}
	if terms := c.GetReleaseRecords().GetTerms(); terms.GetIssuerSerial() != 0 || len(terms.GetIssuerSignature()) > 0 {
		return issuerLevel
	}
	if d := c.GetPutDeletion(); d.GetLocked() || d.GetLockedUntilMillis() != 0 {
		return deferralLevel
	}
	if c.GetPutGuardStep().GetKind() == registrypb.GuardStep_ADD_HOLDERS {
		return holdingGuardLevel
	}
	if c.GetPutGuardStep() != nil || c.GetReleaseRecords().GetTerms().GetAgreedBy() != "" {
		return guardLevel
	}
	if usesOrderTerms(c) {
		return ordersLevel
	}
	if len(c.GetPutAppraisal().GetItems())+len(c.GetReleaseRecords().GetItemRecords()) > 0 {
		return itemDisposalLevel
	}
	switch k := c.GetKind().(type) {
	case *registrypb.Command_PutEscrow:
		if k.PutEscrow.GetSplit() != "" || len(k.PutEscrow.GetHolders()) > 0 {
			return holdersLevel
		}
	case *registrypb.Command_FoundNetwork:
		if len(k.FoundNetwork.GetDivisions()) > 0 || k.FoundNetwork.GetCountersignDisposal() {
			return max(k.FoundNetwork.GetFounder().GetLevel(), divisionsLevel)
		}
		return max(k.FoundNetwork.GetFounder().GetLevel(), 1)
	case *registrypb.Command_ChangeVote, *registrypb.Command_DrainMember, *registrypb.Command_PrepareRemoval, *registrypb.Command_RemoveMember,
		*registrypb.Command_PutUnit, *registrypb.Command_RotateKeys, *registrypb.Command_RotateLogKey, *registrypb.Command_ConfirmLogKey,
		*registrypb.Command_NoteKeys, *registrypb.Command_PutVerification, *registrypb.Command_RecoverNetwork,
		*registrypb.Command_PutSm2Key, *registrypb.Command_PutTimestamp,
		*registrypb.Command_PutDeclaration, *registrypb.Command_NoteSilence,
		*registrypb.Command_PrepareProtection, *registrypb.Command_DecideProtection,
		*registrypb.Command_PutAppraisal, *registrypb.Command_DecideAppraisal, *registrypb.Command_HoldRecord, *registrypb.Command_LiftHold,
		*registrypb.Command_RewriteBackup, *registrypb.Command_PutDeletion,
		*registrypb.Command_PutDrill, *registrypb.Command_PutPlan,
		*registrypb.Command_PutLogbookHead, *registrypb.Command_PutArrival,
		*registrypb.Command_RotateCa, *registrypb.Command_RotateCredential, *registrypb.Command_RotateGossipKey,
		*registrypb.Command_RequestUse, *registrypb.Command_DecideUse, *registrypb.Command_PutRestore:
		return 2
	case *registrypb.Command_PutStep, *registrypb.Command_PutDoubt:
		return 3
	case *registrypb.Command_ExcludeItems:
		return levelOfExclusions(k.ExcludeItems)
	case *registrypb.Command_CorrectItems:
		return correctionLevel
	case *registrypb.Command_ReportCopy:
		return copyReportLevel
	case *registrypb.Command_PutTextBackup:
		return textLevel
	case *registrypb.Command_PutItemRoots:
		return 4
	case *registrypb.Command_PutRepository:
		if k.PutRepository.GetRepository().GetSeries() != nil {
			return seriesLevel
		}
	case *registrypb.Command_RegisterSubmission:
		if k.RegisterSubmission.GetScanOf() != nil {
			return scanLevel
		}
		if k.RegisterSubmission.GetImport() != nil {
			return importLevel
		}
		if k.RegisterSubmission.GetSeries() != "" {
			return seriesLevel
		}
		if k.RegisterSubmission.GetConverts() != "" {
			return conversionLevel
		}
	case *registrypb.Command_NameFonds:
		return fondsLevel
	case *registrypb.Command_CloseCentre:
		return closureLevel
	case *registrypb.Command_ChangeDivisions, *registrypb.Command_ConsentDivisions:
		if c.GetChangeDivisions().GetKeepNames() {
			return formerNamesLevel
		}
		return divisionsLevel
	case *registrypb.Command_ReleaseRecords:
		if k.ReleaseRecords.GetSignature() != "" {
			return 3
		}
		return 2
	case *registrypb.Command_BlockRecord, *registrypb.Command_DecidePurge, *registrypb.Command_ConfirmPurge:
		return ordersLevel
	case *registrypb.Command_PutProfile, *registrypb.Command_RefundRestore:
		return recoveryLevel
	case *registrypb.Command_PutAuthorityChain:
		return chainLevel
	case *registrypb.Command_RetireKeys:
		return retirementLevel
	case *registrypb.Command_ChangeAddress:
		return addressLevel
	case *registrypb.Command_ChangeBrowsers:
		return 4
	case *registrypb.Command_PutRegistrant:
		if len(k.PutRegistrant.GetRegistrant().GetBrowsers()) > 0 {
			return 4
		}
	case *registrypb.Command_PutPasses:
		return passesLevel
	case *registrypb.Command_PutEvent:
		if k.PutEvent.GetHeld() {
			return 3
		}
	case *registrypb.Command_PutAgreement:
		if a := k.PutAgreement.GetAgreement(); a.GetAmends() != "" || a.GetByMedia() != nil {
			return 2
		}
	}
	return 1
}

// readable returns [ErrUnknownKind] for commands above the state's level.
func (s *State) readable(commands ...*registrypb.Command) error {
	for _, c := range commands {
		if l := levelOf(c); l > s.level {
			return fmt.Errorf("command of level %d, this build reads %d: %w", l, s.level, ErrUnknownKind)
		}
	}
	return nil
}

// Readable returns an error matching [ErrUnknownKind] for a log entry that [State.Apply] would panic at, because a newer build wrote it.
func (s *State) Readable(entry []byte) error {
	_, err := s.acceptable(entry, maxMillis)
	return err
}

// Acceptable is [State.Readable], and also returns an error, matching [ErrFuture], for an entry with a command from after an instant in
// milliseconds: registry time never runs back, so that it would be wrong for good. The entry's bytes must not change afterwards.
func (s *State) Acceptable(entry []byte, latest int64) error {
	commands, err := s.acceptable(entry, latest)
	if err == nil {
		s.accepted.keep(entry, commands)
	}
	return err
}

func (s *State) acceptable(entry []byte, latest int64) ([]*registrypb.Command, error) {
	commands, err := DecodeEntry(entry)
	if errors.Is(err, ErrUnknownKind) {
		return nil, err
	}
	for _, c := range commands { // none if it is no entry, which Apply refuses
		if at := c.GetAtMillis(); at > latest && validMillis(at) {
			return nil, fmt.Errorf("command of %s: %w", FormatTime(at), ErrFuture)
		}
	}
	return commands, s.readable(commands...)
}

// AdmitLevel refuses what some member's build cannot read, which would stop that node.
func (s *State) AdmitLevel(c *registrypb.Command) error {
	if err := s.readable(c); err != nil {
		return err
	}
	older, err := s.HeldUpBy(c)
	if err != nil || len(older) == 0 {
		return err
	}

	var names []string
	for _, m := range older {
		names = append(names, fmt.Sprintf("%s (level %d)", MemberID(m), LevelOf(m)))
	}
	return fmt.Errorf("this needs level %d at every centre, and is held up by %s: %w", levelOf(c), strings.Join(names, ", "), ErrLevel)
}

// HeldUpBy returns the members whose upgrade a command waits for. Once the log has commands of a level, it waits for nobody.
func (s *State) HeldUpBy(c *registrypb.Command) ([]*registrypb.Member, error) {
	level := levelOf(c)
	if level == 1 {
		return nil, nil
	}
	n, err := s.Network()
	if errors.Is(err, ErrNotFound) || err == nil && n.GetLevel() >= level {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	return s.members(func(m *registrypb.Member) bool {
		lost := MemberID(m) == c.GetInviteMember().GetReplaces() || slices.Contains(c.GetRecoverNetwork().GetLost(), MemberID(m))
		return Active(m) && LevelOf(m) < level && !lost // a lost machine cannot be upgraded
	})
}

// LevelOf returns the level of the build that a member runs. Who has never told it runs the first.
func LevelOf(m *registrypb.Member) uint32 { return max(m.GetLevel(), 1) }

// reach notes that the log holds a command of a level: builds below it cannot read the log any more.
func (t *tx) reach(level uint32) {
	if level <= max(t.net.GetLevel(), 1) {
		return
	}
	t.changeNetwork(func(n *registrypb.Network) { n.Level = level })
}

func (t *tx) reportLevel(c *registrypb.ReportLevel) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	switch {
	case c.GetLevel() == 0:
		return refuse(RejectMalformed, "level 0 of %s", MemberID(m))
	case c.GetLevel() == m.GetLevel():
		return Result{Existing: true, Member: MemberID(m)}
	case c.GetLevel() < t.net.GetLevel():
		return refuse(RejectLevel, "%s runs a build of level %d, the log is of level %d", MemberID(m), c.GetLevel(), t.net.GetLevel())
	}
	return t.changeMember(m, func(m *registrypb.Member) { m.Level = c.GetLevel() })
}

// strictLevel is the level of a log from which on orders are signed as a whole, no term is cut short, and the copies of a case are bounded.
const strictLevel = 3

func (t *tx) strict() bool { return t.net.GetLevel() >= strictLevel }
