package packing

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// placed is where a file that a catalogue lists belongs.
type placed struct {
	item int
	rest string // its path in the item's folder
}

// planByCatalogue lays the folder out by the office's own catalogue; nil if it has none. The advice is what is wrong with the catalogue.
func (o *Order) planByCatalogue(ctx context.Context, listed []intake.File) (*plan, []Advice, error) {
	var items, volumes []delivery.Item
	found, err := delivery.Read(ctx, delivery.Tree{Files: listed, Open: func(name string) (io.ReadCloser, error) {
		return os.Open(filepath.Join(o.Folder, filepath.FromSlash(name)))
	}}, delivery.Options{Columns: o.Columns, AnyCase: true, Skim: true, Item: func(it *delivery.Item) error {
		if it.Fields().IsVolume {
			volumes = append(volumes, *it)
		} else {
			items = append(items, *it)
		}
		return nil
	}})
	if err != nil {
		return nil, nil, fmt.Errorf("read the catalogue: %w", err)
	}
	if len(o.Columns) > 0 {
		o.Columns = delivery.Columns(found.Metadata) // also as the catalogue spells them
	}
	if found.Form != delivery.FormTable {
		items, volumes = nil, nil
		found.Faults = slices.DeleteFunc(found.Faults, func(f delivery.Fault) bool { return f.Code != "mapping_unused" })
	}
	var advice []Advice
	for _, f := range found.Faults {
		if found.Failed() || o.Layout == Tree { // the self-check of a bag reads the catalogue again
			advice = append(advice, Advice{Path: f.Path, Stops: f.Fail, Text: fournature.Message{Zh: f.Text(delivery.LangZh), En: f.Text(delivery.LangEn)}})
		}
	}
	slices.SortStableFunc(advice, func(a, b Advice) int { return rank(a) - rank(b) })
	if len(items) == 0 {
		items = volumes
	}
	if len(items) == 0 {
		return nil, advice, nil
	}
	p := &plan{order: o, listed: map[string]placed{}, volumes: len(volumes)}
	for n := range items {
		p.addListed(&items[n])
	}
	for _, f := range listed {
		if at, ok := p.listed[f.Path]; ok {
			p.items[at.item].files++
			p.items[at.item].bytes += f.SizeBytes
		}
	}
	if o.Layout == Tree {
		p.number()
	}
	return p, advice, nil
}

// addListed adds a row of the catalogue. Its files keep their folders only if two of them have one name.
func (p *plan) addListed(it *delivery.Item) {
	names := map[string]bool{}
	for _, file := range it.Files {
		names[path.Base(file)] = true
	}
	for _, file := range it.Files {
		rest := file
		if len(names) == len(it.Files) {
			rest = path.Base(file)
		}
		if _, taken := p.listed[file]; !taken {
			p.listed[file] = placed{len(p.items), rest}
		}
	}
	f := it.Fields()
	i := item{title: f.Title, code: f.Code, fields: f}
	for _, e := range it.Metadata {
		if slices.Contains([]string{"件号", "案卷号", "案卷档号", "页数", "备注"}, e.Name) {
			i.others = append(i.others, e)
		}
		if level, named := typed.LevelOf(e.Name, e.Value); named && level == typed.UnknownLevel { // the centre has to ask about it
			i.others = append(i.others, intake.Element{Name: strings.Map(onlyLetters, e.Name), Value: e.Value})
		}
	}
	p.items = append(p.items, i)
}

// onlyLetters makes the name of an XML element of a heading.
func onlyLetters(c rune) rune {
	if unicode.IsLetter(c) {
		return c
	}
	return -1
}

// slipOf is the slip with what the catalogue says of an item in its place. The stricter secrecy level and opening opinion count.
func (p *plan) slipOf(i *item) *Slip {
	s, f := p.order.Slip, &i.fields
	s.Retention = cmp.Or(f.EventTerm, f.Retention.String(), s.Retention)
	s.Year = cmp.Or(typed.Date{Year: f.Year}.String(), s.Year)
	switch {
	case f.TradeSecret:
		s.Secrecy = "商业秘密"
	case f.Restricted:
		s.Secrecy = "限制"
	}
	switch {
	case f.Opening == intake.OpeningControlled:
		s.Opening = "控制"
	case f.Opening == intake.OpeningOpen && s.Opening == "":
		s.Opening = "开放"
	}
	return &s
}
