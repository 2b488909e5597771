package ingest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Limits of one snapshot: a batch is one snapshot, however many submissions it holds.
const (
	maxBatchSubmissions = 256
	maxBatchBytes       = 1 << 30
)

// registrationJob turns accepted submissions into registered ones, one batch after the other.
func (d *Pipeline) registrationJob() job.Job {
	return job.Job{
		Name: "registration", Every: 2 * time.Second, Changed: d.Changed, Retry: job.Backoff{First: 250 * time.Millisecond, Max: 5 * time.Second},
		Failure: job.Warn("registration waits"),
		Run: func(ctx context.Context) (time.Duration, error) {
			progress, err := d.RegisterOnce(ctx)
			if err == nil && progress {
				return job.Now, nil
			}
			return 0, err
		},
	}
}

// RegisterOnce finishes what was snapshotted, else takes the next snapshot. It reports whether there was anything to do.
// An error holds for all submissions, or for a class; what one of them cannot get over holds up that one alone.
func (d *Pipeline) RegisterOnce(ctx context.Context) (bool, error) {
	recovering, err := d.repos.Recovering()
	if err != nil || recovering {
		return false, err
	}
	d.registering.Lock()
	defer d.registering.Unlock()
	d.freeRegistered()
	if snapshotted := d.Due(intake.Filter{Phases: []intake.Phase{intake.Snapshotted}}); len(snapshotted) > 0 {
		ids := make([]digest.Digest, len(snapshotted))
		for i, s := range snapshotted {
			ids[i] = s.ID
		}
		return true, d.propose(ctx, ids, nil)
	}
	if d.awaitsDate() {
		return false, nil
	}
	class, ready := d.NextBatch(ctx)
	if len(ready) == 0 {
		return false, nil
	}
	return true, d.registerBatch(ctx, class, ready)
}

// WhilePaused calls f while nothing is backed up or registered. As the next snapshot does, it lets what is snapshotted go first: that may be
// registered, and only the reply was lost.
func (d *Pipeline) WhilePaused(repository string, f func() error) error {
	d.registering.Lock()
	defer d.registering.Unlock()
	if n := len(d.Due(intake.Filter{Phases: []intake.Phase{intake.Snapshotted}})); n > 0 {
		return fmt.Errorf("%w: %d submissions are being registered, try again when they are: %w",
			message.New("about.repository", "repository", repository), n, rpc.ErrState)
	}
	return d.quarantine.WhileDetached(context.Background(), repository, f)
}

func (d *Pipeline) freeRegistered() {
	for _, s := range d.Due(intake.Filter{Phases: []intake.Phase{intake.Registered}, Unfreed: true}) {
		if err := d.quarantine.Free(s.ID); err != nil {
			d.setBack(s.ID, fmt.Errorf("registered, but its payload stays in the quarantine: %w", err))
			continue
		}
		d.noteError(s.ID, nil)
	}
}

// Accepted is a submission on its way into a snapshot.
type Accepted struct {
	ID        digest.Digest
	Sub       *intake.Submission
	Signature []byte
	State     intake.State
	anew      bool // see retryState

	// Made by prepare:
	keys    *keyring.SigningKeys                           // that sign its decisions
	sealed  map[int]keyring.Hidden                         // by ordinal, of the records that are stored again
	Bodies  []digest.Digest                                // documents that belong to it
	Command func(*registrypb.Manifest) *registrypb.Command // registers it under a backup; nil if there is nothing to register
}

// NextBatch picks the most urgent accepted submission and others of its class, within the limits of a batch. Those of imports
// come last, and apart.
func (d *Pipeline) NextBatch(ctx context.Context) (class string, ready []Accepted) {
	now := time.Now()
	maps.DeleteFunc(d.backClasses, func(_ string, until time.Time) bool { return !now.Before(until) })
	due := d.withoutExposed(ctx, d.withoutWithheld(d.Due(intake.Filter{Phases: []intake.Phase{intake.Accepted}})))
	ofUnits := slices.DeleteFunc(slices.Clone(due), func(s intake.Summary) bool { return recordinfo.Importing(&s) })
	if class, ready = d.batchOf(ctx, ofUnits); len(ready) > 0 {
		return class, ready
	}
	return d.batchOf(ctx, slices.DeleteFunc(due, func(s intake.Summary) bool { return !recordinfo.Importing(&s) }))
}

