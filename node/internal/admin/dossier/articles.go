package dossier

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/custody/preservation"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/drill"
	"dengbei/replication/carrier"
)

// articles are those of 《电子档案管理办法》 that can be measured. docs/reference/standards.md has the others.
func (r *report) articles() []requirement {
	all := []requirement{
		{"article-3", r.asRow("registration")}, {"article-18", r.inspections}, {"article-21", r.transfers}, {"article-26", r.atSigning(r.sets)},
		{"article-27", r.asRow("offsite")}, {"article-29", r.atSigning(r.appraisals)}, {"article-30", r.atSigning(r.destructions)}, {"article-31", r.atSigning(r.catalogue)},
	}
	for i, q := range all { // they read repositories, and a damaged one must not hold up the other evidence
		all[i].measure = func(ctx context.Context) (measurement, error) {
			m, err := q.measure(ctx)
			if err != nil {
				m = r.unmeasured("unread")
			}
			return m, ctx.Err()
		}
	}
	return all
}

// asRow repeats the measurement of an earlier row.
func (r *report) asRow(id string) measure {
	return func(context.Context) (measurement, error) {
		row := r.Rows[slices.IndexFunc(r.Rows, func(row *nodepb.DossierRow) bool { return row.GetId() == id })]
		return measurement{drill.Verdict(row.GetVerdict()), row.GetEvidence()}, nil
	}
}

func (r *report) inspections(context.Context) (measurement, error) {
	if r.records == 0 {
		return r.unmeasured("no_records"), nil
	}
	return judge(r.inspected == r.records, r.T("inspections.is", "records", r.records, "inspected", r.inspected)), nil
}

func (r *report) transfers(ctx context.Context) (measurement, error) {
	n, err := r.s.Transfers.Count(ctx, r.within)
	if n.Unread > 0 {
		return r.unmeasured("unread"), err
	}
	if err != nil || n.Items == 0 {
		return r.unmeasured("transfers.none"), err
	}
	return judge(n.Undeclared+n.Sealed == 0, r.T("transfers.is", "items", n.Items, "undeclared", n.Undeclared, "sealed", n.Sealed)), nil
}

// sets takes the node's disks, and those of its holders, for magnetic media. So only discs are a second kind.
func (r *report) sets(ctx context.Context) (measurement, error) {
	status, err := r.s.Offline.Status(ctx)
	if err != nil || status.GetRecords() == 0 {
		return r.unmeasured("no_backups"), err
	}
	safety, err := r.s.Offsite.Safety(ctx)
	var offsite, offline, optical int
	for i, x := range safety.GetRepositories() {
		if i == 0 || int(x.GetCopies()) < offsite {
			offsite = int(x.GetCopies())
		}
	}
	var most uint64
	for _, x := range status.GetSets() {
		if most = max(most, x.GetRecords()); x.GetRecords() == status.GetRecords() && (x.GetReadable() || x.GetEscrowed()) {
			if offline++; slices.Equal(x.GetMedia(), []string{string(carrier.Optical)}) {
				optical++
			}
		}
	}

	met := 1+offsite+offline >= 3 && optical > 0
	unread, errUnread := r.s.Offsite.UnreadReports()
	if !met && len(unread) > 0 {
		return r.unmeasured("sets.unknown"), errors.Join(err, errUnread)
	}
	text := r.T("sets.is", "records", status.GetRecords(), "offsite", offsite, "offline", offline, "optical", optical, "most", most)
	return judge(met, text), errors.Join(err, errUnread)
}

func (r *report) appraisals(ctx context.Context) (measurement, error) {
	if len(r.repositories) == 0 {
		return r.unmeasured("no_backups"), nil
	}

	// In this order, a record that is read meanwhile is in one of the two.
	unread, errUnread := r.s.Preservation.MayMissTerms(ctx)
	overdue, err := r.s.Preservation.Unappraised(ctx, r.Now)
	if unread && overdue == 0 {
		return r.unmeasured("unread"), nil
	}
	return judge(overdue == 0, r.T("appraisals.is", "n", overdue)), errors.Join(errUnread, err)
}

func (r *report) destructions(ctx context.Context) (measurement, error) {
	repositories, err := r.s.Ledger.State().Repositories(r.s.Centre)
	orders, copies, carriers, unknown := 0, 0, map[string]bool{}, false
	for _, repository := range repositories {
		all, err := r.s.Repositories.Destructions(repository.GetId())
		if err != nil {
			return measurement{}, err
		}
		for _, x := range all {
			shown, err := r.s.Preservation.ShowRelease(ctx, x)
			if err != nil {
				return measurement{}, err
			}
			orders++
			unknown = unknown || preservation.OpenPlaces(shown.GetOtherCopies()).HasUnknownMedia()
			copies += len(slices.DeleteFunc(shown.GetCopies(), func(c *nodepb.DisposalCopy) bool { return c.GetDeletedAtMillis() != 0 }))
			for _, number := range shown.GetCarriers() {
				carriers[number] = true
			}
			for _, d := range shown.GetDestroyedCarriers() {
				if d.GetLost() {
					carriers[d.GetNumber()] = true
				}
			}
		}
	}
	if orders == 0 {
		return r.unmeasured("destructions.none"), err
	}

	key := "destructions.is"
	if unknown {
		key = "destructions.unknown"
	}
	return judge(copies+len(carriers) == 0 && !unknown, r.T(key, "orders", orders, "copies", copies, "carriers", len(carriers))), err
}

func (r *report) catalogue(ctx context.Context) (measurement, error) {
	outdated, err := r.s.Openings.IsCatalogueOutdated(ctx)
	if err != nil {
		return measurement{}, err
	}
	outdated = outdated || r.unpublished // the audit log also knows the exports of a lost server

	n, err := r.s.Openings.Count(ctx)
	m := judge(n.Due == 0 && !outdated && (n.Opened == 0 || r.published > 0),
		r.T("catalogue.is", "opened", n.Opened, "closed", n.Closed, "due", n.Due, "unread", n.Unread, "published", r.published))
	if outdated {
		m.evidence += r.T("catalogue.outdated")
	}
	if m.verdict == drill.Met && (n.Opened == 0 || n.Unread > 0) {
		m.verdict = drill.NotMeasured
	}
	return m, err
}

// removals are the calls after which an exported catalogue may list items that are no longer opened.
var removals = []string{
	nodepb.Purges_Block_FullMethodName, nodepb.Disposals_Release_FullMethodName, nodepb.Records_Cancel_FullMethodName,
	nodepb.ImportChecks_Cancel_FullMethodName, nodepb.Amendments_Withdraw_FullMethodName,
}

// noteOpening takes an entry of the audit log.
func (r *report) noteOpening(e logbook.Entry) {
	switch method := "/" + e.Action; {
	case e.Outcome != logbook.Done:
	case method == nodepb.Openings_Publish_FullMethodName:
		r.published, r.unpublished = r.published+1, false
	case method == nodepb.Openings_Decide_FullMethodName, method == nodepb.Openings_Withdraw_FullMethodName:
		r.unpublished = true
	case slices.Contains(removals, method):
		r.unpublished = r.unpublished || r.published > 0
	}
}
