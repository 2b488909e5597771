package integration

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

// keeps says what a centre keeps: its repositories with the newest backup that it has to have, and whether it could read them from others.
func keeps(t *testing.T, o *servicetest.Owner, x *storagetest.Holder) string {
	t.Helper()
	code, serial, err := registry.ParseServerID(x.ID)
	if err != nil {
		t.Fatal(err)
	}
	h := storage.NewHoldings(config.Config{Centre: code}, o.Ledger, nil, nil, nil, serial)
	all, err := h.Holdings(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, x := range all {
		if len(replication.Plan(all, nil, map[string]bool{x.Repository: true})) != 1 {
			t.Errorf("%s would not mend what it keeps", code)
		}
		refs, err := h.Manifests(t.Context(), x.Repository)
		if err != nil || refs[len(refs)-1].Sequence != x.Manifests[len(x.Manifests)-1].Sequence {
			t.Errorf("%s mends up to %v, %v; want as far as it keeps", code, refs, err)
		}
		out = append(out, fmt.Sprint(refs[len(refs)-1].Sequence))
	}
	ctx := rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: code}})
	if o.Holdings.Allow(ctx, fixture.Owned) != nil {
		out = append(out, "refused")
	}
	return strings.Join(out, " ")
}

// Three centres would hold the copies and two are wanted. One goes, and the next takes its place without anybody's doing; until it is whole the
// old copy counts.
func TestNextHolderTakesOver(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	holders := []*storagetest.Holder{o.Holder(t, "330100"), o.Holder(t, "330200"), o.Holder(t, "330300")}
	o.Backup(t, []byte("config"), []byte("one"))
	var first, spare []*storagetest.Holder
	for _, h := range holders {
		if keeps(t, o, h) == "1" {
			first = append(first, h)
		} else {
			spare = append(spare, h)
		}
	}
	if len(first) != 2 || len(spare) != 1 {
		t.Fatalf("%d centres hold, %d do not; want 2 and 1", len(first), len(spare))
	}
	for _, h := range first {
		o.Receipt(t, h)
	}
	want := func(what string, leaves, next string, copies int) {
		t.Helper()
		if got := keeps(t, o, first[0]); got != leaves {
			t.Errorf("%s: who leaves keeps %q; want %q", what, got, leaves)
		}
		if got := keeps(t, o, spare[0]); got != next {
			t.Errorf("%s: the next one keeps %q; want %q", what, got, next)
		}
		r, err := o.State.Repository(fixture.Owned)
		if err != nil {
			t.Fatal(err)
		}
		if all, err := o.Offsite.CopiesOf(r); err != nil || len(all) != copies {
			t.Errorf("%s: %d copies are looked after, %v; want %d", what, len(all), err, copies)
		}
	}
	want("all is well", "1", "", 2)

	code, _, _ := strings.Cut(first[0].ID, "-")
	o.Apply(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
		Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code, Ended: true}, By: code}}})
	o.Backup(t, []byte("two"))
	want("its agreement has ended", "1", "2", 2)
	o.Receipt(t, spare[0])
	want("the next one is whole", "refused", "2", 2)
	facts, err := assignment.Read(&o.State.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for centre, want := range map[string]int{code: 1, strings.Split(first[1].ID, "-")[0]: 0, strings.Split(spare[0].ID, "-")[0]: 0} {
		if left, err := facts.Left(centre); err != nil || len(left) != want {
			t.Errorf("%s has %v that nobody counts on, %v; want %d", centre, left, err, want)
		}
	}
}

