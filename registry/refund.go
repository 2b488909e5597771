package registry

import "dengbei/registry/registrypb"

// refundRestore gives a restore back to its request, once. The restore stays registered, for some files may have left the centre.
func (t *tx) refundRestore(c *registrypb.RefundRestore) Result {
	if len(c.GetId()) != UseIDBytes || !validCode(c.GetCentre()) {
		return refuse(RejectMalformed, "refund of restore %x at %q", c.GetId(), c.GetCentre())
	}
	b, _ := t.get(restoreKey(c.GetCentre(), c.GetId())) // an unknown one has no request
	r, err := decode("restore", b, &registrypb.Restore{})
	if err != nil {
		halt("read the state", err)
	}
	u, refused := t.ofUse(c.GetCentre(), r.GetUse())
	if refused.Reject != RejectNone {
		return refused
	}
	k := key(keyRefund, c.GetCentre(), u.GetId(), c.GetId())
	if t.has(k) {
		return Result{Existing: true}
	}
	u.Restores--
	t.set(k, marshal(c))
	t.set(useKey(u.GetCentre(), u.GetId()), marshal(u))
	return Result{}
}

// Refunds returns the restores under a request that do not count against it.
func (r *Reader) Refunds(u *registrypb.Use) ([]*registrypb.RefundRestore, error) {
	return list(r, "refunds", key(keyRefund, u.GetCentre(), u.GetId()), func() *registrypb.RefundRestore { return &registrypb.RefundRestore{} }, nil)
}
