package verification

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

var (
	// ErrFalse is returned for a proof that this network has not signed, or that was changed.
	ErrFalse = errors.New("the proof does not verify")
	// ErrContradicts is returned for a validly signed proof of something that the registry lacks. It matches [rpc.ErrNotFound].
	ErrContradicts = message.New("verification.contradicts").Wrap(rpc.ErrNotFound)
)

// Proof is a certificate or an item's proof whose signatures hold.
type Proof struct {
	Record *certificate.Verified
	Item   *certificate.VerifiedItem // nil for a certificate

	inclusion  tlog.ProofFile
	keysMillis int64 // registry time of a checkpoint under the policy that verified it
}

// Confirm checks a certificate or an item's proof against the registry. Valid signatures are not enough, because a server that was put back
// signs a second leaf for the same position and number. A proof from such a second history raises an alarm, unless a recovery explains it.
//
// The error matches [ErrFalse], [ErrContradicts], [ErrLostCheckpoint] or [ErrUnknownKeys], or [rpc.ErrNoLeader] if this replica may only be behind.
func (s *Service) Confirm(ctx context.Context, raw []byte) (*Proof, error) {
	p, err := verifyProof(s.c.Ledger.State(), raw)
	if errors.Is(err, ErrFalse) {
		p, err = s.verifyOtherKeys(ctx, raw)
	}
	if err != nil {
		return nil, err
	}

	if p.Record.TreeSize > s.c.Ledger.State().Size() {
		if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
		}
	}
	sameLeaf, sameTree, err := p.compare(s.c.Ledger.State())
	if err != nil {
		return nil, err
	}
	if sameLeaf && sameTree {
		return p, nil
	}

	// A recovery gives up whatever else the keys from before it have signed.
	network, err := s.c.Ledger.State().Network()
	if err != nil {
		return nil, err
	}
	refusal := ErrLostCheckpoint
	if recovered := network.GetRecoveredAtMillis(); recovered == 0 || recovered < p.keysMillis {
		refusal = ErrContradicts
		s.reportOtherHistory(message.New("about.record", "record", p.Record.Number))
	}

	// The histories may have parted after this leaf. A correction is a later leaf, which only the same tree confirms.
	if sameLeaf && (p.Item == nil || p.Item.Correction == nil) {
		return p, nil
	}
	return nil, refusal
}

func (s *Service) reportOtherHistory(detail error) {
	s.c.Incidents.Raise(alarm.Certificate, message.New("verification.other_history"), detail)
	s.c.Contradicted()
}

// compare reports whether the registry has the proof's leaf, and the whole tree of its checkpoint.
func (p *Proof) compare(state *registry.State) (sameLeaf, sameTree bool, _ error) {
	signed, size := tlog.Checkpoint{Size: p.Record.TreeSize, Root: p.Record.Root}, state.Size()
	if p.inclusion.Index >= size {
		return false, false, nil
	}

	// No other leaf leads along the proof's path to its root.
	leaf, err := state.Leaf(p.inclusion.Index)
	if err != nil {
		return false, false, err
	}
	sameLeaf = p.inclusion.CheckInclusion(signed, leaf) == nil
	if signed.Size > size {
		return sameLeaf, false, nil
	}

	root, err := state.Root(signed.Size)
	return sameLeaf, root == signed.Root, err
}

// verifyProof checks the signatures under the present policy, or else under that of the proof's position.
func verifyProof(state *registry.State, raw []byte) (*Proof, error) {
	inclusion, err := tlog.ParseProof(logProofOf(raw))
	if err != nil {
		return nil, ErrFalse
	}

	latest, err := state.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	now, err := state.Policy()
	if err != nil {
		return nil, err
	}
	p := &Proof{inclusion: inclusion, keysMillis: latest.GetPublishedAtMillis()}
	if p.verify(raw, now) == nil {
		return p, nil
	}

	covering, then, err := checkpoint.CoveredBy(state, max(inclusion.Index, certificate.ItemPosition(raw)))
	if errors.Is(err, rpc.ErrNotPublished) || err == nil && p.verify(raw, then) != nil {
		return nil, ErrFalse
	}
	if p.keysMillis = covering.GetPublishedAtMillis(); p.Item != nil {
		p.Item.DropRetired(now)
	}
	return p, err
}

func (p *Proof) verify(raw []byte, policy *tlog.Policy) (err error) {
	if !certificate.IsItemProof(raw) {
		p.Record, err = certificate.Verify(raw, policy)
		return err
	}

	if p.Item, err = certificate.VerifyItem(raw, policy); err == nil {
		p.Record = p.Item.Record
	}
	return err
}

// logProofOf cuts off what stands before the log's proof in that of an item: its format, the item and any correction.
func logProofOf(raw []byte) []byte {
	if certificate.IsItemProof(raw) {
		return raw[bytes.Index(raw, []byte("\nc2sp.org/"))+1:]
	}
	return raw
}
