package registry

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/big"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const (
	testOrigin = "zj.example/registry/1"
	hangzhou   = "330100" // founds the network
	shangcheng = "330102" // owns the records
	wenzhou    = "330300" // holds its backups
	day        = int64(24 * 60 * 60 * 1000)
	started    = int64(1_790_000_000_000) // 2026-09-21 in Shanghai
)

// digestOf is 32 bytes that depend on what is said.
func digestOf(what ...any) []byte {
	d := sha256.Sum256([]byte(fmt.Sprint(what...)))
	return d[:]
}

func testKey(what ...any) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(digestOf(what...)) }

func publicKey(k ed25519.PrivateKey) []byte { return k.Public().(ed25519.PublicKey) }

// testVKey is the signed-note verifier key of k.
func testVKey(name string, k ed25519.PrivateKey) string {
	pub := append([]byte{1}, publicKey(k)...)
	sum := sha256.Sum256(append([]byte(name+"\n"), pub...))
	return fmt.Sprintf("%s+%08x+%s", name, binary.BigEndian.Uint32(sum[:]), base64.StdEncoding.EncodeToString(pub))
}

// cmd makes a command of its kind. The CA signs what is not signed yet.
func cmd(atMillis int64, kind any) *registrypb.Command {
	c := &registrypb.Command{AtMillis: atMillis}
	switch k := kind.(type) {
	case *registrypb.FoundNetwork:
		c.Kind = &registrypb.Command_FoundNetwork{FoundNetwork: k}
	case *registrypb.ChangeDivisions:
		c.Kind = &registrypb.Command_ChangeDivisions{ChangeDivisions: k}
	case *registrypb.ClosureStep:
		c.Kind = &registrypb.Command_CloseCentre{CloseCentre: k}
	case *registrypb.Region:
		c.Kind = &registrypb.Command_PutRegion{PutRegion: k}
	case *registrypb.DecideRegion:
		c.Kind = &registrypb.Command_DecideRegion{DecideRegion: k}
	case *registrypb.ConsentDivisions:
		c.Kind = &registrypb.Command_ConsentDivisions{ConsentDivisions: k}
	case *registrypb.InviteMember:
		c.Kind = &registrypb.Command_InviteMember{InviteMember: k}
		k.Signature = signedOnce(k.Signature, InvitationStatement(testOrigin, k))
	case *registrypb.EnrolMember:
		c.Kind = &registrypb.Command_EnrolMember{EnrolMember: k}
		k.Signature = signedOnce(k.Signature, EnrolmentStatement(testOrigin, k))
	case *registrypb.Registrant:
		c.Kind = &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{Registrant: k}}
	case *registrypb.Agreement:
		c.Kind = &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{Agreement: k, By: k.GetOwner()}}
	case *registrypb.PutAgreement:
		c.Kind = &registrypb.Command_PutAgreement{PutAgreement: k}
	case *registrypb.Repository:
		c.Kind = &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{Repository: k}}
	case *registrypb.RegisterSubmission:
		c.Kind = &registrypb.Command_RegisterSubmission{RegisterSubmission: k}
	case *registrypb.Receipt:
		c.Kind = &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: k}}
	case *registrypb.PublishCheckpoint:
		c.Kind = &registrypb.Command_PublishCheckpoint{PublishCheckpoint: k}
	case *registrypb.SignStatement:
		c.Kind = &registrypb.Command_SignStatement{SignStatement: k}
	case *registrypb.PutEscrow:
		c.Kind = &registrypb.Command_PutEscrow{PutEscrow: k}
	case *registrypb.RelocateSubmission:
		c.Kind = &registrypb.Command_RelocateSubmission{RelocateSubmission: k}
	case *registrypb.PrepareCancellation:
		c.Kind = &registrypb.Command_PrepareCancellation{PrepareCancellation: k}
	case *registrypb.ChangeLeftOut:
		c.Kind = &registrypb.Command_ChangeLeftOut{ChangeLeftOut: k}
	case *registrypb.CancelRecord:
		c.Kind = &registrypb.Command_CancelRecord{CancelRecord: k}
	case *registrypb.Event:
		c.Kind = &registrypb.Command_PutEvent{PutEvent: k}
	case *registrypb.MoveCA:
		c.Kind = &registrypb.Command_MoveCa{MoveCa: k}
	case *registrypb.ReportLevel:
		c.Kind = &registrypb.Command_ReportLevel{ReportLevel: k}
	case *registrypb.ChangeVote:
		c.Kind = &registrypb.Command_ChangeVote{ChangeVote: k}
	case *registrypb.DrainMember:
		c.Kind = &registrypb.Command_DrainMember{DrainMember: k}
	case *registrypb.PrepareRemoval:
		c.Kind = &registrypb.Command_PrepareRemoval{PrepareRemoval: k}
	case *registrypb.RemoveMember:
		c.Kind = &registrypb.Command_RemoveMember{RemoveMember: k}
	case *registrypb.PutSM2Key:
		c.Kind = &registrypb.Command_PutSm2Key{PutSm2Key: k}
	case *registrypb.Timestamp:
		c.Kind = &registrypb.Command_PutTimestamp{PutTimestamp: k}
	case *registrypb.Unit:
		c.Kind = &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: k}}
	case *registrypb.NameFonds:
		c.Kind = &registrypb.Command_NameFonds{NameFonds: k}
	case *registrypb.DeclareLoss:
		c.Kind = &registrypb.Command_DeclareLoss{DeclareLoss: k}
	case *registrypb.KeepWork:
		c.Kind = &registrypb.Command_KeepWork{KeepWork: k}
	case *registrypb.LinkItems:
		c.Kind = &registrypb.Command_LinkItems{LinkItems: k}
	case *registrypb.FinishWork:
		c.Kind = &registrypb.Command_FinishWork{FinishWork: k}
	case *registrypb.ExcludeItems:
		c.Kind = &registrypb.Command_ExcludeItems{ExcludeItems: k}
	case *registrypb.GiveUp:
		c.Kind = &registrypb.Command_GiveUp{GiveUp: k}
	case *registrypb.ResealRecord:
		c.Kind = &registrypb.Command_ResealRecord{ResealRecord: k}
	case *registrypb.ConfirmDecisions:
		c.Kind = &registrypb.Command_ConfirmDecisions{ConfirmDecisions: k}
	case *registrypb.RetireKeys:
		c.Kind = &registrypb.Command_RetireKeys{RetireKeys: k}
	case *registrypb.RotateKeys:
		c.Kind = &registrypb.Command_RotateKeys{RotateKeys: k}
	case *registrypb.ChangeBrowsers:
		c.Kind = &registrypb.Command_ChangeBrowsers{ChangeBrowsers: k}
	case *registrypb.RotateLogKey:
		c.Kind = &registrypb.Command_RotateLogKey{RotateLogKey: k}
	case *registrypb.ConfirmLogKey:
		c.Kind = &registrypb.Command_ConfirmLogKey{ConfirmLogKey: k}
	case *registrypb.NoteKeys:
		c.Kind = &registrypb.Command_NoteKeys{NoteKeys: k}
	case *registrypb.Verification:
		c.Kind = &registrypb.Command_PutVerification{PutVerification: k}
	case *registrypb.Declaration:
		c.Kind = &registrypb.Command_PutDeclaration{PutDeclaration: k}
	case *registrypb.PrepareProtection:
		c.Kind = &registrypb.Command_PrepareProtection{PrepareProtection: k}
	case *registrypb.DecideProtection:
		c.Kind = &registrypb.Command_DecideProtection{DecideProtection: k}
	case *registrypb.NoteSilence:
		c.Kind = &registrypb.Command_NoteSilence{NoteSilence: k}
	case *registrypb.CorrectItems:
		c.Kind = &registrypb.Command_CorrectItems{CorrectItems: k}
	case *registrypb.CopyReport:
		c.Kind = &registrypb.Command_ReportCopy{ReportCopy: k}
	case *registrypb.PutTextBackup:
		c.Kind = &registrypb.Command_PutTextBackup{PutTextBackup: k}
	case *registrypb.PutItemRoots:
		c.Kind = &registrypb.Command_PutItemRoots{PutItemRoots: k}
	case *registrypb.Doubt:
		c.Kind = &registrypb.Command_PutDoubt{PutDoubt: k}
	case *registrypb.Appraisal:
		c.Kind = &registrypb.Command_PutAppraisal{PutAppraisal: k}
	case *registrypb.DecideAppraisal:
		c.Kind = &registrypb.Command_DecideAppraisal{DecideAppraisal: k}
	case *registrypb.BlockRecord:
		c.Kind = &registrypb.Command_BlockRecord{BlockRecord: k}
	case *registrypb.DecidePurge:
		c.Kind = &registrypb.Command_DecidePurge{DecidePurge: k}
	case *registrypb.RemainsSearch:
		c.Kind = &registrypb.Command_PutRemainsSearch{PutRemainsSearch: k}
	case *registrypb.ConfirmPurge:
		c.Kind = &registrypb.Command_ConfirmPurge{ConfirmPurge: k}
	case *registrypb.HoldRecord:
		c.Kind = &registrypb.Command_HoldRecord{HoldRecord: k}
	case *registrypb.LiftHold:
		c.Kind = &registrypb.Command_LiftHold{LiftHold: k}
	case *registrypb.RewriteBackup:
		c.Kind = &registrypb.Command_RewriteBackup{RewriteBackup: k}
	case *registrypb.ReleaseRecords:
		c.Kind = &registrypb.Command_ReleaseRecords{ReleaseRecords: k}
	case *registrypb.Deletion:
		c.Kind = &registrypb.Command_PutDeletion{PutDeletion: k}
	case *registrypb.Drill:
		c.Kind = &registrypb.Command_PutDrill{PutDrill: k}
	case *registrypb.Step:
		c.Kind = &registrypb.Command_PutStep{PutStep: k}
	case *registrypb.AssignRecords:
		c.Kind = &registrypb.Command_AssignRecords{AssignRecords: k}
	case *registrypb.TransferStep:
		c.Kind = &registrypb.Command_PutTransferStep{PutTransferStep: k}
	case *registrypb.Plan:
		c.Kind = &registrypb.Command_PutPlan{PutPlan: k}
	case *registrypb.RotateCA:
		c.Kind = &registrypb.Command_RotateCa{RotateCa: k}
	case *registrypb.RotateCredential:
		c.Kind = &registrypb.Command_RotateCredential{RotateCredential: k}
	case *registrypb.PutArrival:
		c.Kind = &registrypb.Command_PutArrival{PutArrival: k}
	case *registrypb.RotateGossipKey:
		c.Kind = &registrypb.Command_RotateGossipKey{RotateGossipKey: k}
	case *registrypb.LogbookHead:
		c.Kind = &registrypb.Command_PutLogbookHead{PutLogbookHead: k}
	case *registrypb.GuardStep:
		c.Kind = &registrypb.Command_PutGuardStep{PutGuardStep: k}
	case *registrypb.PutPasses:
		c.Kind = &registrypb.Command_PutPasses{PutPasses: k}
	case *registrypb.ImportReport:
		c.Kind = &registrypb.Command_PutImportReport{PutImportReport: k}
	case *registrypb.Profile:
		c.Kind = &registrypb.Command_PutProfile{PutProfile: k}
	case *registrypb.AuthorityChain:
		c.Kind = &registrypb.Command_PutAuthorityChain{PutAuthorityChain: k}
	case *registrypb.ChangeAddress:
		c.Kind = &registrypb.Command_ChangeAddress{ChangeAddress: k}
	case *registrypb.RefundRestore:
		c.Kind = &registrypb.Command_RefundRestore{RefundRestore: k}
	case *registrypb.Use:
		c.Kind = &registrypb.Command_RequestUse{RequestUse: k}
	case *registrypb.DecideUse:
		c.Kind = &registrypb.Command_DecideUse{DecideUse: k}
	case *registrypb.Restore:
		c.Kind = &registrypb.Command_PutRestore{PutRestore: k}
	case *registrypb.RecoverNetwork:
		c.Kind = &registrypb.Command_RecoverNetwork{RecoverNetwork: k}
		k.Signature = signedOnce(k.Signature, RecoveryStatement(testOrigin, k))
	default:
		panic(fmt.Sprintf("no command for %T", kind))
	}
	return c
}

