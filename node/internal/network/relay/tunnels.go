package relay

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/xtaci/smux"

	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
)

const (
	retryEvery = time.Second

	// wrongAddressPause follows an answer that is of no use: a centre without a vote, or a voter that has a tunnel at another address.
	wrongAddressPause = 5 * time.Second
)

var errSecondAddress = errors.New("that voter has a tunnel already")

// Tunnels keeps this node's tunnels to the voters open. It is safe for concurrent use.
type Tunnels struct {
	dialer     *Dialer
	mux        *identity.Mux
	log        *slog.Logger
	instance   string
	isDeclared func() bool

	running sync.WaitGroup
	voters  sync.Map // the server IDs of those that have a tunnel

	mu     sync.Mutex // guards the rest, held for an instant
	kept   map[string]context.CancelFunc
	closed bool
}

// NewTunnels returns one that hands incoming streams to mux. isDeclared reports whether this centre waits for the new machine of a lost
// one, which calls without a credential.
func NewTunnels(d *Dialer, mux *identity.Mux, log *slog.Logger, isDeclared func() bool) *Tunnels {
	return &Tunnels{dialer: d, mux: mux, log: log, instance: rand.Text(), isDeclared: isDeclared, kept: map[string]context.CancelFunc{}}
}

// Keep follows the voters' addresses, or ends all tunnels if none is wanted. It does not wait for any.
func (t *Tunnels) Keep(wanted bool) {
	var addresses []string
	if wanted {
		addresses = t.dialer.hubAddresses(t.dialer.ServerID)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	for address, end := range t.kept {
		if !slices.Contains(addresses, address) {
			end()
			delete(t.kept, address)
		}
	}

	for _, address := range addresses {
		if t.kept[address] == nil && !t.closed {
			ctx, end := context.WithCancel(context.Background())
			t.kept[address] = end
			t.running.Go(func() { t.keepOpen(ctx, address) })
		}
	}
}

// Close ends all tunnels, and waits for that.
func (t *Tunnels) Close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()

	t.Keep(false)
	t.running.Wait()
}

func (t *Tunnels) keepOpen(ctx context.Context, address string) {
	for ctx.Err() == nil {
		began := time.Now()
		err := t.run(ctx, address)
		t.log.Debug("no tunnel to a voter", "peer", address, "err", err)

		pause := retryEvery
		if errors.Is(err, errNoVoter) || errors.Is(err, errSecondAddress) {
			pause = wrongAddressPause
		}
		job.Sleep(ctx, pause-time.Since(began))
	}
}

// run opens both lanes, and returns when either has ended.
func (t *Tunnels) run(ctx context.Context, address string) error {
	ctx, end := context.WithCancelCause(ctx)
	var serving sync.WaitGroup
	defer serving.Wait()
	defer end(nil)

	for _, lane := range []string{callLane, fileLane} {
		conn, err := t.dialer.dialHub(ctx, address)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, func() { _ = conn.NetConn().Close() }) // a TLS farewell could wait for a dead line

		// Two tunnels of one process would replace each other without end.
		if hub, err := identity.PeerOf(conn.ConnectionState()); err == nil && lane == callLane {
			if _, isSecond := t.voters.LoadOrStore(hub.Subject.ServerID(), true); isSecond {
				return errSecondAddress
			}
			defer t.voters.Delete(hub.Subject.ServerID())
		}

		request := identity.RelayRequest{Verb: identity.RelayAttach, Object: t.instance, Lane: lane}
		if err := request.Send(ctx, conn); err != nil {
			return err
		}
		serving.Go(func() { end(t.serve(conn)) })
	}

	<-ctx.Done()
	return context.Cause(ctx)
}

// serve hands a lane's streams to the peer port until the lane ends.
func (t *Tunnels) serve(conn *tls.Conn) (err error) {
	isStandIn := conn.ConnectionState().NegotiatedProtocol == protoStandIn

	var lane net.Conn = conn
	if !isStandIn { // so that it is closed when the voter's credential counts no more
		if lane, err = t.mux.Adopt(conn); err != nil {
			return err
		}
	}
	session, err := smux.Server(lane, sessionConfig())
	if err != nil {
		return errors.Join(err, lane.Close())
	}
	defer session.Close()

	for {
		stream, err := session.AcceptStream()
		if err != nil {
			return err
		}
		if isStandIn && !t.dialer.lacksVoters() {
			return errNoVoter
		}

		// A voter has checked who asks for a stream. A stand-in could be anybody.
		membersOnly := isStandIn && !t.isDeclared()
		t.mux.Take(stream, membersOnly)
	}
}
