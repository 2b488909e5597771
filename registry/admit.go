package registry

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/internal/division"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Limits that a leader keeps; a log may hold what an earlier build let in.
const (
	maxNoteBytes     = 64 << 10
	maxReasonBytes   = 1 << 10
	maxAddressBytes  = 255
	maxTitleBytes    = 4 << 10
	maxPathBytes     = 4 << 10
	maxCaseBytes     = 48 << 10
	maxSignatures    = 512
	maxRepositoryDoc = 64 << 10 // bytes of one config or key file
)

// Admit says whether the leader may propose a command. It refuses what no node would or should apply: sizes, names,
// codes that no division has, and signatures that do not verify with the keys that the state knows now. It reads the
// state and changes nothing; at_millis must be set, for a command is judged at the time that it carries.
//
// An admitted command can still be refused when it is applied, after commands that came before it.
func (s *State) Admit(c *registrypb.Command) error {
	if c == nil || c.GetKind() == nil {
		return fmt.Errorf("command without a kind: %w", ErrMalformed)
	}
	if n := proto.Size(c); n > MaxCommandBytes {
		return fmt.Errorf("command of %d bytes, at most %d: %w", n, MaxCommandBytes, ErrTooLarge)
	}
	if n := unknownField(c); n > 0 {
		return fmt.Errorf("command with field %d: %w", n, ErrUnknownKind)
	}
	if !validMillis(c.GetAtMillis()) || c.GetAtMillis() == 0 {
		return fmt.Errorf("command at %d ms: %w", c.GetAtMillis(), ErrMalformed)
	}
	if err := s.AdmitLevel(c); err != nil {
		return err
	}
	now := max(c.GetAtMillis(), s.NowMillis())
	switch k := c.GetKind().(type) {
	case *registrypb.Command_FoundNetwork:
		return admitFounding(k.FoundNetwork)
	case *registrypb.Command_InviteMember:
		return first(s.admitInvitation(k.InviteMember, now), s.admitRevocation(k.InviteMember.GetReplaces()))
	case *registrypb.Command_EnrolMember:
		return s.admitEnrolment(k.EnrolMember, now)
	case *registrypb.Command_ChangeBrowsers:
		return s.admitBrowsers(k.ChangeBrowsers)
	case *registrypb.Command_PutRegistrant:
		return first(s.admitRegistrant(k.PutRegistrant.GetRegistrant()), s.admitSuccession(k.PutRegistrant.GetRegistrant()))
	case *registrypb.Command_PutAgreement:
		a := k.PutAgreement.GetAgreement()
		if err := first(admitID("agreement", a.GetId()), s.admitCode(a.GetOwner()), s.admitHolder(a)); err != nil || a.GetClass() == "" {
			return err
		}
		return admitClass(a.GetClass())
	case *registrypb.Command_PutRepository:
		return s.admitRepository(k.PutRepository.GetRepository())
	case *registrypb.Command_RegisterSubmission:
		return s.admitSubmission(k.RegisterSubmission)
	case *registrypb.Command_PutReceipt:
		return s.admitReceipt(k.PutReceipt.GetReceipt())
	case *registrypb.Command_PublishCheckpoint:
		return s.admitCheckpoint(k.PublishCheckpoint)
	case *registrypb.Command_SignStatement:
		return s.admitStatement(k.SignStatement)
	case *registrypb.Command_PutEscrow:
		return first(s.admitCode(k.PutEscrow.GetCode()), admitHolders(k.PutEscrow))
	case *registrypb.Command_RelocateSubmission:
		return first(s.admitCode(k.RelocateSubmission.GetAuthority()), admitID("repository", k.RelocateSubmission.GetManifest().GetRepository()))
	case *registrypb.Command_PrepareCancellation:
		return s.admitPreparation(k.PrepareCancellation, now)
	case *registrypb.Command_ChangeLeftOut:
		return s.admitLeftOut(k.ChangeLeftOut)
	case *registrypb.Command_CancelRecord:
		return s.admitCancellation(k.CancelRecord, now)
	case *registrypb.Command_PutPasses:
		return s.admitCode(k.PutPasses.GetCentre())
	case *registrypb.Command_PutEvent:
		return s.admitEvent(k.PutEvent)
	case *registrypb.Command_MoveCa:
		return s.admitCode(k.MoveCa.GetCode())
	case *registrypb.Command_ReportLevel:
		return s.admitCode(k.ReportLevel.GetCode())
	case *registrypb.Command_DrainMember:
		return s.admitCode(k.DrainMember.GetCode())
	case *registrypb.Command_ChangeVote:
		return s.admitVote(k.ChangeVote)
	case *registrypb.Command_PrepareRemoval:
		return s.admitPrepareRemoval(k.PrepareRemoval, now)
	case *registrypb.Command_RemoveMember:
		return s.admitRemoval(k.RemoveMember, now)
	case *registrypb.Command_PutSm2Key:
		return s.admitCode(k.PutSm2Key.GetAuthority())
	case *registrypb.Command_PutTimestamp:
		return first(s.admitCode(k.PutTimestamp.GetAuthority()), s.admitTimestamp(k.PutTimestamp))
	case *registrypb.Command_NameFonds:
		return s.admitCode(k.NameFonds.GetAuthority())
	case *registrypb.Command_PutUnit:
		return s.admitUnit(k.PutUnit.GetUnit(), now)
	case *registrypb.Command_ResealRecord:
		return nil // Apply checks all of it
	case *registrypb.Command_RetireKeys:
		return admitRetirement(k.RetireKeys)
	case *registrypb.Command_RotateKeys:
		return s.admitRotation(k.RotateKeys)
	case *registrypb.Command_RotateLogKey, *registrypb.Command_ConfirmLogKey, *registrypb.Command_NoteKeys:
		return nil // Apply checks all of it
	case *registrypb.Command_PutVerification:
		return s.admitVerification(k.PutVerification)
	case *registrypb.Command_PutDeclaration:
		return s.admitDeclaration(k.PutDeclaration)
	case *registrypb.Command_PrepareProtection:
		return admitProtection(k.PrepareProtection, now)
	case *registrypb.Command_DecideProtection:
		return nil // Apply checks all of it
	case *registrypb.Command_NoteSilence:
		return s.admitCode(k.NoteSilence.GetCode())
	case *registrypb.Command_DeclareLoss, *registrypb.Command_GiveUp, *registrypb.Command_ExcludeItems:
		return nil // Apply checks all of it
	case *registrypb.Command_PutDoubt:
		return first(s.admitCode(k.PutDoubt.GetHolder()), admitID("repository", k.PutDoubt.GetRepository()))
	case *registrypb.Command_PutAppraisal:
		return s.admitAppraisal(k.PutAppraisal)
	case *registrypb.Command_DecideAppraisal:
		return s.admitAppraisalDecision(k.DecideAppraisal)
	case *registrypb.Command_HoldRecord:
		return s.admitHold(k.HoldRecord.GetCentre(), k.HoldRecord.GetSeq(), k.HoldRecord.GetSealed())
	case *registrypb.Command_LiftHold:
		return s.admitHold(k.LiftHold.GetCentre(), k.LiftHold.GetSeq(), k.LiftHold.GetSealed())
	case *registrypb.Command_CorrectItems:
		return s.admitCorrections(k.CorrectItems)
	case *registrypb.Command_ReportCopy:
		return admitID("repository", k.ReportCopy.GetRepository())
	case *registrypb.Command_PutTextBackup:
		return s.admitTextBackup(k.PutTextBackup)
	case *registrypb.Command_RewriteBackup:
		return first(s.admitCode(k.RewriteBackup.GetAuthority()), admitID("repository", k.RewriteBackup.GetManifest().GetRepository()))
	case *registrypb.Command_ReleaseRecords:
		return s.admitRelease(k.ReleaseRecords, now)
	case *registrypb.Command_PutDeletion:
		return s.admitCode(k.PutDeletion.GetHolder())
	case *registrypb.Command_PutGuardStep:
		return nil // Apply checks all of it
	case *registrypb.Command_KeepWork:
		return s.admitCode(k.KeepWork.GetAuthority())
	case *registrypb.Command_FinishWork:
		return s.admitCode(k.FinishWork.GetAuthority())
	case *registrypb.Command_LinkItems:
		return s.admitCode(k.LinkItems.GetAuthority())
	case *registrypb.Command_BlockRecord:
		return first(s.admitCode(k.BlockRecord.GetAuthority()), admitSealed(k.BlockRecord.GetSealed()))
	case *registrypb.Command_DecidePurge:
		return first(s.admitCode(k.DecidePurge.GetAuthority()), admitSealed(k.DecidePurge.GetSealed()))
	case *registrypb.Command_ConfirmPurge:
		return s.admitCode(k.ConfirmPurge.GetCode())
	case *registrypb.Command_PutRemainsSearch:
		return first(s.admitCode(k.PutRemainsSearch.GetAuthority()), admitSealed(k.PutRemainsSearch.GetSealed()))
	case *registrypb.Command_PutDrill:
		return s.admitDrill(k.PutDrill)
	case *registrypb.Command_RotateCa:
		return admitCA(k.RotateCa)
	case *registrypb.Command_RotateCredential, *registrypb.Command_RotateGossipKey, *registrypb.Command_PutArrival:
		return nil // Apply checks all of it
	case *registrypb.Command_PutStep:
		return s.admitStep(k.PutStep)
	case *registrypb.Command_AssignRecords:
		return s.admitAssignment(k.AssignRecords)
	case *registrypb.Command_PutTransferStep:
		return s.admitTransferStep(k.PutTransferStep)
	case *registrypb.Command_PutPlan:
		return s.admitPlan(k.PutPlan)
	case *registrypb.Command_PutAuthorityChain:
		return s.admitCode(k.PutAuthorityChain.GetAuthority())
	case *registrypb.Command_PutImportReport:
		return s.admitCode(k.PutImportReport.GetCentre())
	case *registrypb.Command_PutProfile:
		return s.admitCode(k.PutProfile.GetCode())
	case *registrypb.Command_ChangeAddress:
		m := k.ChangeAddress
		return admitAddresses(m.GetCode(), m.GetPeerAddress(), m.GetGossipAddress(), m.GetWebAddress())
	case *registrypb.Command_RefundRestore:
		return s.admitCode(k.RefundRestore.GetCentre())
	case *registrypb.Command_PutLogbookHead:
		return s.admitCode(k.PutLogbookHead.GetCode())
	case *registrypb.Command_RequestUse:
		return s.admitUse(k.RequestUse, now)
	case *registrypb.Command_DecideUse:
		return s.admitUseDecision(k.DecideUse, now)
	case *registrypb.Command_PutRestore:
		return s.admitRestore(k.PutRestore)
	case *registrypb.Command_PutItemRoots:
		return s.admitItemRoots(k.PutItemRoots)
	case *registrypb.Command_CloseCentre:
		return s.admitClosure(k.CloseCentre)
	case *registrypb.Command_PutRegion:
		return s.admitRegion(k.PutRegion)
	case *registrypb.Command_ChangeDivisions, *registrypb.Command_ConsentDivisions, *registrypb.Command_DecideRegion:
		return nil // Apply checks all of it
	case *registrypb.Command_RecoverNetwork:
		return s.admitRecovery(k.RecoverNetwork)
	case *registrypb.Command_ConfirmDecisions:
		return nil // Apply stores nothing of it
	default:
		return fmt.Errorf("command %T: %w", k, ErrUnknownKind)
	}
}

