package viewer

import (
	"context"
	"fmt"
	"path"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// addTitles gives files the titles of their items, which each visits. owner names the submission or record. A list is of use without them.
func (s *Server) addTitles(ctx context.Context, files []*nodepb.ListedFile, owner string, each func(visit func(record int, it *item.Item)) error) {
	key := digest.Of(fmt.Appendf(nil, "titles %s %#v", owner, rpc.CallerOf(ctx).Limits))
	titles, _ := s.lists.get(ctx, key, func() (l fileList, err error) {
		err = each(func(record int, it *item.Item) {
			for _, f := range it.Files {
				if name := path.Base(f.Path); it.Title+path.Ext(name) != name && !recordinfo.TitleWithheld(it) {
					l = append(l, file{record: record, path: f.FullPath(), title: fmt.Sprintf("%.200s", it.Title)})
				}
			}
		})
		slices.SortStableFunc(l, compareFiles)
		return l, err
	})
	for _, f := range files {
		if found := titles.find(int(f.GetRecord()), f.GetPath()); found != nil {
			f.Title = found.title
		}
	}
}
