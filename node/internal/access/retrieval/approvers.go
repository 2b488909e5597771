package retrieval

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// barred returns the officer who must not approve somebody's request: the requester, or the issuer of the unit's key. It is empty if none.
func (s *Service) barred(by string) string {
	if !strings.Contains(by, "/") {
		return by
	}
	issuer, _ := s.units.Issuer(by) // Decide reports the error
	return issuer
}

// decides reports whether an officer's roles allow a decision on somebody's request. A registrar takes the place of a barred custodian.
func (s *Service) decides(has func(identity.Role) bool, by string) bool {
	barred, _ := s.accounts.Get(strings.TrimSuffix(s.barred(by), "@"+s.cfg.Centre))
	return has(identity.Custodian) || has(identity.Registrar) && barred.Has(identity.Custodian)
}

// approvers returns the accounts that can approve somebody's request now.
func (s *Service) approvers(by string) (all []string) {
	barred := s.barred(by)
	for _, a := range s.accounts.List() {
		if id := a.Name + "@" + s.cfg.Centre; id != barred && a.Active() && a.Limits.None() && s.decides(a.Has, by) {
			all = append(all, id)
		}
	}
	return all
}

// whoApproves says that in words.
func (s *Service) whoApproves(by string) error {
	var text error = message.New("use.no_approver")
	for i, id := range s.approvers(by) {
		if one := message.New("use.approver", "name", id); i == 0 {
			text = one
		} else {
			text = fmt.Errorf("%w; %w", text, one)
		}
	}
	return text
}

// DueUses are the requests for use that wait: one by one those that the caller must not approve, and the others as one item. A registrar
// is told only of those that are for her to decide.
func (s *Service) DueUses(ctx context.Context, now time.Time) (items []*nodepb.DueItem, _ error) {
	var waiting []*registrypb.Use
	err := s.eachUse(nil, true, func(u *registrypb.Use) bool {
		if now.UnixMilli() < u.GetExpiresAtMillis() {
			waiting = append(waiting, u)
		}
		return true
	})
	caller := rpc.CallerOf(ctx).Subject
	others := call.Remind(&nodepb.DueItem{Kind: "use", Subject: s.cfg.Centre}, message.New("due.use"))
	for _, u := range waiting {
		switch a, _ := s.openUse(u); { // one that cannot be read is for a custodian to refuse
		case s.hasWaitedTooLong(a):
		case s.barred(a.by) == call.AskerOf(caller):
			own := &nodepb.DueItem{Kind: "request", Subject: hex.EncodeToString(u.GetId()), SinceMillis: u.GetRequestedAtMillis(), ForOthers: true}
			own.Title = a.request.GetPurpose()
			items = append(items, call.Remind(own, s.whoApproves(a.by)))
		case !s.isStaff(caller) || s.decides(caller.Has, a.by):
			if call.CountAnother(others); others.GetCount() == 1 {
				others.SinceMillis, items = u.GetRequestedAtMillis(), append(items, others)
				others.Target, others.Title = hex.EncodeToString(u.GetId()), a.request.GetPurpose()
			}
		}
	}
	return items, err
}

// approvalNews is how long after a request its approval is still pointed out. It bounds the requests that are read.
const approvalNews = 90 * 24 * time.Hour

// DueApproved are the caller's approved requests under which nothing has been downloaded or printed yet.
func (s *Service) DueApproved(ctx context.Context, now time.Time) (items []*nodepb.DueItem, _ error) {
	var unused []*registrypb.Use
	err := s.eachUse(registry.VerificationsSince(now.Add(-approvalNews).UnixMilli()), false, func(u *registrypb.Use) bool {
		if u.GetDecision().GetApproved() && u.GetRestores() == 0 && now.UnixMilli() < u.GetDecision().GetUntilMillis() {
			unused = append(unused, u)
		}
		return true
	})
	caller := rpc.CallerOf(ctx).Subject
	printed, errPrinted := s.printed()
	for _, u := range unused {
		if slices.Contains(printed.IDs, hex.EncodeToString(u.GetId())) {
			continue
		}
		if v, ok := s.shownUse(caller, knownUse{Use: u}); ok && v.GetBy() == call.AskerOf(caller) && v.GetState() == "approved" && !v.GetOpened() {
			item := &nodepb.DueItem{Kind: "approval", Subject: v.GetId(), Title: v.GetRequest().GetPurpose(), SinceMillis: v.GetDecidedAtMillis()}
			item.UntilMillis = v.GetUntilMillis()
			items = append(items, call.Remind(item, message.New("due.use_approved")))
		}
	}
	return items, errors.Join(err, errPrinted)
}
