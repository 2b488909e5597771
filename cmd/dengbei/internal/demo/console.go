package demo

import (
	"context"

	"golang.org/x/sync/errgroup"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/loopback"
	"dengbei/node/console"
	"dengbei/node/rpc"
)

// desk is one person's console.
type desk struct {
	name   string
	target rpc.Target
	page   string // that its address opens
}

// serveConsoles prints a signed-in address for the province's operator, for a unit and for each role at its centre. It serves them in g
// until ctx ends.
func (d *demo) serveConsoles(ctx context.Context, g *errgroup.Group, unit *demoRegistrant) error {
	province := d.centre(founderCode)
	err := d.serveDesks(ctx, g, province, desk{"省级系统管理员 province", cli.TargetOf(province.config, cli.AsOperator), "network"})
	if err != nil {
		return err
	}

	c := unit.centre
	return d.serveDesks(ctx, g, c,
		desk{name: "登记员 registrar", target: cli.TargetOf(c.config, cli.AsRegistrar)},
		desk{name: "保管员 custodian", target: cli.TargetOf(c.config, cli.AsCustodian)},
		desk{name: "系统管理员 operator", target: cli.TargetOf(c.config, cli.AsOperator)},
		desk{name: "安全保密管理员 security", target: cli.TargetOf(c.config, cli.AsSecurity)},
		desk{name: "审计员 auditor", target: cli.TargetOf(c.config, cli.AsAuditor)},
		desk{name: unit.name + " unit", target: unit.target()},
	)
}

func (d *demo) serveDesks(ctx context.Context, g *errgroup.Group, c *demoCentre, desks ...desk) error {
	d.say("请在浏览器中打开 open the console of %s %s in a browser on this machine:", c.code, c.name)
	for _, desk := range desks {
		client, err := rpc.Dial(ctx, desk.target)
		if err != nil {
			return err
		}
		s, err := loopback.Listen()
		if err != nil {
			client.Close()
			return err
		}
		d.more("%s  %s", s.URL()+desk.page, desk.name)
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
