package settings

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"dengbei/node/client/coverage"
	"dengbei/node/config"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/text/typed"
)

// Administration answers the calls of the Administration service.
type Administration struct {
	nodepb.UnimplementedAdministrationServer

	File    *Server
	Ledger  *ledger.Ledger
	Info    *recordinfo.Reader
	Units   *units.Service
	Volumes *volumes.Service
}

// Preconditions returns the checks of the methods that need two officers.
func (a Administration) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Administration_ChangeNames_FullMethodName: call.CheckOf(checkNames),
		nodepb.Administration_AddVolume_FullMethodName:   call.CheckOf(a.checkVolume),
	}
}

// Show implements [nodepb.AdministrationServer].
func (a Administration) Show(ctx context.Context, _ *nodepb.ShowSettingsRequest) (*nodepb.AdministeredSettings, error) {
	return a.view(call.RequireOwnCentre(ctx, a.File.Config.Centre))
}

func (a Administration) view(failed error) (*nodepb.AdministeredSettings, error) {
	if failed != nil {
		return nil, failed
	}
	c := a.File.Config.Current()
	v := &nodepb.AdministeredSettings{Names: &nodepb.InstitutionNames{Authority: c.AuthorityName, Archive: a.Info.ArchiveName()}}
	for _, t := range c.Coverage {
		v.Targets = append(v.Targets, &nodepb.CoverageTarget{Name: t.Name, Area: t.Area, By: t.By, Percent: t.Percent, Units: t.Units})
	}
	for _, u := range c.Inspection.Units {
		if u.CodeRule != "" {
			v.CodeRules = append(v.CodeRules, &nodepb.CodeRule{Unit: u.Registrant, Rule: u.CodeRule})
		}
	}
	return v, nil
}

// edit needs no revision from the caller, since each change names the one entry that it is about.
func (a Administration) edit(ctx context.Context, change func(*file) error) error {
	seen, err := readFile(a.File.Config.File())
	if err == nil {
		_, err = a.File.edit(ctx, seen.revision, change, func(*file) {})
	}
	return err
}

// entry returns the mapping of a list whose field has a value, and adds one if there is none. remove takes it out of the list.
func (f *file) entry(key, field, value string) (mapping *yaml.Node, remove func()) {
	list := f.node(key)
	if list.Kind != yaml.SequenceNode {
		*list = yaml.Node{Kind: yaml.SequenceNode, Content: slices.Clone(resolved(list).Content)}
	}
	i := slices.IndexFunc(list.Content, func(n *yaml.Node) bool { return child(resolved(n), field).Value == value })
	if i < 0 {
		i, list.Content = len(list.Content), append(list.Content, &yaml.Node{Kind: yaml.MappingNode})
		child(list.Content[i], field).SetString(value)
	}
	return resolved(list.Content[i]), func() { list.Content = slices.Delete(list.Content, i, i+1) }
}

func validName(name string) bool { return name != "" && account.ValidFullName(name) }

func checkNames(_ context.Context, n *nodepb.InstitutionNames) error {
	if !validName(n.GetAuthority()) || !validName(n.GetArchive()) {
		return message.New("input.institution").Wrap(rpc.ErrInvalid)
	}
	return nil
}

// ChangeNames implements [nodepb.AdministrationServer].
func (a Administration) ChangeNames(ctx context.Context, n *nodepb.InstitutionNames) (*nodepb.AdministeredSettings, error) {
	return a.view(a.Rename(ctx, n))
}

// Rename sets the authority's name in the file, and then the archive's in the registry. It can be repeated.
func (a Administration) Rename(ctx context.Context, n *nodepb.InstitutionNames) error {
	if err := checkNames(ctx, n); err != nil {
		return err
	}
	if err := a.edit(ctx, func(f *file) error { return set(f, "authority_name", f.config.AuthorityName, n.GetAuthority()) }); err != nil {
		return err
	}
	return a.Units.NameArchive(ctx, n.GetArchive())
}

const maxTargets = 200

// PutTarget implements [nodepb.AdministrationServer].
func (a Administration) PutTarget(ctx context.Context, t *nodepb.CoverageTarget) (*nodepb.AdministeredSettings, error) {
	return a.view(a.edit(ctx, func(f *file) error {
		entry, remove := f.entry("coverage", "name", t.GetName())
		if t.GetPercent() == 0 && t.GetName() != "" {
			remove()
			return nil
		}
		_, unknown := a.Ledger.State().Divisions().Area(t.GetArea())
		valid, err := coverage.NewTarget(t.GetName(), t.GetArea(), t.GetBy(), t.GetPercent(), t.GetUnits())
		if cmp.Or(err, unknown) != nil || !validName(t.GetName()) || len(f.node("coverage").Content) > maxTargets {
			return message.New("input.target").Wrap(rpc.ErrInvalid)
		}
		return entry.Encode(config.Target{Name: t.GetName(), Area: t.GetArea(), By: valid.GetBy(), Percent: t.GetPercent(), Units: t.GetUnits()})
	}))
}

// PutCodeRule implements [nodepb.AdministrationServer].
func (a Administration) PutCodeRule(ctx context.Context, r *nodepb.CodeRule) (*nodepb.AdministeredSettings, error) {
	return a.view(a.edit(ctx, func(f *file) error {
		if _, err := a.Ledger.State().Unit(r.GetUnit()); err != nil {
			return err
		}
		if _, err := (fournature.MetadataScheme{}).WithCodeRule(r.GetRule()); err != nil && r.GetRule() != "" {
			return message.New("input.code_rule").Wrap(rpc.ErrInvalid)
		}
		entry, remove := f.entry("inspection.units", "registrant", r.GetUnit())
		child(entry, "code_rule").SetString(typed.Code(r.GetRule()))
		hasMore := func(u config.UnitScheme) bool { return u.Registrant == r.GetUnit() && u.MetadataScheme+u.Columns != "" }
		if r.GetRule() == "" && !slices.ContainsFunc(f.config.Inspection.Units, hasMore) {
			remove()
		}
		return nil
	}))
}

// checkVolume takes only an empty directory, so that a mistyped path spoils nothing.
func (a Administration) checkVolume(_ context.Context, v *nodepb.NewVolume) error {
	entries, err := os.ReadDir(v.GetPath())
	used := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() != "lost+found" })
	if err != nil || used || !filepath.IsAbs(v.GetPath()) || !writableDir(v.GetPath()) {
		return message.New("volume.unusable", "path", fmt.Sprintf("%.200s", v.GetPath())).Wrap(rpc.ErrInvalid)
	}
	return nil
}

// AddVolume implements [nodepb.AdministrationServer]. After a crash between its two steps the volume is listed as new, and can be put into use.
func (a Administration) AddVolume(ctx context.Context, v *nodepb.NewVolume) (*nodepb.AdministeredSettings, error) {
	err := a.edit(ctx, func(f *file) error {
		if slices.ContainsFunc(f.config.Volumes, func(c config.Volume) bool { return c.Name == v.GetName() }) {
			return fmt.Errorf("there is a volume %q already: %w", v.GetName(), rpc.ErrState)
		}
		entry, _ := f.entry("volumes", "name", v.GetName())
		child(entry, "path").SetString(filepath.Clean(v.GetPath()))
		return a.checkVolume(ctx, v)
	})
	if err == nil {
		_, err = volumes.Server{Service: a.Volumes}.Add(ctx, &nodepb.AddVolumeRequest{Name: v.GetName()})
	}
	return a.view(err)
}
