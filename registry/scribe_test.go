package registry

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// scribe writes a log in which much is registered and a good part refused: it reads the state that grows from it, so that its
// commands follow on what is there, and damages one in ten. A seed gives one log, but for drawn keys and signatures in it.
type scribe struct {
	t       testing.TB
	random  *rand.Rand
	s       *State
	at      int64
	invited []string // codes, by the number of their token
	names   int      // submissions so far
	sm2     testSM2
}

func newScribe(t testing.TB, seed uint64, s *State) *scribe {
	return &scribe{t: t, random: rand.New(rand.NewPCG(seed, 0)), s: s, at: started, sm2: testSM2{}}
}

// write applies entries with n commands or more, until every refusal and a success of every kind are in it, and returns them with their results.
func (g *scribe) write(n int) (log []LogEntry, results [][]Result) {
	g.t.Helper()
	reached := map[any]bool{} // refusals, and the kinds that succeeded
	outcomes := (&registrypb.Command{}).ProtoReflect().Descriptor().Oneofs().Get(0).Fields().Len()
	for i := range rejects {
		if Reject(i).known() {
			outcomes++
		}
	}
	add := func(e LogEntry) {
		e.Index = g.s.Applied() + 1 + uint64(g.random.IntN(2)) // the state never sees some of Raft's own
		log = append(log, e)
		results = append(results, g.s.Apply([]LogEntry{e})...)
		commands, _ := DecodeEntry(e.Data) // one that is cut has one result
		for i, r := range results[len(results)-1] {
			if reached[r.Reject] = true; r.Err() == nil && !r.Existing {
				reached[fmt.Sprintf("%T", commands[i].GetKind())] = true
			}
		}
	}
	entry := func(commands ...*registrypb.Command) LogEntry {
		return LogEntry{Data: must(EncodeEntry(commands...))(g.t)}
	}
	add(entry(cmd(g.at, testRegistrant(shangcheng+"/rsj")))) // too early
	network := append(testNetwork(), cmd(started, testRegistrant(wenzhou+"/rsj")), cmd(started, testRepository(wenzhou, 1)))
	add(entry(network...))
	other, taken := testEnrolment(wenzhou, 1), testEnrolment("330106", 1) // what chance brings too seldom
	other.Member.CredentialSha256, taken.Member.AuthorityVkey = digestOf("x"), testAuthority("330106", testKey("authority", hangzhou))
	add(entry(cmd(started, other), cmd(started, testInvitation("330106", 1, false)), cmd(started, taken)))
	add(entry(cmd(started, testInvitation("330109", 1, false)), cmd(started, testEnrolment("330109", 1))))
	add(entry(cmd(started, testVote(must(g.s.Member(wenzhou))(g.t))), cmd(started, testMove(wenzhou, 3, 1)), cmd(started, testMove(hangzhou, 1, 2)), cmd(started, testInvitation("330108", 1, false)), cmd(started, testEnrolment("330108", 1))))
	leaves := must(g.s.Member("330108"))(g.t)
	late := testRemovalOrder(leaves, "c")
	late.ExpiresAtMillis = started + 1
	add(entry(cmd(started, &registrypb.ReportLevel{Code: "330108", Serial: leaves.GetSerial(), Level: 1}), cmd(started, testRemoval(leaves, "a", "b")),
		cmd(started, &registrypb.ReportLevel{Code: "330108", Serial: leaves.GetSerial(), Level: 3}), cmd(started, &registrypb.DrainMember{Code: "330108", Serial: leaves.GetSerial()}),
		cmd(started, testVote(must(g.s.Member(hangzhou))(g.t))),
		cmd(started, signRemovalOrder(late)), cmd(started+1, testRemoval(leaves, "c", "b")),
		cmd(started+1, testRemovalOrder(leaves, "a")), cmd(started+1, testRemoval(leaves, "a", "a")), cmd(started+1, testRemoval(leaves, "a", "b"))))
	add(entry(cmd(started+1, &registrypb.RecoverNetwork{Survivor: ServerID(hangzhou, 1), Lost: []string{"330109-4"}, Reason: "fire", Quorum: 1})))
	add(entry(cmd(started, testDivisionChange(1, row("330300", "温州市", LevelCity, hangzhou), row("430100", "长沙市", LevelCity, "430000")))))
	add(entry(cmd(started, testConsent(g.t, g.s, wenzhou))))
	add(entry(cmd(started, testClosure(shangcheng, "", shangcheng, 1)), cmd(started, testClosure(shangcheng, hangzhou, hangzhou, 2))))
	add(entry(cmd(started, testAddress(shangcheng, 1, "192.0.2.41"))))
	const recipient = "age148tsya768z0w6en9lry7jphk9ez5w5gt22vn7rejy47vgrk533qqzs2yxf" // a leader admits only a real one
	add(entry(cmd(started, testRetirement(shangcheng, testMember(shangcheng, false, 1).GetSealingRecipient(), recipient))))
	add(entry(testUses()...))
	add(entry(cmd(started, testBrowserCode(shangcheng+"/rsj", "a", false)), cmd(started, testBrowser(shangcheng+"/rsj", "a"))))
	add(entry(cmd(started, testSuccession(g.t)), cmd(started, testCredential(shangcheng, false)), cmd(started, testCredential(shangcheng, true)),
		cmd(started, &registrypb.RotateGossipKey{Generation: 1})))
	plain := g.submission() // of an authority that signs with SM2 too
	for plain.Authority != wenzhou || strings.Contains(plain.Records[0].DecisionSignature, " ") {
		plain = g.submission()
	}
	add(entry(cmd(started, g.sm2.command(g.t, wenzhou)), cmd(started, plain), cmd(started, g.sm2.chain(g.t, wenzhou, "certificates"))))
	add(entry(cmd(started+2, testSubmission("old", 3, max(1, g.next(RepositoryID(shangcheng, "standard", 1))))), cmd(started+2, testRepository(shangcheng, 1))))
	add(entry(cmd(started+2, testOffer("341000")), cmd(started+2, testArrival(1, "341000"))))
	add(entry(cmd(started+2, testStep(1, "a")), cmd(started+2, testStep(3, "b")), cmd(started+2, testStep(2, "c")), cmd(started+2, testStep(2, "d"))))
	add(entry(cmd(started+2, testImportReport(shangcheng, "a", "report"))))
	add(entry(testTransferOutcomes(g.t, g.s, started+2)...))
	add(entry(testAssignmentOutcomes(g.t, g.s, started+2)...))
	for _, c := range testDisposal(g.s, started+3, "old") {
		add(entry(c))
	}
	add(entry(cmd(started+15, testRemainsSearch(g.t, g.s, 0, "clear"))))
	for _, c := range testPurge(g.t, g.s, started+20, "old", 2) {
		add(entry(c))
	}
	purged := must(g.s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(g.t)[2].GetSeq()
	add(entry(cmd(started+20, &registrypb.KeepWork{Authority: shangcheng, Seq: purged, Id: testBlock(purged, "old").GetId(), Whole: true})))
	add(entry(cmd(started+20, testReturn(purged, max(1, g.next(RepositoryID(shangcheng, "standard", 1)))))))
	returned := must(g.s.RecordsBySubmission(shangcheng, digestOf("submission", "returned")))(g.t)[0]
	add(entry(cmd(started+20, &registrypb.FinishWork{Authority: shangcheng, Seq: returned.GetSeq()})))
	add(entry(cmd(started+20, testLinkItems(returned, &registrypb.ItemLink{Other: purged, First: 1, OtherFirst: 2, Count: 1, Replaces: true}))))
	add(entry(cmd(started+20, g.copyReport(shangcheng))))
	add(entry(cmd(started+20, testFondsName("J001", "某县劳动局"))))
	add(entry(cmd(started+20, testUnit(ArchiveUnit(shangcheng))),
		cmd(started+20, testImport("import", shangcheng, 1, max(1, g.next(RepositoryID(shangcheng, "standard", 1)))))))
	add(entry(cmd(started+20, testTextBackup(g.next(lossRepository), must(g.s.RecordsBySubmission(shangcheng, testImport("import", shangcheng, 1, 1).GetSubmission()))(g.t)[0].GetSeq()))))
	add(entry(cmd(started+20, g.corrections(shangcheng, must(g.s.RecordsBySubmission(shangcheng, testImport("import", shangcheng, 1, 1).GetSubmission()))(g.t)[0].GetSeq()))))
	add(entry(cmd(started+20, g.guard(shangcheng, registrypb.GuardStep_ON))))
	add(entry(cmd(started+20, testInvitation("330110", 1, false)), cmd(started+20, testEnrolment("330110", 1))))
	add(entry(cmd(started+20, g.continuation("330110")), cmd(started+20, testDecisions(shangcheng, 1))))
	add(entry(cmd(started+20, testExclusion("item", registrypb.Exclusion_CONFIRMED, "code", "page"))))
	g.loss(started+20, func(c proto.Message) { add(entry(cmd(started+20, c))) })
	g.breakIn(started+20, func(c proto.Message) { add(entry(cmd(started+20, c))) })
	for most := 100 * n; n > 0 || len(reached) < outcomes; {
		if n < -most {
			g.t.Fatalf("%d commands reached only the outcomes %v", most, reached)
		}
		if g.random.IntN(50) == 0 {
			add(LogEntry{Configuration: true})
		}
		var commands []*registrypb.Command
		for range 1 + g.random.IntN(20) {
			commands = append(commands, g.draw())
		}
		n -= len(commands)
		e := entry(commands...)
		if g.random.IntN(100) == 0 {
			e.Data = e.Data[:g.random.IntN(len(e.Data))]
		}
		add(e)
	}
	return log, results
}

func pick[T any](g *scribe, of ...T) T { return of[g.random.IntN(len(of))] }

// seldom is true once in n times.
func (g *scribe) seldom(n int) bool { return g.random.IntN(n) == 0 }

func (g *scribe) draw() *registrypb.Command {
	g.at += g.random.Int64N(4 * 60 * 1000)
	c := cmd(g.at, g.kind())
	if g.seldom(20) {
		c.AtMillis -= g.random.Int64N(day) // another leader's clock
	}
	if g.seldom(10) {
		g.damage(c)
	}
	return c
}

// kind draws a command. The weights keep the network whole most of the time.
func (g *scribe) kind() proto.Message {
	code := pick(g, shangcheng, shangcheng, shangcheng, wenzhou, hangzhou, "330106")
	if g.seldom(25) {
		return g.unit(code)
	}
	if g.seldom(30) {
		return g.logbook(code)
	}
	if g.seldom(100) {
		at := started + g.random.Int64N(1000)
		return &registrypb.PutPasses{Centre: code, Passes: []*registrypb.Pass{
			{Kind: string(life.FixityOK), AtMillis: at, Seq: g.record(code).Seq},
			{Kind: string(life.Audited), AtMillis: at, Repository: RepositoryID(code, "standard", 1), ManifestSequence: g.random.Uint64N(9)},
		}}
	}
	if g.seldom(100) {
		return &registrypb.Profile{Code: code, Serial: g.serial(code), Sealed: make([]byte, g.random.IntN(3))}
	}
	if g.seldom(100) {
		return &registrypb.RefundRestore{Centre: code, Id: testRestore(g.random.IntN(50), 0).GetId()}
	}
	if g.seldom(50) {
		return g.guard(code, registrypb.GuardStep_Kind(g.random.IntN(9)))
	}
	if g.seldom(1000) {
		return g.recovery()
	}
	if g.seldom(20) {
		return g.disposal()
	}
	if g.seldom(25) {
		return g.placement(code)
	}
	if g.seldom(25) {
		return g.stamp(code)
	}
	if g.seldom(50) {
		return pick[proto.Message](g, testDrill(code, g.random.IntN(50)), testPlan(code, g.random.IntN(3)))
	}
	if g.seldom(40) {
		return g.use(code)
	}
	if g.seldom(40) {
		if g.seldom(3) {
			return g.textBackup(code)
		}
		if g.seldom(4) {
			return g.copyReport(code)
		}
		if g.seldom(3) {
			return g.corrections(code, g.record(code).Seq)
		}
		return g.itemRoots(code)
	}
	if g.seldom(80) {
		if g.seldom(2) {
			return testRegionDecision(code, g.random.IntN(2), pick(g, hangzhou, code), g.seldom(4))
		}
		return testRegion(code, g.serial(code), g.random.IntN(2), pick(g, "+330302 330300 330303", "330102 330302 330100"), "330303 330302")
	}
	if g.seldom(60) {
		return testLeftOut(code, g.record(code).Seq, g.seldom(2), 2, 4)
	}
	switch dice := g.random.IntN(268); {
	case dice >= 262:
		v := testVerification(g.random.IntN(50), g.seldom(2))
		if v.Authority = code; len(v.Answer) > 0 {
			v.Records = []uint64{g.record(code).Seq}
		}
		return v
	case dice >= 242:
		return g.order()
	case dice < 1:
		return testFounding()
	case dice < 8:
		n := len(g.invited)
		if n > 0 && g.seldom(8) {
			n = g.random.IntN(n) // a token again
		} else {
			g.invited = append(g.invited, code)
		}
		i := testInvitation(code, n, false)
		i.TokenSha256, i.ExpiresAtMillis, i.Voter = digestOf("token", n), g.at+g.random.Int64N(day)-day/10, n%3 == 0
		if g.seldom(6) {
			i.Replaces = ServerID(code, g.serial(code))
		}
		if g.seldom(20) {
			i.Signature = sayAsCA(nil)
		}
		return i
	case dice < 24:
		n := max(0, len(g.invited)-1-g.random.IntN(5))
		if len(g.invited) > 0 && !g.seldom(10) {
			code = g.invited[n]
		}
		e := testEnrolment(code, n)
		e.TokenSha256, e.Member.Voter = digestOf("token", n), n%3 == 0
		if g.seldom(10) {
			e.Member.AuthorityVkey = testAuthority(code, testKey("authority", hangzhou))
		}
		return e
	case dice < 32:
		r := testRegistrant(code + "/" + pick(g, "rsj", "x", fmt.Sprint(g.random.IntN(1000))))
		if g.seldom(4) {
			r.PublicKey = publicKey(testKey("another"))
		}
		return r
	case dice < 42:
		a := testAgreement(fmt.Sprint("a", g.random.IntN(30)))
		if a.Id == "a3" {
			a.Amends = "a2"
		}
		a.Ended = g.seldom(8)
		if g.seldom(6) {
			a.UntilMillis = g.at + day
		}
		return &registrypb.PutAgreement{Agreement: a, By: pick(g, a.Owner, a.Holder)}
	case dice < 46:
		r := testRepository(code, 1+uint32(g.random.IntN(4)))
		if g.seldom(3) {
			r.Files[0].Content = []byte("another")
		}
		return r
	case dice < 130:
		return g.submission()
	case dice < 150:
		repository := RepositoryID(shangcheng, "standard", 1)
		r := testReceipt(max(1, g.next(repository)-1-g.random.IntN(3)), g.serial(wenzhou))
		switch {
		case g.seldom(10):
			r.Holder, r.HolderSerial = hangzhou, g.serial(hangzhou)
		case g.seldom(10):
			r.Files++
		case g.seldom(10):
			r.Repository = RepositoryID(shangcheng, "standard", 9)
		}
		return r
	case dice < 160:
		size := g.s.Size()
		if size > 0 && g.seldom(4) {
			size = 1 + g.random.Uint64N(size)
		}
		root := must(g.s.Root(size))(g.t)
		if g.seldom(6) {
			root[0]++
		}
		c := &registrypb.PublishCheckpoint{Size: size, Root: root[:], Note: fmt.Appendf(nil, "note %d", size)}
		if signed, err := countersign(g.s, size, root); err == nil && !g.seldom(6) {
			c = signed
		}
		return c
	case dice < 180:
		c := &registrypb.SignStatement{Authority: code, Vkey: testMember(code, false, 1).GetAuthorityVkey()}
		for _, r := range must(g.s.Unsigned(code, g.random.Uint64N(g.s.Size()+1), 1+g.random.IntN(20)))(g.t) {
			c.Signatures = append(c.Signatures, statementFor(g.t, g.s, r.GetSeq(), code))
		}
		if g.seldom(5) {
			c.Signatures = append(c.Signatures, &registrypb.StatementSignature{Seq: g.random.Uint64N(2*g.s.Size() + 1), Signature: "c2ln"})
		}
		if g.seldom(10) {
			c.Vkey = testMember(wenzhou, false, 1).GetAuthorityVkey()
		}
		return c
	case dice < 184:
		return &registrypb.PutEscrow{Code: code, Bundle: digestOf(g.at), Threshold: 2, Shares: 1 + uint32(g.random.IntN(5))}
	case dice < 186:
		return &registrypb.MoveCA{Code: code, Serial: g.serial(code)}
	case dice < 200:
		return g.relocation()
	case dice < 220:
		return g.cancellation()
	case dice < 232:
		return g.keys()
	default:
		e := testEvent(pick(g, life.Observations()...), g.random.IntN(1000))
		e.Centre, e.Seq = code, g.record(code).Seq
		if g.seldom(3) {
			e.Repository, e.ManifestSequence = RepositoryID(code, "standard", 1), g.random.Uint64N(9)
		} else if g.seldom(5) {
			e.Kind, e.Held, e.Repository = string(life.FixityFailed), true, RepositoryID(shangcheng, "standard", 1)
		}
		return e
	}
}

// use is a request to have records restored, a decision on one, or a restore.
func (g *scribe) use(code string) proto.Message {
	n := g.random.IntN(10)
	switch g.random.IntN(4) {
	case 0:
		u := testUse(n)
		u.Centre, u.ExpiresAtMillis = code, g.at+g.random.Int64N(day)
		return u
	case 1:
		d := testUseDecision(n, pick(g, "a", "b"), g.seldom(2))
		d.Centre, d.UntilMillis = code, g.at+g.random.Int64N(day)
		return d
	default:
		r := testRestore(g.random.IntN(50), n, g.record(code).Seq)
		if r.Centre = code; g.seldom(3) {
			r.Use = nil
		}
		if g.seldom(3) {
			r.Outcome, r.EndedAtMillis = []byte("outcome"), g.at
		}
		return r
	}
}

// stamp is a time-stamp over the timeline as it is, or nearly; seldom it is an SM2 key.
func (g *scribe) stamp(code string) proto.Message {
	if g.seldom(10) {
		return g.sm2.command(g.t, wenzhou)
	}
	c := testTimestamp(g.t, g.s, pick(g, hangzhou, hangzhou, code), g.at)
	switch {
	case g.seldom(6):
		c.Root[0]++
	case g.seldom(6):
		c.Size += g.random.Uint64N(3)
	case g.seldom(3): // as good as over
		c.RenewAtMillis, c.ValidUntilMillis = g.at, g.at+g.random.Int64N(day)
	}
	return c
}

// placement is about who keeps copies: what a centre says of itself, what is said of its silence, and the rules.
func (g *scribe) placement(code string) proto.Message {
	prepared, officer := pick(g, "a", "b"), pick(g, "a", "b")
	const patience = 60 * 60
	switch g.random.IntN(5) {
	case 4:
		return testDoubt(pick(g, shangcheng, shangcheng, code), g.serial(wenzhou), g.seldom(2), g.at-g.random.Int64N(day))
	case 0:
		return testDeclaration(code, g.serial(code), g.random.Uint64N(3))
	case 1:
		c := testProtection(prepared, patience)
		c.ExpiresAtMillis = g.at + day
		c.Signature = sayAs(hangzhou, ProtectionStatement(testOrigin, c))
		return c
	case 2:
		return testProtectionDecision(prepared, patience, officer)
	default:
		return &registrypb.NoteSilence{Code: code, Serial: g.serial(code), Heard: g.seldom(3)}
	}
}

// order is about a member: its build, its vote, its end.
func (g *scribe) order() proto.Message {
	code := pick(g, wenzhou, "330106", "330106", hangzhou)
	m, err := g.s.Member(code)
	if err != nil {
		m = testMember(code, false, 1)
		m.Serial = 1 + g.random.Uint64N(9)
	}
	officer := pick(g, "a", "b")
	switch g.random.IntN(8) {
	case 0:
		return &registrypb.ReportLevel{Code: code, Serial: m.GetSerial(), Level: uint32(g.random.IntN(BuildLevel + 1))}
	case 1:
		return testVote(m)
	case 2:
		return &registrypb.DrainMember{Code: code, Serial: m.GetSerial(), Ended: g.seldom(2)}
	case 3, 4:
		c := testRemovalOrder(m, officer)
		c.ExpiresAtMillis = g.at + g.random.Int64N(day)
		return signRemovalOrder(c)
	default:
		if m.GetRemoval().GetOfficer() != "" && !g.seldom(3) {
			officer = m.GetRemoval().GetOfficer()
		}
		return testRemoval(m, officer, pick(g, "a", "b"))
	}
}

// disposal is some step on the way of shangcheng's records to their destruction, most often one that can follow.
func (g *scribe) disposal() proto.Message {
	old, officer := g.record(shangcheng), pick(g, "a", "b")
	if g.seldom(3) {
		if r, err := g.s.RecordBySeq(old.Seq); err == nil && Held(r) {
			return testLift(old.Seq, r.GetHolds()[0].GetId(), officer)
		}
		return testHold(old.Seq, fmt.Sprint(g.at))
	}
	all := must(g.s.Disposals(shangcheng))(g.t)
	if len(all) == 0 || g.seldom(4) {
		a := testAppraisal(fmt.Sprint(g.at), g.random.Int64N(day), old.Seq)
		if g.seldom(3) {
			a.Records[0].KeepUntilMillis = g.at + 3650*day
		}
		return a
	}
	a := pick(g, all...).GetAppraisal()
	r, err := g.s.RecordBySeq(a.GetRecords()[0].GetSeq())
	if err != nil || g.seldom(3) {
		return testDecision(a, officer)
	}
	n := max(1, g.next(r.GetRepository()))
	if g.seldom(4) {
		return testRewriting(a, r.GetRepository(), n)
	}
	return testRelease(g.s, a, r.GetRepository(), n, Registered{r.GetSeq(), r.GetNumber()})
}

// keys changes keys of the log, or those of a centre that nothing else depends on.
func (g *scribe) keys() proto.Message {
	const code = "330106"
	net, err := g.s.Network()
	if err != nil {
		g.t.Fatal(err)
	}
	switch g.random.IntN(6) {
	case 0:
		m, err := g.s.Member(code)
		if err != nil {
			m = testMember(code, false, 1)
		}
		return testRotation(m, len(m.GetFormerReceiptKeys())+1)
	case 1:
		return testLogKey(g.t, g.s, int(g.s.Size()))
	case 2, 3:
		voters := must(g.s.Voters())(g.t)
		if len(voters) == 0 {
			return &registrypb.NoteKeys{}
		}
		m := pick(g, voters...)
		return testHeld(m, net.GetNextLogVkey())
	default:
		return &registrypb.NoteKeys{}
	}
}

func (g *scribe) serial(code string) uint64 {
	m, err := g.s.Member(code)
	if err != nil {
		return 1
	}
	return m.GetSerial()
}

// next returns the number of the manifest that may follow in a repository.
func (g *scribe) next(repository string) int {
	head, err := g.s.Head(repository)
	if err != nil {
		return 1
	}
	return int(head.GetSequence()) + 1
}

func (g *scribe) submission() *registrypb.RegisterSubmission {
	code := pick(g, shangcheng, shangcheng, shangcheng, wenzhou)
	repository := RepositoryID(code, "standard", 1)
	n := g.next(repository)
	if !g.seldom(3) {
		n = max(1, n-1-g.random.IntN(3)) // most often the newest backup holds it
	}
	name := g.names
	if g.names++; g.seldom(8) {
		name = g.random.IntN(g.names) // again
	}
	c := &registrypb.RegisterSubmission{Submission: digestOf("submission", name), Authority: code, Registrant: code + "/rsj",
		ReceivedAtMillis: g.at - 1000, Class: "standard", Manifest: testManifest(repository, n)}
	decision := "c2ln"
	if code == wenzhou && g.seldom(2) {
		decision += " c2ln"
	}
	for i := range 1 + g.random.IntN(4)*g.random.IntN(2) {
		r := &registrypb.NewRecord{OpenSeed: digestOf("seed", name, i), Title: pick(g, "", "关于档案登记备份的通知"), DecisionSignature: decision,
			Sealed: []byte("sealed"), Path: fmt.Sprint("/", i), Report: digestOf("report", name, i)}
		for f := range HiddenFieldCount {
			r.Hidden = append(r.Hidden, digestOf("hidden", name, i, f))
		}
		c.Records = append(c.Records, r)
		if old := g.record(code); old.Number != "" && g.seldom(5) {
			amend(c, i, old)
			if old.Seq%2 == 0 {
				r.Amendment.LeftOut = itemRanges(1, 3)
			}
		}
	}
	if len(c.Records) == 1 && g.seldom(6) {
		c.Records[0].ReportYear = 2025 + uint32(g.random.IntN(3))
	}
	switch {
	case g.seldom(40):
		c.Registrant = code + "/who"
	case g.seldom(40):
		c.Manifest.Repository = RepositoryID(code, "standard", 9)
	case g.seldom(40):
		c.Manifest.Files++
	case g.seldom(40):
		c.Manifest = testManifest(repository, n+5)
	}
	return c
}

// unit is the next version of the entry of one of a few units, which often want each other's credit codes.
func (g *scribe) unit(code string) *registrypb.Unit {
	u := testUnit(code + "/" + pick(g, "rsj", "mzj", "x"))
	if known, err := g.s.Unit(u.Id); err == nil && !g.seldom(10) {
		u.Version = known.GetVersion() + 1
	}
	u.CreditCode, u.Name = fmt.Sprint("code", g.random.IntN(4)), pick(g, "甲局", "乙局", "")
	if g.seldom(4) {
		u.Change, u.UntilMillis, u.Successors = UnitEnded, g.at, []string{code + "/" + pick(g, "rsj", "x")}
	}
	return u
}

// record returns a registered record, most often one of this authority, if chance finds any.
func (g *scribe) record(authority string) Registered {
	for range 4 {
		r, err := g.s.RecordBySeq(g.random.Uint64N(g.s.Size() + 1))
		if err == nil && (r.GetAuthority() == authority || g.seldom(6)) {
			return Registered{Seq: r.GetSeq(), Number: r.GetNumber()}
		}
	}
	return Registered{}
}

// cancellation is either half of one: the second, when something is prepared.
func (g *scribe) cancellation() proto.Message {
	for range 8 {
		old := g.record(shangcheng)
		r, err := g.s.RecordBySeq(old.Seq)
		if err != nil || r.GetCancellation() == nil && !g.seldom(40) {
			continue
		}
		by := "a"
		if !bytes.Equal(r.GetCancellation().GetPreparedBy(), digestOf("by", by)) {
			by = "b"
		}
		return testCancellation(old, by, pick(g, "a", "b", "c"))
	}
	c := testPreparation(g.record(shangcheng), pick(g, "a", "b"))
	c.ExpiresAtMillis = g.at + g.random.Int64N(day)
	return c
}

// relocation moves what lies in shangcheng's first repository to its second.
func (g *scribe) relocation() *registrypb.RelocateSubmission {
	c := &registrypb.RelocateSubmission{Submission: digestOf("submission", g.random.IntN(g.names+1)), Authority: shangcheng,
		LostSnapshot: hex.EncodeToString(digestOf("snapshot", 1))}
	if records, err := g.s.RecordsBySubmission(shangcheng, c.Submission); err == nil && !g.seldom(6) {
		c.LostSnapshot = records[0].GetSnapshot()
	}
	to := RepositoryID(shangcheng, "standard", 2)
	c.Manifest = testManifest(to, max(1, g.next(to)-g.random.IntN(2)))
	return c
}

// logbook is how far a centre's logbook got, which seldom was turned back.
func (g *scribe) logbook(code string) *registrypb.LogbookHead {
	last, _ := g.s.LogbookHead(ServerID(code, g.serial(code)))
	entries := last.GetEntries() + 1 + g.random.Uint64N(9)
	if g.seldom(4) {
		entries = max(1, last.GetEntries()-min(last.GetEntries(), g.random.Uint64N(3)))
	}
	return testLogbook(code, g.serial(code), entries)
}

// recovery goes on without one centre, most often at the founder.
func (g *scribe) recovery() *registrypb.RecoverNetwork {
	lost := pick(g, wenzhou, "330106")
	c := &registrypb.RecoverNetwork{Lost: []string{ServerID(lost, g.serial(lost))}, Reason: "fire", Quorum: uint32(g.random.IntN(3))}
	if g.seldom(3) {
		c.Member = testMember(lost, false, g.random.IntN(100))
	} else {
		c.Survivor = ServerID(hangzhou, g.serial(hangzhou))
	}
	return c
}

// continuation goes on without a centre at the founder, with a jump.
func (g *scribe) continuation(code string) *registrypb.RecoverNetwork {
	lost := []string{MemberID(must(g.s.Member(code))(g.t))}
	notice := &registrypb.LossNotice{Lost: lost, Successor: ServerID(hangzhou, 1)}
	notice.Signature = sayAsCA(LossStatement(testOrigin, notice))

	jump := &registrypb.SerialJump{Year: uint32(Year(started)), Skipped: 1000}
	return &registrypb.RecoverNetwork{Survivor: notice.GetSuccessor(), Lost: lost, Reason: "fire", Quorum: 1,
		Continuation: &registrypb.Continuation{Notice: notice, LogKey: testLogKey(g.t, g.s, 1000), Jump: jump}}
}

// damage empties or cuts one field somewhere in a command.
func (g *scribe) damage(c *registrypb.Command) {
	type place struct {
		in    protoreflect.Message
		field protoreflect.FieldDescriptor
	}
	var places []place
	var walk func(m protoreflect.Message)
	walk = func(m protoreflect.Message) {
		fields := m.Descriptor().Fields()
		for i := range fields.Len() { // in order: Range has none
			f := fields.Get(i)
			if !m.Has(f) {
				continue
			}
			places = append(places, place{m, f})
			switch {
			case f.Message() == nil:
			case f.IsList():
				for k := range m.Get(f).List().Len() {
					walk(m.Get(f).List().Get(k).Message())
				}
			default:
				walk(m.Get(f).Message())
			}
		}
	}
	kind := c.ProtoReflect().WhichOneof(c.ProtoReflect().Descriptor().Oneofs().Get(0))
	walk(c.ProtoReflect().Get(kind).Message())
	if len(places) == 0 || g.seldom(20) {
		c.AtMillis = -1
		return
	}
	p := pick(g, places...)
	if b, ok := p.in.Get(p.field).Interface().([]byte); ok && len(b) > 1 && g.seldom(2) {
		p.in.Set(p.field, protoreflect.ValueOfBytes(slices.Clone(b[:len(b)-1])))
		return
	}
	p.in.Clear(p.field)
}
