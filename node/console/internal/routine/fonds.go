package routine

import (
	"dengbei/node/nodepb"
)

func nameFonds(r *Request) error {
	all, err := r.ItemSearch.Browse(r.Ctx, &nodepb.BrowseItemsRequest{Limit: 1000})
	if err != nil {
		return err
	}

	f, old := r.form(), first(all.GetGroups(), func(g *nodepb.ItemGroup) bool { return g.GetName() == r.id() })
	req := &nodepb.FondsName{Fonds: f.Text("fonds_number", r.id(), required), Name: f.Text("fonds_name", old.GetFondsName(), optional)}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.FondsNames.Put(r.Ctx, req)))
}
