package registrant

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// historyOptions are the flags with which supervision centres writes a file.
type historyOptions struct {
	out, from, to, lang string
}

type historyView struct {
	File     string `json:"file"`
	FirstDay string `json:"first_day"`
	LastDay  string `json:"last_day"`
	Centres  int    `json:"centres"`
}

func (o historyOptions) write(ctx context.Context, a *cli.App, c *rpc.Client) (err error) {
	req := &nodepb.CentreHistoryRequest{Format: strings.TrimPrefix(strings.ToLower(filepath.Ext(o.out)), "."), Lang: o.lang}
	if req.GetFormat() != "xlsx" && req.GetFormat() != "csv" {
		return term.Usage(message.New("usage.out_table"))
	}
	if req.FromMillis, err = cli.DayMillis("--from", o.from); err != nil {
		return err
	}
	if req.UntilMillis, err = cli.DayMillis("--to", o.to); err != nil {
		return err
	}
	if o.to != "" {
		req.UntilMillis += (24 * time.Hour).Milliseconds()
	}

	reply, err := c.Centres.History(ctx, req)
	if err != nil {
		return err
	}
	if err := cli.WriteFileDurable(o.out, reply.GetFile(), 0o644, true); err != nil {
		return err
	}

	v := historyView{File: o.out, FirstDay: reply.GetFirstDay(), LastDay: reply.GetLastDay(), Centres: len(reply.GetCentres())}
	return a.Print(v, func(w io.Writer) {
		fmt.Fprintf(w, "wrote %d centres, %s to %s, to %s\n", v.Centres, v.FirstDay, v.LastDay, term.Safe(v.File))
	})
}
