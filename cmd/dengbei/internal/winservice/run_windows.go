package winservice

import (
	"context"
	"errors"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/eventlog"

	"dengbei/node/status/message"
)

// Run is the main function of the service. work calls ready once it has started, and returns when ctx ends. Its error goes to the event log.
func Run(work func(ctx context.Context, ready func()) error) error {
	err := svc.Run(Name, handler(work))
	if errors.Is(err, windows.ERROR_FAILED_SERVICE_CONTROLLER_CONNECT) {
		return message.New("agent.not_a_service")
	}
	return err
}

type handler func(ctx context.Context, ready func()) error

// Execute implements [svc.Handler].
func (work handler) Execute(_ []string, requests <-chan svc.ChangeRequest, status chan<- svc.Status) (serviceSpecific bool, exitCode uint32) {
	hint := uint32(changeTimeout.Milliseconds())
	status <- svc.Status{State: svc.StartPending, WaitHint: hint}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	done := make(chan error)
	go func() {
		done <- work(ctx, func() { status <- svc.Status{State: svc.Running, Accepts: svc.AcceptStop | svc.AcceptShutdown} })
	}()
	for {
		select {
		case r := <-requests:
			if r.Cmd == svc.Stop || r.Cmd == svc.Shutdown {
				status <- svc.Status{State: svc.StopPending, WaitHint: hint}
				stop()
			}
		case err := <-done:
			if err == nil {
				return false, 0
			}
			if events, failed := eventlog.Open(Name); failed == nil {
				_ = errors.Join(events.Error(1, err.Error()), events.Close()) // there is nowhere else to report to
			}
			return true, 1
		}
	}
}
