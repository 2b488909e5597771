package record

import (
	"cmp"
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/papers/appraisal"
)

func disposalDueCommand(a *cli.App) *cobra.Command {
	var out string
	req := &nodepb.DueRecordsRequest{WithItems: true}
	cmd := a.WithClient(cli.AsRegistrar, &cobra.Command{
		Use:   "due [-o LIST.csv]",
		Short: "list the records and items whose retention term (保管期限) has ended",
		Long: `List the records of this centre whose retention term has ended and that no appraisal has dealt with, older versions and
cancelled records among them. Of a record that is kept longer, the items (件) that are due are listed; a file that cannot be cut, such as a
ZIP file, is kept until its last item is due. With -o the list becomes a table to fill in: 销毁, 永久 or a number of years in the second
column, for "disposal appraise".`,
		Args: cobra.NoArgs,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		v, err := listDue(ctx, c, req)
		if v.File = out; err == nil && out != "" {
			err = cli.WritePage(out, v.writeTable)
		}
		if err != nil {
			return err
		}
		return a.Print(v, v.text)
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`LIST.csv` to write")
	cmd.Flags().StringVar(&req.Registrant, "registrant", "", "only records of the unit with this `ID`")
	cmd.Flags().Uint32Var(&req.Days, "days", 0, "also those whose term ends within so many `DAYS`")
	return cmd
}

type dueListView struct {
	Records    []dueRecordView     `json:"records"`
	Items      []dueRecordView     `json:"items,omitempty"` // with their IDs as numbers
	Containers []keptContainerView `json:"containers,omitempty"`
	File       string              `json:"file,omitempty"`
	Unread     uint32              `json:"unread,omitempty"` // records whose terms cannot be read
}

type dueRecordView struct {
	Number     string `json:"number"`
	Registrant string `json:"registrant"`
	Title      string `json:"title,omitempty"`
	Formed     uint32 `json:"formed"`
	Retention  int32  `json:"retention_years"`
	Until      string `json:"until"`
	State      string `json:"state"`
	Held       bool   `json:"held,omitempty"`

	UnverifiedImport bool `json:"unverified_import,omitempty"`
	LeftOut          bool `json:"left_out,omitempty"` // it is superseded, and still has items in the holdings

	Code        string `json:"code,omitempty"`         // of an item
	SharedFiles uint32 `json:"shared_files,omitempty"` // of an item: they stay with one that is not due
}

const unverifiedImport = "release 0.4 imported it and may have misread its term, so plan its import again first"

// endedNotes tell an item's earlier copies from the one in force, by the state of their record.
var endedNotes = map[string]string{
	"cancelled":  "所在登记已注销 its registration is cancelled",
	"superseded": "所在登记已被更正替代 its registration is superseded",
}

// keptContainerView stands for items that are due, and lie in a file that cannot be cut.
type keptContainerView struct {
	Number     string `json:"number"`
	Registrant string `json:"registrant"`
	Title      string `json:"title,omitempty"`
	Path       string `json:"path"`
	Items      uint32 `json:"items"`
	Until      string `json:"until,omitempty"` // when its last item is due, or permanent; absent: not known
}

func listDue(ctx context.Context, c *rpc.Client, req *nodepb.DueRecordsRequest) (dueListView, error) {
	v := dueListView{Records: []dueRecordView{}}
	for first := true; first || req.BeforeSeq != 0; first = false {
		r, err := c.Disposals.Due(ctx, req)
		if err != nil {
			return v, err
		}
		for _, x := range r.GetRecords() {
			v.Records = append(v.Records, dueRecordView{Number: x.GetNumber(), Registrant: x.GetRegistrant(), Title: x.GetTitle(), Formed: x.GetFormed(),
				Retention: x.GetRetentionYears(), Until: term.Instant(x.GetUntilMillis()), State: x.GetState(), Held: x.GetHeld(),
				UnverifiedImport: x.GetUnverifiedImport(), LeftOut: x.GetLeftOut()})
		}
		for _, x := range r.GetItems() {
			of := x.GetRecord()
			v.Items = append(v.Items, dueRecordView{Number: x.GetId(), Registrant: of.GetRegistrant(), Title: x.GetTitle(), Formed: x.GetFormed(),
				Retention: x.GetRetentionYears(), Until: term.Instant(x.GetUntilMillis()), State: of.GetState(), Held: of.GetHeld(), Code: x.GetCode(),
				SharedFiles: x.GetSharedFiles(), UnverifiedImport: of.GetUnverifiedImport()})
		}
		for _, x := range r.GetContainers() {
			of := x.GetRecord()
			v.Containers = append(v.Containers, keptContainerView{of.GetNumber(), of.GetRegistrant(), of.GetTitle(), x.GetPath(), x.GetItems(),
				keptUntil(x.GetUntilMillis())})
		}
		v.Unread += r.GetUnread()
		req.BeforeSeq, req.AfterItem = r.GetNextBeforeSeq(), r.GetNextAfterItem()
	}
	return v, nil
}

func (v dueListView) text(w io.Writer) {
	if v.File != "" {
		fmt.Fprintf(w, "%d records written to %s\n", len(v.Records), v.File)
		if len(v.Items) > 0 {
			fmt.Fprintf(w, "and %d items (件) of other records\n", len(v.Items))
		}
	} else {
		fmt.Fprintln(w, "NUMBER\tENDED\tFORMED\tSTATE\tUNIT\tTITLE")
		for _, r := range slices.Concat(v.Records, v.Items) {
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\n", r.Number, r.Until, r.Formed, r.State, term.Safe(r.Registrant), term.Safe(r.Title))
		}
	}
	for _, r := range slices.Concat(v.Records, v.Items) {
		if r.Held {
			fmt.Fprintf(w, "%s is held, and is not destroyed until the hold is lifted\n", r.Number)
		}
		if r.LeftOut {
			fmt.Fprintf(w, "%s still has items in the holdings, and is not destroyed until they are withdrawn\n", r.Number)
		}
		if r.UnverifiedImport {
			fmt.Fprintf(w, "warning for %s: %s\n", r.Number, unverifiedImport)
		}
	}
	for _, c := range v.Containers {
		fmt.Fprintf(w, "%s has %d items that are due in %s, which cannot be cut and is kept until its last item is due: %s\n", c.Number, c.Items,
			term.Safe(c.Path), cmp.Or(c.Until, "not known"))
	}
	if v.Unread > 0 {
		fmt.Fprintf(w, "warning: the terms of %d records cannot be read, so they may be due too: a key or their files are missing. "+
			"After a recovery, give the newest shares\n", v.Unread)
	}
}

// writeTable writes the list to fill in. The rows of containers have no number, so an appraisal passes them over.
func (v dueListView) writeTable(w io.Writer) error {
	if _, err := io.WriteString(w, "\ufeff"); err != nil {
		return err
	}
	rows := [][]string{append(appraisal.Header(), "档号 code", "说明 note")}
	for _, r := range slices.Concat(v.Records, v.Items) {
		note := ""
		if r.SharedFiles > 0 {
			note = fmt.Sprintf("%[1]d 个文件为其他件共用，予以保留 files that stay with another item: %[1]d", r.SharedFiles)
		}
		if r.UnverifiedImport {
			note = strings.TrimSpace("由 0.4 版导入，保管期限可能读错，请先重新生成导入方案 " + unverifiedImport + " " + note)
		}
		if ended := endedNotes[r.State]; ended != "" && !r.LeftOut {
			note = strings.TrimSpace(ended + " " + note)
		}
		if r.Held {
			note = strings.TrimSpace("暂缓销毁 held " + note)
		}
		rows = append(rows, []string{r.Number, "", "", sheet.Cell(r.Registrant), sheet.Cell(r.Title), strconv.Itoa(int(r.Formed)),
			strconv.Itoa(int(r.Retention)), r.Until, sheet.Cell(r.Code), note})
	}
	for _, c := range v.Containers {
		note := fmt.Sprintf("登记号 %[1]s：%[2]s 中有 %[3]d 件已到期，但该文件无法拆分，保存到最后一件到期 "+
			"%[3]d items are due in a file that cannot be cut, and is kept until its last item is due", c.Number, c.Path, c.Items)
		rows = append(rows, []string{"", "", "", sheet.Cell(c.Registrant), sheet.Cell(c.Title), "", "", c.Until, "", note})
	}
	out := csv.NewWriter(w)
	out.UseCRLF = true
	return out.WriteAll(rows)
}