func first(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *State) admitCode(code string) error { return division.Admit(s.admitted(), code) }

func admitID(what, id string) error {
	if !validID(id) {
		return fmt.Errorf("%s %.80q: want 1 to 255 bytes without blanks: %w", what, id, ErrMalformed)
	}
	return nil
}

func admitName(what, name string) error {
	if !validName(name) {
		return fmt.Errorf("name of %s %.80q: want 1 to 255 bytes, no control characters, no blank around it: %w", what, name, ErrMalformed)
	}
	return nil
}

func admitClass(class string) error {
	if !ValidClass(class) {
		return fmt.Errorf("class %.80q: want 1 to %d of a-z 0-9 -, the first a letter: %w", class, maxClassBytes, ErrMalformed)
	}
	return nil
}

func admitText(what, text string, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("%s of %d bytes, at most %d: %w", what, len(text), limit, ErrMalformed)
	}
	return nil
}

func admitLength(what string, b []byte, want int) error {
	if len(b) != want {
		return fmt.Errorf("%s of %d bytes, want %d: %w", what, len(b), want, ErrMalformed)
	}
	return nil
}

func admitFounding(c *registrypb.FoundNetwork) error {
	if !tlog.ValidKeyName(c.GetOrigin()) {
		return fmt.Errorf("log name %.80q: want UTF-8 without blanks or +: %w", c.GetOrigin(), ErrMalformed)
	}
	v, err := note.NewVerifier(c.GetLogVkey())
	if err != nil || v.Name() != c.GetOrigin() {
		return fmt.Errorf("log key %.80q is no verifier key of %s: %w", c.GetLogVkey(), c.GetOrigin(), ErrMalformed)
	}
	if len(c.GetCaCertificate()) == 0 {
		return fmt.Errorf("network without the certificate of its authority: %w", ErrMalformed)
	}
	table := division.Zhejiang()
	if d, err := foundDivisions(c); err != nil {
		return err
	} else if d != nil {
		table = d.table
	}
	return first(admitName("the network", c.GetName()), admitMember(c.GetOrigin(), c.GetFounder()), division.AdmitCurrent(table, c.GetFounder().GetCode()))
}

