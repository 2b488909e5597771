package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

type conversionView struct {
	ID         string              `json:"id"`
	State      string              `json:"state"`
	By         string              `json:"by"`
	Started    string              `json:"started_at"`
	Ended      string              `json:"ended_at,omitempty"`
	Items      uint64              `json:"items"`
	Registered uint64              `json:"registered"`
	Pending    uint64              `json:"pending"`
	Waiting    uint64              `json:"waiting"`
	Failed     uint64              `json:"failed"`
	Failures   []conversionFailure `json:"failures"`
	LastError  string              `json:"last_error,omitempty"`
}

type conversionFailure struct {
	Item   string `json:"item"`
	Title  string `json:"title,omitempty"`
	Reason string `json:"reason"`
	Detail string `json:"detail,omitempty"`
}

// conversionOf returns nil if there has been no run.
func conversionOf(r *nodepb.ConversionRun) *conversionView {
	if r.GetId() == "" {
		return nil
	}
	v := &conversionView{
		ID: r.GetId(), State: r.GetState(), By: r.GetBy(), Started: term.Instant(r.GetStartedAtMillis()), Items: r.GetItems(), Registered: r.GetRegistered(),
		Pending: r.GetPending(), Waiting: r.GetWaiting(), Failed: r.GetFailed(), Failures: []conversionFailure{}, LastError: r.GetLastError(),
	}
	if r.GetEndedAtMillis() != 0 {
		v.Ended = term.Instant(r.GetEndedAtMillis())
	}
	for _, f := range r.GetFailures() {
		v.Failures = append(v.Failures, conversionFailure{f.GetItem(), f.GetTitle(), f.GetReason(), f.GetDetail()})
	}
	return v
}

func (v *conversionView) text(w io.Writer) {
	fmt.Fprintf(w, "conversion %s, started %s by %s: %s\n", v.ID, v.Started, term.Safe(v.By), v.State)
	fmt.Fprintf(w, "%d items: %d registered, %d being inspected or registered, %d failed\n", v.Items, v.Registered, v.Pending, v.Failed)
	if v.Waiting > 0 {
		fmt.Fprintf(w, "%d wait for a registrar: see `dengbei submission list --state inspected`\n", v.Waiting)
	}
	if v.LastError != "" {
		fmt.Fprintf(w, "held up: %s\n", term.Safe(v.LastError))
	}
	for _, f := range v.Failures {
		fmt.Fprintf(w, "%s\t%s\t%s\n", f.Item, term.Safe(f.Title), term.Safe(f.why()))
	}
}

func (f conversionFailure) why() string {
	text, ok := map[string]string{
		"not_installed": "its converter is missing: install {} on the node",
		"disk_full":     "the node's disk is full: make room, and convert again",
		"temp_full":     "the converter's temporary files need more than half of the server's memory",
		"cannot_start":  "the converter cannot start on the node: {}",
		"time":          "it takes longer than conversion.timeout ({})",
		"memory":        "the converter ran out of memory: conversion.memory_bytes is {}",
		"unembedded":    "a font that the original does not embed is not installed and has no substitute, or has an unknown encoding",
		"pdfa":          "the result is not valid PDF/A: {}",
		"validator":     "no verdict came from veraPDF",
		"shared":        "the file has pages of other items too, and is not converted for one",
		"comments":      "the result lacks comments or notes of the original",
		"unread":        "the original has text or a picture that cannot be read, in {}",
		"unreadable":    "the original cannot be read from the repository",
		"unsupported":   "the content is not in a format that can be converted",
		"damaged":       "the original is damaged",
		"encrypted":     "the original needs a password",
		"limit":         "it is too large, or takes too long",
		"font":          "no Chinese font is installed: install {} on the node",
		"converter":     "the converter failed on this file",
		"pages":         "the number of pages differs: {}",
		"text":          "the result has only {} of the text",
		"formula":       "a formula in the original has no stored value to compare with",
		"glyph":         "a character has no glyph: install a font that has it {}",
		"overflow":      "a cell on page {} is printed as ###, because its column is too narrow",
		"cut_off":       "a column or text is cut off at the edge of its cell, box or page",
		"changed":       "text or a value of the original is changed, missing or cut off in the result",
		"added":         "page {} of the result has text or digits that the original does not store",
		"appearance":    "page {} of the result looks different",
		"inspection":    "the result failed the inspection {}",
		"withdrawn":     "the original is no longer in force, or the result was turned down",
	}[f.Reason]
	if !ok {
		return f.Reason + " " + f.Detail
	}
	return strings.Replace(text, "{}", f.Detail, 1)
}

// awaitConversion returns the newest run once it has ended. It asks ever less often, for the audit log notes each question.
func awaitConversion(ctx context.Context, a *cli.App, c *rpc.Client) (*nodepb.ConversionRun, error) {
	progress := a.NewProgress("converting", 0, false)
	defer progress.End()
	for pause := 200 * time.Millisecond; ; pause = min(pause*9/8, 30*time.Second) {
		r, err := c.Conversions.Show(ctx, &nodepb.ShowConversionRequest{})
		if err != nil || r.GetId() == "" || r.GetEndedAtMillis() != 0 {
			return r, err
		}
		progress.Set(int64(r.GetRegistered()+r.GetPending()+r.GetWaiting()+r.GetFailed()), int64(r.GetItems()))
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(pause):
		}
	}
}

