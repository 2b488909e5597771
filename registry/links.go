package registry

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// A line of a registration can continue an item of an earlier record. The registry stores that link with both records, and copies no
// decision. See docs/design/items.md.

// linkLevel is the level from which on items have links, and a hold can name items.
const linkLevel = 9

// MaxItemLinks is how many links one command takes.
const MaxItemLinks = 4000

func usesLinks(c *registrypb.Command) bool {
	submission := c.GetRegisterSubmission()
	return c.GetLinkItems() != nil || len(submission.GetLinks()) > 0 || submission.GetOfAmended() || len(c.GetHoldRecord().GetItems()) > 0
}

// LinksStatement is what an authority signs for the links of a submission's record.
func LinksStatement(origin string, submission []byte, x *registrypb.ItemLinks) []byte {
	links := sha256.New()
	for _, l := range x.GetLinks() {
		fmt.Fprintln(links, l.GetOther(), l.GetFirst(), l.GetOtherFirst(), l.GetCount(),
			l.GetGuessed(), l.GetReplaces(), l.GetSameFiles(), l.GetClosed(), l.GetExtended(), l.GetTightened(), l.GetCopied())
	}
	return Lines("dengbei/item-links/v1", [][2]string{
		{"network", origin}, {"submission", submissionField(submission, x.GetRecord())}, {"links", hex.EncodeToString(links.Sum(nil))},
		{"scans", fmt.Sprint(x.GetScans())}, {"more", strconv.FormatBool(x.GetMore())},
	}...)
}

// AwaitsLinks reports an amendment or a carry-over that was registered without links, as by release 0.6.
func AwaitsLinks(r *registrypb.Record) bool {
	return !r.GetLinked() && (amendsItems(r) || len(r.GetPredecessors()) > 0)
}

// amendsItems is false for the version of a series or of an annual report, which stands for the whole.
func amendsItems(r *registrypb.Record) bool {
	return r.GetContent().GetAmendment() != nil && r.GetSeries() == "" && r.GetContent().GetReportYear() == 0
}

// linksAt returns those of some ordered links that have an ordinal.
func linksAt(all []*registrypb.ItemLink, ordinal uint32) []*registrypb.ItemLink {
	end, _ := slices.BinarySearchFunc(all, uint64(ordinal)+1, func(l *registrypb.ItemLink, next uint64) int {
		return cmp.Compare(uint64(l.GetFirst()), next)
	})
	begin := end
	for begin > 0 && ordinal-all[begin-1].GetFirst() < all[begin-1].GetCount() {
		begin--
	}
	return all[begin:end]
}

// validLinks checks the order that [linksAt] relies on. previous is nil for the first links of a record.
func validLinks(previous *registrypb.ItemLink, all []*registrypb.ItemLink) bool {
	for _, l := range all {
		toAny := l.GetFirst() == 0 && l.GetOtherFirst() == 0 && l.GetCount() == 0 && l.GetGuessed() && !l.GetReplaces()
		last := uint64(max(l.GetFirst(), l.GetOtherFirst())) + uint64(l.GetCount())
		toSome := l.GetFirst() > 0 && l.GetOtherFirst() > 0 && l.GetCount() > 0 && last <= math.MaxInt32 && (l.GetGuessed() || l.GetReplaces())

		follows := l.GetFirst() >= previous.GetFirst()+previous.GetCount()
		beside := l.GetFirst() == previous.GetFirst() && l.GetCount() == 1 && previous.GetCount() == 1 && !l.GetReplaces()
		if !(toAny || toSome) || !(follows || beside) {
			return false
		}
		previous = l
	}
	return true
}

// reversed returns a link as the earlier record has it.
func reversed(l *registrypb.ItemLink, later uint64) *registrypb.ItemLink {
	back := proto.CloneOf(l)
	back.Other, back.First, back.OtherFirst = later, l.GetOtherFirst(), l.GetFirst()
	return back
}

func byFirst(a, b *registrypb.ItemLink) int { return cmp.Compare(a.GetFirst(), b.GetFirst()) }

// rangesOfLinks takes links that do not overlap.
func rangesOfLinks(all []*registrypb.ItemLink) (ranges []*registrypb.ItemRange) {
	for _, l := range all {
		ranges = append(ranges, &registrypb.ItemRange{First: l.GetFirst(), Last: l.GetFirst() + l.GetCount() - 1})
	}
	return ranges
}

// linkedRecords returns the positions that some links lead to, ascending.
func linkedRecords(all []*registrypb.ItemLink) (seqs []uint64) {
	for _, l := range all {
		seqs = append(seqs, l.GetOther())
	}
	return slices.Compact(slices.Sorted(slices.Values(seqs)))
}

// continuedWith returns the links of an earlier record to its later versions, with those among some links of the record at a position.
func continuedWith(old *registrypb.Record, later uint64, links []*registrypb.ItemLink) []*registrypb.ItemLink {
	all := slices.Clone(old.GetContinuedBy())
	for _, l := range links {
		if l.GetOther() == old.GetSeq() && l.GetReplaces() {
			all = append(all, reversed(l, later))
		}
	}
	slices.SortStableFunc(all, byFirst)
	return all
}

