package node

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// pairShares are those of one split among Zhang, Li and the envelope.
type pairShares struct{ own, other, envelope []byte }

func (a *smallArchive) splitWithEnvelope(other string) pairShares {
	fixture.Must(a.t, a.services.Recovery.SplitAmong(a.t.Context(), []string{zhang, other, escrow.Envelope}, 2))

	open := func(holder string) (escrow.File, string) {
		sealed, err := a.services.Recovery.CollectFile(a.t.Context(), holder)
		fixture.Must(a.t, err)
		f, err := escrow.OpenFile(sealed.GetContent(), sealed.GetPassphrase())
		fixture.Must(a.t, err)
		return f, sealed.GetSlip()
	}
	encode := func(f escrow.File) []byte {
		text, err := f.Centre.Encode()
		fixture.Must(a.t, err)
		return text
	}

	first, slip1 := open(zhang)
	second, slip2 := open(other)
	envelope, err := first.OpenEnvelope(slip1, slip2)
	fixture.Must(a.t, err)
	return pairShares{encode(first), encode(second), encode(envelope)}
}

func (p *colleague) replace(old, name string, shares ...[]byte) (*nodepb.EnrolmentLink, error) {
	return p.client().Successors.Enrol(p.t.Context(), &nodepb.EnrolSuccessorRequest{Replaced: old, Account: name, FullName: "孙丽", Shares: shares})
}

func (a *smallArchive) enrolSuccessor(old, name string, s pairShares) *colleague {
	link, err := a.zhang.replace(old, name, s.own, s.envelope)
	fixture.Must(a.t, err)

	p := &colleague{smallArchive: a}
	p.enrol(http.StatusSeeOther, path.Base(link.GetLink()), "")
	return p
}

func (a *smallArchive) wantRefusal(what string, err error, text string) {
	a.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		a.t.Errorf("%s: %v; want %q", what, err, text)
	}
}

func TestASuccessorNeedsTheOfficerAndTheEnvelope(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a := newSmallArchive(t)
	a.zhang.wantText(a.zhang.visit(http.StatusOK, "accounts/successor"), "account rescue", "people/invite")

	old, s := a.splitWithEnvelope(li), a.splitWithEnvelope(li)
	keeper := a.first("keeper", "王芳", identity.Security)
	stranger := &colleague{smallArchive: a, session: &http.Cookie{}}
	for _, row := range []struct {
		name   string
		who    *colleague
		shares [][]byte
		want   string
	}{
		{"her share alone", a.zhang, [][]byte{s.own}, "needs both"},
		{"her share twice", a.zhang, [][]byte{s.own, s.own}, "needs both"},
		{"her colleague's share for the envelope's", a.zhang, [][]byte{s.own, s.other}, "needs both"},
		{"her colleague's share for her own", a.zhang, [][]byte{s.other, s.envelope}, "needs both"},
		{"the keeper at her desk", a.zhang, [][]byte{s.envelope, s.envelope}, "needs both"},
		{"the keeper with an account", keeper, [][]byte{s.own, s.envelope}, "no shares for you"},
		{"the keeper without one", stranger, [][]byte{s.own, s.envelope}, "without a credential"},
		{"outdated shares", a.zhang, [][]byte{old.own, old.envelope}, "newest split"},
		{"an outdated envelope", a.zhang, [][]byte{s.own, old.envelope}, "newest split"},
		{"the caller's own account", a.li, [][]byte{s.other, s.envelope}, "own account"},
	} {
		a.wantRefusal(row.name, errorOf(row.who.replace(li, "sun", row.shares...)), row.want)
	}
	a.wantRefusal("an account that exists", errorOf(a.zhang.replace(li, "keeper", s.own, s.envelope)), "is taken")

	a.zhang.visit(http.StatusSeeOther, "people/lost", "account", li, "lost", "both")
	a.zhang.wantText(a.zhang.visit(http.StatusOK, "reviews"), "accounts/successor")

	a.enrolSuccessor(li, "sun", s)
	a.splitWithEnvelope("sun")
	a.zhang.wantText(a.zhang.visit(http.StatusOK, "due"), "只重新分存是不够的")
}

