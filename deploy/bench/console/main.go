// Command console measures how soon the pages of a real node come over TLS, with a million records in its registry.
//
//	go run ./deploy/bench/console [--quick] [--json] [--records N] [--submissions N] [--times N]
//
// The node is a city's. Some submissions are really handed in there, and copied to a holder. The other records are a county's below it: they are
// registered through Raft and stand in the catalogue, but have no files. The county's own node is off. The city's repository has an empty
// file that is named like a pack for every ten records, and an audit for every hundred. Its holder lags behind, and hangs.
package main

import (
	"context"
	"errors"
	"flag"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/startup"
	"dengbei/deploy/internal/visitor"
	"dengbei/node/console"
)

type flags struct {
	report.Flags
	records, submissions, times int
	dengbei, dir                string
}

func main() {
	var f flags
	f.Register(flag.CommandLine)
	flag.IntVar(&f.records, "records", 0, "how many `records`; by default 1,000,000, with --quick 50,000")
	flag.IntVar(&f.submissions, "submissions", 200, "how many `submissions` are really handed in")
	flag.IntVar(&f.times, "times", 40, "how many `times` each page is asked for")
	flag.StringVar(&f.dengbei, "dengbei", "", "the `program`; by default it is built")
	flag.StringVar(&f.dir, "dir", "", "`directory` for the data; by default a temporary one")
	process.Main("console", startup.InTempDir(&f, &f.dir, run), nil)
}

func run(ctx context.Context, f *flags, dir string) (err error) {
	if f.submissions < 1 || f.times < 1 || f.records < 0 {
		return errors.New("--records, --submissions and --times: want 1 at least")
	}
	startup.Default(&f.records, f.Quick, 1_000_000, 50_000)
	data, err := os.MkdirTemp(dir, "network-")
	if err != nil {
		return err
	}
	programs := network.Programs{Dengbei: f.dengbei}
	if f.dengbei == "" {
		if programs, err = network.Build(ctx, dir); err != nil {
			return err
		}
	}
	n, err := network.Open(ctx, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Timing: "wan", Voter: true, Holders: []string{"330200"}},
		{Code: "330200", Name: "宁波市", Timing: "wan", Bare: true},
		{Code: "330300", Name: "温州市", Timing: "wan", Voter: true, Bare: true},
		{Code: county, Name: "上城区", Timing: "wan", Bare: true},
	}, data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	c := &city{Network: n, home: n.Centres[0], ids: map[string]string{}, visitor: visitor.New(n, n.Centres[0])}
	if err := c.work(ctx, f.submissions); err != nil {
		return err
	}
	holder := n.Centres[1].PID()
	if err := syscall.Kill(holder, syscall.SIGSTOP); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, syscall.Kill(holder, syscall.SIGCONT)) }()
	if err := c.age(ctx, f.records); err != nil {
		return err
	}
	if err := c.fill(ctx, f.records); err != nil {
		return err
	}
	r := report.New("console")
	r.SetQuick(f.Quick)
	r.Note("%d records of a county, %d submissions of the city; of %d answers the 95th percentile", f.records, f.submissions, f.times)
	for _, p := range console.Pages() {
		if path, ok := strings.CutPrefix(strings.TrimSuffix(p.Pattern, "{$}"), "GET /"); ok && !strings.HasSuffix(path, "/view") && // ../items measures the viewer
			!strings.HasPrefix(path, "share/") && // only a centre that is being set up has one
			!(p.Form && strings.Contains(path, "/")) { // the form of a routine job
			if err := c.measure(ctx, r, p.Method, path, f.times); err != nil {
				return err
			}
		}
	}
	return r.Print(os.Stdout, f.JSON)
}

// city is the node that is measured.
type city struct {
	*network.Network
	home    *network.Centre
	ids     map[string]string // of something for each kind of page, by the first part of its path
	visitor *visitor.Visitor
}

func (c *city) measure(ctx context.Context, r *report.Report, method, path string, times int) error {
	queries := map[string][]string{
		"records": {"", "?text=婚姻", "?text=杭州+婚姻+合同", "?text=第777号", "?text=宁波+温州", "?text=婚姻&state=cancelled", "?text=婚姻&registrant=" + c.home.Registrant.ID,
			"?area=330000&state=certified&since=2020-01-01"},
		"restore/plan": {"?numbers=" + c.ids["records"]}, "audit": {"", "?text=nobody"}, "browsers": {"?unit=" + c.home.Registrant.ID},
	}[path]
	if queries == nil {
		queries = []string{""}
	}
	kind, _, _ := strings.Cut(path, "/")
	for _, query := range queries {
		took, address := make([]float64, times), regexp.MustCompile(`\{\w+\}`).ReplaceAllString(path, c.ids[kind])+query
		for i := range took {
			began := time.Now()
			if _, err := c.ask(ctx, method, http.MethodGet, address); errors.Is(err, visitor.ErrNoPage) && query == "" {
				r.Note("not measured: %v", err)
				return nil
			} else if err != nil {
				return err
			}
			took[i] = time.Since(began).Seconds() * 1000
		}
		slices.Sort(took)
		r.Add(report.Row{Name: "/" + path + query, Unit: "ms", Ours: took[(times*95+99)/100-1]})
	}
	return nil
}

// ask asks for a page as somebody who may call its method, and returns where that sends him.
func (c *city) ask(ctx context.Context, method, verb, page string) (string, error) {
	return c.visitor.Ask(ctx, method, verb, "/console/"+page)
}
