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

type connectionView struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Address string `json:"address"`
	Result  string `json:"result"`
}

func networkConnectionsCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use: "connections", Short: "test the connections to and from every member, and list those that fail between the others",
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Reachability.Show(ctx, &nodepb.ShowReachabilityRequest{AllPairs: true})
		if err != nil {
			return err
		}
		v := struct {
			Connections []connectionView `json:"connections"`
		}{[]connectionView{}}
		code := func(x *nodepb.Connection) string { return strings.Split(x.GetServerId(), "-")[0] }
		add := func(from, to string, x *nodepb.Connection) {
			v.Connections = append(v.Connections, connectionView{from, to, x.GetAddress(), strings.ToLower(x.GetResult().String())})
		}
		for _, p := range r.GetPeers() {
			peer := code(p.GetOutgoing())
			add(c.Subject.Code, peer, p.GetOutgoing())
			add(peer, c.Subject.Code, p.GetIncoming())
			for _, x := range p.GetFailed() {
				add(peer, code(x), x)
			}
		}
		return a.Print(v, func(w io.Writer) {
			fmt.Fprintln(w, "FROM    TO      RESULT      ADDRESS")
			for _, x := range v.Connections {
				fmt.Fprintf(w, "%s  %s  %-10s  %s\n", x.From, term.Safe(x.To), x.Result, term.Safe(x.Address))
			}
		})
	})
}