func TestANewSuccessorIsRestricted(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const restricted = "takes no part"
	a, ctx := newSmallArchive(t), t.Context()
	records := a.RegisteredRecords(t, "one", "two")
	sun := a.enrolSuccessor(li, "sun", a.splitWithEnvelope(li))

	block := func(p *colleague, i int) *nodepb.ApprovePurgeRequest {
		b, err := p.client().Purges.Block(ctx, &nodepb.BlockRecordRequest{Number: records[i].GetNumber(), Reason: "涉密"})
		fixture.Must(t, err)
		return &nodepb.ApprovePurgeRequest{Number: b.GetNumber(), Id: b.GetId()}
	}
	byZhang, bySun := block(a.zhang, 0), block(sun, 1)
	a.wantRefusal("she approves a purge", errorOf(sun.client().Purges.Approve(ctx, byZhang)), restricted)
	a.wantRefusal("her block is approved", errorOf(a.zhang.client().Purges.Approve(ctx, bySun)), "blocked by the successor")

	a.zhang.visit(http.StatusSeeOther, "people/invite", "full_name", "赵红", "account", "zhao", "roles", "registrar")
	approval := &nodepb.DecideReviewRequest{Id: path.Base(a.waiting()), Approve: true}
	a.wantRefusal("she approves an account", errorOf(sun.client().Reviews.Decide(ctx, approval)), restricted)
	a.wantRefusal("she prepares one", errorOf(sun.client().Staffing.Invite(ctx, &nodepb.InviteColleagueRequest{})), restricted)

	expiring := &nodepb.ProposeUnitAgreementRequest{Retention: &registrypb.RetentionRule{}}
	a.wantRefusal("she lets versions expire", errorOf(sun.client().Registrants.Propose(ctx, expiring)), restricted)
	a.wantRefusal("she withdraws items", errorOf(sun.client().Amendments.Withdraw(ctx, &nodepb.WithdrawLeftOutRequest{})), restricted)

	s := a.splitWithEnvelope("sun")
	a.wantRefusal("she replaces the other", errorOf(sun.replace(zhang, "zhou", s.other, s.envelope)), restricted)

	secret := account.NewLinkSecret()
	fixture.Must(t, a.equip("sun", identity.Security, "RESCUE"))
	fixture.Must(t, a.accounts.OfferRescue("sun", secret, time.Now()))
	sun.enrol(http.StatusSeeOther, secret, "")
	a.wantRefusal("after a rescue", errorOf(sun.client().Purges.Approve(ctx, byZhang)), restricted)

	zhou := a.enrolSuccessor("sun", "zhou", s)
	a.wantRefusal("her own successor", errorOf(zhou.client().Purges.Approve(ctx, byZhang)), restricted)

	reopened, err := account.Open(a.cfg.Path("accounts.json"), account.Policy(a.cfg.Accounts))
	fixture.Must(t, err)
	end := reopened.RestrictedUntil("zhou")
	if left := time.Until(end).Round(time.Hour); left != 14*24*time.Hour {
		t.Errorf("after a restart she is restricted for %s; want 14 days", left)
	}

	who, _ := a.accounts.Get("zhou")
	later := rpc.Call{Method: nodepb.Purges_Approve_FullMethodName, Caller: identity.Peer{Subject: a.subjectOf(who)}, Request: byZhang}
	fixture.Must(t, a.services.Successors.Restrict(later, end))
	a.wantRefusal("objecting after 14 days", a.accounts.Object(li, "sun", account.FollowUp{}, end), "no such replacement")

	fixture.Must(t, a.accounts.Object(li, "sun", account.FollowUp{}, time.Now()))
	fixture.Must(t, a.accounts.ExpireReplaced(end))
	a.wantRefusal("after an objection and 14 days", a.services.Successors.Restrict(later, end), "has objected")
	later.Method, later.Request = nodepb.Purges_Block_FullMethodName, &nodepb.BlockRecordRequest{}
	fixture.Must(t, a.services.Successors.Restrict(later, end))

	fixture.Must(t, a.accounts.UndoReplacement("sun", "wang@330100", account.FollowUp{}))
	if back, _ := a.accounts.Get(li); !back.Active() {
		t.Errorf("after an objection that was upheld late, his account is %+v; want it open", back)
	}
	a.wantRefusal("her block after the undoing", errorOf(a.zhang.client().Purges.Approve(ctx, bySun)), "blocked by the successor")
}