func testMember(code string, voter bool, enrolment int) *registrypb.Member {
	return &registrypb.Member{Code: code, Voter: voter, PeerAddress: "127.0.0.1:7400", CredentialSha256: digestOf("credential", code, enrolment),
		CosignerVkey: testCosigner(code), AuthorityVkey: testAuthority(code, testKey("authority", code)),
		ReceiptKey: publicKey(testKey("receipt", code)), SealingRecipient: "age1test"}
}

func testCosigner(code string) string { return cosignerOf(code, testKey("cosigner", code)).VKey() }

func cosignerOf(code string, k ed25519.PrivateKey) *tlog.Cosigner {
	c, err := tlog.NewCosigner(tlog.CosignerName(testOrigin, code, publicKey(k)), k)
	if err != nil {
		panic(err)
	}
	return c
}

func testAuthority(code string, k ed25519.PrivateKey) string {
	return testVKey(tlog.AuthorityKeyName(testOrigin, code), k)
}

func testFounding() *registrypb.FoundNetwork {
	return &registrypb.FoundNetwork{Name: "浙江省登记备份网", Origin: testOrigin, CaCertificate: testCA().certificate,
		LogVkey: testVKey(testOrigin, testKey("log")), Founder: testMember(hangzhou, true, 1)}
}

