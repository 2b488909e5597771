package superior

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// DutiesServer passes the calls of this centre's officers on to a lower centre, and answers those that a superior passes on.
type DutiesServer struct {
	nodepb.UnimplementedDutiesServer
	Service   *Service
	Referrals Referrals
	Shares    Shares
	Oversee   func(rpc.Call, error) (rpc.End, error)
}

// dutyRequest is that of any method of Duties.
type dutyRequest interface {
	proto.Message
	GetCentre() string
	GetOfficer() string
}

// relay sends an officer's call to the lower centre. There it runs do with her as the caller, and logs the call under her name and object.
// appointed, unless it is nil, returns the only officer who may call.
func relay[R any](ctx context.Context, s DutiesServer, req dutyRequest, object string, appointed func() string,
	do func(ctx context.Context, officer string) (*R, error)) (*R, error) {
	method, _ := grpc.Method(ctx)
	caller, own := rpc.CallerOf(ctx).Subject, s.Service.c.Centre
	if caller.Officer() {
		reply := new(R)
		return reply, s.Service.forward(ctx, method, req, reply)
	}
	if req.GetCentre() != own || !identity.ValidAccount(req.GetOfficer()) || !s.Service.c.Ledger.State().Divisions().Supervises(caller.Code, own) {
		return nil, fmt.Errorf("centre %s is not above %s, or names no officer: %w", caller.Code, own, rpc.ErrDenied)
	}
	caller.Account, caller.Roles = req.GetOfficer(), nil
	var refused error
	if appointed != nil && appointed() != call.AccountOf(caller) {
		refused = message.New("superior.not_appointed", "centre", own).Wrap(rpc.ErrDenied)
	}
	officer := identity.Peer{Subject: caller, Verified: true}
	end, err := s.Oversee(rpc.Call{Method: method, Caller: officer, Address: rpc.AddressOf(ctx), Via: rpc.ViaOf(ctx), Request: object}, refused)
	if err != nil {
		return nil, err
	}
	reply, err := do(rpc.WithCaller(ctx, officer), call.AccountOf(caller))
	if !access.Reads(method) {
		s.Service.Report(ctx) // so that her to-do list is right on her next page
	}
	return reply, end(reply, err)
}

func (s *Service) forward(ctx context.Context, method string, req dutyRequest, reply any) error {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return err
	}
	if !s.supervised(req.GetCentre()) {
		return fmt.Errorf("centre %.20q is not below %s: %w", req.GetCentre(), s.c.Centre, rpc.ErrNotFound)
	}
	m, err := s.c.Ledger.State().Member(req.GetCentre())
	if err != nil {
		return message.New("about.centre", "centre", req.GetCentre()).Wrap(rpc.ErrAway)
	}
	if access.Reads(method) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askTimeout)
		defer cancel()
	}
	fields := req.ProtoReflect()
	fields.Set(fields.Descriptor().Fields().ByName("officer"), protoreflect.ValueOfString(rpc.CallerOf(ctx).Subject.Account))
	return s.invoke(ctx, m, method, req, reply)
}

// Reviews implements [nodepb.DutiesServer].
func (s DutiesServer) Reviews(ctx context.Context, req *nodepb.DutyRequest) (*nodepb.ListReviewsReply, error) {
	return relay(ctx, s, req, "", s.Service.StandIn, func(context.Context, string) (*nodepb.ListReviewsReply, error) {
		return &nodepb.ListReviewsReply{Reviews: s.Referrals.Referred()}, nil
	})
}

// Decide implements [nodepb.DutiesServer].
func (s DutiesServer) Decide(ctx context.Context, req *nodepb.DutyRequest) (*nodepb.Review, error) {
	return relay(ctx, s, req, req.GetId(), s.Service.StandIn, func(ctx context.Context, _ string) (*nodepb.Review, error) {
		return s.Referrals.DecideAsCaller(ctx, &nodepb.DecideReviewRequest{
			Id: req.GetId(), Approve: req.GetApprove(), Reason: req.GetReason(), Confirmed: req.GetConfirmed(),
		})
	})
}

func (s *Service) securityIncidents() *nodepb.AlarmsReply {
	reply := &nodepb.AlarmsReply{}
	for _, a := range s.c.Alarms.Incidents() {
		if a.Kind.Subject() == alarm.Security {
			reply.Alarms = append(reply.Alarms, call.AlarmOf(a))
		}
	}
	return reply
}

// Alarms implements [nodepb.DutiesServer].
func (s DutiesServer) Alarms(ctx context.Context, req *nodepb.DutyRequest) (*nodepb.AlarmsReply, error) {
	return relay(ctx, s, req, "", s.Service.Auditor, func(context.Context, string) (*nodepb.AlarmsReply, error) {
		return s.Service.securityIncidents(), nil
	})
}

// Acknowledge implements [nodepb.DutiesServer].
func (s DutiesServer) Acknowledge(ctx context.Context, req *nodepb.DutyRequest) (*nodepb.AlarmsReply, error) {
	return relay(ctx, s, req, req.GetId(), s.Service.Auditor, func(context.Context, string) (*nodepb.AlarmsReply, error) {
		if !slices.ContainsFunc(s.Service.securityIncidents().GetAlarms(), func(a *nodepb.Alarm) bool { return a.GetId() == req.GetId() }) {
			return nil, fmt.Errorf("alarm %.40q: %w", req.GetId(), rpc.ErrNotFound)
		}
		s.Service.c.Alarms.Acknowledge(req.GetId())
		return s.Service.securityIncidents(), nil
	})
}
