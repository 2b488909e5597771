package registry

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// LeftOutStatement is what an authority signs when it keeps or withdraws left-out items.
func LeftOutStatement(origin string, c *registrypb.ChangeLeftOut) []byte {
	items := sha256.New()
	for _, x := range c.GetItems() {
		fmt.Fprintf(items, "%d-%d\n", x.GetFirst(), x.GetLast())
	}
	sealed := sha256.Sum256(c.GetSealed())

	return Lines("dengbei/left-out/v1", [][2]string{
		{"network", origin}, {"by", c.GetAuthority()}, {"id", hex.EncodeToString(c.GetId())}, {"record", strconv.FormatUint(c.GetSeq(), 10)},
		{"withdraw", strconv.FormatBool(c.GetWithdraw())}, {"items", hex.EncodeToString(items.Sum(nil))}, {"sealed", hex.EncodeToString(sealed[:])},
	}...)
}

// mayLeaveOut reports whether ranges are well-formed, and the record is one that can keep items.
func mayLeaveOut(r *registrypb.Record, ranges []*registrypb.ItemRange) bool {
	return areAscendingAndApart(ranges) && (len(ranges) == 0 || r.GetSeries() == "")
}

func (s *State) admitLeftOut(c *registrypb.ChangeLeftOut) error {
	if len(c.GetSealed()) > maxSealedEvent {
		return fmt.Errorf("withdrawal with %d sealed bytes, at most %d: %w", len(c.GetSealed()), maxSealedEvent, ErrTooLarge)
	}
	return s.admitCode(c.GetAuthority())
}

func (t *tx) changeLeftOut(c *registrypb.ChangeLeftOut) Result {
	if _, ok := t.member(c.GetAuthority()); !ok {
		return refuse(RejectNotMember, "left-out items of %q", c.GetAuthority())
	}
	r, ok := t.findRecord(c.GetSeq())
	if !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority() {
		return refuse(RejectUnknownRecord, "left-out items of position %d at %s", c.GetSeq(), c.GetAuthority())
	}
	superseded := r.GetEnded().GetKind() == uint32(tlog.LeafSupersession)
	keepsItems := superseded || len(r.GetLeftOut()) > 0 // as reinstated scans do
	if !keepsItems || len(c.GetId()) != eventIDBytes || len(c.GetItems()) == 0 || !mayLeaveOut(r, c.GetItems()) {
		return refuse(RejectMalformed, "left-out items of record %s", r.GetNumber())
	}
	if !t.signed(c.GetAuthority(), t.meta.size, LeftOutStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "left-out items of record %s", r.GetNumber())
	}

	if c.GetWithdraw() {
		rest := withoutRanges(r.GetLeftOut(), c.GetItems())
		if len(withoutRanges(r.GetLeftOut(), rest)) == 0 { // a retry after a lost reply
			return Result{Existing: true}
		}
		r.LeftOut, r.WithdrawnAtMillis = rest, max(t.meta.now, 1)

		e := &registrypb.Event{Id: c.GetId(), Kind: string(life.WithdrawItems), Centre: c.GetAuthority(), AtMillis: t.meta.now, Seq: r.GetSeq()}
		if !Blocked(r) {
			e.Sealed = c.GetSealed()
		}
		t.addEvent(e)
	} else {
		if len(r.GetLeftOut()) > 0 || r.GetWithdrawnAtMillis() != 0 { // a replay must not undo a withdrawal
			return Result{Existing: true}
		}
		r.LeftOut = withoutRanges(c.GetItems(), rangesOfLinks(r.GetContinuedBy()))
	}

	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	t.noteForIndexes(r)
	return Result{}
}