// objectedTo replaces Li, who was suspended, by Sun and then by Zhou. Li signs in and objects.
func objectedTo(t *testing.T) (a *smallArchive, zhou *colleague) {
	const onlyObjects = "can only object"
	a, ctx := newSmallArchive(t), t.Context()
	s := a.splitWithEnvelope(li)
	fixture.Must(t, a.accounts.Suspend(li))
	a.enrolSuccessor(li, "sun", s)
	zhou = a.enrolSuccessor("sun", "zhou", s)

	a.li.visit(http.StatusSeeOther, "sign-in", "account", li, "password", firstPassword, "code", a.li.code(30*time.Second))
	a.li.wantText(a.li.visit(http.StatusOK, "records"), "张敏于", "由孙丽接任", "提出异议")
	a.wantRefusal("another objects", errorOf(a.zhang.client().Successors.Object(ctx, &nodepb.ObjectToSuccessorRequest{Successor: "sun"})), "no such replacement")
	a.wantRefusal("a decision without an objection", a.decideFrom("330100", true), "no such objection")
	a.li.visit(http.StatusSeeOther, "people", "object_to", "sun")
	a.li.wantText(a.li.visit(http.StatusOK, "records"), "您已于")

	undo := &nodepb.UndoSuccessorRequest{Centre: a.cfg.Centre, Successor: "sun"}
	a.wantRefusal("he reads", errorOf(a.li.client().Reviews.List(ctx, &nodepb.ListReviewsRequest{})), onlyObjects)
	a.wantRefusal("he ends a session", errorOf(a.li.client().Accounts.Revoke(ctx, &nodepb.RevokeRequest{Id: "other"})), onlyObjects)
	a.wantRefusal("he replaces her", errorOf(a.li.replace(zhang, "wu", s.other, s.envelope)), onlyObjects)
	a.wantRefusal("he undoes it", errorOf(a.li.client().Successors.Undo(ctx, undo)), onlyObjects)
	a.wantRefusal("his colleague decides", errorOf(a.zhang.client().Successors.Confirm(ctx, undo)), "of another centre")
	a.wantRefusal("his own node decides", a.decideFrom(a.cfg.Centre, false), "of another centre")
	fixture.Must(t, errorOf(zhou.client().Accounts.Me(ctx, &nodepb.MeRequest{})))

	a.wantTold("提出异议")
	a.zhang.wantText(a.zhang.visit(http.StatusOK, "accounts/successor"), "李明已提出异议")
	return a, zhou
}

// decideFrom is the call with which a centre's node passes on the decision of its officer Wang.
func (a *smallArchive) decideFrom(code string, uphold bool) error {
	ctx := rpc.WithCaller(a.t.Context(), identity.Peer{Subject: identity.Subject{Code: code, Roles: []identity.Role{identity.Centre}}})
	req := &nodepb.UndoSuccessorRequest{Centre: a.cfg.Centre, Successor: "sun", Officer: "wang"}
	if uphold {
		return errorOf(a.services.Successors.Undo(ctx, req))
	}
	return errorOf(a.services.Successors.Confirm(ctx, req))
}

func (a *smallArchive) wantTold(texts ...string) {
	a.t.Helper()
	fixture.Must(a.t, errorOf(a.services.Successors.Job().Run(a.t.Context())))
	a.zhang.wantText(a.zhang.visit(http.StatusOK, "due"), texts...)
}

