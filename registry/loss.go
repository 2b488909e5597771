package registry

import (
	"bytes"
	"encoding/hex"
	"slices"

	"dengbei/registry/registrypb"
)

// lossLevel is the level from which on losses are registered.
const lossLevel = 7

// giveUpValidMillis is how long the decision to give a holder up counts. An old one must not pass over a holder that is only restarting.
const giveUpValidMillis = 7 * 24 * 60 * 60 * 1000

func lostFileKey(repository, name string) []byte { return key(keyLostFile, repository, byte(0), name) }

func (t *tx) declareLoss(c *registrypb.DeclareLoss) Result {
	owner, ok := t.member(c.GetAuthority())
	if !ok {
		return refuse(RejectNotMember, "loss of %.12q", c.GetAuthority())
	}
	if !validLoss(c) {
		return refuse(RejectMalformed, "loss of %s", c.GetAuthority())
	}
	repository, ok := load(t, key(keyRepository, c.GetRepository()), &registrypb.Repository{})
	if !ok || repository.GetOwner() != c.GetAuthority() {
		return refuse(RejectUnknownRepository, "loss of %s: repository %q", c.GetAuthority(), c.GetRepository())
	}
	if !signedWith(owner.GetReceiptKey(), DataLossStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "loss in %s", c.GetRepository())
	}

	if at, ok := t.get(key(keyDocument, c.GetManifest().GetDigest())); ok && c.GetManifest() != nil {
		sequence, id := decodeHead(at)
		if string(id) != c.GetRepository() {
			return refuse(RejectManifestExists, "manifest %x of %s", c.GetManifest().GetDigest(), c.GetRepository())
		}
		return Result{Existing: true, Sequence: sequence} // a retry after a lost reply
	}
	if refused := t.checkLossChain(c); refused.Reject != RejectNone {
		return refused
	}
	givenUp, refused := t.checkLacks(c, repository)
	if refused.Reject != RejectNone {
		return refused
	}
	if refused := t.checkLossNames(c, owner); refused.Reject != RejectNone {
		return refused
	}

	return t.applyLoss(c, givenUp)
}

func validLoss(c *registrypb.DeclareLoss) bool {
	if !validID(c.GetRepository()) || !ascending(c.GetLostRecords()) || !ascending(c.GetWholeRecords()) ||
		!ascending(c.GetLostFiles()) || !ascending(c.GetFoundFiles()) {
		return false
	}
	if slices.ContainsFunc(slices.Concat(c.GetLostFiles(), c.GetFoundFiles()), func(name string) bool { return !validID(name) }) {
		return false
	}

	m := c.GetManifest()
	if m == nil {
		return len(c.GetLostRecords()) > 0 && len(c.GetLostFiles())+len(c.GetFoundFiles())+len(c.GetWholeRecords()) == 0
	}
	return validSummary(m) && m.GetRepository() == c.GetRepository() && m.GetSequence() == 0 && m.GetSnapshot() == ""
}

// checkLossChain checks that a loss is about the newest manifest, and that it skips manifests only from a lost one on.
func (t *tx) checkLossChain(c *registrypb.DeclareLoss) Result {
	head, _ := t.value(key(keyHead, c.GetRepository()))
	newest, digest := decodeHead(head)
	if !bytes.Equal(c.GetHead(), digest) {
		return refuse(RejectStaleManifest, "loss in %s: its newest manifest is %d", c.GetRepository(), newest)
	}
	parent := c.GetManifest().GetParent()
	if c.GetManifest() == nil || bytes.Equal(parent, digest) {
		return Result{}
	}

	// The walk follows the parents, so that nothing continues a manifest that was skipped before.
	for len(digest) > 0 {
		at, _ := t.get(key(keyDocument, digest))
		sequence, _ := decodeHead(at)
		m, _ := load(t, manifestKey(c.GetRepository(), sequence), &registrypb.Manifest{})
		if !bytes.Equal(m.GetParent(), parent) {
			digest = m.GetParent()
			continue
		}
		if _, lost := slices.BinarySearch(c.GetLostFiles(), "documents/"+hex.EncodeToString(digest)); lost {
			return Result{}
		}
		break
	}
	return refuse(RejectStaleManifest, "loss in %s skips a manifest that is not lost", c.GetRepository())
}

// checkLacks wants the word of every centre that may have the lost files, and returns those that were given up instead.
func (t *tx) checkLacks(c *registrypb.DeclareLoss, r *registrypb.Repository) (givenUp []string, _ Result) {
	if len(c.GetLostFiles()) == 0 {
		return nil, Result{}
	}

	_, receipts := loadFrom(t, key(keyReceipt, r.GetId(), byte(0)), 0, &registrypb.Receipt{})
	for _, code := range possibleHolders(r, loadAll(t, keyAgreement, &registrypb.Agreement{}), receipts) {
		holder, ok := t.member(code)
		switch {
		case !ok || t.lacks(c, holder):
		case t.isGivenUp(r.GetOwner(), holder):
			givenUp = append(givenUp, code)
		default:
			return nil, refuse(RejectSignature, "loss in %s: centre %s has not signed that it lacks the files, and was not given up", r.GetId(), code)
		}
	}
	return givenUp, Result{}
}