// testInvitation invites a centre, in the place of its member in [testNetwork] if that is to be replaced.
func testInvitation(code string, n int, replace bool) *registrypb.InviteMember {
	c := &registrypb.InviteMember{TokenSha256: digestOf("token", code, n), Code: code, ExpiresAtMillis: started + 7*day}
	if replace {
		c.Replaces = ServerID(code, map[string]uint64{hangzhou: 1, shangcheng: 2, wenzhou: 3}[code])
	}
	return c
}

func testEnrolment(code string, n int) *registrypb.EnrolMember {
	m := testMember(code, false, n)
	m.Level = BuildLevel
	return &registrypb.EnrolMember{TokenSha256: digestOf("token", code, n), Member: m}
}

// testMove is the CA's word that it goes to a member, as its move of this number.
func testMove(code string, serial, move uint64) *registrypb.MoveCA {
	return &registrypb.MoveCA{Code: code, Serial: serial, Signature: sayAsCA(CAStatement(testOrigin, ServerID(code, serial), move))}
}

func testRegistrant(id string) *registrypb.Registrant {
	return &registrypb.Registrant{Id: id, Authority: id[:6], Name: "上城区人力社保局", Fonds: "J019", PublicKey: publicKey(testKey("registrant", id)), CredentialSha256: digestOf("credential", id)}
}

