package record

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

type guardsView struct {
	Centres  []guardView           `json:"centres"`
	Requests []deletionRequestView `json:"requests,omitempty"`
	Orders   []waitingOrdersView   `json:"orders,omitempty"`
	Backups  []backupHourView      `json:"backups,omitempty"`
	AuditLog []string              `json:"audit_log_at,omitempty"`
}

type guardView struct {
	Centre    string   `json:"centre"`
	On        bool     `json:"on"`
	Guardian  string   `json:"guardian,omitempty"`
	Absent    string   `json:"absent_guardian,omitempty"`
	OffAsked  string   `json:"off_asked_at,omitempty"`
	StoppedBy []string `json:"stopped_by,omitempty"`
	Suspended bool     `json:"suspended,omitempty"`
}

type deletionRequestView struct {
	ID              string   `json:"id"`
	Centre          string   `json:"centre"`
	Reason          string   `json:"reason"` // disposal or purge
	Repository      string   `json:"repository"`
	Records         []string `json:"records,omitempty"`
	ItemRecords     []string `json:"item_records,omitempty"`
	RecordBytes     uint64   `json:"record_bytes"`
	Files           uint64   `json:"files"`
	Bytes           uint64   `json:"bytes"`
	RewrittenBytes  uint64   `json:"rewritten_bytes"`
	RepositoryBytes uint64   `json:"repository_bytes"`
	Excessive       bool     `json:"excessive"`
	Again           bool     `json:"again,omitempty"`
}

type waitingOrdersView struct {
	Repository string `json:"repository"`
	Orders     uint32 `json:"orders"`
	Files      uint64 `json:"files"`
	Bytes      uint64 `json:"bytes"`
	WholeCopy  bool   `json:"whole_copy"`
	Until      string `json:"until"`
	Stopped    bool   `json:"stopped"`
}

type backupHourView struct {
	From    string `json:"from"`
	Backups uint32 `json:"backups"`
}

func guardsOf(r *nodepb.GuardsReply) (v guardsView) {
	for _, g := range r.GetCentres() {
		v.Centres = append(v.Centres, guardView{
			g.GetCentre(), g.GetOn(), g.GetGuardian(), g.GetAbsentGuardian(), term.Instant(g.GetOffAskedAtMillis()), g.GetStoppedBy(), g.GetSuspended(),
		})
	}
	for _, x := range r.GetRequests() {
		v.Requests = append(v.Requests, deletionRequestView{
			ID: x.GetId(), Centre: x.GetCentre(), Reason: cmp.Or(sayIf(x.GetPurge(), "purge"), "disposal"), Repository: x.GetRepository(),
			Records: x.GetRecords(), ItemRecords: x.GetItemRecords(), RecordBytes: x.GetRecordBytes(), Files: x.GetFiles(), Bytes: x.GetSizeBytes(),
			RewrittenBytes: x.GetRewrittenBytes(), RepositoryBytes: x.GetRepositoryBytes(), Excessive: x.GetExcessive(), Again: x.GetAgain(),
		})
	}
	for _, w := range r.GetOrders() {
		v.Orders = append(v.Orders, waitingOrdersView{w.GetRepository(), w.GetOrders(), w.GetFiles(), w.GetSizeBytes(), w.GetWholeCopy(),
			term.Instant(w.GetUntilMillis()), w.GetStopped()})
	}
	for _, h := range r.GetBackups() {
		v.Backups = append(v.Backups, backupHourView{term.Instant(h.GetFromMillis()), h.GetBackups()})
	}
	v.AuditLog = r.GetAuditLogAt()
	return v
}

func sayIf(holds bool, text string) string {
	if holds {
		return text
	}
	return ""
}

