package handover

import (
	"cmp"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/papers/page"
)

func at(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis)
}

// Later returns a node's events for printing.
func Later(events []*nodepb.LaterEvent) page.Later { return rpc.LaterOf(events) }

// CentreAt returns a centre's code with the name that it had at an instant, and what has become of it.
func CentreAt(divisions *registry.DivisionTable, code string, millis int64) (name string, later page.Later) {
	then := divisions.FullNameAt(code, millis)
	if now := divisions.FullName(code); now != then {
		later = append(later, page.Event{Kind: "renamed", Subject: then, Detail: now})
	}
	if now, _, ok := divisions.TakenOver(code); ok {
		later = append(later, page.Event{Kind: "merged", Subject: then, Detail: divisions.FullName(now.Code)})
	}
	return strings.TrimSpace(code + " " + then), later
}

// UnitAt returns the name and fonds that the register had for a unit at an instant, and what has become of it. A change counts from when it
// was registered, even if it is dated back.
func UnitAt(unit *nodepb.UnitEntry, millis int64) (name, fonds string, later page.Later) {
	nameOf := func(e *nodepb.UnitEntry) string {
		return cmp.Or(e.GetUnit().GetName(), e.GetPerson(), e.GetUnit().GetId())
	}
	versions := unit.GetVersions()
	for i, v := range versions {
		u := v.GetUnit()
		if i == 0 || u.GetRegisteredAtMillis() < millis {
			unit = v
			continue
		}
		e := page.Event{At: at(u.GetRegisteredAtMillis()), Subject: nameOf(versions[i-1])}
		switch {
		case nameOf(v) != e.Subject:
			e.Kind, e.Detail = "renamed", nameOf(v)
		case u.GetChange() != registry.UnitEnded:
			continue
		case len(u.GetSuccessors()) > 0:
			e.Kind, e.Detail = "merged", strings.Join(u.GetSuccessors(), ", ")
		default:
			e.Kind = "ended"
		}
		later = append(later, e)
	}
	return nameOf(unit), unit.GetUnit().GetFonds(), later
}
