package node

import (
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/emptypb"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// The two people of a small archive. Zhang has every role there is, and tries to do without Li.
const zhang, li = "zhang", "li"

// staffSmall makes the centre a small archive of these two. Their first roles differ from those that most procedures need.
func (c *testCentre) staffSmall(t *testing.T) {
	t.Helper()
	fixture.Must(t, c.accounts.SetStaffing(account.Small))
	for name, roles := range map[string][]identity.Role{
		zhang: identity.OfficerRoles(), li: {identity.Security, identity.Operator, identity.Registrar, identity.Custodian},
	} {
		further, err := account.RoleSetOf(roles[1:]...)
		fixture.Must(t, err)
		_, err = c.accounts.Assign(account.Assignment{Name: name, Role: roles[0], Further: further, Key: strings.Repeat(name, 32)[:64]}, time.Now())
		fixture.Must(t, err)
	}
}

const ownPassword = "Correct-horse-47-battery"

// choosePasswords has both sign in for the first time.
func (c *testCentre) choosePasswords(t *testing.T) {
	t.Helper()
	for _, name := range []string{zhang, li} {
		once := account.NewOneTimePassword()
		fixture.Must(t, c.accounts.Reset(name, once, time.Now()))
		a, _ := c.accounts.Get(name)
		_, _, err := c.accounts.SignIn(account.Attempt{Account: name, Key: a.Key, Password: once, NewPassword: ownPassword}, time.Now())
		fixture.Must(t, err)
	}
}

// serveTwo returns the clients of Zhang and Li, whose calls pass the node's guard without a sign-in.
func (c *testCentre) serveTwo(t *testing.T, guard rpc.ServerConfig, register func(grpc.ServiceRegistrar)) (first, second *rpc.Client) {
	t.Helper()
	inside := rpc.NewInside()
	guard.Current = func(identity.Peer) error { return nil }
	guard.Admit = func(_ context.Context, a rpc.Arrival) (identity.Peer, error) { return a.Caller, nil }
	server := rpc.NewServer(guard)
	register(server)
	go func() { _ = server.Serve(inside) }() // it ends with the server
	t.Cleanup(server.Stop)
	dial := func(name string) *rpc.Client {
		a, _ := c.accounts.Get(name)
		client, err := inside.Dial(identity.Peer{Subject: c.subjectOf(a), Verified: true}, "127.0.0.1:1", "", nil)
		fixture.Must(t, err)
		t.Cleanup(func() { client.Close() })
		return client
	}
	return dial(zhang), dial(li)
}

// counted registers every method with a handler that only counts its calls.
type counted struct {
	grpc.ServiceRegistrar
	calls *atomic.Int32
}

func (c counted) RegisterService(service *grpc.ServiceDesc, _ any) {
	stub := grpc.ServiceDesc{ServiceName: service.ServiceName}
	for _, m := range service.Methods {
		method := "/" + service.ServiceName + "/" + m.MethodName
		handle := func(context.Context, any) (any, error) {
			c.calls.Add(1)
			return newMessage(access.Descriptor(method).Output()), nil
		}
		m.Handler = func(_ any, ctx context.Context, decode func(any) error, guard grpc.UnaryServerInterceptor) (any, error) {
			request := newMessage(access.Descriptor(method).Input())
			if err := decode(request); err != nil {
				return nil, err
			}
			if guard == nil {
				return handle(ctx, request)
			}
			return guard(ctx, request, &grpc.UnaryServerInfo{FullMethod: method}, handle)
		}
		stub.Methods = append(stub.Methods, m)
	}
	for _, s := range service.Streams {
		method := "/" + service.ServiceName + "/" + s.StreamName
		s.Handler = func(_ any, stream grpc.ServerStream) error {
			err := stream.RecvMsg(newMessage(access.Descriptor(method).Input()))
			if err == nil {
				c.calls.Add(1)
			}
			return err
		}
		stub.Streams = append(stub.Streams, s)
	}
	c.ServiceRegistrar.RegisterService(&stub, nil)
}

func newMessage(d protoreflect.MessageDescriptor) proto.Message {
	t, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	if err != nil {
		panic(err) // the descriptor is of a linked type
	}
	return t.New().Interface()
}

// reviewedRequests returns a request for each condition under which a method needs a second officer.
func reviewedRequests(t *testing.T, method string) (all []proto.Message) {
	input, fields := access.Descriptor(method).Input(), declaration.Of(method).GetReview().GetIfSet()
	if len(fields) == 0 {
		return []proto.Message{newMessage(input)}
	}
	for _, name := range fields {
		m, f := newMessage(input).ProtoReflect(), input.Fields().ByName(protoreflect.Name(name))
		value, ok := map[protoreflect.Kind]protoreflect.Value{
			protoreflect.BoolKind: protoreflect.ValueOfBool(true), protoreflect.StringKind: protoreflect.ValueOfString("x"),
			protoreflect.Uint32Kind: protoreflect.ValueOfUint32(1),
		}[f.Kind()]
		switch {
		case f.IsList() && f.Message() != nil:
			m.Mutable(f).List().AppendMutable()
		case !ok:
			t.Fatalf("%s: give the field %s a value here", method, name)
		case f.IsList():
			m.Mutable(f).List().Append(value)
		default:
			m.Set(f, value)
		}
		all = append(all, m.Interface())
	}
	return all
}

// invoke calls a method of any kind, and discards its replies.
func invoke(ctx context.Context, c *rpc.Client, method string, request proto.Message) error {
	if !access.Descriptor(method).IsStreamingServer() {
		return c.Conn().Invoke(ctx, method, request, &emptypb.Empty{})
	}
	stream, err := c.Conn().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
	if err == nil {
		err = stream.SendMsg(request)
	}
	for err == nil {
		err = stream.RecvMsg(&emptypb.Empty{})
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// The guard, the table of rights and the reviews are the node's. Preconditions are left out and handlers only count, so that every call
// gets as far as the second officer, and so that what has run is known.
func TestNobodyFinishesAReviewedMethodAlone(t *testing.T) {
	t.Parallel()
	c, ctx := newTestCentre(t), t.Context()
	c.staffSmall(t)
	var calls atomic.Int32
	handlers, cfg := dualcontrol.Handlers{}, c.dualControlConfig()
	c.registerServices(counted{handlers, &calls})
	cfg.Checks, cfg.Handlers = nil, func() dualcontrol.Handlers { return handlers }
	c.dualControl = dualcontrol.New(cfg)
	first, second := c.serveTwo(t, c.guard(), func(s grpc.ServiceRegistrar) { c.registerServices(counted{s, &calls}) })
	decider, colleague := c.serveTwo(t, c.guard(), c.registerServices)

	reviewed := slices.DeleteFunc(access.Methods(), func(m string) bool { return access.Of(m).Review == nil })
	if len(reviewed) < 40 {
		t.Fatalf("the table of rights has only %d methods with a review", len(reviewed))
	}
	for _, method := range reviewed {
		t.Run(access.Short(method), func(t *testing.T) {
			for _, request := range reviewedRequests(t, method) {
				calls.Store(0)
				err := invoke(rpc.AsNew(ctx), first, method, request)
				id := waitingID(t, err)
				if p, _ := review.PendingOf(err); !slices.Equal(p.Accounts, []string{li}) {
					t.Errorf("it waits for %v; want Li", p.Accounts)
				}
				if _, err := decider.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: id, Approve: true}); !errors.Is(err, review.ErrOwn) {
					t.Errorf("her own approval: %v; want ErrOwn", err)
				}
				if again := waitingID(t, invoke(ctx, first, method, request)); again != id || calls.Load() != 0 {
					t.Fatalf("her repeat has review %s for %s, and it has run %d times", again, id, calls.Load())
				}
				_, err = colleague.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: id, Approve: true})
				fixture.Must(t, err)
				waitingID(t, invoke(rpc.AsNew(ctx), second, method, request)) // what Li has approved, he cannot do himself
				if err := invoke(ctx, first, method, request); err != nil || calls.Load() != 1 {
					t.Fatalf("after Li's approval: %v, and it has run %d times; want once", err, calls.Load())
				}
				if waitingID(t, invoke(ctx, first, method, request)); calls.Load() != 1 {
					t.Errorf("one approval has served %d times", calls.Load())
				}
			}
		})
	}
}

