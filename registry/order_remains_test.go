package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func TestRemainsAreSignedWithTheDeletion(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	way := testDisposal(l.s, started+2, "old")
	l.apply(way[:11]...)
	id, sequence := way[11].GetPutDeletion().GetRepository(), way[11].GetPutDeletion().GetManifestSequence()
	with := func(remains ...*registrypb.Remains) *registrypb.Deletion {
		c := testDeletion(id, sequence, shangcheng, 2)
		c.Remains = remains
		c.Signature = ed25519.Sign(testKey("receipt", shangcheng), DeletionStatement(c))
		return c
	}
	packs, volume := &registrypb.Remains{Repository: id, UnlistedPacks: 2}, &registrypb.Remains{Repository: id, Volume: "nas"}
	stripped := with(packs, volume)
	stripped.Remains = stripped.Remains[:1]

	for _, tt := range []struct {
		name        string
		give        *registrypb.Deletion
		wantErr     error
		wantRemains int
	}{
		{"remains of nothing", with(&registrypb.Remains{Repository: id}), ErrMalformed, 0},
		{"a name with a line break", with(&registrypb.Remains{Repository: id, Volume: "a\nb"}), ErrMalformed, 0},
		{"one left out after signing", stripped, ErrSignature, 0},
		{"both", with(packs, volume), nil, 2},
		{"a later word without them", with(), nil, 2},
	} {
		err, remains := l.apply(cmd(started+20, tt.give))[0].Err(), 0
		for _, d := range must(l.s.Deletions(id, sequence))(t) {
			remains += len(d.GetRemains())
		}
		if !errors.Is(err, tt.wantErr) || remains != tt.wantRemains {
			t.Errorf("%s: %v, %d remains; want %v, %d", tt.name, err, remains, tt.wantErr, tt.wantRemains)
		}
	}
	if level := levelOf(cmd(started, with(packs))); level != 7 {
		t.Errorf("a deletion with remains has level %d; want 7", level)
	}
}

// loseRecord has a record's snapshot declared lost, which its holder has signed too.
func (l *log) loseRecord(at int64, r *registrypb.Record) {
	head := must(l.s.Head(r.GetRepository()))(l.t)
	c := &registrypb.DeclareLoss{Authority: shangcheng, Repository: r.GetRepository(), Head: head.GetDigest(),
		Manifest: testSummary(r.GetRepository(), int(head.GetSequence())+1), LostFiles: []string{"snapshots/" + r.GetSnapshot()}, LostRecords: []uint64{r.GetSeq()}}
	for _, m := range must(l.s.PossibleHolders(must(l.s.Repository(r.GetRepository()))(l.t)))(l.t) {
		lack := &registrypb.Lack{Holder: m.GetCode(), HolderSerial: m.GetSerial(), AtMillis: at}
		lack.Signature = ed25519.Sign(testKey("receipt", m.GetCode()), LackStatement(testOrigin, c, lack))
		c.Lacks = append(c.Lacks, lack)
	}
	c.Signature = ed25519.Sign(testKey("receipt", shangcheng), DataLossStatement(testOrigin, c))
	l.done(cmd(at, c))
}

func TestLostVersionNeitherExpiresNorDisplacesAnother(t *testing.T) {
	l := newSeriesLog(t)
	l.agree(started, &registrypb.RetentionRule{Daily: 1})
	v := []*registrypb.Record{l.addVersion(started), l.addVersion(started), l.addVersion(started), l.addVersion(started)}
	const later = started + 3*guardDay
	l.loseRecord(later, v[0])
	l.loseRecord(later, v[3])

	for _, i := range []int{0, 2} {
		if err := l.apply(cmd(later, l.order(later, forExpiry, testDB.GetId(), v[i])))[0].Err(); !errors.Is(err, ErrDisposalWaits) {
			t.Errorf("expiry of version %d: %v; want it refused", i+1, err)
		}
	}
	if got := l.expired(); len(got) != 1 || got[0].GetSeq() != v[1].GetSeq() {
		t.Errorf("expired are %v; want only the second version", got)
	}
	l.done(cmd(later, l.order(later, forExpiry, testDB.GetId(), v[1])))
}

func TestNoOrderForSpaceInARepositoryWithALostRecord(t *testing.T) {
	l := newSeriesLog(t)
	repository := RepositoryID(shangcheng, "standard", 1)
	l.addVersion(started)
	l.done(cmd(started, testReceipt(1, 3)), cmd(started, testInvitation("330106", 1, false)), cmd(started, testEnrolment("330106", 1)))
	for _, code := range []string{hangzhou, "330106"} {
		a := change(testAgreement(code), func(a *registrypb.Agreement) { a.Holder = code })
		receipt := testReceipt(1, must(l.s.Member(code))(t).GetSerial())
		receipt.Holder = code
		receipt.Signature = ed25519.Sign(testKey("receipt", code), ReceiptStatement(receipt))
		l.done(cmd(started, a), cmd(started, &registrypb.PutAgreement{Agreement: a, By: code}), cmd(started, receipt))
	}
	surplus := l.order(started, forCopy, repository)
	surplus.Terms.Holder, surplus.Manifest = wenzhou, &registrypb.Manifest{Repository: repository, Sequence: 1, Digest: testManifest(repository, 1).GetDigest()}
	l.done(cmd(started, countersignOrder(hangzhou, signOrder(surplus))))

	l.loseRecord(started, must(l.s.RecordBySeq(0))(t))
	for _, order := range []*registrypb.ReleaseRecords{surplus, l.order(started, forUnused, repository)} {
		if err := l.apply(cmd(started, order))[0].Err(); !errors.Is(err, ErrDisposalWaits) {
			t.Errorf("%s: %v; want it refused", order.GetTerms().GetReason(), err)
		}
	}
	l.done(cmd(started, l.order(started, forUnused, testDB.GetId())))
}
