package registrant

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/durable"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	reader "dengbei/registry/inspection/delivery"
	"dengbei/registry/papers/annual"
)

func reportCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "report", Short: "annual reports of units on how they keep their archives (年度档案管理情况登记)"}
	cmd.AddCommand(reportFormCommand(a), reportSubmitCommand(a), reportListCommand(a, "list"), reportListCommand(a, "missing"), reportStatisticsCommand(a))
	return cmd
}

func yearFlag(cmd *cobra.Command, year *uint32) {
	cmd.Flags().Uint32Var(year, "year", 0, "`YEAR` that is reported on (required)")
}

func wantYear(year uint32) error {
	if year < 1949 || year > 9999 {
		return term.Usage(message.New("usage.year"))
	}
	return nil
}

func reportFormCommand(a *cli.App) *cobra.Command {
	var year uint32
	var out string
	cmd := &cobra.Command{
		Use:   "form --year YEAR [-o FILE]",
		Short: "make the form of an annual report, to fill in with a text editor",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := wantYear(year); err != nil {
				return err
			}
			v := struct {
				Form string `json:"form"`
				File string `json:"file,omitempty"`
			}{string(annual.Blank(int(year))), out}
			if out != "" {
				if err := cli.WriteFileDurable(out, []byte(v.Form), 0o644, false); err != nil {
					return err
				}
			}
			return a.Print(v, func(w io.Writer) {
				if out == "" {
					fmt.Fprint(w, v.Form)
					return
				}
				fmt.Fprintf(w, "%s is to be filled in; then: dengbei report submit --year %d %s\n", out, year, out)
			})
		},
	}
	yearFlag(cmd, &year)
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write; none that is there is replaced")
	return cmd
}

