package replacement

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// LeadAlone is [Machine.Lead] where every member of the loaded registry is lost. sealing are the centre's keys from escrow.
func (m *Machine) LeadAlone(caDir string, sealing []string, t Terms) error {
	network, err := m.State().Network()
	if err != nil {
		return err
	}
	keys, err := keyring.Load(m.cfg, network.GetOrigin(), nil)
	if err != nil {
		return err
	}
	if err := keys.AddRecovered(sealing); err != nil {
		return err
	}

	members, err := m.State().Members()
	if err != nil {
		return err
	}
	t.Lost = serverIDs(members)
	return m.Lead(caDir, t, nil)
}

const probeTimeout = 10 * time.Second

// CheckAllSilent refuses while a server of the network answers at the address of any member.
func (m *Machine) CheckAllSilent(ctx context.Context) error {
	network, err := m.State().Network()
	if err != nil {
		return err
	}
	members, err := m.State().Members()
	if err != nil {
		return err
	}

	if len(outgoingOnly(members)) > 0 {
		if err := m.checkNobodyCalls(ctx, network.GetName()); err != nil {
			return err
		}
	}

	var probes sync.WaitGroup
	results := make([]error, len(members))
	for i, x := range members {
		probes.Go(func() { results[i] = m.checkSilentAt(ctx, network.GetName(), x.GetPeerAddress()) })
	}
	probes.Wait()
	return cmp.Or(append(results, ctx.Err())...) // a cancelled call proves no silence
}

// checkSilentAt goes by the name in the server's credential, unverified: its CA may be newer than the registry, and it can only refuse.
func (m *Machine) checkSilentAt(ctx context.Context, network, address string) error {
	var code atomic.Pointer[string]
	conf := identity.EnrolTLS(identity.Token{}, nil, identity.ProtoGRPC)
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		if s, err := identity.SubjectOf(cs.PeerCertificates[0]); err == nil && s.Network == network {
			code.Store(&s.Code)
		}
		return identity.ErrUntrusted
	}
	client, err := rpc.DialEnrolment(address, m.cfg.ProxyURL(), conf)
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, _ = client.Survivors.Notice(ctx, &nodepb.LossNoticeRequest{}) // it only starts the handshake
	if centre := code.Load(); centre != nil {
		return message.New("loss.set_answers", "centre", *centre, "address", address).Wrap(rpc.ErrState)
	}
	return nil
}

// LaterSerial returns the serial of a certificate that is of this year and newer than the loaded registry, or else 0. Its signatures are not
// checked: the keys may be newer too, and a false one can only enlarge the jump.
func (m *Machine) LaterSerial(raw []byte) (uint64, error) {
	state := m.State()
	network, err := state.Network()
	if err != nil {
		return 0, err
	}
	raw = certificate.FromPaper(raw)
	proof, err := tlog.ParseProof(raw)
	if err != nil {
		return 0, err
	}
	if !bytes.HasPrefix(proof.Checkpoint, []byte(network.GetOrigin()+"\n")) {
		return 0, fmt.Errorf("it is of another log than %s: %w", network.GetOrigin(), rpc.ErrInvalid)
	}

	c, err := certificate.Parse(raw)
	if err != nil {
		return 0, err
	}
	text, _ := c.Value(tlog.FieldNumber)
	n, err := registry.ParseNumber(text)
	if err != nil {
		return 0, err
	}

	year := registry.Year(max(time.Now().UnixMilli(), state.NowMillis()))
	switch rec, err := state.RecordByNumber(text); {
	case err == nil:
		if commitment, err := registry.Commitment(network.GetOrigin(), rec); err != nil || commitment == c.Commitment() {
			return 0, err
		}
		return 0, fmt.Errorf("the snapshot has another record under %s: %w", n, rpc.ErrDiverged)
	case !errors.Is(err, registry.ErrNotFound):
		return 0, err
	case n.Year > year:
		return 0, fmt.Errorf("%s is of a later year than this machine's clock: set the clock: %w", n, rpc.ErrInvalid)
	case n.Year < year:
		return 0, nil
	}
	return n.Serial, nil
}
