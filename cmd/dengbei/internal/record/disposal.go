package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/handover"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/appraisal"
)

func disposalCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "disposal",
		Short: "appraise records whose retention term has ended, and destroy the content of those that are not kept (鉴定、销毁)",
		Long: `A record whose retention term has ended is appraised by people of the archive and of its unit. It gets a new term, or
stands on a list of what is to be destroyed. Another officer approves that, a waiting time follows, and the content is destroyed before two
witnesses, here and at every centre that holds a copy. Number, certificate and history stay for ever. Anybody can stop it, and hold a single
record, until then.`,
	}
	cmd.AddCommand(disposalDueCommand(a), disposalAppraiseCommand(a), disposalListCommand(a), disposalShowCommand(a), disposalApproveCommand(a),
		disposalStopCommand(a), disposalReleaseCommand(a), disposalHoldCommand(a, false), disposalHoldCommand(a, true), disposalPrintCommand(a),
		disposalGuardCommand(a))
	return cmd
}

// disposalView is an appraisal with what came of it.
type disposalView struct {
	ID         string               `json:"id"`
	State      string               `json:"state"` // prepared, approved, stopped or done
	Prepared   string               `json:"prepared_at"`
	PreparedBy string               `json:"prepared_by,omitempty"`
	Approved   string               `json:"approved_at,omitempty"`
	ApprovedBy string               `json:"approved_by,omitempty"`
	Releasable string               `json:"releasable_at,omitempty"`
	Stopped    string               `json:"stopped_at,omitempty"`
	StoppedBy  string               `json:"stopped_by,omitempty"`
	StoppedWhy string               `json:"stopped_why,omitempty"`
	Destroy    uint32               `json:"destroy"`
	Destroyed  uint32               `json:"destroyed"`
	WaitsFor   []string             `json:"waits_for,omitempty"`
	Records    []disposedRecordView `json:"records,omitempty"`
	Releases   []releaseView        `json:"releases,omitempty"`

	DestroyItems   uint32               `json:"destroy_items,omitempty"`
	DestroyedItems uint32               `json:"destroyed_items,omitempty"`
	Items          []disposedRecordView `json:"items,omitempty"` // with their IDs as numbers

	opinion string
}

type disposedRecordView struct {
	Number    string `json:"number"`
	Title     string `json:"title,omitempty"`
	Verdict   string `json:"verdict"` // destroy, permanent, or the end of its new term
	Destroyed string `json:"destroyed_at,omitempty"`
	Held      bool   `json:"held,omitempty"`

	UnverifiedImport bool `json:"unverified_import,omitempty"`

	Code        string `json:"code,omitempty"`         // of an item
	SharedFiles uint32 `json:"shared_files,omitempty"` // of an item: they stay with another one
	VersionOf   string `json:"version_of,omitempty"`   // it is destroyed as another version of that
	MovedTo     string `json:"moved_to,omitempty"`     // it is not destroyed, since a purge of other items has made it that
}

func disposedOf(all []*nodepb.DisposedRecord) (views []disposedRecordView) {
	for _, r := range all {
		views = append(views, disposedRecordView{Number: r.GetNumber(), Title: r.GetTitle(), Verdict: cmp.Or(keptUntil(r.GetKeepUntilMillis()), "destroy"),
			Destroyed: term.Instant(r.GetDestroyedAtMillis()), Held: r.GetHeld(), Code: r.GetCode(), SharedFiles: r.GetSharedFiles(),
			UnverifiedImport: r.GetUnverifiedImport(), VersionOf: r.GetVersionOf(), MovedTo: r.GetMovedTo()})
	}
	return views
}

type releaseView struct {
	Repository string            `json:"repository"`
	Order      uint64            `json:"order"`
	Released   string            `json:"released_at"`
	By         string            `json:"released_by,omitempty"`
	Witnesses  []string          `json:"witnesses,omitempty"`
	Copies     []deletedCopyView `json:"copies"`
	Carriers   []string          `json:"carriers,omitempty"`
	Sharing    []string          `json:"sharing,omitempty"` // records that kept the same files
	Unsearched []string          `json:"unsearched_repositories,omitempty"`
	Others     []otherCopyView   `json:"other_copies,omitempty"`
}

type otherCopyView struct {
	Kind    string `json:"kind"` // given_up_carrier, given_out, conversion, untraced, returned, unlisted_packs, volume, unknown_media, submission or store
	Subject string `json:"subject"`
}

type deletedCopyView struct {
	Centre     string `json:"centre"`
	Deleted    string `json:"deleted_at,omitempty"` // absent: it has not said so
	Away       bool   `json:"away,omitempty"`
	Incomplete bool   `json:"incomplete,omitempty"` // it has obeyed, and may still have the content
	lockView
}