func reportSubmitCommand(a *cli.App) *cobra.Command {
	var o submission.Options
	var year uint32
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "submit --year YEAR FILE [ATTACHMENT…]",
		Short: "hand an annual report in",
		Long: `Hand in the form, which is checked here first, with any other files as attachments. A registrar of the authority accepts the report or
returns it; no policy does. Accepted, it is registered like a record: with a number, a certificate and copies, its content sealed. That the
unit has reported is open. A unit has one report for a year: a better one takes its place with --amends.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := wantYear(year); err != nil {
				return err
			}
			dir, err := os.MkdirTemp("", "dengbei-report-")
			if err != nil {
				return fmt.Errorf("put the report together: %w", err)
			}
			defer func() { err = errors.Join(err, durable.RemoveAll(dir)) }()
			if err := gatherReport(dir, int(year), args); err != nil {
				return err
			}
			o.Delivery.Folders, o.Delivery.Titles = []string{dir}, []string{fmt.Sprintf("%d年度档案管理情况登记", year)}
			o.Delivery.Class, o.Delivery.Report, o.Delivery.Form = upload.DefaultClass, int(year), reader.FormFolder
			return submission.Submit(cmd.Context(), a, o)
		},
	})
	yearFlag(cmd, &year)
	f := cmd.Flags()
	f.StringVar(&o.Delivery.Note, "note", "", "a note to the officer")
	f.StringVar(&o.Delivery.Statement, "statement", "", "`TEXT` on why files that seem classified are not (保密审查说明); without it they are not sent")
	f.StringVar(&o.Corrects, "corrects", "", "`ID` of the returned report (补正) that this one replaces")
	f.StringVar(&o.Delivery.Amends, "amends", "", "`NUMBER` of the registered report that this one takes the place of")
	f.StringVar(&o.Wait, "wait", "received", "stage to wait for: received, registered, published or offsite[=COPIES]")
	f.StringVar(&o.Receipt, "receipt", "", "`FILE` to write the receipt to")
	return cmd
}

// gatherReport checks the form and copies it with its attachments into dir.
func gatherReport(dir string, year int, files []string) error {
	text, err := os.ReadFile(files[0])
	if err != nil {
		return fmt.Errorf("form: %w", err)
	}
	form, err := annual.Parse(text)
	if err != nil {
		return term.Usagef("%s: %v", files[0], err)
	}
	if form.Year != year {
		return term.Usage(message.New("usage.report_year", "file", files[0], "year", fmt.Sprint(form.Year), "want", fmt.Sprint(year)))
	}
	if err := os.WriteFile(filepath.Join(dir, annual.FileName), text, 0o600); err != nil {
		return fmt.Errorf("form: %w", err)
	}
	for _, path := range files[1:] {
		if err := copyAttachment(filepath.Join(dir, "附件"), path); err != nil {
			return fmt.Errorf("attachment %s: %w", path, err)
		}
	}
	return nil
}

func copyAttachment(dir, path string) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer from.Close()
	if info, err := from.Stat(); err != nil || !info.Mode().IsRegular() {
		return errors.Join(err, term.Usage(message.New("usage.irregular_file", "file", path)))
	}
	to, err := os.OpenFile(filepath.Join(dir, filepath.Base(path)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600) // two of one name are not one
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}

// reportView is whether a unit has reported.
type reportView struct {
	Region     string   `json:"region"`
	Unit       unitView `json:"unit"`
	Number     string   `json:"number,omitempty"`
	Registered string   `json:"registered_at,omitempty"`
	Form       string   `json:"form,omitempty"`
}

// reports goes through the units that have to report.
func reports(ctx context.Context, c nodepb.RegistrantsClient, year uint32, area string, each func(reportView)) error {
	q := &nodepb.ReportsRequest{Year: year, Area: area}
	for first := true; first || q.After != ""; first = false {
		r, err := c.Reports(ctx, q)
		if err != nil {
			return fmt.Errorf("reports for %d: %w", year, err)
		}
		for _, u := range r.GetUnits() {
			each(reportView{u.GetRegion(), unitViewOf(u.GetUnit()), u.GetNumber(), term.Instant(u.GetRegisteredAtMillis()), u.GetForm()})
		}
		q.After = r.GetNextAfter()
	}
	return nil
}

// reportListCommand lists the units that have reported, or those that have not.
func reportListCommand(a *cli.App, which string) *cobra.Command {
	var year uint32
	var area, out string
	missing := which == "missing"
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   which + " --year YEAR",
		Short: map[bool]string{false: "list the annual reports of a year", true: "list the units in scope that have not reported for a year (催报名单)"}[missing],
		Long: `Of the units in the authority's scope at the end of the year, volunteers apart. With --area, of all authorities there. -o writes the list
as CSV, to send out: with the contacts that you may know.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := wantYear(year); err != nil {
				return err
			}
			if out != "" && !strings.EqualFold(filepath.Ext(out), ".csv") {
				return term.Usage(message.New("usage.out_csv"))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				v := struct {
					Year  uint32       `json:"year"`
					Of    int          `json:"units_in_scope"`
					Units []reportView `json:"units"`
				}{Year: year, Units: []reportView{}}
				err := reports(cmd.Context(), c.Registrants, year, area, func(r reportView) {
					if v.Of++; (r.Number == "") == missing {
						v.Units = append(v.Units, r)
					}
				})
				if err != nil {
					return err
				}
				if out != "" {
					if err := cli.StreamFileDurable(out, 0o600, true, func(w io.Writer) error { return writeReports(w, v.Units) }); err != nil {
						return err
					}
				}
				return a.Print(v, func(w io.Writer) {
					if out != "" {
						fmt.Fprintf(w, "%d of %d units written to %s\n", len(v.Units), v.Of, out)
						return
					}
					fmt.Fprintf(w, "REGION\tUNIT\tNAME\tFONDS\tNUMBER\tREGISTERED\tCONTACT\n")
					for _, r := range v.Units {
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Region, term.Safe(r.Unit.ID), term.Safe(r.Unit.called()), term.Safe(r.Unit.Fonds), r.Number, r.Registered, term.Safe(r.Unit.Contact))
					}
					fmt.Fprintf(w, "%d of %d units\n", len(v.Units), v.Of)
				})
			})
		},
	})
	yearFlag(cmd, &year)
	cmd.Flags().StringVar(&area, "area", "", "the division with this `CODE` and all below it (default: this centre)")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write: .csv")
	return cmd
}