func recordConvertCommand(a *cli.App) *cobra.Command {
	var req nodepb.StartConversionRequest
	var wait bool
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "convert [NUMBER|ITEM]...",
		Short: "convert items in formats at risk to PDF/A (转换, 迁移)",
		Long: `Have the node convert items in formats at risk to PDF/A: Office and WPS files with LibreOffice, PDF with Ghostscript. A second officer
approves the run. Each result is compared with its original, inspected, and registered as a record with the item's labels and retention
term. The original stays, and what has a conversion is left out. The run goes on after a restart; "dengbei record conversions" shows it.

With --wait, the exit status is 1 if an item failed.`,
		Args: func(_ *cobra.Command, args []string) error {
			if req.GetAll() == (len(args) > 0) {
				return term.Usagef("name records or items to convert, or else give --all")
			}
			return nil
		},
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		for _, arg := range args {
			if _, err := item.ParseID(arg); err == nil {
				req.Items = append(req.Items, arg)
			} else {
				req.Records = append(req.Records, arg)
			}
		}
		r, err := c.Conversions.Start(ctx, &req)
		if err == nil && wait {
			r, err = awaitConversion(ctx, a, c)
		}
		if err != nil {
			return fmt.Errorf("convert: %w", err)
		}
		v := conversionOf(r)
		if v == nil {
			return errors.New("the node has lost the state of the conversion: start it again")
		}
		if err := a.Print(v, v.text); err != nil || r.GetFailed() == 0 {
			return err
		}
		return term.Falsef("%d of %d items were not converted", v.Failed, v.Items)
	})
	f := cmd.Flags()
	f.BoolVar(&req.All, "all", false, "every record of this centre that is in force")
	f.StringArrayVar(&req.Formats, "file-format", nil, "only items with a file of the format with this `PUID`; repeatable")
	f.BoolVar(&wait, "wait", false, "return when the run has ended")
	return cmd
}

type riskView struct {
	Items       uint64           `json:"items"`
	Converted   uint64           `json:"converted"`
	Convertible uint64           `json:"convertible"`
	Formats     []formatRiskView `json:"formats"`
	Uncounted   uint64           `json:"uncounted"`
	Missing     []string         `json:"missing_packages"`
	Run         *conversionView  `json:"run,omitempty"`
	Validator   bool             `json:"validator"`
	Recheck     recheckView      `json:"recheck"`
}

type recheckView struct {
	Running    bool     `json:"running"`
	Equal      uint64   `json:"equal"`
	Differing  uint64   `json:"differing"`
	Uncompared uint64   `json:"uncompared"`
	Records    []string `json:"differing_records"`
}

func (v recheckView) text(w io.Writer) {
	if v.Equal+v.Differing+v.Uncompared == 0 {
		return
	}
	fmt.Fprintf(w, "conversions of earlier releases, compared again: %d equal, %d differ, %d cannot be compared\n", v.Equal, v.Differing, v.Uncompared)
	if v.Running {
		fmt.Fprintln(w, "that comparison is still running")
	}
	for _, number := range v.Records {
		fmt.Fprintf(w, "%s\t%s\n", term.Safe(number), rpc.ConversionDiffersMark)
	}
}

type formatRiskView struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	Converter string `json:"converter"`
	Items     uint64 `json:"items"`
	Converted uint64 `json:"converted"`
}

func (v riskView) text(w io.Writer) {
	fmt.Fprintf(w, "%d items are in formats at risk: %d are converted, %d more can be\n", v.Items, v.Converted, v.Convertible)
	if len(v.Formats) > 0 {
		fmt.Fprintln(w, "FORMAT\tITEMS\tCONVERTED\tCONVERTER\tNAME")
	}
	for _, f := range v.Formats {
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", term.Safe(f.ID), f.Items, f.Converted, f.Converter, term.Safe(f.Name))
	}
	if v.Uncounted > 0 {
		fmt.Fprintf(w, "%d records are not counted yet, or cannot be read: run this again\n", v.Uncounted)
	}
	if len(v.Missing) > 0 {
		fmt.Fprintf(w, "converters are missing on the node: apt install %s\n", strings.Join(v.Missing, " "))
	}
	if !v.Validator {
		fmt.Fprintln(w, "veraPDF is not installed on the node: results are recorded as not validated")
	}
	v.Recheck.text(w)
	if v.Run != nil {
		v.Run.text(w)
	}
}

func recordConversionsCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "conversions",
		Short: "count items in formats at risk, and show the newest conversion",
		Long: `Count the items that have a file in no long-term format of the preservation scheme, name the converters that the node lacks, and show how
far the newest run of "dengbei record convert" is.`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		run, err := c.Conversions.Show(ctx, &nodepb.ShowConversionRequest{})
		if err != nil {
			return fmt.Errorf("show the conversion: %w", err)
		}
		r, err := c.Conversions.Risk(ctx, &nodepb.FormatRiskRequest{})
		if err != nil {
			return fmt.Errorf("count items at risk: %w", err)
		}
		again := r.GetRecheck()
		v := riskView{r.GetItems(), r.GetConverted(), r.GetConvertible(), []formatRiskView{}, r.GetUncounted(), term.OrEmpty(r.GetMissingPackages()), conversionOf(run),
			r.GetValidator(), recheckView{again.GetRunning(), again.GetEqual(), again.GetDiffering(), again.GetUncompared(), term.OrEmpty(again.GetDifferingRecords())}}
		for _, f := range r.GetFormats() {
			v.Formats = append(v.Formats, formatRiskView{f.GetId(), f.GetName(), f.GetConverter(), f.GetItems(), f.GetConverted()})
		}
		return a.Print(v, v.text)
	})
}

func recordStopConversionCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "stop-conversion",
		Short: "stop the conversion that is under way",
		Long:  "Convert no further item. What is converted already is still registered, and a later run takes the rest.",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Conversions.Stop(ctx, &nodepb.StopConversionRequest{})
		if err != nil {
			return fmt.Errorf("stop the conversion: %w", err)
		}
		v := conversionOf(r)
		return a.Print(v, v.text)
	})
}