func TestOnlyGivingUpALastCopyNeedsASecondOfficer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.staffSmall(t)
	var calls atomic.Int32
	cfg := c.dualControlConfig()
	cfg.Checks = nil
	c.dualControl = dualcontrol.New(cfg)
	her, _ := c.serveTwo(t, c.guard(), func(s grpc.ServiceRegistrar) { c.registerServices(counted{s, &calls}) })

	_, err := her.Volumes.GiveUp(t.Context(), &nodepb.GiveUpVolumeRequest{Name: "disk2", AcceptLoss: true})
	if waitingID(t, err); calls.Load() != 0 {
		t.Error("one operator has accepted a loss")
	}
	if _, err := her.Volumes.GiveUp(t.Context(), &nodepb.GiveUpVolumeRequest{Name: "disk2"}); err != nil || calls.Load() != 1 {
		t.Errorf("without accepting a loss: %v after %d calls; want it done at once", err, calls.Load())
	}
}

// secondStep tries to finish a procedure as one person, and reports whether it is finished then.
type secondStep func(*rpc.Client) (done bool, err error)

// ownSecondSteps has, by the method of its second step, each procedure that needs two people without a review. begin takes the first
// step as Zhang. refusal is what her own second step must fail with; nil if it only changes nothing.
var ownSecondSteps = map[string]struct {
	refusal error
	begin   func(t *testing.T, c *testCentre, her *rpc.Client) secondStep
}{
	"Records/Cancel": {registry.ErrSameOfficer, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		rec := c.RegisteredRecords(t, "误登记")[0]
		_, err := her.Records.PrepareCancellation(t.Context(), &nodepb.PrepareCancellationRequest{Number: rec.GetNumber(), Reason: "重复"})
		fixture.Must(t, err)
		seed := c.current(t, rec).GetCancellation().GetSeed()
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Records.Cancel(t.Context(), &nodepb.CancelRequest{Number: rec.GetNumber(), Seed: seed})
			return registry.StateOf(c.current(t, rec)) == life.Cancelled, err
		}
	}},
	"Disposals/Approve": {registry.ErrSameAppraiser, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		d, err := her.Disposals.Appraise(t.Context(), &nodepb.AppraiseRequest{Report: servicetest.ReportOn(t, c.Expired(t, "到期")...)})
		fixture.Must(t, err)
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Disposals.Approve(t.Context(), &nodepb.DecideDisposalRequest{Id: d.GetId()})
			d, unapproved := her.Disposals.Release(t.Context(), &nodepb.ReleaseDisposalRequest{Id: d.GetId(), Witnesses: []string{"张敏", "李强"}})
			if unapproved != nil && !errors.Is(unapproved, registry.ErrNotAppraised) {
				t.Errorf("release: %v", unapproved)
			}
			return d.GetDestroyed() > 0, err
		}
	}},
	"Disposals/Lift": {rpc.ErrState, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		rec := c.RegisteredRecords(t, "涉诉")[0]
		req := &nodepb.HoldRecordRequest{Number: rec.GetNumber(), Reason: "诉讼"}
		_, err := her.Disposals.Hold(t.Context(), req)
		fixture.Must(t, err)
		_, err = her.Disposals.Lift(t.Context(), req)
		fixture.Must(t, err)
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Disposals.Lift(t.Context(), req)
			return !registry.Held(c.current(t, rec)), err
		}
	}},
	"Purges/Approve": {registry.ErrNotBlocked, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		rec := c.RegisteredRecords(t, "不应登记")[0]
		p, err := her.Purges.Block(t.Context(), &nodepb.BlockRecordRequest{Number: rec.GetNumber(), Reason: "涉密"})
		fixture.Must(t, err)
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Purges.Approve(t.Context(), &nodepb.ApprovePurgeRequest{Number: rec.GetNumber(), Id: p.GetId()})
			now, unread := c.ledger.State().Purge(rec.GetSeq())
			fixture.Must(t, unread)
			return now.GetApproval() != nil, err
		}
	}},
	"Network/Remove": {registry.ErrOneOfficer, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		m := fixture.MemberOf(t, "330100")
		m.Voter = false
		c.Enrol(t, m)
		r, err := her.Network.PrepareRemoval(t.Context(), &nodepb.PrepareRemovalRequest{Code: "330100", Reason: "撤销"})
		fixture.Must(t, err)
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Network.Remove(t.Context(), &nodepb.RemoveRequest{Code: "330100", Id: r.GetMember().GetMember().GetRemoval().GetId()})
			_, gone := c.ledger.State().Member("330100")
			return errors.Is(gone, registry.ErrNotFound), err
		}
	}},
	"Placement/Decide": {registry.ErrProtectionOneOfficer, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		rules, err := c.ledger.State().Protection()
		fixture.Must(t, err)
		r, err := her.Placement.Prepare(t.Context(), &nodepb.PrepareProtectionRequest{Protection: rules, Reason: "汛期"})
		fixture.Must(t, err)
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Placement.Decide(t.Context(), &nodepb.DecideProtectionRequest{Id: r.GetPrepared().GetId()})
			now, unread := c.ledger.State().Protection()
			fixture.Must(t, unread)
			return now.GetDecidedBy() != "", err
		}
	}},
	"Uses/Decide": {registry.ErrUseOwn, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		rec := c.RegisteredRecords(t, "只登记备份")[0]
		c.Permit(t, "unit")
		req := c.Asks("", &nodepb.Selection{Numbers: []string{rec.GetNumber()}})
		req.Signature, req.Recipient, req.Basis = nil, "王女士", "单位的书面申请"
		u, err := her.Uses.Request(t.Context(), req)
		fixture.Must(t, err)
		return approveUse(t, her, u)
	}},
	"Operation/Acknowledge": {nil, func(t *testing.T, c *testCentre, her *rpc.Client) secondStep {
		c.alarms.Raise(alarm.Logbook, "the audit log was altered", time.Now())
		id := c.alarms.Incidents()[len(c.alarms.Incidents())-1].ID()
		return func(by *rpc.Client) (bool, error) {
			_, err := by.Operation.Acknowledge(t.Context(), &nodepb.AcknowledgeRequest{Id: id})
			return !slices.ContainsFunc(c.alarms.Incidents(), func(a alarm.Alarm) bool { return a.ID() == id }), err
		}
	}},
}

