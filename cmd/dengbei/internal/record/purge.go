package record

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
	"dengbei/registry/papers/page"
)

type purgeView struct {
	Number        string            `json:"number"`
	State         string            `json:"state"` // blocked, approved, ordered, open, done or unblocked
	Reason        string            `json:"reason"`
	BlockedBy     string            `json:"blocked_by"`
	Blocked       string            `json:"blocked_at"`
	ApprovedBy    string            `json:"approved_by,omitempty"`
	Purged        string            `json:"purged_at,omitempty"`
	Countersigner string            `json:"countersigner,omitempty"`
	WaitsFor      string            `json:"waits_for,omitempty"`
	Centres       []purgeCentreView `json:"centres,omitempty"`
	OpenPlaces    []otherCopyView   `json:"open_places,omitempty"`
	Sharing       []sharingView     `json:"sharing,omitempty"`
	Uncompared    uint32            `json:"uncompared,omitempty"`
	ContentUnread bool              `json:"content_unread,omitempty"`
	Damaged       []string          `json:"damaged_repositories,omitempty"`
	Unsearched    []string          `json:"unsearched_repositories,omitempty"`
	Carriers      []string          `json:"carriers,omitempty"`
	MediaHolders  []string          `json:"media_holders,omitempty"`
	Restored      []string          `json:"restored_at,omitempty"`
	File          string            `json:"file,omitempty"`

	Classified []string `json:"classified_items,omitempty"`
	KeepsWork  bool     `json:"keeps_work,omitempty"`
	LostWork   workView `json:"lost_work,omitzero"`
	KeptWork   workView `json:"kept_work,omitzero"`
	Spared     bool     `json:"spared,omitempty"`

	Remainders  []string `json:"remainders,omitempty"`
	Moved       uint32   `json:"moved_items,omitempty"`
	Moving      uint32   `json:"moving_items,omitempty"`
	Inseparable []string `json:"inseparable_items,omitempty"`
	GivenUp     []string `json:"given_up_items,omitempty"`

	Pending bool `json:"pending,omitempty"`
}

type workView struct {
	Corrected  uint32 `json:"corrected"`
	Appraised  uint32 `json:"appraised"`
	Scans      uint32 `json:"scans"`
	RecordTerm bool   `json:"record_term"`
}

func workOf(w *nodepb.StaffWork) workView {
	return workView{w.GetCorrected(), w.GetAppraised(), w.GetScans(), w.GetRecordTerm()}
}

func (v workView) text() string {
	if v == (workView{}) {
		return ""
	}
	text := fmt.Sprintf("corrected items: %d, appraised items: %d, added scans: %d", v.Corrected, v.Appraised, v.Scans)
	if v.RecordTerm {
		text += ", the record's appraised term"
	}
	return text
}

type purgeCentreView struct {
	Centre     string   `json:"centre"`
	Erased     string   `json:"erased_at,omitempty"`
	HadFiles   bool     `json:"had_files"`
	Deleted    string   `json:"deleted_at,omitempty"`
	Away       bool     `json:"away,omitempty"`
	Incomplete bool     `json:"incomplete,omitempty"`
	Exported   []string `json:"exported_at,omitempty"`
	lockView
}

// lockView is a deletion that waits for object lock.
type lockView struct {
	Locked      bool   `json:"locked,omitempty"`
	LockedUntil string `json:"locked_until,omitempty"`
}

func (v lockView) lockText() string {
	if v.LockedUntil == "" {
		return "not deleted: object lock with no known end, such as a legal hold"
	}
	return "not deleted: object lock until " + v.LockedUntil
}

type sharingView struct {
	Number string `json:"number"`
	Link   string `json:"link"`
}

func instants(millis []int64) (all []string) {
	for _, at := range millis {
		all = append(all, term.Instant(at))
	}
	return all
}

