package node

import (
	"context"
	"errors"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/admin/move"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
)

// Errors of founding, enrolling and starting.
var (
	// ErrEnrolled is returned when the data directory belongs to a network already.
	ErrEnrolled = datadir.ErrEnrolled
	// ErrRunning is returned when a node must stand still and runs.
	ErrRunning = consensus.ErrRunning
	// ErrMove is returned when the data directory is marked for a move, or is the wrong one for a step of it.
	ErrMove = move.ErrRefused
	// ErrNewerFormat is returned for a data directory that a later release has changed.
	ErrNewerFormat = datadir.ErrNewerFormat
)

type (
	// FoundOptions describe a new network.
	FoundOptions = cluster.FoundOptions
	// Founded is what a founder needs to know.
	Founded = cluster.Founded
	// Enrolled is what a new member needs to know.
	Enrolled = cluster.Enrolled
)

// Found makes the data directory of the first voter of a new network: CA, log key, credentials. The network exists once
// the node was started. A directory that belongs to a network gives [ErrEnrolled].
func Found(cfg config.Config, o FoundOptions) (*Founded, error) { return cluster.Found(cfg, o) }

// FoundedAs returns what [Found] has returned, if it has made the data directory with the same options. Any other directory of a
// network gives [ErrEnrolled].
func FoundedAs(cfg config.Config, o FoundOptions) (*Founded, error) { return cluster.FoundedAs(cfg, o) }

// EnrolledWith returns what [Enrol] has returned, if it has made the data directory with that token; an empty one stands for any. Any
// other directory of a network gives [ErrEnrolled].
func EnrolledWith(cfg config.Config, token string) (*Enrolled, error) {
	return cluster.EnrolledWith(cfg, token)
}

// CheckConfig returns what [Found] would refuse in a configuration that [config.Load] has accepted. It writes nothing.
func CheckConfig(cfg config.Config) error { return cluster.CheckConfig(cfg) }

// Enrol joins the network that issued token, into an empty data directory. It may be repeated with the same token after
// an interruption, from the same directory. It listens on the peer port, and leaves the token unused unless the voters reach it there.
func Enrol(ctx context.Context, cfg config.Config, token string) (*Enrolled, error) {
	return cluster.Enrol(ctx, cfg, token, true)
}

// EnrolWithoutCallBack is [Enrol] for a data directory that is prepared elsewhere than it will run.
func EnrolWithoutCallBack(ctx context.Context, cfg config.Config, token string) (*Enrolled, error) {
	return cluster.Enrol(ctx, cfg, token, false)
}

// TakeCA puts the network's CA, from a copy of its directory, on the centre whose data directory cfg names, which must be a
// voter. From its next start on the network takes it for the CA's holder, whatever has become of the one before.
func TakeCA(cfg config.Config, dir string) error { return cluster.TakeCA(cfg, dir) }

// RecoverCA is [TakeCA] for a stopped node, with the secret of the CA's escrow shares. The CA issues nothing until it is rotated.
func RecoverCA(cfg config.Config, secret identity.Secret) error {
	s, err := openStopped(cfg)
	if err != nil {
		return err
	}
	e := logbook.Entry{Action: oversight.ActionRecovery, Outcome: logbook.Done, Object: "CA from escrow"}
	if err = cluster.RecoverCA(cfg, s.fsm.State(), secret); err != nil {
		e.Outcome, e.Reason = logbook.Failed, rpc.ReasonOf(err)
	}
	return errors.Join(err, s.oversight.Note(e), s.close())
}

// BeginMove marks the data directory of a stopped node for a move to another machine. Neither it nor a copy starts while it has the mark.
func BeginMove(cfg config.Config) error { return move.Begin(cfg) }

// FinishMove removes the mark from a copy, and refuses the old directory.
func FinishMove(cfg config.Config) error { return move.Finish(cfg) }

// CancelMove removes the mark from the old directory. No copy may have run, or run later.
func CancelMove(cfg config.Config) error { return move.Cancel(cfg) }

// InspectionOf reads the scheme and the options that a centre's inspection settings name.
func InspectionOf(c config.Inspection) (scheme fournature.Scheme, options fournature.Options, err error) {
	return inspection.Of(c)
}
