package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/admin/metrics"
	"dengbei/node/internal/admin/profiling"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/host/programs"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/node/version"
)

type operationService struct {
	nodepb.UnimplementedOperationServer
	n *Node
}

// Alarms implements [nodepb.OperationServer].
func (s operationService) Alarms(ctx context.Context, _ *nodepb.AlarmsRequest) (*nodepb.AlarmsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	return s.n.alarmsView(), nil
}

// Acknowledge implements [nodepb.OperationServer]. Nobody silences what may be about himself: an alarm of [alarm.Security] takes an
// auditor who has no other role, or two officers of a small archive.
func (s operationService) Acknowledge(ctx context.Context, req *nodepb.AcknowledgeRequest) (*nodepb.AlarmsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	all := s.n.allAlarms(time.Now())
	i := slices.IndexFunc(all, func(a alarm.Alarm) bool { return a.ID() == req.GetId() })
	if i < 0 {
		return nil, fmt.Errorf("alarm %.40q, see `dengbei alarm list`: %w", req.GetId(), rpc.ErrNotFound)
	}
	caller := rpc.CallerOf(ctx).Subject
	security, onlyAuditor := all[i].Kind.Subject() == alarm.Security, slices.Equal(caller.Roles, []identity.Role{identity.Auditor})
	switch {
	case !all[i].Incident():
		return nil, message.New("alarms.condition", "alarm", req.GetId()).Wrap(rpc.ErrState)
	case security == onlyAuditor:
		s.n.alarms.Acknowledge(req.GetId())
	case security && s.n.accounts.Staffing() == account.Small:
		s.n.alarms.AcknowledgeJointly(req.GetId(), caller.Account)
	default:
		return nil, message.New("alarms.wrong_role").Wrap(rpc.ErrDenied)
	}
	s.n.log.Info("alarm acknowledged", "id", req.GetId(), "alarm", all[i].Kind, "text", all[i].Text)
	return s.n.alarmsView(), nil
}

// Notify implements [nodepb.OperationServer].
func (s operationService) Notify(ctx context.Context, _ *nodepb.NotifyRequest) (*nodepb.AlarmsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	if len(s.n.notifier.Load().Test(context.WithoutCancel(ctx), s.n.facts(ctx))) == 0 { // that the caller has left is no failure of a rule
		return nil, fmt.Errorf("nobody is notified: add notifications.rules to the configuration, and restart the node: %w", rpc.ErrState)
	}
	return s.n.alarmsView(), nil
}

// Settings implements [nodepb.OperationServer].
func (s operationService) Settings(ctx context.Context, req *nodepb.SettingsRequest) (*nodepb.SettingsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	reply := &nodepb.SettingsReply{File: s.n.cfg.File(), Version: version.String(), Changed: s.n.cfg.NeedsRestart(s.n.base.VolumeSet.Configured())}
	for _, x := range s.n.cfg.Settings() {
		reply.Settings = append(reply.Settings, &nodepb.Setting{Key: x.Key, Value: x.Value, Usual: x.Default, Line: uint32(x.Line)})
	}
	if req.GetConfinement() {
		confinement, unreadable := render.Probe(ctx, s.n.cfg.DataDir, programs.Needed(s.n.cfg)...)
		reply.Confinement, reply.Unreadable = string(confinement), unreadable
	}
	return reply, nil
}

// Metrics implements [nodepb.OperationServer].
func (s operationService) Metrics(ctx context.Context, _ *nodepb.MetricsRequest) (*nodepb.MetricsReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	safety, err1 := s.n.services.Offsite.Safety(ctx)
	status, err2 := s.n.networkService().Status(ctx, nil)
	if status != nil {
		status.Jobs = s.n.jobStatus() // the metrics show no text of an error, so every reader of them may know
	}
	if err := errors.Join(err1, err2); err != nil && ctx.Err() == nil { // alarms are wanted most now
		s.n.incidents.Raise(alarm.Failure, message.New("node.metrics_incomplete"), err)
	}
	text, err := s.n.metrics.Text(metrics.Facts{
		Status: status, Safety: safety, Alarms: s.n.allAlarms(time.Now()), Credential: s.n.cred.Load().NotAfter(),
		LowerCentres: s.n.services.LowerCentres.Rows(time.Now()),
	})
	return &nodepb.MetricsReply{Text: text}, err
}

// Profile implements [nodepb.OperationServer].
func (s operationService) Profile(ctx context.Context, req *nodepb.ProfileRequest) (*nodepb.ProfileReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	return profiling.Take(ctx, time.Duration(req.GetSeconds())*time.Second)
}

// serveMetrics answers Prometheus, which shows an API token.
func (n *Node) serveMetrics(w http.ResponseWriter, r *http.Request) {
	c, err := n.dialInside(r, strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
	var reply *nodepb.MetricsReply
	if err == nil {
		defer c.Close()
		reply, err = c.Operation.Metrics(r.Context(), &nodepb.MetricsRequest{})
	}
	switch {
	case rpc.Refused(err):
		http.Error(w, err.Error(), http.StatusForbidden)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		_, _ = io.WriteString(w, reply.GetText()) // whoever has gone away needs no answer
	}
}

// oversee has a call written into the logbook, and counted.
func (n *Node) oversee(c rpc.Call, refused error) (rpc.End, error) {
	began := time.Now()
	if refused == nil {
		refused = n.services.Successors.Restrict(c, began)
	}
	if refused == nil {
		refused = n.services.Decisions.Restrict(c.Method)
	}
	if refused == nil && c.Caller.Subject.Has(identity.Registrant) {
		refused = n.restrictUnit(c.Method)
	}
	if refused == nil {
		refused = n.dualControl.Restrict(c)
	}
	end, err := n.oversight.Call(c, refused)
	if err != nil {
		n.metrics.Call(c.Method, err, time.Since(began))
		return nil, err
	}
	return func(reply any, err error) error {
		if err = end(reply, err); err == nil {
			n.publishChange(c)
		}
		if isRoutine := declaration.Of(c.Method).GetAudit() == nodepb.MethodRule_COUNT && c.Caller.Subject.Has(identity.Centre); !isRoutine {
			n.scheduler.Wake()
		}
		if err == nil && declaration.Has(c.Method, nodepb.MethodRule_RESTRICTS) {
			if n.services.Witnessing.NoteRestriction() {
				witnessing.MarkOnlyHere(reply)
			}
		}
		n.metrics.Call(c.Method, err, time.Since(began))
		return err
	}, nil
}