func (d *Pipeline) batchOf(ctx context.Context, due []intake.Summary) (class string, ready []Accepted) {
	var size int64
	for _, s := range due {
		alone, anew := d.apart(s.ID)
		if alone = alone || s.Series != ""; alone && len(ready) > 0 || d.needsRecheck(s.ID) {
			continue
		}
		sub, signature, err := d.quarantine.Submission(s.ID)
		if err != nil {
			d.Fault(ctx, s.ID, err)
			continue
		}
		// Whether another scan has overtaken such a one is checked before its snapshot, so none may be registered with it.
		if alone = alone || recordinfo.Follows(sub) != ""; alone && len(ready) > 0 {
			continue
		}
		c := sub.Class
		if c == "" {
			c = storage.DefaultClass
		}
		if !d.backClasses[c].IsZero() {
			continue
		}
		if len(ready) == 0 {
			class = c
		}
		_, n := sub.Totals()
		if c != class || len(ready) > 0 && size+n > maxBatchBytes {
			continue
		}
		state, err := d.quarantine.Load(s.ID)
		if err != nil {
			d.setBack(s.ID, err)
			continue
		}
		ready = append(ready, Accepted{ID: s.ID, Sub: sub, Signature: signature, State: state, anew: anew})
		if size += n; alone || len(ready) == maxBatchSubmissions {
			break
		}
	}
	return class, ready
}

// apart reports whether a submission goes into a snapshot of its own, and whether that stores all of it.
func (d *Pipeline) apart(id digest.Digest) (alone, anew bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.retries[id]; s != nil {
		return s.alone, s.anew
	}
	return false, false
}

func (d *Pipeline) registerBatch(ctx context.Context, class string, all []Accepted) error {
	// The manifest continues the newest registered one, so this replica must know it.
	err := d.repos.CatchUp(ctx)
	if err == nil {
		err = d.keys.ProbeSigner() // else each attempt would write bags and reports in vain
	}
	if err == nil && all[0].Sub.Series != "" {
		return d.registerVersion(ctx, class, all[0])
	}
	var own *storage.Repository
	if err == nil {
		if own, err = d.repos.Class(ctx, class); err != nil {
			d.backClasses[class] = time.Now().Add(standBack)
		}
	}
	if err != nil {
		for _, a := range all {
			d.noteError(a.ID, err)
		}
		return err
	}
	return d.repos.Write(own, func(w *storage.Writer) error { return d.backUp(ctx, w, own, all) })
}

// backUp takes accepted submissions into one snapshot and registers them.
func (d *Pipeline) backUp(ctx context.Context, w *storage.Writer, own *storage.Repository, all []Accepted) error {
	var b storage.Batch
	spool := itemlist.NewSpool(d.SpoolDir)
	defer spool.Close()
	ready := all[:0]
	for _, a := range all {
		bags, err := d.Prepare(ctx, own, &a)
		if err != nil {
			d.Fault(ctx, a.ID, err)
		}
		if err != nil || a.Command == nil {
			continue
		}
		b.Bags = append(b.Bags, bags...)
		b.Files = append(b.Files, d.itemLists(ctx, spool, &a, bags)...)
		b.Bodies = append(b.Bodies, a.Bodies...)
		b.Anew = b.Anew || a.anew
		ready = append(ready, a)
	}
	if len(ready) == 0 {
		return nil
	}
	t, err := w.Snapshot(ctx, b, time.Now())
	if err != nil {
		return d.snapshotFailed(ctx, own.Class, ready, err)
	}
	t.Manifest.Scope = string(d.ScopeOf(ready))
	var ids []digest.Digest
	described := map[digest.Digest]*intake.Submission{}
	for _, a := range ready {
		c, err := proto.MarshalOptions{Deterministic: true}.Marshal(a.Command(t.Manifest))
		if err == nil {
			err = d.SetState(a.ID, func(s *intake.State) error {
				s.Phase = intake.Snapshotted
				s.Snapshot = &intake.Snapshot{Repository: own.ID, Snapshot: t.Snapshot.Hex(), Path: snapshotpath.Submission(a.ID), Manifest: t.Document, Command: c}
				return nil
			})
		}
		if err != nil {
			d.setBack(a.ID, err)
			continue
		}
		ids, described[a.ID] = append(ids, a.ID), a.Sub
	}
	if err := d.propose(ctx, ids, described); err != nil {
		return err
	}
	w.Registered(t)
	return nil
}

