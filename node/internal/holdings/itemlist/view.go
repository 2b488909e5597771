package itemlist

import (
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// View returns an item as the API shows it, without its metadata elements and without what only its record knows.
func View(id item.ID, it *item.Item) *nodepb.Item {
	v := &nodepb.Item{
		Id: id.String(), Record: id.Record, Code: it.Code, Title: it.Title, Author: it.Author, DocumentNumber: it.DocumentNumber, Date: it.Date,
		Year: uint32(it.Year), Fonds: it.Fonds, Volume: it.Volume, Retention: it.Retention, Opening: it.Opening, TradeSecret: it.TradeSecret,
		Restricted: it.Restricted, NotDigitised: it.IsNotDigitised(),
	}
	for _, f := range it.Files {
		v.Files = append(v.Files, ViewFile(f))
	}
	return v
}

// MarkDestroyed says in the view of an item that it was destroyed without the rest of its record, and reports whether it was.
func MarkDestroyed(v *nodepb.Item, rec *registrypb.Record, ordinal int) bool {
	if v.DestroyedAtMillis = registry.ItemDestroyedAt(rec, ordinal); v.GetDestroyedAtMillis() == 0 {
		return false
	}
	v.State = "destroyed"
	return true
}

// MarkLeftOut says in the view of an item that it is in force in a superseded record, if it is.
func MarkLeftOut(v *nodepb.Item, rec *registrypb.Record, ordinal int) {
	if registry.ItemInForce(rec, ordinal) {
		v.LeftOutBy = rec.GetEnded().GetSuccessor()
	}
}

// ViewFile returns a file of an item as the API shows it.
func ViewFile(f item.File) *nodepb.ItemFile {
	return &nodepb.ItemFile{Path: f.FullPath(), SizeBytes: uint64(f.SizeBytes), Sha256: f.SHA256, Sm3: f.SM3}
}

// ViewElements returns metadata as the API shows it. The result is never nil.
func ViewElements(metadata []item.Element) []*nodepb.ItemElement {
	all := []*nodepb.ItemElement{}
	for _, e := range metadata {
		all = append(all, &nodepb.ItemElement{Name: e.Name, Value: e.Value})
	}
	return all
}

// ViewRevisions returns the corrections of an item as the API shows them. Who made them and why is for officers.
func ViewRevisions(it *item.Item, forOfficer bool) (all []*nodepb.ItemRevision) {
	for _, r := range it.Revisions() {
		v := &nodepb.ItemRevision{AtMillis: r.AtMillis, Changes: ViewChanges(r.Changes), Lost: r.Lost}
		if forOfficer {
			v.Officers, v.Reason = r.Officers, r.Reason
		}
		all = append(all, v)
	}
	return all
}

// ViewChanges returns changed elements as the API shows them.
func ViewChanges(changes []item.Change) (all []*nodepb.ElementChange) {
	for _, c := range changes {
		all = append(all, &nodepb.ElementChange{Name: c.Name, From: c.From, To: c.To})
	}
	return all
}
