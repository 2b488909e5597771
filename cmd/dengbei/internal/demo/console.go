package demo

import (
	"context"

	"golang.org/x/sync/errgroup"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/loopback"
	"dengbei/node/console"
	"dengbei/node/rpc"
)

// serveConsoles prints a signed-in address for a unit and for each role at its centre, and serves them in g until ctx ends.
func (d *demo) serveConsoles(ctx context.Context, g *errgroup.Group, unit *demoRegistrant) error {
	c := unit.centre
	d.say("请在浏览器中打开 open the console of %s %s in a browser on this machine:", c.code, c.name)
	for _, desk := range []struct {
		name   string
		target rpc.Target
	}{
		{"登记员 registrar", cli.TargetOf(c.config, cli.AsRegistrar)},
		{"保管员 custodian", cli.TargetOf(c.config, cli.AsCustodian)},
		{"系统管理员 operator", cli.TargetOf(c.config, cli.AsOperator)},
		{"安全保密管理员 security", cli.TargetOf(c.config, cli.AsSecurity)},
		{"审计员 auditor", cli.TargetOf(c.config, cli.AsAuditor)},
		{unit.name + " unit", unit.target()},
	} {
		client, err := rpc.Dial(ctx, desk.target)
		if err != nil {
			return err
		}
		s, err := loopback.Listen()
		if err != nil {
			client.Close()
			return err
		}
		d.more("%s  %s", s.URL(), desk.name)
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
