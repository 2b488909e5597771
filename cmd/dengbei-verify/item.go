package main

import (
	"context"
	"strconv"

	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/timestamp"
)

const registryTime = "2006-01-02 15:04:05.000 -07:00"

// item verifies the proof of an item under the first policy that it satisfies, its time-stamps if there are roots, and the item's files.
func (o *options) item(ctx context.Context, out outcome, raw []byte, policies []policy, roots *timestamp.Roots) outcome {
	if o.order != "" {
		out.err = errOrderOfItem
		return out
	}
	for i, p := range policies {
		v, err := certificate.VerifyItem(raw, p.Policy)
		if err == nil {
			out.item, out.verified, out.under, out.err = v, v.Record, p, nil
			for ; i+1 < len(policies) && policies[i+1].links > 0; i++ { // the history has newer ones
				v.DropRetired(policies[i+1].Policy)
			}
			break
		}
		if out.err == nil {
			out.err = err
		}
	}
	if out.item == nil {
		return out
	}
	if roots != nil {
		out.err = out.verified.CheckTimes(roots)
	}
	if o.files == "" {
		return out
	}
	report, err := certificate.VerifyItemFiles(ctx, out.item, o.files)
	if out.filesErr = err; err == nil {
		out.files = &report
	}
	return out
}

func (o *options) itemLine(out outcome) string {
	v, record := out.item, out.verified
	text := o.texts.Text("verify.item", "file", out.file, "id", v.ID.String(), "title", v.Item.Title, "files", strconv.Itoa(len(v.Item.Files)),
		"number", record.Number, "authority", record.Authority, "time", record.RegisteredAt.Format(registryTime),
		"listed", v.ListedAt.Format(registryTime), "origin", record.Origin, "seq", strconv.FormatUint(v.Seq, 10),
		"cosigners", strconv.Itoa(len(record.Cosigned)))
	if out.under.links > 0 {
		text += o.texts.Text("verify.followed", "links", strconv.Itoa(out.under.links))
	}
	if v.Correction != nil {
		text += " " + o.texts.CorrectionText(v)
	}
	if inherited := o.texts.InheritedText(v); inherited != "" {
		text += " " + inherited
	}
	return text
}

// provenItem is the item that a proof shows; "proven" beside it is about its record.
type provenItem struct {
	ID       string `json:"id"`
	ListedAt string `json:"listed_at"`
	Seq      uint64 `json:"seq"` // of the list's root
	*item.Item

	Corrected *certificate.VerifiedCorrection `json:"corrected,omitempty"`

	Inherited        *certificate.VerifiedInheritance `json:"inherited,omitempty"`
	InheritedRetired bool                             `json:"inherited_retired,omitempty"`
}

func newProvenItem(v *certificate.VerifiedItem) *provenItem {
	return &provenItem{ID: v.ID.String(), ListedAt: v.ListedAt.Format("2006-01-02T15:04:05.000-07:00"), Seq: v.Seq, Item: v.Item,
		Corrected: v.Correction, Inherited: v.Inherited, InheritedRetired: v.InheritedRetired}
}