func (c *testCentre) current(t *testing.T, rec *registrypb.Record) *registrypb.Record {
	t.Helper()
	rec, err := c.ledger.State().RecordBySeq(rec.GetSeq())
	fixture.Must(t, err)
	return rec
}

func approveUse(t *testing.T, her *rpc.Client, u *nodepb.Use) secondStep {
	return func(by *rpc.Client) (bool, error) {
		_, err := by.Uses.Decide(t.Context(), &nodepb.DecideUseRequest{Id: u.GetId(), Approve: true})
		now, unread := her.Uses.Show(t.Context(), &nodepb.ShowUseRequest{Id: u.GetId()})
		fixture.Must(t, unread)
		return now.GetState() == "approved", err
	}
}

// takesTwo has one person try the second step twice, and then the other.
func takesTwo(t *testing.T, step secondStep, refusal error, alone, other *rpc.Client) {
	t.Helper()
	for range 2 {
		if done, err := step(alone); done || !errors.Is(err, refusal) {
			t.Fatalf("alone: done %t, %v; want it unfinished, and %v", done, err, refusal)
		}
	}
	if done, err := step(other); !done || err != nil {
		t.Fatalf("the second person: done %t, %v", done, err)
	}
}

func TestNobodyTakesHerOwnSecondStep(t *testing.T) {
	t.Parallel()
	for method, p := range ownSecondSteps {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			c := newTestCentre(t, servicetest.Waiting(0), func(cfg *config.Config) { cfg.Gossip.Listen = "127.0.0.1:0" })
			fixture.Must(t, c.startGossip(fixture.CloseWith(t)))
			c.rewireServices(t)
			c.staffSmall(t)
			first, second := c.serveTwo(t, c.guard(), c.registerServices)
			takesTwo(t, p.begin(t, c, first), p.refusal, first, second)
		})
	}
}

