package registry

import (
	"bytes"

	"dengbei/registry/registrypb"
)

func copyOrderKey(holder, repository string) []byte { return key(keyCopyOrder, holder, repository) }

// checkSurplusCopy checks an order that releases a holder's whole copy. Its manifest is that of the holder's newest receipt, and enough
// other members must have signed for as much. Where those lie and whether they are in doubt, the holder judges before it deletes.
func (t *tx) checkSurplusCopy(c *registrypb.ReleaseRecords) (o checkedOrder, refused Result) {
	if refused = t.checkTerms(c); refused.Reject == RejectNone {
		refused = namesNoRecord(c)
	}
	if refused.Reject != RejectNone {
		return o, refused
	}
	m, holder := c.GetManifest(), c.GetTerms().GetHolder()
	repository, ok := load(t, key(keyRepository, m.GetRepository()), &registrypb.Repository{})
	if !ok || repository.GetOwner() != c.GetAuthority() {
		return o, refuse(RejectUnknownRepository, "order by %s: repository %q", c.GetAuthority(), m.GetRepository())
	}
	var surplus *registrypb.Receipt
	others := uint32(0)
	for _, member := range t.members() {
		x, ok := load(t, key(keyReceipt, repository.GetId(), byte(0), member.GetCode()), &registrypb.Receipt{})
		switch {
		case !ok || !Active(member) || x.GetHolderSerial() != member.GetSerial() || member.GetCode() == repository.GetOwner():
		case member.GetCode() == holder:
			surplus = x
		case x.GetManifestSequence() >= m.GetSequence():
			others++
		}
	}
	if surplus == nil || surplus.GetManifestSequence() != m.GetSequence() || !bytes.Equal(surplus.GetManifest(), m.GetDigest()) {
		return o, refuse(RejectUnknownManifest, "order by %s: the newest receipt of %q is not for manifest %d of %s", c.GetAuthority(), holder,
			m.GetSequence(), repository.GetId())
	}
	rules, ok := load(t, key(keyProtection), &registrypb.Protection{})
	if !ok {
		rules = ShippedProtection()
	}
	if wanted := max(ClassOf(rules, repository.GetClass()).GetCopies(), 2) - 1; others < wanted {
		return o, refuse(RejectWaiting, "the copy of %s at %s is not surplus: %d others have signed for it, its class wants %d", repository.GetId(),
			holder, others, wanted)
	}
	return o, t.sparesLostRecords(c)
}

// giveUpCopy takes a holder's word that it deletes a surplus copy. It comes before the deletion, so that nobody counts a copy that is gone.
func (t *tx) giveUpCopy(holder *registrypb.Member, c *registrypb.Deletion) Result {
	k, receipt := copyOrderKey(c.GetHolder(), c.GetRepository()), key(keyReceipt, c.GetRepository(), byte(0), c.GetHolder())
	order, ok := load(t, k, &registrypb.Release{})
	switch {
	case !ok && !t.has(receipt): // a retry after a lost reply
		return Result{Existing: true, Sequence: c.GetManifestSequence()}
	case !ok || order.GetManifestSequence() != c.GetManifestSequence():
		return refuse(RejectUnknownManifest, "no order releases the copy of %s at %s", c.GetRepository(), c.GetHolder())
	case !signedWith(holder.GetReceiptKey(), DeletionStatement(c), c.GetSignature()):
		return refuse(RejectSignature, "deletion by %s of %s", c.GetHolder(), c.GetRepository())
	}
	t.remove(k)
	t.remove(receipt)
	return Result{Sequence: c.GetManifestSequence()}
}

// CopyOrders returns the orders that release whole copies at a holder, and that it has not answered.
func (r *Reader) CopyOrders(holder string) ([]*registrypb.Release, error) {
	if !validCode(holder) {
		return nil, nil
	}
	return list(r, "orders about the copies at "+holder, key(keyCopyOrder, holder), func() *registrypb.Release { return &registrypb.Release{} }, nil)
}
