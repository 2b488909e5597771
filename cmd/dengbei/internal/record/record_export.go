package record

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

func recordExportCommand(a *cli.App) *cobra.Command {
	var s selection
	var out string
	transfer := &nodepb.ExportTransferRequest{}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "export -o FILE",
		Short: "write a list of records as CSV or XLSX, or the items of a transfer as a package",
		Long: `Write the records that the flags select, newest first, to FILE: .csv or .xlsx. The CSV is UTF-8 with a byte order mark, which Excel
needs for Chinese; in it, text that a spreadsheet would take for a formula begins with an apostrophe. The file appears when it is
complete; one that is there is replaced.

With --transfer, write the items that a transfer has brought into the archive's custody to a new FILE.zip, with the transfer form and each
record's certificate and events. A custodian does it, once a second officer has approved. Trade secrets are left out and named.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if transfer.GetId() != "" {
				if s != (selection{level: s.level}) {
					return term.Usagef("--transfer exports a whole transfer: leave out the flags that select records")
				}
				return exportTransfer(cmd.Context(), a, transfer, out)
			}
			q, err := s.request()
			if err != nil {
				return err
			}
			write := sheet.WriterOf(out)
			if write == nil {
				return term.Usage(message.New("usage.out_table"))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				v := struct {
					File    string `json:"file"`
					Records int    `json:"records"`
				}{File: out}
				rows, err := named(pagesOf(cmd.Context(), c.Records, q))
				if err != nil {
					return err
				}
				err = cli.StreamFileDurable(out, 0o644, true, func(w io.Writer) (err error) {
					v.Records, err = write(rows.table(), w)
					return err
				})
				if err != nil {
					return err
				}
				return a.Print(v, func(w io.Writer) { fmt.Fprintf(w, "%d records written to %s\n", v.Records, v.File) })
			})
		},
	})
	s.flags(cmd)
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write: .csv or .xlsx, with --transfer .zip (required)")
	cmd.Flags().StringVar(&transfer.Id, "transfer", "", "`ID` of a completed transfer to the archive")
	cmd.Flags().StringVar(&transfer.Layout, "layout", "dat93", "`LAYOUT` of a transfer's export: dat93 (移交信息包) or bag (BagIt)")
	return cmd
}

// recordPager gives the records of a list one after the other until row returns an error.
type recordPager func(row func(recordView) error) error

func pagesOf(ctx context.Context, c nodepb.RecordsClient, q *nodepb.ListRecordsRequest) recordPager {
	q.ForExport = true
	return func(row func(recordView) error) error {
		for q.Limit = 1000; ; {
			r, err := c.List(ctx, q)
			if err != nil {
				return fmt.Errorf("list records: %w", err)
			}
			for _, x := range r.GetRecords() {
				if err := row(recordOf(x)); err != nil {
					return err
				}
			}
			if q.BeforeSeq = r.GetNextBeforeSeq(); q.BeforeSeq == 0 {
				return nil
			}
		}
	}
}

// named puts the names of the states in the place of their codes, in both languages.
func named(all recordPager) (recordPager, error) {
	chinese, err := certificate.LoadTexts("zh-CN")
	if err != nil {
		return nil, err
	}
	english, err := certificate.LoadTexts("en")
	if err != nil {
		return nil, err
	}
	return func(row func(recordView) error) error {
		return all(func(r recordView) error {
			r.State = nameOr(chinese, "state", r.State, "life.none") + " " + nameOr(english, "state", r.State, "life.none")
			return row(r)
		})
	}, nil
}

// exportHeader and exportRow are the columns of an export.
func exportHeader() []any {
	return []any{"登记号 number", "登记时间 registered", "登记机关 authority", "登记单位 registrant", "题名 title", "保护等级 class",
		"文件数 files", "字节数 bytes", "异地副本 off-site copies", "状态 state", "移交批次 submission"}
}

func exportRow(r recordView) []any {
	at, err := time.Parse(time.RFC3339, r.Registered)
	if err == nil {
		r.Registered = at.Format(time.DateTime)
	}
	files, sizeBytes := any(r.Files.n), any(r.Bytes.n)
	if r.Files.undisclosed {
		files, sizeBytes = "未公开 not disclosed", "未公开 not disclosed"
	}
	return []any{cli.MarkNumber(r.Number, r.Provisional), r.Registered, r.Authority, r.Registrant, rpc.MarkTitle(r.Title, r.Differs), r.Class, files, sizeBytes, r.offsite(), r.State, r.Submission}
}

func (all recordPager) table() sheet.Table {
	return sheet.Table{Header: exportHeader(), Rows: func(row func([]any) error) error {
		return all(func(r recordView) error { return row(exportRow(r)) })
	}}
}
