package correction

import (
	"context"
	"slices"

	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// newCodes finds the other items that would have the archival codes of a batch.
type newCodes struct {
	*filelist.Assignment
	changed map[item.ID]bool
	byCode  map[string][]item.ID // of the batch, once it is registered
}

func codesOf(a *filelist.Assignment, changes []Change) *newCodes {
	c := &newCodes{a, map[item.ID]bool{}, map[string][]item.ID{}}
	for _, change := range changes {
		if code := typed.CodeKey(itemlist.JoinedValue(change.Metadata, "档号")); code != "" {
			c.changed[change.ID], c.byCode[code] = true, append(c.byCode[code], change.ID)
		}
	}
	return c
}

// compare sets r.codeOf. An item keeps the code that it has.
func (c *newCodes) compare(ctx context.Context, r *revised) error {
	code := typed.CodeKey(r.now.Code)
	if code == "" || code == typed.CodeKey(r.old.Code) {
		return nil
	}
	if i := slices.IndexFunc(c.byCode[code], func(id item.ID) bool { return id != r.id }); i >= 0 {
		r.codeOf = c.byCode[code][i].String()
		return nil
	}

	leaving := func(id item.ID) bool { return c.changed[id] }
	h, err := c.Holder(ctx, filelist.Claim{Registrant: r.record.GetRegistrant(), Imported: r.record.GetImport() != nil, Leaving: leaving}, r.now.Code)
	if r.codeOf = h.String(); err == nil && r.codeOf == "" && c.Incomplete() {
		return filelist.ErrCodesIncomplete
	}
	return err
}

// mayShareCode refuses the code of another item, unless the officers were told of that one.
func (b Batch) mayShareCode(r *revised) error {
	if r.codeOf != "" && r.codeOf != b.codeOf {
		return message.New("correction.code_taken", "item", r.id.String(), "other", r.codeOf).Wrap(rpc.ErrState)
	}
	return nil
}
