package submission

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/upload"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

func submissionCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "submission", Short: "what was handed in at a centre"}
	cmd.AddCommand(submissionListCommand(a), submissionShowCommand(a), submissionReportCommand(a), submissionFormCommand(a), submissionConfirmCommand(a), submissionBatchCommand(a))
	cmd.AddCommand(compareCommand(a))
	return cmd
}

type View struct {
	ID         string   `json:"id"`
	Registrant string   `json:"registrant"`
	Centre     string   `json:"centre"`
	State      string   `json:"state"`
	Title      string   `json:"title,omitempty"`
	Records    uint64   `json:"records"`
	Files      uint64   `json:"files"`
	Bytes      uint64   `json:"bytes"`
	Received   string   `json:"received_at"`
	Inspection string   `json:"inspection,omitempty"`
	DecidedBy  string   `json:"decided_by,omitempty"`
	Reasons    []string `json:"reasons,omitempty"`
	Numbers    []string `json:"numbers"`
	Corrects   string   `json:"corrects,omitempty"`
	Repository string   `json:"repository,omitempty"`
	Snapshot   string   `json:"snapshot,omitempty"`
	Paths      []string `json:"paths,omitempty"` // not in lists
	Published  bool     `json:"published"`
	Copies     uint32   `json:"offsite_copies"`
	MayGo      bool     `json:"originals_may_go"`
	LastError  string   `json:"last_error,omitempty"`
	Batch      string   `json:"batch,omitempty"`
	Scope      string   `json:"scope,omitempty"` // of the unit; in lists only

	Lacking *lackingView `json:"lacking,omitempty"` // of an announced one

	ReceiptNumber string   `json:"receipt_number,omitempty"`
	OpenChecks    []string `json:"open_checks,omitempty"`
	OpenQuestions uint32   `json:"open_questions,omitempty"`

	EarlierReasons []string `json:"earlier_reasons,omitempty"` // why it was turned down before it was sent again unchanged

	Provisional  bool `json:"provisional,omitempty"`   // no second centre has the numbers yet
	AwaitsShares bool `json:"awaits_shares,omitempty"` // nobody could decrypt the copies yet
}

// lackingView is what an announced submission lacks.
type lackingView struct {
	Files uint64        `json:"files"`
	Bytes uint64        `json:"bytes"`
	Until string        `json:"until"` // when it is returned if nothing comes
	First []lackingFile `json:"first,omitempty"`
}

type lackingFile struct {
	Record uint32 `json:"record"`
	Path   string `json:"path"`
	Bytes  uint64 `json:"bytes"`
	Here   uint64 `json:"bytes_here"`
	SHA256 string `json:"sha256"`
}

func lackingOf(o *nodepb.Outstanding) *lackingView {
	if o == nil {
		return nil
	}
	v := &lackingView{Files: o.GetFiles(), Bytes: o.GetSizeBytes(), Until: term.Instant(o.GetUntilMillis())}
	for _, f := range o.GetFirst() {
		v.First = append(v.First, lackingFile{f.GetRecord(), f.GetPath(), f.GetSizeBytes(), f.GetOffset(), hex.EncodeToString(f.GetSha256())})
	}
	return v
}

// lackingLines is how many files are named to people; JSON has more.
const lackingLines = 20

func (v *lackingView) text(w io.Writer) {
	fmt.Fprintf(w, "lacking (待收)\t%d files, %s; returned if nothing comes until %s\n", v.Files, term.ByteCount(v.Bytes), v.Until)
	for i, f := range v.First {
		if i == lackingLines {
			fmt.Fprintf(w, "\tand %d more\n", v.Files-lackingLines)
			break
		}
		fmt.Fprintf(w, "\trecord %d: %s, %s\n", f.Record, term.Safe(f.Path), term.ByteCount(f.Bytes))
	}
}