func TestPlanOfACentre(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t, func(cfg *config.Config) { cfg.Longitude, cfg.Latitude, cfg.HazardZone = 120.1536, 30.2875, "钱塘江" })
	plan := func() *nodepb.RepositoryPlan {
		t.Helper()
		r, err := offsite.PlacementServer{Service: c.Offsite}.Plan(c.Caller(t, "custodian", identity.Custodian), &nodepb.PlanRequest{})
		if err != nil || len(r.GetRepositories()) != 1 {
			t.Fatalf("Plan = %v, %v", r, err)
		}
		return r.GetRepositories()[0]
	}
	c.Accept(t, c.Received(t, "one"))
	c.Register(t)
	near, far := fixture.MemberOf(t, "330100"), fixture.MemberOf(t, "330300")
	near.LongitudeE6, near.LatitudeE6, far.LongitudeE6, far.LatitudeE6 = 120_209_000, 30_246_000, 120_672_100, 28_000_600
	near.Domain = &registrypb.FailureDomain{Array: "nas"}
	far.Domain = &registrypb.FailureDomain{Array: "nas"}
	c.Enrol(t, near)
	c.Enrol(t, far)
	p := plan()
	if len(p.GetShortfalls()) != 2 || !slices.Equal(p.GetShortfalls()[0].GetCures(), []string{"330300", "330100"}) {
		t.Errorf("shortfalls %v; want copies and a remote one, and an agreement with 330300 first", p.GetShortfalls())
	}
	for _, code := range []string{"330100", "330300"} {
		for _, by := range []string{code, "330000"} {
			c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: by,
				Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code}}}})
		}
	}
	p = plan()
	if len(p.GetCopies()) != 2 || p.GetCopies()[1].GetDistanceKm() < 250 || !p.GetCopies()[1].GetRemote() || p.GetMoveBytes() != 2*p.GetSizeBytes() {
		t.Errorf("copies %v; want both centres to fetch everything, and 330300 to be remote", p.GetCopies())
	}
	if warnings := strings.Join(p.GetWarnings(), "\n"); len(p.GetShortfalls()) != 1 || p.GetShortfalls()[0].GetLack() != "places" ||
		!strings.Contains(warnings, "330100 and 330300 have the same array") {
		t.Errorf("shortfalls %v, warnings %q; want it to see through two sites on one disk array", p.GetShortfalls(), p.GetWarnings())
	}
	alarms, err := c.Offsite.FallShort()
	if err != nil || len(alarms) != 1 || !strings.Contains(alarms[0].Error(), "dengbei backup plan") {
		t.Errorf("alarms %q, %v", alarms, err)
	}
	c.Rule(t, func(p *registrypb.Protection) {
		p.Classes = []*registrypb.ProtectionClass{{Name: "standard", Copies: 3, Media: 1, MediaDays: 30}}
	})
	if p = plan(); len(p.GetShortfalls()) != 1 || p.GetShortfalls()[0].GetLack() != "medium" {
		t.Errorf("shortfalls %v; want carriers alone", p.GetShortfalls())
	}
	c.Config.CertificateCopies = 3
	c.RewireServices(t)
	if p = plan(); len(p.GetShortfalls()) != 2 || p.GetShortfalls()[1].GetLack() != "certificates" {
		t.Errorf("shortfalls %v; want it to say that no certificate will be made", p.GetShortfalls())
	}
}

// A centre says once where it is, and again when that has changed.
func TestDeclaration(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t, func(cfg *config.Config) { cfg.Domain.Site, cfg.HazardZone = "cellar", "钱塘江" })
	said := func() *registrypb.Declaration {
		t.Helper()
		if full, err := c.Offsite.DeclareNow(t.Context()); full || err != nil {
			t.Fatal(full, err)
		}
		all, err := c.Ledger.State().Declarations()
		if err != nil {
			t.Fatal(err)
		}
		return all["330000"]
	}
	first, size := said(), c.Ledger.State().Applied()
	if first.GetSite() != "cellar" || first.GetHazardZone() != "钱塘江" || first.GetRoomBytes() == 0 {
		t.Errorf("declared %v", first)
	}
	if said(); c.Ledger.State().Applied() != size {
		t.Error("the same again is registered")
	}
	c.Config.Domain.Site = "tower"
	c.RewireServices(t)
	if again := said(); again.GetSite() != "tower" {
		t.Errorf("declared %v after a move", again)
	}
}

func TestSilences(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Holder(t, "330100")
	m, err := o.State.Member("330100")
	if err != nil {
		t.Fatal(err)
	}
	id, began := registry.MemberID(m), time.UnixMilli(1_790_000_000_000)
	for _, tt := range []struct {
		name    string
		contact time.Duration
		since   time.Duration // of the leader's first look
		after   time.Duration
		want    string
	}{
		{"it was heard a moment ago", time.Second, time.Hour, 0, ""},
		{"it never was, by a new leader", -1, time.Second, 0, ""},
		{"it is silent", 2 * time.Hour, 2 * time.Hour, 0, "silent"},
		{"that is known", 26 * time.Hour, 26 * time.Hour, 24 * time.Hour, ""},
		{"it never was, for long, and patience is over", -1, 2 * time.Hour, 15 * 24 * time.Hour, "silent"},
		{"it is back", time.Second, time.Second, 16 * 24 * time.Hour, "heard"},
	} {
		now := began.Add(tt.after)
		notes, err := offsite.Silences(o.State, &consensus.Health{Members: []consensus.MemberHealth{{Server: consensus.Server{ID: id},
			Condition: consensus.Condition{LastContact: tt.contact}, Since: now.Add(-tt.since)}}}, now)
		got := ""
		for _, c := range notes {
			got = map[bool]string{true: "heard", false: "silent"}[c.GetHeard()]
			o.Apply(t, &registrypb.Command{AtMillis: now.UnixMilli(), Kind: &registrypb.Command_NoteSilence{NoteSilence: c}})
		}
		if err != nil || got != tt.want {
			t.Errorf("%s: %q, %v; want %q", tt.name, got, err, tt.want)
		}
	}
}

