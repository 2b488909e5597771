package admin

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func reviewCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "review",
		Short: "what one officer has prepared and another decides on (双人复核)",
		Long: `A command that needs two people does nothing at first but name a review. Another officer reads what it will do, and approving
does it. Whoever prepared it may give the same command again, within a day, to see the result; giving it once more starts a new review. A command
that returns a secret or records is carried out only when it is given again. "account rights" says what needs whom.`,
	}
	cmd.AddCommand(reviewListCommand(a),
		reviewDecideCommand(a, "approve", "approve and carry out what somebody else has prepared", true),
		reviewDecideCommand(a, "refuse", "refuse a review, or take it or its approval back", false), reviewReferCommand(a))
	return cmd
}

type reviewView struct {
	ID         string   `json:"id"`
	Method     string   `json:"method"`
	Request    string   `json:"request"`
	State      string   `json:"state"`
	PreparedBy string   `json:"prepared_by"`
	Prepared   string   `json:"prepared"`
	Until      string   `json:"until"`
	Roles      []string `json:"roles"`
	DecidedBy  string   `json:"decided_by,omitempty"`
	Decided    string   `json:"decided,omitempty"`
	Reason     string   `json:"reason,omitempty"`

	Sentence      string `json:"sentence,omitempty"`
	SentenceZh    string `json:"sentence_zh,omitempty"`
	Collect       bool   `json:"collect,omitempty"`
	FailureReason string `json:"failure_reason,omitempty"`
	Failure       string `json:"failure,omitempty"`
	Code          string `json:"code,omitempty"`
	ReferredTo    string `json:"referred_to,omitempty"`

	ToConfirm []string `json:"to_confirm,omitempty"`
}

func showReviews(a *cli.App, all ...*nodepb.Review) error {
	views := []reviewView{}
	for _, r := range all {
		views = append(views, reviewView{
			r.GetId(), r.GetMethod(), r.GetRequest(), r.GetState(), r.GetPreparedBy(), term.Instant(r.GetPreparedAtMillis()),
			term.Instant(r.GetUntilMillis()), r.GetRoles(), r.GetDecidedBy(), term.Instant(r.GetDecidedAtMillis()), r.GetReason(),
			r.GetSentenceEn(), r.GetSentenceZh(), r.GetCollect(), r.GetFailureReason(), r.GetFailure(), r.GetCode(), r.GetReferredTo(), r.GetToConfirm(),
		})
	}
	return a.Print(map[string]any{"reviews": views}, func(w io.Writer) {
		if len(views) == 0 {
			fmt.Fprintln(w, "there is nothing to review")
		}
		for _, v := range views {
			fmt.Fprintf(w, "%s  %s  %s, prepared by %s at %s\n", v.ID, v.State, v.Method, v.PreparedBy, v.Prepared)
			for line := range strings.Lines(strings.TrimSpace(v.SentenceZh + "\n" + v.Sentence + "\n" + v.Request)) {
				fmt.Fprintf(w, "    %s\n", term.Safe(strings.TrimSpace(line)))
			}
			for _, statement := range v.ToConfirm {
				fmt.Fprintf(w, "  to approve, check this and give it with --confirm: %s\n", term.Safe(statement))
			}
			if v.ReferredTo != "" {
				fmt.Fprintf(w, "  referred to the stand-in %s\n", term.Safe(v.ReferredTo))
			}
			if v.DecidedBy != "" {
				fmt.Fprintf(w, "  decided by %s at %s %s\n", v.DecidedBy, v.Decided, term.Safe(v.Reason))
			} else {
				fmt.Fprintf(w, "  for the role %s, until %s\n", strings.Join(v.Roles, " or "), v.Until)
			}
			if v.Code != "" {
				fmt.Fprintf(w, "  code %s: give it to the colleague herself, never to %s\n", v.Code, v.PreparedBy)
			}
			switch {
			case v.Failure != "" && v.State == "approved":
				fmt.Fprintf(w, "  NOT carried out yet: %s (%s); approve it again, or have %s repeat the command\n", term.Safe(v.Failure), v.FailureReason, v.PreparedBy)
			case v.Failure != "":
				fmt.Fprintf(w, "  %s: %s (%s)\n", strings.ToUpper(v.State), term.Safe(v.Failure), v.FailureReason)
			case v.State == "approved":
				fmt.Fprintf(w, "  it is carried out when %s repeats the command, or collects it in the console\n", v.PreparedBy)
			}
		}
	})
}

func reviewListCommand(a *cli.App) *cobra.Command {
	var req nodepb.ListReviewsRequest
	cmd := &cobra.Command{Use: "list", Short: "show what you have prepared or may decide on; as auditor everything"}
	cmd.Flags().BoolVar(&req.All, "all", false, "also those that are over")
	lower := cli.LowerFlag(cmd)
	return a.WithClient(cli.AsSecurity, cmd, func(ctx context.Context, c *rpc.Client, _ []string) error {
		if *lower != "" {
			r, err := c.Duties.Reviews(ctx, &nodepb.DutyRequest{Centre: *lower})
			if err != nil {
				return err
			}
			return showReviews(a, r.GetReviews()...)
		}
		var all []*nodepb.Review
		for {
			r, err := c.Reviews.List(ctx, &req)
			if err != nil {
				return err
			}
			if all, req.After = append(all, r.GetReviews()...), r.GetNextAfter(); req.GetAfter() == "" {
				return showReviews(a, all...)
			}
		}
	})
}

func reviewDecideCommand(a *cli.App, verb, short string, approve bool) *cobra.Command {
	var reason string
	cmd := &cobra.Command{Use: verb + " ID", Short: short, Args: cobra.ExactArgs(1)}
	cmd.Flags().StringVar(&reason, "reason", "", "`WHY`")
	var confirmed []string
	if approve {
		cmd.Flags().StringArrayVar(&confirmed, "confirm", nil, "a `STATEMENT` that the review asks you to confirm; give each")
	}
	lower := cli.LowerFlag(cmd)
	return a.WithClient(cli.AsSecurity, cmd, func(ctx context.Context, c *rpc.Client, args []string) (err error) {
		var r *nodepb.Review
		if *lower != "" {
			r, err = c.Duties.Decide(ctx, &nodepb.DutyRequest{Centre: *lower, Id: args[0], Approve: approve, Reason: reason, Confirmed: confirmed})
		} else {
			r, err = c.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: args[0], Approve: approve, Reason: reason, Confirmed: confirmed})
		}
		if err != nil {
			return err
		}
		if err := showReviews(a, r); err != nil || !strings.EqualFold(r.GetState(), "failed") {
			return err
		}
		return term.Falsef("it is approved, but could not be done")
	})
}

func reviewReferCommand(a *cli.App) *cobra.Command {
	var req nodepb.ReferRequest
	cmd := &cobra.Command{Use: "refer ID", Short: "ask the stand-in at the superior centre to decide in a colleague's place", Args: cobra.ExactArgs(1)}
	cmd.Flags().StringVar(&req.Kind, "kind", "review", "`KIND` of what waits: review, appraisal, purge, cancellation, use, protection or removal")
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`WHY` no colleague decides (required)")
	return a.WithClient(cli.AsSecurity, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		req.Id = args[0]
		r, err := c.Appointments.Refer(ctx, &req)
		if err != nil {
			return err
		}
		return showReviews(a, r)
	})
}