// ViewOf converts a submission for printing.
func ViewOf(s *nodepb.Submission) View {
	return View{
		ID: s.GetId(), Registrant: s.GetRegistrant(), Centre: s.GetCentre(), State: strings.ToLower(s.GetState()), Title: s.GetTitle(),
		Records: s.GetRecords(), Files: s.GetFiles(), Bytes: s.GetSizeBytes(), Received: term.Instant(s.GetReceivedAtMillis()),
		Inspection: s.GetInspection(), DecidedBy: s.GetDecidedBy(), Reasons: s.GetReasons(), Numbers: term.OrEmpty(s.GetNumbers()),
		Corrects: s.GetCorrects(), Repository: s.GetRepository(), Snapshot: s.GetSnapshot(), Paths: s.GetPaths(),
		Published: s.GetPublished(), Copies: s.GetOffsiteCopies(), LastError: s.GetLastError(), Scope: s.GetScope(), Batch: s.GetBatch(),
		Lacking: lackingOf(s.GetOutstanding()), ReceiptNumber: s.GetReceiptNumber(), OpenChecks: s.GetOpenChecks(),
		OpenQuestions: s.GetOpenQuestions(), Provisional: s.GetProvisional(), MayGo: s.GetOriginalsMayGo(), AwaitsShares: s.GetAwaitsShares(),
		EarlierReasons: s.GetEarlierReasons(),
	}
}

func (v View) text(w io.Writer) {
	fmt.Fprintf(w, "state\t%s\n", v.State)
	if v.Lacking != nil {
		v.Lacking.text(w)
	}
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", name, term.Safe(value))
		}
	}
	line("title", v.Title)
	line("inspection", v.Inspection)
	if v.OpenQuestions > 0 {
		line("open secrecy questions", fmt.Sprint(v.OpenQuestions))
	}
	line("decided by", v.DecidedBy)
	line("checks open at acceptance", strings.Join(v.OpenChecks, " "))
	line("receipt number (回执号)", v.ReceiptNumber)
	line("reasons", strings.Join(v.Reasons, "; "))
	line("sent again unchanged after", strings.Join(v.EarlierReasons, "; "))
	line("numbers (登记号)", strings.Join(v.Numbers, " "))
	if v.Provisional {
		line("provisional (暂定)", "no second centre has these numbers yet, so they may change; wait for the certificate")
	}
	line("corrects", v.Corrects)
	line("batch", v.Batch)
	if v.Snapshot != "" {
		fmt.Fprintf(w, "backup\trepository %s, snapshot %s, %d off-site copies\n", v.Repository, v.Snapshot, v.Copies)
	}
	line("originals (原件)", v.originals())
	line("last error", v.LastError)
}

// originals says whether the unit still needs its own files.
func (v View) originals() string {
	switch {
	case v.MayGo:
		return "may go (可以删除): another centre has a verified copy"
	case v.AwaitsShares:
		return "keep them (请勿删除): nobody could decrypt the copy until the centre's officers hold the shares of its keys (密钥份额)"
	case v.State == "returned", v.State == "refused":
		return "keep them (请勿删除): this is not registered"
	}
	return "keep them (请勿删除) until another centre has a copy: `dengbei submission show` tells, and submit --wait offsite waits for it"
}