// A voter may be elected before the leader that it replaces has registered its return.
func TestLeaderEndsItsOwnSilence(t *testing.T) {
	t.Parallel()
	o := servicetest.NewOwner(t)
	o.Holder(t, "330100")
	m, err := o.State.Member("330100")
	must(t, err)
	now := time.Now()
	leads := &consensus.Health{Members: []consensus.MemberHealth{{
		Server: consensus.Server{ID: registry.MemberID(m)}, Leader: true, Condition: consensus.Condition{LastContact: -1}, Since: now.Add(-2 * time.Hour),
	}}}

	if notes, err := offsite.Silences(o.State, leads, now); err != nil || len(notes) > 0 {
		t.Fatalf("a leader that was never silent says %v, %v; want nothing", notes, err)
	}

	o.Apply(t, &registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: &registrypb.NoteSilence{Code: m.GetCode(), Serial: m.GetSerial()}}})
	if notes, err := offsite.Silences(o.State, leads, now); err != nil || len(notes) != 1 || !notes[0].GetHeard() {
		t.Errorf("a leader that was silent says %v, %v; want that it is heard", notes, err)
	}
}

// Nobody counts on a copy whose agreement has ended and that has been relieved. It obeys an order to destroy content at once, and has no whole copy
// afterwards, whatever it once confirmed.
func TestEmptiedCopyCountsNoMore(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t, servicetest.Waiting(0))
	records := c.Expired(t, "one", "two")
	c.Rule(t, func(p *registrypb.Protection) { p.CountersignDisposal = new(false) }) // the other voter never answers
	c.AwayHolder(t, "330100")
	const repository = "330000-standard-1"
	head, err := c.Ledger.State().Head(repository)
	if err != nil {
		t.Fatal(err)
	}
	receipt := &registrypb.Receipt{Repository: repository, Manifest: head.GetDigest(), ManifestSequence: head.GetSequence(),
		Holder: "330100", HolderSerial: 2, SetRoot: head.GetSetRoot(), Files: head.GetFiles(), SizeBytes: head.GetSizeBytes(), VerifiedAtMillis: 1}
	receipt.Signature = ed25519.Sign(fixture.ReceiptKeyOf("330100"), registry.ReceiptStatement(receipt))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: receipt}}})
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: "330000",
		Agreement: &registrypb.Agreement{Id: "330100", Owner: "330000", Holder: "330100", Ended: true}}}})
	copies := func() uint64 {
		t.Helper()
		plans, err := c.Offsite.Plans(false)
		if err != nil || len(plans) != 1 || len(plans[0].GetCopies()) != 1 {
			t.Fatalf("plans %v, %v; want one with 330100", plans, err)
		}
		return plans[0].GetCopies()[0].GetSequence()
	}
	left := func() int {
		t.Helper()
		facts, err := assignment.Read(&c.Ledger.State().Reader)
		if err != nil {
			t.Fatal(err)
		}
		all, err := facts.Left("330100")
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	c.Destroyed(t, records[0])
	if got := copies(); got != head.GetSequence() {
		t.Errorf("330100 has backup %d; want %d, which it has confirmed", got, head.GetSequence())
	}
	orders, err := c.Ledger.State().Releases(repository)
	if err != nil || len(orders) != 1 {
		t.Fatal(orders, err)
	}
	done := &registrypb.Deletion{Files: 1, Repository: repository, ManifestSequence: orders[0].GetManifestSequence(),
		Holder: "330100", HolderSerial: 2, DeletedAtMillis: 1}
	done.Signature = ed25519.Sign(fixture.ReceiptKeyOf("330100"), registry.DeletionStatement(done))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutDeletion{PutDeletion: done}})
	if got := copies(); got != 0 {
		t.Errorf("330100 has backup %d after it has deleted some of it", got)
	}
	if left() != 1 {
		t.Error("the next order would not reach what is left there")
	}
}
