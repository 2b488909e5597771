package ledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Some files of the outbox count at this node before they are registered. Whoever reads them does so before reading the registry, since
// a file is removed only when the replica has what it says.

// TryAwait brings the replica up to date if there is a quorum, and else returns the reason as stale. The replica then has all that this
// node has ever applied. With err it cannot be relied on at all.
func (l *Ledger) TryAwait(ctx context.Context, level nodepb.ReadLevel) (stale, err error) {
	stale = l.Await(ctx, level)
	if stale != nil && (ctx.Err() != nil || rpc.Refused(stale)) {
		return nil, stale
	}
	return stale, nil
}

const (
	useSuffix     = ".use"
	damagedPrefix = ".damaged-"
)

func (j *Outbox) wakeJob() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// eachFile visits the files whose names have a suffix, in order, with those that were put aside.
func (j *Outbox) eachFile(suffix string, visit func(name string, content []byte)) error {
	entries, err := os.ReadDir(j.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("events: %w", err)
	}

	for _, entry := range entries {
		name := strings.TrimPrefix(entry.Name(), damagedPrefix)
		if !strings.HasSuffix(name, suffix) || strings.HasPrefix(name, ".") {
			continue
		}
		content, err := os.ReadFile(filepath.Join(j.dir, entry.Name()))
		if errors.Is(err, fs.ErrNotExist) { // registered meanwhile
			continue
		}
		if err != nil {
			return fmt.Errorf("event: %w", err)
		}
		visit(name, content)
	}
	return nil
}

func decisionSuffix(kind life.Event, seq uint64) string { return fmt.Sprintf(".%s-%d", kind, seq) }

// pendingEvents returns what [SignedEvents.Keep] has kept for a record. A damaged file gives an event that cannot be opened.
func (j *Outbox) pendingEvents(kind life.Event, seq uint64) (events []*registrypb.Event, _ error) {
	err := j.eachFile(decisionSuffix(kind, seq), func(name string, content []byte) {
		millis, _, _ := strings.Cut(name, "-")
		at, _ := strconv.ParseInt(millis, 10, 64) // keepAs has written it

		e := &registrypb.Event{}
		if proto.Unmarshal(content, e) != nil || e.GetAtMillis() != at || e.GetSeq() != seq {
			e = &registrypb.Event{Seq: seq, AtMillis: at}
		}
		events = append(events, e)
	})
	return events, err
}

// KeepUse durably stores an approved request that the registry cannot take now. Its name sorts before the restores under it.
func (j *Outbox) KeepUse(u *registrypb.Use) error {
	b, err := proto.Marshal(u)
	if err == nil {
		err = datadir.WriteFile(filepath.Join(j.dir, fmt.Sprintf("%015d-%x%s", 0, u.GetId(), useSuffix)), b)
	}
	if err != nil {
		return fmt.Errorf("request for use %x: %w", u.GetId(), err)
	}

	j.wakeJob()
	return nil
}

// PendingUses returns the requests that were kept, by ID, and the restores that wait under any request, each as it was kept last.
// The job reports damaged files.
func (j *Outbox) PendingUses() (uses []*registrypb.Use, restores []*registrypb.Restore, _ error) {
	err := j.eachFile(useSuffix, func(_ string, content []byte) {
		if u := (&registrypb.Use{}); proto.Unmarshal(content, u) == nil && u.GetDecision() != nil {
			uses = append(uses, u)
		}
	})

	places := map[string]int{}
	add := func(_ string, content []byte) {
		r := &registrypb.Restore{}
		if proto.Unmarshal(content, r) != nil || len(r.GetUse()) == 0 {
			return
		}
		if i, ok := places[string(r.GetId())]; ok {
			restores[i] = r
		} else {
			places[string(r.GetId())], restores = len(restores), append(restores, r)
		}
	}
	err = errors.Join(err, j.eachFile(RestoreBegan, add), j.eachFile(RestoreEnded, add))
	return uses, restores, err
}

// lateUseValid is how long the registry takes the restores of a request that is registered late: it accepts no time that has passed.
// The end that counts is in the sealed decision.
const lateUseValid = 24 * time.Hour

// registerUse registers a request that was kept, with its approval, and removes its file. It can be repeated after any step.
func (j *Outbox) registerUse(ctx context.Context, f outboxFile) error {
	request := f.command.GetRequestUse()
	decision := request.GetDecision()
	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}

	// An attempt with the same ID may have been committed unnoticed. The approval is for this request alone.
	state := j.ledger.State()
	known, err := state.Use(request.GetCentre(), request.GetId())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	if err == nil && !bytes.Equal(known.GetRequest(), request.GetRequest()) {
		const timeBytes = 6
		sum := sha256.Sum256(request.GetRequest())
		request.Id = slices.Concat(request.GetId()[:timeBytes], sum[timeBytes:registry.UseIDBytes])
	}

	until := max(time.Now().UnixMilli(), state.NowMillis()) + lateUseValid.Milliseconds()
	request.Decision, request.RequestedAtMillis, request.ExpiresAtMillis = nil, 0, until
	decision.Id, decision.DecidedAtMillis, decision.UntilMillis = request.GetId(), 0, until
	outcomes, err := j.ledger.Propose(ctx, f.command, &registrypb.Command{Kind: &registrypb.Command_DecideUse{DecideUse: decision}})
	if err != nil {
		return err
	}
	if err := errors.Join(OutcomeError(outcomes[0]), OutcomeError(outcomes[1])); err != nil {
		j.log.Error(message.New("logged.event_refused").Text, "event", filepath.Base(f.path), "err", err)
	}

	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	return removeRegistered(f)
}

// removeRegistered allows for a purge, which empties the outbox beside the job.
func removeRegistered(f outboxFile) error {
	if err := os.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("event: %w", err)
	}
	return nil
}

// withoutUse registers a restore that was refused under its request, which may have expired while there was no quorum. It has happened
// all the same, and its sealed order names the reader. Any other outcome is returned as it is.
func (j *Outbox) withoutUse(ctx context.Context, c *registrypb.Command, outcome *nodepb.Outcome) (*nodepb.Outcome, error) {
	if outcome.GetReason() == "" || len(c.GetPutRestore().GetUse()) == 0 {
		return outcome, nil
	}

	c.GetPutRestore().Use = nil
	outcomes, err := j.ledger.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	return outcomes[0], nil
}

// Flush registers all that waits, but for what needs an upgrade.
func (j *Outbox) Flush(ctx context.Context) error {
	for ctx.Err() == nil {
		if n, err := j.Some(ctx); n == 0 || err != nil {
			return err
		}
	}
	return ctx.Err()
}
