package itemlist

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/item"
)

// nowOfSpared is [Lists.Now] for an item whose record is blocked or purged for the sake of others. The answer tells nothing of that.
func (l *Lists) nowOfSpared(ctx context.Context, lineage *registry.Lineage, v, present registry.Version) (Now, error) {
	now, err := l.Now(ctx, present.Record, present.Ordinal)
	if err != nil {
		return now, err
	}

	hasOtherFiles := slices.ContainsFunc(lineage.Later(v), func(x registry.Version) bool {
		return x.Record.GetSeq() <= present.Record.GetSeq() && !x.Link.GetSameFiles()
	})
	if hasOtherFiles && !now.changed {
		found, err := l.FindCurrent(ctx, present.Record, present.Ordinal)
		if now.changed, now.unread = true, err; err == nil {
			now.files = found[0].Description.Files
		}
	}

	id := item.ID{Record: present.Record.GetNumber(), Ordinal: present.Ordinal}
	step := recordinfo.Change{Reason: recordinfo.Continued, AtMillis: present.Record.GetRegisteredAtMillis(), Detail: id.String()}
	if hasOtherFiles || !now.Standing.InForce() {
		step.Reason = recordinfo.Amended
	}
	now.Standing = append(recordinfo.Standing{step}, now.Standing...)
	return now, lineage.Err()
}
