package handover

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/papers/page"
)

// DisposalPapers puts together what the papers of an appraisal say.
func DisposalPapers(divisions *registry.DivisionTable, d *nodepb.Disposal) (*appraisal.Papers, error) {
	report, err := reportOf(d)
	if err != nil {
		return nil, fmt.Errorf("appraisal %s: %w", d.GetId(), err)
	}
	authority, later := CentreAt(divisions, d.GetAuthority(), d.GetPreparedAtMillis())
	if d.GetStoppedAtMillis() != 0 {
		later = append(later, page.Event{At: at(d.GetStoppedAtMillis()), Kind: "stopped", Subject: d.GetStoppedBy()})
	}
	p := &appraisal.Papers{ID: d.GetId(), Authority: authority, Report: report, Later: append(later, Later(d.GetLater())...),
		PreparedBy: d.GetPreparedBy(), PreparedAt: at(d.GetPreparedAtMillis()), ApprovedBy: d.GetApprovedBy(), ApprovedAt: at(d.GetApprovedAtMillis())}
	for _, r := range slices.Concat(d.GetRecords(), d.GetItems()) {
		destroyed := r.GetDestroyedAtMillis()
		if !slices.ContainsFunc(d.GetReleases(), func(x *nodepb.DisposalRelease) bool { return x.GetReleasedAtMillis() == destroyed }) {
			destroyed = 0 // by another order, which these papers do not certify
		}
		p.Records = append(p.Records, appraisal.Record{Number: r.GetNumber(), Title: r.GetTitle(), Unit: r.GetRegistrant(), Files: r.GetFiles(),
			Bytes: r.GetSizeBytes(), DestroyedAt: at(destroyed), Code: r.GetCode(), SharedFiles: uint64(r.GetSharedFiles()), VersionOf: r.GetVersionOf()})
	}
	for _, r := range d.GetReleases() {
		x := appraisal.Release{Repository: r.GetRepository(), Order: r.GetOrder(), At: at(r.GetReleasedAtMillis()), By: r.GetReleasedBy(),
			Witnesses: r.GetWitnesses(), Compared: r.GetCompared(), Sharing: r.GetSharing(), Unsearched: r.GetUnsearchedRepositories()}
		x.Copies, x.Searches = copiesOf(r), Searches(r.GetSearches())
		x.Media = Media(r.GetCarriers(), r.GetCarrierPlaces(), r.GetDestroyedCarriers(), r.GetCarrierNotes())
		p.Later = append(p.Later, x.Media.Later()...)
		for _, c := range r.GetOtherCopies() {
			x.Others = append(x.Others,
				appraisal.OtherCopy{Kind: c.GetKind(), Subject: c.GetSubject(), Times: c.GetTimes(), LastAt: at(c.GetLastAtMillis())})
		}
		p.Releases = append(p.Releases, x)
	}
	if slices.ContainsFunc(d.GetReleases(), (*nodepb.DisposalRelease).GetProvisional) {
		p.Later = append(p.Later, page.Event{Kind: "provisional"})
	}
	return p, nil
}

// copiesOf returns a row for each machine of an order. Its place does not depend on whether the machine has answered.
func copiesOf(r *nodepb.DisposalRelease) (all []appraisal.Copy) {
	for _, c := range r.GetCopies() {
		all = append(all, appraisal.Copy{Centre: c.GetCentre(), DeletedAt: at(c.GetDeletedAtMillis()), Files: c.GetFiles(),
			Bytes: c.GetSizeBytes(), Away: c.GetAway(), Locked: c.GetLocked(), LockedUntil: at(c.GetLockedUntilMillis()), Incomplete: c.GetIncomplete()})
	}
	for _, c := range r.GetWithoutFiles() {
		all = append(all, appraisal.Copy{Centre: c.GetCentre(), DeletedAt: at(c.GetDeletedAtMillis()), HadNone: true})
	}

	slices.SortFunc(all, func(a, b appraisal.Copy) int { return cmp.Compare(a.Centre, b.Centre) })
	return all
}

// reportOf returns the report of an appraisal; after a purge has removed it, its group and the registered verdicts.
func reportOf(d *nodepb.Disposal) (*appraisal.Report, error) {
	if d.GetReport()+d.GetGroup() == "" {
		return nil, message.New("deletion.no_key").Wrap(rpc.ErrState)
	}
	if d.GetGroup() == "" {
		return appraisal.Parse([]byte(d.GetReport()))
	}
	report := &appraisal.Report{}
	for _, r := range slices.Concat(d.GetRecords(), d.GetItems()) {
		v := appraisal.Verdict{Number: r.GetNumber()}
		if until := r.GetKeepUntilMillis(); until == registry.KeptForEver {
			v.KeepUntil = appraisal.Permanent
		} else if until != 0 {
			v.KeepUntil = registry.Year(until - 1)
		}
		report.Records = append(report.Records, v)
	}
	return report, json.Unmarshal([]byte(d.GetGroup()), &report.Group)
}
