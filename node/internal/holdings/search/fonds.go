package search

import (
	"cmp"
	"context"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// nameFonds gives each fonds the name that an officer has set, or else that of its catalogue, or else that of the unit with its number.
func (s *Service) nameFonds(ctx context.Context, scope itemindex.Scope, groups []*nodepb.ItemGroup) error {
	edited, err := s.cfg.Ledger.State().FondsNames(s.cfg.Centre)
	if err != nil {
		return err
	}
	catalogued, err := s.cfg.Index.FondsNames(ctx, scope)
	if err != nil {
		return err
	}
	registered, err := s.unitsByFonds()
	if err != nil {
		return err
	}

	for _, g := range groups {
		g.FondsName = new("")
		if key := visibility.FondsKey(g.GetName()); key != "" {
			*g.FondsName = cmp.Or(edited[key], catalogued[g.GetName()], registered[key].GetName())
		}
	}
	return nil
}

// unitsByFonds returns a unit for each fonds number in the register: of several, the first that has not ended.
func (s *Service) unitsByFonds() (map[string]*registrypb.Unit, error) {
	state := s.cfg.Ledger.State()
	units, err := state.Units(state.Kept(s.cfg.Centre))

	byFonds := map[string]*registrypb.Unit{}
	for _, u := range units {
		if key := visibility.FondsKey(u.GetFonds()); byFonds[key] == nil || byFonds[key].GetUntilMillis() != 0 {
			byFonds[key] = u
		}
	}
	return byFonds, err
}

// FondsServer answers the calls of the FondsNames service.
type FondsServer struct {
	*Service
	nodepb.UnimplementedFondsNamesServer
}

// Put implements [nodepb.FondsNamesServer].
func (s FondsServer) Put(ctx context.Context, req *nodepb.FondsName) (*nodepb.FondsName, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	name := strings.TrimSpace(req.GetName())
	if utf8.RuneCountInString(name) > itemindex.MaxNameChars || strings.ContainsFunc(name, unicode.IsControl) {
		return nil, message.New("fonds.name").Wrap(rpc.ErrInvalid)
	}

	fonds := typed(req.GetFonds())
	found, err := Server{Service: s.Service}.List(ctx, &nodepb.ListItemsRequest{Fonds: &fonds, Limit: 1})
	if err != nil {
		return nil, err
	}
	if fonds == "" || len(found.GetHits()) == 0 {
		return nil, message.New("fonds.unknown", "fonds", call.Clip(fonds, 60)).Wrap(rpc.ErrNotFound)
	}

	c := &registrypb.NameFonds{Authority: s.cfg.Centre, Fonds: visibility.FondsKey(fonds), Name: name}
	if _, err := s.cfg.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_NameFonds{NameFonds: c}}); err != nil {
		return nil, err
	}

	group := &nodepb.ItemGroup{Name: found.GetHits()[0].GetItem().GetFonds()}
	err = s.nameFonds(ctx, s.scope(ctx, nil), []*nodepb.ItemGroup{group})
	return &nodepb.FondsName{Fonds: group.GetName(), Name: group.GetFondsName()}, err
}