func (v guardsView) text(w io.Writer) {
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", name, term.Safe(value))
		}
	}
	for _, g := range v.Centres {
		guardian := cmp.Or(g.Guardian, sayIf(g.Absent != "", g.Absent+" is gone, so disposals and purges wait"), "none, so nobody is asked")
		line("centre "+g.Centre, "guard "+cmp.Or(sayIf(g.On, "on"), "off")+"; guardian: "+guardian)
		line("  asks to turn it off", g.OffAsked)
		line("  stopped by", strings.Join(g.StoppedBy, ", "))
		line("  suspended", sayIf(g.Suspended, "any orders that waited when it was revoked"))
	}
	line("  copies of its audit log at", strings.Join(v.AuditLog, ", "))
	for _, x := range v.Requests {
		line(x.Reason+" by "+x.Centre, x.ID)
		line("  ordered again", sayIf(x.Again, "it was carried out before; files from that time are said to have turned up"))
		line("  records", strings.Join(x.Records, ", "))
		line("  items of", strings.Join(x.ItemRecords, ", "))
		line("  their size", sayIf(x.RecordBytes > 0, term.ByteCount(x.RecordBytes)))
		line("  deletes", fmt.Sprintf("%d files, %s of the %s in %s", x.Files, term.ByteCount(x.Bytes), term.ByteCount(x.RepositoryBytes), x.Repository))
		line("  said to be stored anew", term.ByteCount(x.RewrittenBytes))
		line("  warning", sayIf(x.Excessive, "the sizes that are known here do not explain this amount"))
	}
	for _, o := range v.Orders {
		line(o.Repository, fmt.Sprintf("%d orders for %d files, %s%s; %s", o.Orders, o.Files, term.ByteCount(o.Bytes), sayIf(o.WholeCopy, " (the whole copy)"),
			cmp.Or(sayIf(o.Stopped, "stopped"), "the first waits until "+o.Until)))
	}
	for _, h := range v.Backups {
		line("hour from "+h.From, fmt.Sprintf("%d backups", h.Backups))
	}
}

// guardCall is a method of the Guards service, given a command's only argument or "".
type guardCall func(ctx context.Context, c nodepb.GuardsClient, arg string) (*nodepb.GuardsReply, error)

func aboutCentre(method func(nodepb.GuardsClient, context.Context, *nodepb.GuardRequest, ...grpc.CallOption) (*nodepb.GuardsReply, error)) guardCall {
	return func(ctx context.Context, c nodepb.GuardsClient, code string) (*nodepb.GuardsReply, error) {
		return method(c, ctx, &nodepb.GuardRequest{Centre: code})
	}
}

func decideDeletion(agree bool) guardCall {
	return func(ctx context.Context, c nodepb.GuardsClient, id string) (*nodepb.GuardsReply, error) {
		return c.Decide(ctx, &nodepb.DecideDeletionRequest{Id: id, Agree: agree})
	}
}

func disposalGuardCommand(a *cli.App) *cobra.Command {
	group := &cobra.Command{
		Use:   "guard",
		Short: "keep copies safe from whoever takes over a centre's server (删除保护)",
		Long: `Under its deletion guard, a centre's disposals and purges wait until a person at the countersigning centre, its guardian, agrees.
Its other deletion orders wait at the holders, whose officers can stop them.`,
	}
	add := func(use, short string, args cobra.PositionalArgs, call guardCall) *cobra.Command {
		cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{Use: use, Short: short, Args: args}, func(ctx context.Context, c *rpc.Client, args []string) error {
			reply, err := call(ctx, c.Guards, cmp.Or(args...))
			if err != nil {
				return err
			}
			a.WarnIfOnlyHere(reply)
			v := guardsOf(reply)
			return a.Print(v, v.text)
		})
		group.AddCommand(cmd)
		return cmd
	}
	optional, one := cobra.MaximumNArgs(1), cobra.ExactArgs(1)
	add("show [CODE]", "show guards, requests and waiting orders; for one centre also its recent backups", optional, aboutCentre(nodepb.GuardsClient.Show))
	add("on [CODE]", "turn this centre's guard on, or refuse to turn another's off", optional, aboutCentre(nodepb.GuardsClient.TurnOn))
	add("off [CODE]", "ask to turn this centre's guard off, or agree to that for another", optional, aboutCentre(nodepb.GuardsClient.TurnOff))
	add("agree ID", "agree to another centre's deletion, after checking it by telephone; this is final", one, decideDeletion(true))
	add("refuse ID", "refuse another centre's disposal or purge", one, decideDeletion(false))
	add("stop CODE", "stop a centre's deletions at all holders; one officer is enough", one, aboutCentre(nodepb.GuardsClient.Stop))
	add("resume CODE", "let a centre's deletions go on; needs a second officer", one, aboutCentre(nodepb.GuardsClient.Resume))
	var since string
	revert := add("revert CODE --since TIME", "take a revoked centre's backups back to before a break-in; needs a second officer", one,
		func(ctx context.Context, c nodepb.GuardsClient, code string) (*nodepb.GuardsReply, error) {
			return c.Revert(ctx, &nodepb.RevertCentreRequest{Centre: code, Since: since})
		})
	revert.Long = `Undo the backups, rewrites, expiries and waiting orders of a centre from a time on. Do it after the centre is revoked, and before its
new server enrols. Records that were registered since have to be submitted again. A revert is final, but another can go further back.`
	revert.Flags().StringVar(&since, "since", "", "`TIME` of the break-in at UTC+8, such as 2026-03-01T22:00 (required)")
	return group
}