func disposalOf(d *nodepb.Disposal) disposalView {
	v := disposalView{
		ID: d.GetId(), State: d.GetState(), Prepared: term.Instant(d.GetPreparedAtMillis()), PreparedBy: d.GetPreparedBy(),
		Approved:   term.Instant(d.GetApprovedAtMillis()),
		ApprovedBy: d.GetApprovedBy(), Releasable: term.Instant(d.GetReleasableAtMillis()),
		Stopped: term.Instant(d.GetStoppedAtMillis()), StoppedBy: d.GetStoppedBy(),
		StoppedWhy: d.GetStoppedWhy(), Destroy: d.GetDestroy(), Destroyed: d.GetDestroyed(), WaitsFor: d.GetWaitsFor(),
		Records: disposedOf(d.GetRecords()), Items: disposedOf(d.GetItems()), DestroyItems: d.GetDestroyItems(), DestroyedItems: d.GetDestroyedItems(),
	}
	if report, err := appraisal.Parse([]byte(d.GetReport())); err == nil {
		v.opinion = report.Opinion
	}
	for _, r := range d.GetReleases() {
		x := releaseView{Repository: r.GetRepository(), Order: r.GetOrder(), Released: term.Instant(r.GetReleasedAtMillis()), By: r.GetReleasedBy(),
			Witnesses: r.GetWitnesses(), Carriers: r.GetCarriers(), Sharing: r.GetSharing(), Unsearched: r.GetUnsearchedRepositories()}
		for _, c := range r.GetCopies() {
			x.Copies = append(x.Copies, deletedCopyView{c.GetCentre(), term.Instant(c.GetDeletedAtMillis()), c.GetAway(), c.GetIncomplete(),
				lockView{c.GetLocked(), term.Instant(c.GetLockedUntilMillis())}})
		}
		for _, c := range r.GetOtherCopies() {
			x.Others = append(x.Others, otherCopyView{c.GetKind(), c.GetSubject()})
		}
		v.Releases = append(v.Releases, x)
	}
	return v
}

// keptUntil is the end of a term that an appraisal gave, empty if it gave none.
func keptUntil(millis int64) string {
	if millis == registry.KeptForEver {
		return "permanent"
	}
	return term.Instant(millis)
}

