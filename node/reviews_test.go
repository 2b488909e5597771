package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestEveryTwoOfficerMethodHasAPrecondition(t *testing.T) {
	checks := new(Node).preconditions()
	for _, method := range access.Methods() {
		if _, listed := checks[method]; listed != (access.Of(method).Review != nil) {
			t.Errorf("%s is in the Preconditions of a service: %t; want that exactly if it declares a review", method, listed)
		}
	}
}

// officers are the first accounts of a centre, who call through its server without signing in.
type officers struct {
	*testCentre
	operator, security, registrar *rpc.Client
	dial                          func(account string, role identity.Role) *rpc.Client
}

func (c *testCentre) officers(t *testing.T) officers {
	t.Helper()
	guard, inside := c.guard(), rpc.NewInside()
	guard.Current = func(identity.Peer) error { return nil }
	guard.Admit = func(_ context.Context, a rpc.Arrival) (identity.Peer, error) { return a.Caller, nil }
	server := rpc.NewServer(guard)
	c.registerServices(server)
	go func() { _ = server.Serve(inside) }() // it ends with the server
	t.Cleanup(server.Stop)
	dial := func(account string, role identity.Role) *rpc.Client {
		client, err := inside.Dial(rpc.CallerOf(c.Caller(t, account, role)), "127.0.0.1:1", "", nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		return client
	}
	return officers{c, dial("operator", identity.Operator), dial("security", identity.Security), dial("registrar", identity.Registrar), dial}
}

// restart reads the reviews from the disk, as a node does that was killed.
func (o officers) restart(t *testing.T) officers {
	t.Helper()
	var err error
	if o.reviews, err = review.Open(o.cfg.Path("reviews"), time.Hour); err != nil {
		t.Fatal(err)
	}
	o.wireDualControl()
	return o.officers(t)
}

func waitingID(t *testing.T, err error) string {
	t.Helper()
	p, ok := review.PendingOf(err)
	if !ok || !errors.Is(err, review.ErrWaits) {
		t.Fatalf("got %v; want it to wait for a second officer", err)
	}
	return p.ID
}

func approveAs(t *testing.T, c *rpc.Client, id, wantState string) *nodepb.Review {
	t.Helper()
	r, err := c.Reviews.Decide(t.Context(), &nodepb.DecideReviewRequest{Id: id, Approve: true})
	if err != nil || r.GetState() != wantState {
		t.Fatalf("approval: %v, %v; want the state %s", r, err, wantState)
	}
	return r
}

func TestAnApprovalCarriesOutTheAction(t *testing.T) {
	t.Parallel()
	c, ctx := newTestCentre(t), t.Context()
	if err := c.firstAccounts(); err != nil {
		t.Fatal(err)
	}
	o := c.officers(t)
	rotate := func(ctx context.Context) (uint64, error) {
		r, err := o.operator.Network.RotateGossipKey(ctx, &nodepb.RotateRequest{})
		return r.GetGeneration(), err
	}
	prepare := func(t *testing.T) string {
		t.Helper()
		_, err := rotate(ctx)
		return waitingID(t, err)
	}
	wantRotations := func(t *testing.T, want uint64) {
		t.Helper()
		if network, err := c.ledger.State().Network(); err != nil || network.GetGossipGeneration() != want {
			t.Fatalf("%d rotations, %v; want %d", network.GetGossipGeneration(), err, want)
		}
	}
	step := func(name string, f func(t *testing.T)) { // each goes on from the one before, with the clients of the whole test
		if !t.Run(name, f) {
			t.FailNow()
		}
		o = o.restart(t)
	}
	var id string
	step("approving does it, under both names", func(t *testing.T) {
		id = prepare(t)
		wantRotations(t, 0)
		approveAs(t, o.security, id, "done")
		approveAs(t, o.security, id, "done")
		wantRotations(t, 1)
		var lines []byte
		if err := logbook.Read(c.logbook.Dir(), 0, math.MaxUint64, func(b []byte) error { lines = append(lines, b...); return nil }); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{
			`RotateGossipKey","outcome":"done","actor":"operator@330000-1"`, `"reason":"APPROVED_BY security@330000-1","actor":"operator@330000-1"`,
		} {
			if !bytes.Contains(lines, []byte(want)) {
				t.Errorf("the audit log lacks %s:\n%s", want, lines)
			}
		}
	})
	step("the first repeat returns the result, and the next starts anew", func(t *testing.T) {
		if got, err := rotate(ctx); got != 1 || err != nil {
			t.Fatalf("first repeat: %d, %v", got, err)
		}
		if next := prepare(t); next == id {
			t.Fatal("the second repeat has the same review")
		}
		approveAs(t, o.security, id, "done")
		wantRotations(t, 1)
	})
	step("a suspended preparer's request is not approved", func(t *testing.T) {
		id = prepare(t)
		if err := c.accounts.Suspend("operator"); err != nil {
			t.Fatal(err)
		}
		if _, err := o.security.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: id, Approve: true}); !errors.Is(err, review.ErrState) {
			t.Errorf("approval: %v; want ErrState", err)
		}
		wantRotations(t, 1)
		if err := c.accounts.Unlock("operator"); err != nil {
			t.Fatal(err)
		}
	})
	step("without a leader the approval stays good", func(t *testing.T) {
		away := rpc.ErrNoLeader
		c.FailProposals(away)
		if r := approveAs(t, o.security, id, "approved"); r.GetFailureReason() != "NO_LEADER" {
			t.Errorf("review %v; want it to say why", r)
		}
		c.FailProposals(nil)
		approveAs(t, o.security, id, "done")
		wantRotations(t, 2)
	})
	step("a call that is marked as new gets no old result, and the node dies after approving it", func(t *testing.T) {
		_, err := rotate(rpc.AsNew(ctx))
		if _, err := c.reviews.Start(waitingID(t, err), "security", "", time.Now()); err != nil {
			t.Fatal(err)
		}
	})
	step("an interrupted action is reported and not repeated", func(t *testing.T) {
		listed, err := o.security.Reviews.List(ctx, &nodepb.ListReviewsRequest{})
		if err != nil || len(listed.GetReviews()) != 1 || listed.GetReviews()[0].GetState() != "interrupted" {
			t.Fatalf("reviews %v, %v", listed, err)
		}
		if alarms, err := o.operator.Operation.Alarms(ctx, &nodepb.AlarmsRequest{}); !strings.Contains(alarms.String(), "was interrupted") {
			t.Errorf("alarms %v, %v", alarms, err)
		}
		approveAs(t, o.security, listed.GetReviews()[0].GetId(), "interrupted")
		if _, err := rotate(ctx); !errors.Is(err, rpc.ErrOutcomeUnknown) {
			t.Errorf("first repeat: %v; want ErrOutcomeUnknown", err)
		}
		wantRotations(t, 2)
	})
	step("a review of the release is approved and then repeated", func(t *testing.T) {
		r, _ := c.reviews.Take(review.Act{By: "operator", Method: "Network/RotateGossipKey"}, nil, time.Now())
		approveAs(t, o.security, r.ID, "approved")
		if got, err := rotate(ctx); got != 3 || err != nil {
			t.Fatalf("repeat: %d, %v", got, err)
		}
	})
	step("a secret is made when it is collected, and not stored", func(t *testing.T) {
		invite := &nodepb.InviteRequest{Code: "330100"}
		_, err := o.operator.Network.Invite(ctx, invite)
		id := waitingID(t, err)
		if r := approveAs(t, o.registrar, id, "approved"); !strings.Contains(r.GetSentenceZh(), "杭州市") {
			t.Errorf("sentence %q; want the centre's name", r.GetSentenceZh())
		}
		reply, err := o.operator.Network.Invite(ctx, invite)
		file, unread := os.ReadFile(filepath.Join(c.cfg.Path("reviews"), id+".json"))
		if err != nil || unread != nil || reply.GetToken() == "" || bytes.Contains(file, []byte(`"result"`)) || !bytes.Contains(file, []byte(`"done"`)) {
			t.Errorf("invitation %v, %v; its review %s, %v", reply, err, file, unread)
		}
	})
	step("the repeat of an agreement finds its result, unless that is outdated", func(t *testing.T) {
		public, key, _ := ed25519.GenerateKey(nil)
		a := &registrypb.Agreement{Id: "a", Owner: "330000", Holder: "990001", ByMedia: &registrypb.MediaHolder{Name: "异地库", EveryDays: 30, ReceiptKey: public}}
		a.ByMedia.Signature = ed25519.Sign(key, registry.OfferStatement(a))
		put := func(a *registrypb.Agreement) error {
			_, err := o.operator.Network.PutAgreement(ctx, &nodepb.PutAgreementRequest{Agreement: a})
			return err
		}
		approveAs(t, o.registrar, waitingID(t, put(a)), "done")
		now, err := c.ledger.State().Agreement("a") // as `agreement approve` reads it
		if err := errors.Join(err, put(now)); err != nil {
			t.Fatal(err)
		}
		if err := put(a); err != nil {
			t.Errorf("a proposal with nothing left to do: %v; want no review", err)
		}
		now.Ended = true
		approveAs(t, o.registrar, waitingID(t, put(now)), "done")
		if err := put(a); !errors.Is(err, registry.ErrAgreementExists) {
			t.Errorf("an ended agreement is approved again: %v", err)
		}
	})
	step("nobody is asked for what is so already", func(t *testing.T) {
		_, errLimit := o.security.Accounts.Limit(ctx, &nodepb.LimitRequest{Account: "custodian"})
		_, errStaffing := o.security.Staffing.Change(ctx, &nodepb.ChangeStaffingRequest{Staffing: string(account.Separate)})
		if err := errors.Join(errLimit, errStaffing); err != nil {
			t.Error(err)
		}
	})
	step("nobody is asked for what would fail", func(t *testing.T) {
		before := len(c.reviews.List(time.Now()))
		for _, tt := range []struct {
			by      *rpc.Client
			method  string
			request proto.Message
			want    error
		}{
			{o.operator, "Accounts/Close", &nodepb.AccountRequest{Account: "nobody"}, account.ErrUnknown},
			{o.operator, "Accounts/Close", &nodepb.AccountRequest{Account: "auditor"}, account.ErrConflict},
			{o.registrar, "Accounts/Reset", &nodepb.AccountRequest{Account: "registrar"}, rpc.ErrDenied},
			{o.security, "Accounts/Limit", &nodepb.LimitRequest{Account: "auditor", Limits: &nodepb.Limits{PublicOnly: true}}, account.ErrRule},
			{o.operator, "Network/Invite", &nodepb.InviteRequest{Code: "330000"}, registry.ErrActiveMember},
			{o.operator, "Network/Invite", &nodepb.InviteRequest{Code: "330100", ValidSeconds: -1}, rpc.ErrInvalid},
			{o.operator, "Network/ChangeVote", &nodepb.ChangeVoteRequest{Code: "330100"}, registry.ErrNotMember},
			{o.operator, "Network/RotateCA", &nodepb.RotateCARequest{Fingerprint: "00"}, rpc.ErrInvalid},
			{o.operator, "Network/PutAgreement", &nodepb.PutAgreementRequest{Agreement: &registrypb.Agreement{Id: "b", Owner: "330000", Holder: "330100"}}, registry.ErrNotMember},
			{o.operator, "Backups/Split", &nodepb.SplitRequest{Threshold: 2}, rpc.ErrInvalid},
			{o.registrar, "Network/AutoApprove", &nodepb.AutoApproveRequest{Name: "p", Results: []string{"FAIL"}}, rpc.ErrInvalid},
			{o.registrar, "Network/AddRegistrant", &nodepb.AddRegistrantRequest{Id: "330100/x", Replace: true}, rpc.ErrInvalid},
			{o.registrar, "Registrants/Change", &nodepb.ChangeUnitRequest{Id: "330000/x", Change: "moved", Successors: []string{"330000/y"}}, rpc.ErrInvalid},
		} {
			if err := tt.by.Conn().Invoke(ctx, access.Full(tt.method), tt.request, &nodepb.RevokeReply{}); !errors.Is(err, tt.want) {
				t.Errorf("%s %v: %v; want %v", tt.method, tt.request, err, tt.want)
			}
		}
		if after := len(c.reviews.List(time.Now())); after != before {
			t.Errorf("%d reviews were prepared", after-before)
		}
	})
}