// A method that is named like a second step is tested as one, unless it is known to be something else.
func TestEverySecondStepIsTested(t *testing.T) {
	other := map[string]string{
		"Reviews/Decide":           "the second step of every review",
		"Appointments/Acknowledge": "each officer confirms for herself that she has read of a decision",
		"Duties/Acknowledge":       "the auditor at the superior is no officer of the archive",
		"Duties/Decide":            "Reviews/Decide for the stand-in, who prepares nothing",
		"Guards/Decide":            "follows two officers of another centre",
		"Successors/Confirm":       "one officer of another centre decides on an objection",
		"Disposals/Release":        "follows Disposals/Approve, and is tried with it",
		"Submissions/Confirm":      "one officer answers a check of what a unit has submitted",
		"Submissions/Decide":       "one registrar decides on what a unit has submitted",
		"Registrants/Decide":       "one registrar decides on a unit's application, or enters the unit without one",
		"Verifications/Decide":     "one registrar answers, as she does her own questions",
		"SuspectVersions/Confirm":  "one officer says that a version is sound",
		"Uses/Confirm":             "the recipient confirms a restore",
		"RecoverySheets/Confirm":   "one officer says that she has printed the sheet",
		"Network/ConfirmDate":      "one officer reads the calendar, so that a partner has no veto",
	}
	second := regexp.MustCompile(`/(Accept|Acknowledge|Approve|Cancel|Confirm|Decide|Lift|Release|Remove)`)
	for _, full := range access.Methods() {
		method := access.Short(full)
		if _, tested := ownSecondSteps[method]; second.MatchString(method) && access.Of(full).Review == nil && !tested && other[method] == "" {
			t.Errorf("%s looks like a second step: add it to ownSecondSteps, or say here why one person is enough", method)
		}
	}
}