func (v disposalView) text(w io.Writer) {
	fmt.Fprintf(w, "appraisal (鉴定)\t%s\nstate\t%s, %d of %d records destroyed\nprepared\t%s by %s\n", v.ID, v.State, v.Destroyed, v.Destroy,
		v.Prepared, term.Safe(v.PreparedBy))
	if v.DestroyItems > 0 {
		fmt.Fprintf(w, "items (件)\t%d of %d destroyed\n", v.DestroyedItems, v.DestroyItems)
	}
	if v.opinion != "" {
		fmt.Fprintf(w, "opinion\t%s\n", term.Safe(v.opinion))
	}
	if v.Approved != "" {
		fmt.Fprintf(w, "approved\t%s by %s; nothing is destroyed before %s\n", v.Approved, term.Safe(v.ApprovedBy), v.Releasable)
	}
	if v.Stopped != "" {
		fmt.Fprintf(w, "stopped\t%s by %s: %s\n", v.Stopped, term.Safe(v.StoppedBy), term.Safe(v.StoppedWhy))
	}
	for _, r := range slices.Concat(v.Records, v.Items) {
		what := r.Verdict
		switch {
		case r.Destroyed != "":
			what = "destroyed " + r.Destroyed
		case r.MovedTo != "":
			what = "not destroyed: registered again as " + r.MovedTo + ", which needs a new appraisal"
		case r.Verdict == "destroy" && r.Held:
			what = "to be destroyed, and held (暂缓)"
		case r.Verdict == "destroy":
			what = "to be destroyed"
		case r.Verdict != "permanent":
			what = "kept until " + r.Verdict
		}
		if r.UnverifiedImport && r.Destroyed == "" {
			what += "; warning: " + unverifiedImport
		}
		if r.VersionOf != "" {
			what += "; another version of " + r.VersionOf
		}
		if r.SharedFiles > 0 {
			what += fmt.Sprintf("; shared files that stay: %d", r.SharedFiles)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", r.Number, what, term.Safe(r.Title))
	}
	for _, r := range v.Releases {
		fmt.Fprintf(w, "order %d\trepository %s, %s by %s, witnesses (监销人) %s\n", r.Order, r.Repository, r.Released, term.Safe(r.By),
			term.Safe(strings.Join(r.Witnesses, ", ")))
		for _, c := range r.Copies {
			switch {
			case c.Deleted != "":
				fmt.Fprintf(w, "\t%s has deleted it, %s\n", c.Centre, c.Deleted)
			case c.Incomplete:
				fmt.Fprintf(w, "\t%s has obeyed the order, but may still have the content\n", c.Centre)
			case c.Locked:
				fmt.Fprintf(w, "\t%s has %s\n", c.Centre, c.lockText())
			case c.Away:
				fmt.Fprintf(w, "\t%s had a copy and follows no orders for it now: people there have to see to it\n", c.Centre)
			default:
				fmt.Fprintf(w, "\t%s has not confirmed yet that it is deleted\n", c.Centre)
			}
		}
		if len(r.Sharing) > 0 {
			fmt.Fprintf(w, "\trecords that kept the same files: %s\n", strings.Join(r.Sharing, ", "))
		}
		if len(r.Unsearched) > 0 {
			fmt.Fprintf(w, "\trepositories that were not searched in full: %s\n", strings.Join(r.Unsearched, ", "))
		}
		if len(r.Carriers) > 0 {
			fmt.Fprintf(w, "\tcarriers (载体) that people have to destroy: %s\n", strings.Join(r.Carriers, ", "))
		}
		for _, c := range r.Others {
			fmt.Fprintf(w, "\tbeyond the reach of the order: %s (%s)\n", term.Safe(c.Subject), strings.ReplaceAll(c.Kind, "_", " "))
		}
	}
}

func disposalAppraiseCommand(a *cli.App) *cobra.Command {
	var opinion string
	var archive, unit []string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "appraise LIST.csv --archive NAME/ORGANISATION --unit NAME/ORGANISATION --opinion TEXT",
		Short: "register what a joint group has found; another officer approves it",
		Long: `Register the report of an appraisal (鉴定报告). LIST.csv is a table as "disposal due -o" writes it, with a verdict for each
record or item: 销毁 (destroy), 永久 (permanent), or for how many years it is kept from now on. Nothing changes before another registrar has approved
it. Names, opinion and reasons are sealed to the authority and those above it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var group []appraisal.Member
			for side, names := range map[appraisal.Side][]string{appraisal.Archive: archive, appraisal.Unit: unit} {
				for _, s := range names {
					name, of, ok := strings.Cut(s, "/")
					if !ok {
						return term.Usage(message.New("usage.name_and_organisation", "value", fmt.Sprintf("--%s %q", side, s)))
					}
					group = append(group, appraisal.Member{Name: strings.TrimSpace(name), Of: strings.TrimSpace(of), Side: side})
				}
			}
			slices.SortStableFunc(group, func(x, y appraisal.Member) int { return strings.Compare(string(x.Side), string(y.Side)) })
			f, err := os.Open(args[0])
			if err != nil {
				return fmt.Errorf("list of an appraisal: %w", err)
			}
			defer f.Close()
			records, err := appraisal.ReadList(f, time.Now().In(term.ArchiveTime).Year())
			if err != nil {
				return term.Usagef("%s: %v", args[0], err)
			}
			report, err := appraisal.New(group, opinion, records)
			if err != nil {
				return term.Usagef("%s: %v", args[0], err)
			}
			text, err := report.Encode()
			if err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				reply, err := c.Disposals.Appraise(cmd.Context(), &nodepb.AppraiseRequest{Report: string(text)})
				return showDisposal(a, reply, err)
			})
		},
	})
	cmd.Flags().StringArrayVar(&archive, "archive", nil, "`NAME/ORGANISATION` of somebody in the group for the archive; may be repeated")
	cmd.Flags().StringArrayVar(&unit, "unit", nil, "`NAME/ORGANISATION` of somebody in the group for the unit; may be repeated")
	cmd.Flags().StringVar(&opinion, "opinion", "", "`TEXT` of the group's opinion (鉴定意见)")
	return cmd
}

func showDisposal(a *cli.App, d *nodepb.Disposal, err error) error {
	if err != nil {
		return err
	}
	v := disposalOf(d)
	return a.Print(v, v.text)
}

func disposalListCommand(a *cli.App) *cobra.Command {
	req := &nodepb.ListDisposalsRequest{}
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "list",
		Short: "the appraisals of this centre",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Disposals.List(ctx, req)
		if err != nil {
			return err
		}
		v := struct {
			Disposals []disposalView `json:"disposals"`
		}{[]disposalView{}}
		for _, d := range r.GetDisposals() {
			v.Disposals = append(v.Disposals, disposalOf(d))
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "APPRAISAL\tSTATE\tPREPARED\tBY\tTO DESTROY\tDESTROYED\tFROM")
			for _, d := range v.Disposals {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d\t%s\n", d.ID[:min(12, len(d.ID))], d.State, d.Prepared, term.Safe(d.PreparedBy),
					d.Destroy+d.DestroyItems, d.Destroyed+d.DestroyedItems, d.Releasable)
			}
		})
	})
	cmd.Flags().BoolVar(&req.Open, "open", false, "only those that wait for somebody")
	return cmd
}

func disposalShowCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "show ID",
		Short: "everything about one appraisal: verdicts, officers, orders, and which copies are gone",
		Long:  "Show an appraisal. The beginning of its ID is enough.",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		reply, err := c.Disposals.Show(ctx, &nodepb.ShowDisposalRequest{Id: args[0]})
		return showDisposal(a, reply, err)
	})
}

// withDisposal runs do with the whole ID of an appraisal of which the beginning is given.
func withDisposal(ctx context.Context, a *cli.App, given string, do func(c *rpc.Client, id string) (*nodepb.Disposal, error)) error {
	return a.WithNode(ctx, cli.AsRegistrar, func(c *rpc.Client) error {
		d, err := c.Disposals.Show(ctx, &nodepb.ShowDisposalRequest{Id: given})
		if err != nil {
			return err
		}
		reply, err := do(c, d.GetId())
		return showDisposal(a, reply, err)
	})
}

func disposalApproveCommand(a *cli.App) *cobra.Command {
	return a.WithTargetFlags(&cobra.Command{
		Use:   "approve ID",
		Short: "approve another officer's appraisal: new terms count, and the waiting time begins",
		Long: `Approve an appraisal that another registrar has prepared; "disposal show" tells what is on it. New retention terms count
from now on. What is to be destroyed stays for the node's disposal_wait (30 days), and can be stopped or held in that time.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withDisposal(cmd.Context(), a, args[0], func(c *rpc.Client, id string) (*nodepb.Disposal, error) {
				return c.Disposals.Approve(cmd.Context(), &nodepb.DecideDisposalRequest{Id: id})
			})
		},
	})
}

