package record

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	reader "dengbei/registry/inspection/delivery"
)

// selection is which records a list, an export or a count is about.
type selection struct {
	area, authority, registrant, class, text, state string
	caseID, batch, form, fileFormat                 string
	since, until                                    string // days
	level                                           string
}

func (s *selection) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.area, "area", "", "only records of the division with this `CODE` and of all below it; a replaced code stands for its successor")
	f.StringVar(&s.authority, "authority", "", "only records of the authority with this very `CODE`")
	f.StringVar(&s.registrant, "registrant", "", "only this registrant's")
	f.StringVar(&s.class, "class", "", "only this protection `CLASS`")
	f.StringVar(&s.caseID, "case", "", "only records from the case (办件) with this `ID`, as far as they name this centre; see \"record case\"")
	f.StringVar(&s.batch, "batch", "", "only records of the batch with this `NAME`")
	f.StringVar(&s.form, "form", "", "only records handed in as this `FORM`: "+strings.Join(reader.Forms(), ", "))
	f.StringVar(&s.fileFormat, "file-format", "", "only records with a file of the format with this `PUID`; see \"record formats\"")
	f.StringVar(&s.text, "text", "", "only titles with this `TEXT`: words, each any part of a title, also a single character")
	f.StringVar(&s.state, "state", "", "only records in this `STATE`: registered (not under a published checkpoint yet), certified, superseded, cancelled or destroyed")
	f.StringVar(&s.since, "since", "", "registered on this `DAY` or later")
	f.StringVar(&s.until, "until", "", "registered on this `DAY` or earlier")
	cli.AddLevelFlag(cmd, &s.level)
}

func (s *selection) request() (*nodepb.ListRecordsRequest, error) {
	q := &nodepb.ListRecordsRequest{Area: s.area, Authority: s.authority, Registrant: s.registrant, Class: s.class, Text: s.text, State: s.state, Case: s.caseID, Batch: s.batch, Form: s.form, FileFormat: s.fileFormat}
	var err error
	if q.Level, err = cli.ReadLevel(s.level); err != nil {
		return nil, err
	}
	if q.SinceMillis, err = cli.DayMillis("--since", s.since); err != nil {
		return nil, err
	}
	if q.UntilMillis, err = cli.EndMillis("--until", s.until); err != nil {
		return nil, err
	}
	return q, nil
}

func recordListCommand(a *cli.App) *cobra.Command {
	var s selection
	var limit uint32
	var before uint64
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "list",
		Short: "list registered records",
		Long: `List registered records, newest first, a page at a time. Each page but the last says how to go on; records that are registered
meanwhile change nothing in what follows.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q, err := s.request()
			if err != nil {
				return err
			}
			q.Limit, q.BeforeSeq = limit, before
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				r, err := c.Records.List(cmd.Context(), q)
				if err != nil {
					return fmt.Errorf("list records: %w", err)
				}
				v := struct {
					Watermark uint64       `json:"watermark"`
					Records   []recordView `json:"records"`
					Next      uint64       `json:"next_before,omitempty"`
				}{r.GetWatermark(), []recordView{}, r.GetNextBeforeSeq()}
				for _, x := range r.GetRecords() {
					v.Records = append(v.Records, recordOf(x))
				}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintln(w, "NUMBER\tSTATE\tREGISTERED\tREGISTRANT\tFILES\tBYTES\tOFF-SITE\tTITLE")
					for _, x := range v.Records {
						fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n", cli.MarkNumber(x.Number, x.Provisional), x.State, x.Registered, term.Safe(x.Registrant), x.Files, x.Bytes, x.offsite(), term.Safe(rpc.MarkTitle(x.Title, x.Differs)))
					}
					if v.Next != 0 {
						fmt.Fprintf(w, "there may be more: --before %d\n", v.Next)
					}
				})
			})
		},
	})
	s.flags(cmd)
	cmd.Flags().Uint32Var(&limit, "limit", 0, "at most so many (0 = 100; at most 1000)")
	cmd.Flags().Uint64Var(&before, "before", 0, "only positions in the log before this one: continues a list")
	return cmd
}