func TestWhoIssuedAUnitsKeyDoesNotApproveItsRequests(t *testing.T) {
	t.Parallel()
	c, ctx := newTestCentre(t), t.Context()
	c.staffSmall(t)
	first, second := c.serveTwo(t, c.guard(), c.registerServices)
	for short, enteredBy := range map[string]*rpc.Client{"own": first, "other": second} {
		id, name := "330000/"+short, "单位"+short
		_, err := enteredBy.Registrants.Change(ctx, &nodepb.ChangeUnitRequest{Id: id, Change: registry.UnitEntered, Name: &name})
		fixture.Must(t, err)
		_, err = second.Browsers.Invite(ctx, &nodepb.InviteBrowserRequest{Unit: id})
		fixture.Must(t, err)
		if issuer, err := c.services.Units.Issuer(id); issuer != "li@330000" {
			t.Errorf("after Li's browser link, the issuer is %q, %v", issuer, err)
		}
		_, key, err := ed25519.GenerateKey(nil)
		fixture.Must(t, err)
		csr, err := identity.CSR(key)
		fixture.Must(t, err)
		_, err = first.Network.AddRegistrant(ctx, &nodepb.AddRegistrantRequest{Id: id, Csr: csr, PublicKey: c.Unit.Public().(ed25519.PublicKey)})
		fixture.Must(t, err)
		sub := fixture.Submission(name)
		sub.Registrant = id
		c.Accept(t, c.Receive(t, sub, name))
		c.Register(t)
		c.Catalogued(t)
		u, err := retrieval.UsesServer{Service: c.Retrieval}.Request(c.Caller(t, short, identity.Registrant), c.Asks(id, &nodepb.Selection{Unit: id}))
		fixture.Must(t, err)
		takesTwo(t, approveUse(t, first, u), registry.ErrUseOwn, first, second)
	}
}