func admitMember(origin string, m *registrypb.Member) error {
	if err := admitAddresses(m.GetCode(), m.GetPeerAddress(), m.GetGossipAddress(), m.GetWebAddress()); err != nil {
		return err
	}
	if m.GetAddressGeneration() != 0 { // a build of level 4 could not read it
		return fmt.Errorf("centre %s enrols with changed addresses: %w", m.GetCode(), ErrMalformed)
	}
	if len(m.GetRetiredRecipients()) > 0 || m.GetKeysRetiredAtMillis() != 0 { // nor one of level 5 this
		return fmt.Errorf("centre %s enrols with retired keys: %w", m.GetCode(), ErrMalformed)
	}
	if err := tlog.CheckAuthorityKey(m.GetAuthorityVkey(), origin, m.GetCode()); err != nil {
		return fmt.Errorf("authority key of %s: %w (%w)", m.GetCode(), ErrMalformed, err)
	}
	if err := tlog.CheckCosignerKey(m.GetCosignerVkey(), origin, m.GetCode()); err != nil {
		return fmt.Errorf("cosigner key of %s: %w (%w)", m.GetCode(), ErrMalformed, err)
	}
	if !strings.HasPrefix(m.GetSealingRecipient(), "age1") {
		return fmt.Errorf("centre %s needs an age recipient: %w", m.GetCode(), ErrMalformed)
	}
	if m.GetLongitudeE6() < -180e6 || m.GetLongitudeE6() > 180e6 || m.GetLatitudeE6() < -90e6 || m.GetLatitudeE6() > 90e6 {
		return fmt.Errorf("coordinates of %s: want micro-degrees: %w", m.GetCode(), ErrMalformed)
	}
	d := m.GetDomain()
	for _, text := range []string{d.GetSite(), d.GetPower(), d.GetArray(), d.GetAdministrator()} {
		if err := admitText("failure domain", text, 255); err != nil {
			return err
		}
	}
	return first(admitLength("digest of the credential", m.GetCredentialSha256(), sha256.Size),
		admitLength("receipt key", m.GetReceiptKey(), ed25519.PublicKeySize),
		admitText("verifier key", m.GetCosignerVkey(), 1<<10), admitText("recipient", m.GetSealingRecipient(), 1<<10))
}