func purgeOf(p *nodepb.RecordPurge) purgeView {
	v := purgeView{
		Number: p.GetNumber(), State: p.GetState(), Reason: p.GetReason(), BlockedBy: p.GetBlockedBy(), Blocked: term.Instant(p.GetBlockedAtMillis()),
		ApprovedBy: p.GetApprovedBy(), Purged: term.Instant(p.GetPurgedAtMillis()), Countersigner: p.GetCountersigner(), WaitsFor: p.GetWaitsFor(),
		Uncompared: p.GetUncompared(), ContentUnread: p.GetContentUnread(), Carriers: p.GetCarriers(), MediaHolders: p.GetMediaHolders(),
		Restored: instants(p.GetRestoredAtMillis()), Damaged: p.GetDamagedRepositories(), Unsearched: p.GetUnsearchedRepositories(),
		Classified: p.GetClassifiedItems(), KeepsWork: p.GetKeepsWork(), LostWork: workOf(p.GetLostWork()), KeptWork: workOf(p.GetKeptWork()),
		Spared: p.GetSpared(), Pending: p.GetPending(),
		Remainders: p.GetRemainders(), Moved: p.GetMovedItems(), Moving: p.GetMovingItems(), Inseparable: p.GetInseparableItems(), GivenUp: p.GetGivenUpItems(),
	}
	for _, c := range p.GetCentres() {
		v.Centres = append(v.Centres, purgeCentreView{c.GetCentre(), term.Instant(c.GetErasedAtMillis()), c.GetHadFiles(),
			term.Instant(c.GetDeletedAtMillis()), c.GetAway(), c.GetIncomplete(), instants(c.GetExportedAtMillis()),
			lockView{c.GetLocked(), term.Instant(c.GetLockedUntilMillis())}})
	}
	for _, c := range p.GetOpenPlaces() {
		v.OpenPlaces = append(v.OpenPlaces, otherCopyView{c.GetKind(), c.GetSubject()})
	}
	for _, r := range p.GetSharing() {
		v.Sharing = append(v.Sharing, sharingView{r.GetNumber(), r.GetRelation()})
	}
	return v
}

const notRegisteredYet = "not registered yet (待补登): it counts at this centre, and `dengbei due` lists it until the registry has it"