func writeReports(w io.Writer, all []reportView) error {
	if _, err := io.WriteString(w, "\ufeff"); err != nil { // Excel needs it for Chinese
		return err
	}
	out := csv.NewWriter(w)
	out.UseCRLF = true // RFC 4180
	rows := [][]string{{"区划 region", "单位 unit", "名称 name", "全宗号 fonds", "登记号 number", "登记时间 registered", "联系方式 contact"}}
	for _, r := range all {
		row := []string{r.Region, r.Unit.ID, r.Unit.called(), r.Unit.Fonds, r.Number, r.Registered, r.Unit.Contact}
		for i := range row {
			row[i] = sheet.Cell(row[i])
		}
		rows = append(rows, row)
	}
	return out.WriteAll(rows)
}

// reportTotals is what one region has reported.
type reportTotals struct {
	Region       string  `json:"region"`
	Name         string  `json:"name"`
	Units        uint64  `json:"units_in_scope"`
	Reported     uint64  `json:"reported"`
	Percent      float64 `json:"percent"`
	Disclosed    uint64  `json:"forms_disclosed"` // of those reports; the rest of the row is about them
	DigitalRooms uint64  `json:"digital_rooms"`
	Volumes      uint64  `json:"volumes"`
	Items        uint64  `json:"items"`
	Electronic   uint64  `json:"electronic_items"`
	Gigabytes    string  `json:"gigabytes"`
}

func reportStatisticsCommand(a *cli.App) *cobra.Command {
	var year uint32
	var area string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "statistics --year YEAR",
		Short: "count the annual reports of a year by region, and add up what they say",
		Long: `Count, for each region, the units that have to report and those that did. What the reports say is added up as far as you and the node's
centre may know it: of your own centre's units and of those below it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := wantYear(year); err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				var t reportTally
				if err := reports(cmd.Context(), c.Registrants, year, area, t.add); err != nil {
					return err
				}
				divisions, _ := c.DivisionTable(cmd.Context()) // only for names
				v := struct {
					Year    uint32         `json:"year"`
					Regions []reportTotals `json:"regions"`
				}{year, t.rows(divisions)}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintln(w, "REGION\tNAME\tUNITS\tREPORTED\tPERCENT\tFORMS KNOWN\tDIGITAL ROOMS\tVOLUMES\tITEMS\tELECTRONIC\tGB")
					for _, r := range v.Regions {
						fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%.1f\t%d\t%d\t%d\t%d\t%d\t%s\n", r.Region, r.Name, r.Units, r.Reported, r.Percent, r.Disclosed, r.DigitalRooms, r.Volumes, r.Items, r.Electronic, r.Gigabytes)
					}
				})
			})
		},
	})
	yearFlag(cmd, &year)
	cmd.Flags().StringVar(&area, "area", "", "the division with this `CODE` and all below it (default: this centre)")
	return cmd
}

// reportTally counts reports by region, in the order in which the regions come.
type reportTally struct {
	regions []string
	units   map[string]uint64
	sums    map[string]*annual.Totals
	reports map[string]uint64
}

func (t *reportTally) add(r reportView) {
	if t.units == nil {
		t.units, t.reports, t.sums = map[string]uint64{}, map[string]uint64{}, map[string]*annual.Totals{}
	}
	if t.sums[r.Region] == nil {
		t.regions, t.sums[r.Region] = append(t.regions, r.Region), &annual.Totals{}
	}
	if t.units[r.Region]++; r.Number == "" {
		return
	}
	t.reports[r.Region]++
	if form, err := annual.Parse([]byte(r.Form)); err == nil { // what is not disclosed is empty
		t.sums[r.Region].Add(form)
	}
}

func (t *reportTally) rows(divisions *registry.DivisionTable) []reportTotals {
	out := []reportTotals{}
	for _, region := range t.regions {
		sum := t.sums[region]
		row := reportTotals{Region: region, Units: t.units[region], Reported: t.reports[region], Disclosed: sum.Reports, DigitalRooms: sum.DigitalRooms,
			Volumes: sum.Volumes, Items: sum.Items, Electronic: sum.Electronic, Gigabytes: strconv.FormatFloat(float64(sum.Megabytes)/1000, 'f', 3, 64)}
		row.Percent = 100 * float64(row.Reported) / float64(row.Units)
		row.Name = divisions.Name(region)
		out = append(out, row)
	}
	return out
}
