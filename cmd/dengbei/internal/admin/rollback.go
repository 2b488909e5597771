package admin

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func nodeRollbackCommand(a *cli.App) *cobra.Command {
	var ruleOut bool
	cmd := a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "rollback", Short: "show whether the data directory was rolled back, and what was lost (回滚)",
	}, func(ctx context.Context, c *rpc.Client, _ []string) (err error) {
		var r *nodepb.RollbackReply
		if ruleOut {
			r, err = c.Rollbacks.RuleOut(ctx, &nodepb.RuleOutRollbackRequest{})
		} else {
			r, err = c.Rollbacks.Show(ctx, &nodepb.RollbackRequest{})
		}
		if err != nil {
			return err
		}
		return printRollback(a, r, r.GetId() != "")
	})
	cmd.Flags().BoolVar(&ruleOut, "rule-out", false, "say that no restored snapshot has lost a restriction or a number, where no other centre can")
	return cmd
}

func nodeReleaseCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "release ROLLBACK-ID", Short: "end the restriction after a rollback; the security administrator has to approve", Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, c *rpc.Client, args []string) error {
		r, err := c.Rollbacks.Release(ctx, &nodepb.ReleaseNodeRequest{Rollback: args[0]})
		if err != nil {
			return err
		}
		return printRollback(a, r, false)
	})
}

type rollbackView struct {
	Restricted bool            `json:"restricted"`
	ID         string          `json:"id,omitempty"`
	Detected   string          `json:"detected,omitempty"`
	Complete   bool            `json:"complete"`
	Receipts   []lostEntryView `json:"receipts"`
	Changes    []lostEntryView `json:"changes"`
	PutBack    *putBackView    `json:"put_back,omitempty"`

	Unconfirmed bool   `json:"unconfirmed,omitempty"` // it waits for a member, or for --rule-out
	Diverged    bool   `json:"diverged,omitempty"`
	Unwitnessed bool   `json:"unwitnessed,omitempty"` // only --rule-out ends the wait
	SeenLaterBy string `json:"seen_later_by,omitempty"`
	AbsentSince string `json:"absent_since,omitempty"`

	ContradictedByPaper bool `json:"contradicted_by_paper,omitempty"`
}

type putBackView struct {
	Witness      string          `json:"witness"`
	Compared     bool            `json:"compared"`
	Records      []lostEntryView `json:"records"`
	Submissions  []lostEntryView `json:"submissions"`
	More         bool            `json:"more"`
	Restrictions []lostEntryView `json:"restrictions"`
}

func (v *putBackView) print(w io.Writer) {
	fmt.Fprintln(w, "本服务器被回滚到了过去，已停止办理业务 this server was put back, and has stopped")
	if v.Compared {
		printLostEntries(w, "只在本机登记的档案 records that only this server has registered", v.Records)
	} else {
		fmt.Fprintln(w, "尚未与其他中心比对完毕 its records are not compared with another centre's yet")
	}
	printLostEntries(w, "尚未登记的移交件 submissions that are not registered", v.Submissions)
	printLostEntries(w, "恢复之后须核对、补办的限制 restrictions to check and enter again after the recovery", v.Restrictions)
	if v.More {
		fmt.Fprintln(w, "此后的也都只在本机上 all later ones are on this server alone too")
	}

	fmt.Fprintln(w, "请关机并由另一个中心申报损毁；以上档案重新登记、确认没有档案丢失之前请保留硬盘")
	fmt.Fprintln(w, "switch it off and have another centre declare it lost; keep its disks until these are registered again and no record is lost")
}

func printLostEntries(w io.Writer, title string, entries []lostEntryView) {
	fmt.Fprintf(w, "%s: %d\n", title, len(entries))
	for _, e := range entries {
		fmt.Fprintf(w, "  %s  %s  %s  %s\n", e.At, term.Safe(e.Actor), term.Safe(e.Action), term.Safe(e.Object))
	}
}

type lostEntryView struct {
	Entry  uint64 `json:"entry"`
	At     string `json:"at"`
	Actor  string `json:"actor"`
	Action string `json:"action"`
	Object string `json:"object"`
}

func lostEntryViews(entries []*nodepb.LostEntry) []lostEntryView {
	all := []lostEntryView{}
	for _, e := range entries {
		all = append(all, lostEntryView{e.GetNumber(), term.Instant(e.GetAtMillis()), e.GetActor(), e.GetAction(), e.GetObject()})
	}
	return all
}

