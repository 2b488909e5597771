package ledger

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// A [registry.Restriction] that the registry cannot take is kept in the outbox and given to the replica, whose readers all see it.
// It ends only when the replica has what it says, or its subject is gone. One that is refused stays in force, and is tried again.

// restrictTimeout is how long a restriction waits for the registry before it is kept.
const restrictTimeout = 10 * time.Second

// LoadRestrictions puts those in force that an earlier run has kept. It comes before the node answers anybody.
func (j *Outbox) LoadRestrictions() error {
	var kept []keptRestriction
	var unknown error
	err := j.eachFile(restrictionSuffix, func(name string, content []byte) {
		x, ok := decodeRestriction(j.centre, name, content)
		if kept = append(kept, x); !ok {
			unknown = fmt.Errorf("%s restricts something that this build cannot tell: find it in the audit log, remove the file, and enter it again", filepath.Join(j.dir, name))
		}
	})
	if err := errors.Join(err, unknown); err != nil {
		return err
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.enforce(kept)
	j.ledger.outbox.Store(j)
	return nil
}

// enforce replaces the restrictions. j.mu is held.
func (j *Outbox) enforce(kept []keptRestriction) {
	var all []registry.Restriction
	for _, x := range kept {
		all = append(all, x.Restriction)
	}
	j.kept = kept
	j.ledger.fsm.Restrict(all)
}

func (j *Outbox) restrictions() []keptRestriction {
	if j == nil {
		return nil
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.kept)
}

// IsPending reports whether a restriction counts only at this node. key is the ID of a block or hold, or nil for any.
func (l *Ledger) IsPending(kind RestrictionKind, subject string, key []byte) bool {
	return slices.ContainsFunc(l.outbox.Load().restrictions(), func(x keptRestriction) bool {
		_, own := kindOf(x.Command)
		return x.kind == kind && x.Subject == subject && (key == nil || bytes.Equal(key, own))
	})
}

// EachPending calls visit for the restrictions that count only at this node, oldest first.
func (l *Ledger) EachPending(visit func(kind RestrictionKind, subject string, atMillis int64)) {
	for _, x := range l.outbox.Load().restrictions() {
		visit(x.kind, x.Subject, x.Command.GetAtMillis())
	}
}

// Restrict registers restrictions, or without a quorum keeps them durably. On nil they count at this node.
func (l *Ledger) Restrict(ctx context.Context, all ...registry.Restriction) error {
	var commands []*registrypb.Command
	for _, x := range all {
		commands = append(commands, proto.CloneOf(x.Command)) // an abandoned proposal may still read it
	}

	ctx, cancel := context.WithTimeout(ctx, restrictTimeout)
	defer cancel()
	outcomes, err := l.Propose(ctx, commands...)
	j := l.outbox.Load()
	unreached := err != nil && !rpc.Refused(err)
	heldUp := slices.ContainsFunc(outcomes, func(o *nodepb.Outcome) bool { return errors.Is(OutcomeError(o), registry.ErrLevel) })
	if j != nil && (unreached || heldUp) {
		defer j.share(context.WithoutCancel(ctx)) // its time may be up
		return j.keepRestrictions(all)
	}

	for i, o := range outcomes {
		if refusal := OutcomeError(o); refusal != nil {
			err = errors.Join(err, refusal)
		} else {
			err = errors.Join(err, j.dropRefused(all[i]))
		}
	}
	return err
}

func (j *Outbox) share(ctx context.Context) {
	if j.Share != nil {
		j.Share(ctx)
	}
}

func (j *Outbox) keepRestrictions(all []registry.Restriction) error {
	defer j.wakeJob()
	j.mu.Lock()
	defer j.mu.Unlock()
	defer func() { j.enforce(j.kept) }()

	for _, x := range all {
		if err := j.ledger.Check(x.Command); err != nil { // which dates it
			return err
		}
		if n := len(j.kept); n > 0 { // the names keep their order whatever the clock does
			x.Command.AtMillis = max(x.Command.GetAtMillis(), j.kept[n-1].Command.GetAtMillis()+1)
		}

		kept, content, err := encodeRestriction(x)
		if err == nil {
			err = datadir.WriteFile(filepath.Join(j.dir, kept.name), content)
		}
		if err != nil {
			return fmt.Errorf("restriction of %s: %w", x.Subject, err)
		}
		j.kept = append(j.kept, kept)
	}
	return nil
}

// drop is durable, since a file that came back would repeat a restriction that officers have ended since.
func (j *Outbox) drop(x keptRestriction) error {
	if err := removeRegistered(outboxFile{path: filepath.Join(j.dir, x.name)}); err != nil {
		return err
	}
	if err := durable.SyncDir(j.dir); err != nil {
		return err
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.settle(x.name)
	j.enforce(slices.DeleteFunc(j.kept, func(other keptRestriction) bool { return other.name == x.name }))
	return nil
}

// dropRefused ends the refused restrictions of a record that a registered one repeats.
func (j *Outbox) dropRefused(registered registry.Restriction) (err error) {
	kind, _ := kindOf(registered.Command)
	for _, x := range j.restrictions() {
		if x.refusal != nil && x.isOfRecord() && x.kind == kind && x.Subject == registered.Subject {
			err = errors.Join(err, j.drop(x))
		}
	}
	return err
}

func (x keptRestriction) isOfRecord() bool {
	return x.kind != RevokedBrowser && x.kind != RevokedCredential
}

// followsRestrictions reports whether a command must not overtake a restriction: it deletes, ends or adds to a restriction, or
// depends on one.
func followsRestrictions(c *registrypb.Command) bool {
	switch c.GetKind().(type) {
	case *registrypb.Command_ReleaseRecords, *registrypb.Command_DecideAppraisal, *registrypb.Command_CancelRecord,
		*registrypb.Command_BlockRecord, *registrypb.Command_KeepWork, *registrypb.Command_DecidePurge, *registrypb.Command_ExcludeItems,
		*registrypb.Command_HoldRecord, *registrypb.Command_LiftHold, *registrypb.Command_PutVerification, *registrypb.Command_CloseCentre,
		*registrypb.Command_RegisterSubmission, *registrypb.Command_PutRegistrant, *registrypb.Command_ChangeBrowsers, *registrypb.Command_PutUnit:
		return true
	}
	return false
}

// RegisterRestrictions returns nil when the registry has taken or refused every restriction of this node.
func (l *Ledger) RegisterRestrictions(ctx context.Context) error {
	return l.outbox.Load().registerRestrictions(ctx, false)
}

// CheckHolds comes before a deletion order is signed or proposed. It registers what waits, and refuses the order for a hold that the
// registry has refused, and so cannot enforce.
func (l *Ledger) CheckHolds(ctx context.Context, order *registrypb.ReleaseRecords) error {
	if err := l.RegisterRestrictions(ctx); err != nil || order == nil {
		return err
	}

	named := slices.Clone(order.GetItemRecords())
	for _, r := range order.GetRecords() {
		named = append(named, r.GetSeq())
	}
	for _, x := range l.outbox.Load().restrictions() {
		if x.kind != Hold {
			continue
		}
		rec, err := l.State().RecordByNumber(x.Subject)
		if err != nil {
			return err
		}
		if slices.Contains(named, rec.GetSeq()) {
			return x.describe().Wrap(registry.ErrHeld)
		}
	}
	return nil
}

// registerRestrictions goes through them in order; with again also through those that were refused.
func (j *Outbox) registerRestrictions(ctx context.Context, again bool) error {
	waiting := func() []keptRestriction {
		return slices.DeleteFunc(j.restrictions(), func(x keptRestriction) bool { return x.refusal != nil && !again })
	}
	if len(waiting()) == 0 {
		return nil
	}
	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}

	select {
	case j.registering <- struct{}{}:
		defer func() { <-j.registering }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, x := range waiting() {
		if err := j.registerRestriction(ctx, x); errors.Is(err, rpc.ErrOutcomeUnknown) { // of this one, not of the caller's command
			return fmt.Errorf("%w: %v", rpc.ErrNoLeader, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// registerRestriction can be repeated after any step.
func (j *Outbox) registerRestriction(ctx context.Context, x keptRestriction) error {
	c, err := j.commandFor(x)
	if err != nil {
		return err
	}
	if c == nil {
		if x.kind == Block || x.kind == Hold {
			j.log.Error(message.New("unregistered.void", "record", x.Subject).Text)
		}
		return j.drop(x)
	}

	outcomes, err := j.ledger.propose(ctx, c)
	if err != nil {
		return err
	}
	if refusal := OutcomeError(outcomes[0]); refusal != nil {
		j.noteRefusal(x, refusal)
		return nil
	}
	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	return errors.Join(j.drop(x), j.dropRefused(x.Restriction))
}

// commandFor fits a restriction to the replica, which may have changed much since. It returns nil if nothing is left to restrict.
func (j *Outbox) commandFor(x keptRestriction) (*registrypb.Command, error) {
	state, c := j.ledger.State(), proto.CloneOf(x.Command)
	if !x.isOfRecord() {
		r, err := state.Registrant(x.Subject)
		_, key := kindOf(c)
		if errors.Is(err, registry.ErrNotFound) || err == nil && x.kind == RevokedCredential && !bytes.Equal(r.GetCredentialSha256(), key) {
			return nil, nil // it must not revoke a newer credential
		}
		return c, err
	}

	rec, err := state.RecordByNumber(x.Subject)
	if errors.Is(err, registry.ErrNotFound) || err == nil && x.kind == Hold && registry.StateOf(rec) == life.Destroyed {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	switch x.kind {
	case Block:
		c.GetBlockRecord().Seq = rec.GetSeq()
	case Hold:
		c.GetHoldRecord().Seq = rec.GetSeq()
	case ClassifiedItems:
		p, err := state.Purge(rec.GetSeq())
		if errors.Is(err, registry.ErrNotFound) || p.GetApproval() != nil || p.GetUnblocking() != nil { // officers have decided since
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		if w := c.GetKeepWork(); len(w.GetClassified()) > 0 { // else it is damaged
			w.Seq, w.Id = rec.GetSeq(), p.GetBlock().GetId() // another block may have come first
		}
	}
	return c, nil
}

func (j *Outbox) noteRefusal(x keptRestriction, refusal error) {
	if x.refusal == nil {
		j.log.Error(x.describe().Wrap(message.New("unregistered.refused")).Error(), "err", refusal)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	if i := slices.IndexFunc(j.kept, func(other keptRestriction) bool { return other.name == x.name }); i >= 0 {
		j.kept[i].refusal = refusal
	}
}
