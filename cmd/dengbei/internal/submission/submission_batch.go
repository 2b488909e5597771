package submission

import (
	"context"
	"encoding/hex"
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
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
)

// batchView is the report on a batch.
type batchView struct {
	Batch       string `json:"batch"`
	Registrant  string `json:"registrant"`
	Complete    bool   `json:"complete"`   // every submission is registered
	Inspection  string `json:"inspection"` // the worst result
	Submissions []View `json:"submissions"`
	File        string `json:"file,omitempty"`
}

func submissionBatchCommand(a *cli.App) *cobra.Command {
	var registrant, out string
	var page certificate.Page
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "batch NAME [-o PAGE.html]",
		Short: "one report on all submissions of a batch (批次, 交接工作名称)",
		Long: `Report on all submissions that a registrant has handed in under one --batch name: what became of each, and the sums. "submission report"
tells what was inspected of one of them. -o writes the report as a page for a browser and for paper, with room for two seals.

Exit status 0: every submission is registered; 1: one is not, or there is none.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			texts, err := certificate.LoadTexts(page.Lang)
			if err != nil {
				return cli.LanguageUsage(err)
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				all, err := batchSubmissions(cmd.Context(), c, args[0], registrant)
				if err != nil {
					return fmt.Errorf("batch %s: %w", args[0], err)
				}
				b, err := batchOf(args[0], all)
				if err != nil {
					return err
				}
				v := batchView{Batch: b.Name, Registrant: b.Registrant, Complete: b.Complete(), Inspection: b.Inspection(), File: out}
				for _, s := range all {
					v.Submissions = append(v.Submissions, ViewOf(s))
				}
				if out != "" {
					if err := cli.WritePage(out, func(w io.Writer) error { return certificate.RenderBatchHTML(w, b, page) }); err != nil {
						return err
					}
				}
				err = a.Print(v, func(w io.Writer) {
					lead, columns, rows := b.Words(texts)
					fmt.Fprintln(w, term.Safe(lead))
					for _, row := range append([][]string{columns}, rows...) {
						fmt.Fprintln(w, term.Safe(strings.Join(row, " | ")))
					}
				})
				if !v.Complete {
					err = errors.Join(err, term.Falsef("batch %s is not registered as a whole", term.Safe(b.Name)))
				}
				return err
			})
		},
	})
	cmd.Flags().StringVar(&registrant, "registrant", "", "whose batch it is, if several have one of this name")
	cmd.Flags().StringVarP(&out, "output", "o", "", "`PAGE.html` to write")
	cmd.Flags().StringVar(&page.Lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	return cmd
}

// batchSubmissions returns the submissions of a batch: those that the centre has received, and those that only the registry knows since the
// centre was recovered.
func batchSubmissions(ctx context.Context, c *rpc.Client, batch, registrant string) ([]*nodepb.Submission, error) {
	var all []*nodepb.Submission
	known := map[string]bool{}
	for q := (&nodepb.ListSubmissionsRequest{Batch: batch, Registrant: registrant}); ; {
		r, err := c.Submissions.List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, s := range r.GetSubmissions() {
			known[s.GetId()] = true
			all = append(all, s)
		}
		if q.After = r.GetNextAfter(); q.After == "" {
			break
		}
	}
	for q := (&nodepb.ListRecordsRequest{Batch: batch, Registrant: registrant}); ; {
		r, err := c.Records.List(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, x := range r.GetRecords() {
			id := hex.EncodeToString(x.GetRecord().GetSubmission())
			if known[id] {
				continue
			}
			known[id] = true
			s, err := c.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
			if err != nil {
				return nil, err
			}
			all = append(all, s)
		}
		if q.BeforeSeq = r.GetNextBeforeSeq(); q.BeforeSeq == 0 {
			return all, nil
		}
	}
}

func batchOf(name string, all []*nodepb.Submission) (*certificate.Batch, error) {
	if len(all) == 0 {
		return nil, term.Falsef("no submission of a batch %s", term.Safe(name))
	}
	b := &certificate.Batch{Name: name, Registrant: all[0].GetRegistrant()}
	for _, s := range all {
		if s.GetRegistrant() != b.Registrant {
			return nil, term.Usage(message.New("usage.batch", "first", term.Safe(b.Registrant), "second", term.Safe(s.GetRegistrant()), "batch", term.Safe(name)))
		}
		b.Items = append(b.Items, certificate.BatchItem{
			ID: s.GetId(), Title: s.GetTitle(), State: strings.ToLower(s.GetState()), Inspection: s.GetInspection(), ReceivedAt: time.UnixMilli(s.GetReceivedAtMillis()),
			Records: s.GetRecords(), Files: s.GetFiles(), Bytes: s.GetSizeBytes(), Numbers: s.GetNumbers(), Reasons: s.GetReasons(),
		})
	}
	return b, nil
}
