package checkpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Signer signs this centre's statements over registered records as they come, so that certificates can be rendered. It
// signs for what the authority has decided on, and for nothing that somebody else has registered in its name.
type Signer struct {
	centre string
	ledger *ledger.Ledger
	repos  *storage.Repositories
	keys   *keyring.Keys
	alarm  func(what *message.Message, err error)
	copies func() int // other centres that hold a record before its certificate is made

	corroborated func() (size uint64, err error)

	next  uint64 // the first position that was not looked at
	again uint64 // one more than the first that was left because too few centres hold it; 0: none was
	alone bool   // the next record waits for a second centre
}

const (
	statementsAtOnce = 256

	// corroborationPoll is how soon a waiting record is looked at again: a second centre's answer does not change the registry.
	corroborationPoll = 100 * time.Millisecond
)

// job signs the statements of new records.
func (s *Signer) job() job.Job {
	return job.Job{
		Name: "sign-statements", Changed: s.ledger.Changed, Settle: 50 * time.Millisecond, Retry: job.Backoff{First: time.Second},
		Failure: job.Warn("statements not signed"), Run: s.run,
	}
}

func (s *Signer) run(ctx context.Context) (time.Duration, error) {
	next, err := job.Batches(s.Some)(ctx)
	if next == 0 && err == nil && s.alone {
		next = corroborationPoll
	}
	return next, err
}

// Some signs the next statements and returns how many records it looked at.
func (s *Signer) Some(ctx context.Context) (int, error) {
	state := s.ledger.State()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	covered, err := s.corroborated()
	if err != nil {
		return 0, err
	}
	uncovered := func(r *registrypb.Record) bool { return r.GetSeq() >= covered }

	first, err := state.Unsigned(s.centre, s.next, 1)
	if s.alone = slices.ContainsFunc(first, uncovered); err != nil || len(first) == 0 || s.alone {
		if s.again > 0 {
			s.next, s.again = s.again-1, 0
		}
		return 0, err
	}
	// Until the keys are back it cannot be told what was decided here, and what waits is not read again and again.
	if recovering, err := s.repos.Recovering(); err != nil || recovering {
		return 0, err
	}
	records, err := state.Unsigned(s.centre, s.next, statementsAtOnce)
	if records = slices.DeleteFunc(records, uncovered); err != nil || len(records) == 0 {
		return 0, err
	}
	now, err := s.keys.Signing()
	if err != nil {
		return 0, err
	}
	authorities, err := state.Authorities()
	if err != nil {
		return 0, err
	}
	c := &registrypb.SignStatement{Authority: s.centre, Vkey: now.VKey}
	for _, r := range records {
		if held, err := s.held(state, r); err != nil {
			return 0, err
		} else if !held || registry.Blocked(r) { // the decision on a blocked record cannot be read
			s.again = cmp.Or(s.again, r.GetSeq()+1)
			continue
		}
		if err := s.Decided(authorities, r); err != nil {
			s.alarm(message.New("record.forged"), err)
			continue
		}
		commitment, err := registry.Commitment(network.GetOrigin(), r)
		if err != nil {
			return 0, err
		}
		sig, err := now.SignFor(state, r.GetSeq(), registry.CertificateStatement(network.GetOrigin(), r.GetNumber(), r.GetSeq(), commitment))
		if err != nil {
			return 0, err
		}
		c.Signatures = append(c.Signatures, &registrypb.StatementSignature{Seq: r.GetSeq(), Signature: sig})
	}
	if len(c.GetSignatures()) > 0 {
		if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_SignStatement{SignStatement: c}}); err != nil {
			return 0, err
		}
	}
	s.next = records[len(records)-1].GetSeq() + 1
	return len(records), nil
}

// held reports whether enough other centres hold a record.
func (s *Signer) held(state *registry.State, r *registrypb.Record) (bool, error) {
	if s.copies() == 0 {
		return true, nil
	}
	copies, err := state.OffsiteCopies(r)
	return len(copies) >= s.copies(), err
}

// Decided returns nil if the authority has decided on just what a record's leaf commits to. Registering takes the node's
// credential only, deciding the authority's key, and one that had not been replaced before.
func (s *Signer) Decided(authorities tlog.PolicySpec, r *registrypb.Record) error {
	hidden, err := s.keys.OpenRecord(r)
	if err != nil {
		return err
	}
	field := func(id tlog.FieldID) string { return hidden.Fields[id.String()] }
	statement := registry.DecisionStatement(r.GetAuthority(), r.GetSubmission(), r.GetOrdinal(),
		field(tlog.FieldManifestSHA256), field(tlog.FieldManifestSM3), field(tlog.FieldReport))
	for _, key := range authorities.AuthorityKeys(s.centre, r.GetSeq()) {
		if key.Verify(r.GetSeq(), statement, r.GetContent().GetDecisionSignature()) == nil &&
			key.Verify(r.GetSeq(), hidden.Endorsed(r), hidden.Fields[keyring.HiddenEndorsement]) == nil {
			return nil
		}
	}
	return fmt.Errorf("%w: decision: %w", message.New("about.record", "record", r.GetNumber()), registry.ErrSignature)
}
