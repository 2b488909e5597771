package doctor

import (
	"context"
	"time"

	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// confinement asks the node, because the doctor's own process has neither its environment nor its restrictions.
func (e *examination) confinement(ctx context.Context) {
	const (
		check      = "confinement"
		usePackage = "install the package, and run the node as its dengbei.service"
		programs   = "converters, OCR and the viewer's workers"
	)
	var reply *nodepb.SettingsReply
	_ = askWithin(ctx, 30*time.Second, e.cfg, home(e.cfg), func(ctx context.Context, c *rpc.Client) (err error) { // a failure is the default case
		reply, err = c.Operation.Settings(ctx, &nodepb.SettingsRequest{Confinement: true})
		return err
	})

	switch render.Confinement(reply.GetConfinement()) {
	case render.ByService:
		e.find(check, Good, "", "%s run in the render service, which can reach neither the data directory nor the network", programs)
	case render.ByLandlock:
		e.find(check, Look, usePackage, "Landlock keeps converters from the keys, but the viewer's workers run with the node's rights")
	case render.Unconfined:
		e.find(check, Look, usePackage, "%s can read the node's keys: there is no render service and no Landlock", programs)
	case render.WeakService:
		e.find(check, Bad, "undo the changes that `systemctl cat dengbei-render@.service` shows",
			"the render service has the node's user, or can reach the data directory or the network")
	case render.NoAnswer:
		e.find(check, Bad, "systemctl restart dengbei-render.socket; if that does not help, journalctl -u 'dengbei-render*' says why",
			"the render service does not answer, so %s do not run", programs)
	default:
		e.find(check, Unknown, "", "not checked: the node does not report it")
	}

	for _, path := range reply.GetUnreadable() {
		e.find(check, Bad, "move it below /usr/local or /opt, and let all users read it", "the render service cannot read %s", path)
	}
}