// ScopeOf returns the most urgent scope of the units that some submissions are of.
func (d *Pipeline) ScopeOf(all []Accepted) registry.Scope {
	if recordinfo.IsImport(all[0].Sub.Batch) {
		return "" // their copies are fetched last too
	}
	units := scheduling.NewPriority(d.ledger)
	first := slices.MinFunc(all, func(a, b Accepted) int {
		return units.Scope(a.Sub.Registrant).Priority() - units.Scope(b.Sub.Registrant).Priority()
	})
	return units.Scope(first.Sub.Registrant)
}

// snapshotFailed finds out which submissions a snapshot failed for, so that the others go on without them.
func (d *Pipeline) snapshotFailed(ctx context.Context, class string, ready []Accepted, err error) error {
	if ctx.Err() != nil || filestore.IsFull(err) { // no submission's fault
		d.backClasses[class] = time.Now().Add(standBack)
		for _, a := range ready {
			d.noteError(a.ID, err)
		}
		return err
	}
	var unsound *storage.UnsoundError
	switch {
	case errors.As(err, &unsound):
		for id, cause := range unsound.Causes {
			if !d.returnDamaged(ctx, id, cause) && !d.renew(id, cause) {
				d.setBack(id, cause)
			}
		}
	case len(ready) == 1:
		d.Fault(ctx, ready[0].ID, err)
	default:
		d.log.Warn("snapshot failed, its submissions are tried one by one", "class", class, "err", err)
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, a := range ready {
			d.retryOf(a.ID).alone = true
		}
	}
	return ctx.Err()
}

// ReasonOvertaken is the item of the reason with which scans are returned for [recordinfo.ErrOvertaken].
const ReasonOvertaken = "OVERTAKEN"

// Fault deals with a submission that failed by itself: it is returned if its own bytes are the reason, and else stands back.
func (d *Pipeline) Fault(ctx context.Context, id digest.Digest, cause error) {
	if isNoAmendment(cause) {
		if d.TurnBack(id, "registry", intake.Reason{Item: rpc.ReasonOf(cause), Record: -1, Text: cause.Error(), Way: amendmentWay}) == nil {
			return
		}
	}
	if errors.Is(cause, registry.ErrSignature) {
		// The signature held when it was received. The registry keeps no former keys of a registrant, so either cause may be the true one.
		const causes = "the registrant has a new key, or the stored signature is damaged"
		reason := intake.Reason{Item: "SIGNATURE", Record: -1, Text: cause.Error() + ": " + causes, Way: "hand the same content in again, signed with the present key"}
		if d.TurnBack(id, "system", reason) == nil {
			d.log.Warn("submission returned: "+causes+". If the key is the same, check the disk", "submission", id.Hex())
			return
		}
	}
	if errors.Is(cause, registry.ErrItemDestroyed) {
		reason := intake.Reason{Item: rpc.ReasonOf(cause), Record: -1, Text: cause.Error(), Way: "submit the items that are still kept, as an amendment"}
		if d.TurnBack(id, "system", reason) == nil {
			return
		}
	}
	if errors.Is(cause, errSealedToThief) || errors.Is(cause, errSealedToLostKey) {
		reason := intake.Reason{Item: "SEALED", Record: -1, Text: cause.Error(), Way: message.New("submission.as_new").Text}
		if d.TurnBack(id, "system", reason) == nil {
			return
		}
	}
	if errors.Is(cause, recordinfo.ErrOvertaken) {
		const text = "这一件的扫描件在此期间有了变动，请按现有文件重新办理，或重新生成导入方案 " +
			"The item's scans have changed meanwhile: change the page again, or plan the import again"
		if d.TurnBack(id, "system", intake.Reason{Item: ReasonOvertaken, Record: -1, Text: text}) == nil {
			return
		}
	}
	if errors.Is(cause, errReport) && d.reinspect(id) == nil {
		return
	}
	if filestore.IsFull(cause) || errors.Is(cause, rpc.ErrVolume) || errors.Is(cause, rpc.ErrSigner) || !d.returnDamaged(ctx, id, cause) {
		d.setBack(id, cause)
	}
}

