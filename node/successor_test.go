package node

import (
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"dengbei/node/account"
	"dengbei/node/escrow"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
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
	a.wantRefusal("undoing after 14 days", a.accounts.UndoReplacement(li, "sun", account.FollowUp{}, end), "no such replacement")

	fixture.Must(t, a.accounts.UndoReplacement(li, "sun", account.FollowUp{}, time.Now()))
	a.wantRefusal("her block after the undoing", errorOf(a.zhang.client().Purges.Approve(ctx, bySun)), "blocked by the successor")
}

func TestAReplacedOfficerCanOnlyUndo(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	a, ctx := newSmallArchive(t), t.Context()
	s := a.splitWithEnvelope(li)
	fixture.Must(t, a.accounts.Suspend(li))
	a.enrolSuccessor(li, "sun", s)
	zhou := a.enrolSuccessor("sun", "zhou", s)

	a.li.visit(http.StatusSeeOther, "sign-in", "account", li, "password", firstPassword, "code", a.li.code(30*time.Second))
	a.li.wantText(a.li.visit(http.StatusOK, "records"), "张敏于", "由孙丽接任", "撤销接任")
	a.wantRefusal("he reads", errorOf(a.li.client().Reviews.List(ctx, &nodepb.ListReviewsRequest{})), "can only undo")
	a.wantRefusal("he ends a session", errorOf(a.li.client().Accounts.Revoke(ctx, &nodepb.RevokeRequest{Id: "other"})), "can only undo")
	a.wantRefusal("he replaces her", errorOf(a.li.replace(zhang, "wu", s.other, s.envelope)), "can only undo")
	undo := &nodepb.UndoSuccessorRequest{Successor: "sun"}
	a.wantRefusal("another undoes it", errorOf(a.zhang.client().Successors.Undo(ctx, undo)), "no such replacement")

	a.li.visit(http.StatusSeeOther, "people", "undo_successor", "sun")
	a.wantRefusal("the last successor's session", errorOf(zhou.client().Accounts.Me(ctx, &nodepb.MeRequest{})), "not signed in")
	if back, _ := a.accounts.Get(li); back.Closed || !back.Suspended {
		t.Errorf("his account is %+v; want it open, and suspended as before", back)
	}
	if sun, _ := a.accounts.Get("sun"); !sun.Closed || !sun.UndoUntil.IsZero() {
		t.Errorf("the first successor is %+v; want her closed for good", sun)
	}

	fixture.Must(t, errorOf(a.services.Successors.Job().Run(ctx)))
	a.zhang.wantText(a.zhang.visit(http.StatusOK, "due"), "已被撤销")
}
