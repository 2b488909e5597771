// Package importreport makes the signed reconciliation report of an import. It takes the source's side from the plan, and counts the
// registry's side itself, from the item lists of the records.
package importreport

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/clip"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/reconciliation"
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
	Status     *nodepb.ImportStatus
	Groups     []importplan.Group
	Catalogues []reconciliation.Catalogue // as the plan has read them, under the paths that its problems have
	Records    []string                   // numbers of the records with items of this source, whether or not they are in force
	// Problems lists the plan's problems.
	Problems func(*nodepb.ListImportProblemsRequest) (*nodepb.ListImportProblemsReply, error)
	// Item returns one of the plan.
	Item func(importplan.Key) (*importplan.Item, error)
}

// Sign returns the report as a file. It reads the item list of every record. The run must stand still, and the plan know of all that
// is registered, or the report says that the two sides differ.
func (s Signer) Sign(ctx context.Context, f Figures) ([]byte, error) {
	state := s.Ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	r := sourceOf(f)
	outdated, err := nameRows(r, f)
	if err != nil {
		return nil, err
	}
	if err := s.countRegistry(ctx, r, f, outdated); err != nil {
		return nil, err
	}
	s.countDeleted(r, f.Records)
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
		ReadAt: time.Unix(s.GetPlannedAtMillis()/1000, 0).UTC(), Source: sumsOf(s.GetSums()),
	}
	for _, g := range f.Groups {
		r.Groups = append(r.Groups, reconciliation.Group{Fonds: g.Fonds, Year: uint32(g.Year), Retention: g.Retention, Source: sumsOf(g.Sums)})
	}
	for _, p := range s.GetProblems() {
		r.Problems = append(r.Problems, reconciliation.Problem{Kind: p.GetKind(), Count: p.GetCount()})
	}
	return r
}

// nameRows adds to r the first rows that are classified, and the first items that have changed since their registration. It returns the
// keys of all such items.
func nameRows(r *reconciliation.Report, f Figures) (outdated map[string]bool, _ error) {
	outdated = map[string]bool{}
	for _, kind := range []string{importplan.KindClassified, importplan.KindChanged, importplan.KindGone} {
		for req, n := (&nodepb.ListImportProblemsRequest{Kind: kind, PageSize: maxRows}), 0; n == 0 || req.PageToken != ""; {
			page, err := f.Problems(req)
			if err != nil {
				return nil, err
			}
			if len(page.GetProblems()) == 0 {
				break
			}
			for _, p := range page.GetProblems() {
				row := reconciliation.Row{Kind: kind, Sheet: short(p.GetSheet()), Number: p.GetRow()}
				row.Catalogue = 1 + slices.IndexFunc(f.Catalogues, func(c reconciliation.Catalogue) bool { return c.Path == p.GetCatalogue() })
				if kind != importplan.KindClassified {
					outdated[p.GetItem()], row.Record = true, p.GetRecord()
				}
				if n++; n <= maxRows {
					r.Rows = append(r.Rows, row)
				}
			}
			req.PageToken = page.GetNextPageToken()
		}
	}
	return outdated, nil
}

// part is the items of one group that are, or are not, outdated.
type part struct {
	fonds     string
	year      int
	retention string
	outdated  bool
}

// countRegistry adds to r what the records have in force.
func (s Signer) countRegistry(ctx context.Context, r *reconciliation.Report, f Figures, outdated map[string]bool) error {
	s.Lists.Await(ctx)
	parts := map[part]reconciliation.Count{}
	for _, number := range slices.Compact(slices.Sorted(slices.Values(f.Records))) {
		rec, err := s.Ledger.State().RecordByNumber(number)
		if errors.Is(err, registry.ErrNotFound) { // the difference shows it
			continue
		} else if err != nil {
			return err
		}
		if !registry.MayHaveItemsInForce(rec) {
			continue
		}
		for _, name := range s.approversOf(rec) {
			if name = short(name); !slices.Contains(r.ApprovedBy, name) && len(r.ApprovedBy) < maxApprovers {
				r.ApprovedBy = append(r.ApprovedBy, name)
			}
		}
		counts, err := s.countItems(ctx, rec, f, outdated)
		if err == nil {
			err = s.nameDamaged(r, rec)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			r.Unread++
			continue
		}
		listed := reconciliation.Record{Number: number}
		for p, c := range counts {
			if parts[p], listed.Count = parts[p].Plus(c), listed.Plus(c); p.outdated {
				r.Outdated = r.Outdated.Plus(c)
			}
		}
		if r.Registry = r.Registry.Plus(listed.Count); len(r.Records) < maxRecords {
			r.Records = append(r.Records, listed)
		} else {
			r.MoreRecords++
		}
	}
	for i := range r.Groups {
		g := &r.Groups[i]
		g.Outdated = parts[part{g.Fonds, int(g.Year), g.Retention, true}]
		g.Registry = parts[part{g.Fonds, int(g.Year), g.Retention, false}].Plus(g.Outdated)
	}
	return nil
}

func (s Signer) countItems(ctx context.Context, rec *registrypb.Record, f Figures, outdated map[string]bool) (map[part]reconciliation.Count, error) {
	list, err := s.Lists.Versions(ctx, rec)
	if err != nil {
		return nil, err
	}

	counts, counted := map[part]reconciliation.Count{}, map[string]bool{}
	for i, v := range list {
		key, _ := importplan.Identify(v.First)
		p, files, err := f.asInSource(key, v)
		if err != nil {
			return nil, err
		}

		c := reconciliation.Count{Items: 1}
		for _, file := range files {
			if !counted[file.Path] { // a shared file counts for its first item, as in the plan
				c.Files, c.SizeBytes, counted[file.Path] = c.Files+1, c.SizeBytes+file.SizeBytes, true
			}
		}
		if registered, err := f.isRegistered(rec, i+1, key); err != nil {
			return nil, err
		} else if registered && !v.First.Accompanying {
			p.outdated = outdated[key.String()]
			counts[p] = counts[p].Plus(c)
		}
	}
	return counts, nil
}
