package replacement

import (
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// errChanged is returned when the network is no longer as it was at the declaration.
var errChanged = message.New("loss.changed").Wrap(rpc.ErrState)

func errAnswers(code string) error {
	return message.New("loss.answers", "centre", code).Wrap(rpc.ErrState)
}

func errSilent(code string) error {
	return message.New("loss.silent", "centre", code).Wrap(rpc.ErrState)
}

// answered reports whether a centre gave this answer itself. A refusal is one too.
func answered(err error) bool { return err == nil || rpc.Reason(err) != "" }

// fromSurvivor says which survivor a call has failed at. Passed on as it is, the failure would read as this node's own.
func fromSurvivor(serverID string, err error) error {
	switch code := codeOf(serverID); {
	case err == nil:
		return nil
	case !answered(err):
		return errSilent(code)
	default:
		return message.New("about.centre", "centre", code).Wrap(err)
	}
}
