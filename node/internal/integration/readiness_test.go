package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/registry/papers/plan"
	"dengbei/registry/registrypb"
)

// wantRecoverable compares the state, followed by the codes of the problems.
func (c shareCentre) wantRecoverable(want string, tasks int) {
	c.t.Helper()
	r := c.Readiness.Assess(c.t.Context())
	got := r.GetState()
	for _, p := range r.GetProblems() {
		for _, part := range p.GetParts() {
			got += " " + strings.TrimPrefix(part.GetCode(), "recoverable.")
		}
	}
	if due := c.Readiness.Due(c.t.Context()); got != want || len(due) != tasks {
		c.t.Errorf("%q with %d tasks; want %q with %d\n%v", got, len(due), want, tasks, r)
	}
}

func (c shareCentre) wantOnSheet(texts ...string) {
	c.t.Helper()
	p, err := c.Recovery.Sheet(c.t.Context(), "330000")
	fixture.Must(c.t, err)
	var page strings.Builder
	fixture.Must(c.t, plan.Render(&page, p, "zh-CN", plan.Kit))
	for _, text := range texts {
		if !strings.Contains(page.String(), text) {
			c.t.Errorf("the sheet lacks %q:\n%s", text, page.String())
		}
	}
}

func withTwoHolders(t *testing.T, centre *servicetest.Centre) shareCentre {
	for _, name := range []string{"jia", "yi"} {
		_, err := centre.Accounts.Assign(account.Assignment{Name: name, Role: identity.Custodian}, time.Now())
		fixture.Must(t, err)
	}
	return shareCentre{centre, t}
}

func (c shareCentre) splitAndCollect() {
	c.split("jia", "yi", recovery.Envelope)
	c.collect("jia")
	c.collect("yi")
}

func TestRecoverableFromAPartner(t *testing.T) {
	t.Parallel()
	centre := newTestCentre(t, func(c *config.Config) { c.AuditEvery = 0 })
	c := withTwoHolders(t, centre.Centre)
	c.RegisteredRecords(t, "one")
	centre.copyHolder(t, "330100")
	online := []string{"330100-2"}
	c.Readiness.Online = func() []string { return online }
	c.wantRecoverable("blocked never_split ca_never_split", 0)

	c.split("jia", "yi", recovery.Envelope)
	c.collect("jia")
	c.wantRecoverable("blocked share.too_few uncollected share.too_few_of_ca", 0)
	c.collect("yi")
	c.wantRecoverable("ready", 0)
	c.wantOnSheet("全部档案都能恢复", "档案从杭州市取回", "账户 jia", "两张纸条", "不需要别的文件", "请任一其他中心", "都须开机联网")

	c.Readiness.AlarmsReach = func() bool { return false }
	c.wantRecoverable("unwatched unwatched", 0)
	c.Readiness.AlarmsReach = func() bool { return true }

	online = nil
	c.wantRecoverable("at_risk silent", 1)
	online = []string{"330100-2"}

	c.split("jia", "yi", recovery.Envelope)
	c.wantRecoverable("at_risk uncollected keep_earlier", 1)
	c.partnerAnswers(c.position())
	c.wantRecoverable("at_risk uncollected", 0)
	c.collect("jia")
	c.collect("yi")
	fixture.Must(t, c.Accounts.CloseAccount("yi"))
	c.wantRecoverable("at_risk departed", 0)
	if got := c.Recovery.EscrowState(t.Context()); got != "departed" {
		t.Errorf("after a holder has left the escrow is %q", got)
	}

	c.RegisteredRecords(t, "two")
	c.wantRecoverable("partial departed uncopied", 0)
	fixture.Must(t, c.Recovery.EscrowedFile().Save(nil))
	c.wantRecoverable("blocked new_keys departed uncopied", 0)
	fixture.Must(t, os.WriteFile(c.Recovery.EscrowedFile().Path, []byte("{"), 0o600))
	if r := c.Readiness.Assess(t.Context()); r.GetState() != "unknown" {
		t.Errorf("with a damaged list of keys: %v", r)
	}
}

func TestAWaitingSubmissionWouldNotComeBack(t *testing.T) {
	t.Parallel()
	centre := newTestCentre(t, func(c *config.Config) { c.AuditEvery = 0 })
	c := withTwoHolders(t, centre.Centre)
	c.RegisteredRecords(t, "one")
	centre.copyHolder(t, "330100")
	c.Readiness.Online = func() []string { return []string{"330100-2"} }
	c.splitAndCollect()
	c.wantRecoverable("ready", 0)

	c.Accepted(t, "two")
	c.wantRecoverable("partial quarantined", 0)
}

