package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"syscall"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/admin/move"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/programs"
	"dengbei/node/internal/trust/replica"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// A node gives up when its state is damaged again after maxRebuilds rebuilds, none of which lasted for stableAfter.
const (
	maxRebuilds = 3
	stableAfter = 10 * time.Minute
)

// Run starts the centre whose data directory cfg names and returns when ctx has ended and everything has stopped: first
// the ports, then leadership is handed over, then the state is closed. ready, if not nil, is called once all ports
// listen. A node whose quorum is away starts all the same and keeps trying.
//
// A node that finds its state damaged stops, rebuilds it and starts again, without another call of ready. It also
// starts again when its operator changes its addresses.
func Run(ctx context.Context, cfg config.Config, log *slog.Logger, ready func(Addresses)) error {
	return run(ctx, cfg, nil, nil, log, ready)
}

// run takes over web, unless that is nil, as the web port's listener. shares are those of the set-up form.
func run(ctx context.Context, cfg config.Config, web net.Listener, shares replacement.Shares, log *slog.Logger, ready func(Addresses)) error {
	if err := datadir.CheckPresent(cfg); err != nil {
		return err
	}
	if err := datadir.CheckFormat(cfg); err != nil {
		return err
	}

	var repaired *registry.DamageError
	var previous *config.Config // until the one after it has served
	for rebuilds := 0; ; rebuilds++ {
		if err := move.Check(cfg); err != nil {
			return err
		}

		n, began, served := newNode(programs.Find(ctx, cfg), log), time.Now(), false
		n.repaired, n.webListener, n.shares = repaired, web, shares
		err := n.serve(ctx, func(a Addresses) {
			if ready != nil {
				ready(a)
			}
			ready, served, previous = nil, true, nil
		})
		if web != nil {
			_ = web.Close() // a node that has served has closed it
			web = nil
		}
		if !served && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)) {
			log.Error("the node waits for room on its disk to start", "dir", cfg.DataDir, "err", err)
			if job.Sleep(ctx, 5*roomRetry); ctx.Err() != nil {
				return err
			}
			rebuilds--
			continue
		}
		damage, damaged := errors.AsType[*registry.DamageError](errors.Join(context.Cause(n.sound), err))
		if !damaged {
			switch next := n.next.Load(); {
			case ctx.Err() != nil, next == nil && previous == nil:
				return err
			case next != nil:
				log.Info("the node starts again with its changed configuration", "err", err)
				previous, cfg = new(n.configInForce()), *next
			default:
				log.Error("the node cannot start with its changed configuration, and goes on with the one before", "err", err)
				previous, cfg = nil, withConsoleChanges(*previous)
			}
			repaired, rebuilds = nil, -1
			continue
		}
		log.Warn("the state is damaged, and is rebuilt", "err", damage)
		if time.Since(began) > stableAfter {
			rebuilds = 0
		}
		if rebuilds == maxRebuilds {
			return fmt.Errorf("%w; it was rebuilt %d times in a row: move the data directory to a sound disk and start the node", damage, rebuilds)
		}
		if err := replica.Rebuild(cfg, damage.Applied, registry.Options{Level: cfg.Level, AwaitRoom: n.awaitRoom, Unwritable: exitUnwritable, Halted: exit}); err != nil {
			return fmt.Errorf("%w; it cannot be rebuilt here: %w; if the cause is not a full disk, %s", damage, err, replica.Remedy)
		}
		repaired, cfg = damage, withConsoleChanges(n.configInForce())
	}
}

// reportRepair raises the alarm for the damage after which this run began.
func (n *Node) reportRepair() {
	if n.repaired != nil {
		n.incidents.Raise(alarm.Healed, message.New("registry.rebuilt", "path", n.cfg.Path(replica.AsideDir)), n.repaired)
	}
}
