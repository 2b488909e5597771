package importplan

import (
	"cmp"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// FilesLike returns the versions of the files that are as many and as large as those of a planned item, the newest first; or else the first.
func (it *Item) FilesLike(v *itemlist.Versions) (like [][]item.File) {
	for _, files := range slices.Backward(v.Files) {
		if uint64(len(files)) == it.count.GetFiles() && sizeOf(files) == it.count.GetSizeBytes() {
			like = append(like, files)
		}
	}
	if len(like) == 0 {
		return v.Files[:1]
	}
	return like
}

func sizeOf(files []item.File) (sizeBytes int64) {
	for _, f := range files {
		sizeBytes += f.SizeBytes
	}
	return sizeBytes
}

// hasFiles reports whether a row's files have the paths and the size of some.
func (d *draft) hasFiles(files []item.File) bool {
	var then identity
	for _, f := range files {
		then.addFile(f.Path, f.SizeBytes)
	}
	return then.paths == d.identity.paths && sizeOf(files) == d.sizeBytes
}

// hasFilesOf is [draft.hasFiles] for any that an item has had.
func (d *draft) hasFilesOf(v *itemlist.Versions) bool {
	return slices.ContainsFunc(v.Files, d.hasFiles)
}

// keepsFiles reports whether a row has the newest files of its item, or still has none and so says nothing about its scans.
func (d *draft) keepsFiles(v *itemlist.Versions) bool {
	return d.hasFiles(v.NewestFiles()) || d.files == 0 && len(v.First.Files) == 0
}

// Compared returns the outcome for an item of [Plan.Newer], which has an ordinal in a list. why is nil if its files have the content of
// its newest ones.
func (p *Plan) Compared(it *Item, list *List, ordinal int, why *message.Message) (Outcome, error) {
	o := Outcome{Key: it.Key, State: it.State, Record: it.Record}
	if it.State != Done {
		listed, err := p.Problems(&nodepb.ListImportProblemsRequest{Kind: KindChanged, Item: it.Key.String()})
		if err != nil {
			return o, err
		}
		o.Problems = slices.DeleteFunc(listed.GetProblems(), func(x *nodepb.ImportProblem) bool { return int(x.GetRow()) != it.line })
	}
	if why == nil {
		return o, nil
	}

	v := list.VersionsAt(ordinal)
	change := changeOf(item.ID{Record: it.Record, Ordinal: ordinal}, v, elementsOf(v.Now))
	for _, x := range o.Problems {
		change, why = cmp.Or(list.seed.Open(x), change), joined([]*message.Message{rpc.MessageOf(x.GetDetail(), x.GetDetailParts()), why})
	}
	change.Files = true
	o.State, o.Problems = SetAside, []*nodepb.ImportProblem{NewProblem(KindChanged, "", why)}
	return o, list.seed.seal(o.Problems[0], change)
}

// newFields returns the names of those in which a row has a value that the item has never had. They tell whether the row is that item.
func (d *draft) newFields(v *itemlist.Versions, list *List) []string {
	fields := differingFields(d, v.Now, list)
	if !v.IsRevised() {
		return fields
	}

	row, first := valuesByName(d.metadata), valuesByName(elementsOf(v.First))
	had := map[string]bool{item.DigitisationElement: v.Scanned}
	for _, r := range v.Now.Revisions() {
		for _, c := range r.Changes {
			var before sum
			if c.From != "" {
				before = valuesByName([]intake.Element{{Name: c.Name, Value: c.From}})[c.Name]
			}
			had[c.Name] = had[c.Name] || before == row[c.Name]
		}
	}
	return slices.DeleteFunc(fields, func(name string) bool { return had[name] || row[name] == first[name] })
}
