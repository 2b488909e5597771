package node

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

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/delivery"
	"dengbei/registry/intake"
)

// Names of a record's terms beside its hidden fields: sealed with them, and no part of its leaf.
const (
	sealedFormed    = "formed"
	sealedRetention = "retention"
	sealedDigitised = "digitised"
	sealedConverts  = "converts" // number of the record whose content it has in other formats
	sealedPackage   = "package"  // the form in which the record was handed in; none for a plain folder
)

// sealTerms adds what the catalogue computes deadlines from to what is sealed with a record.
func (h hiddenValues) sealTerms(rec *intake.Record) {
	h.Fields[sealedLabel] = rec.Label()
	t := rec.Terms()
	if t.Formed != 0 {
		h.Fields[sealedFormed] = strconv.Itoa(t.Formed)
	}
	if t.Retention != 0 {
		h.Fields[sealedRetention] = strconv.Itoa(t.Retention)
	}
	if t.Digitised {
		h.Fields[sealedDigitised] = "1"
	}
	if rec.Form != "" {
		h.Fields[sealedPackage] = rec.Form
	}
	if rec.Converts != "" {
		h.Fields[sealedConverts] = rec.Converts
	}
}

// packageForm is the form of the record, whatever container it lay in.
func (h hiddenValues) packageForm() string {
	form, _, _ := strings.Cut(h.Fields[sealedPackage], "+")
	return cmp.Or(form, delivery.FormFolder)
}

// terms is the inverse of sealTerms. What another centre has sealed wrongly is not known.
func (h hiddenValues) terms() catalogue.Terms {
	number := func(name string, limit int) int {
		n, err := strconv.Atoi(h.Fields[name])
		if err != nil || n < intake.Permanent || n > limit {
			return 0
		}
		return n
	}
	return catalogue.Terms{Formed: max(number(sealedFormed, 9999), 0), Retention: number(sealedRetention, 999), Digitised: h.Fields[sealedDigitised] != ""}
}

func (n *Node) deadlines() registry.Deadlines {
	return registry.Deadlines{CaseYears: n.cfg.CaseDeadlineYears, LookBackYears: n.cfg.LookBackYears}
}

// tallied gathers items of which a list would be too long: one for each kind and registrant, with what is due first.
type tallied map[[2]string]*nodepb.DueItem

func (t tallied) add(kind, registrant string, until time.Time, count uint64, text string) {
	item := t[[2]string{kind, registrant}]
	if item == nil {
		item = &nodepb.DueItem{Kind: kind, Subject: registrant, UntilMillis: until.UnixMilli(), Text: text}
		t[[2]string{kind, registrant}] = item
	}
	item.Count = uint32(min(uint64(item.GetCount())+count, math.MaxUint32))
	item.UntilMillis = min(item.GetUntilMillis(), until.UnixMilli())
}

func (t tallied) items() []*nodepb.DueItem {
	return slices.SortedFunc(maps.Values(t), func(a, b *nodepb.DueItem) int {
		return cmp.Or(cmp.Compare(a.GetKind(), b.GetKind()), cmp.Compare(a.GetSubject(), b.GetSubject()))
	})
}

// dueCases are cases (办件) that were handed in and are not archived yet, though they have to be soon, or had to.
func (n *Node) dueCases(_, horizon time.Time) ([]*nodepb.DueItem, error) {
	all := n.unsettled()
	items := tallied{}
	for _, sub := range all {
		if sub.Completed.IsZero() {
			continue
		}
		if until := n.deadlines().Case(sub.Completed); until.Before(horizon) {
			items.add("case", sub.Registrant, until, 1, "submissions with cases (办件) not archived yet: decide on them, or remind the registrant of what was returned")
		}
	}
	return items.items(), nil
}

// remembered is how long after its day a term stays on the list: the node does not know whether people have acted on it.
const remembered = 366 * 24 * time.Hour

// dueTerms are records to be transferred to the archive, and records whose retention ends. Nothing is deleted for either.
func (n *Node) dueTerms(ctx context.Context, now, horizon time.Time) ([]*nodepb.DueItem, error) {
	codes, err := registry.Area(n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	codes = slices.DeleteFunc(codes, func(code string) bool {
		d, err := registry.CurrentDivision(code)
		return err != nil || d.Code != n.cfg.Centre
	})
	here, err := registry.DivisionOf(n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	formed, err := n.catalogue.Formed(ctx, codes)
	if err != nil {
		return nil, err
	}
	items, units := tallied{}, newTurns(n.ledger)
	for _, f := range formed {
		add := func(kind string, until time.Time, text string) {
			if until.Before(horizon) && until.After(now.Add(-remembered)) {
				items.add(kind, f.Registrant, until, f.Records, text)
			}
		}
		if units.Scope(f.Registrant) != registry.Voluntary {
			add("transfer", registry.Transfer(f.Formed, f.Digitised, here.Level), "records to be transferred (移交) to the archive: agree on a day with the unit")
		}
		if f.Retention > 0 {
			add("retention", n.deadlines().Retention(f.Formed, f.Retention), "records whose retention term (保管期限) ends: see `dengbei disposal due`, and have them appraised (鉴定); nothing is deleted by itself")
		}
	}
	return items.items(), nil
}

// dueUnits are applications to decide on, credentials that end, and annual reports of last year that are missing.
func (n *Node) dueUnits(now, horizon time.Time) ([]*nodepb.DueItem, error) {
	all, err := n.units("")
	if err != nil {
		return nil, err
	}
	var items []*nodepb.DueItem
	last := uint32(registry.Year(now.UnixMilli()) - 1)
	missing := &nodepb.DueItem{Kind: "report", Subject: strconv.Itoa(int(last)), SinceMillis: registry.EndOfYear(int(last)).UnixMilli(),
		Text: fmt.Sprintf("units have not handed in their annual report: see `dengbei report missing --year %d`", last)}
	for _, u := range all {
		if u.GetApplication() == registry.ApplicationOpen && u.GetUntilMillis() == 0 {
			items = append(items, &nodepb.DueItem{Kind: "application", Subject: u.GetId(), SinceMillis: u.GetRegisteredAtMillis(),
				Text: "applies to hand records in: see `dengbei registrant show`, then `dengbei registrant approve` or `refuse`"})
		}
		r, err := n.ledger.state().Registrant(u.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if until := r.GetCredentialUntilMillis(); until != 0 && until < horizon.UnixMilli() && u.GetUntilMillis() == 0 {
			items = append(items, &nodepb.DueItem{Kind: "credential", Subject: u.GetId(), UntilMillis: until,
				Text: "after it the unit cannot hand in: make it a new one with `dengbei registrant add --replace`"})
		}
		due, err := n.hasToReport(u, last)
		if err != nil {
			return nil, err
		}
		if _, err := n.ledger.state().Report(last, u.GetId()); due && errors.Is(err, registry.ErrNotFound) {
			missing.Count++
		}
	}
	if missing.GetCount() > 0 {
		items = append(items, missing)
	}
	return items, nil
}