func TestNewKeysLeaveATaskForTheSetOfACentreWithAPartner(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	c := withTwoHolders(t, v.Centre)
	c.splitAndCollect()
	c.RegisteredRecords(t, "one")
	c.Certify(t)
	v.fill("a", 0)
	partner := fixture.MemberOf(t, "330100")
	partner.Voter = false
	c.Enrol(t, partner)

	want := func(when string, task bool) {
		t.Helper()
		asks := slices.ContainsFunc(c.Readiness.Due(t.Context()), func(x *nodepb.DueItem) bool { return strings.Contains(x.String(), "set_before_split") })
		shares, err := c.Recovery.SharesWithAdvice(t.Context())
		if keeps := len(shares.GetCentre().GetEarlierSets()) > 0; err != nil || asks != task || keeps != task {
			t.Errorf("%s: a task %t, the old shares are kept %t, %v; want %t", when, asks, keeps, err, task)
		}
	}
	want("at first", false)
	c.splitAndCollect()
	want("after a split", true)
	v.fill("a", 0)
	want("after adding to the set", false)
}

func TestRecoverableFromASet(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	c := withTwoHolders(t, v.Centre)
	c.splitAndCollect()
	c.wantRecoverable("empty", 0)

	c.RegisteredRecords(t, "one")
	c.Certify(t)
	v.fill("r", 0)
	c.wantRecoverable("blocked no_set", 1)
	first, _ := v.fill("a", 0)
	c.wantRecoverable("ready", 0)
	c.wantOnSheet("离线备份 A 套", "各载体所在的文件夹", "登记号会跳过")

	c.splitAndCollect()
	c.wantRecoverable("blocked set_before_split", 1)
	v.fill("a", 0)
	c.wantRecoverable("ready", 0)

	c.RegisteredRecords(t, "two")
	c.wantRecoverable("partial set_behind", 1)

	fixture.Must(t, os.Remove(filepath.Join(v.dir, first[0], "data", "media", first[0])))
	v.await(v.Check(v.ctx, &nodepb.CheckMediumRequest{Folder: filepath.Join(v.dir, first[0])}))
	c.wantRecoverable("blocked no_set keep_earlier", 1)
}

func TestThreeCentresAreLedToThreeVoters(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	var online []string
	want := func(codes ...string) {
		t.Helper()
		items, err := c.Cluster.DueVoters(online)
		if err != nil || !slices.EqualFunc(items, codes, func(i *nodepb.DueItem, code string) bool { return i.GetSubject() == code }) {
			t.Errorf("DueVoters = %v, %v; want %v", items, err, codes)
		}
	}
	join := func(code string) string {
		m := fixture.MemberOf(t, code)
		m.Voter = false
		return c.Enrol(t, m)
	}

	county := join("330102")
	want()
	city := join("330200")
	want()
	online = []string{county}
	want("330102")
	online = []string{county, city}
	want("330200")
	c.ChangeVote(t, city, []byte("sealed"))
	want("330102")
	c.ChangeVote(t, county, []byte("sealed"))
	join("330300")
	want()
}

func TestADamagedOwnCopyDoesNotCount(t *testing.T) {
	t.Parallel()
	o, h, _ := servicetest.NewScrubbed(t, "one", "two")
	_, err := o.Holdings.Store(fixture.Owned, true) // without its packs
	fixture.Must(t, err)
	scrub := func(want string) {
		t.Helper()
		fixture.Must(t, o.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: time.Now()}))
		_, err := o.Storage.ScrubOldest(t.Context())
		fixture.Must(t, err)
		o.Rewire(t) // as a restart does
		all, err := o.Offsite.Standings(&registrypb.Record{Repository: fixture.Owned, ManifestSequence: 1})
		if err != nil || all[0].GetObstacle() != want {
			t.Errorf("Standings = %v, %v; want the own copy's obstacle %q\nalarms: %q", all, err, want, o.IncidentTexts())
		}
	}

	h.Away.Store(1 << 40)
	scrub("damaged")
	h.Away.Store(0)
	scrub("")
}

func TestAnInvitationNamesItsDivisionOnce(t *testing.T) {
	t.Parallel()
	req := &nodepb.InviteRequest{Code: "430922", Name: "桃江县", Parent: "430900", ParentName: "益阳市"}
	want := func(text string) {
		t.Helper()
		if got := dualcontrol.Sentence("zh-CN", "Network/Invite", req, "430626", func(string) string { return "" }); !strings.Contains(got, text) {
			t.Errorf("%q lacks %q", got, text)
		}
	}

	want("邀请“益阳市桃江县 430922”加入网络")
	req.Name = "桃江县”以外"
	want("“益阳市桃江县’以外 430922”")
	req.Replace = true
	want("吊销")
}