// renew has the next snapshot of a submission store all of it, for its own bytes are whole and what the repository gave
// back is not. It reports false if that was tried before.
func (d *Pipeline) renew(id digest.Digest, cause error) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.retryOf(id)
	s.note(cause)
	s.alone, s.anew = true, !s.renewed
	s.renewed = true
	if s.anew {
		d.log.Warn("submission is stored anew: the repository did not give it back whole", "submission", id.Hex(), "err", cause)
	}
	return s.anew
}

// returnDamaged returns a submission whose own bytes no longer fit its description: it must be handed in again. It reports
// false if they fit, or nobody knows.
func (d *Pipeline) returnDamaged(ctx context.Context, id digest.Digest, cause error) bool {
	var rule *intake.RuleError
	if !errors.As(cause, &rule) && !errors.As(d.quarantine.Verify(ctx, id), &rule) {
		return false
	}
	d.incidents.Raise(alarm.Damaged, message.New("submission.damaged"),
		message.New("about.submission", "id", id.Hex()))
	err := d.TurnBack(id, "system", intake.Reason{Item: string(rule.Rule), Record: -1, Path: rule.Item, Text: rule.What, Way: rule.Way})
	if err != nil {
		d.log.Error("damaged submission not returned", "submission", id.Hex(), "err", err)
	}
	return err == nil
}

// TurnBack returns a submission for correction without an officer.
func (d *Pipeline) TurnBack(id digest.Digest, by string, reason intake.Reason) error {
	return d.SetState(id, func(s *intake.State) error {
		s.Phase, s.DecidedBy, s.Reasons = intake.Returned, by, []intake.Reason{reason}
		return nil
	})
}

// propose registers snapshotted submissions and stores the outcome of each. described has the descriptions that need not be read again.
func (d *Pipeline) propose(ctx context.Context, ids []digest.Digest, described map[digest.Digest]*intake.Submission) error {
	const perCall = 64
	for chunk := range slices.Chunk(ids, perCall) {
		var asked []digest.Digest
		var commands []*registrypb.Command
		for _, id := range chunk {
			c, err := d.Proposal(ctx, id)
			if err != nil {
				d.setBack(id, err)
			}
			if c != nil {
				asked, commands = append(asked, id), append(commands, c)
			}
		}
		outcomes, err := d.ledger.Propose(ctx, commands...)
		if err != nil {
			for _, id := range asked {
				d.noteError(id, err)
			}
			return fmt.Errorf("register %d submissions: %w", len(asked), err)
		}
		for i, id := range asked {
			if err := d.settle(id, described[id], commands[i], outcomes[i]); err != nil {
				d.setBack(id, err)
			}
		}
	}
	return nil
}

