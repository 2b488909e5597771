package main

import (
	"context"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/client/gateway"
	"dengbei/node/console"
	"dengbei/node/officer/access"
)

// How often a feature is done that takes milliseconds, and one that starts a program.
const requestTimes, commandTimes = 5, 3

// commands returns what officers do with the command. OUT stands for a new file, DIR for a new folder, and N for a new number.
func (a *archive) commands() (all []feature) {
	add := func(mayGrow growth, times int, changes bool, lines ...string) {
		for _, line := range lines {
			all = append(all, feature{"dengbei " + line, mayGrow, times, changes, func(ctx context.Context) error { return a.runLine(ctx, line) }})
		}
	}

	add(oneItem, commandTimes, false,
		"item list", "item list --text 水利", "item list --year 2001", "item show ITEM", "item proof ITEM -o OUT", "item get ITEM --target OUT --reason 核对",
		"record list", "record show RECORD", "record series", "certificate get RECORD -o OUT", "certificate pdf RECORD -o OUT", "certificate status RECORD -o OUT",
		"submission list", "submission show SUBMISSION", "use list", "due", "network members", "backup list", "logbook list")
	add(oneItem, commandTimes, true, "item correct ITEM --set 题名=更正N --reason 题名有错字")
	add(everything, commandTimes, false,
		"record formats", "record statistics", "record export -o OUT.xlsx", "submission report SUBMISSION -o OUT.html",
		"submission form SUBMISSION -o OUT.html", "item opening list", "disposal due -o OUT.csv", "logbook export -o OUT.csv", "logbook verify")
	add(everything, 1, true,
		"restore RECORD --target OUT --reason 核对", "restore --fonds J001 --catalogue --target OUT --reason 移交", "backup check --read-data",
		"carrier set write encrypted --medium drive --to DIR --own-disk --without-escrow",
		"carrier set write readable --readable --medium drive --to DIR --own-disk --without-escrow")
	return all
}

func (a *archive) runLine(ctx context.Context, line string) error {
	a.outputs++
	number := strconv.Itoa(a.outputs)
	out := filepath.Join(a.out, number)
	if strings.Contains(line, "DIR") {
		if err := os.Mkdir(out, 0o700); err != nil {
			return err
		}
	}

	filled := strings.NewReplacer("ITEM", a.item(), "RECORD", a.record, "SUBMISSION", a.submission, "OUT", out, "DIR", out, "N", number)
	args := strings.Fields(line)
	for i := range args {
		args[i] = filled.Replace(args[i])
	}
	return a.run(ctx, a.asOfficer(args...))
}

// wholeMethods answer about all items or all records.
var wholeMethods = []string{"Submissions/Report", "Records/Statistics", "Records/Formats", "ItemOrders/Order", "Dossiers/Write", "Uses/Plan", "Logbooks/Verify",
	"Disposals/Due", "Disposals/Appraise", "Openings/List"}

func (a *archive) request(name, method, path string) feature {
	mayGrow := oneItem
	if slices.Contains(wholeMethods, method) {
		mayGrow = everything
	}
	return feature{name, mayGrow, requestTimes, false, func(ctx context.Context) error {
		_, err := a.visitor.Ask(ctx, method, http.MethodGet, path)
		return err
	}}
}

// routes returns each operation of the JSON API that reads, about the large record if it takes one.
func (a *archive) routes() (all []feature) {
	ids := map[string]string{"Items": a.item(), "Submissions": a.submission}
	for _, r := range gateway.Routes() {
		method := access.Descriptor(access.Full(r.Method))
		if r.Verb != http.MethodGet || r.Path != r.Method || method == nil || method.IsStreamingServer() {
			continue
		}

		query, fields := url.Values{}, method.Input().Fields()
		if service, _, _ := strings.Cut(r.Method, "/"); ids[service] != "" && fields.ByName("id") != nil {
			query.Set("id", ids[service])
		} else if fields.ByName("number") != nil {
			query.Set("number", a.record)
		}
		all = append(all, a.request("API "+r.Method, r.Method, gateway.Prefix+r.Path+"?"+query.Encode()))
	}
	return all
}

// pages returns each page and form of the console.
func (a *archive) pages() (all []feature) {
	filled := strings.NewReplacer("items/{id}", "items/"+a.item(), "submissions/{id}", "submissions/"+a.submission, "{number}", a.record, "{$}", "")
	for _, p := range console.Pages() {
		if path, isRead := strings.CutPrefix(p.Pattern, "GET "); isRead {
			all = append(all, a.request("page "+strings.TrimSuffix(path, "{$}"), p.Method, "/console"+filled.Replace(path)))
		}
	}
	return append(all, a.request("page /items?text=水利", "ItemSearch/List", "/console/items?text="+url.QueryEscape("水利")))
}
