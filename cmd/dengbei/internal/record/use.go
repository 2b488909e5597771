package record

import (
	"cmp"
	"context"
	"crypto"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry/intake"
)

func useCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "use", Short: "requests to have records restored (利用申请), and what was restored"}
	cmd.AddCommand(useRequestCommand(a), useApproveCommand(a), useRefuseCommand(a), useListCommand(a), useShowCommand(a), useRestoresCommand(a))
	return cmd
}

// useView is a request for use and what came of it.
type useView struct {
	ID        string            `json:"id"`
	State     string            `json:"state"` // open, approved, refused, withdrawn, expired, used-up or suspended
	By        string            `json:"by"`
	What      string            `json:"what"`
	Recipient string            `json:"recipient,omitempty"`
	Purpose   string            `json:"purpose,omitempty"`
	Basis     string            `json:"basis,omitempty"` // absent: the unit has signed it
	Requested string            `json:"requested_at"`
	Decided   string            `json:"decided_at,omitempty"`
	DecidedBy string            `json:"decided_by,omitempty"`
	Reason    string            `json:"reason,omitempty"`
	Until     string            `json:"until,omitempty"`
	Most      uint32            `json:"most_restores,omitempty"`
	Begun     uint32            `json:"begun"` // restores so far
	Restores  []restoredUseView `json:"restores,omitempty"`
	Approvers []string          `json:"approvers,omitempty"`
	Opened    bool              `json:"opened,omitempty"`  // its items are, so nobody approved it
	Pending   bool              `json:"pending,omitempty"` // it was served without a quorum, and the registry does not have it yet

	Items          []askedItemView `json:"items,omitempty"`
	Restricted     []string        `json:"restricted_numbers,omitempty"` // records in which it covers a restricted item, or one that cannot be read
	MoreRestricted bool            `json:"more_restricted,omitempty"`    // it covers further records or items, whose labels and warnings are not given
	Unsearched     []string        `json:"unsearched,omitempty"`         // imported items or records with pages that were not searched for secrecy marks
	Unread         []string        `json:"unread,omitempty"`             // items or records with unread pages, which the reader gets only after a release
	Unchecked      []string        `json:"unchecked_items,omitempty"`
	ScanEnded      []string        `json:"scan_ended_items,omitempty"`
	Ended          []string        `json:"ended,omitempty"` // items and records that are no longer in force
}

// askedItemView is what the approver of a request has to know of an item.
type askedItemView struct {
	ID    string `json:"id"`
	Title string `json:"title"`
	Label string `json:"label,omitempty"` // 商业秘密, 内部 or 控制
}

func askedItemOf(x *nodepb.Item) askedItemView {
	v := askedItemView{ID: x.GetId(), Title: x.GetTitle()}
	switch {
	case x.GetTradeSecret():
		v.Label = "商业秘密"
	case x.GetRestricted():
		v.Label = "内部"
	case x.GetOpening() == intake.OpeningControlled:
		v.Label = "控制"
	}
	return v
}

// restoredUseView is what is registered of one restore.
type restoredUseView struct {
	ID      string   `json:"id"`
	Use     string   `json:"use,omitempty"` // absent: an operator did without a request
	Drill   bool     `json:"drill,omitempty"`
	By      string   `json:"by"`
	What    string   `json:"what"`
	Began   string   `json:"began_at"`
	Ended   string   `json:"ended_at,omitempty"` // absent: nobody has confirmed it
	Outcome string   `json:"outcome,omitempty"`
	List    string   `json:"list,omitempty"`
	Numbers []string `json:"numbers"`
}

func restoredUseOf(r *nodepb.Restored) restoredUseView {
	return restoredUseView{r.GetId(), r.GetUse(), r.GetDrill(), r.GetBy(), r.GetWhat(), term.Instant(r.GetBeganAtMillis()),
		term.Instant(r.GetEndedAtMillis()), r.GetOutcome(), r.GetList(), term.OrEmpty(r.GetNumbers())}
}

func (v restoredUseView) line(w io.Writer) {
	outcome := v.Outcome
	if outcome == "" {
		outcome = "not confirmed"
	}
	fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", v.ID, v.Began, term.Safe(v.By), term.Safe(outcome), term.Safe(v.What))
}

func useOf(u *nodepb.Use) useView {
	q := u.GetRequest()
	v := useView{
		ID: u.GetId(), State: u.GetState(), By: u.GetBy(), What: use.Words(q.GetSelection()), Recipient: q.GetRecipient(), Purpose: q.GetPurpose(),
		Basis:     q.GetBasis(),
		Requested: term.Instant(u.GetRequestedAtMillis()), Decided: term.Instant(u.GetDecidedAtMillis()), DecidedBy: u.GetDecidedBy(),
		Reason: u.GetReason(),
		Until:  term.Instant(u.GetUntilMillis()), Most: u.GetMostRestores(), Begun: u.GetBegun(), Approvers: u.GetApprovers(), Opened: u.GetOpened(),
		Pending: u.GetPending(), Restricted: u.GetRestrictedNumbers(), MoreRestricted: u.GetMoreRestricted(),
		Unsearched: u.GetUnsearched(), Unchecked: u.GetUncheckedItems(), ScanEnded: u.GetScanEndedItems(), Ended: u.GetEnded(),
		Unread: u.GetUnread(),
	}
	for _, x := range u.GetItems() {
		v.Items = append(v.Items, askedItemOf(x))
	}
	for _, r := range u.GetRestores() {
		v.Restores = append(v.Restores, restoredUseOf(r))
	}
	return v
}