// testUnit is the first version of a unit's entry.
func testUnit(id string) *registrypb.Unit {
	return &registrypb.Unit{Id: id, Version: 1, Change: UnitEntered, Authority: id[:6], Name: "上城区民政局", Fonds: "J020", Scope: string(GovUnit),
		FromMillis: started - 365*day, NamedFromMillis: started - 365*day, Sealed: []byte("sealed")}
}

func testRepository(owner string, epoch uint32) *registrypb.Repository {
	return &registrypb.Repository{Id: RepositoryID(owner, "standard", epoch), Owner: owner, Class: "standard", Epoch: epoch,
		Files: []*registrypb.RepositoryFile{{Name: "config", Content: []byte("config")}, {Name: "keys/" + hex.EncodeToString(digestOf("key")), Content: []byte("key")}}}
}

func testAgreement(id string) *registrypb.Agreement {
	return &registrypb.Agreement{Id: id, Owner: shangcheng, Holder: wenzhou, Class: "standard", FromMillis: started - day}
}

// testApproval is the holder's word for testAgreement.
func testApproval(id string) *registrypb.PutAgreement {
	return &registrypb.PutAgreement{Agreement: testAgreement(id), By: wenzhou}
}

// testManifest is manifest n of a repository, from 1.
func testManifest(repository string, n int) *registrypb.Manifest {
	m := &registrypb.Manifest{Digest: digestOf("manifest", repository, n), Repository: repository, Snapshot: hex.EncodeToString(digestOf("snapshot", n)),
		SetRoot: digestOf("set", n), Files: uint64(n), SizeBytes: uint64(n) * 1000, DocumentBytes: 700}
	if n > 1 {
		m.Parent = digestOf("manifest", repository, n-1)
	}
	return m
}