func submissionListCommand(a *cli.App) *cobra.Command {
	var q nodepb.ListSubmissionsRequest
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "list",
		Short: "list submissions",
		Long: `List submissions, oldest first. With a --state in which they wait they stand in the order of the work instead, as in every queue of the
node: livelihood units, government units, major projects, volunteers, each a day before the next. So what has waited long comes before
what came later, whatever it is.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		return listSubmissions(ctx, a, c.Submissions, &q)
	})
	cmd.Flags().StringVar(&q.State, "state", "", "only `STATE`: announced, received, inspected, accepted, returned, refused, snapshotted, registered")
	cmd.Flags().StringVar(&q.Registrant, "registrant", "", "only this registrant's")
	cmd.Flags().StringVar(&q.Batch, "batch", "", "only those of the batch with this `NAME`")
	return cmd
}

// listSubmissions prints what q selects, a page at a time; as JSON all of it at once.
func listSubmissions(ctx context.Context, a *cli.App, c nodepb.SubmissionsClient, q *nodepb.ListSubmissionsRequest) error {
	v := struct {
		Submissions []View `json:"submissions"`
	}{[]View{}}
	for first := true; first || q.After != ""; first = false {
		r, err := c.List(ctx, q)
		if err != nil {
			return fmt.Errorf("list submissions: %w", err)
		}
		q.After = r.GetNextAfter()
		for _, s := range r.GetSubmissions() {
			v.Submissions = append(v.Submissions, ViewOf(s))
		}
		if a.JSON {
			continue
		}
		err = a.Print(v, func(w io.Writer) {
			if first {
				fmt.Fprintln(w, "SUBMISSION\tSTATE\tREGISTRANT\tSCOPE\tFILES\tBYTES\tRECEIVED\tNUMBERS\tTITLE")
			}
			for _, s := range v.Submissions {
				fmt.Fprintf(w, "%.16s…\t%s\t%s\t%s\t%d\t%d\t%s\t%s\t%s\n", s.ID, s.State, term.Safe(s.Registrant), term.Safe(s.Scope), s.Files, s.Bytes, s.Received, cli.MarkNumber(strings.Join(s.Numbers, " "), s.Provisional), term.Safe(s.Title))
			}
		})
		if err != nil {
			return err
		}
		v.Submissions = v.Submissions[:0]
	}
	if !a.JSON {
		return nil
	}
	return a.Print(v, nil)
}

// shortestID is how many digits of an ID are enough if no other submission begins with them.
const shortestID = 8

// ResolveID returns the ID of the submission that is meant by its first digits, as lists show them.
func ResolveID(ctx context.Context, c nodepb.SubmissionsClient, given string) (string, error) {
	id := strings.ToLower(strings.TrimSuffix(given, "…"))
	if _, err := upload.ParseID(id); err == nil {
		return id, nil
	}
	if prefix, ok := intake.ReceiptPrefix(id); ok && strings.Contains(id, "-") {
		id = prefix
	}
	if len(id) < shortestID || strings.Trim(id, "0123456789abcdef") != "" {
		return "", term.Usage(message.New("usage.submission_id", "value", fmt.Sprintf("%q", given), "n", fmt.Sprint(shortestID)))
	}
	r, err := c.List(ctx, &nodepb.ListSubmissionsRequest{IdPrefix: id})
	if err != nil {
		return "", fmt.Errorf("submission %s…: %w", id, err)
	}
	switch n := len(r.GetSubmissions()); n {
	case 0:
		return "", term.Falsef("no submission at this centre begins with %s", id)
	case 1:
		return r.GetSubmissions()[0].GetId(), nil
	default:
		return "", term.Falsef("%d submissions at this centre begin with %s: give more digits of the one that you mean", n, id)
	}
}

func submissionShowCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "show ID",
		Short: "show one submission",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		id, err := ResolveID(ctx, c.Submissions, args[0])
		if err != nil {
			return err
		}
		s, err := c.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
		if err != nil {
			return fmt.Errorf("show submission %s: %w", args[0], err)
		}
		v := ViewOf(s)
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintf(w, "submission\t%s\nregistrant\t%s\nreceived\t%s at %s: %d records, %d files, %s\n", v.ID, term.Safe(v.Registrant), v.Received, v.Centre, v.Records, v.Files, term.ByteCount(v.Bytes))
			v.text(w)
		})
	})
}

// isTurnedDown reports whether a submission will not be registered as it is.
func isTurnedDown(s *nodepb.Submission) bool {
	state := strings.ToLower(s.GetState())
	return state == "returned" || state == "refused"
}