func (v useView) text(w io.Writer) {
	fmt.Fprintf(w, "request\t%s is %s\nby\t%s on %s\nfor\t%s\n", v.ID, v.State, term.Safe(v.By), v.Requested, term.Safe(v.What))
	for _, x := range [][2]string{{"recipient", v.Recipient}, {"purpose", v.Purpose}, {"basis", v.Basis}} {
		if x[1] != "" {
			fmt.Fprintf(w, "%s\t%s\n", x[0], term.Safe(x[1]))
		}
	}
	for _, x := range v.Items {
		fmt.Fprintf(w, "item\t%s\n", strings.TrimSpace(x.ID+" "+x.Label)+" "+term.Safe(x.Title))
	}
	if len(v.Restricted) > 0 {
		fmt.Fprintf(w, "restricted\titems that are 内部, or whose label cannot be read now, in %s\n", term.Safe(strings.Join(v.Restricted, " ")))
	}
	if v.MoreRestricted {
		fmt.Fprintln(w, "restricted\tit covers more than could be looked at or listed, which may have items that are 内部, or pages that need a look")
	}
	if len(v.Unread) > 0 {
		fmt.Fprintf(w, "look at\tunread pages, which the reader gets only after: dengbei use approve %s --release %s\n", v.ID,
			term.Safe(strings.Join(v.Unread, ",")))
	}
	if len(v.Unsearched) > 0 {
		fmt.Fprintf(w, "look at\tpages that were not searched for secrecy marks, in %s\n", term.Safe(strings.Join(v.Unsearched, " ")))
	}
	if len(v.Unchecked) > 0 {
		fmt.Fprintf(w, "look at\tpages that may be a neighbour's, in %s\n", term.Safe(strings.Join(v.Unchecked, " ")))
	}
	if len(v.ScanEnded) > 0 {
		fmt.Fprintf(w, "look at\tfiles that a cancelled or purged scan may have replaced, in %s\n", term.Safe(strings.Join(v.ScanEnded, " ")))
	}
	if len(v.Ended) > 0 {
		fmt.Fprintf(w, "not in force\tcancelled, superseded or destroyed: %s\n", term.Safe(strings.Join(v.Ended, " ")))
	}
	switch {
	case v.State == "open":
		fmt.Fprintf(w, "waits for\t%s\n", term.Safe(cmp.Or(strings.Join(v.Approvers, " or "), "nobody: no account can approve it")))
	case v.Opened:
		fmt.Fprintln(w, "decided\tby no officer: the items are opened (开放)")
	case v.Decided != "":
		fmt.Fprintf(w, "decided\t%s on %s %s\n", term.Safe(v.DecidedBy), v.Decided, term.Safe(v.Reason))
	}
	if v.Pending {
		fmt.Fprintln(w, "registry\tgets it when there is a quorum")
	}
	if v.Until != "" {
		fmt.Fprintf(w, "good until\t%s, %d of %d restores have begun\n", v.Until, v.Begun, v.Most)
	}
	for _, r := range v.Restores {
		r.line(w)
	}
}

func showUse(a *cli.App, u *nodepb.Use) error {
	v := useOf(u)
	return a.Print(v, v.text)
}