func (s *State) admitInvitation(c *registrypb.InviteMember, now int64) error {
	if c.GetExpiresAtMillis() <= now {
		return fmt.Errorf("invitation for %s: %w", c.GetCode(), ErrInvitationExpired)
	}
	return first(admitLength("hash of the token", c.GetTokenSha256(), sha256.Size), s.admitCentre(c.GetCode()))
}

// admitRevocation keeps the member that has the CA: without it nobody could be invited, not even itself.
func (s *State) admitRevocation(serverID string) error {
	holder, err := s.CAHolder()
	if err == nil && holder == serverID {
		err = fmt.Errorf("revocation of %s: %w", serverID, ErrCAHolder)
	}
	return err
}

func (s *State) admitEnrolment(c *registrypb.EnrolMember, now int64) error {
	inv, err := s.Invitation(c.GetTokenSha256())
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("enrolment of %.12q: %w", c.GetMember().GetCode(), ErrInvitation)
	}
	if err != nil {
		return err
	}
	if inv.GetUsedBySerial() == 0 && inv.GetInvite().GetExpiresAtMillis() <= now {
		return fmt.Errorf("enrolment of %.12q: %w", c.GetMember().GetCode(), ErrInvitationExpired)
	}
	n, err := s.Network()
	if err != nil {
		return err
	}
	if err := s.admitAuthorityKey(c.GetMember()); err != nil {
		return err
	}
	return first(admitMember(n.GetOrigin(), c.GetMember()), s.admitCentre(c.GetMember().GetCode()))
}

