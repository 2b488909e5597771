package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"sort"
	"strconv"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// The items that an amendment leaves out stay in force in the superseded record until two officers withdraw them. The registry knows them
// by their ordinals alone. See docs/formats/items.md.

// leftOutLevel is the level from which on a superseded record can keep items.
const leftOutLevel = 7

// ItemInForce reports whether an item belongs to the holdings: its record is in force or has kept it through an amendment, and it is neither
// blocked nor destroyed.
func ItemInForce(r *registrypb.Record, ordinal int) bool {
	if Blocked(r) || r.GetDestroyedAtMillis() != 0 || ItemDestroyedAt(r, ordinal) != 0 {
		return false
	}
	return r.GetEnded() == nil || ItemLeftOut(r, ordinal)
}

// MayHaveItemsInForce is false for a record of which no item is [ItemInForce], so that its list need not be read.
func MayHaveItemsInForce(r *registrypb.Record) bool {
	return !Blocked(r) && r.GetDestroyedAtMillis() == 0 && (r.GetEnded() == nil || len(r.GetLeftOut()) > 0)
}

// PartlyInForce reports a record that has ended, and still has items in the holdings, or would without a block.
func PartlyInForce(r *registrypb.Record) bool {
	for _, x := range r.GetLeftOut() {
		for ordinal := int64(x.GetFirst()); ordinal <= int64(x.GetLast()); ordinal++ { // it ends behind the destroyed items at the latest
			if ItemDestroyedAt(r, int(ordinal)) == 0 {
				return true
			}
		}
	}
	return false
}

// ItemLeftOut reports whether the amendment of a record has left an item out, and officers have not withdrawn it.
func ItemLeftOut(r *registrypb.Record, ordinal int) bool { return inRanges(r.GetLeftOut(), ordinal) }

func inRanges(ranges []*registrypb.ItemRange, ordinal int) bool {
	at := sort.Search(len(ranges), func(i int) bool { return int64(ranges[i].GetLast()) >= int64(ordinal) })
	return at < len(ranges) && int64(ranges[at].GetFirst()) <= int64(ordinal)
}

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

func usesLeftOut(c *registrypb.Command) bool {
	leavesOut := func(r *registrypb.NewRecord) bool { return len(r.GetAmendment().GetLeftOut()) > 0 }
	return c.GetChangeLeftOut() != nil || slices.ContainsFunc(c.GetRegisterSubmission().GetRecords(), leavesOut)
}

// mayLeaveOut reports whether ranges are ascending and apart, and the record is one that can keep items.
func mayLeaveOut(r *registrypb.Record, ranges []*registrypb.ItemRange) bool {
	var last uint32
	for _, x := range ranges {
		if x.GetFirst() <= last || x.GetLast() < x.GetFirst() {
			return false
		}
		last = x.GetLast()
	}
	return len(ranges) == 0 || r.GetSeries() == ""
}

// withRanges returns the ordinals that are in either.
func withRanges(ranges, more []*registrypb.ItemRange) []*registrypb.ItemRange {
	all := slices.Concat(ranges, withoutRanges(more, ranges))
	slices.SortFunc(all, func(a, b *registrypb.ItemRange) int { return cmp.Compare(a.GetFirst(), b.GetFirst()) })
	return all
}

// withoutRanges returns the ordinals that are in ranges and not in gone.
func withoutRanges(ranges, gone []*registrypb.ItemRange) (rest []*registrypb.ItemRange) {
	for _, x := range ranges {
		next := uint64(x.GetFirst()) // it may pass the highest ordinal
		for len(gone) > 0 && gone[0].GetFirst() <= x.GetLast() {
			cut := gone[0]
			if uint64(cut.GetFirst()) > next {
				rest = append(rest, &registrypb.ItemRange{First: uint32(next), Last: cut.GetFirst() - 1})
			}
			next = max(next, uint64(cut.GetLast())+1)
			if cut.GetLast() > x.GetLast() { // it reaches into later ranges
				break
			}
			gone = gone[1:]
		}
		if next <= uint64(x.GetLast()) {
			rest = append(rest, &registrypb.ItemRange{First: uint32(next), Last: x.GetLast()})
		}
	}
	return rest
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