// testSubmission is a submission of some records under manifest n of shangcheng's first repository.
func testSubmission(name any, records, manifest int) *registrypb.RegisterSubmission {
	id := shangcheng + "/rsj"
	c := &registrypb.RegisterSubmission{Submission: digestOf("submission", name), Authority: shangcheng, Registrant: id,
		ReceivedAtMillis: started - 1000, Class: "STANDARD", Manifest: testManifest(RepositoryID(shangcheng, "standard", 1), manifest)}
	c.RegistrantSignature = ed25519.Sign(testKey("registrant", id), SubmissionStatement(c.Submission))
	for i := range records {
		r := &registrypb.NewRecord{OpenSeed: digestOf("seed", name, i), Title: "关于档案登记备份的通知",
			DecisionSignature: base64.StdEncoding.EncodeToString(ed25519.Sign(testKey("authority", shangcheng), []byte("decision"))),
			Sealed:            []byte("sealed"), Path: "/a", Report: digestOf("report", name, i)}
		for f := range HiddenFieldCount {
			r.Hidden = append(r.Hidden, digestOf("hidden", name, i, f))
		}
		c.Records = append(c.Records, r)
	}
	return c
}

// testCA is the CA of the network that [testFounding] founds.
var testCA = sync.OnceValue(func() (ca struct {
	key         *ecdsa.PrivateKey
	certificate []byte
}) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	var err error
	if ca.key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err == nil {
		ca.certificate, err = x509.CreateCertificate(rand.Reader, template, template, ca.key.Public(), ca.key)
	}
	if err != nil {
		panic(err)
	}
	return ca
})

func sayAsCA(statement []byte) []byte {
	sum := sha256.Sum256(statement)
	signature, err := testCA().key.Sign(nil, sum[:], crypto.SHA256) // the same each time
	if err != nil {
		panic(err)
	}
	return signature
}

// signedOnce returns the CA's signature over a statement, unless there is one.
func signedOnce(signature, statement []byte) []byte {
	if signature != nil {
		return signature
	}
	return sayAsCA(statement)
}

// sayAs signs a statement for an authority.
func sayAs(code string, statement []byte) string {
	return base64.StdEncoding.EncodeToString(ed25519.Sign(testKey("authority", code), statement))
}

// testSM2 is the SM2 key of each authority that has been asked for one. It is drawn.
type testSM2 map[string][2]string

func (k testSM2) of(t testing.TB, code string) (skey, vkey string) {
	t.Helper()
	if _, ok := k[code]; !ok {
		skey, vkey, err := tlog.GenerateSM2Key(tlog.AuthorityKeyName(testOrigin, code))
		if err != nil {
			t.Fatal(err)
		}
		k[code] = [2]string{skey, vkey}
	}
	return k[code][0], k[code][1]
}

// sayBoth signs a statement for an authority with both keys.
func (k testSM2) sayBoth(t testing.TB, code string, statement []byte) string {
	t.Helper()
	skey, _ := k.of(t, code)
	return sayAs(code, statement) + " " + must(tlog.SignSM2(rand.Reader, skey, statement))(t)
}

// command puts the SM2 key beside the authority's own.
func (k testSM2) command(t testing.TB, code string) *registrypb.PutSM2Key {
	t.Helper()
	_, sm2 := k.of(t, code)
	vkey := testAuthority(code, testKey("authority", code))
	return &registrypb.PutSM2Key{Authority: code, Vkey: vkey, Sm2Vkey: sm2, Signature: k.sayBoth(t, code, tlog.SM2KeyStatement(testOrigin, vkey, sm2))}
}

// testTimestamp stamps the timeline as it is, for a year.
func testTimestamp(t testing.TB, s *State, code string, atMillis int64) *registrypb.Timestamp {
	t.Helper()
	now := must(s.Timeline())(t)
	token := digestOf("token", now.Size, code, atMillis)
	return &registrypb.Timestamp{Authority: code, Vkey: testAuthority(code, testKey("authority", code)), LogSize: now.LogSize, Size: now.Size, Root: now.Root[:],
		Token: token, RenewAtMillis: atMillis + 300*day, ValidUntilMillis: atMillis + 365*day, Signature: sayAs(code, tlog.TokenStatement(testOrigin, token))}
}