func disposalStopCommand(a *cli.App) *cobra.Command {
	var reason string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "stop ID --reason REASON",
		Short: "end an appraisal for good; one officer is enough",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return withDisposal(cmd.Context(), a, args[0], func(c *rpc.Client, id string) (*nodepb.Disposal, error) {
				return c.Disposals.Stop(cmd.Context(), &nodepb.DecideDisposalRequest{Id: id, Reason: reason})
			})
		},
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`REASON` (required)")
	return cmd
}

func disposalReleaseCommand(a *cli.App) *cobra.Command {
	var witnesses []string
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "release ID --witness NAME --witness NAME",
		Short: "destroy what is on the list and not held, before two witnesses (监销人)",
		Long: `Destroy the content of the records on the list, after the waiting time. What is held is left out. Files that other
records share are written anew first, and every centre that holds a copy has to fetch them: until it has, nothing is destroyed, the command
names it, and is given again. Then each centre deletes its copy and signs for that; "disposal show" tells which have.
Under the deletion guard the command first asks the countersigning centre, and is given again once a person there has agreed.

Exit status 0: it is destroyed here; 1: other centres have to fetch something first.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var waits []string
			err := withDisposal(cmd.Context(), a, args[0], func(c *rpc.Client, id string) (*nodepb.Disposal, error) {
				d, err := c.Disposals.Release(cmd.Context(), &nodepb.ReleaseDisposalRequest{Id: id, Witnesses: witnesses})
				waits = d.GetWaitsFor()
				return d, err
			})
			if err == nil && len(waits) > 0 {
				err = term.Falsef("nothing is destroyed yet: centres %s first have to fetch what other records share with these; "+
					"release again when they have", strings.Join(waits, ", "))
			}
			return err
		},
	})
	cmd.Flags().StringArrayVar(&witnesses, "witness", nil, "`NAME` of somebody who sees it done; two of them")
	return cmd
}

type holdsView struct {
	Number string     `json:"number"`
	Holds  []holdView `json:"holds"`
}

type holdView struct {
	Centre    string `json:"centre"`
	Held      string `json:"held_at"`
	By        string `json:"by,omitempty"`
	Reason    string `json:"reason,omitempty"`
	LiftingBy string `json:"lifting_by,omitempty"`
	Lifted    string `json:"lifted_at,omitempty"`
	Pending   bool   `json:"pending,omitempty"`
	Subject   string `json:"subject,omitempty"` // the record or item that it was entered for
}

// disposalHoldCommand is `disposal hold`, or `disposal lift`.
func disposalHoldCommand(a *cli.App, lift bool) *cobra.Command {
	req := &nodepb.HoldRecordRequest{}
	c := &cobra.Command{
		Use:   "hold NUMBER --reason REASON",
		Short: "keep a record or one item from being destroyed (暂缓销毁); one officer is enough",
		Long: `Hold a record, because a court, an audit or anybody else may need it. Nothing of it is destroyed until two officers have
lifted that, whatever list it is on. The record's own centre can do so, and every centre above it.
NUMBER may be the ID of one item. The hold counts for its earlier and later versions too.`,
	}
	if lift {
		c = &cobra.Command{
			Use:   "lift NUMBER --reason REASON",
			Short: "end this centre's hold of a record or an item; two officers, each with this command",
		}
	}
	c.Args = cobra.ExactArgs(1)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		req.Number = args[0]
		return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
			call := c.Disposals.Hold
			if lift {
				call = c.Disposals.Lift
			}
			r, err := call(cmd.Context(), req)
			if err != nil {
				return err
			}
			a.WarnIfOnlyHere(r)
			v := holdsView{Number: r.GetNumber()}
			for _, h := range r.GetHolds() {
				v.Holds = append(v.Holds, holdView{h.GetCentre(), term.Instant(h.GetHeldAtMillis()), h.GetBy(), h.GetReason(), h.GetLiftingBy(),
					term.Instant(h.GetLiftedAtMillis()), h.GetPending(), h.GetSubject()})
			}
			return a.Print(v, v.text)
		})
	}
	c.Flags().StringVar(&req.Reason, "reason", "", "`REASON`, sealed to the authority and those above it (required)")
	return a.WithTargetFlags(c)
}

func (v holdsView) text(w io.Writer) {
	for _, h := range v.Holds {
		fmt.Fprintf(w, "%s\theld by centre %s since %s, %s: %s\n", cmp.Or(h.Subject, v.Number), h.Centre, h.Held, term.Safe(h.By), term.Safe(h.Reason))
		switch {
		case h.Pending:
			fmt.Fprintf(w, "\t%s\n", notRegisteredYet)
		case h.Lifted != "":
			fmt.Fprintf(w, "\tlifted %s\n", h.Lifted)
		case h.LiftingBy != "":
			fmt.Fprintf(w, "\t%s wants to lift it: another officer has to, too\n", term.Safe(h.LiftingBy))
		}
	}
}

func disposalPrintCommand(a *cli.App) *cobra.Command {
	var out, lang string
	var which []string
	kinds := make([]string, 0, len(appraisal.Kinds()))
	for _, k := range appraisal.Kinds() {
		kinds = append(kinds, string(k))
	}
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "print ID -o PAGE.html",
		Short: "print the papers to sign: report, destruction list, certificate of destruction (鉴定报告、销毁清册、销毁证明)",
		Long: `Write the papers of an appraisal as a page for a browser and for paper. The certificate of destruction names every copy
that is not confirmed to be gone, and the carriers that people have to destroy; there is none before something is destroyed.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return term.Usage(message.New("usage.out_page"))
			}
			var papers []appraisal.Kind
			for _, k := range which {
				if !slices.Contains(kinds, k) {
					return term.Usage(message.New("usage.choose_from", "flag", fmt.Sprintf("which %q", k), "choices", strings.Join(kinds, ", ")))
				}
				papers = append(papers, appraisal.Kind(k))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				d, err := c.Disposals.Show(cmd.Context(), &nodepb.ShowDisposalRequest{Id: args[0]})
				if err != nil {
					return err
				}
				divisions, _ := c.DivisionTable(cmd.Context()) // only for names
				p, err := handover.DisposalPapers(divisions, d)
				if err != nil {
					return err
				}
				if !cmd.Flags().Changed("which") {
					papers = p.Kinds()
				}
				err = cli.WritePage(out, func(w io.Writer) error { return appraisal.Render(w, p, lang, papers...) })
				switch {
				case errors.Is(err, appraisal.ErrLanguage):
					return cli.LanguageUsage(err)
				case errors.Is(err, appraisal.ErrNothingDestroyed):
					return term.Falsef("%w; --which report,list prints the others", err)
				case err != nil:
					return err
				}
				return a.PrintFile(out, out+" is to be printed, signed and stamped")
			})
		},
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`PAGE.html` to write (required)")
	cmd.Flags().StringSliceVar(&which, "which", kinds, "`PAPER`s to print")
	cmd.Flags().StringVar(&lang, "lang", certificate.DefaultLanguage, "`LANGUAGE`: zh-CN or en")
	return cmd
}
