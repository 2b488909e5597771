package item

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

type hitView struct {
	itemView                   // with its first ten files
	FileCount  uint32          `json:"file_count"`
	Highlights []highlightView `json:"highlights,omitempty"`
}

type highlightView struct {
	Field  string      `json:"field"`
	Name   string      `json:"name,omitempty"`
	Text   string      `json:"text"`
	Ranges [][2]uint32 `json:"ranges"` // start and end, in code points
}

type listView struct {
	Items            []hitView `json:"items"`
	Next             string    `json:"next_after,omitempty"`
	Count            uint32    `json:"count"`
	CountCapped      bool      `json:"count_capped"`
	Incomplete       bool      `json:"incomplete"`
	UnindexedRecords uint32    `json:"unindexed_records"`
	FullText         bool      `json:"full_text"`
	PendingText      uint64    `json:"pending_text"`
	WithoutText      uint64    `json:"without_text"`
	PartialText      uint64    `json:"partial_text"`
}

func listCommand(a *cli.App) *cobra.Command {
	req := &nodepb.ListItemsRequest{}
	var fonds, volume string
	var year uint32
	var csv bool
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "list",
		Short: "search and list items",
		Long: `List items, newest record first, a page at a time. Each word of --text must be a part of an item's title, archival code (档号),
author, document number, other metadata, file names, unit name or text. Case, width and punctuation make no difference.

A unit sees its own items. Text is searched for the unit and for the centre's registrars and custodians, and that of a trade secret
for the unit alone. Items of cancelled and superseded records are listed only with --record,
except those that an amendment has left out.`,
		Args: cobra.NoArgs,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			flags := cmd.Flags()
			if csv && (a.JSON || flags.Changed("limit")) {
				return term.Usage(message.New("usage.csv"))
			}
			if flags.Changed("fonds") {
				req.Fonds = &fonds
			}
			if flags.Changed("year") {
				req.Year = &year
			}
			if flags.Changed("volume") {
				req.Volume = &volume
			}
			return nil
		},
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if csv {
			return exportItems(ctx, a, c, req)
		}
		r, err := c.ItemSearch.List(ctx, req)
		if err == nil {
			err = checkFilters(req, r)
		}
		if err != nil {
			return fmt.Errorf("list items: %w", err)
		}
		v := listOf(r)
		return a.Print(v, func(w io.Writer) { v.print(w, req.GetText() != "") })
	})
	flags := cmd.Flags()
	flags.StringVar(&req.Text, "text", "", "only items with all these `WORDS`")
	flags.StringVar(&req.Unit, "unit", "", "only those of this `UNIT`, by its ID or short name")
	flags.StringVar(&fonds, "fonds", "", "only those of this `FONDS` (全宗号)")
	flags.Uint32Var(&year, "year", 0, "only those of this `YEAR` (年度)")
	flags.StringVar(&volume, "volume", "", "only those of this `VOLUME` (案卷号)")
	flags.StringVar(&req.DateFrom, "from", "", "only those dated from this `DATE` on: YYYY-MM-DD, YYYY-MM or YYYY")
	flags.StringVar(&req.DateTo, "to", "", "only those dated up to and including this `DATE`")
	flags.StringVar(&req.Retention, "retention", "", "only those with this retention `TERM`: permanent, or years")
	flags.StringVar(&req.Opening, "opening", "", "only those with this opening `STATUS`: open or controlled")
	flags.StringVar(&req.Format, "format", "", "only those with a file of this `EXTENSION`, such as pdf")
	flags.StringVar(&req.Record, "record", "", "only those of the record with this `NUMBER`")
	flags.BoolVar(&req.Duplicates, "duplicates", false, "only those that share their archival code within a fonds, or without one within a unit; ordered by code")
	flags.StringVar(&req.Centre, "centre", "", "search the metadata at the lower centre with this `CODE` instead")
	flags.Uint32Var(&req.Limit, "limit", 0, "at most `N` items on a page (default 100, at most 1000)")
	flags.StringVar(&req.After, "after", "", "continue behind the page that gave this `TOKEN`")
	flags.BoolVar(&csv, "csv", false, "write all pages to standard output as CSV")
	return cmd
}