func TestAnotherCentreUpholdsAnObjection(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a, zhou := objectedTo(t)

	fixture.Must(t, a.decideFrom("330100", true))
	a.wantRefusal("the last successor's session", errorOf(zhou.client().Accounts.Me(t.Context(), &nodepb.MeRequest{})), "not signed in")
	if back, _ := a.accounts.Get(li); back.Closed || !back.Suspended {
		t.Errorf("his account is %+v; want it open, and suspended as before", back)
	}
	if sun, _ := a.accounts.Get("sun"); !sun.Closed || !sun.UndoUntil.IsZero() {
		t.Errorf("the first successor is %+v; want her closed for good", sun)
	}
	a.wantTold("已被撤销，裁定人为 wang（杭州市）")
}

func TestAnotherCentreDismissesAnObjection(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a, zhou := objectedTo(t)

	fixture.Must(t, a.decideFrom("330100", false))
	a.wantRefusal("a second decision", a.decideFrom("330200", true), "no such objection")
	a.wantRefusal("his session", errorOf(a.li.client().Accounts.Me(t.Context(), &nodepb.MeRequest{})), "not signed in")
	a.wantRefusal("the rest of her 14 days", errorOf(zhou.client().Staffing.Invite(t.Context(), &nodepb.InviteColleagueRequest{})), "an officer was replaced")
	a.wantTold("已裁定为不成立，裁定人为 wang（杭州市）")
}

func TestAnOfficerDecidesThroughHerOwnNode(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	here, officer, accounts, now := all[0].node().services.Successors, all[0].as("wang"), all[1].node().accounts, time.Now()
	fixture.Must(t, accounts.Replace(account.Replacement{By: "operator", Replaced: "registrar", Successor: "sun", At: now}, "孙丽", account.NewLinkSecret()))
	fixture.Must(t, accounts.Object("registrar", "sun", account.FollowUp{}, now))

	var listed []*nodepb.OfficerReplacement
	await(t, "the objection", func() bool {
		reply, err := here.ListObjections(officer, &nodepb.ListObjectionsRequest{})
		fixture.Must(t, err)
		listed = reply.GetObjections()
		return len(listed) == 1 && listed[0].GetSuccessorName() == "孙丽"
	})
	fixture.Must(t, errorOf(here.Confirm(officer, &nodepb.UndoSuccessorRequest{Centre: listed[0].GetCentre(), Successor: listed[0].GetSuccessor()})))
	if r := accounts.Replacements()[0]; r.DecidedBy != "wang@330000" || r.Undone || accounts.Contested("sun") {
		t.Errorf("the replacement is %+v; want it confirmed by Wang", r)
	}
}

func TestRescueDecidesAnObjectionAndReplacesTheKey(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	c, now := all[0], time.Now()
	accounts := c.node().accounts
	before, _ := accounts.Get("registrar")
	fixture.Must(t, accounts.Replace(account.Replacement{By: "operator", Replaced: "registrar", Successor: "sun", At: now}, "孙丽", account.NewLinkSecret()))
	fixture.Must(t, accounts.Object("registrar", "sun", account.FollowUp{}, now))
	c.stop()

	if _, _, err := RescueAccountWithLink(c.cfg, "registrar"); err == nil || !strings.Contains(err.Error(), "--objection") {
		t.Errorf("a rescue before the decision: %v; want it refused", err)
	}
	fixture.Must(t, DecideObjection(c.cfg, "registrar", true))
	if _, _, err := RescueAccountWithLink(c.cfg, "registrar"); err != nil {
		t.Fatal(err)
	}
	c.start()

	after, _ := c.node().accounts.Get("registrar")
	if sun, _ := c.node().accounts.Get("sun"); !after.Active() || after.Key == before.Key || !sun.Closed {
		t.Errorf("the rescued account is %+v, its successor %+v; want it open with another key than %s, and her closed", after, sun, before.Key)
	}
	await(t, "the alarm, and a credential for the new key", func() bool {
		_, err := identity.Load(datadir.CredentialsDir(c.cfg), "registrar")
		return err == nil && strings.Contains(fmt.Sprint(fixture.AlarmTexts(&c.node().alarms)), "decision of rescue")
	})
}