func (v rollbackView) printWithholding(w io.Writer) {
	switch {
	case v.Diverged:
		fmt.Fprintln(w, "登记簿与表决成员的不一致，重建之前不提供档案 its registry has diverged, and it gives out nothing until that is rebuilt")
	case v.Unwitnessed:
		if v.SeenLaterBy != "" {
			fmt.Fprintf(w, "中心 %s 见过本服务器更晚的状态，它很可能被回滚过 that centre has seen this server run later, so it was probably put back\n", term.Safe(v.SeenLaterBy))
		}
		if v.ContradictedByPaper {
			fmt.Fprintln(w, "有签名有效的证书与登记簿不符，查明来历之前不要确认 a validly signed certificate contradicts the registry: find out where it comes from before you confirm")
		}
		if v.AbsentSince != "" {
			fmt.Fprintf(w, "与其他中心最后一次联系 last contact with another centre: %s\n", v.AbsentSince)
		}
		fmt.Fprintln(w, "它在失去联系期间办的事，其他中心无从确认，暂不提供档案 no other centre can confirm what it did out of reach, so it gives out nothing")
		fmt.Fprintln(w, "快照之后单独发过登记号的，请关机并恢复本中心 if it has issued numbers alone since a restored snapshot, switch it off and recover the centre")
		fmt.Fprintln(w, "确知没有回滚，或已补办此后的封存的 if it was not put back, or its later blocks are entered again: dengbei node rollback --rule-out")
	case v.Unconfirmed:
		fmt.Fprintln(w, "尚无其他中心确认本服务器没有被回滚，暂不提供档案 it gives out nothing until another centre confirms that it was not put back")
		fmt.Fprintln(w, "确知没有恢复过快照或整机备份的 if you know that no snapshot or machine backup was restored: dengbei node rollback --rule-out")
	}
}

func printRollback(a *cli.App, r *nodepb.RollbackReply, restricted bool) error {
	v := rollbackView{Restricted: restricted, ID: r.GetId(), Complete: r.GetComplete(), Receipts: lostEntryViews(r.GetReceipts()), Changes: lostEntryViews(r.GetChanges())}
	v.Unconfirmed, v.Diverged = r.GetUnconfirmed(), r.GetDiverged()
	v.Unwitnessed, v.SeenLaterBy = r.GetUnwitnessed(), r.GetSeenLaterBy()
	v.ContradictedByPaper = r.GetContradictedByPaper()
	if r.GetAbsentSinceMillis() != 0 {
		v.AbsentSince = term.Instant(r.GetAbsentSinceMillis())
	}
	if r.GetDetectedAtMillis() != 0 {
		v.Detected = term.Instant(r.GetDetectedAtMillis())
	}
	if p := r.GetPutBack(); p != nil {
		v.Restricted, v.Detected = true, term.Instant(p.GetDetectedAtMillis())
		v.PutBack = &putBackView{
			p.GetWitness(), p.GetCompared(), lostEntryViews(p.GetRecords()), lostEntryViews(p.GetSubmissions()), p.GetMore(),
			lostEntryViews(p.GetRestrictions()),
		}
		return a.Print(v, v.PutBack.print)
	}
	return a.Print(v, func(w io.Writer) {
		v.printWithholding(w)
		if v.ID == "" {
			if !v.Unconfirmed && !v.Diverged {
				fmt.Fprintln(w, "no rollback restricts this node")
			}
			return
		}
		fmt.Fprintf(w, "rollback %s, detected %s\n", term.Safe(v.ID), v.Detected)
		printLostEntries(w, "receipts whose submissions must be submitted again", v.Receipts)
		printLostEntries(w, "changes to check, and to repeat where they are undone", v.Changes)
		fmt.Fprintln(w, "what was entered without a quorum is in no list: repeat such blocks, holds, revocations and withdrawals by your papers")
		if !v.Complete {
			fmt.Fprintln(w, "no complete copy of the audit log has been read: more may be lost, suspensions included")
		}
		if restricted {
			fmt.Fprintln(w, "officers can only read, suspend and restrict until: dengbei node release", term.Safe(v.ID))
		} else {
			fmt.Fprintln(w, "the node is released")
			fmt.Fprintln(w, "两名人员确认补办之前不提供档案 it gives out nothing until two officers confirm: dengbei node later-decisions")
		}
	})
}
