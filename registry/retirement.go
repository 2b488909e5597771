package registry

import (
	"fmt"
	"slices"

	"filippo.io/age"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// retirementLevel is the level from which a member's sealing key can change.
const retirementLevel = 6

// maxRetiredKeys bounds a member's entry, which is read for every call.
const maxRetiredKeys = 500

// RetirementStatement is the member statement, with the order "retire", by which a centre's own authority replaces its sealing key:
//
//	retired <age recipient>
//	sealing <age recipient>
func RetirementStatement(origin string, c *registrypb.RetireKeys) []byte {
	b := memberStatement(origin, ServerID(c.GetCode(), c.GetSerial()), "retire")
	return appendLine(appendLine(b, "retired", c.GetRetiredRecipient()), "sealing", c.GetSealingRecipient())
}

func (t *tx) retireKeys(c *registrypb.RetireKeys) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	switch next := c.GetSealingRecipient(); {
	case refused.Reject != RejectNone:
		return refused
	case next == m.GetSealingRecipient():
		return Result{Existing: true, Member: MemberID(m)}
	case slices.Contains(m.GetRetiredRecipients(), next):
		return refuse(RejectKeyTaken, "%s has retired this sealing key", MemberID(m))
	case next == "" || c.GetRetiredRecipient() != m.GetSealingRecipient():
		return refuse(RejectMalformed, "%s has another sealing key than the one to retire", MemberID(m))
	case len(m.GetRetiredRecipients()) >= maxRetiredKeys:
		return refuse(RejectMalformed, "%s has retired %d sealing keys, and has to be enrolled again", MemberID(m), maxRetiredKeys)
	case tlog.VerifyStatement(m.GetAuthorityVkey(), RetirementStatement(t.net.GetOrigin(), c), c.GetSignature()) != nil:
		return refuse(RejectSignature, "sealing key of %s", MemberID(m))
	}
	return t.changeMember(m, func(m *registrypb.Member) {
		m.RetiredRecipients = append(m.RetiredRecipients, m.GetSealingRecipient())
		m.SealingRecipient, m.KeysRetiredAtMillis = c.GetSealingRecipient(), t.meta.now
	})
}

// admitRetirement tries the key: one that nothing can be sealed to would stop registration at every centre below.
func admitRetirement(c *registrypb.RetireKeys) error {
	//lint:ignore SA1019 the released formats have X25519 keys
	r, err := age.ParseX25519Recipient(c.GetSealingRecipient())
	if err == nil {
		_, err = r.Wrap(make([]byte, 16))
	}
	if err != nil {
		return fmt.Errorf("centre %.12q needs an age recipient: %w", c.GetCode(), ErrMalformed)
	}
	return nil
}