// checkFilters refuses the answer of a centre that does not know a filter, and so has listed everything.
func checkFilters(req *nodepb.ListItemsRequest, reply *nodepb.ListItemsReply) error {
	if req.GetDuplicates() && !reply.GetDuplicates() {
		return term.Usage(message.New("usage.duplicates"))
	}
	return nil
}

const incomplete = "the items of some records are not indexed yet, and may be missing"

func exportItems(ctx context.Context, a *cli.App, c *rpc.Client, req *nodepb.ListItemsRequest) error {
	missing := false
	_, err := sheet.Items(ctx, c.ItemSearch, req, func(page *nodepb.ListItemsReply) error {
		missing = missing || page.GetCoverage().GetIncomplete()
		return checkFilters(req, page)
	}).CSV(a.Out)
	if err != nil {
		return fmt.Errorf("export items: %w", err)
	}
	if missing {
		a.Note(incomplete)
	}
	return nil
}

func listOf(r *nodepb.ListItemsReply) listView {
	c := r.GetCoverage()
	v := listView{
		Items: []hitView{}, Next: r.GetNext(), Count: r.GetCount(), CountCapped: r.GetCountCapped(), Incomplete: c.GetIncomplete(),
		UnindexedRecords: c.GetUnindexedRecords(), FullText: c.GetFullText(), PendingText: c.GetPendingText(), WithoutText: c.GetWithoutText(),
		PartialText: c.GetPartialText(),
	}
	for _, hit := range r.GetHits() {
		v.Items = append(v.Items, hitOf(hit))
	}
	return v
}

func hitOf(hit *nodepb.ItemHit) hitView {
	v := hitView{itemView: viewOf(hit.GetItem()), FileCount: hit.GetFiles()}
	for _, h := range hit.GetHighlights() {
		x := highlightView{Field: h.GetField(), Name: h.GetName(), Text: h.GetText()}
		for _, r := range h.GetRanges() {
			x.Ranges = append(x.Ranges, [2]uint32{r.GetStart(), r.GetEnd()})
		}
		v.Highlights = append(v.Highlights, x)
	}
	return v
}

func (v listView) print(w io.Writer, searched bool) {
	fmt.Fprintln(w, "ID\tCODE\tDATE\tTITLE")
	for _, x := range v.Items {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", term.Safe(x.ID), term.Safe(x.Code), term.Safe(x.Date), term.Safe(rpc.MarkTitle(x.Title, x.Differs)))
		if x.LeftOutBy != "" {
			fmt.Fprintf(w, "\t\t\t  its record is superseded by %s, which left it out\n", term.Safe(x.LeftOutBy))
		}
		if x.NotDigitised {
			fmt.Fprintln(w, "\t\t\t  not digitised (未数字化)")
		}
		if x.Destroyed != "" {
			fmt.Fprintf(w, "\t\t\t  destroyed by order on %s\n", x.Destroyed)
		}
		for _, h := range x.Highlights {
			if h.Field != "title" && h.Field != "code" {
				fmt.Fprintf(w, "\t\t\t  %s: %s\n", term.Safe(strings.TrimSpace(h.Field+" "+h.Name)), term.Safe(h.Text))
			}
		}
	}
	if v.CountCapped {
		fmt.Fprint(w, "more than ")
	}
	fmt.Fprintf(w, "%d found\n", v.Count)
	if v.Next != "" {
		fmt.Fprintf(w, "next page: --after %s\n", term.Safe(v.Next))
	}
	if v.Incomplete {
		fmt.Fprintln(w, incomplete)
	}
	if searched && v.PendingText+v.WithoutText > v.PartialText {
		fmt.Fprintf(w, "text not covered: %d without text, %d whose text is not extracted or renewed yet\n", v.WithoutText-v.PartialText, v.PendingText)
	}
	if searched && v.PartialText > 0 {
		fmt.Fprintf(w, "searched in part: %d with files, pages or pictures that were not read\n", v.PartialText)
	}
}
