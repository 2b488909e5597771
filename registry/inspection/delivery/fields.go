package delivery

import (
	"cmp"
	"strconv"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Fields are the elements of an item that others search and compute with, each in one spelling. What the delivery does not say is zero.
type Fields struct {
	Title       string
	Code        string // 档号
	Number      string // 文件编号
	Author      string // 责任者
	Date        typed.Date
	Year        int    // 年度, or else that of the code or the date
	Fonds       string // 全宗号, or else that of the code
	Volume      string // 案卷档号, or else 案卷号
	Retention   typed.Term
	EventTerm   string // the words of a Retention that is [typed.AfterEvent]
	TermCode    bool   // its term is a number that could be read as years, and is not
	Opening     string // [intake.OpeningOpen] or [intake.OpeningControlled]
	TradeSecret bool
	Restricted  bool // its 密级 is not known to mean public
	IsVolume    bool // it describes a volume (案卷), and no item in one
}

// Fields reads the metadata of an item of any form.
func (it *Item) Fields() Fields {
	byElement := map[string]string{}
	for _, e := range it.Metadata {
		if element := table.Names(nil).Element(e.Name); !typed.IsPlaceholder(e.Value) && (byElement[element] == "" || element == e.Name && value(it.Metadata, element) == e.Value) {
			byElement[element] = e.Value
		}
	}
	f := Fields{
		Title: cmp.Or(byElement[table.Title], value(it.Metadata, table.Title)), Code: typed.Code(byElement[table.Code]), Number: byElement[table.Number],
		Author: byElement[table.Author], Volume: typed.Code(cmp.Or(byElement[table.VolumeCode], byElement[elementVolume])),
		Opening: openingOf(it.Metadata), IsVolume: byElement[elementLevel] == levelVolume,
	}
	f.Date, _ = typed.ParseDate(byElement[table.Date])
	fonds, codeYear, codeTerm, _ := typed.CodeParts(f.Code)
	year, _ := typed.ParseYear(byElement[table.Year])
	f.Year, f.Fonds = cmp.Or(year, codeYear, f.Date.Year), cmp.Or(typed.Code(byElement[table.Fonds]), fonds)
	literal, _ := typed.ParseTerm(byElement[table.Retention])
	f.Retention = it.term(byElement[table.Retention], literal, codeTerm)
	f.TermCode = literal > 0 && literal != f.Retention || byElement[table.Retention] == "" && codeTerm != f.Retention
	if f.Retention == typed.AfterEvent {
		f.EventTerm = typed.Compact(byElement[table.Retention])
	}
	label := (&intake.Record{Metadata: it.Metadata}).Label()
	yes, known := typed.ParseYesNo(byElement[elementTradeSecret])
	f.TradeSecret = label == intake.TradeSecret || yes || !known && byElement[elementTradeSecret] != ""
	f.Restricted = label != intake.SecrecyPublic || f.TradeSecret
	return f
}

// term returns the retention term from an item's element, which reads as literal, and from its archival code.
func (it *Item) term(stated string, literal, inCode typed.Term) typed.Term {
	if inCode > 0 { // D1 may be a program's code too
		inCode = typed.StatedTerm("D" + strconv.Itoa(int(inCode)))
	}
	if stated == "" {
		return inCode
	}
	if it.imported {
		return literal
	}

	// The archival code settles an ambiguous number, but never with fewer years than that might mean, nor with a code of its own.
	term := typed.StatedTerm(stated)
	if term != typed.Ambiguous {
		return term
	}
	if inCode == typed.Permanent || inCode > 0 && inCode >= literal {
		return inCode
	}
	return term
}

const (
	elementVolume      = "案卷号"
	elementTradeSecret = table.TradeSecret
)