// amend makes record i of a submission take the place of a registered one, as its authority says.
func amend(c *registrypb.RegisterSubmission, i int, old Registered) {
	statement := tlog.SupersessionStatement(testOrigin, old.Number, old.Seq, submissionField(c.Submission, uint32(i)))
	c.Records[i].Amendment = &registrypb.Amendment{Number: old.Number, Seq: old.Seq, Seed: digestOf("notice", old.Seq), Signature: sayAs(c.Authority, statement)}
}

// testPreparation is an officer's wish to cancel a record of shangcheng within a week.
func testPreparation(r Registered, officer string) *registrypb.PrepareCancellation {
	return &registrypb.PrepareCancellation{Authority: shangcheng, Number: r.Number, Seq: r.Seq, Seed: digestOf("cancel", r.Seq, officer),
		Reason: digestOf("reason"), PreparedBy: digestOf("by", officer), Sealed: []byte("sealed"), ExpiresAtMillis: started + 7*day}
}

// testCancellation is an officer's decision on what another one prepared.
func testCancellation(r Registered, prepared, officer string) *registrypb.CancelRecord {
	return &registrypb.CancelRecord{Authority: shangcheng, Seq: r.Seq, Seed: digestOf("cancel", r.Seq, prepared), Officer: digestOf("by", officer),
		DecidedBy: digestOf("decided", officer), Sealed: []byte("all"),
		Signature: sayAs(shangcheng, tlog.CancellationStatement(testOrigin, r.Number, r.Seq))}
}

// removed are the orders of two officers that end a member.
func removed(atMillis int64, code string, serial uint64) []*registrypb.Command {
	m := &registrypb.Member{Code: code, Serial: serial}
	return []*registrypb.Command{cmd(atMillis, testRemovalOrder(m, "a")), cmd(atMillis, testRemoval(m, "a", "b"))}
}

// testVote changes the vote of m as hangzhou, which has the CA, says.
func testVote(m *registrypb.Member) *registrypb.ChangeVote {
	c := &registrypb.ChangeVote{Code: m.GetCode(), Serial: m.GetSerial(), Voter: !m.GetVoter(), By: hangzhou}
	if c.Voter {
		c.SealedLogKey = []byte("sealed")
	}
	c.Signature = sayAs(hangzhou, VoteStatement(testOrigin, m, c.SealedLogKey))
	return c
}

// testRemovalOrder is an officer's wish to remove m within a week.
func testRemovalOrder(m *registrypb.Member, officer string, givenUp ...string) *registrypb.PrepareRemoval {
	return signRemovalOrder(&registrypb.PrepareRemoval{Code: m.GetCode(), Serial: m.GetSerial(), Id: removalID(m, officer), Reason: "merged", Officer: officer,
		ExpiresAtMillis: started + 7*day, GivenUp: givenUp, By: hangzhou})
}

func signRemovalOrder(c *registrypb.PrepareRemoval) *registrypb.PrepareRemoval {
	c.Signature = sayAs(c.GetBy(), PreparationStatement(testOrigin, c))
	return c
}

func removalID(m *registrypb.Member, officer string) []byte {
	return digestOf("removal", MemberID(m), officer)[:eventIDBytes]
}

// testRemoval is an officer's decision on what another one prepared.
func testRemoval(m *registrypb.Member, prepared, officer string) *registrypb.RemoveMember {
	c := &registrypb.RemoveMember{Code: m.GetCode(), Serial: m.GetSerial(), Id: removalID(m, prepared), Officer: officer, By: hangzhou}
	c.Signature = sayAs(hangzhou, RemovalStatement(testOrigin, c))
	return c
}

// testDeclaration is what a centre with this serial says of itself.
func testDeclaration(code string, serial, room uint64) *registrypb.Declaration {
	return signDeclaration(&registrypb.Declaration{Code: code, Serial: serial, LongitudeE6: 120_000_000, LatitudeE6: 30_000_000,
		Site: "cellar", HazardZone: "钱塘江", RoomBytes: room})
}

