package itemlist

import (
	"context"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry"
	"dengbei/registry/item"
)

// nowOfSpared is [Lists.Now] for an item whose record is blocked or purged for the sake of others. The answer tells nothing of that.
func (l *Lists) nowOfSpared(ctx context.Context, present registry.Version) (Now, error) {
	now, err := l.Now(ctx, present.Record, present.Ordinal)
	if err != nil {
		return now, err
	}

	if present.Changed && !now.changed {
		found, err := l.FindCurrent(ctx, present.Record, present.Ordinal)
		if now.changed, now.unread = true, err; err == nil {
			now.files = found[0].Description.Files
		}
	}

	id := item.ID{Record: present.Record.GetNumber(), Ordinal: present.Ordinal}
	step := recordinfo.Change{Reason: recordinfo.Continued, AtMillis: present.Record.GetRegisteredAtMillis(), Detail: id.String()}
	if present.Changed || !now.Standing.InForce() {
		step.Reason = recordinfo.Amended
	}
	now.Standing = append(recordinfo.Standing{step}, now.Standing...)
	return now, nil
}
