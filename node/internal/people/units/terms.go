package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// Deadlines returns the configured deadlines for records.
func (s *Service) Deadlines() registry.Deadlines {
	return registry.Deadlines{CaseYears: s.c.Node.CaseDeadlineYears, LookBackYears: s.c.Node.LookBackYears}
}

// tallied gathers items of which a list would be too long: one for each kind and registrant, with what is due first.
type tallied map[[2]string]*nodepb.DueItem

func (t tallied) add(kind, registrant string, until time.Time, count uint64, text *message.Message) {
	key := [2]string{kind, registrant}
	if kind == "retention" { // each day has its own, so that appraised records can be taken out
		key[1] += " " + until.Format(time.DateOnly)
	}
	item := t[key]
	if item == nil {
		item = call.Remind(&nodepb.DueItem{Kind: kind, Subject: registrant, UntilMillis: until.UnixMilli()}, text)
		t[key] = item
	}
	item.Count = uint32(min(uint64(item.GetCount())+count, math.MaxUint32))
	item.UntilMillis = min(item.GetUntilMillis(), until.UnixMilli())
}

func (t tallied) items() []*nodepb.DueItem {
	return slices.SortedFunc(maps.Values(t), func(a, b *nodepb.DueItem) int {
		return cmp.Or(cmp.Compare(a.GetKind(), b.GetKind()), cmp.Compare(a.GetSubject(), b.GetSubject()), cmp.Compare(a.GetUntilMillis(), b.GetUntilMillis()))
	})
}

// DueCases are cases (办件) that were handed in and are not archived yet, though they have to be soon, or had to.
func (s *Service) DueCases(_, horizon time.Time) ([]*nodepb.DueItem, error) {
	all := s.c.Info.Unsettled()
	items := tallied{}
	for _, sub := range all {
		if sub.Completed.IsZero() {
			continue
		}
		if until := s.Deadlines().Case(sub.Completed); until.Before(horizon) {
			items.add("case", sub.Registrant, until, 1, message.New("due.case"))
		}
	}
	return items.items(), nil
}

// remembered is how long after its day a transfer stays on the list: the node does not know whether people have acted on it.
const remembered = 366 * 24 * time.Hour

// DueTerms are records to be transferred to the archive, and records whose retention ends. Nothing is deleted for either.
func (s *Service) DueTerms(ctx context.Context, now, horizon time.Time) ([]*nodepb.DueItem, error) {
	codes, err := s.c.Ledger.State().Divisions().Area(s.c.Node.Centre)
	if err != nil {
		return nil, err
	}
	codes = slices.DeleteFunc(codes, func(code string) bool {
		d, err := s.c.Ledger.State().Divisions().Current(code)
		return err != nil || d.Code != s.c.Node.Centre && code != s.c.Node.Centre // a merged centre keeps its duties
	})
	here, err := s.c.Ledger.State().Divisions().Of(s.c.Node.Centre)
	if err != nil {
		return nil, err
	}
	formed, err := s.c.Catalogue.Formed(ctx, codes)
	if err != nil {
		return nil, err
	}
	items, units := tallied{}, scheduling.NewPriority(s.c.Ledger)
	for _, f := range formed {
		add := func(kind string, until time.Time, text *message.Message) {
			if until.Before(horizon) && (kind == "retention" || until.After(now.Add(-remembered))) {
				items.add(kind, f.Registrant, until, f.Records, text)
			}
		}
		if units.Scope(f.Registrant) != registry.Voluntary && !strings.HasSuffix(f.Registrant, "/"+recordinfo.ArchiveUnit) {
			add("transfer", registry.Transfer(f.Formed, f.Digitised, here.Level), message.New("due.transfer_day"))
		}
		if f.Retention > 0 {
			add("retention", s.Deadlines().Retention(f.Formed, f.Retention), message.New("due.retention"))
		}
	}
	return items.items(), nil
}

// DueUnits are applications to decide on, credentials that end, and annual reports of last year that are missing.
func (s *Service) DueUnits(now, horizon time.Time) ([]*nodepb.DueItem, error) {
	all, err := s.Units("")
	if err != nil {
		return nil, err
	}
	var items []*nodepb.DueItem
	last := uint32(registry.Year(now.UnixMilli()) - 1)
	missing := call.Remind(&nodepb.DueItem{Kind: "report", Subject: strconv.Itoa(int(last)), SinceMillis: registry.EndOfYear(int(last)).UnixMilli()},
		message.New("due.report", "year", fmt.Sprint(last)))
	for _, u := range all {
		if u.GetApplication() == registry.ApplicationOpen && u.GetUntilMillis() == 0 {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "application", Subject: u.GetId(), SinceMillis: u.GetRegisteredAtMillis()},
				message.New("due.application")))
		}
		r, err := s.c.Ledger.State().Registrant(u.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if until := r.GetCredentialUntilMillis(); until != 0 && until < horizon.UnixMilli() && u.GetUntilMillis() == 0 {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "credential", Subject: u.GetId(), UntilMillis: until},
				message.New("due.credential")))
		}
		due, err := s.hasToReport(u, last)
		if err != nil {
			return nil, err
		}
		if _, err := s.c.Ledger.State().Report(last, u.GetId()); due && errors.Is(err, registry.ErrNotFound) {
			missing.Count++
		}
	}
	if missing.GetCount() > 0 {
		items = append(items, missing)
	}
	return items, nil
}

// DueOfUnit is what a unit has to do for the authority: sign an agreement, report for last year, and hand in as it has agreed.
func (s *Service) DueOfUnit(ctx context.Context, id string, now time.Time) (items []*nodepb.DueItem, _ error) {
	u, err := s.c.Ledger.State().Unit(id)
	if err != nil {
		return nil, err
	}
	if p := u.GetProposal(); p != nil {
		item := &nodepb.DueItem{Kind: "signature", Subject: id, Title: p.GetId(), SinceMillis: u.GetRegisteredAtMillis()}
		items = append(items, call.Remind(item, message.New("due.sign")))
	}
	last := registry.Year(now.UnixMilli()) - 1
	due, err := s.hasToReport(u, uint32(last))
	if err != nil {
		return items, err
	}
	if _, err := s.c.Ledger.State().Report(uint32(last), id); due && errors.Is(err, registry.ErrNotFound) {
		item := &nodepb.DueItem{Kind: "report", Subject: strconv.Itoa(last), SinceMillis: registry.EndOfYear(last).UnixMilli()}
		items = append(items, call.Remind(item, message.New("due.registrant")))
	}
	late, err := s.dueDeliveries(ctx, now, u)
	return append(items, late...), err
}