func (v purgeView) text(w io.Writer) {
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", name, term.Safe(value))
		}
	}
	line(v.Number, map[string]string{
		"blocked":   "blocked (已封存); another registrar decides with `dengbei record approve-purge`",
		"approved":  "approved; the node now orders the deletion: follow it with `dengbei record purge-report`",
		"ordered":   "purged (已清除); some centres have not confirmed yet",
		"open":      "purged (已清除), but not completely: it may remain in the open places below",
		"done":      "purged (已清除); every centre has confirmed",
		"unblocked": "the block has ended, and nothing was deleted",
	}[v.State])
	line("blocked", fmt.Sprintf("%s by %s: %s", v.Blocked, v.BlockedBy, v.Reason))
	if v.Pending {
		line("registry", notRegisteredYet)
	}
	line("classified items", strings.Join(v.Classified, " "))
	if v.Moved > 0 {
		line("other items", fmt.Sprintf("%d are registered again in %s, and keep their IDs", v.Moved, strings.Join(v.Remainders, ", ")))
	}
	if v.Moving > 0 {
		line("other items", fmt.Sprintf("%d are still to be registered again", v.Moving))
	}
	line("withheld, and cannot stay", strings.Join(v.Inseparable, " "))
	line("given up", strings.Join(v.GivenUp, " "))
	line("work that will be lost", v.LostWork.text())
	line("work that will be kept", v.KeptWork.text())
	if v.Spared {
		line("spared", "these scans wait for their items to come in again; approving their purge gives them up")
	}
	line("approved by", v.ApprovedBy)
	line("not ordered yet", v.WaitsFor)
	line("ordered", v.Purged)
	line("countersigned by", v.Countersigner)
	for _, c := range v.Centres {
		switch {
		case c.Erased != "" && (!c.HadFiles || c.Deleted != ""):
			line("centre "+c.Centre, "confirmed "+max(c.Erased, c.Deleted))
		case c.Incomplete:
			line("centre "+c.Centre, "has obeyed the order, but may still have the record")
		case c.Locked:
			line("centre "+c.Centre, c.lockText())
		case c.Away:
			line("centre "+c.Centre, "obeys no order now: people must destroy what it has")
		default:
			line("centre "+c.Centre, "not confirmed")
		}
		line("  snapshots to destroy", strings.Join(c.Exported, ", "))
	}
	for _, c := range v.OpenPlaces {
		line("open: "+c.Subject, map[string]string{
			"untraced":       "the record was not found in full in this repository, because files are lost",
			"returned":       "the record is back in this repository, or may be, and has to be deleted by a further order",
			"unlisted_packs": "keeps files that no backup lists, as after a revert",
			"volume":         "no order reaches this volume: people must destroy what is on it",
			"submission":     "the submission with this receipt number has it: turn it down if it waits, then erase it with `dengbei submission refuse`",
			"store":          "this part of the data directory may have it, and is searched again",
			"unknown_media":  "the reports on media from these days cannot be read: recover the key, or check each of those media",
		}[c.Kind])
	}
	for _, r := range v.Sharing {
		line("review "+r.Number, "linked by "+r.Link)
	}
	if v.ContentUnread {
		line("not compared", "its own files could not be read")
	} else if v.Uncompared > 0 {
		line("not compared", fmt.Sprintf("%d records or more", v.Uncompared))
	}
	line("may remain in damaged repositories", strings.Join(v.Damaged, ", "))
	line("not searched in full", strings.Join(v.Unsearched, ", "))
	line("media to destroy", strings.Join(v.Carriers, ", "))
	line("shipped to", strings.Join(v.MediaHolders, ", "))
	line("given out", strings.Join(v.Restored, ", "))
	line("signed report", v.File)
}

func printPurge(a *cli.App, p *nodepb.RecordPurge, err error) error {
	if err != nil {
		return err
	}
	v := purgeOf(p)
	return a.Print(v, v.text)
}

// purgeTarget reads the number of a record, or the IDs of some of its items.
func purgeTarget(args []string) (number string, items []string, _ error) {
	for _, arg := range args {
		id, err := item.ParseID(arg)
		if err != nil && len(args) == 1 {
			return arg, nil, nil
		}
		if err != nil || number != "" && id.Record != number {
			return "", nil, term.Usagef("give the number of one record, or IDs of items of one record")
		}
		number = id.Record
	}
	return number, args, nil
}

func purgeArgs(cmd *cobra.Command, args []string) error {
	if _, _, err := purgeTarget(args); err != nil {
		return err
	}
	return cobra.MinimumNArgs(1)(cmd, args)
}

// withBlockReason makes cmd a command that takes a [purgeTarget] and a reason.
func withBlockReason(a *cli.App, cmd *cobra.Command, call func(context.Context, *rpc.Client, *nodepb.BlockRecordRequest) (*nodepb.RecordPurge, error)) *cobra.Command {
	var reason string
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if strings.TrimSpace(reason) == "" {
			return term.Usagef("give --reason: the second officer must know why")
		}
		return nil
	}
	cmd = a.WithClient(cli.AsRegistrar, cmd, func(ctx context.Context, c *rpc.Client, args []string) error {
		number, items, err := purgeTarget(args)
		if err != nil {
			return err
		}
		p, err := call(ctx, c, &nodepb.BlockRecordRequest{Number: number, Reason: reason, Items: items})
		a.WarnIfOnlyHere(p)
		return printPurge(a, p, err)
	})
	cmd.Flags().StringVar(&reason, "reason", "", "`REASON` (required); it is kept, so do not quote the record")
	return cmd
}