func signDeclaration(d *registrypb.Declaration) *registrypb.Declaration {
	d.Signature = ed25519.Sign(testKey("receipt", d.GetCode()), DeclarationStatement(testOrigin, d))
	return d
}

// testProtection is an officer's wish for other rules, with this patience, within a week.
func testProtection(officer string, patience uint64) *registrypb.PrepareProtection {
	c := &registrypb.PrepareProtection{Id: protectionID(officer, patience), Officer: officer, Reason: "flood",
		ExpiresAtMillis: started + 7*day, By: hangzhou, Protection: ShippedProtection()}
	c.Protection.PatienceSeconds = patience
	c.Signature = sayAs(hangzhou, ProtectionStatement(testOrigin, c))
	return c
}

func protectionID(officer string, patience uint64) []byte {
	return digestOf("protection", officer, patience)[:eventIDBytes]
}

// testProtectionDecision is an officer's decision on what another one prepared.
func testProtectionDecision(prepared string, patience uint64, officer string) *registrypb.DecideProtection {
	c := &registrypb.DecideProtection{Id: protectionID(prepared, patience), Officer: officer, By: hangzhou}
	c.Signature = sayAs(hangzhou, ProtectionDecisionStatement(testOrigin, c))
	return c
}

func testReceipt(manifest int, serial uint64) *registrypb.Receipt {
	m := testManifest(RepositoryID(shangcheng, "standard", 1), manifest)
	r := &registrypb.Receipt{Repository: m.Repository, Manifest: m.Digest, ManifestSequence: uint64(manifest), Holder: wenzhou, HolderSerial: serial,
		SetRoot: m.SetRoot, Files: m.Files, SizeBytes: m.SizeBytes, VerifiedAtMillis: started}
	r.Signature = ed25519.Sign(testKey("receipt", wenzhou), ReceiptStatement(r))
	return r
}

// testNetwork founds a network in which shangcheng can register and wenzhou holds.
func testNetwork() []*registrypb.Command {
	return []*registrypb.Command{
		cmd(started, testFounding()),
		cmd(started, testInvitation(shangcheng, 1, false)), cmd(started, testEnrolment(shangcheng, 1)),
		cmd(started, testInvitation(wenzhou, 1, false)), cmd(started, testEnrolment(wenzhou, 1)),
		cmd(started, testRegistrant(shangcheng+"/rsj")),
		cmd(started, testRepository(shangcheng, 1)),
		cmd(started, testAgreement("a1")), cmd(started, testApproval("a1")),
	}
}

// log applies commands to a state, one entry each.
type log struct {
	t testing.TB
	s *State
}

func newLog(t testing.TB, commands ...*registrypb.Command) *log {
	t.Helper()
	l := &log{t, openStateOn(t, vfs.NewMem(), "state")}
	for _, r := range l.apply(commands...) {
		if r.Err() != nil {
			t.Fatalf("prepare: %v", r.Err())
		}
	}
	return l
}

func openState(t testing.TB, dir string) *State { return openStateOn(t, vfs.Default, dir) }

func openStateOn(t testing.TB, disk vfs.FS, dir string) *State {
	t.Helper()
	s, err := openOn(disk, dir, Options{CacheBytes: 1 << 20, CheckNote: func(*registrypb.PublishCheckpoint) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func (l *log) apply(commands ...*registrypb.Command) []Result {
	l.t.Helper()
	var out []Result
	for _, c := range commands {
		data, err := EncodeEntry(proto.CloneOf(c))
		if err != nil {
			l.t.Fatal(err)
		}
		out = append(out, l.s.Apply([]LogEntry{{Index: l.s.Applied() + 1, Data: data}})[0]...)
	}
	return out
}

func digest(t testing.TB, s *State) [32]byte {
	t.Helper()
	d, err := s.Digest()
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// must fails the test on an error.
func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// statementFor is an authority's word for the record at a position.
func statementFor(t testing.TB, s *State, seq uint64, code string) *registrypb.StatementSignature {
	t.Helper()
	rec := must(s.RecordBySeq(seq))(t)
	commitment := must(Commitment(testOrigin, rec))(t)
	return &registrypb.StatementSignature{Seq: seq, Signature: sayAs(code, CertificateStatement(testOrigin, rec.GetNumber(), seq, commitment))}
}