func TestOneOfTwoAsksForHerOwnOutsideIdentity(t *testing.T) {
	t.Parallel()
	const issuer = "https://id.example"
	c, ctx := newTestCentre(t), t.Context()
	c.cfg.OIDC.Issuer = issuer
	c.rewireServices(t)
	c.staffSmall(t)
	c.choosePasswords(t)
	const link, seed = "link", "JBSWY3DPEHPK3PXPJBSWY3DPEHPK3PXP" // a link to an identity takes a seed that only she has seen
	code, err := totp.GenerateCode(seed, time.Now())
	fixture.Must(t, err)
	fixture.Must(t, c.accounts.OfferReset(zhang, account.Phone, link, time.Now()))
	fixture.Must(t, c.accounts.Enrol(account.Confirmation{Account: zhang, Secret: link, Proof: ownPassword, Seed: seed, Code: code}, time.Now()))
	first, second := c.serveTwo(t, c.guard(), c.registerServices)
	_, err = first.SingleSignOn.Link(ctx, &nodepb.LinkIdentityRequest{Account: zhang, Issuer: issuer, Subject: "1001"})
	id := waitingID(t, err)
	takesTwo(t, func(by *rpc.Client) (bool, error) {
		_, err := by.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: id, Approve: true})
		return c.accounts.Linked(account.External{Issuer: issuer, Subject: "1001"}) == zhang, err
	}, review.ErrOwn, first, second)
}

func TestAlarmsOfASmallArchive(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.staffSmall(t)
	first, second := c.serveTwo(t, c.guard(), c.registerServices)
	stays := func(by *rpc.Client, kind alarm.Kind) bool {
		t.Helper()
		is := func(a alarm.Alarm) bool { return a.Kind == kind }
		all := c.alarms.Incidents()
		_, err := by.Operation.Acknowledge(t.Context(), &nodepb.AcknowledgeRequest{Id: all[slices.IndexFunc(all, is)].ID()})
		fixture.Must(t, err)
		return slices.ContainsFunc(c.alarms.Incidents(), is)
	}
	if c.alarms.Raise(alarm.Healed, "a file was repaired", time.Now()); stays(first, alarm.Healed) {
		t.Error("an officer who is also the auditor cannot acknowledge an ordinary alarm")
	}
	for _, by := range []*rpc.Client{second, first} {
		if c.alarms.Raise(alarm.Forged, "an order was forged", time.Now()); !stays(by, alarm.Forged) {
			t.Fatal("an alarm about security is gone, and only one person has seen its last occurrence")
		}
	}
	if stays(second, alarm.Forged) {
		t.Error("an alarm about security stays after two have acknowledged it")
	}
}

func TestTwoPeopleAnswerForANetworkRecovery(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	cfg := stoppedCentre(t, func(t *testing.T, c *testCentre) {
		c.staffSmall(t)
		c.choosePasswords(t)
	})
	for _, tt := range []struct {
		operator, security string
		want               error
	}{{zhang, zhang, rpc.ErrDenied}, {zhang, li, nil}, {li, zhang, nil}} {
		o := RecoverOptions{Act: true, Operator: Presence{tt.operator, ownPassword}, Security: Presence{tt.security, ownPassword}}
		if _, err := RecoverNetwork(t.Context(), cfg, o); !errors.Is(err, tt.want) {
			t.Errorf("%s as operator and %s as security administrator: %v; want %v", tt.operator, tt.security, err, tt.want)
		}
	}
}