// admitCentre refuses a code under which no centre may enrol. The centre of a retired division keeps its records until it is closed, so
// it may enrol again.
func (r *Reader) admitCentre(code string) error {
	if keeper := r.CentreOf(code); keeper != code {
		return fmt.Errorf("centre %s is closed, and centre %s has its records: %w", code, keeper, ErrUnknownCode)
	}
	retired := division.AdmitCurrent(r.admitted(), code)
	if retired == nil {
		return nil
	}
	earlier, err := r.members(func(m *registrypb.Member) bool { return m.GetCode() == code })
	if err != nil || len(earlier) > 0 {
		return err
	}
	return retired
}

// admitAuthorityKey refuses a key that its authority has replaced: what it signs now would count for nothing.
func (s *State) admitAuthorityKey(m *registrypb.Member) error {
	all, err := s.Authorities()
	if err != nil {
		return err
	}
	known := func(a tlog.PolicyAuthority) bool { return a.VKey == m.GetAuthorityVkey() }
	counts := func(k tlog.AuthorityKey) bool { return k.VKey == m.GetAuthorityVkey() }
	if slices.ContainsFunc(all.Authorities, known) && !slices.ContainsFunc(all.AuthorityKeys(m.GetCode(), s.Size()), counts) {
		return fmt.Errorf("authority key of %s was replaced by another one: %w", m.GetCode(), ErrKeyTaken)
	}
	return nil
}

// maxAuthorityKeys bounds how often an authority changes its key: all of them stand in every policy file.
const maxAuthorityKeys = 64