// checkLinks checks those of a record that has, or will get, a position. previous is the last link that it has already.
func (t *tx) checkLinks(authority string, submission []byte, seq uint64, previous *registrypb.ItemLink, x *registrypb.ItemLinks) Result {
	if len(x.GetLinks()) > MaxItemLinks || !validLinks(previous, x.GetLinks()) || !slices.IsSorted(x.GetScans()) {
		return refuse(RejectMalformed, "links of submission %x", submission)
	}
	if !t.signed(authority, t.meta.size, LinksStatement(t.net.GetOrigin(), submission, x), x.GetSignature()) {
		return refuse(RejectSignature, "links of submission %x", submission)
	}

	for _, other := range slices.Concat(linkedRecords(x.GetLinks()), x.GetScans()) {
		old, ok := t.findRecord(other)
		if !ok || other >= seq || !t.answersFor(authority, old) {
			return refuse(RejectUnknownRecord, "submission %x continues position %d", submission, other)
		}
		if !areAscendingAndApart(rangesOfLinks(continuedWith(old, seq, x.GetLinks()))) {
			return refuse(RejectStaleManifest, "submission %x continues items of %s that have a later version", submission, old.GetNumber())
		}
	}
	return Result{}
}

// checkSubmittedLinks refuses two records of one submission that replace the same item, too.
func (t *tx) checkSubmittedLinks(c *registrypb.RegisterSubmission) Result {
	var all []*registrypb.ItemLink
	for i, x := range c.GetLinks() {
		inOrder := i == 0 || c.GetLinks()[i-1].GetRecord() < x.GetRecord()
		if !inOrder || x.GetMore() || uint64(x.GetRecord()) >= uint64(len(c.GetRecords())) {
			return refuse(RejectMalformed, "links of submission %x", c.GetSubmission())
		}
		if refused := t.checkLinks(c.GetAuthority(), c.GetSubmission(), t.meta.size, nil, x); refused.Reject != RejectNone {
			return refused
		}
		all = append(all, x.GetLinks()...)
	}

	for _, seq := range linkedRecords(all) {
		if !areAscendingAndApart(rangesOfLinks(continuedWith(t.record(seq), t.meta.size, all))) {
			return refuse(RejectMalformed, "submission %x continues an item of position %d twice", c.GetSubmission(), seq)
		}
	}
	return Result{}
}

func (t *tx) linkItems(c *registrypb.LinkItems) Result {
	r, refused := t.ownRecord(c.GetAuthority(), c.GetSeq())
	if refused.Reject != RejectNone {
		return refused
	}

	x := c.GetLinks()
	var previous *registrypb.ItemLink
	if n := len(r.GetContinues()); n > 0 {
		previous = r.GetContinues()[n-1]
	}
	repeated := previous != nil && len(x.GetLinks()) > 0 && proto.Equal(previous, x.GetLinks()[len(x.GetLinks())-1])
	if r.GetLinked() || repeated { // a retry after a lost reply
		return Result{Existing: true}
	}

	if !AwaitsLinks(r) || x.GetRecord() != r.GetOrdinal() {
		return refuse(RejectMalformed, "links of record %s", r.GetNumber())
	}
	if refused := t.checkLinks(c.GetAuthority(), r.GetSubmission(), r.GetSeq(), previous, x); refused.Reject != RejectNone {
		return refused
	}
	t.storeLinks(r, x)
	t.noteForIndexes(r)
	return Result{}
}

// storeLinks stores checked links with a registered record, and with the earlier ones.
func (t *tx) storeLinks(r *registrypb.Record, x *registrypb.ItemLinks) {
	r.Continues, r.Linked = append(r.Continues, x.GetLinks()...), !x.GetMore()
	if r.GetLinked() && r.GetAwaitsWork() { // nothing has to be copied any more
		r.AwaitsWork = false
		t.remove(seqKey(keyAwaitsWork, r.GetSeq()))
	}
	t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))

	for _, seq := range linkedRecords(x.GetLinks()) {
		old := t.record(seq)
		replaced := rangesOfLinks(continuedWith(&registrypb.Record{Seq: seq}, r.GetSeq(), x.GetLinks()))
		old.WithdrawnBefore = withRanges(old.GetWithdrawnBefore(), withdrawnAmong(old, r, replaced))
		old.ContinuedBy = continuedWith(old, r.GetSeq(), x.GetLinks())
		old.LaterRecords = slices.Compact(slices.Sorted(slices.Values(append(old.LaterRecords, r.GetSeq()))))
		old.LeftOut = withoutRanges(old.GetLeftOut(), rangesOfLinks(old.GetContinuedBy()))
		t.set(seqKey(keyRecord, seq), marshal(old))
		t.noteForIndexes(old)
	}
	for _, seq := range x.GetScans() {
		t.reinstateScans(t.record(seq))
	}
}
