// Package importreport makes the signed reconciliation report of an import. It takes the source's side from the plan, and counts the
// registry's side itself, from the item lists of the records.
package importreport

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/clip"
	"dengbei/node/internal/itemlist"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/reconciliation"
	"dengbei/registry/registrypb"
)

// These keep a report under [reconciliation.MaxSize].
const (
	maxRecords   = 15_000
	maxRows      = 1000 // of each kind
	maxTextBytes = 120
)

// Signer signs the reports of one centre.
type Signer struct {
	Centre string
	Keys   *keyring.Keys
	Ledger *ledger.Ledger
	Lists  *itemlist.Lists
}

// Figures is what an import knows of its source.
type Figures struct {
	Status     *nodepb.ImportStatus       // with its groups
	Catalogues []reconciliation.Catalogue // as the plan has read them, under the paths that its problems have
	Records    []string                   // numbers of the records with items of this source, whether or not they are in force
	// Problems lists the plan's problems.
	Problems func(*nodepb.ListImportProblemsRequest) (*nodepb.ListImportProblemsReply, error)
}

// Sign returns the report as a file. It reads the item list of every record. No record of the import may be registered meanwhile, or
// before f was taken and after the plan was last told, or the report says that the two sides differ.
func (s Signer) Sign(ctx context.Context, f Figures) ([]byte, error) {
	state := s.Ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	r := sourceOf(f)
	if r.Rows, err = namedRows(f); err != nil {
		return nil, err
	}
	if err := s.countRegistry(ctx, r, f.Records); err != nil {
		return nil, err
	}
	r.Origin, r.Centre, r.LogSize, r.IssuedAt = network.GetOrigin(), s.Centre, state.Size(), time.Now().UTC().Truncate(time.Second)
	keys, err := s.Keys.Signing()
	if err != nil {
		return nil, err
	}
	return r.Sign(keys.VKey, func(position uint64, statement []byte) (string, error) {
		return keys.SignFor(state, position, statement)
	})
}

func countOf(c *nodepb.ImportCount) reconciliation.Count {
	return reconciliation.Count{Rows: int64(c.GetRows()), Items: int64(c.GetItems()), Files: int64(c.GetFiles()), SizeBytes: c.GetSizeBytes()}
}

func sumsOf(s *nodepb.ImportSums) reconciliation.Sums {
	return reconciliation.Sums{
		Total: countOf(s.GetTotal()), Registered: countOf(s.GetRegistered()), Waiting: countOf(s.GetWaiting()),
		SetAside: countOf(s.GetSetAside()), Missing: countOf(s.GetMissing()),
	}
}

// short also makes a text valid UTF-8, which JSON would do in another spelling.
func short(text string) string { return clip.Bytes(strings.ToValidUTF8(text, "?"), maxTextBytes) }

// sourceOf returns a report with the plan's side.
func sourceOf(f Figures) *reconciliation.Report {
	s := f.Status
	r := &reconciliation.Report{
		Import: s.GetId(), Folder: s.GetSettings().GetFolder(), Catalogues: f.Catalogues, Plan: s.GetPlan(),
		ReadAt: time.Unix(s.GetPlannedAtMillis()/1000, 0).UTC(), ApprovedBy: s.GetApprovedBy(), Source: sumsOf(s.GetSums()),
	}
	for _, g := range s.GetGroups() {
		r.Groups = append(r.Groups, reconciliation.Group{Fonds: short(g.GetFonds()), Year: g.GetYear(), Retention: short(g.GetRetention()), Source: sumsOf(nil)})
	}
	for _, p := range s.GetProblems() {
		r.Problems = append(r.Problems, reconciliation.Problem{Kind: p.GetKind(), Count: p.GetCount()})
	}
	return r
}

// namedRows returns the first rows that are classified, and the first items that have changed since their registration.
func namedRows(f Figures) (rows []reconciliation.Row, _ error) {
	for _, kind := range []string{"classified", "changed", "gone"} {
		page, err := f.Problems(&nodepb.ListImportProblemsRequest{Id: f.Status.GetId(), Kind: kind, PageSize: maxRows})
		if err != nil {
			return nil, err
		}
		for _, p := range page.GetProblems() {
			row := reconciliation.Row{Kind: kind, Sheet: short(p.GetSheet()), Number: p.GetRow()}
			row.Catalogue = 1 + slices.IndexFunc(f.Catalogues, func(c reconciliation.Catalogue) bool { return c.Path == p.GetCatalogue() })
			if kind != "classified" {
				row.Record = p.GetRecord()
			}
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// groupKey is what a group and its items have in common.
type groupKey struct {
	fonds     string
	year      int
	retention string
}

// countRegistry adds to r what the records have in force.
func (s Signer) countRegistry(ctx context.Context, r *reconciliation.Report, numbers []string) error {
	s.Lists.Await(ctx)
	groups := map[groupKey]reconciliation.Count{}
	for _, number := range slices.Compact(slices.Sorted(slices.Values(numbers))) {
		rec, err := s.Ledger.State().RecordByNumber(number)
		if errors.Is(err, registry.ErrNotFound) { // the difference shows it
			continue
		} else if err != nil {
			return err
		}
		if standing := recordinfo.StandingOf(rec); !standing.InForce() || standing.Gone() {
			continue
		}
		counts, err := s.countItems(ctx, rec)
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			r.Unread++
			continue
		}
		listed := reconciliation.Record{Number: number}
		for key, c := range counts {
			groups[key], listed.Count = groups[key].Plus(c), listed.Plus(c)
		}
		if r.Registry = r.Registry.Plus(listed.Count); len(r.Records) < maxRecords {
			r.Records = append(r.Records, listed)
		} else {
			r.MoreRecords++
		}
	}
	for i, g := range r.Groups {
		r.Groups[i].Registry = groups[groupKey{g.Fonds, int(g.Year), g.Retention}]
	}
	return nil
}

func (s Signer) countItems(ctx context.Context, rec *registrypb.Record) (map[groupKey]reconciliation.Count, error) {
	counts := map[groupKey]reconciliation.Count{}
	return counts, s.Lists.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		if it.Accompanying || registry.ItemDestroyedAt(rec, id.Ordinal) != 0 {
			return nil
		}
		c := reconciliation.Count{Rows: 1, Items: 1, Files: int64(len(it.Files))}
		for _, f := range it.Files {
			c.SizeBytes += f.SizeBytes
		}
		key := groupKey{short(it.Fonds), it.Year, short(it.Retention)}
		counts[key] = counts[key].Plus(c)
		return nil
	})
}