func (s *State) admitRotation(c *registrypb.RotateKeys) error {
	all, err := s.Authorities()
	if err != nil {
		return err
	}
	had := 0
	for _, a := range all.Authorities {
		if a.Code == c.GetCode() {
			had++
		}
	}
	if had >= maxAuthorityKeys {
		return fmt.Errorf("authority %s has had %d keys, and all of them stand in every policy file: %w", c.GetCode(), had, ErrTooLarge)
	}
	return s.admitCode(c.GetCode())
}

// admitResponsible refuses an authority that is not that of a unit's division. The centre of a merged division looks after its units
// until it is closed: they need credentials to reach their records there.
func (s *State) admitResponsible(id, authority string) error {
	code, _, _ := strings.Cut(id, "/")
	if code == authority && s.admitCentre(code) == nil {
		// A unit that the successor has entered stays the successor's.
		unit, err := s.Unit(id)
		registrant, _ := s.Registrant(id)
		if errors.Is(err, ErrNotFound) || unit.GetAuthority() == code && cmp.Or(registrant.GetAuthority(), code) == code {
			return nil
		}
	}
	responsible, err := s.admitted().Current(code)
	if err == nil && responsible.Code != authority {
		err = fmt.Errorf("registrant %.80q belongs to centre %s, not to %.12q: %w", id, responsible.Code, authority, ErrUnknownRegistrant)
	}
	return err
}

func (s *State) admitRegistrant(r *registrypb.Registrant) error {
	return first(s.admitResponsible(r.GetId(), r.GetAuthority()), admitID("registrant", r.GetId()), s.admitCentre(r.GetAuthority()),
		admitLength("digest of the registrant's credential", r.GetCredentialSha256(), sha256.Size),
		admitName("registrant", r.GetName()), admitText("fonds", r.GetFonds(), 255),
		admitLength("public key of the registrant", r.GetPublicKey(), ed25519.PublicKeySize))
}

// maxSuccessions bounds how many registrants one can take the place of.
const maxSuccessions = 64

// admitSuccession wants registered predecessors from the same jurisdiction.
func (s *State) admitSuccession(r *registrypb.Registrant) error {
	if len(r.GetSucceeds()) > maxSuccessions {
		return fmt.Errorf("registrant %s succeeds %d others, at most %d: %w", r.GetId(), len(r.GetSucceeds()), maxSuccessions, ErrMalformed)
	}
	for _, id := range r.GetSucceeds() {
		old, err := s.Registrant(id)
		if errors.Is(err, ErrNotFound) {
			return fmt.Errorf("registrant %s succeeds %.80q: %w", r.GetId(), id, ErrUnknownRegistrant)
		}
		if err != nil {
			return err
		}
		if responsible, err := s.admitted().Current(old.GetAuthority()); err != nil || responsible.Code != r.GetAuthority() && old.GetAuthority() != r.GetAuthority() {
			return fmt.Errorf("registrant %s succeeds %s of authority %s: %w", r.GetId(), id, old.GetAuthority(), ErrUnknownRegistrant)
		}
	}
	return nil
}

func (s *State) admitRepository(r *registrypb.Repository) error {
	seen := make(map[string]bool, len(r.GetFiles()))
	keys := 0
	for _, f := range r.GetFiles() {
		name, isKey := strings.CutPrefix(f.GetName(), "keys/")
		if seen[f.GetName()] || (isKey && !validHex(name, 64)) || (!isKey && name != "config") {
			return fmt.Errorf("file %.80q of repository %s: want config and keys/<64 hex>, each once: %w", f.GetName(), r.GetId(), ErrMalformed)
		}
		if len(f.GetContent()) == 0 || len(f.GetContent()) > maxRepositoryDoc {
			return fmt.Errorf("file %s of repository %s has %d bytes: %w", f.GetName(), r.GetId(), len(f.GetContent()), ErrMalformed)
		}
		seen[f.GetName()] = true
		if isKey {
			keys++
		}
	}
	if !seen["config"] || keys == 0 {
		return fmt.Errorf("repository %s: config and at least one key cannot be rebuilt and must be registered: %w", r.GetId(), ErrMalformed)
	}
	return first(admitID("repository", r.GetId()), s.admitCode(r.GetOwner()), admitClass(r.GetClass()))
}

