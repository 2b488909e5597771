package demo

import (
	"context"

	"golang.org/x/sync/errgroup"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/loopback"
	"dengbei/node/console"
	"dengbei/node/rpc"
)

// serveConsoles prints a signed-in address for each of a centre's main roles, and serves them in g until ctx ends.
func (d *demo) serveConsoles(ctx context.Context, g *errgroup.Group, c *demoCentre) error {
	d.say("请在浏览器中打开 open the console of %s %s in a browser on this machine:", c.code, c.name)
	for _, desk := range []struct {
		role cli.Role
		name string
	}{{cli.AsRegistrar, "登记员"}, {cli.AsCustodian, "保管员"}, {cli.AsOperator, "系统管理员"}} {
		client, err := rpc.Dial(ctx, cli.TargetOf(c.config, desk.role))
		if err != nil {
			return err
		}
		s, err := loopback.Listen()
		if err != nil {
			client.Close()
			return err
		}
		d.more("%s  %s %s", s.URL(), desk.name, desk.role)
		g.Go(func() error {
			defer client.Close()
			if err := s.Serve(ctx, console.New(client, s.Prefix())); ctx.Err() == nil {
				return err
			}
			return nil
		})
	}
	return nil
}