func recordPurgeCommand(a *cli.App) *cobra.Command {
	return withBlockReason(a, &cobra.Command{
		Use:   "purge NUMBER|ITEM... --reason REASON",
		Short: "block a record that turns out to be classified (涉密); another officer approves its purge",
		Long: `Block a record at once: no centre shows its title or gives out its content. Nothing is deleted until another registrar runs
"record approve-purge". Give the IDs of the classified items: the centre then registers the others again by itself, and they stay
in use under their IDs. With a number all items are blocked.`,
		Args: purgeArgs,
	}, func(ctx context.Context, c *rpc.Client, req *nodepb.BlockRecordRequest) (*nodepb.RecordPurge, error) {
		return c.Purges.Block(ctx, req)
	})
}

func recordUnblockCommand(a *cli.App) *cobra.Command {
	return withBlockReason(a, &cobra.Command{
		Use:   "unblock NUMBER --reason REASON",
		Short: "end the block of a record that is not classified after all; needs a second officer",
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, req *nodepb.BlockRecordRequest) (*nodepb.RecordPurge, error) {
		if len(req.GetItems()) > 0 {
			return nil, term.Usagef("a block ends for the whole record: give its number")
		}
		return c.Purges.Unblock(ctx, req)
	})
}

func recordApprovePurgeCommand(a *cli.App) *cobra.Command {
	var whole, giveUp bool
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "approve-purge NUMBER|ITEM...",
		Short: "approve the purge of a blocked record: every centre deletes its title and content",
		Long: `Approve the purge of a record that another officer has blocked. This is final. The node has the order countersigned and deletes
without a waiting time; a centre that is offline follows when it returns. "record purge-report" shows how far that is.
Give the IDs of the classified items, with all that the block names, to keep the others. One whose pages cannot be parted from a
classified item's takes --give-up. If another item proves classified later, block it, and approve that under its new ID.
For one that has not moved yet, repeat this command with its ID.`,
		Args: purgeArgs,
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		number, items, err := purgeTarget(args)
		if err != nil {
			return err
		}
		p, err := c.Purges.Show(ctx, &nodepb.ShowPurgeRequest{Number: number})
		if err != nil {
			return err
		}
		if len(items) > 0 && p.GetState() == "blocked" && p.GetLostWork() == nil {
			return errors.New("this node would destroy the work on all items: upgrade it, or give the record's number")
		}

		p, err = c.Purges.Approve(ctx, &nodepb.ApprovePurgeRequest{Number: number, Id: p.GetId(), Items: items, Whole: whole, GiveUp: giveUp})
		return printPurge(a, p, err)
	})
	cmd.Flags().BoolVar(&whole, "whole", false, "purge all items, although the block names only some")
	cmd.Flags().BoolVar(&giveUp, "give-up", false, "also purge the items that cannot be parted from the classified ones")
	return cmd
}

func recordPurgeReportCommand(a *cli.App) *cobra.Command {
	var out, lang string
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "purge-report NUMBER [-o FILE.html]",
		Short: "show who has confirmed a purge and what people must still destroy; write the signed report",
		Long:  `With -o, write the report as a signed page for printing. "supervision verify" checks its signature.`,
		Args:  cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		req := &nodepb.ShowPurgeRequest{Number: args[0], Lang: lang}
		if out == "" {
			p, err := c.Purges.Show(ctx, req)
			return printPurge(a, p, err)
		}
		r, err := c.Purges.Report(ctx, req)
		if err == nil {
			err = cli.WriteFileDurable(out, r.GetFile(), 0o644, true)
		}
		if err != nil {
			return err
		}
		v := purgeOf(r.GetPurge())
		v.File = out
		return a.Print(v, v.text)
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE.html` to write")
	cmd.Flags().StringVar(&lang, "lang", page.Languages()[0], "`LANGUAGE` of the page: "+strings.Join(page.Languages(), " or "))
	return cmd
}