func useRequestCommand(a *cli.App) *cobra.Command {
	var s selectionFlags
	var day seriesDay
	r := &nodepb.UseRequest{}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "request [NUMBER… | ITEM…] --purpose TEXT",
		Short: "ask the archive to have records restored",
		Long: `Ask for records: by their numbers, of a case, or with --all everything of the unit. The unit signs the request with the key that signs its submissions,
and gets its own records only. Somebody of the archive decides ("dengbei use approve"); after that "dengbei restore --use ID" gets them. What is
asked, for whom and why is sealed to the centre and those above it.

An officer asks in somebody's place, such as a court's, and names with --basis what permits it: the unit's application on paper, or the clause of
its agreement. Another officer has to approve that.

A request may name items by their IDs instead ("dengbei item list"); "dengbei item get" then gets them.

With --series and --on it names the version that the centre had at the end of that day, and seven on each side of it. The officers are notified.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			r.Selection = s.of(args)
			if err := day.check(r.GetSelection()); err != nil {
				return err
			}
			if strings.TrimSpace(r.GetPurpose()) == "" {
				return term.Usage(message.New("usage.purpose"))
			}
			r.Id = use.NewID(time.Now())
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				if err := day.fill(cmd.Context(), a, c, r.GetSelection(), 2*use.Neighbours+1); err != nil {
					return err
				}
				if c.Subject.Has(identity.Registrant) {
					if err := signUse(a, c, r); err != nil {
						return err
					}
				}
				u, err := c.Uses.Request(cmd.Context(), r)
				if cli.IsRefusedByNode(err) { // so there is no request with this ID
					return err
				}
				if err != nil {
					return fmt.Errorf("request %s: %w", r.GetId(), err)
				}
				return showUse(a, u)
			})
		},
	})
	s.add(cmd)
	day.add(cmd)
	f := cmd.Flags()
	f.StringVar(&r.Purpose, "purpose", "", "to what end the records are restored (required); sealed")
	f.StringVar(&r.Recipient, "recipient", "", "`WHOM` they are for, if not the unit itself; sealed")
	f.StringVar(&r.Basis, "basis", "", "officers: the unit's application on paper, or the `CLAUSE` that permits it; sealed")
	return cmd
}

// signUse signs a request with the key of the unit whose credential the command uses.
func signUse(a *cli.App, c *rpc.Client, r *nodepb.UseRequest) error {
	t, err := a.Target.Resolve(a.Env, cli.AsRegistrar)
	if err != nil {
		return err
	}
	key, err := cli.OpenSigningKey(t.CredentialDir)
	if err == nil {
		r.Signature, err = key.Sign(nil, use.Statement(c.Subject.Code, c.Subject.Code+"/"+c.Subject.Account, r), crypto.Hash(0))
	}
	return err
}

func decideUse(ctx context.Context, a *cli.App, req *nodepb.DecideUseRequest) error {
	return a.WithNode(ctx, cli.AsCustodian, func(c *rpc.Client) error {
		u, err := c.Uses.Decide(ctx, req)
		if err != nil {
			return fmt.Errorf("request %s: %w", req.GetId(), err)
		}
		return showUse(a, u)
	})
}

func useApproveCommand(a *cli.App) *cobra.Command {
	req := &nodepb.DecideUseRequest{Approve: true}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "approve ID",
		Short: "approve a request for use",
		Long: `Approve a request of somebody else, as a custodian of the archive; a registrar approves a custodian's (--as registrar). The approval is good
for one restore, or one for each item or version of a series, within 30 days, unless you say otherwise: a unit that gets its records back regularly can have
one for a year and many restores.

"dengbei use show" names the items and records with pages that were not read, and so not searched for secrecy marks. A reader gets them only
if you look through them and name them with --release. If the request is approved already, any registrar or custodian can do that, and
nothing else changes.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			req.Id = args[0]
			return decideUse(cmd.Context(), a, req)
		},
	})
	f := cmd.Flags()
	f.Uint32Var(&req.Days, "days", 30, "`DAYS` for which it is good")
	f.Uint32Var(&req.Restores, "restores", 0, "`NUMBER` of restores for which it is good (default: one, or one for each item or version)")
	f.StringSliceVar(&req.Release, "release", nil, "`NAMES` of the items or records whose unread pages you have looked through")
	f.StringVar(&req.Reason, "note", "", "`TEXT` that is kept with it; sealed")
	return cmd
}

func useRefuseCommand(a *cli.App) *cobra.Command {
	req := &nodepb.DecideUseRequest{}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "refuse ID --reason REASON",
		Short: "refuse a request for use, or withdraw its approval",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(req.GetReason()) == "" {
				return term.Usage(message.New("usage.command_reason", "command", "use refuse", "why", "who asked is told why"))
			}
			req.Id = args[0]
			return decideUse(cmd.Context(), a, req)
		},
	})
	cmd.Flags().StringVar(&req.Reason, "reason", "", "`REASON` as the one who asked reads it (required); sealed")
	return cmd
}

func useShowCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "show ID",
		Short: "a request for use, with what was restored under it",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		u, err := c.Uses.Show(ctx, &nodepb.ShowUseRequest{Id: args[0]})
		if err != nil {
			return err
		}
		return showUse(a, u)
	})
}

func useRestoresCommand(a *cli.App) *cobra.Command {
	q := &nodepb.ListRestoresRequest{}
	var since string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "restores",
		Short: "what was restored, by whom and why, also without a request for use",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if q.SinceMillis, err = cli.DayMillis("--since", since); err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				all, err := cli.ListAll(cmd.Context(), c.Uses.Restores, q, &q.After, (*nodepb.ListRestoresReply).GetRestores, restoredUseOf)
				if err != nil {
					return fmt.Errorf("list restores: %w", err)
				}
				v := struct {
					Restores []restoredUseView `json:"restores"`
				}{all}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintln(w, "RESTORE\tBEGAN\tBY\tOUTCOME\tWHAT")
					for _, x := range v.Restores {
						x.line(w)
					}
				})
			})
		},
	})
	cmd.Flags().StringVar(&since, "since", "", "begun on this `DAY` or later")
	return cmd
}
