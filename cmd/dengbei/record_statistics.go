package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// target is a coverage that an authority has to reach by a day.
type target struct {
	Name    string      `json:"name"`
	Area    json.Number `json:"area"`
	By      string      `json:"by"`
	Percent float64     `json:"percent"`
	Units   uint64      `json:"units"` // in scope; 0 = the registrants of the area

	until int64 // the end of the day By, in milliseconds since 1970
}

const targetsExample = `targets:
  - name: 进馆单位登记备份
    area: 330100
    by: 2027-12-31
    percent: 30
    units: 1240
`

// maxTargetsBytes bounds a file of targets.
const maxTargetsBytes = 1 << 20

func readTargets(path string) ([]target, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read targets: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxTargetsBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read targets: %w", err)
	}
	if len(text) > maxTargetsBytes {
		return nil, term.Usagef("targets %s: longer than %d bytes", path, maxTargetsBytes)
	}
	all, err := parseTargets(text)
	if err != nil {
		return nil, term.Usagef("targets %s: %v", path, err)
	}
	return all, nil
}

func parseTargets(text []byte) ([]target, error) {
	var raw map[string]any
	if err := yaml.Unmarshal(text, &raw); err != nil {
		return nil, err
	}
	plain, err := json.Marshal(raw)
	if err != nil {
		return nil, err
	}
	var file struct {
		Targets []target `json:"targets"`
	}
	dec := json.NewDecoder(bytes.NewReader(plain))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&file); err != nil {
		return nil, err
	}
	if len(file.Targets) == 0 {
		return nil, fmt.Errorf("names no targets")
	}
	for i := range file.Targets {
		t := &file.Targets[i]
		t.By, _, _ = strings.Cut(t.By, "T") // a day without quotes is an instant to YAML
		if t.until, err = dayMillis("by", t.By); err != nil {
			return nil, fmt.Errorf("target %q: %w", t.Name, err)
		}
		if t.Name == "" || t.Area == "" || t.By == "" || t.Percent <= 0 || t.Percent > 100 {
			return nil, fmt.Errorf("target %d: want name, area, by, and a percent from 0 to 100", i+1)
		}
		t.until += (24 * time.Hour).Milliseconds()
	}
	return file.Targets, nil
}

type tallyView struct {
	Code    string `json:"code"`
	Name    string `json:"name"`
	Year    uint32 `json:"year"`
	Class   string `json:"class"`
	Records uint64 `json:"records"`
	Files   total  `json:"files"`
	Bytes   total  `json:"bytes"`
	Ended   uint64 `json:"ended"` // cancelled or superseded
}

type coverageView struct {
	Name    string  `json:"name"`
	Area    string  `json:"area"`
	By      string  `json:"by"`
	Units   uint64  `json:"units_registered"`
	InScope uint64  `json:"units_in_scope"`
	Percent float64 `json:"percent"`
	Target  float64 `json:"target_percent"`
	State   string  `json:"state"` // reached, open or missed
}

// coverageOf compares what was reached with a target.
func coverageOf(t target, c *nodepb.Coverage, now time.Time) coverageView {
	v := coverageView{Name: t.Name, Area: t.Area.String(), By: t.By, Units: c.GetUnits(), InScope: t.Units, Target: t.Percent, State: "open"}
	if v.InScope == 0 {
		v.InScope = c.GetEnrolled()
	}
	if v.InScope > 0 {
		v.Percent = 100 * float64(v.Units) / float64(v.InScope)
	}
	switch {
	case v.Percent >= t.Percent:
		v.State = "reached"
	case now.UnixMilli() >= t.until:
		v.State = "missed"
	}
	return v
}

func (a *app) recordStatisticsCommand() *cobra.Command {
	var q nodepb.StatisticsRequest
	var level, file string
	cmd := a.targeted(&cobra.Command{
		Use:   "statistics",
		Short: "count what was registered, by region, year and class, and compare it with targets",
		Long: `Count what was registered, by region, year and class. ENDED are those of them that were cancelled or superseded since.
Files and bytes stand only where you and the node's centre may know them of every record that is counted: of your own centre's
records and of those below it.

With --targets FILE also how many of the units in scope had a record registered by the day of each target. Without units, the
registrants of the area are in scope. The file is YAML:

` + targetsExample,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if q.Level, err = readLevel(level); err != nil {
				return err
			}
			var targets []target
			if file != "" {
				if targets, err = readTargets(file); err != nil {
					return err
				}
			}
			for _, t := range targets {
				q.Coverage = append(q.Coverage, &nodepb.CoverageQuestion{Area: t.Area.String(), UntilMillis: t.until})
			}
			return a.withNode(cmd.Context(), asRegistrar, func(c *rpc.Client) error {
				r, err := c.Records.Statistics(cmd.Context(), &q)
				if err != nil {
					return fmt.Errorf("statistics: %w", err)
				}
				if len(r.GetCoverage()) != len(targets) {
					return fmt.Errorf("statistics: %d answers about %d targets", len(r.GetCoverage()), len(targets))
				}
				v := statisticsView{Watermark: r.GetWatermark(), Tallies: []tallyView{}, Coverage: []coverageView{}}
				for _, t := range r.GetTallies() {
					v.Tallies = append(v.Tallies, tallyView{t.GetCode(), t.GetName(), t.GetYear(), t.GetClass(), t.GetRecords(),
						total{t.GetFiles(), t.GetUndisclosed()}, total{t.GetSizeBytes(), t.GetUndisclosed()}, t.GetEnded()})
				}
				for i, t := range targets {
					v.Coverage = append(v.Coverage, coverageOf(t, r.GetCoverage()[i], time.Now()))
				}
				return a.Print(v, v.text)
			})
		},
	})
	f := cmd.Flags()
	f.StringVar(&q.Area, "area", "", "only the division with this `CODE` and all below it")
	f.StringVar(&q.Per, "per", "", "`LEVEL` that a row is about: province, city or county (default)")
	f.StringVar(&file, "targets", "", "`FILE` with the coverage to reach")
	levelFlag(cmd, &level)
	return cmd
}

type statisticsView struct {
	Watermark uint64         `json:"watermark"` // of the log, up to which this is true
	Tallies   []tallyView    `json:"tallies"`
	Coverage  []coverageView `json:"coverage"`
}

func (v statisticsView) text(w io.Writer) {
	fmt.Fprintln(w, "REGION\tNAME\tYEAR\tCLASS\tRECORDS\tENDED\tFILES\tBYTES")
	for _, t := range v.Tallies {
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%d\t%d\t%s\t%s\n", t.Code, t.Name, t.Year, term.Safe(t.Class), t.Records, t.Ended, t.Files, t.Bytes)
	}
	if len(v.Coverage) == 0 {
		return
	}
	fmt.Fprintln(w, "TARGET\tAREA\tBY\tUNITS\tIN SCOPE\tREACHED\tWANTED")
	for _, c := range v.Coverage {
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%d\t%.1f %% %s\t%.1f %%\n", term.Safe(c.Name), c.Area, c.By, c.Units, c.InScope, c.Percent, c.State, c.Target)
	}
}