func (s *State) admitSubmission(c *registrypb.RegisterSubmission) error {
	if len(c.GetSubmission()) != sha256.Size || !validSubmission(c) {
		return fmt.Errorf("submission %x of %.12q: lengths of seeds, digests and names: %w", c.GetSubmission(), c.GetAuthority(), ErrMalformed)
	}
	if err := s.admitCode(c.GetAuthority()); err != nil {
		return err
	}
	if err := admitText("sealed case", string(c.GetSealedCase()), maxCaseBytes); err != nil {
		return err
	}
	if !CaseFits(c.GetSealedCase(), len(c.GetRecords())) {
		return fmt.Errorf("submission %x: %d records with a case of %d bytes each, at most %d bytes together: hand them in as several submissions: %w",
			c.GetSubmission(), len(c.GetRecords()), len(c.GetSealedCase()), maxCaseCopyBytes, ErrTooLarge)
	}
	for i, r := range c.GetRecords() {
		if !tlog.ValidSignature(r.GetDecisionSignature()) {
			return fmt.Errorf("record %d of submission %x: decision is not the base64 of a signature: %w", i, c.GetSubmission(), ErrMalformed)
		}
		if err := first(admitText("title", r.GetTitle(), maxTitleBytes), admitText("path", r.GetPath(), maxPathBytes)); err != nil {
			return err
		}
		if len(r.GetSealed()) == 0 || r.GetPath() == "" {
			return fmt.Errorf("record %d of submission %x: sealed fields and path are missing: %w", i, c.GetSubmission(), ErrMalformed)
		}
	}
	err := first(s.admitHandingIn(c), s.admitDecision(c), s.admitAmendments(c))
	if err != nil && s.registered(c) {
		return nil // a lost reply is asked for: the registrant may have changed since, its records have not
	}
	return err
}

// admitDecision wants decisions and amendments signed with the authority's present keys.
func (s *State) admitDecision(c *registrypb.RegisterSubmission) error {
	m, err := s.Member(c.GetAuthority())
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("decision of %s: %w", c.GetAuthority(), ErrNotMember)
	}
	if err != nil {
		return err
	}
	if c.GetVkey() != "" && m.GetAuthorityVkey() != c.GetVkey() {
		return fmt.Errorf("decision of %s with %.80q: %w", c.GetAuthority(), c.GetVkey(), ErrUnknownKey)
	}
	k, err := s.AuthorityKey(m.GetAuthorityVkey())
	if err == nil && !decidedWithBoth(k, c) {
		err = fmt.Errorf("decision of %s: %w", c.GetAuthority(), ErrNoSM2)
	}
	return err
}

// registered reports whether an authority has registered a submission.
func (s *State) registered(c *registrypb.RegisterSubmission) bool {
	_, err := s.Outcome(c.GetAuthority(), c.GetSubmission())
	return err == nil
}

// admitHandingIn checks who handed a submission in.
func (s *State) admitHandingIn(c *registrypb.RegisterSubmission) error {
	find, own := s.Registrant, ownStatement(c)
	if own != nil {
		find = s.Submitter
	}
	registrant, err := find(c.GetRegistrant())
	if errors.Is(err, ErrNotFound) || (err == nil && !takesFrom(c, registrant)) {
		return fmt.Errorf("registrant %.80q: %w", c.GetRegistrant(), ErrUnknownRegistrant)
	}
	if err != nil {
		return err
	}
	if own != nil {
		return s.admitOwn(c, own)
	}
	if !SignedBy(registrant, SubmissionStatement(c.GetSubmission()), c.GetRegistrantSignature()) {
		return fmt.Errorf("submission %x of %s: %w", c.GetSubmission(), c.GetRegistrant(), ErrSignature)
	}
	return s.MayHandIn(c.GetRegistrant(), c.GetReceivedAtMillis())
}

