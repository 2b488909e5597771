// Package amendment keeps an amendment from hiding items. It shows what the amendment does to the record that it supersedes, and lets two
// officers withdraw the items that remain there.
package amendment

import (
	"crypto/rand"
	"strconv"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Config is what a [Service] works with.
type Config struct {
	Centre     string
	Keys       *keyring.Keys
	Ledger     *ledger.Ledger
	Outbox     *ledger.Outbox
	Continuity *continuity.Service
	Quarantine *intake.Quarantine
	Leftovers  *leftover.Service
	Issuer     func(unit string) (string, error) // the officer who has issued a unit's first key, or ""
}

// Service signs and compares amendments. It is safe for concurrent use.
type Service struct{ c Config }

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// What becomes of left-out items. The values are public: add, never rename.
const (
	outcomeStay   = "stay"
	outcomeReturn = "return" // see [continuity.Service.AwaitsRemaining]
	outcomeLeave  = "leave"
)

// outcomeFor says what would become of the items that an amendment of a record leaves out.
func outcomeFor(old *registrypb.Record) string {
	if old.GetSeries() != "" || old.GetContent().GetReportYear() != 0 { // each version stands for the whole
		return outcomeLeave
	}
	return outcomeStay
}

// MayAccept refuses an amendment of imported holdings to the officer who has issued the key that signed it. She may have done so alone,
// before the import.
func (s *Service) MayAccept(sub *intake.Submission, officer identity.Subject) error {
	for i := range sub.Records {
		if sub.Records[i].Amends == "" || recordinfo.IsRemainder(sub.Batch) {
			continue
		}
		old, err := s.c.Ledger.State().RecordByNumber(sub.Records[i].Amends)
		if err != nil {
			return err
		}
		if old.GetImport() == nil {
			continue
		}

		issuer, err := s.c.Issuer(sub.Registrant)
		if err == nil && issuer == call.AccountOf(officer) {
			err = message.New("amendment.issuer").Wrap(rpc.ErrState)
		}
		return err
	}
	return nil
}

// Sign returns the authority's word that a record of an accepted submission takes the place of a registered one.
func (s *Service) Sign(keys *keyring.SigningKeys, id digest.Digest, sub *intake.Submission, ordinal int, c *continuity.Continuation) (*registrypb.Amendment, error) {
	state := s.c.Ledger.State()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	old, err := s.amendedBy(sub, ordinal)
	if err != nil {
		return nil, err
	}

	out := &registrypb.Amendment{Number: old.GetNumber(), Seq: old.GetSeq(), Seed: make([]byte, tlog.SeedSize)}
	rand.Read(out.Seed)
	if outcomeFor(old) == outcomeStay {
		out.LeftOut = c.Remaining()
	}
	statement := tlog.SupersessionStatement(network.GetOrigin(), old.GetNumber(), old.GetSeq(), id.Hex()+"/"+strconv.Itoa(ordinal))
	out.Signature, err = keys.SignFor(state, state.Size(), statement)
	return out, err
}

// amendedBy returns the record that one of a submission may take the place of. The centre's own remainder needs no unit's right.
func (s *Service) amendedBy(sub *intake.Submission, ordinal int) (*registrypb.Record, error) {
	state := s.c.Ledger.State()
	if recordinfo.IsRemainder(sub.Batch) {
		return state.RecordByNumber(sub.Records[ordinal].Amends)
	}
	registrant, err := state.Registrant(sub.Registrant)
	if err != nil {
		return nil, err
	}
	return state.MayAmend(registrant, sub.Records[ordinal].Amends)
}