// possibleHolders returns the codes of the other centres that may have files of a repository, ascending. One fetches before it signs
// a receipt, and keeps its copy when the agreement ends.
func possibleHolders(r *registrypb.Repository, agreements []*registrypb.Agreement, receipts []*registrypb.Receipt) []string {
	var codes []string
	for _, a := range agreements {
		if a.GetOwner() == r.GetOwner() && Approved(a) && Covers(a, r.GetClass()) {
			codes = append(codes, a.GetHolder())
		}
	}
	for _, x := range receipts {
		codes = append(codes, x.GetHolder())
	}

	slices.Sort(codes)
	return slices.DeleteFunc(slices.Compact(codes), func(code string) bool { return code == r.GetOwner() })
}

func (t *tx) lacks(c *registrypb.DeclareLoss, holder *registrypb.Member) bool {
	return slices.ContainsFunc(c.GetLacks(), func(l *registrypb.Lack) bool {
		return l.GetHolder() == holder.GetCode() && l.GetHolderSerial() == holder.GetSerial() && t.isRecent(l.GetAtMillis()) &&
			signedWith(holder.GetReceiptKey(), LackStatement(t.net.GetOrigin(), c, l), l.GetSignature())
	})
}

func (t *tx) isRecent(millis int64) bool {
	return millis >= t.meta.now-orderValidMillis && millis <= t.meta.now+orderValidMillis
}

// isGivenUp reports whether a loss may be registered without a holder. The guard does not trust the owner's officers, so under it
// the leader must have noted the holder's silence too.
func (t *tx) isGivenUp(owner string, holder *registrypb.Member) bool {
	decision, _ := load(t, key(keyGivenUpHolder, owner, holder.GetCode()), &registrypb.GiveUp{})
	if !giveUpHolds(decision, holder, t.instant(decision.GetAtMillis()), t.clock) {
		return false
	}

	silence, _ := load(t, key(keySilence, holder.GetCode()), &registrypb.Silence{})
	return !Guarded(t.guard(owner)) || silence.GetSinceMillis() != 0 && silence.GetSerial() == holder.GetSerial()
}

func giveUpHolds(decision *registrypb.GiveUp, holder *registrypb.Member, decided instant, clockMillis int64) bool {
	return decision != nil && decided.millis >= holder.GetEnrolledAtMillis() && clockMillis < decided.end(decided.millis+giveUpValidMillis, clockMillis)
}

// checkLossNames checks the found files and the records. Only the owner can see which files a record needs, so a lost record needs a
// lost file in its repository. Or an earlier machine has stored it: a revert or a lost key takes records without taking a file.
func (t *tx) checkLossNames(c *registrypb.DeclareLoss, owner *registrypb.Member) Result {
	for _, name := range c.GetFoundFiles() {
		if f, ok := load(t, lostFileKey(c.GetRepository(), name), &registrypb.LostFile{}); !ok || f.GetFoundSequence() != 0 {
			return refuse(RejectMalformed, "%s of %s is not lost", name, c.GetRepository())
		}
	}

	lacksFile := len(c.GetLostFiles()) > 0
	_, known := loadFrom(t, key(keyLostFile, c.GetRepository(), byte(0)), 0, &registrypb.LostFile{})
	lacksFile = lacksFile || slices.ContainsFunc(known, func(f *registrypb.LostFile) bool { return f.GetFoundSequence() == 0 })

	for i, seq := range slices.Concat(c.GetLostRecords(), c.GetWholeRecords()) {
		r, ok := t.findRecord(seq)
		if !ok || r.GetRepository() != c.GetRepository() {
			return refuse(RejectUnknownRecord, "loss in %s: position %d", c.GetRepository(), seq)
		}
		storedHere := r.GetAuthority() == owner.GetCode() && max(r.GetRegisteredAtMillis(), r.GetRelocatedAtMillis()) > owner.GetEnrolledAtMillis()
		if i < len(c.GetLostRecords()) && !lacksFile && storedHere {
			return refuse(RejectMalformed, "record %s is not lost: its repository lacks no file", r.GetNumber())
		}
	}
	return Result{}
}