func (s *State) admitReceipt(r *registrypb.Receipt) error {
	if err := first(s.admitCode(r.GetHolder()), admitID("repository", r.GetRepository()),
		admitLength("digest of the manifest", r.GetManifest(), sha256.Size)); err != nil {
		return err
	}
	holder, err := s.Member(r.GetHolder())
	if errors.Is(err, ErrNotFound) || (err == nil && holder.GetSerial() != r.GetHolderSerial()) {
		return fmt.Errorf("receipt of %s: %w", ServerID(r.GetHolder(), r.GetHolderSerial()), ErrNotMember)
	}
	if err != nil {
		return err
	}
	if len(holder.GetReceiptKey()) != ed25519.PublicKeySize || !ed25519.Verify(holder.GetReceiptKey(), ReceiptStatement(r), r.GetSignature()) {
		return fmt.Errorf("receipt of %s for %s: %w", r.GetHolder(), r.GetRepository(), ErrSignature)
	}
	return nil
}

func (s *State) admitCheckpoint(c *registrypb.PublishCheckpoint) error {
	if len(c.GetNote()) > maxNoteBytes {
		return fmt.Errorf("note of %d bytes, at most %d: %w", len(c.GetNote()), maxNoteBytes, ErrTooLarge)
	}
	if s.check == nil {
		return fmt.Errorf("checkpoint of size %d: this node has no policy to check it with: %w", c.GetSize(), ErrSignature)
	}
	if err := s.check(c); err != nil {
		return fmt.Errorf("checkpoint of size %d: %w", c.GetSize(), err)
	}
	return nil
}

func (s *State) admitStatement(c *registrypb.SignStatement) error {
	if n := len(c.GetSignatures()); n == 0 || n > maxSignatures {
		return fmt.Errorf("%d signatures of %.12q, want 1 to %d: %w", n, c.GetAuthority(), maxSignatures, ErrMalformed)
	}
	if err := s.admitCode(c.GetAuthority()); err != nil {
		return err
	}
	m, err := s.Member(c.GetAuthority())
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("statements of %s: %w", c.GetAuthority(), ErrNotMember)
	}
	if err != nil {
		return err
	}
	if m.GetAuthorityVkey() != c.GetVkey() {
		return fmt.Errorf("statements of %s with %.80q: %w", c.GetAuthority(), c.GetVkey(), ErrUnknownKey)
	}
	n, err := s.Network()
	if err != nil {
		return err
	}
	k, err := s.AuthorityKey(c.GetVkey())
	if err != nil {
		return err
	}
	seen := make(map[uint64]bool, len(c.GetSignatures()))
	for _, sig := range c.GetSignatures() {
		if seen[sig.GetSeq()] {
			return fmt.Errorf("two statements of %s for position %d: %w", c.GetAuthority(), sig.GetSeq(), ErrMalformed)
		}
		seen[sig.GetSeq()] = true
		rec, err := s.RecordBySeq(sig.GetSeq())
		if errors.Is(err, ErrNotFound) || (err == nil && rec.GetAuthority() != c.GetAuthority()) {
			return fmt.Errorf("statement of %s for position %d: %w", c.GetAuthority(), sig.GetSeq(), ErrUnknownRecord)
		}
		if err != nil {
			return err
		}
		commitment, err := Commitment(n.GetOrigin(), rec)
		if err != nil {
			return err
		}
		statement := CertificateStatement(n.GetOrigin(), rec.GetNumber(), rec.GetSeq(), commitment)
		if err := k.Verify(rec.GetSeq(), statement, sig.GetSignature()); err != nil {
			return fmt.Errorf("statement for %s: %w (%w)", rec.GetNumber(), ErrSignature, err)
		}
	}
	return nil
}