// Proposal returns the command that registers a snapshotted submission, or nil if its snapshot was dropped for a later one
// while it stood back: it is taken again.
func (d *Pipeline) Proposal(ctx context.Context, id digest.Digest) (*registrypb.Command, error) {
	state, err := d.quarantine.Load(id)
	if err != nil {
		return nil, err
	}
	c := &registrypb.Command{}
	kept, err := d.repos.Kept(ctx, state.Snapshot.Repository, state.Snapshot.Snapshot)
	if err != nil {
		return nil, err
	}
	if !kept || proto.Unmarshal(state.Snapshot.Command, c) != nil {
		return nil, d.takeAgain(id)
	}
	if r := c.GetRegisterSubmission(); r != nil { // the unit may have signed again since, with another key
		if r.RegistrantSignature, err = d.quarantine.Signature(id); err != nil {
			return nil, err
		}
		if err := d.signOwn(r, state.Batch); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// takeAgain has a submission go into the next snapshot.
func (d *Pipeline) takeAgain(id digest.Digest) error {
	return d.SetState(id, func(s *intake.State) error {
		s.Phase, s.Snapshot = intake.Accepted, nil
		return nil
	})
}

// amendmentWay is the way out for a record that cannot take the place of the one that it names.
const amendmentWay = "look the record up, and amend the version in force"

// isNoAmendment reports whether a submission names a record that it cannot take the place of.
func isNoAmendment(err error) bool {
	return errors.Is(err, registry.ErrSuperseded) || errors.Is(err, registry.ErrCancelled) || errors.Is(err, registry.ErrOtherRegistrant)
}

func (d *Pipeline) settle(id digest.Digest, sub *intake.Submission, c *registrypb.Command, o *nodepb.Outcome) error {
	refusal := ledger.OutcomeError(o)
	if errors.Is(refusal, registry.ErrCancelled) {
		switch blocked, err := d.hasBlockedOriginal(id); {
		case err != nil:
			return err
		case blocked: // a block deletes nothing: the next batch takes its acceptance back
			return d.takeAgain(id)
		}
	}

	switch {
	case refusal == nil:
		return d.registered(id, sub, c.GetRelocateSubmission() != nil, o)
	case errors.Is(refusal, registry.ErrStaleManifest), errors.Is(refusal, registry.ErrUnknownManifest):
		return d.takeAgain(id) // the repository went on without this batch
	case errors.Is(refusal, registry.ErrUnknownKey), errors.Is(refusal, registry.ErrNoSM2):
		return d.takeAgain(id) // the authority has another key since, and signs its decision anew
	case isNoAmendment(refusal):
		return d.TurnBack(id, "registry", intake.Reason{Item: o.GetReason(), Record: -1, Text: o.GetDetail(), Way: amendmentWay})
	case errors.Is(refusal, registry.ErrReported), errors.Is(refusal, registry.ErrUnitEnded), errors.Is(refusal, registry.ErrNotApproved):
		return d.TurnBack(id, "registry", intake.Reason{Item: o.GetReason(), Record: -1, Text: o.GetDetail(), Way: rpc.ByReason(o.GetReason()).Error()})
	case errors.Is(refusal, registry.ErrUnknownRegistrant), errors.Is(refusal, registry.ErrSignature), errors.Is(refusal, registry.ErrTooLarge), errors.Is(refusal, registry.ErrMalformed):
		way := "ask the centre, then hand in again"
		if errors.Is(refusal, registry.ErrTooLarge) {
			way = "hand the records in as several submissions"
		}
		return d.TurnBack(id, "registry", intake.Reason{Item: o.GetReason(), Record: -1, Text: o.GetDetail(), Way: way})
	default:
		return fmt.Errorf("registration refused: %w", refusal)
	}
}

// registered stores the numbers of a submission, which frees its payload. If it was registered before, that may be with
// another copy of the bytes: then it is taken again, and prepareAgain finds out whether that copy is whole. sub may be nil.
func (d *Pipeline) registered(id digest.Digest, sub *intake.Submission, relocation bool, o *nodepb.Outcome) error {
	var numbers []string
	for _, r := range o.GetRegistered() {
		numbers = append(numbers, r.GetNumber())
	}
	if o.GetExisting() {
		state, err := d.quarantine.Load(id)
		if err != nil {
			return err
		}
		records, err := d.ledger.State().RecordsBySubmission(d.cfg.Centre, id.Bytes())
		if err != nil {
			return fmt.Errorf("registered before, and this replica does not know it yet: %w", err)
		}
		if records[0].GetRepository() != state.Snapshot.Repository || records[0].GetSnapshot() != state.Snapshot.Snapshot {
			return d.takeAgain(id)
		}
	}
	if err := d.noteConversions(id, sub, numbers); err != nil {
		return err
	}

	// Only a new relocation ends a loss. Any other may have been found since the commit, and the quarantine then has the last copy.
	if relocation && !o.GetExisting() {
		if err := d.found(numbers); err != nil {
			return err
		}
	} else if d.losses.Has(numbers...) {
		return d.takeAgain(id)
	}
	return d.SetState(id, func(s *intake.State) error {
		s.Phase, s.Numbers = intake.Registered, numbers
		return nil
	})
}