func (t *tx) applyLoss(c *registrypb.DeclareLoss, givenUp []string) Result {
	var sequence uint64
	if c.GetManifest() != nil {
		sequence = t.addManifest(c.GetManifest())
	}

	for _, name := range c.GetFoundFiles() {
		k := lostFileKey(c.GetRepository(), name)
		f, _ := load(t, k, &registrypb.LostFile{})
		t.store(k, &registrypb.LostFile{Name: name, Sequence: f.GetSequence(), FoundSequence: sequence, GivenUp: f.GetGivenUp()})
	}
	for _, name := range c.GetLostFiles() {
		t.store(lostFileKey(c.GetRepository(), name), &registrypb.LostFile{Name: name, Sequence: sequence, GivenUp: givenUp})
	}

	// A receipt for an earlier manifest does not cover what makes these records whole.
	for _, seq := range c.GetWholeRecords() {
		r := t.record(seq)
		t.notePlace(r)
		r.ManifestSequence = sequence
		t.endLoss(r)
		t.set(seqKey(keyRecord, seq), marshal(r))
	}
	for _, seq := range c.GetLostRecords() {
		if r := t.record(seq); r.GetLostAtMillis() == 0 {
			r.LostAtMillis = t.meta.now
			t.set(seqKey(keyRecord, seq), marshal(r))
			t.set(seqKey(keyLostRecord, seq), []byte{})
		}
	}
	return Result{Sequence: sequence}
}

// endLoss changes a record, which the caller stores.
func (t *tx) endLoss(r *registrypb.Record) {
	if r.GetLostAtMillis() != 0 {
		r.LostAtMillis, r.GivenUpAtMillis = 0, 0
		t.remove(seqKey(keyLostRecord, r.GetSeq()))
	}
}

func (t *tx) giveUp(c *registrypb.GiveUp) Result {
	if len(c.GetHolders())+len(c.GetRecords()) == 0 || !ascending(c.GetHolders()) || !ascending(c.GetRecords()) || !t.isRecent(c.GetAtMillis()) {
		return refuse(RejectMalformed, "give-up by %.12q", c.GetAuthority())
	}
	if !t.signed(c.GetAuthority(), t.meta.size, GiveUpStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "give-up by %.12q", c.GetAuthority())
	}
	for _, code := range c.GetHolders() {
		if _, ok := t.member(code); !ok || code == c.GetAuthority() {
			return refuse(RejectNotMember, "give-up of holder %.12q", code)
		}
	}
	for _, seq := range c.GetRecords() {
		if r, ok := t.findRecord(seq); !ok || t.centreOf(r.GetAuthority()) != c.GetAuthority() || !Lost(r) {
			return refuse(RejectUnknownRecord, "give-up by %s: position %d is no lost record of it", c.GetAuthority(), seq)
		}
	}

	for _, code := range c.GetHolders() {
		t.store(key(keyGivenUpHolder, c.GetAuthority(), code), &registrypb.GiveUp{Authority: c.GetAuthority(), Holders: []string{code}, AtMillis: t.meta.now})
	}
	for _, seq := range c.GetRecords() {
		if r := t.record(seq); r.GetGivenUpAtMillis() == 0 {
			r.GivenUpAtMillis = t.meta.now
			t.set(seqKey(keyRecord, seq), marshal(r))
		}
	}
	return Result{}
}

// withdrawLosses is the part of a revert that takes back what was declared or given up since. cuts has the first manifest that goes
// of each repository. The recovery finds the real losses again.
func (t *tx) withdrawLosses(centre string, since int64, cuts map[string]uint64) {
	for _, r := range loadAll(t, keyRepository, &registrypb.Repository{}) {
		if from, ok := cuts[r.GetId()]; ok {
			t.cutLostFiles(r.GetId(), from)
		}
	}

	keys, decisions := loadFrom(t, key(keyGivenUpHolder, centre), 0, &registrypb.GiveUp{})
	for i, d := range decisions {
		if d.GetAtMillis() >= since {
			t.remove(keys[i])
		}
	}

	keys, _ = loadFrom(t, key(keyLostRecord), 0, &registrypb.LostFile{}) // the values are empty
	for _, k := range keys {
		r := t.record(decodeCount(k[1:]))
		if t.centreOf(r.GetAuthority()) != centre || max(r.GetLostAtMillis(), r.GetGivenUpAtMillis()) < since {
			continue
		}
		r.GivenUpAtMillis = 0
		if r.GetLostAtMillis() >= since {
			t.endLoss(r)
		}
		t.set(seqKey(keyRecord, r.GetSeq()), marshal(r))
	}
}

func (t *tx) cutLostFiles(repository string, from uint64) {
	keys, files := loadFrom(t, key(keyLostFile, repository, byte(0)), 0, &registrypb.LostFile{})
	for i, f := range files {
		switch {
		case f.GetSequence() >= from:
			t.remove(keys[i])
		case f.GetFoundSequence() >= from:
			f.FoundSequence = 0
			t.store(keys[i], f)
		}
	}
}
