package ingest

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// acceptDamage notes in a report the damaged files that two officers have agreed to. Their answer names the bytes of the whole item.
func (r *ImportRecord) acceptDamage(ctx context.Context, report *fournature.Report, scheme fournature.Scheme) error {
	damaged := slices.DeleteFunc(report.Obstacles(scheme), func(q fournature.Question) bool { return !q.Damaged() })
	if len(damaged) == 0 {
		return nil
	}
	places, err := r.places(ctx)
	if err != nil {
		return err
	}

	for _, q := range damaged {
		n, file, _ := places.of(q.Finding)
		question := questionOf(q, file, places.contents[n])
		for _, a := range slices.Backward(r.Items[n].Answers) {
			if slices.Contains(a.Questions, question) {
				report.AcceptDamage(q, a.Word, a.Approver)
			}
		}
	}
	return nil
}

// dropUselessQuestions asks nobody about the damage of an item that has failed for more.
func (f ItemFault) dropUselessQuestions() {
	if f.Kind == FaultInspection && slices.ContainsFunc(f.Findings, func(x ItemFinding) bool { return x.Question == "" }) {
		for i := range f.Findings {
			f.Findings[i].Question = ""
		}
	}
}

// notDamagedTakeOver refuses the scans of a take-over if a file is damaged. No officer has chosen that file, and it would replace a sound one.
func (d *Pipeline) notDamagedTakeOver(id digest.Digest, sub *intake.Submission) error {
	if !recordinfo.IsScan(sub.Batch) {
		return nil
	}
	report := d.storedReport(id)
	if report == nil { // it is made anew before the registration, and the decision with it
		return nil
	}
	hasDamage := func(i fournature.ItemResult) bool { return slices.ContainsFunc(i.Findings, fournature.Finding.Damaged) }
	if !slices.ContainsFunc(report.Items, hasDamage) {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), d.timeFor(sub))
	defer cancel()
	fromSource := false
	err := d.survey(ctx, id, sub, 0, func(it *item.Item) {
		fromSource = fromSource || slices.ContainsFunc(it.Metadata, func(e item.Element) bool { return e.Name == itemlist.ScanOriginElement })
	})
	if fromSource {
		return message.New("scan.damaged_source").Wrap(rpc.ErrState)
	}
	return err
}
